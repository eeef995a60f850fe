//! The plan of a run: its client operations and faults, as data.
//!
//! **Invariant: a plan lists every action on the cluster and its time.** The seed of the run
//! determines how the network and the disks react. Entries are independent, so any entry can be
//! removed on its own.

use alloc::string::String;
use alloc::vec::Vec;

use norikv_protocol::Consistency;
use norikv_testkit::LinkFaults;
use serde::{Deserialize, Serialize};

use crate::cluster::Tuning;

/// An action and its scheduled time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// Milliseconds after the machines are switched on.
    pub at_ms: u64,
    /// The action.
    #[serde(flatten)]
    pub action: Action,
}

/// A client operation, a fault or an operator action. Nodes are numbered from 1, clients and keys
/// from 0. An action with `for_ms` ends by itself after that time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case")]
#[expect(
    missing_docs,
    reason = "the fields say what they are: a node, a client, a key, how long, how much"
)]
pub enum Action {
    /// A client writes a new value. With `once` the write has no idempotency key, and the client
    /// sends it only once.
    Put {
        client: u32,
        key: u32,
        #[serde(default, skip_serializing_if = "core::ops::Not::not")]
        once: bool,
        #[serde(default, skip_serializing_if = "Wanted::is_any")]
        expect: Wanted,
    },
    /// A client deletes.
    Delete {
        client: u32,
        key: u32,
        #[serde(default, skip_serializing_if = "Wanted::is_any")]
        expect: Wanted,
    },
    /// A client reads.
    Get {
        client: u32,
        key: u32,
        consistency: Consistency,
    },
    /// A client reads every key.
    Scan {
        client: u32,
        consistency: Consistency,
    },
    /// A client writes a value with a TTL. Such values use a separate set of keys.
    Lend {
        client: u32,
        key: u32,
        ttl_ms: u64,
        #[serde(default, skip_serializing_if = "Wanted::is_any")]
        expect: Wanted,
    },
    /// A client deletes a value that `Lend` wrote.
    TakeBack { client: u32, key: u32 },
    /// A client reads a value that `Lend` wrote, to see whether it still exists.
    Look {
        client: u32,
        key: u32,
        consistency: Consistency,
    },
    /// A client increments a counter.
    Add { client: u32, key: u32, by: i64 },
    /// A client reads a counter.
    Count {
        client: u32,
        key: u32,
        consistency: Consistency,
    },
    /// A client runs a transaction over a tag, which is a set of three keys in one group.
    Transact { client: u32, tag: u32, deal: Deal },
    /// A process dies. Its unsynced writes survive, as they do in a page cache.
    Kill { node: u32, for_ms: u64 },
    /// A node loses power. Unsynced writes are lost or torn.
    PowerCut { node: u32, for_ms: u64 },
    /// The power fails in the middle of a write, after `writes` further writes on that disk.
    CrashAtWrite {
        node: u32,
        disk: Disk,
        writes: u32,
        for_ms: u64,
    },
    /// All nodes lose power at once.
    Blackout { for_ms: u64 },
    /// A process is paused and later resumes, unaware of the pause.
    Pause { node: u32, for_ms: u64 },
    /// A process gets only a small share of the processor.
    SlowCpu {
        node: u32,
        /// The processing time of each input.
        input_us: u32,
        for_ms: u64,
    },
    /// A node's wall clock jumps, forward or back.
    JumpWall { node: u32, by_ms: i64 },
    /// A node's monotonic clock jumps ahead, as after a VM migration. This makes leases unsafe, so
    /// a plan with such a jump sends its lease reads as linearizable reads.
    JumpClock { node: u32, by_ms: u64 },
    /// The listed nodes are partitioned from the others.
    Partition { nodes: Vec<u32>, for_ms: u64 },
    /// One direction of one link is cut.
    Cut { from: u32, to: u32, for_ms: u64 },
    /// The lower and the higher ids form two halves that are connected only through `node`.
    Bridge { node: u32, for_ms: u64 },
    /// Links are cut both ways, so that some nodes reach each other only through others.
    Mesh { links: Vec<(u32, u32)>, for_ms: u64 },
    /// A link holds back all messages for a while, then delivers them at once.
    Clog { from: u32, to: u32, for_ms: u64 },
    /// A link goes up and down.
    Flap {
        from: u32,
        to: u32,
        period_ms: u64,
        for_ms: u64,
    },
    /// A node needs `message_us` for each message that arrives.
    SlowReceiver {
        node: u32,
        message_us: u32,
        for_ms: u64,
    },
    /// The whole network delays, loses, duplicates and corrupts messages as `links` specifies.
    Storm { links: LinkFaults, for_ms: u64 },
    /// A disk becomes slow.
    SlowDisk { node: u32, times: u32, for_ms: u64 },
    /// A sync fails after `syncs` more have succeeded. The node halts, and is restarted after
    /// `for_ms`.
    SyncFailure {
        node: u32,
        disk: Disk,
        syncs: u32,
        for_ms: u64,
    },
    /// A disk is full; after `for_ms` it has room again.
    DiskFull { node: u32, disk: Disk, for_ms: u64 },
    /// A bit flips in a table or in a synced part of the log.
    BitRot { node: u32, disk: Disk },
    /// A sector of a table or of a synced part of the log becomes unreadable.
    LatentSector { node: u32, disk: Disk },
    /// A write of a table lands in the wrong place, after `writes` further writes.
    Misdirect { node: u32, writes: u32 },
    /// A disk is replaced by an empty one. The node stays down, because it has lost its votes.
    Wipe { node: u32 },
    /// The disks of a node are replaced by empty ones, and the node restarts as if it were new.
    Replace { node: u32, for_ms: u64 },
    /// Like `Replace`, but the node starts at once with a configuration that lists one node too
    /// many. The configuration is corrected after `for_ms`.
    Misconfigure { node: u32, for_ms: u64 },
    /// The operator moves the leadership of a group to another node.
    Transfer { group: u32, to: u32 },
    /// The operator adds voters to a group and removes others.
    ChangeReplicas {
        group: u32,
        add: Vec<u32>,
        remove: Vec<u32>,
    },
    /// The operator drains all replicas from a node, and restores the node after `for_ms`.
    Drain { node: u32, for_ms: u64 },
    /// The operator invites a new node, which gets the next id.
    Join,
    /// A node is lost permanently. With `removed`, or if it is not the first, the operator removes it
    /// from the cluster map.
    Gone {
        node: u32,
        #[serde(default)]
        removed: bool,
    },
    /// A process dies, and the node comes back under another address.
    Rename { node: u32, for_ms: u64 },
    /// An initial node never starts. The others found the cluster without it, and the operator
    /// replaces it. The entry's time has no meaning.
    NeverStarts { node: u32 },
    /// An incident around one node. It begins once the cluster has recovered from all faults.
    Incident { incident: Incident, node: u32 },
    /// A new client runs a task and leaves. `seed` decides its keys, values and options.
    Task { task: Task, seed: u32 },
    /// A node compacts all its tables, which drops their tombstones.
    Compact { node: u32 },
    /// Has no effect. Stored scenarios name the cluster version of their older release with it.
    OldRelease { version: u16 },
    /// Tunes every node for the whole run. The entry's time has no meaning.
    Tune { tuning: Tuning },
    /// Shrinks one of the engine's internal thresholds for the whole run, in a build with the feature
    /// `mutants`. The entry's time has no meaning.
    Threshold { name: String, value: u32 },
    /// The leaders compare their groups' replicas all the time, in pieces of this size. The entry's time has
    /// no meaning.
    Verify { piece_bytes: u32 },
    /// Clients start to use two namespaces in one group. `seed` decides all that they send.
    Namespaces { seed: u32 },
    /// For two seconds after a node has got a new replica or a snapshot, each of its applies takes this
    /// long. So it may vote and lead long before it has applied its log. The entry's time has no meaning.
    SlowCatchUp { apply_ms: u32 },
}

