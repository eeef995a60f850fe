//! The inputs and outputs of the machine.
//!
//! **Invariant: the machine has no other inputs and outputs**, so the arguments of
//! [`Raft::new`](crate::Raft::new) and the list of (time, input) reproduce a run.

use bytes::Bytes;
use norikv_types::{LogIndex, Mono, NodeId, Term, Version};
use serde::{Deserialize, Serialize};

use super::configuration::{Configuration, ConfigurationFault, MembershipChange};
use super::entries::Entries;
use super::entry::{HardState, IndexRange, SnapshotMeta};
use super::event::Event;
use super::message::Message;
use super::recovery::Recovery;

/// Identifies a proposal. The host chooses it, and the replica only echoes it in outputs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ProposalId(pub u64);

/// Identifies a read. The host chooses it, and the replica only echoes it in outputs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ReadId(pub u64);

/// Identifies a [`Persist`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct WriteId {
    /// The write's sequence number, starting at 1. Ids are ordered by this field first.
    pub number: u64,
    /// The replica's term when it issued the write.
    pub term: Term,
}

/// How a read is made linearizable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReadMode {
    /// Confirms leadership with a round of heartbeats (dissertation §6.4). Does not rely on clocks.
    Linearizable,
    /// Uses the leader's lease if it is valid (dissertation §6.4.1), and a round of heartbeats
    /// otherwise.
    Lease,
    /// Serves the read on this replica. If it is not the leader, it requests the read index from
    /// the leader (dissertation §6.4).
    Follower {
        /// Whether the leader may rely on its lease instead of a round of heartbeats.
        lease: bool,
    },
}

/// The consumer of entries that are read back from the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Reader {
    /// The local state machine.
    Apply,
    /// A peer that is far behind.
    Peer(NodeId),
    /// A peer that is repairing its log after losing entries.
    Repair(NodeId),
}

/// The reason why a proposal, membership change, leadership transfer or read was rejected. The
/// replica does not keep the request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Refusal {
    /// This replica is not the leader, or lost its leadership before it could respond. For a
    /// follower read: no leader is known, or the leader changed.
    NotLeader,
    /// The uncommitted commands would exceed
    /// [`Config::uncommitted_bytes_max`](crate::Config::uncommitted_bytes_max).
    Overloaded,
    /// The leader cannot change the membership until it has committed an entry in its own term.
    TermNotCommitted,
    /// This replica is a witness and holds no data.
    Witness,
    /// An earlier membership change is not committed yet, or its joint configuration is still
    /// active.
    ChangeUnderWay,
    /// The membership change would have no effect.
    VoidChange,
    /// The leader is transferring its leadership, or is about to step down because it is no longer
    /// a voter.
    Transferring,
    /// The target of the transfer is not a voter, is a witness, or is already the leader.
    BadTarget,
    /// The target did not take over in time. This replica is still the leader.
    TransferTimedOut,
    /// The membership change is invalid.
    BadChange(ConfigurationFault),
}

/// An input that the host passes to [`Raft::handle_input`](crate::Raft::handle_input).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Input {
    /// A message arrived from a peer.
    Receive {
        /// The sender, as authenticated by the transport.
        from: NodeId,
        /// The message.
        message: Message,
    },
    /// Proposes a command. The replica responds with [`Output::Appended`] or [`Output::Dropped`].
    Propose {
        /// The id to echo in the response.
        proposal: ProposalId,
        /// The command.
        command: Bytes,
    },
    /// Proposes a membership change. The replica responds with [`Output::Appended`] or
    /// [`Output::Dropped`].
    ///
    /// The change is complete when the entry at the reported term and index is applied. If that
    /// entry is a joint configuration that the leader leaves automatically, the change is complete
    /// when the next configuration is applied.
    ChangeMembership {
        /// The id to echo in the response.
        proposal: ProposalId,
        /// What to change.
        change: MembershipChange,
    },
    /// Transfers the leadership to another voter (dissertation §3.10). The replica responds with
    /// [`Output::Transferred`] or [`Output::Dropped`]. Until then it rejects proposals and does not
    /// use its lease.
    Transfer {
        /// The id to echo in the response.
        proposal: ProposalId,
        /// The voter that should become the leader.
        to: NodeId,
    },
    /// Requests the read index for a linearizable read. The replica responds with
    /// [`Output::ReadReady`] or [`Output::ReadRefused`].
    Read {
        /// The id to echo in the response.
        read: ReadId,
        /// How the read is made linearizable.
        mode: ReadMode,
    },
    /// Reports that an [`Output::Persist`] is durable, so that it will survive any crash.
    ///
    /// Every write must be reported. Reports may arrive in any order, but a write counts as durable
    /// only once all earlier writes have been reported too.
    Durable(WriteId),
    /// Reports that the state machine has applied all entries up to and including this index.
    Applied(LogIndex),
    /// The response to an [`Output::FetchEntries`].
    EntriesFetched {
        /// Copied from the request.
        reader: Reader,
        /// Copied from the request.
        from: LogIndex,
        /// One or more consecutive entries starting at `from`, or `None` if they cannot be read.
        entries: Option<Entries>,
    },
    /// Reports that durable entries can no longer be read from the log. The replica rewrites them,
    /// using copies from its memory or from its peers.
    Damaged(IndexRange),
    /// Discards the entries up to and including this index, which must not exceed the last index
    /// reported in [`Input::Applied`].
    Compact(LogIndex),
    /// Reports the result of an [`Output::ExportSnapshot`].
    SnapshotExported {
        /// The peer that needs the snapshot.
        to: NodeId,
        /// The position of the exported snapshot, or `None` if the export failed.
        snapshot: Option<SnapshotMeta>,
    },
    /// Reports that the transfer of an exported snapshot has completed or failed.
    SnapshotSent {
        /// The peer.
        to: NodeId,
        /// Whether the peer's host received the whole snapshot and passed it to its replica.
        ok: bool,
    },
    /// Reports that a complete snapshot has arrived from a leader. If no
    /// [`Output::InstallSnapshot`] follows, the host discards the snapshot.
    SnapshotReceived {
        /// The leader that sent it.
        from: NodeId,
        /// The leader's term when it sent the snapshot.
        term: Term,
        /// The snapshot's position in the log.
        snapshot: SnapshotMeta,
    },
    /// Reports that an [`Output::InstallSnapshot`] is complete and durable.
    SnapshotInstalled {
        /// The snapshot's position in the log.
        snapshot: SnapshotMeta,
        /// The latest applied configuration, as stored in the snapshot.
        configuration: Option<Configuration>,
    },
    /// Reports that the connection to a peer broke, or that its node is considered dead. Messages
    /// in flight to it are assumed lost.
    Unreachable(NodeId),
    /// Reports that a peer has lost all its data, so that its earlier acknowledgements no longer
    /// count.
    PeerForgot(NodeId),
    /// Wakes a quiesced replica because its leader's node has restarted or may have failed. Has no
    /// effect if the replica is not quiesced.
    Wake {
        /// When the host last heard from the leader's node.
        heard: Mono,
    },
    /// Reports that the host's clock went backwards or may have stopped, which invalidates the
    /// leader's lease. The replica detects jumps by itself if they show in the `now` of its inputs.
    ClockJumped,
    /// The deadline from [`Raft::poll_timeout`](crate::Raft::poll_timeout) has passed. It is safe
    /// to pass this input early.
    Timeout,
    /// Forces this replica to become the leader without a majority, after an operator has declared
    /// a majority of the voters permanently lost.
    ///
    /// Entries that no surviving replica holds are lost, even if they were acknowledged. The
    /// replica becomes the leader shortly afterwards, unless it learns of a later term.
    Recover(Recovery),
}

