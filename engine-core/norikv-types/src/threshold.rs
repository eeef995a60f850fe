//! Constants that a test may shrink, so that a short run reaches the code behind them.
//!
//! A table is split at megabytes, and a history is evicted after thousands of events. A simulated
//! run never gets there. So the engine declares such a constant as a [`Threshold`], and a test
//! draws smaller values from its seed, like FoundationDB's knobs and CockroachDB's metamorphic
//! constants.
//!
//! **Invariant: without the feature `mutants`, a threshold is its production value**, and compiles
//! to a constant. With the feature, the values belong to a thread. A simulation runs all of its
//! nodes on one thread, so they agree on the thresholds that decide the outcome of a log entry.

mod set;
mod table;

use core::time::Duration;

pub use set::{InvalidThreshold, Thresholds, ThresholdsGuard};

/// A constant of the engine that [`Thresholds`] can shrink. It never grows, so a bound that holds
/// for the production value holds for all.
#[derive(Debug, Clone, Copy)]
pub struct Threshold<T> {
    production: T,
    /// The row of [`table::RANGES`].
    row: usize,
}

impl<T: Copy> Threshold<T> {
    /// The threshold `name`, with its value in production.
    ///
    /// # Panics
    /// If `threshold/table.rs` does not list `name`. In a constant, that is a compile error.
    #[must_use]
    pub const fn new(name: &str, production: T) -> Self {
        let row = table::row(name).expect("every threshold has a row in threshold/table.rs");
        Self { production, row }
    }

    /// The value in production, for assertions at compile time.
    #[must_use]
    pub const fn production(self) -> T {
        self.production
    }
}

macro_rules! getters {
    ($($type:ty: $convert:expr;)*) => {$(
        impl Threshold<$type> {
            /// The value in this thread.
            #[must_use]
            #[inline(always)]
            pub fn get(self) -> $type {
                match set::current(self.row).and_then($convert) {
                    Some(shrunk) => self.production.min(shrunk),
                    None => self.production,
                }
            }
        }
    )*};
}

getters! {
    u16: |value| value.try_into().ok();
    u32: Some;
    u64: |value| Some(value.into());
    usize: |value| value.try_into().ok();
    Duration: |ms| Some(Duration::from_millis(ms.into()));
}

#[cfg(all(test, feature = "mutants"))]
mod tests;