/// A few calls of one client that try an edit, a walk, a listing, a watch or a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Task {
    /// Stores several keys, some with a TTL.
    Fill,
    /// Gives a value a new TTL.
    Renew,
    /// Removes the TTL of a value.
    Persist,
    /// Appends to a value.
    Append,
    /// Renames a key.
    Rename,
    /// Runs an edit of several steps with guards.
    Conditional,
    /// Deletes a key, and later stores it if it has been absent ever since.
    AbsentSince,
    /// Runs steps of a range deletion.
    DeleteRange,
    /// Runs a step of a range deletion, stores keys, and repeats the step as a new request.
    RepeatDeleteRange,
    /// Runs steps of a count.
    Count,
    /// Lists keys without their values.
    ListKeys,
    /// Lists the keys between two bounds.
    ListRange,
    /// Lists keys in descending order.
    ListReverse,
    /// Lists one level of a tree.
    ListFolders,
    /// Reads a few pages of a watch that usually asks for expiries.
    WatchExpiries,
    /// Runs transactions over a few keys of several groups, between gets, puts and deletes of them.
    Transact,
    /// Takes a short lease, and writes keys of other groups while it exists.
    Lease,
    /// Moves money between accounts.
    Transfer,
    /// Reads all accounts in one transaction, and checks their total.
    Audit,
    /// Takes a cut of the cluster, and starts and reads a branch of group 0, as a backup does.
    Cut,
    /// Waits in the queue of a lock, and leaves it.
    Lock,
    /// Registers instances of a few services, lists them, and removes older ones.
    Registry,
    /// Appends to a queue, and removes its head.
    Queue,
    /// Stores sessions with short TTLs, and renews some.
    Sessions,
    /// Loads cold keys once, and then overwrites a few hot keys among them.
    HotKeys,
    /// Loads a data set, and deletes ranges of the previous one.
    BulkLoad,
    /// Writes a few keys of one prefix without a break: puts, deletes and transactions across groups.
    Churn,
    /// Reads pages of a snapshot of a prefix that others write. It may wait between two pages, renew
    /// the snapshot, release it too early, or abandon it.
    SnapshotScan,
    /// Likewise reads a snapshot of a set of keys.
    SnapshotGet,
    /// Reads all that `Churn` writes from one snapshot, in small pages.
    Export,
}

