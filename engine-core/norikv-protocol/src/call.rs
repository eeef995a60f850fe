//! The requests of clients.
//!
//! **Invariant: every [`Call`] gets exactly one [`Answer`](crate::Answer) or one
//! [`Failure`](crate::Failure).**

use bytes::Bytes;
use norikv_placement::{MapChange, Scope};

use crate::{
    Admin, Delete, Get, Idempotency, Increment, Put, Scan, ScanShards, Transact, Transaction, Watch,
};

/// One request of a client.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Call {
    /// Stores a value.
    Put(Put),
    /// Removes a key.
    Delete(Delete),
    /// Adds to a number.
    Increment(Increment),
    /// Runs a transaction.
    Transact(Transact),
    /// Reads one key.
    Get(Get),
    /// Reads a page of keys in byte order.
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
}

impl Call {
    /// Whether it goes through a group's log. A transaction does, even if it only reads.
    #[must_use]
    pub const fn is_write(&self) -> bool {
        self.idempotency().is_some()
    }

    /// The idempotency key of a write and its age; `None` for other calls.
    #[must_use]
    pub const fn idempotency(&self) -> Option<&Idempotency> {
        match self {
            Self::Put(Put { idempotency, .. })
            | Self::Delete(Delete { idempotency, .. })
            | Self::Increment(Increment { idempotency, .. })
            | Self::Transact(Transact { idempotency, .. }) => Some(idempotency),
            Self::Get(_)
            | Self::Scan(_)
            | Self::ScanShards(_)
            | Self::Watch(_)
            | Self::Admin(_)
            | Self::Map
            | Self::ChangeMap(_) => None,
        }
    }

    /// Like [`idempotency`](Self::idempotency), for changing it.
    #[must_use]
    pub const fn idempotency_mut(&mut self) -> Option<&mut Idempotency> {
        match self {
            Self::Put(Put { idempotency, .. })
            | Self::Delete(Delete { idempotency, .. })
            | Self::Increment(Increment { idempotency, .. })
            | Self::Transact(Transact { idempotency, .. }) => Some(idempotency),
            Self::Get(_)
            | Self::Scan(_)
            | Self::ScanShards(_)
            | Self::Watch(_)
            | Self::Admin(_)
            | Self::Map
            | Self::ChangeMap(_) => None,
        }
    }

    /// The scope that a token needs for it.
    // This match and that of `keys` have no wildcard, so no new call escapes authorisation.
    #[must_use]
    pub fn scope(&self) -> Scope {
        match self {
            Self::Get(_) | Self::Scan(_) | Self::ScanShards(_) | Self::Watch(_) => Scope::Read,
            Self::Transact(call) if !call.transaction.writes() => Scope::Read,
            Self::Put(_) | Self::Delete(_) | Self::Increment(_) | Self::Transact(_) => Scope::Write,
            Self::Admin(_) | Self::Map | Self::ChangeMap(_) => Scope::Admin,
        }
    }

    /// The keys that it names. For a scan or a watch this is the prefix, with which every key of
    /// the answer begins.
    pub fn keys(&self) -> impl Iterator<Item = &Bytes> {
        let (key, transaction) = match self {
            Self::Put(Put { key, .. })
            | Self::Delete(Delete { key, .. })
            | Self::Increment(Increment { key, .. })
            | Self::Get(Get { key, .. })
            | Self::Scan(Scan { prefix: key, .. })
            | Self::ScanShards(ScanShards { prefix: key, .. })
            | Self::Watch(Watch { prefix: key, .. }) => (Some(key), None),
            Self::Transact(call) => (None, Some(&call.transaction)),
            Self::Admin(_) | Self::Map | Self::ChangeMap(_) => (None, None),
        };
        key.into_iter()
            .chain(transaction.into_iter().flat_map(Transaction::keys))
    }
}

#[cfg(test)]
mod tests;
