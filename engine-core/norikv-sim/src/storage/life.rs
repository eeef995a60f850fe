//! The state of the store from one open until a crash, a clean close or the end of the run.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;

use bytes::Bytes;
use nori_lsm::{Iter, Job, Lsm, Snapshot};

/// An open store and all handles that refer to it.
#[derive(Debug)]
pub(super) struct Life {
    /// Field order matters: jobs, iterators and snapshots are dropped before the store.
    pub(super) jobs: Vec<Job>,
    pub(super) iterators: Vec<HeldIterator>,
    pub(super) snapshots: Vec<HeldSnapshot>,
    pub(super) lsm: Lsm,
    /// Whether a disk operation has failed since the store was opened.
    pub(super) had_io_error: bool,
    /// Whether a sync or append failed in a way that stops the store from making writes durable.
    pub(super) poisoned: bool,
}

/// A snapshot and its expected content.
#[derive(Debug)]
pub(super) struct HeldSnapshot {
    pub(super) snapshot: Snapshot,
    pub(super) content: BTreeMap<Bytes, Bytes>,
}

/// An iterator and the pairs that it should still return.
#[derive(Debug)]
pub(super) struct HeldIterator {
    pub(super) iter: Iter,
    pub(super) left: VecDeque<(Bytes, Bytes)>,
}

impl Life {
    pub(super) const fn new(lsm: Lsm) -> Self {
        Self {
            jobs: Vec::new(),
            iterators: Vec::new(),
            snapshots: Vec::new(),
            lsm,
            had_io_error: false,
            poisoned: false,
        }
    }

    /// Drops everything but the store itself.
    pub(super) fn drop_handles(&mut self) {
        self.jobs.clear();
        self.iterators.clear();
        self.snapshots.clear();
    }
}
