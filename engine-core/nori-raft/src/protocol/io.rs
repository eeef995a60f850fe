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

/// The host's id for a proposal; the machine only hands it back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ProposalId(pub u64);

/// The host's id for a read; the machine only hands it back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ReadId(pub u64);

/// The id of one write. Numbers grow by one from 1; the term is the replica's when it was issued.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct WriteId {
    /// The write's number. It is the first field, so that ids are ordered by it.
    pub number: u64,
    /// The term it was issued in.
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
    /// Reads at this replica. If it is not the leader, it asks the leader for the read index
    /// (dissertation §6.4).
    Follower {
        /// Whether the leader's lease is enough.
        lease: bool,
    },
}

/// The consumer of entries that are read back from the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Reader {
    /// The state machine here.
    Apply,
    /// A peer that is far behind.
    Peer(NodeId),
    /// A peer that lost entries.
    Repair(NodeId),
}

/// Why a proposal or a read was refused. Nothing of it was kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Refusal {
    /// This replica does not lead, or ceased to before it could answer.
    NotLeader,
    /// Too many bytes wait for commitment.
    Overloaded,
    /// The leader has not committed an entry of its own term yet, so it cannot change the members.
    TermNotCommitted,
    /// This replica is a witness and holds no data.
    Witness,
    /// An earlier change is not committed yet, or its joint configuration is still in force.
    ChangeUnderWay,
    /// The change would leave the configuration as it is.
    VoidChange,
    /// The leader is handing over, or is about to step down because it is no longer a voter.
    Transferring,
    /// The target of the transfer is not a voter that can lead, or leads already.
    BadTarget,
    /// The target did not take over in time: this replica still leads.
    TransferTimedOut,
    /// The change is invalid.
    BadChange(ConfigurationFault),
}

/// Something happened to the replica.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Input {
    /// A peer's message arrived.
    Receive {
        /// The sender, as the transport proved.
        from: NodeId,
        /// Its content.
        message: Message,
    },
    /// Append a command. Answered by [`Output::Appended`] or [`Output::Dropped`].
    Propose {
        /// The id that the answer carries.
        proposal: ProposalId,
        /// The command.
        command: Bytes,
    },
    /// Change the members of the group. Answered by [`Output::Appended`] or [`Output::Dropped`].
    /// The change is complete when the configuration at that (term, index) is applied. If the
    /// leader leaves a joint configuration by itself, the change is complete when the next
    /// configuration is applied.
    ChangeMembership {
        /// The id that the answer carries.
        proposal: ProposalId,
        /// What to change.
        change: MembershipChange,
    },
    /// Hand the leadership over. Answered by [`Output::Transferred`] or [`Output::Dropped`]; until
    /// then proposals are refused and leases do not hold (dissertation §3.10).
    Transfer {
        /// The id that the answer carries.
        proposal: ProposalId,
        /// To this voter.
        to: NodeId,
    },
    /// Request the read index for a linearizable read. Answered by [`Output::ReadReady`] or
    /// [`Output::ReadRefused`].
    Read {
        /// The id that the answer carries.
        read: ReadId,
        /// How the read is made linearizable.
        mode: ReadMode,
    },
    /// The write survives any crash from now on. Report each write, in any order: a write counts
    /// once all earlier ones are reported, too.
    Durable(WriteId),
    /// The state machine holds everything up to here.
    Applied(LogIndex),
    /// An [`Output::FetchEntries`] was done.
    EntriesFetched {
        /// Copied from the request.
        reader: Reader,
        /// Copied from the request.
        from: LogIndex,
        /// One or more consecutive entries of the log, starting at `from`. `None` if they cannot be
        /// read.
        entries: Option<Entries>,
    },
    /// Durable entries cannot be read back from the log any more. They are written again, from
    /// memory or from what peers send.
    Damaged(IndexRange),
    /// Forget entries at or below this index, which is not above the last `Applied`.
    Compact(LogIndex),
    /// An [`Output::ExportSnapshot`] was done; `None`: it failed.
    SnapshotExported {
        /// The peer that needs the snapshot.
        to: NodeId,
        /// What the export covers.
        snapshot: Option<SnapshotMeta>,
    },
    /// The exported snapshot reached the peer in full (`ok`), or its transfer failed.
    SnapshotSent {
        /// The peer.
        to: NodeId,
        /// Whether the peer's host handed the snapshot to its machine.
        ok: bool,
    },
    /// A leader's snapshot has arrived in full. If no [`Output::InstallSnapshot`] follows, the host
    /// discards it.
    SnapshotReceived {
        /// The leader that sent it.
        from: NodeId,
        /// The term it sent it in.
        term: Term,
        /// What it covers.
        snapshot: SnapshotMeta,
    },
    /// An [`Output::InstallSnapshot`] is done and durable.
    SnapshotInstalled {
        /// What it covers.
        snapshot: SnapshotMeta,
        /// The newest configuration that the state in it had applied.
        configuration: Option<Configuration>,
    },
    /// A peer's connection broke, or its node is considered dead: messages in flight to it are
    /// lost.
    Unreachable(NodeId),
    /// A peer has lost all its data: its earlier acknowledgements no longer count.
    PeerForgot(NodeId),
    /// Wake a sleeping replica: its leader's node was last heard of at `heard` and may be gone, or
    /// has restarted. Harmless when awake.
    Wake {
        /// When the leader's node was last heard of.
        heard: Mono,
    },
    /// The host's clock went back, or may have stopped: the leader's lease ends. The replica itself
    /// detects jumps that are visible in the times of its inputs.
    ClockJumped,
    /// The time of [`Raft::poll_timeout`](crate::Raft::poll_timeout) came. Harmless when early.
    Timeout,
    /// An operator declares a majority of the voters permanently lost, and asks this replica to
    /// lead without them. Entries that no survivor holds are lost, even if they were acknowledged.
    /// The replica leads soon, unless it hears of a later term.
    Recover(Recovery),
}

