//! The protocol between nodes: frames of several items each.
//!
//! **Invariant: a frame of another protocol version, another cluster or another address is never
//! acted on, and no input makes decoding panic.**
//!
//! Layout: postcard of the [`Envelope`], then postcard of one [`Item`] after another to the end of
//! the frame. A frame is self-contained; a stream transport adds its length.

mod changes;
mod introduction;
mod namespace;
mod reads;
mod repair;
mod result;
mod snapshot;
mod verification;

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::Bytes;
use nori_raft as raft;
use norikv_protocol::{Consistency, Cut, Listing, Turn, Walk};
use norikv_types::{GroupId, LogIndex, Mono, NodeId, ShardId, Term, Threshold, Version, WallMs};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use crate::command::{AttemptId, Command, Purpose};
use crate::{FrameRejection, TrafficClass};

pub(crate) use self::changes::{
    Batch, CatchUp, Changes, FilterUpdate, FilterVersion, Pull, PullId, StreamedEvent,
};
pub(crate) use self::introduction::{Introduction, Unusable};
pub(crate) use self::namespace::{NamespaceRead, ReadRole};
pub(crate) use self::reads::{
    Ending, LeaseChange, Pause, PauseRequest, PinnedPage, Report, Seal, Step, Taken, Target, Visit,
};
pub(crate) use self::repair::{Activity, CallId, RepairMessage, ReplicaReport};
use self::result::WireResult;
pub(crate) use self::snapshot::{
    NoExport, SnapshotChunk, SnapshotFetch, SnapshotOffer, SnapshotProgress, SnapshotState,
    StreamId,
};
pub(crate) use self::verification::{ComparisonId, End, Finding, VerifyBody, VerifyMessage};

/// The protocol version. Frames of another version are rejected.
pub(crate) const PROTOCOL: u16 = 1;

/// A frame is closed once it has this many bytes. Its last item may exceed them.
const FRAME_BYTES: Threshold<usize> = Threshold::new("node_frame_bytes", 512 << 10);

/// Initial capacity of a frame: the heartbeats of a few groups.
const FRAME_BYTES_FIRST: usize = 192;
const COPIED_BYTES_MAX: usize = 16 << 10;

/// Opens every frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Envelope {
    /// [`PROTOCOL`]; first, so that every version can read it.
    pub(crate) protocol: u16,
    /// The cluster.
    pub(crate) cluster: u64,
    /// The sender.
    pub(crate) from: NodeId,
    /// The receiver.
    pub(crate) to: NodeId,
}