/// An accident or a procedure that takes an operator several steps. The seed decides the details.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Incident {
    /// The operator gives commands while the node is dead, empty or cut off. Some are given twice,
    /// and some are interrupted.
    Commands,
    /// The operator restarts or empties every node in turn, as soon as the health model allows it.
    RollingStop,
    /// The node's disks are put back to an old copy.
    OldCopy,
    /// A clone of the node takes its place, under another address, while the node is cut off.
    Clone,
    /// All nodes restart under new addresses.
    NewAddresses,
    /// The node's wall clock is a year off for some seconds.
    WrongClock,
    /// A write waits in the paused node or on its links, while its client repeats it elsewhere.
    DelayedWrite,
    /// A client watches at the node while that is cut off.
    CutOffWatch,
    /// The node and another one are lost, the operator recovers the cluster, and they come back.
    Recovery,
    /// The node falls below its reserve of space, is killed, starts, and gets room again.
    LowSpace,
    /// The node's syncs, applies, reads or flushes do not return, for a while or for good. Sometimes
    /// most nodes hang alike.
    HungDisk,
    /// Bits flip in the node's tables. Another node may rot too or be dead, or the node is killed
    /// during its repair.
    RottenTables,
    /// A node with a small volume joins, and gets more room later.
    SmallVolume,
    /// One link of the node is down, both ways or one way, under load or while the groups sleep.
    CutLink,
    /// The traffic classes for forwarded requests take few frames, while a burst of calls arrives at the node.
    NarrowLanes,
    /// Another node is behind, all nodes lose power, and one of the last three sectors of the node's
    /// idle log goes bad. The healthy nodes boot last.
    LastLogSector,
    /// As [`LastLogSector`](Self::LastLogSector), but the node's log files are deleted or emptied.
    MissingLog,
    /// Tables of all nodes get corrupt among crashes, partitions, cut links, slow disks and moves. The node
    /// may also lose files. If keys are lost, the operator discards them.
    MixedFaults,
    /// Nodes are rebuilt and compacted. Then other nodes' tables get corrupt, while the node is behind, has
    /// missed deletes, or has a corrupt log. Every key must survive without an operator.
    LastCopy,
    /// All nodes stop in random order while workloads run and tables are compacted. Disks get corrupt,
    /// and the nodes start in random order. Every key must survive without an operator.
    Outages,
    /// A workload with constant live data runs for many flushes. A node's costs must stop growing.
    SteadyState,
    /// Some replicas of a group get a record that no entry wrote. A comparison must name exactly those, and
    /// a rebuild among crashes must make all equal again.
    Divergence,
    /// Clients scan a prefix that others write all the time. Both must finish. The node has no meaning.
    BusyRange,
}

