//! Errors by cause: the configuration, the disk, a peer or the host.
//!
//! **Invariant: after any error the machine is as it was before the call.**

use norikv_types::{LogIndex, NodeId, Term};

use super::io::WriteId;
use super::recovery::RecoveryFault;

/// The reason why a call failed. The replica's state is unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The settings are invalid. No replica was created.
    #[error("invalid settings for the raft group: {fault:?}")]
    Config {
        /// What is wrong.
        fault: ConfigFault,
    },
    /// The restored state cannot have been written by a correct replica. No replica was created.
    #[error("restored raft state is corrupt at index {index}: {fault:?}")]
    Restored {
        /// The log index at which the problem was found.
        index: LogIndex,
        /// What is wrong.
        fault: RestoredFault,
    },
    /// A peer sent a message that violates the protocol. The whole message was ignored, including
    /// its term.
    #[error("{from} violated the protocol in term {term}: {misuse:?}")]
    PeerMisuse {
        /// The peer.
        from: NodeId,
        /// The term in its message.
        term: Term,
        /// The violation.
        misuse: Misuse,
    },
    /// The host reported a write that this replica never issued. The report was ignored.
    #[error("write {number} of term {term} was never issued", number = write.number, term = write.term)]
    UnknownWrite {
        /// The id that the host reported.
        write: WriteId,
    },
    /// The replica rejected an [`Input::Recover`](crate::Input::Recover).
    #[error("{fault}")]
    NotRecovered {
        /// The reason.
        fault: RecoveryFault,
    },
}

/// What is wrong with a [`Config`](crate::Config).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConfigFault {
    /// `id` or one of `founders` is 0, which is not a valid node id.
    NodeZero,
    /// `heartbeat_interval` is zero, or is not below `election_timeout_min`.
    HeartbeatInterval,
    /// `election_timeout_min` is above `election_timeout_max`.
    ElectionTimeout,
    /// `priority` is above [`PRIORITY_MAX`](crate::PRIORITY_MAX).
    Priority,
    /// `clock_drift_ppm` is 1,000,000 or more.
    ClockDrift,
    /// `inflight_messages_max`, `inflight_bytes_max`, `append_bytes_max` or `uncommitted_bytes_max`
    /// is zero.
    ZeroLimit,
}

/// What is wrong with a [`Restored`](crate::Restored).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum RestoredFault {
    /// The snapshot, the entries and the `damaged` ranges do not form a contiguous log.
    Gap,
    /// An entry's term is below its predecessor's.
    TermOrder,
    /// An entry's term is above the hard state's.
    TermBeyondHardState,
    /// The commit index is above the last entry: committed entries are missing.
    CommitBeyondLog,
    /// The applied index is above the last entry: applied entries are missing.
    AppliedBeyondLog,
    /// The applied index is below the snapshot's index, although the state machine must contain
    /// everything that the snapshot covers.
    AppliedBelowSnapshot,
    /// The stored vote is for node 0, which is not a valid node id.
    VotedForNobody,
    /// `fresh` is set, but the state has a term, a snapshot, entries or a configuration.
    FreshWithHistory,
}

/// A protocol violation by a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Misuse {
    /// The sender has this replica's own id, or the invalid id 0.
    Impostor,
    /// A term or an index exceeds half of the 64-bit range, or is impossible in this message, such
    /// as a vote request for term 0.
    OutOfRange,
    /// The indexes of the entries are not consecutive, or their terms decrease.
    EntryOrder,
    /// An entry's term is higher than the message's term.
    EntryTerm,
    /// The sender claims to be the leader of a term that already has a different leader.
    SecondLeader,
    /// The message would overwrite committed entries.
    RewritesCommitted,
    /// The message would overwrite entries that the same leader sent earlier in the same term.
    RewritesOwn,
    /// A witness received a command, or another member received an entry without its command.
    WrongKind,
    /// The message acknowledges entries that were never sent.
    AcknowledgesUnsent,
    /// The message responds to a heartbeat round that was never started.
    AnswersUnasked,
    /// The message grants a vote for a term in which this replica did not campaign, or grants a
    /// pre-vote although the sender has already reached the campaign's term.
    GrantsOtherTerm,
    /// A snapshot has index 0, term 0, or a term higher than the message's term.
    EmptySnapshot,
}
