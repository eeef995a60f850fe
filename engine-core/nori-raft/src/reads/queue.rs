//! Linearizable reads at the leader: rounds of heartbeats confirm them.
//!
//! **Invariant: without a lease, a read is answered only after a quorum has confirmed the leader
//! since the read arrived, and with an index at or above everything committed before it arrived**
//! (dissertation §6.4). The index is known only once an entry of this term is committed. Rounds are
//! numbered. A read waits for the next round to begin, and one round confirms all reads that wait
//! for it.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use norikv_types::{LogIndex, Mutant, NodeId, breaks};

use crate::protocol::{Body, Output, ReadId, ReadIndex, ReadMode, Refusal};
use crate::raft::{Raft, RoleState};

/// A leader's rounds and the reads that wait for them.
#[derive(Debug, Default)]
pub(crate) struct ReadQueue {
    /// Newest round begun; 0: none.
    round: u64,
    /// Newest round that a quorum answered.
    confirmed: u64,
    /// Arrived before an entry of this term was committed.
    early: Vec<ReadOrigin>,
    /// In order of arrival; rounds never fall along it.
    waiting: VecDeque<Waiting>,
}

/// Where a read that waits for an index came from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReadOrigin {
    /// A read here.
    Local(ReadId),
    /// Reads at another replica, which asked on their behalf.
    Remote(NodeId, ReadIndex),
}

#[derive(Debug)]
struct Waiting {
    origin: ReadOrigin,
    index: LogIndex,
    round: u64,
}

impl ReadQueue {
    /// The state of a leader that wakes: its newest round is over.
    pub(crate) fn resumed(round: u64) -> Self {
        Self {
            round,
            confirmed: round,
            ..Self::default()
        }
    }

    /// The read waits for the next round.
    pub(crate) fn push(&mut self, origin: ReadOrigin, index: LogIndex) {
        self.waiting.push_back(Waiting {
            origin,
            index,
            round: self.round + u64::from(!breaks(Mutant::ReadJoinsRoundUnderWay)),
        });
    }

    /// Nothing of this term is committed yet.
    pub(crate) fn defer(&mut self, origin: ReadOrigin) {
        self.early.push(origin);
    }

    /// The first entry of this term is committed.
    pub(crate) fn term_committed(&mut self, index: LogIndex) {
        for origin in core::mem::take(&mut self.early) {
            self.push(origin, index);
        }
    }

    /// Whether reads wait for a round that has not begun. The next round waits until the last one
    /// is confirmed (or for the next heartbeat), so that it confirms more reads.
    pub(crate) fn wants_round(&self) -> bool {
        self.confirmed == self.round
            && self
                .waiting
                .back()
                .is_some_and(|last| last.round > self.round)
    }

    /// Whether any read waits.
    pub(crate) fn any(&self) -> bool {
        !self.early.is_empty() || !self.waiting.is_empty()
    }

    /// Frees the buffers for reads, which are empty.
    pub(crate) fn trim(&mut self) {
        self.early.shrink_to_fit();
        self.waiting.shrink_to_fit();
    }

    /// Begins the next round.
    pub(crate) const fn begin(&mut self) -> u64 {
        self.round += 1;
        self.round
    }

    /// A quorum answered `round`. True if no later round was confirmed before.
    pub(crate) const fn confirm(&mut self, round: u64) -> bool {
        if round <= self.confirmed {
            return false;
        }
        self.confirmed = round;
        true
    }

    /// The next read that is confirmed.
    pub(crate) fn ready(&mut self) -> Option<(ReadOrigin, LogIndex)> {
        if self.waiting.front()?.round > self.confirmed && !breaks(Mutant::ReadWithoutARound) {
            return None;
        }
        self.waiting
            .pop_front()
            .map(|front| (front.origin, front.index))
    }

    /// Newest round begun.
    pub(crate) const fn round(&self) -> u64 {
        self.round
    }

    /// Every read here that got no answer. Other replicas refuse theirs when the leader changes.
    pub(crate) fn into_unanswered(self) -> impl Iterator<Item = ReadId> {
        let waiting = self.waiting.into_iter().map(|waiting| waiting.origin);
        waiting.chain(self.early).filter_map(|origin| match origin {
            ReadOrigin::Local(read) => Some(read),
            ReadOrigin::Remote(..) => None,
        })
    }
}

impl Raft {
    pub(crate) fn read(&mut self, read: ReadId, mode: ReadMode) {
        let leads = matches!(self.role, RoleState::Leader(_));
        match mode {
            _ if self.membership.current().is_witness(self.config.id) => {
                self.refuse_read(read, Refusal::Witness);
            }
            ReadMode::Linearizable if leads => self.leader_read(ReadOrigin::Local(read), false),
            ReadMode::Lease if leads => self.leader_read(ReadOrigin::Local(read), true),
            ReadMode::Follower { lease } if leads => {
                self.leader_read(ReadOrigin::Local(read), lease)
            }
            ReadMode::Follower { lease } => self.follower_read(read, lease),
            ReadMode::Linearizable | ReadMode::Lease => {
                self.refuse_read(read, Refusal::NotLeader);
            }
        }
    }

    /// A replica asks on behalf of its reads.
    pub(crate) fn receive_read_index(&mut self, from: NodeId, question: ReadIndex) {
        self.leader_read(ReadOrigin::Remote(from, question), question.lease);
    }

    /// As a leader, finds out from which index on a read is linearizable.
    fn leader_read(&mut self, origin: ReadOrigin, lease: bool) {
        let (commit_index, now) = (self.commit_index, self.now);
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        // Only a commit of its own term shows a leader what is committed (dissertation §6.4).
        if commit_index < leader.first_index && !breaks(Mutant::ReadBeforeFirstCommit) {
            leader.reads.defer(origin);
        } else if lease && leader.lease.holds(now) && leader.transfer.is_none() {
            self.answer(origin, commit_index);
        } else {
            leader.reads.push(origin, commit_index);
            if breaks(Mutant::ReadWithoutARound) {
                self.confirm_rounds();
            }
        }
    }

    fn answer(&mut self, origin: ReadOrigin, index: LogIndex) {
        match origin {
            ReadOrigin::Local(read) => self.outbox.push(Output::ReadReady { read, index }),
            ReadOrigin::Remote(to, question) => {
                self.send(to, Body::ReadIndexReply { question, index });
            }
        }
    }

    /// Counts answers to rounds; hands out the reads that are confirmed and renews the lease.
    pub(crate) fn confirm_rounds(&mut self) {
        let own = self.config.id;
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let newest = leader.reads.round();
        let round = self.membership.current().quorum().reached(|id| {
            if id == own {
                return newest;
            }
            leader.peer(id).map_or(0, |peer| peer.acked_round)
        });
        if leader.reads.confirm(round) {
            leader.lease.confirm(round);
            if breaks(Mutant::LeaseFromReceive) {
                leader.lease.restart_at(self.now);
            }
        }
        while let RoleState::Leader(leader) = &mut self.role
            && let Some((origin, index)) = leader.reads.ready()
        {
            self.answer(origin, index);
        }
    }
}

#[cfg(test)]
mod tests;