/// One message in a frame. A new one needs a new cluster version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Item {
    /// From one replica to another.
    Raft {
        group: GroupId,
        message: raft::Message,
    },
    /// A forwarded request.
    Request(Request),
    /// The result of a forwarded request.
    Reply(Reply),
    /// A piece of a snapshot.
    Chunk(SnapshotChunk),
    /// Requests chunks of a snapshot.
    Fetch(SnapshotFetch),
    /// The sender is alive; `boot` identifies the current run of its process.
    Alive { boot: u64 },
    /// Tells the group's leader that the sender has no replica. `boot` is the sender's boot number.
    NoReplica { group: GroupId, boot: u64 },
    /// An `Invite` without the term. Only 0.1.3 sends it, before its cluster has a group for the map.
    Join {
        group: GroupId,
        index: LogIndex,
        boot: u64,
    },
    /// The configuration committed at `index` does not contain the receiver.
    NotMember { group: GroupId, index: LogIndex },
    /// A leader tells the receiver to fetch a snapshot.
    Offer(SnapshotOffer),
    /// The sender does not have the requested export.
    NoExport(NoExport),
    /// How far the transfer of the offered snapshot is.
    Progress(SnapshotProgress),
    /// A replica without a leader asks whether it is still a member.
    MemberQuery { group: GroupId },
    /// The sender's current [`Introduction`], encoded.
    Introduction {
        bytes: Bytes,
        /// Whether the receiver is to answer with its own.
        asks: bool,
    },
    /// The revision of the sender's map.
    MapRevision { revision: Option<u64> },
    /// A map that is newer than the receiver's.
    Map { bytes: Bytes },
    /// Invites the receiver to start an empty replica. A quorum has confirmed the sending leader since the
    /// receiver sent `NoReplica` with `boot`. The leader's log ends at `at` and has the receiver as a learner.
    Invite {
        group: GroupId,
        at: Version,
        boot: u64,
    },
    /// The sender's wall clock.
    Clock { wall: WallMs },
    /// From a leader: the receiver lacks an entry that it has acknowledged.
    LostEntries(LostEntries),
    /// The sender's monotonic clock. It dates the request that follows, if one does.
    Sent { at: Mono },
    /// The space on the sender's volume.
    Space(SpaceReport),
    /// The sender's disk is slow or damaged, or has recently stalled.
    Disk(DiskReport),
    /// A message from the sender's host to the receiver's.
    Host { bytes: Bytes },
    /// From a leader, before an invitation or an offer.
    Size(GroupSize),
    /// Asks for the terms of the receiver's replicas.
    AskTerms(TermRound),
    /// The response to `AskTerms`, ascending by group.
    Terms(TermRound, Vec<ReplicaTerm>),
    /// The receiver's [`Request`] waits for a leader or a lock.
    Blocked { boot: u64, token: u64 },
    /// Requests the next events of a change stream.
    Pull(Pull),
    /// The response to `Pull`.
    Changes(Changes),
    /// A step of a repair, or its result.
    Repair(Box<RepairMessage>),
    /// A step of a comparison of replicas.
    Verify(Box<VerifyMessage>),
    /// A follower's watches wait for entries that it has acknowledged.
    AwaitsCommit(AwaitsCommit),
    /// The response to `AwaitsCommit`. There may be several, or none.
    Committed(Committed),
    /// Whether the sender's storage is behind with flushes or compactions.
    Behind(bool),
    /// An `AskTerms` for these groups only, which ascend. It needs cluster version 7.
    AskGroupTerms(TermRound, Vec<GroupId>),
}

/// Names a round in which a node asks for its peers' terms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TermRound {
    /// The asking node's boot number.
    pub(crate) boot: u64,
    pub(crate) number: u64,
}

/// A replica leads in `term`, or follows its leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ReplicaTerm {
    pub(crate) group: GroupId,
    pub(crate) term: Term,
    /// From a leader that has committed an entry of its term: its commit index, and the voters.
    pub(crate) lead: Option<(LogIndex, SmallVec<NodeId, 3>)>,
}

/// Asks a leader for each commit index above `known`, until one reaches `up_to`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AwaitsCommit {
    pub(crate) group: GroupId,
    pub(crate) known: LogIndex,
    pub(crate) up_to: LogIndex,
}

/// The commit index of the leader of `term`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Committed {
    pub(crate) group: GroupId,
    pub(crate) term: Term,
    pub(crate) index: LogIndex,
}

/// The space that a replica takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GroupSize {
    pub(crate) group: GroupId,
    pub(crate) bytes: u64,
    /// The group has too few voters without the receiver.
    pub(crate) is_needed: bool,
}

/// Why a node should not lead. Without either flag it is on probation after a stall.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DiskReport {
    pub(crate) is_slow: bool,
    pub(crate) is_damaged: bool,
}

/// See [`Input::Space`](crate::io::Input::Space).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SpaceReport {
    pub(crate) free_bytes: u64,
    pub(crate) reserve_bytes: u64,
    /// The entries of its log that have yet to take space in tables too.
    pub(crate) unflushed_bytes: u64,
}

/// An entry that a follower has acknowledged to the leader of `term`, and no longer has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LostEntries {
    pub(crate) group: GroupId,
    pub(crate) term: Term,
    pub(crate) acknowledged: Version,
}