/// Which disk of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Disk {
    /// The disk that holds the log.
    Log,
    /// The disk that holds the tables.
    Data,
}

/// The kind of transaction to run on the three keys of a tag.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Deal {
    /// If the first key is absent, writes the first two keys. Otherwise reads them.
    Fill,
    /// If the first key exists, deletes it and writes the second. Otherwise writes the first.
    Move,
    /// If the first key still has the value last seen there, writes the first and third keys.
    /// Otherwise reads all three.
    Exchange,
    /// Reads all three keys.
    Read,
}

/// The condition of a write.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Wanted {
    /// No condition.
    #[default]
    Any,
    /// The key must be absent.
    Absent,
    /// The key must have the version that any client last saw.
    Seen,
}

/// The kinds of faults; each is the [`Action`] of the same name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "each is an action, and documented there")]
pub enum FaultKind {
    Kill,
    PowerCut,
    CrashAtWrite,
    Blackout,
    Pause,
    SlowCpu,
    JumpWall,
    JumpClock,
    Partition,
    Cut,
    Bridge,
    Mesh,
    Clog,
    Flap,
    SlowReceiver,
    Storm,
    SlowDisk,
    SyncFailure,
    DiskFull,
    BitRot,
    LatentSector,
    Misdirect,
    Wipe,
    Replace,
    Misconfigure,
    Transfer,
    ChangeReplicas,
    Drain,
    Join,
    Gone,
    Rename,
}

impl Action {
    /// The kind of fault, or `None` for a client operation.
    #[must_use]
    pub const fn fault(&self) -> Option<FaultKind> {
        Some(match self {
            _ if self.client().is_some() => return None,
            Self::Kill { .. } => FaultKind::Kill,
            Self::PowerCut { .. } => FaultKind::PowerCut,
            Self::CrashAtWrite { .. } => FaultKind::CrashAtWrite,
            Self::Blackout { .. } => FaultKind::Blackout,
            Self::Pause { .. } => FaultKind::Pause,
            Self::SlowCpu { .. } => FaultKind::SlowCpu,
            Self::JumpWall { .. } => FaultKind::JumpWall,
            Self::JumpClock { .. } => FaultKind::JumpClock,
            Self::Partition { .. } => FaultKind::Partition,
            Self::Cut { .. } => FaultKind::Cut,
            Self::Bridge { .. } => FaultKind::Bridge,
            Self::Mesh { .. } => FaultKind::Mesh,
            Self::Clog { .. } => FaultKind::Clog,
            Self::Flap { .. } => FaultKind::Flap,
            Self::SlowReceiver { .. } => FaultKind::SlowReceiver,
            Self::Storm { .. } => FaultKind::Storm,
            Self::SlowDisk { .. } => FaultKind::SlowDisk,
            Self::SyncFailure { .. } => FaultKind::SyncFailure,
            Self::DiskFull { .. } => FaultKind::DiskFull,
            Self::BitRot { .. } => FaultKind::BitRot,
            Self::LatentSector { .. } => FaultKind::LatentSector,
            Self::Misdirect { .. } => FaultKind::Misdirect,
            Self::Wipe { .. } => FaultKind::Wipe,
            Self::Replace { .. } => FaultKind::Replace,
            Self::Misconfigure { .. } => FaultKind::Misconfigure,
            Self::Transfer { .. } => FaultKind::Transfer,
            Self::ChangeReplicas { .. } => FaultKind::ChangeReplicas,
            Self::Drain { .. } => FaultKind::Drain,
            Self::Join => FaultKind::Join,
            Self::Gone { .. } => FaultKind::Gone,
            Self::Rename { .. } => FaultKind::Rename,
            _ => return None,
        })
    }

