//! The leader's lease: how long reads need no round.
//!
//! **Invariant: while a lease holds no other leader can exist.** A follower that answered a round
//! ignores candidates for the minimum election timeout after it received the round, which was after
//! the leader sent it. So the lease counts from the *send* time of the newest round that a quorum
//! answered, and is shorter than that timeout by the clock drift allowed (dissertation §6.4.1). It
//! ends when the leader steps down, and when the leader's clock is in doubt.

use alloc::collections::VecDeque;
use core::time::Duration;

use norikv_types::{Mono, Mutant, breaks};

use crate::raft::{Raft, RoleState};

/// A lease and the rounds that may renew it.
#[derive(Debug)]
pub(crate) struct Lease {
    duration: Duration,
    /// When the newest confirmed round was sent.
    since: Option<Mono>,
    /// Rounds that are not confirmed and when they were sent.
    sent: VecDeque<(u64, Mono)>,
}

impl Lease {
    /// No lease yet.
    pub(crate) const fn new(duration: Duration) -> Self {
        Self {
            duration,
            since: None,
            sent: VecDeque::new(),
        }
    }

    /// A round is sent now.
    pub(crate) fn begin(&mut self, round: u64, now: Mono) {
        self.sent.push_back((round, now));
    }

    /// A quorum answered `round`.
    pub(crate) fn confirm(&mut self, round: u64) {
        while let Some(&(sent_round, at)) = self.sent.front()
            && sent_round <= round
        {
            self.since = Some(at);
            self.sent.pop_front();
        }
    }

    /// The lease ends now, and no round under way renews it.
    pub(crate) fn end(&mut self) {
        self.since = None;
        self.sent = VecDeque::new();
    }

    /// When the lease ends, if there is one.
    pub(crate) fn until(&self) -> Option<Mono> {
        self.since.map(|since| since + self.duration)
    }

    /// Whether the lease covers this moment.
    pub(crate) fn holds(&self, now: Mono) -> bool {
        self.until()
            .is_some_and(|until| now < until || breaks(Mutant::LeaseNeverEnds))
    }

    /// The fault of [`Mutant::LeaseFromReceive`](norikv_types::Mutant::LeaseFromReceive).
    pub(crate) const fn restart_at(&mut self, now: Mono) {
        self.since = Some(now);
    }
}

impl Raft {
    /// Ends the lease if the clock went back or skipped more than two heartbeats: the host was
    /// paused, or its clock was set. Such a clock may also have stopped while the followers'
    /// timeouts ran out, as monotonic clocks do while a machine is suspended (`clock_gettime(2)`:
    /// "does not count time that the system is suspended"). The lease assumes a bounded drift
    /// (dissertation §6.4.1), so only a round sent from now on can renew it.
    pub(crate) fn check_clock(&mut self, now: Mono) {
        if now == self.now {
            return;
        }
        let skipped = now.since(self.now) > SKIPPED_BEATS * self.config.heartbeat_interval;
        if now < self.now || skipped {
            self.end_lease();
        }
    }

    /// The clock is in doubt: the lease ends.
    pub(crate) fn end_lease(&mut self) {
        if let RoleState::Leader(leader) = &mut self.role
            && !breaks(Mutant::LeaseOutlivesPause)
        {
            leader.lease.end();
        }
    }
}

/// Heartbeats that a leader may miss before its clock is in doubt.
const SKIPPED_BEATS: u32 = 2;

#[cfg(test)]
mod tests;
