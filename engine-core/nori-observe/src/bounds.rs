//! Bucket bounds that the application has chosen for a histogram.
//!
//! **Invariant: there is at least one bound, and the bounds are finite, not negative, and
//! ascending.**

use alloc::boxed::Box;
use alloc::vec::Vec;

use crate::Unit;

/// Bounds in the exported unit. The recorded unit is not known until the histogram is registered.
#[derive(Debug, PartialEq)]
pub(crate) struct Bounds(Box<[f64]>);

impl Bounds {
    pub(crate) fn new(bounds: &[f64]) -> Option<Self> {
        let is_valid = !bounds.is_empty()
            && bounds.iter().all(|it| it.is_finite() && *it >= 0.0)
            && bounds.is_sorted_by(|one, next| one < next);
        is_valid.then(|| Self(bounds.into()))
    }

    /// Returns the bounds in the recorded unit, strictly ascending.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "no bound is negative, and the cast saturates"
    )]
    pub(crate) fn recorded(&self, unit: Unit) -> Box<[u64]> {
        let convert = |bound: &f64| match unit {
            Unit::AsNamed => *bound as u64,
            // Rounds to the nearest, because a product can be just below the intended integer.
            Unit::NanosecondsAsSeconds => (bound * 1e9 + 0.5) as u64,
        };
        let mut bounds: Vec<_> = self.0.iter().map(convert).collect();
        bounds.dedup();
        bounds.into()
    }
}

#[cfg(test)]
mod tests;