    /// The client that performs the action, or `None` for a fault or a task.
    #[must_use]
    pub const fn client(&self) -> Option<u32> {
        match self {
            Self::Put { client, .. }
            | Self::Delete { client, .. }
            | Self::Get { client, .. }
            | Self::Scan { client, .. }
            | Self::Lend { client, .. }
            | Self::TakeBack { client, .. }
            | Self::Look { client, .. }
            | Self::Add { client, .. }
            | Self::Count { client, .. }
            | Self::Transact { client, .. } => Some(*client),
            _ => None,
        }
    }

    /// Whether the action is a client write.
    #[must_use]
    pub const fn is_write(&self) -> bool {
        matches!(
            self,
            Self::Put { .. }
                | Self::Delete { .. }
                | Self::Lend { .. }
                | Self::TakeBack { .. }
                | Self::Add { .. }
                | Self::Transact { .. }
        )
    }

    /// The key of a `Put`, `Delete` or `Get`.
    #[must_use]
    pub const fn key(&self) -> Option<u32> {
        match self {
            Self::Put { key, .. } | Self::Delete { key, .. } | Self::Get { key, .. } => Some(*key),
            _ => None,
        }
    }

    /// The duration of the action, or 0 if it is instantaneous or permanent.
    #[must_use]
    pub const fn for_ms(&self) -> u64 {
        match self {
            Self::Kill { for_ms, .. }
            | Self::PowerCut { for_ms, .. }
            | Self::CrashAtWrite { for_ms, .. }
            | Self::Blackout { for_ms }
            | Self::Pause { for_ms, .. }
            | Self::SlowCpu { for_ms, .. }
            | Self::Partition { for_ms, .. }
            | Self::Cut { for_ms, .. }
            | Self::Bridge { for_ms, .. }
            | Self::Mesh { for_ms, .. }
            | Self::Clog { for_ms, .. }
            | Self::Flap { for_ms, .. }
            | Self::SlowReceiver { for_ms, .. }
            | Self::Storm { for_ms, .. }
            | Self::SlowDisk { for_ms, .. }
            | Self::SyncFailure { for_ms, .. }
            | Self::DiskFull { for_ms, .. }
            | Self::Replace { for_ms, .. }
            | Self::Misconfigure { for_ms, .. }
            | Self::Drain { for_ms, .. }
            | Self::Rename { for_ms, .. } => *for_ms,
            _ => 0,
        }
    }

