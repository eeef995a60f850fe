//! When leaders send heartbeats.

use core::time::Duration;

use norikv_types::Mono;

/// The next multiple of the heartbeat `interval` after `now`: heartbeats of all groups of a node
/// fall on the same moments, so that one frame a peer carries them all.
#[must_use]
pub fn next_beat(interval: Duration, now: Mono) -> Mono {
    let interval = u64::try_from(interval.as_nanos()).unwrap_or(u64::MAX);
    let beats = now.as_nanos() / interval.max(1);
    Mono::from_nanos((beats.saturating_add(1)).saturating_mul(interval))
}

#[cfg(test)]
mod tests;
