//! Times the reads and writes of a node's clients, and counts them by group.
#![deny(clippy::wildcard_enum_match_arm)]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use anyhow::Result;
use nori_observe::{Histogram, Meter};
use norikv_placement::{Placement, Scope, shard_of};
use norikv_protocol::Call;
use norikv_protocol::namespace::{self, Action, Read};
use norikv_types::NodeId;

use super::metered::Metered;

/// Counts since the start of the node. Counting takes no lock.
#[derive(Debug)]
pub(crate) struct Counters {
    placement: Placement,
    /// In microseconds.
    latency: Histogram,
    groups: Box<[AtomicU64]>,
}

/// The counters at one moment.
#[derive(Debug, Default)]
pub(crate) struct Totals {
    pub(super) metered: Metered,
    pub(super) latency: BTreeMap<u64, u64>,
    pub(super) groups: Vec<u64>,
}

/// A request in progress. Its time counts when it is dropped.
#[derive(Debug)]
pub(crate) struct Request<'a> {
    counters: &'a Counters,
    start: Instant,
}

impl Counters {
    pub(crate) fn new(groups: u32) -> Result<Self> {
        Ok(Self {
            // Only the mapping of keys to groups is used, so any node will do.
            placement: Placement::new(&[NodeId(1)], groups, 1)?,
            latency: Meter::new().histogram("latency", "Request duration.", &[])?,
            groups: (0..groups).map(|_| AtomicU64::new(0)).collect(),
        })
    }

    /// Starts to count `call` if it reads or writes keys. Watches, cuts and turns wait by design.
    pub(crate) fn begin(&self, call: &Call, start: Instant) -> Option<Request<'_>> {
        match call {
            Call::Put(_)
            | Call::Delete(_)
            | Call::Increment(_)
            | Call::Execute(_)
            | Call::Get(_)
            | Call::GetGroup(_)
            | Call::Branches(_)
            | Call::StartBranch(_) => self.count_groups(call.keys()),
            Call::Namespace(request) if is_of_client(request) => {
                // A namespace is placed as a key with its name would be.
                self.count_groups([request.name.as_str().as_bytes()].into_iter());
            }
            // A range belongs to no single group.
            Call::Scan(_)
            | Call::SnapshotScan(_)
            | Call::ScanShards(_)
            | Call::Count(_)
            | Call::DeleteRange(_) => {}
            Call::Watch(_)
            | Call::Admin(_)
            | Call::Map
            | Call::ChangeMap(_)
            | Call::Cut(_)
            | Call::SnapshotLease(_)
            | Call::Leaders
            | Call::SetLeaders(_)
            | Call::Turn(_)
            | Call::Namespace(_)
            | Call::ListNamespaces(_) => return None,
        }
        Some(Request {
            counters: self,
            start,
        })
    }

    pub(crate) fn totals(&self, metered: Metered) -> Totals {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Totals {
            metered,
            latency: BTreeMap::from_iter(self.latency.distribution().buckets().iter().copied()),
            groups: self.groups.iter().map(read).collect(),
        }
    }

    fn count_groups<'a>(&self, keys: impl Iterator<Item = &'a [u8]>) {
        let mut groups = keys.map(|key| self.placement.group_of(shard_of(key)));
        // The first stays out of the set, so that a request for one key allocates nothing.
        let first = groups.next();
        let others = BTreeSet::from_iter(groups.filter(|group| Some(*group) != first));
        for group in first.into_iter().chain(others) {
            if let Some(counter) = self.groups.get(group.0 as usize) {
                counter.fetch_add(1, Ordering::Relaxed);
            }
        }
    }
}

/// Whether `request` stands for a client's read or write. The others serve logins, watches, the later pages of a
/// range, and operators.
fn is_of_client(request: &namespace::Request) -> bool {
    match &request.action {
        Action::Read(read) | Action::SerializableRead(read) => matches!(
            read,
            Read::Range { .. } | Read::Txn(_) | Read::Lease { .. } | Read::Leases
        ),
        Action::Write(_) | Action::Renew(_) => request.scope() != Scope::Admin,
        Action::Poll(_) => false,
    }
}

impl Drop for Request<'_> {
    fn drop(&mut self) {
        let micros = u64::try_from(self.start.elapsed().as_micros()).unwrap_or(u64::MAX);
        self.counters.latency.record(micros);
    }
}
