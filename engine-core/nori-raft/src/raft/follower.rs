//! The follower: stores its leader's appends and acknowledges them. `replication/follower.rs`
//! states the invariant.

use norikv_types::{LogIndex, NodeId, Term};

use super::Raft;
#[cfg(feature = "mutants")]
use super::mutants;
use super::role::RoleState;
use crate::protocol::{Append, AppendOutcome, AppendReply, Body, Entries, Entry, Event, Payload};
use crate::replication::rejection_hint;

impl Raft {
    /// Follows the leader of `term`, which is not below this replica's term.
    pub(super) fn follow(&mut self, from: NodeId, term: Term) {
        if term > self.term || !matches!(self.role, RoleState::Follower) {
            self.become_follower(term, Some(from));
        } else {
            self.set_leader(Some(from));
        }
        self.timer.heard(&self.config, self.now);
    }

    /// Handles a validated append of this term or a later one.
    pub(super) fn receive_append(&mut self, from: NodeId, term: Term, append: Append) {
        let Append {
            prev,
            entries,
            commit_index,
            round,
        } = append;
        self.follow(from, term);
        self.follower.heard(round);
        if let Some(hint) = rejection_hint(prev, &self.log, self.repair.unfilled_from()) {
            let outcome = AppendOutcome::Rejected {
                prev_index: prev.index,
                hint,
            };
            return self.reply(
                self.durability.hard_state_write(),
                AppendReply { round, outcome },
            );
        }
        let has_entries = !entries.is_empty();
        if !has_entries {
            self.log.sweep();
        }
        let end = LogIndex(prev.index.0 + entries.len() as u64);
        self.repair_from_append(&entries);
        // From the first missing entry on the logs may differ.
        let end = (self.repair.unfilled_from()).map_or(end, |unfilled| end.min(unfilled.prev()));
        self.store_entries(entries, end);
        self.follower.received(end);
        #[cfg(feature = "mutants")]
        mutants::cut_after_delayed_append(self, round, end);
        let committed = self.follower.committable_index(commit_index);
        #[cfg(feature = "mutants")]
        let committed = mutants::commit_unverified(self, commit_index).unwrap_or(committed);
        if committed > self.commit_index {
            self.commit(committed);
        }
        self.acknowledge(round, has_entries);
    }

    /// Passes in the commit index of the leader of `term`, if the host has learned it outside of
    /// Raft's messages. A follower otherwise learns it from the next append or heartbeat.
    ///
    /// Returns whether the commit index advanced, in which case there are outputs to drain.
    pub fn learn_commit(&mut self, term: Term, commit_index: LogIndex) -> bool {
        let follows = term == self.term && matches!(self.role, RoleState::Follower);
        let committed = self.follower.committable_index(commit_index);
        let advances = follows && committed > self.commit_index && !self.is_damaged();
        if advances {
            self.commit(committed);
            self.dirty = true;
        }
        advances
    }

    /// Keeps matching entries, drops conflicting ones, and appends new ones (Raft §5.3, figure 2).
    fn store_entries(&mut self, arrived: Entries, end: LogIndex) {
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
                from > self.commit_index && from > self.follower.received_index(),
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

    /// Drops the entries at and above `from`. Returns whether the active configuration changed.
    pub(super) fn truncate(&mut self, from: LogIndex) -> bool {
        self.log.truncate(from);
        self.repair.truncate(from);
        self.outbox.event(Event::LogTruncated { from });
        self.membership.truncate(from)
    }

    /// Tells the leader how much of its log this replica has. If `all` is set, the response waits
    /// until everything received is durable. Otherwise it reports the currently durable index.
    pub(super) fn acknowledge(&mut self, round: u64, all: bool) {
        if !matches!(self.role, RoleState::Follower) {
            return;
        }
        let intact = self.repair.intact_index();
        let ack = self.follower.acknowledgement(all, intact, &self.durability);
        #[cfg(feature = "mutants")]
        let ack =
            crate::replication::mutants::acknowledge_whole_log(all, &self.log, &self.durability)
                .unwrap_or(ack);
        let outcome = AppendOutcome::Accepted {
            match_index: ack.match_index,
            received_index: ack.received_index,
            installing: self.applier.installing(),
        };
        self.reply(ack.needs, AppendReply { round, outcome });
    }

    /// Responds to the leader once the write `needs` is durable.
    fn reply(&mut self, needs: u64, reply: AppendReply) {
        // Even a rejection counts as support for the leader. A replica that may have forgotten a
        // vote in a later term must not support the leader.
        if let Some(leader) = self.leader.filter(|_| !self.is_in_doubt()) {
            self.send_after(needs, leader, Body::AppendReply(reply));
        }
    }
}
