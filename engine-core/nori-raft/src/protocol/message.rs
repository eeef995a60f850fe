//! The messages between replicas.
//!
//! **Invariant: `term` is always the sender's current term, durable before the message leaves.** A
//! receiver in an older term moves to it (Raft §5.1), with two exceptions that protect a working
//! leader: a pre-vote never changes the receiver's term, and a vote request does so only if the
//! receiver has not heard from a leader lately (dissertation §4.2.3, §9.6).

use norikv_types::{LogIndex, Term, Version};
use serde::{Deserialize, Serialize};

use super::entries::Entries;
use super::entry::IndexRange;

/// One message; the host adds the sender.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// The sender's current term.
    pub term: Term,
    /// Its content.
    pub body: Body,
}

/// The content of a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Body {
    /// "Would you vote for me in `campaign`?" Changes nothing at the receiver (dissertation §9.6).
    PreVote {
        /// The term that the sender would campaign in: its own plus one.
        campaign: Term,
        /// End of the sender's log.
        last: Version,
    },
    /// The answer.
    PreVoteReply {
        /// Copied from the request.
        campaign: Term,
        /// Whether the sender would grant its vote.
        granted: bool,
    },
    /// `RequestVote` of Raft §5.2, in the message's term.
    Vote {
        /// End of the candidate's log.
        last: Version,
    },
    /// The answer.
    VoteReply {
        /// Whether the candidate gets the vote, which is durable before this is sent.
        granted: bool,
    },
    /// `AppendEntries` of Raft §5.3. Without entries it is a heartbeat or a probe.
    Append(Append),
    /// The answer.
    AppendReply(AppendReply),
    /// A heartbeat that asks the follower to stop its election timer and sleep. Answered like a
    /// heartbeat, and also by [`QuiesceReply`](Self::QuiesceReply) if the follower agrees.
    Quiesce(Quiesce),
    /// The sender agrees, and sleeps until a message wakes it.
    QuiesceReply {
        /// The heartbeat round of the request.
        round: u64,
    },
    /// The leader hands over: campaign at once, without a pre-vote (dissertation §3.10).
    TimeoutNow {
        /// The leader's newest round. A receiver that has heard a later one ignores this message,
        /// because the leader has given up the transfer.
        round: u64,
    },
    /// `RequestVote` of a candidate that its leader told to campaign. A voter considers it even if
    /// it hears from a leader (dissertation §4.2.3, last paragraph), unless it has heard a later
    /// round. Answered like a vote request.
    TransferVote {
        /// End of the candidate's log.
        last: Version,
        /// The round in which the leader told the candidate to campaign.
        round: u64,
    },
    /// Asks the leader for a read index (dissertation §6.4).
    ReadIndex(ReadIndex),
    /// The leader's answer.
    ReadIndexReply {
        /// The request that this answers.
        question: ReadIndex,
        /// The read index: the reads may be served once it is applied.
        index: LogIndex,
    },
    /// The sender lost these entries of its log and asks for them.
    FetchEntries(IndexRange),
    /// The answer, as far as the log reaches.
    Entries(LogPiece),
}

/// A follower's request to the leader for a read index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadIndex {
    /// Chosen at random when the requesting replica starts, so that it ignores answers to requests
    /// from before a restart.
    pub nonce: u64,
    /// The request's number. An answer serves every read that arrived before the request was sent.
    pub number: u64,
    /// Whether the leader's lease is enough.
    pub lease: bool,
}

/// Entries for a replica that lost them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogPiece {
    /// The entry before the first one here.
    pub prev: Version,
    /// Consecutive entries of the sender's durable log.
    pub entries: Entries,
    /// The sender's commit index.
    pub commit_index: LogIndex,
}

/// A stretch of the leader's log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Append {
    /// The entry before the first one here; (0, 0) is before the log and matches every log.
    pub prev: Version,
    /// Consecutive entries after `prev`.
    pub entries: Entries,
    /// The leader's commit index.
    pub commit_index: LogIndex,
    /// The leader's newest round of heartbeats when this was sent; counts from 1 in each term.
    pub round: u64,
}

/// A leader's heartbeat that asks to sleep.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quiesce {
    /// The end of the leader's log. The whole log is committed and stored on every peer.
    pub at: Version,
    /// The number of this heartbeat round.
    pub round: u64,
}

/// A follower's answer to an [`Append`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppendReply {
    /// The heartbeat round of the append that this answers. It proves that the sender still
    /// followed the leader after that round began.
    pub round: u64,
    /// The result.
    pub outcome: AppendOutcome,
}

/// The result of an [`Append`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum AppendOutcome {
    /// The follower's log matches the leader's.
    Accepted {
        /// Up to here it matches *and is durable*.
        match_index: LogIndex,
        /// Up to here it matches, durable or not.
        received_index: LogIndex,
        /// The last index of the snapshot that the follower is installing.
        installing: Option<LogIndex>,
    },
    /// `prev` is not in the log.
    Rejected {
        /// Index of that `prev`.
        prev_index: LogIndex,
        /// The follower's last entry at or below `prev_index` whose term is not above `prev`'s. The
        /// leader can skip all conflicting entries at once (Raft §5.3, last paragraph).
        hint: Version,
    },
    /// The sender of the append leads a term that is over.
    Outdated,
}

impl Message {
    /// The round and the match index, if this acknowledges entries.
    pub(crate) const fn accepts(&self) -> Option<(u64, LogIndex)> {
        match self.body {
            Body::AppendReply(AppendReply {
                round,
                outcome: AppendOutcome::Accepted { match_index, .. },
            }) => Some((round, match_index)),
            _ => None,
        }
    }

    /// Whether this makes `earlier`, an older message to the same peer, redundant.
    pub(crate) fn covers(&self, earlier: &Self) -> bool {
        match (self.accepts(), earlier.accepts()) {
            (Some(this), Some(that)) => {
                self.term == earlier.term && this.0 >= that.0 && this.1 >= that.1
            }
            _ => false,
        }
    }
}

impl Quiesce {
    /// The ordinary heartbeat that it contains.
    pub(crate) const fn as_append(&self) -> Append {
        Append {
            prev: self.at,
            entries: Entries::new(),
            commit_index: self.at.index,
            round: self.round,
        }
    }
}

/// Largest term that a peer may send: half of the range, so that no message can exhaust it.
pub(crate) const TERM_MAX: Term = Term(u64::MAX >> 1);

/// Largest index that a peer may send.
pub(crate) const INDEX_MAX: LogIndex = LogIndex(u64::MAX >> 1);
