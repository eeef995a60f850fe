//! Dispatches a peer's validated message to its sub-protocol.
//!
//! **Invariant: a message's term is acted on before its content** (Raft §5.1).

use norikv_types::{NodeId, Term};

use super::Raft;
#[cfg(feature = "mutants")]
use super::mutants;
use crate::protocol::{Append, AppendOutcome, AppendReply, Body, Message, Quiesce};

impl Raft {
    pub(super) fn receive(&mut self, from: NodeId, message: Message) {
        let Message { term, body } = message;
        match body {
            Body::PreVote { campaign, last } => self.receive_pre_vote(from, campaign, last),
            Body::Vote { last } => self.receive_vote(from, term, last, None),
            Body::TransferVote { last, round } => {
                self.receive_vote(from, term, last, Some(round));
            }
            Body::TimeoutNow { round } => self.receive_timeout_now(from, term, round),
            Body::ReadIndex(question) => {
                self.observe_term(term);
                // A sender in an earlier term asks again later.
                if term == self.term {
                    self.receive_read_index(from, question);
                }
            }
            Body::ReadIndexReply { question, index } => {
                self.observe_term(term);
                if term == self.term {
                    self.receive_read_index_reply(from, question, index);
                }
            }
            Body::PreVoteReply { campaign, granted } => {
                self.observe_term(term);
                self.receive_pre_vote_reply(from, campaign, granted);
            }
            Body::VoteReply { granted } => {
                self.observe_term(term);
                self.receive_vote_reply(from, term, granted);
            }
            Body::FetchEntries(wanted) => {
                self.observe_term(term);
                self.receive_fetch(from, wanted);
            }
            Body::Entries(piece) => {
                self.observe_term(term);
                self.receive_piece(from, term, &piece);
            }
            Body::Append(Append { round, .. }) | Body::Quiesce(Quiesce { round, .. })
                if term < self.term =>
            {
                // Raft §5.1: a stale leader learns of the newer term.
                let outcome = AppendOutcome::Outdated;
                self.send(from, Body::AppendReply(AppendReply { round, outcome }));
            }
            Body::Append(append) => self.receive_append(from, term, append),
            Body::Quiesce(quiesce) => self.receive_quiesce(from, term, quiesce),
            Body::QuiesceReply { round } => {
                self.observe_term(term);
                if term == self.term {
                    self.receive_quiesce_reply(from, round);
                }
            }
            Body::AppendReply(reply) => {
                self.observe_term(term);
                #[cfg(feature = "mutants")]
                let term = mutants::count_old_acknowledgement(self).unwrap_or(term);
                if term == self.term {
                    self.receive_append_reply(from, reply);
                }
            }
        }
    }

    /// Raft §5.1: a replica that sees a later term moves to it and becomes a follower.
    fn observe_term(&mut self, term: Term) {
        if term > self.term {
            self.become_follower(term, None);
        }
    }
}
