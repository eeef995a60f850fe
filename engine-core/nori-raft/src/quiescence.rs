//! How an idle group falls asleep and wakes.
//!
//! **Invariant: sleep does not affect safety, only who watches the leader.** A sleeping replica has
//! no lease and no running timer, and sends nothing. Any message wakes it, except a late one from
//! before it fell asleep. Its host watches the leader's node, and wakes the replica when that node
//! is gone or has restarted ([`Input::Wake`](crate::Input::Wake)).
//!
//! A leader may fall asleep when every peer holds its whole log durably, all of it is committed and
//! applied, and no request came for [`Config::quiesce_after`]. It then sends [`Body::Quiesce`] in
//! place of its heartbeat. A follower with the same log, all committed and applied, agrees and
//! stops its timer. Once all have agreed to the same round the leader stops, too. If an answer is
//! lost, the leader asks again with the next heartbeat; a follower that it cannot reach keeps it
//! awake. After it woke, a leader uses later rounds than before, so that a follower can tell its
//! messages from late ones.

use alloc::vec::Vec;

use norikv_types::{LogIndex, Mono, Mutant, NodeId, Term, Version, breaks};

use crate::protocol::{Body, Event, Message, Output, Quiesce};
use crate::raft::{Raft, RoleState};
use crate::replication::Progress;

/// Whether a replica sleeps, or is about to.
#[derive(Debug)]
pub(crate) struct Quiescence {
    sleep: Sleep,
    /// When the last request came, or the replica woke.
    active_at: Mono,
}

#[derive(Debug, PartialEq, Eq)]
enum Sleep {
    Awake,
    /// A leader asked its peers in this round; these agreed.
    Asked {
        round: u64,
        agreed: Vec<NodeId>,
    },
    Asleep,
}

impl Quiescence {
    pub(crate) const fn new(now: Mono) -> Self {
        Self {
            sleep: Sleep::Awake,
            active_at: now,
        }
    }

    pub(crate) const fn is_asleep(&self) -> bool {
        matches!(self.sleep, Sleep::Asleep)
    }

    /// Puts a replica back to sleep that was put away asleep.
    pub(crate) fn doze(&mut self) {
        self.sleep = Sleep::Asleep;
    }

    /// Withdraws the question whether the peers agree to sleep.
    pub(crate) fn cancel_request(&mut self) {
        if matches!(self.sleep, Sleep::Asked { .. }) {
            self.sleep = Sleep::Awake;
        }
    }

    /// Wakes the replica, or restarts its idle time.
    pub(crate) fn rouse(&mut self, now: Mono) {
        self.sleep = Sleep::Awake;
        self.active_at = now;
    }
}

impl Raft {
    /// Whether the replica sleeps: it does nothing until it hears something.
    #[must_use]
    pub const fn is_quiescent(&self) -> bool {
        self.quiescence.is_asleep()
    }

    /// A request came.
    pub(crate) fn note_request(&mut self) {
        if self.quiescence.is_asleep() {
            self.wake(self.now);
        }
        self.quiescence.rouse(self.now);
    }

    /// The role or the term changed: that always wakes the replica.
    pub(crate) fn rouse(&mut self) {
        if self.quiescence.is_asleep() {
            self.timer.resume(&self.config, self.now);
        }
        self.quiescence.rouse(self.now);
    }

    /// Wakes a replica whose leader was last heard of at `heard`.
    pub(crate) fn wake(&mut self, heard: Mono) {
        if !self.quiescence.is_asleep() {
            return;
        }
        self.quiescence.rouse(self.now);
        self.outbox.event(Event::Woke { term: self.term });
        if let RoleState::Leader(leader) = &mut self.role {
            // The peers were silent because they slept: check-quorum counts from now.
            for peer in &mut leader.peers {
                peer.last_contact = self.now;
            }
            leader.beat_after(self.config.heartbeat_interval, self.now);
            #[cfg(feature = "mutants")]
            crate::reads::mutants::renew_on_wake(&mut leader.reads, self.now);
            self.begin_round();
        } else {
            self.timer.resume(&self.config, heard.min(self.now));
        }
    }

    /// Wakes the replica, unless the message is a late one from before it fell asleep.
    pub(crate) fn wake_for(&mut self, message: &Message) {
        if !self.quiescence.is_asleep() {
            return;
        }
        let echo = match &message.body {
            // Decided by `receive_quiesce`.
            Body::Quiesce(_) => true,
            Body::Append(append) => {
                message.term < self.term
                    || (message.term == self.term
                        && (append.round < self.follower.round
                            || (append.round == self.follower.round && append.entries.is_empty())))
            }
            // Late answers, unless they are of a later term.
            Body::AppendReply(_)
            | Body::QuiesceReply { .. }
            | Body::PreVoteReply { .. }
            | Body::ReadIndexReply { .. }
            | Body::VoteReply { .. } => message.term <= self.term,
            _ => false,
        };
        if !echo {
            self.wake(self.now);
        }
    }