/// An action or notification for the host, returned by
/// [`Raft::poll_output`](crate::Raft::poll_output).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Output {
    /// Write this to the log after all earlier writes, and report [`Input::Durable`] once it is
    /// durable.
    Persist(Persist),
    /// Send a message to a peer. The protocol tolerates message loss.
    Send {
        /// The recipient.
        to: NodeId,
        /// The message.
        message: Message,
    },
    /// Apply these entries to the state machine, in order and after all earlier ones. They are
    /// committed and locally durable.
    Apply {
        /// Consecutive entries that continue from the last one applied.
        entries: Entries,
    },
    /// Read durable entries from the log, and respond with exactly one [`Input::EntriesFetched`].
    FetchEntries {
        /// The consumer of the entries. Copy it into the response.
        reader: Reader,
        /// The index of the first entry to read.
        from: LogIndex,
        /// The index of the last entry to read, inclusive.
        up_to: LogIndex,
        /// Stop after this many bytes of entries, but always read at least one entry.
        bytes_max: u64,
    },
    /// A proposal was appended to the local log, but is not necessarily committed. It takes effect
    /// when the entry with this term and index is applied. It is lost if an entry from another term
    /// is applied at that index.
    Appended {
        /// The proposal's id.
        proposal: ProposalId,
        /// The term and index of its entry.
        version: Version,
    },
    /// A proposal was not appended and never will be, or a leadership transfer failed.
    Dropped {
        /// The proposal's id.
        proposal: ProposalId,
        /// The reason.
        reason: Refusal,
        /// The leader, as far as this replica knows.
        leader: Option<NodeId>,
    },
    /// A leadership transfer has ended, and this replica is no longer the leader. The target is the
    /// leader or is about to be, unless another replica was elected.
    Transferred {
        /// The id from [`Input::Transfer`].
        proposal: ProposalId,
    },
    /// Serve the read once the state machine has applied at least this index.
    ReadReady {
        /// The read's id.
        read: ReadId,
        /// The read index.
        index: LogIndex,
    },
    /// This replica cannot serve the read.
    ReadRefused {
        /// The read's id.
        read: ReadId,
        /// The reason.
        reason: Refusal,
        /// The leader, as far as this replica knows.
        leader: Option<NodeId>,
    },
    /// Export a snapshot of the state machine and stream it to the peer. Respond with
    /// [`Input::SnapshotExported`], and then with [`Input::SnapshotSent`].
    ///
    /// If the peer is a witness (see [`Raft::configuration`](crate::Raft::configuration)), send a
    /// snapshot without data.
    ExportSnapshot {
        /// The peer.
        to: NodeId,
    },
    /// Install the received snapshot, after applying all entries from earlier outputs.
    ///
    /// Respond with [`Input::SnapshotInstalled`], or call
    /// [`Raft::abandon_install`](crate::Raft::abandon_install). The replica emits no
    /// [`Output::Apply`] until then.
    InstallSnapshot {
        /// The snapshot's position.
        snapshot: SnapshotMeta,
    },
    /// An event for logs, metrics and visualisations.
    Event(Event),
}

/// An atomic write to the log. Its parts take effect in the order of the fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Persist {
    /// The id to report in [`Input::Durable`].
    pub write: WriteId,
    /// If set, replaces the stored hard state.
    pub hard_state: Option<HardState>,
    /// If set, a snapshot has replaced the log: discard all stored entries, and continue the log
    /// after this position.
    pub reset: Option<SnapshotMeta>,
    /// Consecutive entries to append. They replace any stored entries at or after the index of the
    /// first one.
    pub entries: Entries,
    /// Replacements for corrupt entries, to be stored at their original indexes. Unlike `entries`,
    /// they do not truncate the log.
    pub rewrites: Entries,
}
