//! Checks a peer's message before anything changes.
//!
//! **Invariant: a message that no correct peer sends is rejected as a whole, its term included.**

use norikv_types::{NodeId, Term, Version};

use super::Raft;
use super::role::RoleState;
use crate::protocol::{
    Append, Body, Entry, Error, INDEX_MAX, Message, Misuse, Payload, SnapshotMeta, TERM_MAX,
};
use crate::repair::{check_fetch, check_piece};
use crate::replication::check_reply;

impl Raft {
    pub(super) fn check_peer(&self, from: NodeId, term: Term) -> Result<(), Misuse> {
        // Leaders and candidates need not be part of this replica's configuration: theirs may be a
        // later one (dissertation §4.1).
        if from == self.config.id || from == NodeId(0) {
            return Err(Misuse::Impostor);
        }
        if term > TERM_MAX {
            return Err(Misuse::OutOfRange);
        }
        Ok(())
    }

    pub(super) fn check_message(&self, from: NodeId, message: &Message) -> Result<(), Misuse> {
        let term = message.term;
        self.check_peer(from, term)?;
        match &message.body {
            Body::PreVote { campaign, last } => {
                if *campaign != term.next() || last.index > INDEX_MAX || last.term > term {
                    return Err(Misuse::OutOfRange);
                }
                Ok(())
            }
            Body::Vote { last } | Body::TransferVote { last, .. } => {
                if term.0 == 0 || last.index > INDEX_MAX || last.term >= term {
                    return Err(Misuse::OutOfRange);
                }
                Ok(())
            }
            Body::PreVoteReply {
                campaign,
                granted: true,
            } if term >= *campaign || *campaign > self.term.next() => Err(Misuse::GrantsOtherTerm),
            Body::VoteReply { granted: true } if term > self.term => Err(Misuse::GrantsOtherTerm),
            Body::PreVoteReply { .. } | Body::VoteReply { .. } => Ok(()),
            Body::Append(append) if term >= self.term => self.check_append(from, term, append),
            Body::Append(_) => Ok(()),
            Body::TimeoutNow { .. } if term >= self.term => self.check_leader(from, term),
            Body::TimeoutNow { .. } | Body::ReadIndex(_) => Ok(()),
            Body::ReadIndexReply { index, .. } if *index > INDEX_MAX => Err(Misuse::OutOfRange),
            Body::ReadIndexReply { .. } => Ok(()),
            Body::AppendReply(reply) if term == self.term => match &self.role {
                RoleState::Leader(leader) => {
                    check_reply(reply, self.log.last_index(), leader.reads.round())
                }
                _ => Ok(()),
            },
            Body::AppendReply(_) => Ok(()),
            Body::FetchEntries(wanted) => check_fetch(*wanted),
            Body::Entries(piece) => check_piece(term, piece),
            Body::Quiesce(quiesce) if term >= self.term => {
                self.check_append(from, term, &quiesce.as_append())
            }
            Body::QuiesceReply { round } if term == self.term => self.check_round(*round),
            Body::Quiesce(_) | Body::QuiesceReply { .. } => Ok(()),
        }
    }

    /// # Errors
    /// An append that no leader of `term` could send.
    pub(super) fn check_append(
        &self,
        from: NodeId,
        term: Term,
        append: &Append,
    ) -> Result<(), Misuse> {
        let prev = append.prev;
        if term.0 == 0
            || prev.index > INDEX_MAX
            || append.entries.len() as u64 > INDEX_MAX.0
            || (prev.index.0 == 0 && prev.term.0 != 0)
        {
            return Err(Misuse::OutOfRange);
        }
        self.check_leader(from, term)?;
        if prev.term > term {
            return Err(Misuse::EntryTerm);
        }
        self.check_agreement(term, prev)?;
        let mut last = prev;
        let witness = self.membership.current().is_witness(self.config.id);
        for entry in &append.entries {
            if entry.index != last.index.next() || entry.term < last.term || entry.term.0 == 0 {
                return Err(Misuse::EntryOrder);
            }
            last = entry.version();
            self.check_agreement(term, last)?;
            self.check_kind(entry, witness)?;
        }
        if last.term > term {
            return Err(Misuse::EntryTerm);
        }
        Ok(())
    }

    /// A replica that lacks commands must never be mistaken for a replica with a complete log, even
    /// if the configuration that made it a witness was rolled back.
    ///
    /// # Errors
    /// A command for a witness, or none for another member.
    fn check_kind(&self, entry: &Entry, witness: bool) -> Result<(), Misuse> {
        let fits = match &entry.payload {
            Payload::Command(_) => !witness && !self.lacks_commands,
            Payload::Elided => witness || !self.membership.current().contains(self.config.id),
            Payload::Noop | Payload::Configuration(_) => true,
        };
        fits.then_some(()).ok_or(Misuse::WrongKind)
    }

    /// # Errors
    /// Another node leads `term`, or this one does.
    pub(super) fn check_leader(&self, from: NodeId, term: Term) -> Result<(), Misuse> {
        if term == self.term && self.leader.is_some_and(|leader| leader != from) {
            return Err(Misuse::SecondLeader);
        }
        Ok(())
    }

    /// # Errors
    /// `at` contradicts a committed entry, or an entry that this term's leader sent earlier.
    fn check_agreement(&self, term: Term, at: Version) -> Result<(), Misuse> {
        if at.index > self.commit_index
            && (term > self.term || at.index > self.follower.received_index())
        {
            return Ok(());
        }
        match self.log.term(at.index) {
            _ if self.repair.is_unknown(at.index) => Ok(()),
            Some(own) if own != at.term => Err(if at.index <= self.commit_index {
                Misuse::RewritesCommitted
            } else {
                Misuse::RewritesOwn
            }),
            _ => Ok(()),
        }
    }

    /// # Errors
    /// A response to a round that has not begun.
    pub(super) fn check_round(&self, round: u64) -> Result<(), Misuse> {
        match &self.role {
            RoleState::Leader(leader) if round > leader.reads.round() => {
                Err(Misuse::AnswersUnasked)
            }
            _ => Ok(()),
        }
    }

    /// # Errors
    /// A snapshot that no leader of `term` could send.
    pub(super) fn check_snapshot(
        &self,
        from: NodeId,
        term: Term,
        snapshot: SnapshotMeta,
    ) -> Result<(), Misuse> {
        if term > TERM_MAX || snapshot.index > INDEX_MAX {
            return Err(Misuse::OutOfRange);
        }
        if snapshot.index.0 == 0 || snapshot.term.0 == 0 || snapshot.term > term {
            return Err(Misuse::EmptySnapshot);
        }
        self.check_leader(from, term)
    }

    /// The error that names `from` and its misuse.
    pub(super) const fn misuse(from: NodeId, term: Term, misuse: Misuse) -> Error {
        Error::PeerMisuse { from, term, misuse }
    }
}
