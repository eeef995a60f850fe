//! Counts the reads and writes of a node's clients.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use anyhow::Result;
use nori_observe::{Histogram, Meter};
use norikv_placement::{Placement, Scope, shard_of};
use norikv_protocol::{Answer, Call, Failure};
use norikv_types::{ErrorKind, NodeId};

/// Counts since the start of the node. Counting takes no lock.
#[derive(Debug)]
pub(crate) struct Counters {
    placement: Placement,
    reads: AtomicU64,
    writes: AtomicU64,
    errors: AtomicU64,
    /// In microseconds.
    latency: Histogram,
    groups: Box<[AtomicU64]>,
}

/// The counters at one moment.
#[derive(Debug, Default)]
pub(crate) struct Totals {
    pub(super) reads: u64,
    pub(super) writes: u64,
    pub(super) errors: u64,
    pub(super) latency: BTreeMap<u64, u64>,
    pub(super) groups: Vec<u64>,
}

/// A request in progress. It counts as an error unless it gets an answer: a client that gives up
/// drops it.
#[derive(Debug)]
pub(crate) struct Request<'a> {
    counters: &'a Counters,
    kind: &'a AtomicU64,
    start: Instant,
    is_error: bool,
}

impl Counters {
    pub(crate) fn new(groups: u32) -> Result<Self> {
        Ok(Self {
            // Only the mapping of keys to groups is used, so any node will do.
            placement: Placement::new(&[NodeId(1)], groups, 1)?,
            reads: AtomicU64::new(0),
            writes: AtomicU64::new(0),
            errors: AtomicU64::new(0),
            latency: Meter::new().histogram("latency", "Time of a request.", &[])?,
            groups: (0..groups).map(|_| AtomicU64::new(0)).collect(),
        })
    }

    /// Starts to count `call` if it reads or writes keys. A watch and a cut wait by design.
    pub(crate) fn begin(&self, call: &Call, start: Instant) -> Option<Request<'_>> {
        let kind = match (call, call.scope()) {
            (Call::Watch(_) | Call::Cut(_), _) => return None,
            (_, Scope::Read) => &self.reads,
            (_, Scope::Write) => &self.writes,
            _ => return None,
        };
        let is_range = matches!(
            call,
            Call::Scan(_) | Call::ScanShards(_) | Call::Count(_) | Call::DeleteRange(_)
        );
        if !is_range {
            self.count_groups(call);
        }
        Some(Request {
            counters: self,
            kind,
            start,
            is_error: true,
        })
    }

    pub(crate) fn totals(&self) -> Totals {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Totals {
            errors: read(&self.errors),
            reads: read(&self.reads),
            writes: read(&self.writes),
            latency: BTreeMap::from_iter(self.latency.distribution().buckets().iter().copied()),
            groups: self.groups.iter().map(read).collect(),
        }
    }

    fn count_groups(&self, call: &Call) {
        let mut groups = (call.keys()).map(|key| self.placement.group_of(shard_of(key)));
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

impl Request<'_> {
    /// An absent key and a condition that does not hold are answers, not errors.
    pub(crate) fn end(mut self, result: &Result<Answer, Failure>) {
        let answers = [ErrorKind::NotFound, ErrorKind::PreconditionFailed];
        self.is_error = (result.as_ref()).is_err_and(|failure| !answers.contains(&failure.kind));
    }
}

impl Drop for Request<'_> {
    fn drop(&mut self) {
        let micros = u64::try_from(self.start.elapsed().as_micros()).unwrap_or(u64::MAX);
        self.counters.latency.record(micros);
        self.kind.fetch_add(1, Ordering::Relaxed);
        if self.is_error {
            self.counters.errors.fetch_add(1, Ordering::Relaxed);
        }
    }
}
