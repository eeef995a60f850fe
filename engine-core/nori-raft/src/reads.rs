//! Linearizable reads: by a round of heartbeats, by the leader's lease, or by asking the leader.
//!
//! Owns [`LeaderReads`] (the rounds, the reads that wait for them, and the lease) and
//! [`FollowerReads`] (the reads that wait for the leader's response). Uses `protocol`.

mod follower;
mod lease;
#[cfg(feature = "mutants")]
pub(crate) mod mutants;
mod queue;

use norikv_types::{LogIndex, Mono, NodeId};

use self::lease::Lease;
use self::queue::ReadQueue;
use crate::protocol::{Config, Outbox, Output, Refusal};

pub(crate) use self::follower::FollowerReads;
pub(crate) use self::lease::clock_jumped;
pub(crate) use self::queue::ReadOrigin;

/// A leader's rounds of heartbeats, with the reads that they confirm and the lease that they renew.
#[derive(Debug)]
pub(crate) struct LeaderReads {
    queue: ReadQueue,
    lease: Lease,
}

impl LeaderReads {
    /// No read and no lease. `round` is the newest round, which is over; 0 in a new term.
    pub(crate) fn new(config: &Config, round: u64) -> Self {
        Self {
            queue: ReadQueue::resumed(round),
            lease: Lease::new(config.lease_duration()),
        }
    }

    /// Accepts a read. Returns true if the lease allows it to be served now, at `commit_index`.
    /// Otherwise the read is queued. `term_committed` is true if an entry of this term is
    /// committed. `lease` is true if the read may rely on the lease.
    pub(crate) fn admit(
        &mut self,
        origin: ReadOrigin,
        commit_index: LogIndex,
        term_committed: bool,
        lease: bool,
        now: Mono,
    ) -> bool {
        #[cfg(feature = "mutants")]
        let term_committed = term_committed || mutants::reads_before_first_commit();
        // A leader knows the true commit index only after it commits an entry of its own term
        // (dissertation §6.4).
        if !term_committed {
            self.queue.defer(origin);
            return false;
        }
        if lease && self.lease.holds(now) {
            return true;
        }
        self.queue.push(origin, commit_index);
        false
    }

    /// The first entry of this term is committed, and the log up to `index` with it.
    pub(crate) fn term_committed(&mut self, index: LogIndex) {
        self.queue.term_committed(index);
    }

    /// Begins the next round, which is sent now.
    pub(crate) fn begin_round(&mut self, now: Mono) -> u64 {
        let round = self.queue.begin();
        self.lease.begin(round, now);
        round
    }

    /// A quorum acknowledged `round`. Returns whether that is new.
    pub(crate) fn confirm(&mut self, round: u64) -> bool {
        let is_new = self.queue.confirm(round);
        if is_new {
            self.lease.confirm(round);
        }
        is_new
    }

    /// Whether another replica waits for a read index.
    pub(crate) fn has_remote_reads(&self) -> bool {
        self.queue.has_remote_reads()
    }

    /// The next read that is confirmed, and its index.
    pub(crate) fn pop_confirmed(&mut self) -> Option<(ReadOrigin, LogIndex)> {
        self.queue.ready()
    }

    /// Ends the lease now; no round under way renews it.
    pub(crate) fn end_lease(&mut self) {
        self.lease.end();
    }

    /// Frees the buffers for reads, which are empty.
    pub(crate) fn trim(&mut self) {
        self.queue.trim();
    }

    /// The leadership ends: rejects the local reads that are still pending, and names the next
    /// `leader`.
    pub(crate) fn refuse_all(self, leader: Option<NodeId>, outbox: &mut Outbox) {
        for read in self.queue.into_unanswered() {
            outbox.push(Output::ReadRefused {
                read,
                reason: Refusal::NotLeader,
                leader,
            });
        }
    }

    /// Newest round begun.
    pub(crate) const fn round(&self) -> u64 {
        self.queue.round()
    }

    /// Whether reads wait for a round that may begin now.
    pub(crate) fn wants_round(&self) -> bool {
        self.queue.wants_round()
    }

    /// Whether no read waits.
    pub(crate) fn is_idle(&self) -> bool {
        !self.queue.any()
    }

    /// When the lease ends, if there is one.
    pub(crate) fn lease_until(&self) -> Option<Mono> {
        self.lease.until()
    }
}