/// Work carried out for another node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Request {
    /// The sender's id for the request. It increases with each request until the sender restarts.
    pub(crate) token: u64,
    /// The sender's boot number.
    pub(crate) boot: u64,
    /// The group it is for.
    pub(crate) group: GroupId,
    /// How many more times it may be forwarded.
    pub(crate) hops: u8,
    /// Time left until the deadline, in nanoseconds: the clocks of two nodes are not compared.
    pub(crate) remaining_ns: u64,
    /// What to do.
    pub(crate) work: Work,
}

/// An operation on one group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Work {
    /// Replicate this encoded [`Command`].
    Write {
        command: Bytes,
        /// Whether repeating it has no further effect.
        repeatable: bool,
    },
    /// Read one key.
    Get {
        key: Bytes,
        consistency: Consistency,
    },
    /// Read a page of the group.
    Scan {
        prefix: Bytes,
        after: Option<Bytes>,
        limit: u32,
        consistency: Consistency,
    },
    /// Wait for events of the group after `after`. Without it the response comes at once and has the
    /// replica's position.
    Watch {
        prefix: Bytes,
        after: Option<LogIndex>,
        limit: u32,
    },
    /// Change the replicas of the group.
    Change {
        add: Vec<NodeId>,
        remove: Vec<NodeId>,
    },
    /// Make another replica the leader.
    Transfer { to: NodeId },
    /// Read a page of the group, shard by shard.
    ScanShards {
        shard: ShardId,
        prefix: Bytes,
        after: Option<Bytes>,
        limit: u32,
        consistency: Consistency,
    },
    /// Like `Scan`, with a listing.
    List {
        prefix: Bytes,
        listing: Box<Listing>,
        after: Option<Bytes>,
        limit: u32,
        consistency: Consistency,
    },
    /// Count the keys of a step.
    Count {
        walk: Box<Walk>,
        consistency: Consistency,
    },
    /// Like `Watch`, with expiries.
    WatchWithExpiries {
        prefix: Bytes,
        after: Option<LogIndex>,
        limit: u32,
    },
    /// Read one page of several groups, which the receiver probably leads. The request's own group
    /// is one of them.
    ScanGroups(Box<GroupsScan>),
    /// Coordinate this encoded [`Command`], whose keys are in several groups. The request's group is
    /// the lowest of them.
    Coordinate {
        command: Bytes,
        /// Whether repeating it has no further effect.
        repeatable: bool,
    },
    /// Abort an attempt that this group coordinates, or return its commit record.
    Resolve(AttemptId),
    /// Take a cut. The request's group is the first.
    Cut(Cut),
    /// Read the group's position, after the locks on keys with this prefix have ended.
    Position { prefix: Bytes, pause: PauseOrder },
    /// Read events of several groups, without waiting for any.
    CatchUp(Box<CatchUp>),
    /// Join or leave the queue of a key.
    Turn(Turn),
    /// Read several keys.
    GetGroup {
        keys: Vec<Bytes>,
        keys_only: bool,
        consistency: Consistency,
    },
    /// Read in a namespace.
    Namespace(Box<NamespaceRead>),
    /// Read the group's branches. Like the next three, from cluster version 7 on.
    Branches,
    /// Like `List`, but the result is a conflict if the page's view has a lock in the range.
    ListUnlocked(Box<GroupsScan>),
    /// Take a step of a consistent read at one node. The request's group has no meaning.
    Visit(Box<Visit>),
    /// Take a snapshot or a cut while writes are paused.
    PausedAttempt(Box<PauseRequest>),
    /// Read the timers that are due. Like the variants below, it never leaves its node. They stay
    /// the last ones.
    #[serde(skip_deserializing)]
    Timers {
        from: Bytes,
        until: WallMs,
        limit: u32,
    },
    /// Wait until the local replica may serve a read of this consistency.
    #[serde(skip_deserializing)]
    Confirm(Consistency),
    /// Wait until these local replicas, ascending, may serve a linearizable read.
    #[serde(skip_deserializing)]
    ConfirmGroups(Vec<GroupId>),
    /// Read one page of several local replicas that are confirmed.
    #[serde(skip_deserializing)]
    ReadGroups(Box<GroupsScan>),
    /// Wait until memory is reserved for a scan.
    #[serde(skip_deserializing)]
    Reserve,
}

