//! A histogram with fixed logarithmic buckets, four for each power of two.
//!
//! **Invariant: every u64 falls into exactly one bucket, and a bucket's upper bound exceeds its
//! lower bound by less than a quarter of it.** Values 0 to 7 have buckets of their own.
//!
//! Each chosen bound splits one of these buckets in two, so counts up to that bound are exact.

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;

use portable_atomic::{AtomicU64, Ordering};

/// A metric that records a distribution of values. Clones share the same buckets.
///
/// The buckets are fixed and logarithmic, with four for each power of two.
/// [`Meter::set_bounds`](crate::Meter::set_bounds) adds bounds of your choice.
#[derive(Debug, Clone)]
pub struct Histogram(Arc<Cells>);

#[derive(Debug)]
struct Cells {
    buckets: Box<[AtomicU64]>,
    sum: AtomicU64,
    /// Ascending; empty unless bounds were chosen.
    chosen_bounds: Box<[u64]>,
}

/// A snapshot of a histogram.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Distribution {
    count: u64,
    sum: u64,
    /// (greatest value of the bucket, values in it), ascending, without empty ones.
    buckets: Vec<(u64, u64)>,
    /// Ascending; empty unless bounds were chosen.
    pub(crate) chosen_bounds: Vec<u64>,
}

impl Histogram {
    pub(crate) fn new(chosen_bounds: Box<[u64]>) -> Self {
        let bucket_count = BUCKETS + chosen_bounds.len();
        Self(Arc::new(Cells {
            buckets: (0..bucket_count).map(|_| AtomicU64::new(0)).collect(),
            sum: AtomicU64::new(0),
            chosen_bounds,
        }))
    }

    /// Records `value`, with two relaxed atomic additions.
    pub fn record(&self, value: u64) {
        // A bucket's index is the number of bounds, of both kinds, that are below its values.
        let chosen_below = self.0.chosen_bounds.partition_point(|bound| *bound < value);
        if let Some(bucket) = self.0.buckets.get(bucket_of(value) + chosen_below) {
            bucket.fetch_add(1, Ordering::Relaxed);
        }
        self.0.sum.fetch_add(value, Ordering::Relaxed);
    }

    /// Returns a snapshot of the recorded values.
    ///
    /// The count always matches the buckets. If values are recorded concurrently, the sum may
    /// include more or fewer values than the count.
    #[must_use]
    pub fn distribution(&self) -> Distribution {
        let mut read = Distribution {
            sum: self.0.sum.load(Ordering::Relaxed),
            chosen_bounds: self.0.chosen_bounds.to_vec(),
            ..Distribution::default()
        };
        for (bound, bucket) in self.upper_bounds().zip(&self.0.buckets) {
            let held = bucket.load(Ordering::Relaxed);
            if held > 0 {
                read.count += held;
                read.buckets.push((bound, held));
            }
        }
        read
    }

    /// Merges the fixed and the chosen bounds. If two are equal, the second bucket stays empty.
    fn upper_bounds(&self) -> impl Iterator<Item = u64> {
        let mut fixed = (0..BUCKETS).map(upper_bound).peekable();
        let mut chosen = self.0.chosen_bounds.iter().copied().peekable();
        core::iter::from_fn(move || {
            let next_fixed = *fixed.peek()?;
            (chosen.next_if(|bound| *bound <= next_fixed)).or_else(|| fixed.next())
        })
    }
}

impl Distribution {
    /// Returns the number of recorded values.
    #[must_use]
    pub const fn count(&self) -> u64 {
        self.count
    }

    /// Returns the sum of the recorded values, modulo 2⁶⁴.
    #[must_use]
    pub const fn sum(&self) -> u64 {
        self.sum
    }

    /// Returns the non-empty buckets in ascending order, each as its inclusive upper bound and the
    /// number of values in it.
    #[must_use]
    pub fn buckets(&self) -> &[(u64, u64)] {
        &self.buckets
    }

    /// Returns the number of values in the buckets whose upper bound is at most `bound`.
    #[must_use]
    pub fn count_up_to(&self, bound: u64) -> u64 {
        let below = self.buckets.iter().take_while(|(upper, _)| *upper <= bound);
        below.map(|(_, held)| held).sum()
    }

    /// Returns an upper bound for the quantile `per_mille / 1000`. For example, 990 selects the
    /// 99th percentile.
    ///
    /// The result is at most 25% above the true value. It is 0 for an empty distribution.
    #[must_use]
    pub fn quantile(&self, per_mille: u32) -> u64 {
        let rank = (u128::from(self.count) * u128::from(per_mille.min(1_000))).div_ceil(1_000);
        let mut seen = 0_u128;
        for (upper, held) in &self.buckets {
            seen += u128::from(*held);
            if seen >= rank {
                return *upper;
            }
        }
        0
    }
}

/// Below 8 the value itself; above, four buckets for each power of two.
fn bucket_of(value: u64) -> usize {
    if value < 8 {
        return usize::from(value.to_le_bytes()[0]);
    }
    let octave = 63 - value.leading_zeros();
    let quarter = (value >> (octave - 2)) & 3;
    4 * (octave as usize - 1) + usize::from(quarter.to_le_bytes()[0])
}

/// The greatest value of a bucket.
const fn upper_bound(bucket: usize) -> u64 {
    if bucket < 8 {
        return bucket as u64;
    }
    let octave = bucket / 4 + 1;
    let width = 1_u64 << (octave - 2);
    let lower = (4 + (bucket as u64 & 3)) << (octave - 2);
    lower + (width - 1)
}

const BUCKETS: usize = 4 * 62 + 4;
const _: () = assert!(upper_bound(BUCKETS - 1) == u64::MAX);

#[cfg(test)]
mod tests;
