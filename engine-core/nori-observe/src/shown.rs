//! A histogram as encoders export it: with fixed bounds, in the unit that its name states.
//!
//! **Invariant: the bounds do not depend on the recorded values**, so that no series appears or
//! disappears.

use alloc::vec::Vec;

use crate::{Distribution, Unit};

/// A [`Distribution`] converted for export, returned by [`Distribution::shown`].
#[derive(Debug, Clone, PartialEq)]
pub struct Shown {
    /// The number of recorded values.
    pub count: u64,
    /// The sum of the values, in the exported unit.
    pub sum: f64,
    /// The buckets, each as its inclusive upper bound and the number of values in it. The counts
    /// are not cumulative. The last bound is infinite.
    pub buckets: Vec<(f64, u64)>,
}

impl Distribution {
    /// Converts the distribution to the exported unit, with fixed bucket bounds.
    ///
    /// The bounds are those passed to [`Meter::set_bounds`](crate::Meter::set_bounds). By default,
    /// each finite bound is one less than a power of two, in the recorded unit. Timers use every
    /// power of two from about a microsecond to about a minute. Other histograms use every power of
    /// four up to 2⁴⁰.
    #[must_use]
    pub fn shown(&self, unit: Unit) -> Shown {
        // Default bounds are 2ᵉ − 1 for these exponents e, which are exact bucket boundaries.
        let (divisor, exponents): (f64, &[u32]) = match unit {
            Unit::AsNamed => (1.0, &EXPONENTS_PLAIN),
            Unit::NanosecondsAsSeconds => (1e9, &EXPONENTS_NANOS),
        };
        let mut bounds = self.chosen_bounds.clone();
        if bounds.is_empty() {
            bounds.extend(exponents.iter().map(|exponent| (1_u64 << exponent) - 1));
        }
        let (mut buckets, mut below) = (Vec::with_capacity(bounds.len() + 1), 0);
        for bound in bounds {
            let up_to = self.count_up_to(bound);
            buckets.push((bound as f64 / divisor, up_to - below));
            below = up_to;
        }
        buckets.push((f64::INFINITY, self.count() - below));
        Shown {
            count: self.count(),
            sum: self.sum() as f64 / divisor,
            buckets,
        }
    }
}

/// 1 µs to 69 s.
const EXPONENTS_NANOS: [u32; 27] = successive(10, 1);
/// 0, 3, 15 … to 10¹².
const EXPONENTS_PLAIN: [u32; 21] = successive(0, 2);

const fn successive<const N: usize>(first: u32, step: u32) -> [u32; N] {
    let mut exponents = [first; N];
    let mut at = 1;
    while at < N {
        exponents[at] = exponents[at - 1] + step;
        at += 1;
    }
    exponents
}
