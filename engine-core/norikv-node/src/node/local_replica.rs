//! One replica: a Raft and what waits for it.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use nori_raft::{Replica, Role};
use norikv_types::{GroupId, LogIndex, Mono, NodeId, Term, Version, WallMs};

use super::lifecycle::Bookkeeping;
use super::pending::PendingId;
use super::replicated_time::GroupTime;
use super::retention::Retention;
use super::time_history::TimeHistory;

/// A replica of a group on this node.
#[derive(Debug)]
pub(crate) struct LocalReplica {
    pub(crate) id: GroupId,
    pub(crate) raft: Replica,
    /// From Raft's last event. It may lag within one drain; a refusal by Raft then corrects it.
    pub(crate) role: Role,
    pub(crate) term: Term,
    pub(crate) leader: Option<NodeId>,
    /// The last entry applied.
    pub(crate) applied: Version,
    /// Its membership in the group. `None` for most sleeping groups: derived from `applied`.
    pub(crate) bookkeeping: Option<Box<Bookkeeping>>,
    /// Proposals in the log, by where they stand. One index may have several, of different terms.
    pub(crate) proposals: BTreeMap<(LogIndex, Term), PendingId>,
    /// Reads that wait until an index is applied.
    pub(crate) reads: BTreeSet<(LogIndex, PendingId)>,
    pub(crate) retention: Retention,
    /// Its part of the node's unflushed bytes.
    pub(crate) unflushed_bytes: u64,
    /// The deadline of its Raft, as registered with the node; [`Mono::MAX`]: none.
    pub(crate) deadline: Mono,
    pub(crate) asleep: bool,
    pub(crate) time: GroupTime,
    pub(crate) time_history: TimeHistory,
    /// The leader that this node watches while the group sleeps; node 0: none.
    pub(crate) watched_leader: NodeId,
}

impl LocalReplica {
    pub(crate) fn leads(&self) -> bool {
        self.role == Role::Leader
    }

    /// Whether damage in the log may have taken its newest vote. The replica then counts as lost
    /// until an empty one replaces it.
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.raft.is_amnesic()
    }

    /// Whether it can serve: its vote is not in doubt, and it has applied an entry of the present
    /// leader's term.
    pub(crate) fn ready(&self) -> bool {
        !self.is_in_doubt() && self.leader.is_some() && self.applied.term == self.term
    }

    /// Bytes of the entries that it took as the leader and has not applied: their clients wait.
    pub(crate) fn unapplied_bytes(&self) -> u64 {
        let led_since = self.bookkeeping.as_ref().map(|own| own.led_since);
        let from = self.applied.index.max(led_since.unwrap_or_default());
        self.retention.bytes_after(from)
    }

    /// The group's replicated time is at least `time`, as restored at the start.
    pub(crate) fn restore_time(&mut self, time: WallMs, now: Mono) {
        self.time.note(time, now);
        self.time_history.note(time, now);
    }

    /// Gives back the room that nothing needs while it sleeps.
    pub(crate) fn trim(&mut self) {
        if self.proposals.is_empty() {
            self.proposals = BTreeMap::new();
        }
        if self.reads.is_empty() {
            self.reads = BTreeSet::new();
        }
        self.retention.trim();
        self.time_history.trim();
        if self.bookkeeping().is_derivable() {
            self.bookkeeping = None;
        }
    }

    /// Reads that may be served now, in the order of their indexes.
    pub(crate) fn take_ready_reads(&mut self) -> Vec<PendingId> {
        let next = (self.applied.index.next(), PendingId(0));
        let rest = match self.reads.last() {
            Some(last) if *last >= next => self.reads.split_off(&next),
            // Splitting would allocate memory for an empty set.
            _ => BTreeSet::new(),
        };
        core::mem::replace(&mut self.reads, rest)
            .into_iter()
            .map(|(_, id)| id)
            .collect()
    }

    /// Proposals at or below `index`, with where they stood.
    pub(crate) fn take_proposals(
        &mut self,
        index: LogIndex,
    ) -> BTreeMap<(LogIndex, Term), PendingId> {
        let next = (index.next(), Term(0));
        let rest = match self.proposals.last_key_value() {
            Some((last, _)) if *last >= next => self.proposals.split_off(&next),
            _ => BTreeMap::new(),
        };
        core::mem::replace(&mut self.proposals, rest)
    }
}
