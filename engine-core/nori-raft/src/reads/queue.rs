//! Linearizable reads at the leader: rounds of heartbeats confirm them.
//!
//! **Invariant: without a lease, a read is served only after a quorum has confirmed the leader
//! since the read arrived, and with an index at or above everything committed before it arrived**
//! (dissertation §6.4). The index is known only once an entry of this term is committed. Rounds are
//! numbered. A read waits for the next round to begin, and one round confirms all reads that wait
//! for it.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use norikv_types::{LogIndex, NodeId};

#[cfg(feature = "mutants")]
use super::mutants;
use crate::protocol::{ReadId, ReadIndex};

/// A leader's rounds and the reads that wait for them.
#[derive(Debug, Default)]
pub(super) struct ReadQueue {
    /// Newest round begun; 0: none.
    round: u64,
    /// Newest round that a quorum acknowledged.
    confirmed: u64,
    /// Arrived before an entry of this term was committed.
    deferred: Vec<ReadOrigin>,
    /// Ordered by arrival, so round numbers never decrease.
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
    /// Creates an empty queue whose newest round, `round`, is finished.
    pub(super) fn resumed(round: u64) -> Self {
        Self {
            round,
            confirmed: round,
            ..Self::default()
        }
    }

    /// The read waits for the next round.
    pub(super) fn push(&mut self, origin: ReadOrigin, index: LogIndex) {
        let round = self.round + 1;
        #[cfg(feature = "mutants")]
        let round = mutants::join_round(self.round).unwrap_or(round);
        self.waiting.push_back(Waiting {
            origin,
            index,
            round,
        });
    }

    /// Defers a read until an entry of this term is committed.
    pub(super) fn defer(&mut self, origin: ReadOrigin) {
        self.deferred.push(origin);
    }

    /// The first entry of this term is committed.
    pub(super) fn term_committed(&mut self, index: LogIndex) {
        for origin in core::mem::take(&mut self.deferred) {
            self.push(origin, index);
        }
    }

    /// Whether reads wait for a round that has not begun. It need not wait for earlier rounds: over a
    /// slow link, a heartbeat is nearly always in flight.
    pub(super) fn wants_round(&self) -> bool {
        self.waiting
            .back()
            .is_some_and(|last| last.round > self.round)
    }

    pub(super) fn has_remote_reads(&self) -> bool {
        self.waiting
            .iter()
            .any(|read| matches!(read.origin, ReadOrigin::Remote(..)))
    }

    /// Whether any read waits.
    pub(super) fn any(&self) -> bool {
        !self.deferred.is_empty() || !self.waiting.is_empty()
    }

    /// Frees the buffers for reads, which are empty.
    pub(super) fn trim(&mut self) {
        self.deferred.shrink_to_fit();
        self.waiting.shrink_to_fit();
    }

    /// Begins the next round.
    pub(super) const fn begin(&mut self) -> u64 {
        self.round += 1;
        self.round
    }

    /// A quorum acknowledged `round`. True if no later round was confirmed before.
    pub(super) const fn confirm(&mut self, round: u64) -> bool {
        if round <= self.confirmed {
            return false;
        }
        self.confirmed = round;
        true
    }

    /// The next read that is confirmed.
    pub(super) fn ready(&mut self) -> Option<(ReadOrigin, LogIndex)> {
        let confirmed = self.confirmed;
        #[cfg(feature = "mutants")]
        let confirmed = mutants::confirm_every_round().unwrap_or(confirmed);
        let front = self
            .waiting
            .pop_front_if(|front| front.round <= confirmed)?;
        Some((front.origin, front.index))
    }

    /// Newest round begun.
    pub(super) const fn round(&self) -> u64 {
        self.round
    }

    /// Returns all pending local reads. Other replicas reject their own reads when the leader
    /// changes.
    pub(super) fn into_unanswered(self) -> impl Iterator<Item = ReadId> {
        let waiting = self.waiting.into_iter().map(|waiting| waiting.origin);
        waiting
            .chain(self.deferred)
            .filter_map(|origin| match origin {
                ReadOrigin::Local(read) => Some(read),
                ReadOrigin::Remote(..) => None,
            })
    }
}

#[cfg(test)]
mod tests;
