//! The leader's lease, during which reads need no round of heartbeats.
//!
//! **Invariant: while a lease holds no other leader can exist.** A follower that acknowledged a
//! round ignores candidates for the minimum election timeout after it received the round, which was
//! after the leader sent it. So the lease counts from the *send* time of the newest round that a
//! quorum acknowledged, and is shorter than that timeout by the clock drift allowed (dissertation
//! §6.4.1). It ends when the leader steps down, and when the leader's clock may be unreliable.

use alloc::collections::VecDeque;
use core::time::Duration;

use norikv_types::Mono;

#[cfg(feature = "mutants")]
use super::mutants;
use crate::protocol::Config;

/// A lease and the rounds that may renew it.
#[derive(Debug)]
pub(super) struct Lease {
    duration: Duration,
    /// When the newest confirmed round was sent.
    pub(super) since: Option<Mono>,
    /// Rounds that are not confirmed and when they were sent.
    sent: VecDeque<(u64, Mono)>,
}

impl Lease {
    /// No lease yet.
    pub(super) const fn new(duration: Duration) -> Self {
        Self {
            duration,
            since: None,
            sent: VecDeque::new(),
        }
    }

    /// A round is sent now.
    pub(super) fn begin(&mut self, round: u64, now: Mono) {
        self.sent.push_back((round, now));
    }

    /// A quorum acknowledged `round`.
    pub(super) fn confirm(&mut self, round: u64) {
        while let Some(&(sent_round, at)) = self.sent.front()
            && sent_round <= round
        {
            self.since = Some(at);
            self.sent.pop_front();
        }
    }

    /// The lease ends now, and no round under way renews it.
    pub(super) fn end(&mut self) {
        self.since = None;
        self.sent = VecDeque::new();
    }

    /// When the lease ends, if there is one.
    pub(super) fn until(&self) -> Option<Mono> {
        self.since.map(|since| since + self.duration)
    }

    /// Whether the lease covers this moment.
    pub(super) fn holds(&self, now: Mono) -> bool {
        #[cfg(feature = "mutants")]
        if mutants::lease_never_ends() {
            return self.since.is_some();
        }
        self.until().is_some_and(|until| now < until)
    }
}

/// Whether the clock went back or skipped more than two heartbeats since `before`: the host was
/// paused, or its clock was set. Such a clock may also have stopped while the followers'
/// timeouts ran out, as monotonic clocks do while a machine is suspended (`clock_gettime(2)`:
/// "does not count time that the system is suspended"). The lease assumes a bounded drift
/// (dissertation §6.4.1), so only a round sent from now on can renew it.
#[inline]
pub(crate) fn clock_jumped(before: Mono, now: Mono, config: &Config) -> bool {
    now < before || (now > before && now.since(before) > SKIPPED_BEATS * config.heartbeat_interval)
}

/// Heartbeats that a leader may miss before its clock is considered unreliable.
const SKIPPED_BEATS: u32 = 2;

#[cfg(test)]
mod tests;
