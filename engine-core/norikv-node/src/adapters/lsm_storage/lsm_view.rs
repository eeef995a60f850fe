//! The LSM at one point in time, as the state machine sees it.

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::OnceCell;
use core::fmt;
use core::ops::Range;

use bytes::Bytes;
use nori_lsm::{Iter, Lsm, Salvage, Snapshot};
use norikv_types::GroupId;

use crate::group_map::position_of;
use crate::ports::repair::intersect;
use crate::state_machine::{Cursor, GroupState, StateView, stored_record};
use crate::{PortError, PortErrorKind};

use super::errors::{from_lsm, from_read};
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
    /// That of the snapshot, once a cursor has needed it.
    salvage: OnceCell<Option<Arc<Salvage>>>,
}

/// A cursor over a range of a snapshot.
pub(super) struct LsmCursor {
    iter: Iter,
    lsm: Lsm,
    /// With known corruption, `iter` skips the unreadable blocks. So only a step into a hole fails, and not
    /// one that merely comes close to it.
    holes: Option<Box<HoleCheck>>,
}

struct HoleCheck {
    salvage: Arc<Salvage>,
    range: Range<Bytes>,
}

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

    /// The store as of `snapshot`, in which `groups` have these `states`.
    pub(super) fn with_states(
        lsm: &'a Lsm,
        snapshot: Snapshot,
        groups: &'a [GroupId],
        mut states: impl Iterator<Item = GroupState>,
    ) -> Self {
        Self {
            groups,
            states: (states.next(), states.map(Some).collect()),
            ..Self::at(lsm, snapshot)
        }
    }

    /// The store as it is now, for a reader that needs no group's state.
    pub(super) fn new(lsm: &'a Lsm) -> Self {
        Self::at(lsm, lsm.snapshot())
    }

    /// The store as of `snapshot`, for a reader that needs no group's state.
    pub(super) fn at(lsm: &'a Lsm, snapshot: Snapshot) -> Self {
        Self {
            snapshot: Some(snapshot),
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
            salvage: OnceCell::new(),
        }
    }

    /// Makes the view serve only point lookups from memory.
    pub(super) const fn cached(mut self) -> Self {
        self.reads_disk = false;
        self
    }

    pub(super) fn into_snapshot(self) -> Snapshot {
        self.snapshot.expect("a writer's view is never kept")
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
        let salvage_of = |snapshot| self.lsm.salvage(snapshot).map(Arc::new);
        let newest;
        let (snapshot, salvage) = match &self.snapshot {
            Some(snapshot) => (
                snapshot,
                self.salvage.get_or_init(|| salvage_of(snapshot)).clone(),
            ),
            None => {
                newest = self.lsm.snapshot();
                (&newest, salvage_of(&newest))
            }
        };
        let range = from..to;
        let holes = salvage.map(|salvage| {
            Box::new(HoleCheck {
                salvage,
                range: range.clone(),
            })
        });
        let snapshot = holes
            .as_ref()
            .map_or(snapshot, |holes| &holes.salvage.readable);
        LsmCursor {
            iter: self.lsm.iter(range, snapshot),
            lsm: self.lsm.clone(),
            holes,
        }
    }

    fn group(&self, group: GroupId) -> Result<GroupState, PortError> {
        let state = match position_of(self.groups, group, |group| *group) {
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
        let record = self
            .iter
            .next()
            .map_err(|error| from_read(&self.lsm, error))?;
        if let Some(holes) = &self.holes {
            holes.check(|hole| record.as_ref().is_none_or(|(key, _)| *key >= hole.start))?;
        }
        Ok(record)
    }

    fn prev(&mut self) -> Result<Option<(Bytes, Bytes)>, PortError> {
        let record = self
            .iter
            .prev()
            .map_err(|error| from_read(&self.lsm, error))?;
        if let Some(holes) = &self.holes {
            holes.check(|hole| record.as_ref().is_none_or(|(key, _)| *key < hole.end))?;
        }
        Ok(record)
    }

    fn key_after_range(&self) -> Option<Bytes> {
        // The caller skips up to this key, and must not skip a hole.
        let hole = self
            .holes
            .as_deref()
            .and_then(|HoleCheck { salvage, range }| {
                let next = salvage
                    .holes
                    .iter()
                    .find(|hole| hole.range.end > range.end)?;
                Some(next.range.start.clone().max(range.end.clone()))
            });
        self.iter.key_after_range().into_iter().chain(hole).min()
    }
}

impl HoleCheck {
    fn check(&self, is_reached: impl Fn(&Range<Bytes>) -> bool) -> Result<(), PortError> {
        #[cfg(feature = "mutants")]
        if super::mutants::reads_hole_as_empty() {
            return Ok(());
        }
        let reached =
            self.salvage.holes.iter().find(|hole| {
                is_reached(&hole.range) && intersect(&hole.range, &self.range).is_some()
            });
        reached.map_or(Ok(()), |hole| Err(from_lsm(hole.error.clone())))
    }
}

impl fmt::Debug for LsmCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.iter.fmt(f)
    }
}