    /// Every node that the action refers to.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = u32> {
        let mut nodes: Vec<u32> = self.node().into_iter().collect();
        match self {
            Self::Partition { nodes: own, .. } => nodes.extend(own),
            Self::ChangeReplicas { add, remove, .. } => nodes.extend(add.iter().chain(remove)),
            Self::Mesh { links, .. } => {
                nodes.extend(links.iter().flat_map(|(one, other)| [*one, *other]));
            }
            Self::Cut { to, .. } | Self::Clog { to, .. } | Self::Flap { to, .. } => nodes.push(*to),
            _ => {}
        }
        nodes.into_iter()
    }

    /// The target node, if the action has a single target.
    #[must_use]
    pub const fn node(&self) -> Option<u32> {
        match self {
            Self::Kill { node, .. }
            | Self::PowerCut { node, .. }
            | Self::CrashAtWrite { node, .. }
            | Self::Pause { node, .. }
            | Self::SlowCpu { node, .. }
            | Self::JumpWall { node, .. }
            | Self::JumpClock { node, .. }
            | Self::Bridge { node, .. }
            | Self::SlowReceiver { node, .. }
            | Self::SlowDisk { node, .. }
            | Self::SyncFailure { node, .. }
            | Self::DiskFull { node, .. }
            | Self::BitRot { node, .. }
            | Self::LatentSector { node, .. }
            | Self::Misdirect { node, .. }
            | Self::Wipe { node, .. }
            | Self::Replace { node, .. }
            | Self::Misconfigure { node, .. }
            | Self::Drain { node, .. }
            | Self::Gone { node, .. }
            | Self::Rename { node, .. }
            | Self::NeverStarts { node }
            | Self::Compact { node }
            | Self::Incident { node, .. }
            | Self::Transfer { to: node, .. } => Some(*node),
            Self::Cut { from, .. } | Self::Clog { from, .. } | Self::Flap { from, .. } => {
                Some(*from)
            }
            _ => None,
        }
    }
}

impl FaultKind {
    /// Every kind.
    pub const ALL: [Self; 31] = [
        Self::Kill,
        Self::PowerCut,
        Self::CrashAtWrite,
        Self::Blackout,
        Self::Pause,
        Self::SlowCpu,
        Self::JumpWall,
        Self::JumpClock,
        Self::Partition,
        Self::Cut,
        Self::Bridge,
        Self::Mesh,
        Self::Clog,
        Self::Flap,
        Self::SlowReceiver,
        Self::Storm,
        Self::SlowDisk,
        Self::SyncFailure,
        Self::DiskFull,
        Self::BitRot,
        Self::LatentSector,
        Self::Misdirect,
        Self::Wipe,
        Self::Replace,
        Self::Misconfigure,
        Self::Transfer,
        Self::ChangeReplicas,
        Self::Drain,
        Self::Join,
        Self::Gone,
        Self::Rename,
    ];
}

impl FaultKind {
    /// Whether an operator causes the fault or has to repair it.
    #[must_use]
    pub const fn is_operators(self) -> bool {
        matches!(
            self,
            Self::Replace
                | Self::Misconfigure
                | Self::Transfer
                | Self::ChangeReplicas
                | Self::Drain
                | Self::Join
        )
    }

    /// Whether the fault changes the cluster's membership or a member's address.
    pub(crate) const fn is_of_members(self) -> bool {
        matches!(self, Self::Join | Self::Gone | Self::Rename)
    }
}

impl Task {
    /// Every task.
    pub const ALL: &[Self] = &[
        Self::Fill,
        Self::Renew,
        Self::Persist,
        Self::Append,
        Self::Rename,
        Self::Conditional,
        Self::AbsentSince,
        Self::DeleteRange,
        Self::RepeatDeleteRange,
        Self::Count,
        Self::ListKeys,
        Self::ListRange,
        Self::ListReverse,
        Self::ListFolders,
        Self::WatchExpiries,
        Self::Transact,
        Self::Lease,
        Self::Transfer,
        Self::Audit,
        Self::Cut,
        Self::Lock,
        Self::Registry,
        Self::Queue,
        Self::Sessions,
        Self::HotKeys,
        Self::BulkLoad,
        Self::Churn,
        Self::SnapshotScan,
        Self::SnapshotGet,
        Self::Export,
    ];

    /// The tasks that run many rounds, and leave data behind.
    pub(crate) const ACCUMULATING: [Self; 5] = [
        Self::Registry,
        Self::Queue,
        Self::Sessions,
        Self::HotKeys,
        Self::BulkLoad,
    ];

    /// Whether it makes a few independent requests, and so needs no burst or history.
    pub(crate) const fn is_simple(self) -> bool {
        (self as u8) < Self::Transact as u8
    }
}

impl Wanted {
    #[expect(
        clippy::trivially_copy_pass_by_ref,
        reason = "serde calls it by reference"
    )]
    const fn is_any(&self) -> bool {
        matches!(self, Self::Any)
    }
}
