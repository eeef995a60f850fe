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

/// A message between replicas. It does not identify its sender: the host supplies that in
/// [`Input::Receive`](crate::Input::Receive).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// The sender's current term.
    pub term: Term,
    /// The message's content.
    pub body: Body,
}

/// The content of a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Body {
    /// Asks whether the receiver would vote for the sender in the term `campaign`. It does not
    /// change the receiver's state (dissertation §9.6).
    PreVote {
        /// The term that the sender would campaign in: its own plus one.
        campaign: Term,
        /// The term and index of the sender's last entry.
        last: Version,
    },
    /// The response to [`PreVote`](Self::PreVote).
    PreVoteReply {
        /// Copied from the request.
        campaign: Term,
        /// Whether the sender would grant its vote.
        granted: bool,
    },
    /// Requests a vote in the message's term (`RequestVote` in Raft §5.2).
    Vote {
        /// The term and index of the candidate's last entry.
        last: Version,
    },
    /// The response to [`Vote`](Self::Vote) or [`TransferVote`](Self::TransferVote).
    VoteReply {
        /// Whether the vote was granted. A vote is durable before this response is sent.
        granted: bool,
    },
    /// Replicates entries (`AppendEntries` in Raft §5.3). Without entries, it is a heartbeat or a
    /// probe.
    Append(Append),
    /// The response to [`Append`](Self::Append).
    AppendReply(AppendReply),
    /// A heartbeat that asks the follower to stop its election timer and quiesce. The follower
    /// responds as to any heartbeat, and also sends [`QuiesceReply`](Self::QuiesceReply) if it
    /// agrees.
    Quiesce(Quiesce),
    /// The sender has quiesced, and stays so until a message wakes it.
    QuiesceReply {
        /// The heartbeat round of the request.
        round: u64,
    },
    /// Tells the target of a leadership transfer to campaign immediately, without a pre-vote
    /// (dissertation §3.10).
    TimeoutNow {
        /// The leader's latest heartbeat round. A receiver that has seen a later round ignores this
        /// message, because the leader has abandoned the transfer.
        round: u64,
    },
    /// A vote request from the target of a leadership transfer. A voter considers it even if it has
    /// recently heard from a leader (dissertation §4.2.3, last paragraph), unless it has seen a
    /// later heartbeat round. The response is a [`VoteReply`](Self::VoteReply).
    TransferVote {
        /// The term and index of the candidate's last entry.
        last: Version,
        /// The round in which the leader told the candidate to campaign.
        round: u64,
    },
    /// Asks the leader for a read index (dissertation §6.4).
    ReadIndex(ReadIndex),
    /// The leader's response to [`ReadIndex`](Self::ReadIndex).
    ReadIndexReply {
        /// The request that this responds to.
        question: ReadIndex,
        /// The read index: the reads may be served once it is applied.
        index: LogIndex,
    },
    /// Requests entries that the sender has lost from its log.
    FetchEntries(IndexRange),
    /// The response to [`FetchEntries`](Self::FetchEntries). It may contain only a prefix of the
    /// requested range.
    Entries(LogPiece),
}

/// A follower's request to the leader for a read index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadIndex {
    /// Chosen at random when the requesting replica starts, so that it can ignore responses to
    /// requests that it sent before a restart.
    pub nonce: u64,
    /// The request's sequence number. The response is valid for every read that arrived before the
    /// request was sent.
    pub number: u64,
    /// Whether the leader may rely on its lease instead of a round of heartbeats.
    pub lease: bool,
}

/// Entries sent to a replica that is repairing its log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogPiece {
    /// The term and index of the entry that precedes `entries`.
    pub prev: Version,
    /// Consecutive entries of the sender's durable log.
    pub entries: Entries,
    /// The sender's commit index.
    pub commit_index: LogIndex,
}

/// A leader's request to append entries to a follower's log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Append {
    /// The term and index of the entry that precedes `entries`. (0, 0) stands for the start of the
    /// log, and matches every log.
    pub prev: Version,
    /// Consecutive entries after `prev`.
    pub entries: Entries,
    /// The leader's commit index.
    pub commit_index: LogIndex,
    /// The leader's latest heartbeat round when it sent this message. Rounds start at 1 in each
    /// term.
    pub round: u64,
}

/// A heartbeat with which a leader asks a follower to quiesce.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quiesce {
    /// The term and index of the leader's last entry. The whole log is committed and stored on
    /// every peer.
    pub at: Version,
    /// The number of this heartbeat round.
    pub round: u64,
}

/// A follower's response to an [`Append`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppendReply {
    /// The heartbeat round of the request. It proves that the sender still followed the leader
    /// after that round began.
    pub round: u64,
    /// The result.
    pub outcome: AppendOutcome,
}

/// The result of an [`Append`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum AppendOutcome {
    /// The follower's log matches the leader's.
    Accepted {
        /// The index up to which the log matches *and is durable*.
        match_index: LogIndex,
        /// The index up to which the log matches, including entries that are not durable yet.
        received_index: LogIndex,
        /// The last index of the snapshot that the follower is installing.
        installing: Option<LogIndex>,
    },
    /// The follower's log does not contain [`Append::prev`].
    Rejected {
        /// The index of the rejected `prev`.
        prev_index: LogIndex,
        /// The follower's last entry at or below `prev_index` whose term is not above `prev`'s. The
        /// leader can skip all conflicting entries at once (Raft §5.3, last paragraph).
        hint: Version,
    },
    /// The request came from the leader of an earlier term.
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