    /// The heartbeat is due: if the group is idle, asks the peers to sleep instead. Returns whether
    /// it did.
    pub(crate) fn ask_to_quiesce(&mut self) -> bool {
        let Some(after) = self.config.quiesce_after else {
            return false;
        };
        if self.now.since(self.quiescence.active_at) < after || !self.leader_may_sleep() {
            return false;
        }
        let (term, at) = (self.term, self.log.last());
        let RoleState::Leader(leader) = &mut self.role else {
            return false;
        };
        let round = leader.reads.begin_round(self.now);
        let to: Vec<NodeId> = leader.peers.iter().map(|peer| peer.id).collect();
        for to in to {
            let body = Body::Quiesce(Quiesce { at, round });
            let message = Message { term, body };
            self.outbox.push(Output::Send { to, message });
        }
        self.quiescence.sleep = Sleep::Asked {
            round,
            agreed: Vec::new(),
        };
        true
    }

    /// A leader's heartbeat that asks to sleep, checked as the append that it is.
    pub(crate) fn receive_quiesce(&mut self, from: NodeId, term: Term, quiesce: Quiesce) {
        let Quiesce { at, round } = quiesce;
        // The leader has sent something newer since: the question is out of date.
        let newest = term > self.term || round >= self.follower.round;
        if newest {
            self.wake(self.now);
        }
        self.receive_append(from, term, quiesce.as_append());
        if newest && self.follower_may_sleep(at) {
            self.send(from, Body::QuiesceReply { round });
            self.fall_asleep();
        }
    }

    /// A follower of this term stopped its clock in `round`.
    pub(crate) fn receive_quiesce_reply(&mut self, from: NodeId, round: u64) {
        let may = self.leader_may_sleep();
        let RoleState::Leader(leader) = &self.role else {
            return;
        };
        let Sleep::Asked {
            round: asked,
            agreed,
        } = &mut self.quiescence.sleep
        else {
            return;
        };
        if round != *asked || agreed.contains(&from) {
            return;
        }
        agreed.push(from);
        let all = leader.peers.iter().all(|peer| agreed.contains(&peer.id));
        if all && may {
            self.fall_asleep();
        }
    }

    /// Frees the memory that an awake replica reuses; it holds nothing that is needed.
    pub(crate) fn trim(&mut self) {
        self.outbox.trim();
        self.durability.trim();
        self.follower_reads.trim();
        self.applier.trim();
        let settled = self.commit_index.min(self.durability.stored_index());
        self.log.trim(settled);
        if let RoleState::Leader(leader) = &mut self.role {
            leader.trim();
        }
    }

    fn fall_asleep(&mut self) {
        self.quiescence.sleep = Sleep::Asleep;
        if let RoleState::Leader(leader) = &mut self.role {
            // No round renews it during sleep.
            leader.reads.end_lease();
        }
        self.outbox.event(Event::Quiesced { term: self.term });
    }

    /// Whether the group is idle and every peer is up to date.
    fn leader_may_sleep(&self) -> bool {
        let RoleState::Leader(leader) = &self.role else {
            return false;
        };
        let last = self.log.last_index();
        let matches = |match_index: LogIndex| match_index == last;
        self.commit_index == last
            && last >= leader.first_index
            && self.is_settled()
            && !self.membership.current().is_joint()
            && leader.reads.is_idle()
            && leader.transfer.is_none()
            && (breaks(Mutant::SleepsWhileBehind)
                || leader.peers.iter().all(|peer| {
                    matches(peer.match_index) && matches!(peer.progress, Progress::Replicate { .. })
                }))
    }

    fn follower_may_sleep(&self, at: Version) -> bool {
        matches!(self.role, RoleState::Follower)
            && self.config.quiesce_after.is_some()
            && self.follower_reads.is_idle()
            && (breaks(Mutant::SleepsWhileBehind)
                || (self.log.last() == at && self.commit_index == at.index && self.is_settled()))
    }

    /// Everything here is durable and applied.
    fn is_settled(&self) -> bool {
        self.durability.is_idle()
            && self.applier.installing().is_none()
            && !self.is_damaged()
            && self.applier.applied_index() == self.commit_index
    }
}
