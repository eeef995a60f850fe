//! The LSM at one point in time, as the state machine sees it.

use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use nori_lsm::{Iter, Lsm, Snapshot};
use norikv_types::GroupId;

use crate::state_machine::{Cursor, GroupState, StateView, stored_record};
use crate::{PortError, PortErrorKind};

use super::errors::from_read;
use super::group_states::GroupStates;

/// An LSM and one of its snapshots.
#[derive(Debug)]
pub(super) struct LsmView<'a> {
    lsm: &'a Lsm,
    /// `None`: each read sees the newest state.
    snapshot: Option<Snapshot>,
    /// Whether `get` may read the disk. If not, it fails instead.
    reads_disk: bool,
    /// The groups whose state it knows, ascending.
    groups: &'a [GroupId],
    /// Their states; `None` stands for the stored record. The first stands apart, so that a get
    /// allocates nothing.
    states: (Option<GroupState>, Vec<Option<GroupState>>),
}

/// A cursor over a range of a snapshot.
pub(super) struct LsmCursor(Iter, Lsm);

impl<'a> LsmView<'a> {
    /// The store as it is now, with the states of `groups`, which ascend.
    pub(super) fn of_groups(lsm: &'a Lsm, all: &GroupStates, groups: &'a [GroupId]) -> Self {
        let (mut first, mut others) = (None, Vec::with_capacity(groups.len().saturating_sub(1)));
        let snapshot = all.snapshot(lsm, groups, |state| match first {
            None => first = Some(state),
            Some(_) => others.push(state),
        });
        Self {
            snapshot: Some(snapshot),
            groups,
            states: (first.flatten(), others),
            ..Self::of_writer(lsm)
        }
    }

    /// The store as it is now, for a reader that needs no group's state.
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
            groups: &[],
            states: (None, Vec::new()),
        }
    }

    /// Makes the view serve only point lookups from memory.
    pub(super) const fn cached(mut self) -> Self {
        self.reads_disk = false;
        self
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

    fn group(&self, group: GroupId) -> Result<GroupState, PortError> {
        let state = match self.groups.binary_search(&group) {
            Ok(0) => self.states.0,
            Ok(nth) => self.states.1[nth - 1],
            Err(_) => unreachable!("the view was not taken for {group}"),
        };
        if let Some(state) = state {
            return Ok(state);
        }
        let (record, is_indexed) = (stored_record(self, group)?, false);
        Ok(GroupState { record, is_indexed })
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
