//! The requests of clients.
//!
//! **Invariant: every [`Call`] gets exactly one [`Response`](crate::Response) or one
//! [`Failure`](crate::Failure).**

#![deny(clippy::wildcard_enum_match_arm)]

use alloc::boxed::Box;

use norikv_placement::{Leaders, MapChange, Scope};
use norikv_types::GroupId;

use crate::{
    Admin, Count, Cut, Delete, DeleteRange, Execute, Get, GetGroup, Idempotency, Increment, Put,
    Scan, ScanShards, SnapshotLease, SnapshotScan, Turn, Txn, Watch, cluster_version, namespace,
};

/// One request of a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Call {
    /// Stores a value.
    Put(Put),
    /// Removes a key.
    Delete(Delete),
    /// Adds to a number.
    Increment(Increment),
    /// Removes the keys of one step through a range.
    DeleteRange(DeleteRange),
    /// Counts the keys of one step through a range.
    Count(Count),
    /// Reads one key.
    Get(Get),
    /// Reads a page of keys in byte order, each group at its own time.
    Scan(Scan),
    /// Reads a page of one group, shard by shard.
    ScanShards(ScanShards),
    /// Waits for changes.
    Watch(Watch),
    /// Moves replicas or leaders, flushes, or recovers a group.
    Admin(Admin),
    /// Returns the cluster's map, as the node knows it.
    Map,
    /// Changes the cluster's map. Answered by the changed map; replicas move afterwards.
    ChangeMap(MapChange),
    /// Runs a transaction.
    Execute(Execute),
    /// Finds a position in each group.
    Cut(Cut),
    /// Returns where the leaders should be, as a replica of the map knows it.
    Leaders,
    /// Changes where the leaders should be. Answered by the new preference; leaders move afterwards.
    SetLeaders(Leaders),
    /// Joins or leaves the advisory queue of a key.
    Turn(Turn),
    /// Reads several keys of one group.
    GetGroup(GetGroup),
    /// Reads or changes a namespace.
    Namespace(Box<namespace::Request>),
    /// Lists the namespaces of a group. Answered by [`Namespaces`](namespace::Reply::Namespaces).
    ListNamespaces(GroupId),
    /// Reads the [branches](crate::Branches) of a group, linearizably.
    Branches(GroupId),
    /// Starts a branch in the group's current term, unless it has one. Answered like `Branches`. It
    /// changes no key, so a reader may send it.
    StartBranch(GroupId),
    /// Reads a page of keys from one state of all groups.
    SnapshotScan(Box<SnapshotScan>),
    /// Renews or releases the snapshot of a scan. Answered by [`Absent`](crate::Response::Absent).
    SnapshotLease(SnapshotLease),
}

/// How the front ends and the node treat a call.
#[derive(Debug, Clone, Copy)]
enum Kind {
    Write,
    /// It changes no key, and ends as soon as it is served.
    Read,
    LongPoll,
    Administrative,
}

impl Call {
    /// Whether it waits for changes until its timeout.
    #[must_use]
    pub const fn is_long_poll(&self) -> bool {
        matches!(self.kind(), Kind::LongPoll)
    }

    /// Whether it inspects or changes the cluster instead of its keys. Load never rejects such a call.
    #[must_use]
    pub const fn is_administrative(&self) -> bool {
        matches!(self.kind(), Kind::Administrative)
    }

    /// Whether it goes through a group's log. A transaction does, even if it only reads.
    #[must_use]
    pub const fn is_write(&self) -> bool {
        matches!(self.kind(), Kind::Write)
    }

    /// Whether it is a write whose response may contain values.
    #[must_use]
    pub fn is_write_with_reads(&self) -> bool {
        match self {
            Self::Execute(call) => call.txn.steps().any(|step| step.reads),
            // A request to a namespace tells the size of its response itself.
            Self::Namespace(_)
            | Self::Put(_)
            | Self::Delete(_)
            | Self::Increment(_)
            | Self::DeleteRange(_)
            | Self::Count(_)
            | Self::Get(_)
            | Self::GetGroup(_)
            | Self::Scan(_)
            | Self::SnapshotScan(_)
            | Self::SnapshotLease(_)
            | Self::ScanShards(_)
            | Self::Watch(_)
            | Self::Cut(_)
            | Self::Turn(_)
            | Self::ListNamespaces(_)
            | Self::Branches(_)
            | Self::StartBranch(_)
            | Self::Admin(_)
            | Self::Map
            | Self::ChangeMap(_)
            | Self::Leaders
            | Self::SetLeaders(_) => false,
        }
    }

