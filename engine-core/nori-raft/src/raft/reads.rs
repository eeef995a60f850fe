//! Passes reads to the leader's or the follower's side, and sends their responses.

use norikv_types::{LogIndex, NodeId};

use super::Raft;
#[cfg(feature = "mutants")]
use super::mutants;
use super::role::RoleState;
use crate::protocol::{Body, Output, ReadId, ReadIndex, ReadMode, Refusal};
use crate::reads::ReadOrigin;

impl Raft {
    pub(super) fn read(&mut self, read: ReadId, mode: ReadMode) {
        let leads = matches!(self.role, RoleState::Leader(_));
        match mode {
            _ if self.membership.current().is_witness(self.config.id) => {
                self.refuse_read(read, Refusal::Witness);
            }
            ReadMode::Linearizable if leads => self.leader_read(ReadOrigin::Local(read), false),
            ReadMode::Lease if leads => self.leader_read(ReadOrigin::Local(read), true),
            ReadMode::Follower { lease } if leads => {
                self.leader_read(ReadOrigin::Local(read), lease);
            }
            ReadMode::Follower { lease } => self.follower_read(read, lease),
            ReadMode::Linearizable | ReadMode::Lease => {
                self.refuse_read(read, Refusal::NotLeader);
            }
        }
    }

    /// Handles another replica's request for a read index.
    pub(super) fn receive_read_index(&mut self, from: NodeId, question: ReadIndex) {
        self.leader_read(ReadOrigin::Remote(from, question), question.lease);
    }

    pub(super) fn request_read_index(&mut self) {
        if let Some(leader) = self.leader
            && let Some(question) = self.follower_reads.question(&self.config, self.now)
        {
            self.send(leader, Body::ReadIndex(question));
        }
    }

    /// Handles a validated read index reply from this term's leader.
    pub(super) fn receive_read_index_reply(
        &mut self,
        from: NodeId,
        question: ReadIndex,
        index: LogIndex,
    ) {
        // No read waits for an earlier leader: they were rejected when the leader changed.
        if self.leader == Some(from) {
            self.follower_reads
                .answered(question, index, &mut self.outbox);
        }
    }

    /// Counts responses to rounds; renews the lease and serves the reads that are confirmed.
    pub(super) fn confirm_rounds(&mut self) {
        let own = self.config.id;
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let newest = leader.reads.round();
        let round = leader
            .replication
            .confirmed_round(self.membership.current(), own, newest);
        #[cfg(feature = "mutants")]
        crate::reads::mutants::renew_from_receipt(&mut leader.reads, round, self.now);
        if leader.reads.confirm(round) {
            leader.replication.mark_spares(round);
        }
        while let RoleState::Leader(leader) = &mut self.role
            && let Some((origin, index)) = leader.reads.pop_confirmed()
        {
            self.answer(origin, index);
        }
    }

    /// Ends the lease because the clock may be unreliable.
    pub(super) fn end_lease(&mut self) {
        #[cfg(feature = "mutants")]
        if mutants::trusts_clock() {
            return;
        }
        if let RoleState::Leader(leader) = &mut self.role {
            leader.reads.end_lease();
        }
    }

    /// Determines the read index of a linearizable read. Only the leader does this.
    fn leader_read(&mut self, origin: ReadOrigin, lease: bool) {
        let RoleState::Leader(leader) = &mut self.role else {
            return;
        };
        let index = self.commit_index;
        let term_committed = leader.replication.is_term_committed(index);
        let lease = lease && leader.transfer.is_none();
        let ready = leader
            .reads
            .admit(origin, index, term_committed, lease, self.now);
        #[cfg(feature = "mutants")]
        mutants::answer_without_round(self, term_committed && !ready);
        if ready {
            self.answer(origin, index);
        }
    }

    /// Lets `read` wait until the leader has confirmed an index.
    fn follower_read(&mut self, read: ReadId, lease: bool) {
        if self.leader.is_none() {
            return self.refuse_read(read, Refusal::NotLeader);
        }
        #[cfg(feature = "mutants")]
        if mutants::answer_without_leader(self, read) {
            return;
        }
        self.follower_reads.add(read, lease);
    }

    fn answer(&mut self, origin: ReadOrigin, index: LogIndex) {
        match origin {
            ReadOrigin::Local(read) => self.outbox.push(Output::ReadReady { read, index }),
            ReadOrigin::Remote(to, question) => {
                self.send(to, Body::ReadIndexReply { question, index });
            }
        }
    }

    fn refuse_read(&mut self, read: ReadId, reason: Refusal) {
        self.outbox.push(Output::ReadRefused {
            read,
            reason,
            leader: self.leader,
        });
    }
}