/// Something the host must do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Output {
    /// Make this durable, after all earlier writes, and report it by [`Input::Durable`].
    Persist(Persist),
    /// Send a message. Losing it is allowed.
    Send {
        /// The recipient.
        to: NodeId,
        /// The message.
        message: Message,
    },
    /// Apply these entries, in order, after all earlier ones. Committed and locally durable.
    Apply {
        /// Consecutive entries, the first one after the last one applied.
        entries: Entries,
    },
    /// Read durable entries back from the log. Answered by [`Input::EntriesFetched`], once.
    FetchEntries {
        /// The consumer of the entries. The answer carries it back.
        reader: Reader,
        /// The first one.
        from: LogIndex,
        /// The last one wanted.
        up_to: LogIndex,
        /// Stop after this many bytes of entries, but always read at least one entry.
        bytes_max: u64,
    },
    /// A proposal was appended to the log here. It has taken effect once this (term, index) is
    /// applied, and is lost if an entry of another term is applied at that index.
    Appended {
        /// The proposal's id.
        proposal: ProposalId,
        /// The term and index of its entry.
        version: Version,
    },
    /// A proposal was not appended and never will be.
    Dropped {
        /// The proposal's id.
        proposal: ProposalId,
        /// Why.
        reason: Refusal,
        /// The leader, as far as this replica knows.
        leader: Option<NodeId>,
    },
    /// This replica no longer leads: the target leads or is about to, or a third replica leads.
    Transferred {
        /// Which transfer.
        proposal: ProposalId,
    },
    /// Serve the read from any state at or after this index.
    ReadReady {
        /// The read's id.
        read: ReadId,
        /// The state machine must have applied this.
        index: LogIndex,
    },
    /// The read cannot be served here.
    ReadRefused {
        /// The read's id.
        read: ReadId,
        /// Why.
        reason: Refusal,
        /// The leader, as far as this replica knows.
        leader: Option<NodeId>,
    },
    /// Export a snapshot of the state machine and stream it to the peer. A witness
    /// ([`Raft::configuration`](crate::Raft::configuration)) gets one without data. Answered by
    /// [`Input::SnapshotExported`], then [`Input::SnapshotSent`].
    ExportSnapshot {
        /// The peer.
        to: NodeId,
    },
    /// Install the snapshot that was received, after all entries handed out before. Answered by
    /// [`Input::SnapshotInstalled`], or with [`Raft::abandon_install`](crate::Raft::abandon_install);
    /// no entry is handed out until then.
    InstallSnapshot {
        /// The snapshot's position.
        snapshot: SnapshotMeta,
    },
    /// An event for logs, metrics and visualisations.
    Event(Event),
}

/// One atomic write to the log. Its parts take effect in the order of the fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Persist {
    /// The id to report in [`Input::Durable`].
    pub write: WriteId,
    /// Replaces the stored hard state.
    pub hard_state: Option<HardState>,
    /// A snapshot replaced the log: all stored entries are void, and the log continues after this
    /// position.
    pub reset: Option<SnapshotMeta>,
    /// Consecutive entries. They replace all stored entries from the first one's index on.
    pub entries: Entries,
    /// Damaged entries to store again at their old indexes. Later entries stay.
    pub rewrites: Entries,
}