/// What a request for a position means for the group's new commands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PauseOrder {
    None,
    /// Hold them back before the position is read.
    Begin {
        /// Whether only transactions across groups are held back.
        is_locks_only: bool,
        /// The pause ends by itself after this time.
        limit_ms: u32,
    },
    /// Let them go on after it is read.
    End,
}

/// A page of the keys in some groups.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GroupsScan {
    /// Ascending.
    pub(crate) groups: Vec<GroupId>,
    pub(crate) prefix: Bytes,
    pub(crate) listing: Listing,
    pub(crate) after: Option<Bytes>,
    pub(crate) limit: u32,
    pub(crate) consistency: Consistency,
}

/// The response to a [`Request`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Reply {
    /// The request's token.
    pub(crate) token: u64,
    /// The boot number of the node that sent the request.
    pub(crate) boot: u64,
    /// The group's leader, as far as the sender knows.
    pub(crate) leader: Option<NodeId>,
    /// The response or the failure.
    pub(crate) result: WireResult,
}

impl Work {
    /// An empty change: its response has the replicas of the group.
    pub(crate) const fn no_change() -> Self {
        Self::Change {
            add: Vec::new(),
            remove: Vec::new(),
        }
    }

    pub(crate) const fn is_write(&self) -> bool {
        self.command().is_some()
    }

    /// The encoded command of a write.
    pub(crate) const fn command(&self) -> Option<&Bytes> {
        match self {
            Self::Write { command, .. } | Self::Coordinate { command, .. } => Some(command),
            Self::Get { .. }
            | Self::Scan { .. }
            | Self::Watch { .. }
            | Self::Change { .. }
            | Self::Transfer { .. }
            | Self::ScanShards { .. }
            | Self::List { .. }
            | Self::Count { .. }
            | Self::WatchWithExpiries { .. }
            | Self::ScanGroups(_)
            | Self::Resolve(_)
            | Self::Cut(_)
            | Self::Position { .. }
            | Self::CatchUp(_)
            | Self::Turn(_)
            | Self::GetGroup { .. }
            | Self::Namespace(_)
            | Self::Branches
            | Self::ListUnlocked(_)
            | Self::Visit(_)
            | Self::PausedAttempt(_)
            | Self::Timers { .. }
            | Self::Confirm(_)
            | Self::ConfirmGroups(_)
            | Self::ReadGroups(_)
            | Self::Reserve => None,
        }
    }

    /// What a write means for locks.
    pub(crate) fn purpose(&self) -> Option<Purpose> {
        self.command().map(|command| Command::purpose(command))
    }

    /// Whether the cluster needs it to make progress in `group`. Load never rejects such work.
    pub(crate) fn is_essential(&self, group: GroupId) -> bool {
        group == GroupId::MAP
            || self.is_admin()
            || matches!(self, Self::Resolve(_))
            || matches!(self, Self::Namespace(read) if read.is_essential())
            || matches!(self.purpose(), Some(Purpose::Unlock | Purpose::Upkeep))
    }