    /// The idempotency key of a write and its age; `None` for other calls.
    #[must_use]
    pub const fn idempotency(&self) -> Option<&Idempotency> {
        match self {
            Self::Put(Put { idempotency, .. })
            | Self::Delete(Delete { idempotency, .. })
            | Self::Increment(Increment { idempotency, .. })
            | Self::Execute(Execute { idempotency, .. })
            | Self::DeleteRange(DeleteRange { idempotency, .. }) => Some(idempotency),
            Self::Get(_)
            | Self::GetGroup(_)
            | Self::Count(_)
            | Self::Cut(_)
            | Self::Branches(_)
            | Self::StartBranch(_)
            | Self::Scan(_)
            | Self::SnapshotScan(_)
            | Self::SnapshotLease(_)
            | Self::ScanShards(_)
            | Self::Watch(_)
            | Self::Admin(_)
            | Self::Map
            | Self::ChangeMap(_)
            | Self::Leaders
            | Self::SetLeaders(_)
            | Self::Turn(_)
            | Self::Namespace(_)
            | Self::ListNamespaces(_) => None,
        }
    }

    /// Like [`idempotency`](Self::idempotency), for changing it.
    #[must_use]
    pub const fn idempotency_mut(&mut self) -> Option<&mut Idempotency> {
        match self {
            Self::Put(Put { idempotency, .. })
            | Self::Delete(Delete { idempotency, .. })
            | Self::Increment(Increment { idempotency, .. })
            | Self::Execute(Execute { idempotency, .. })
            | Self::DeleteRange(DeleteRange { idempotency, .. }) => Some(idempotency),
            Self::Get(_)
            | Self::GetGroup(_)
            | Self::Count(_)
            | Self::Cut(_)
            | Self::Branches(_)
            | Self::StartBranch(_)
            | Self::Scan(_)
            | Self::SnapshotScan(_)
            | Self::SnapshotLease(_)
            | Self::ScanShards(_)
            | Self::Watch(_)
            | Self::Admin(_)
            | Self::Map
            | Self::ChangeMap(_)
            | Self::Leaders
            | Self::SetLeaders(_)
            | Self::Turn(_)
            | Self::Namespace(_)
            | Self::ListNamespaces(_) => None,
        }
    }

    /// The scope that a token needs for it.
    #[must_use]
    pub fn scope(&self) -> Scope {
        match self {
            Self::Get(_)
            | Self::GetGroup(_)
            | Self::Count(_)
            | Self::Cut(_)
            | Self::Branches(_)
            | Self::StartBranch(_)
            | Self::Scan(_)
            | Self::SnapshotScan(_)
            | Self::SnapshotLease(_)
            | Self::ScanShards(_)
            | Self::Watch(_) => Scope::Read,
            Self::Execute(call) if !call.txn.writes() => Scope::Read,
            Self::Put(_)
            | Self::Delete(_)
            | Self::DeleteRange(_)
            | Self::Execute(_)
            | Self::Increment(_)
            | Self::Turn(_) => Scope::Write,
            Self::Admin(_)
            | Self::Map
            | Self::ChangeMap(_)
            | Self::Leaders
            | Self::SetLeaders(_)
            | Self::ListNamespaces(_)
            // A namespace has no native keys, so the prefixes of a lesser token could not restrict it.
            | Self::Namespace(_) => Scope::Admin,
        }
    }

