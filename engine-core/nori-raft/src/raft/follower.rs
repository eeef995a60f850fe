//! A follower takes its leader's log.
//!
//! **Invariant: a follower acknowledges an index only if its log up to there matches the leader's
//! and is durable.** Entries that conflict with the leader's are dropped with all that follow them;
//! committed entries never are (Raft §5.3, §5.4.3). A follower commits only entries that are known
//! to match the leader's.

use norikv_types::{LogIndex, Mutant, NodeId, Term, Version, breaks};

use super::Raft;
use super::role::RoleState;
use crate::protocol::{
    Append, AppendOutcome, AppendReply, Body, Entries, Entry, Event, INDEX_MAX, Payload,
};

/// What a follower knows of its leader's log, in the current term.
#[derive(Debug)]
pub(crate) struct FollowerState {
    /// Up to here the log matches the leader's.
    pub(crate) received_index: LogIndex,
    /// Newest round the leader began.
    pub(crate) round: u64,
}

impl FollowerState {
    /// At the start of a term: what is committed is in every later leader's log (Raft §5.4.3).
    pub(crate) const fn new(commit_index: LogIndex) -> Self {
        Self {
            received_index: commit_index,
            round: 0,
        }
    }
}

impl Raft {
    /// Follows the leader of `term`, which is not below this replica's term.
    pub(crate) fn follow(&mut self, from: NodeId, term: Term) {
        if term > self.term || !matches!(self.role, RoleState::Follower) {
            self.become_follower(term, Some(from));
        } else {
            self.set_leader(Some(from));
        }
        self.timer.heard(&self.config, self.now);
    }

    /// An append of this term or a later one, checked.
    pub(crate) fn receive_append(&mut self, from: NodeId, term: Term, append: Append) {
        self.follow(from, term);
        let delayed = append.round < self.follower.round;
        self.follower.round = self.follower.round.max(append.round);
        let prev = append.prev;
        let start = self.log.start().index;
        if let Some(unfilled) = self.repair.unfilled_from()
            && prev.index >= unfilled
        {
            // The logs may agree at `prev`, but entries before it are missing here.
            let index = unfilled.prev();
            let term = self.log.term(index).unwrap_or_default();
            self.reply_append(AppendReply {
                round: append.round,
                outcome: AppendOutcome::Rejected {
                    prev_index: prev.index,
                    hint: Version { term, index },
                },
            });
            return;
        }
        // Compacted entries are committed, so they match the leader's.
        let matches = if breaks(Mutant::PrevTermNotCompared) {
            prev.index <= self.log.last_index()
        } else {
            self.log.contains(prev)
        };
        if prev.index >= start && !matches {
            let hint = self.log.agreement_before(prev);
            self.reply_append(AppendReply {
                round: append.round,
                outcome: AppendOutcome::Rejected {
                    prev_index: prev.index,
                    hint,
                },
            });
            return;
        }
        let carries = !append.entries.is_empty();
        if !carries {
            self.log.sweep();
        }
        let end = LogIndex(prev.index.0 + append.entries.len() as u64);
        self.repair_from_append(&append.entries);
        // From the first missing entry on the logs may differ.
        let end = (self.repair.unfilled_from()).map_or(end, |unfilled| end.min(unfilled.prev()));
        self.take_entries(append.entries, end);
        self.follower.received_index = self.follower.received_index.max(end);
        if breaks(Mutant::DelayedAppendCuts) && delayed && end < self.log.last_index() {
            let keep = end.max(self.commit_index);
            self.log.truncate(keep.next());
            self.membership.truncate(keep.next());
            self.follower.received_index = keep;
        }
        let verified = if breaks(Mutant::CommitsUnverified) {
            self.log.last_index()
        } else {
            self.follower.received_index
        };
        let committed = append.commit_index.min(verified);
        if committed > self.commit_index {
            self.commit(committed);
        }
        self.acknowledge(append.round, carries);
    }

    /// Keeps what agrees, drops what conflicts, appends what is new (Raft §5.3, figure 2).
    fn take_entries(&mut self, arrived: Entries, end: LogIndex) {
        let start = self.log.start().index;
        let known =
            |entry: &Entry| entry.index <= start || self.log.term(entry.index) == Some(entry.term);
        let known_count = arrived.iter().take_while(|entry| known(entry)).count();
        let new = arrived.iter().skip(known_count);
        let new = new.take_while(|entry| entry.index <= end);
        let Some(from) = new.clone().next().map(|entry| entry.index) else {
            return;
        };
        let mut changed = false;
        if from <= self.log.last_index() {
            assert!(
                from > self.commit_index && from > self.follower.received_index,
                "committed entries, and the leader's own, are never cut"
            );
            changed = self.truncate(from);
        }
        for entry in new.clone() {
            if let Payload::Configuration(configuration) = &entry.payload {
                self.membership.push(entry.index, (**configuration).clone());
                changed = true;
            }
            self.lacks_commands |= entry.payload == Payload::Elided;
        }
        if new.clone().count() == arrived.len() {
            self.log.extend(arrived);
        } else {
            new.for_each(|entry| self.log.push(entry.clone()));
        }
        self.durability.stage_entries(from);
        if changed {
            self.configuration_changed();
        }
    }

    /// Drops the entries at and above `from`. Returns whether another configuration is in force.
    pub(crate) fn truncate(&mut self, from: LogIndex) -> bool {
        self.log.truncate(from);
        self.repair.truncate(from);
        self.outbox.event(Event::LogTruncated { from });
        self.membership.truncate(from)
    }

    /// Tells the leader how much of its log is here. With `all` the answer waits until everything
    /// received is durable; without it, it says what is durable now.
    pub(crate) fn acknowledge(&mut self, round: u64, all: bool) {
        if !matches!(self.role, RoleState::Follower) || self.is_amnesic() {
            return;
        }
        let intact_index = match breaks(Mutant::AcksWhatItLost) {
            true => INDEX_MAX,
            false => self.repair.intact_index(),
        };
        let received_index = if breaks(Mutant::AcksWholeLog) {
            self.log.last_index()
        } else {
            self.follower.received_index.min(intact_index)
        };
        let durable_index = self.durability.durable_index();
        let early = breaks(Mutant::AckBeforeDurable);
        let wait = all && received_index > durable_index && !early;
        let match_index = if wait || early {
            received_index
        } else {
            received_index.min(durable_index)
        };
        let reply = AppendReply {
            round,
            outcome: AppendOutcome::Accepted {
                match_index,
                received_index,
                installing: self.applier.installing(),
            },
        };
        let needs = self.durability.newest_write();
        match self.leader {
            Some(leader) if wait => self.send_after(needs, leader, Body::AppendReply(reply)),
            Some(_) => self.reply_append(reply),
            None => {}
        }
    }

    fn reply_append(&mut self, reply: AppendReply) {
        // Even a rejection counts as support for the leader. A replica that may have forgotten a
        // vote in a later term must not give it.
        if let Some(leader) = self.leader.filter(|_| !self.is_amnesic()) {
            self.send(leader, Body::AppendReply(reply));
        }
    }
}
