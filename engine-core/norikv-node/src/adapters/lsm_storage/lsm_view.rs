//! The LSM at one point in time, as the state machine sees it.

use core::fmt;

use bytes::Bytes;
use nori_lsm::{Iter, Lsm, Snapshot};

use crate::state_machine::{Cursor, StateView};
use crate::{PortError, PortErrorKind};

use super::errors::from_read;

/// An LSM and one of its snapshots.
#[derive(Debug)]
pub(super) struct LsmView<'a> {
    lsm: &'a Lsm,
    /// `None`: each read sees the newest state.
    snapshot: Option<Snapshot>,
    /// Whether `get` may read the disk. If not, it fails instead.
    reads_disk: bool,
}

/// A cursor over a range of a snapshot.
pub(super) struct LsmCursor(Iter, Lsm);

impl<'a> LsmView<'a> {
    /// The store as it is now.
    pub(super) fn new(lsm: &'a Lsm) -> Self {
        Self {
            snapshot: Some(lsm.snapshot()),
            ..Self::of_writer(lsm)
        }
    }

    /// A view for the only writer of the keys that it reads, which needs no snapshot.
    pub(super) const fn of_writer(lsm: &'a Lsm) -> Self {
        Self {
            lsm,
            snapshot: None,
            reads_disk: true,
        }
    }

    /// A view of the current state that serves only point lookups from memory.
    pub(super) fn cached(lsm: &'a Lsm) -> Self {
        Self {
            reads_disk: false,
            ..Self::new(lsm)
        }
    }
}

impl StateView for LsmView<'_> {
    type Cursor = LsmCursor;

    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, PortError> {
        if !self.reads_disk && !self.lsm.is_cached(key) {
            return Err(PortError::new(PortErrorKind::Other, "not in memory"));
        }
        match &self.snapshot {
            Some(snapshot) => self.lsm.get_at(key, snapshot),
            None => self.lsm.get(key),
        }
        .map_err(|error| from_read(self.lsm, error))
    }

    fn range(&self, from: Bytes, to: Bytes) -> LsmCursor {
        let iter = match &self.snapshot {
            Some(snapshot) => self.lsm.iter(from..to, snapshot),
            None => self.lsm.iter(from..to, &self.lsm.snapshot()),
        };
        LsmCursor(iter, self.lsm.clone())
    }
}

impl Cursor for LsmCursor {
    fn next(&mut self) -> Result<Option<(Bytes, Bytes)>, PortError> {
        self.0.next().map_err(|error| from_read(&self.1, error))
    }

    fn prev(&mut self) -> Result<Option<(Bytes, Bytes)>, PortError> {
        self.0.prev().map_err(|error| from_read(&self.1, error))
    }

    fn key_after_range(&self) -> Option<Bytes> {
        self.0.key_after_range()
    }
}

impl fmt::Debug for LsmCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