    /// The namespace that it reads or changes.
    pub(crate) fn namespace(&self) -> Option<&str> {
        match self {
            Self::Namespace(read) => Some(read.lookup.name()?.as_str()),
            Self::Write { command, .. } | Self::Coordinate { command, .. } => {
                Command::namespace_of(command)
            }
            Self::Get { .. }
            | Self::Scan { .. }
            | Self::Watch { .. }
            | Self::Change { .. }
            | Self::Transfer { .. }
            | Self::ScanShards { .. }
            | Self::List { .. }
            | Self::Count { .. }
            | Self::WatchWithExpiries { .. }
            | Self::ScanGroups(_)
            | Self::Resolve(_)
            | Self::Cut(_)
            | Self::Position { .. }
            | Self::CatchUp(_)
            | Self::Turn(_)
            | Self::GetGroup { .. }
            | Self::Branches
            | Self::ListUnlocked(_)
            | Self::Visit(_)
            | Self::PausedAttempt(_)
            | Self::Timers { .. }
            | Self::Confirm(_)
            | Self::ConfirmGroups(_)
            | Self::ReadGroups(_)
            | Self::Reserve => None,
        }
    }

    /// Whether it renews or expires leases, or sweeps. Few of these are in flight, and none may wait for a link.
    pub(crate) fn is_namespace_upkeep(&self) -> bool {
        (self.command()).is_some_and(|command| Command::is_namespace_upkeep(command))
    }

    pub(crate) const fn is_watch(&self) -> bool {
        matches!(
            self,
            Self::Watch { .. } | Self::WatchWithExpiries { .. } | Self::CatchUp(_)
        )
    }

    /// The age of the idempotency key of a write that comes from a client or another node, in
    /// milliseconds, if it has one.
    pub(crate) fn key_age_ms(&self) -> Option<u64> {
        Command::since_of(self.command()?)
    }

    /// Whether it reads a single key outside a namespace.
    pub(crate) const fn reads_one_key(&self) -> bool {
        match self {
            Self::Get { .. } => true,
            Self::Write { .. }
            | Self::Scan { .. }
            | Self::Watch { .. }
            | Self::Change { .. }
            | Self::Transfer { .. }
            | Self::ScanShards { .. }
            | Self::List { .. }
            | Self::Count { .. }
            | Self::WatchWithExpiries { .. }
            | Self::ScanGroups(_)
            | Self::Coordinate { .. }
            | Self::Resolve(_)
            | Self::Cut(_)
            | Self::Position { .. }
            | Self::CatchUp(_)
            | Self::Turn(_)
            | Self::GetGroup { .. }
            | Self::Namespace(_)
            | Self::Branches
            | Self::ListUnlocked(_)
            | Self::Visit(_)
            | Self::PausedAttempt(_)
            | Self::Timers { .. }
            | Self::Confirm(_)
            | Self::ConfirmGroups(_)
            | Self::ReadGroups(_)
            | Self::Reserve => false,
        }
    }

    /// Whether a peer at the oldest supported cluster version can decode it. A new variant does not belong in this list.
    pub(crate) const fn is_known_to_every_peer(&self) -> bool {
        matches!(
            self,
            Self::Write { .. }
                | Self::Get { .. }
                | Self::Scan { .. }
                | Self::Watch { .. }
                | Self::Change { .. }
                | Self::Transfer { .. }
                | Self::ScanShards { .. }
                | Self::List { .. }
                | Self::Count { .. }
                | Self::WatchWithExpiries { .. }
                | Self::ScanGroups(_)
                | Self::Coordinate { .. }
                | Self::Resolve(_)
                | Self::Cut(_)
                | Self::Position { .. }
                | Self::CatchUp(_)
                | Self::Turn(_)
                | Self::GetGroup { .. }
                | Self::Namespace(_)
        )
    }

    /// Whether it moves replicas or leaders.
    pub(crate) const fn is_admin(&self) -> bool {
        matches!(self, Self::Change { .. } | Self::Transfer { .. })
    }

    /// Whether it concerns this node's own replicas, and so is never forwarded.
    pub(crate) const fn is_local(&self) -> bool {
        matches!(
            self,
            Self::Timers { .. }
                | Self::Confirm(_)
                | Self::ConfirmGroups(_)
                | Self::ReadGroups(_)
                | Self::Reserve
        )
    }

