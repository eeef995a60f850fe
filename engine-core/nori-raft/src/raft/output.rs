//! Turns the replica's state into writes, messages and entries to apply.

use norikv_types::{LogIndex, NodeId};

use super::Raft;
#[cfg(feature = "mutants")]
use super::mutants;
use super::role::RoleState;
use crate::protocol::{Body, Entries, HardState, Message, Output, Persist};
use crate::replication::SendWindow;

impl Raft {
    /// Sends a message once the current term and vote are durable.
    pub(super) fn send(&mut self, to: NodeId, body: Body) {
        self.send_after(self.durability.hard_state_write(), to, body);
    }

    /// Sends a message once the write `needs` and all before it are durable.
    pub(super) fn send_after(&mut self, needs: u64, to: NodeId, body: Body) {
        let message = Message {
            term: self.term,
            body,
        };
        if let Some(message) = self.durability.hold(needs, to, message) {
            self.outbox.push(Output::Send { to, message });
        }
    }

    pub(super) fn send_to_voters(&mut self, body: &Body) {
        let own = self.config.id;
        let voters = self.membership.current().all_voters();
        for to in voters.into_iter().filter(|id| *id != own) {
            self.send(to, body.clone());
        }
    }

    pub(super) fn release_held(&mut self) {
        while let Some((to, message)) = self.durability.release() {
            self.outbox.push(Output::Send { to, message });
        }
    }

    /// Produces more outputs once all earlier ones are handed out.
    pub(super) fn refill(&mut self, window: &mut dyn SendWindow) {
        if core::mem::take(&mut self.dirty) {
            self.flush(window);
        }
        if self.outbox.is_empty() && self.is_quiescent() {
            self.trim();
        }
    }

    /// Turns the inputs since the last flush into writes, messages and entries to apply.
    fn flush(&mut self, window: &mut dyn SendWindow) {
        while self.durability.is_staged() {
            self.persist();
        }
        if let RoleState::Leader(leader) = &self.role
            && leader.reads.wants_round()
            && !leader.blocks_rounds()
        {
            self.begin_round_for_reads();
        }
        self.request_read_index();
        let durable = self.durability.durable_index();
        if let Some((replication, mut sender)) = self.replication() {
            replication.replicate(durable, &mut sender, window);
        }
        let agreed = self.follower.received_index().max(self.commit_index);
        self.repair
            .settle(agreed, &self.log, &self.durability, &mut self.outbox);
        let (to, replicated_by_all) = (self.applicable_index(), self.replicated_by_all());
        #[cfg(feature = "mutants")]
        let to = mutants::apply_past_damage(self).unwrap_or(to);
        self.applier.hand_out(
            to,
            replicated_by_all,
            &mut self.log,
            &self.config,
            &mut self.outbox,
        );
        self.log
            .evict(replicated_by_all.min(self.applier.handed_out_index()), 0);
        let settled = self.commit_index.min(self.durability.stored_index());
        self.log.evict(settled, self.config.recent_bytes_max);
    }

    /// Up to here entries may be applied: they are committed, durable and not missing (Raft figure
    /// 2, "rules for servers").
    pub(super) fn applicable_index(&self) -> LogIndex {
        let settled = self.commit_index.min(self.durability.durable_index());
        settled.min(self.repair.intact_index())
    }

    /// Up to here entries are committed, stored and, on a leader, in the log of every peer.
    pub(super) fn replicated_by_all(&self) -> LogIndex {
        let settled = self.commit_index.min(self.durability.stored_index());
        match &self.role {
            RoleState::Leader(leader) => leader.replication.replicated_by_all(settled),
            RoleState::Follower | RoleState::PreCandidate(_) | RoleState::Candidate(_) => settled,
        }
    }

    /// Issues one write. Entries beyond its limit stay staged.
    fn persist(&mut self) {
        let last = self.log.last_index();
        let bytes_max = self.config.persist_bytes_max;
        let entries = match self.durability.staged_from() {
            Some(from) => self.log.share_prefix(from, last, bytes_max).0,
            None => Entries::new(),
        };
        let end = entries.last().map_or(last, |entry| entry.index);
        let Some(staged) = self.durability.issue(self.term, end) else {
            return;
        };
        if end < last {
            self.durability.stage_rest(end.next());
        }
        let hard_state = staged.hard_state.then(|| HardState {
            term: self.term,
            voted_for: self.ballot.voted_for(),
            commit_index: self.commit_index.min(self.durability.durable_index()),
        });
        #[cfg(feature = "mutants")]
        let hard_state = hard_state.map(mutants::drop_vote);
        let rewrites = self.repair.take_rewrites();
        #[cfg(feature = "mutants")]
        let (entries, rewrites) = mutants::append_rewrites(entries, rewrites);
        self.outbox.push(Output::Persist(Persist {
            write: staged.write,
            hard_state,
            reset: staged.reset,
            entries,
            rewrites,
        }));
    }
}