    /// The keys that it names. For a range or a watch this is a prefix of every key that it can
    /// touch.
    pub fn keys(&self) -> impl Iterator<Item = &[u8]> {
        let (mut own, mut txn) = (None, None);
        let mut listed = [].iter();
        match self {
            Self::Put(Put { key, .. })
            | Self::Delete(Delete { key, .. })
            | Self::Increment(Increment { key, .. })
            | Self::Get(Get { key, .. })
            | Self::Turn(Turn { key, .. })
            | Self::ScanShards(ScanShards { prefix: key, .. })
            | Self::Watch(Watch { prefix: key, .. }) => own = Some(&key[..]),
            Self::Scan(scan) => own = Some(scan.listing.bounds.narrow(&scan.prefix)),
            Self::SnapshotScan(read) if !read.keys.is_empty() => listed = read.keys.iter(),
            Self::SnapshotScan(read) => {
                own = Some(read.scan.listing.bounds.narrow(&read.scan.prefix));
            }
            Self::Count(Count { walk, .. }) | Self::DeleteRange(DeleteRange { walk, .. }) => {
                own = Some(walk.bounds.narrow(&walk.prefix));
            }
            Self::Execute(call) => txn = Some(&call.txn),
            Self::GetGroup(get) => listed = get.keys.iter(),
            Self::Cut(cut) => own = Some(cut.prefix()),
            // Like a cut, they tell how much all tenants have written.
            Self::Branches(_) | Self::StartBranch(_) => own = Some(&[][..]),
            Self::Admin(_)
            | Self::Map
            | Self::ChangeMap(_)
            | Self::Leaders
            | Self::SetLeaders(_)
            | Self::Namespace(_)
            | Self::ListNamespaces(_)
            | Self::SnapshotLease(_) => {}
        }
        let others = txn.into_iter().flat_map(Txn::keys).chain(listed);
        own.into_iter().chain(others.map(|key| &key[..]))
    }

    /// The cluster version that it needs, with the name of its feature; `None` if every cluster that serves
    /// data serves it.
    #[must_use]
    pub fn requirement(&self) -> Option<(&'static str, u16)> {
        match self {
            Self::Branches(_) | Self::StartBranch(_) => {
                Some(("an incremental backup", cluster_version::BRANCHES))
            }
            Self::Admin(Admin::Salvage { from, .. }) if namespace::Salvaged::is_position(from) => {
                Some(("rescuing namespaces", cluster_version::NAMESPACE_SALVAGE))
            }
            Self::Namespace(request) if request.is_restore() => {
                Some(("the age of a backup", cluster_version::SHORT_REVISIONS))
            }
            Self::SnapshotScan(read) if !read.keys.is_empty() => {
                Some(("a snapshot of many keys", cluster_version::SNAPSHOT_READS))
            }
            // Administrative calls run before the cluster serves data, and an older member could not read
            // this entry of the map.
            Self::SetLeaders(_) => Some(("a preference for leaders", cluster_version::MIN)),
            // A new call gets an unreleased version here. So does a transaction with a new `Action` or
            // `Test`: a replica stops at an entry that it cannot read.
            Self::Put(_)
            | Self::Delete(_)
            | Self::Increment(_)
            | Self::DeleteRange(_)
            | Self::Execute(_)
            | Self::Count(_)
            | Self::Get(_)
            | Self::GetGroup(_)
            | Self::Scan(_)
            | Self::SnapshotScan(_)
            | Self::SnapshotLease(_)
            | Self::ScanShards(_)
            | Self::Watch(_)
            | Self::Cut(_)
            | Self::Turn(_)
            | Self::Namespace(_)
            | Self::ListNamespaces(_)
            | Self::Admin(_)
            | Self::Map
            | Self::ChangeMap(_)
            | Self::Leaders => None,
        }
    }

    const fn kind(&self) -> Kind {
        match self {
            Self::Put(_)
            | Self::Delete(_)
            | Self::Increment(_)
            | Self::DeleteRange(_)
            | Self::Execute(_) => Kind::Write,
            Self::Namespace(request) if request.is_write() => Kind::Write,
            Self::Namespace(request) if matches!(request.action, namespace::Action::Poll(_)) => {
                Kind::LongPoll
            }
            Self::Watch(_) => Kind::LongPoll,
            Self::Count(_)
            | Self::Get(_)
            | Self::GetGroup(_)
            | Self::Scan(_)
            | Self::SnapshotScan(_)
            | Self::SnapshotLease(_)
            | Self::ScanShards(_)
            | Self::Cut(_)
            | Self::Turn(_)
            | Self::Namespace(_)
            | Self::ListNamespaces(_)
            | Self::Branches(_)
            | Self::StartBranch(_) => Kind::Read,
            Self::Admin(_)
            | Self::Map
            | Self::ChangeMap(_)
            | Self::Leaders
            | Self::SetLeaders(_) => Kind::Administrative,
        }
    }
}

#[cfg(test)]
mod tests;