    /// Whether it is a read that a follower can serve once it has applied a read index.
    pub(crate) fn is_read_of_any_replica(&self) -> bool {
        if let Self::Namespace(read) = self {
            // A poll's lookup finds its own way, and the leader must not act on another replica's state.
            return read.role != ReadRole::Poll && read.lookup.client_read().is_some();
        }
        matches!(
            self,
            Self::Get { .. }
                | Self::GetGroup { .. }
                | Self::Scan { .. }
                | Self::List { .. }
                | Self::Count { .. }
                | Self::ScanShards { .. }
                | Self::ListUnlocked(_)
        )
    }

    /// The same read in a form that any replica serves itself; `None` if only the leader can. A follower read is
    /// linearizable too.
    pub(crate) fn for_any_replica(&self) -> Option<Self> {
        let mut work = self.clone();
        match &mut work {
            Self::Get { consistency, .. }
            | Self::GetGroup { consistency, .. }
            | Self::Scan { consistency, .. }
            | Self::List { consistency, .. }
            | Self::Count { consistency, .. }
            | Self::ScanShards { consistency, .. } => {
                if *consistency != Consistency::StaleOk {
                    *consistency = Consistency::Follower;
                }
                Some(work)
            }
            Self::ListUnlocked(scan) => {
                scan.consistency = Consistency::Follower;
                Some(work)
            }
            Self::Namespace(read) if self.is_read_of_any_replica() => {
                // A poll can check only whether its own replica is current.
                if read.consistency != Consistency::StaleOk || read.role == ReadRole::Internal {
                    read.consistency = Consistency::Follower;
                }
                Some(work)
            }
            Self::Write { .. }
            | Self::Watch { .. }
            | Self::Change { .. }
            | Self::Transfer { .. }
            | Self::WatchWithExpiries { .. }
            | Self::ScanGroups(_)
            | Self::Coordinate { .. }
            | Self::Resolve(_)
            | Self::Cut(_)
            | Self::Position { .. }
            | Self::CatchUp(_)
            | Self::Turn(_)
            | Self::Namespace(_)
            | Self::Branches
            | Self::Visit(_)
            | Self::PausedAttempt(_)
            | Self::Timers { .. }
            | Self::Confirm(_)
            | Self::ConfirmGroups(_)
            | Self::ReadGroups(_)
            | Self::Reserve => None,
        }
    }

    /// The level by which a read is routed; `None` for work that only the leader serves.
    pub(crate) const fn consistency(&self) -> Option<Consistency> {
        match self {
            Self::Write { .. }
            | Self::Change { .. }
            | Self::Transfer { .. }
            | Self::Coordinate { .. }
            | Self::Resolve(_)
            | Self::Cut(_)
            | Self::Turn(_)
            | Self::Visit(_)
            | Self::PausedAttempt(_)
            | Self::Reserve => None,
            Self::Position { .. } | Self::Branches => Some(Consistency::Linearizable),
            Self::Get { consistency, .. }
            | Self::GetGroup { consistency, .. }
            | Self::Scan { consistency, .. }
            | Self::List { consistency, .. }
            | Self::Count { consistency, .. }
            | Self::ScanShards { consistency, .. }
            | Self::Confirm(consistency) => Some(*consistency),
            Self::ScanGroups(scan) | Self::ListUnlocked(scan) => Some(scan.consistency),
            Self::Namespace(read) => Some(read.consistency),
            // Routing needs no read index for these. Any replica can serve a watch, a term round gets
            // its own read indexes, and `ReadGroups` is confirmed already.
            Self::Watch { .. }
            | Self::WatchWithExpiries { .. }
            | Self::CatchUp(_)
            | Self::Timers { .. }
            | Self::ConfirmGroups(_)
            | Self::ReadGroups(_) => Some(Consistency::StaleOk),
        }
    }
}

/// Collects items into frames, with one open frame for each peer and traffic class.
#[derive(Debug)]
pub(crate) struct FrameWriter {
    cluster: u64,
    id: NodeId,
    /// Ascending by peer and traffic class. An empty buffer is kept for the next frame.
    open: Vec<((NodeId, TrafficClass), Vec<u8>)>,
    full: Vec<(NodeId, TrafficClass, Bytes)>,
}

