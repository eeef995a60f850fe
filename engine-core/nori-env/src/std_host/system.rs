//! The operating system's clock and entropy.

use std::time::{SystemTime, UNIX_EPOCH};

use norikv_types::{Mono, WallMs};

use super::os;
use crate::{Clock, Entropy};

/// The system's clocks. On Linux the monotonic clock keeps running while the machine is suspended,
/// so a lease expires during that time too.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SystemClock;

/// The system's generator; each draw is a system call.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OsEntropy;

impl Clock for SystemClock {
    fn now(&self) -> Mono {
        Mono::ZERO + os::monotonic()
    }

    #[expect(
        clippy::disallowed_methods,
        reason = "this is the clock that the lint points to"
    )]
    fn wall(&self) -> WallMs {
        let since = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        WallMs(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
    }
}

impl Entropy for OsEntropy {
    /// # Panics
    /// When the operating system has no entropy to give: uids would repeat.
    fn draw(&self) -> u64 {
        getrandom::u64().expect("the operating system gives random bytes")
    }
}

#[cfg(test)]
mod tests;
