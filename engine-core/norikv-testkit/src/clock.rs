//! Time that moves only when the test moves it.
//!
//! **Invariant: `now` never decreases.** The wall clock may jump back, and may differ between
//! nodes.

mod drifting;

use core::time::Duration;

use nori_env::Clock;
use nori_env::sync::{AtomicU64, Ordering};
use norikv_types::{Mono, WallMs};

pub use self::drifting::DriftingClock;

/// The clock of one node. All code on the node reads it, and only the simulation sets it.
#[derive(Debug)]
pub struct VirtualClock {
    now: AtomicU64,
    /// The wall time when `now` was zero. Changing it simulates a clock jump.
    wall_at_zero: AtomicU64,
}

impl VirtualClock {
    /// A clock at zero whose wall clock shows `wall`.
    #[must_use]
    pub const fn new(wall: WallMs) -> Self {
        Self {
            now: AtomicU64::new(0),
            wall_at_zero: AtomicU64::new(wall.0),
        }
    }

    /// Sets the monotonic time. The wall clock advances by the same amount.
    ///
    /// # Panics
    /// When `now` is earlier than the current time.
    pub fn set(&self, now: Mono) {
        assert!(self.now() <= now, "a monotonic clock never goes back");
        self.now.store(now.as_nanos(), Ordering::Relaxed);
    }

    /// Advances the monotonic time by `by`.
    pub fn advance(&self, by: Duration) {
        self.set(self.now() + by);
    }

    /// Shifts the wall clock forward or back by `by_ms`. The monotonic time stays the same.
    pub fn jump_wall(&self, by_ms: i64) {
        let base = self.wall_at_zero.load(Ordering::Relaxed);
        self.wall_at_zero
            .store(base.saturating_add_signed(by_ms), Ordering::Relaxed);
    }
}

impl Clock for VirtualClock {
    fn now(&self) -> Mono {
        Mono::from_nanos(self.now.load(Ordering::Relaxed))
    }

    fn wall(&self) -> WallMs {
        let since = self.now.load(Ordering::Relaxed) / 1_000_000;
        WallMs(
            self.wall_at_zero
                .load(Ordering::Relaxed)
                .saturating_add(since),
        )
    }
}

#[cfg(test)]
mod tests;