impl FrameWriter {
    pub(crate) const fn new(cluster: u64, id: NodeId) -> Self {
        Self {
            cluster,
            id,
            open: Vec::new(),
            full: Vec::new(),
        }
    }

    pub(crate) fn push(&mut self, to: NodeId, class: TrafficClass, item: &Item) {
        let place = (self.open).binary_search_by_key(&(to, class), |(place, _)| *place);
        let place = place.unwrap_or_else(|place| {
            self.open.insert(place, ((to, class), Vec::new()));
            place
        });
        let (_, buffer) = &mut self.open[place];
        if buffer.is_empty() {
            let envelope = Envelope {
                protocol: PROTOCOL,
                cluster: self.cluster,
                from: self.id,
                to,
            };
            buffer.reserve(FRAME_BYTES_FIRST);
            append(buffer, &envelope);
        }
        append(buffer, item);
        if buffer.len() >= FRAME_BYTES.get() {
            self.full.push((to, class, close(buffer)));
        }
    }

    /// Passes all frames to `send`. For each peer and traffic class, they are in the order in which their
    /// items were pushed.
    pub(crate) fn take(&mut self, mut send: impl FnMut(NodeId, TrafficClass, Bytes)) {
        for (to, class, frame) in self.full.drain(..) {
            send(to, class, frame);
        }
        for ((to, class), buffer) in &mut self.open {
            if !buffer.is_empty() {
                send(*to, *class, close(buffer));
            }
        }
    }

    /// Frees the buffers that hold no frame.
    pub(crate) fn trim(&mut self) {
        self.open.retain(|(_, buffer)| !buffer.is_empty());
    }
}

/// Empties `buffer` into a frame. A small frame is copied, which costs less than growing a new
/// buffer.
fn close(buffer: &mut Vec<u8>) -> Bytes {
    if buffer.len() > COPIED_BYTES_MAX {
        return core::mem::take(buffer).into();
    }
    let frame = Bytes::copy_from_slice(buffer);
    buffer.clear();
    frame
}

/// Decodes the items of a frame.
#[derive(Debug)]
pub(crate) struct FrameReader<'a> {
    rest: &'a [u8],
}

impl<'a> FrameReader<'a> {
    /// Checks the envelope of a frame that came from `from` to `to` in `cluster`.
    pub(crate) fn open(
        bytes: &'a [u8],
        cluster: u64,
        from: NodeId,
        to: NodeId,
    ) -> Result<Self, FrameRejection> {
        // Decode the protocol version first: the rest may have a different layout in another
        // version.
        let (protocol, _) =
            postcard::take_from_bytes::<u16>(bytes).map_err(|_error| FrameRejection::Malformed)?;
        if protocol != PROTOCOL {
            return Err(FrameRejection::Version);
        }
        let (envelope, rest) = postcard::take_from_bytes::<Envelope>(bytes)
            .map_err(|_error| FrameRejection::Malformed)?;
        if envelope.cluster != cluster {
            return Err(FrameRejection::Cluster);
        }
        if envelope.from != from || envelope.to != to {
            return Err(FrameRejection::Address);
        }
        Ok(Self { rest })
    }

    /// The next item; `None` at the end.
    pub(crate) fn next(&mut self) -> Result<Option<Item>, FrameRejection> {
        if self.rest.is_empty() {
            return Ok(None);
        }
        let (item, rest) =
            postcard::take_from_bytes(self.rest).map_err(|_error| FrameRejection::Malformed)?;
        self.rest = rest;
        Ok(Some(item))
    }
}

fn append<T: Serialize>(buffer: &mut Vec<u8>, value: &T) {
    postcard::to_extend(value, buffer).expect("a vector takes every item");
}

#[cfg(test)]
mod tests;
