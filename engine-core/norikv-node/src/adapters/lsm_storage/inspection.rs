//! Serves the queries of [consistent reads](crate::reads).
//!
//! **Invariant: a check that passes has seen every lock of its view, and every event up to that view.**

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;

use nori_lsm::Snapshot;
use norikv_placement::shard_of;
use norikv_protocol::{Holder, Page};
use norikv_types::{GroupId, LogIndex};

use super::Inner;
use super::lsm_view::LsmView;
#[cfg(feature = "mutants")]
use super::mutants;
use super::query::response_of;
use crate::ports::inspection::{
    Check, GroupTime, GroupView, Inspected, KeySet, Pinned, PinnedView, find,
};
use crate::ports::{Inspection, PinnedQuery, QueryResult};
use crate::response::WorkResult;
use crate::state_machine::{self, Covered, GroupState, ScanQuery, StateView as _};
use crate::{PortError, PortErrorKind};

/// A view that outlives its query. It has copies of its groups' states, so their replicas may move away.
#[derive(Debug)]
struct KeptView {
    snapshot: Snapshot,
    /// Ascending.
    states: Vec<(GroupId, GroupState)>,
}

impl Pinned for KeptView {
    fn retained_bytes(&self) -> u64 {
        self.snapshot.retained_bytes()
    }
}

impl Inner {
    /// Fails rather than wait for an apply, unless it `may_wait`.
    pub(super) fn inspect(
        &self,
        inspection: &Inspection,
        may_wait: bool,
    ) -> Result<QueryResult, PortError> {
        let mut groups = inspection.groups.clone();
        groups.retain(|group| self.replica(*group).check_usable(*group).is_ok());
        let mut inspected = Inspected::default();
        let mut first_holders = Vec::new();
        // A view locks the table of every group, so several checks share one.
        let firsts = (0..).step_by(CHECKS_PER_VIEW);
        for (first, checks) in firsts.zip(inspection.checks.chunks(CHECKS_PER_VIEW)) {
            let covered = Vec::from_iter(checks.iter().map(|check| match &check.keys {
                KeySet::Range(bounds) => Covered::Range(&[], Some(bounds)),
                KeySet::Keys(keys) => Covered::Keys(keys),
            }));
            let (view, mut holders) = self.view_with_locks_of_each(&groups, &covered)?;
            for ((position, check), holders) in (first..).zip(checks).zip(&holders) {
                let is_locked = !holders.is_empty();
                #[cfg(feature = "mutants")]
                let is_locked = is_locked && !mutants::validation_ignores_locks();
                if is_locked || self.has_changed(&view, &groups, check, may_wait)? {
                    inspected.conflicts.push(position);
                }
            }
            if first == 0 {
                first_holders = holders.swap_remove(0);
                describe(view, &groups, &first_holders, inspection, &mut inspected)?;
            }
        }
        let result = WorkResult::Inspected(inspected.into());
        Ok(QueryResult::new(result, first_holders))
    }

    /// Whether an inspection needs no disk, and little time.
    pub(super) fn is_quick(&self, inspection: &Inspection) -> bool {
        if inspection.checks.len() > QUICK_CHECKS_MAX {
            return false;
        }
        let mut steps = 0;
        for &group in &inspection.groups {
            let replica = self.replica(group);
            if !replica.locks.lock().is_loaded() {
                return false;
            }
            let applied = replica.positions.lock().last().applied.index;
            for check in &inspection.checks {
                steps +=
                    since_of(check, group).map_or(0, |since| applied.0.saturating_sub(since.0));
            }
        }
        let is_of_range = |check: &Check| matches!(check.keys, KeySet::Range(_));
        inspection.timers_until.is_empty()
            && inspection.checks.iter().all(is_of_range)
            && steps <= QUICK_ENTRIES_MAX
    }

    pub(super) fn scan_pinned(&self, query: &PinnedQuery) -> Result<QueryResult, PortError> {
        let kept: &dyn Any = &*query.view.0;
        let kept: &KeptView = kept.downcast_ref().expect("this storage made the view");
        let groups = Vec::from_iter(query.groups.iter().map(|clock| clock.group));
        let states = query.groups.iter().map(|clock| {
            let state = find(&kept.states, clock.group, |(group, _)| *group);
            let (_, mut state) = *state.expect("a pin lists only the groups of its view");
            state.record.timestamp = state.record.timestamp.max(clock.time);
            state
        });
        let view = LsmView::with_states(&self.lsm, kept.snapshot.clone(), &groups, states);
        let scan = ScanQuery {
            prefix: &query.prefix,
            listing: &query.listing,
            after: query.after.as_deref(),
            limit: query.limit,
            bytes_max: query.bytes_max,
        };
        let group_of = |key: &[u8]| self.placement.group_of(shard_of(key));
        let mut page: Page = if query.keys.is_empty() {
            let groups = groups.iter().map(|group| (*group, self.shards(*group)));
            state_machine::scan(&view, groups, &scan)?
        } else {
            let keys = query.keys.iter().map(|key| (group_of(key), key));
            state_machine::scan_keys(&view, &groups, keys, &scan)?
        };
        for item in &mut page.items {
            if let Some(expires_at) = &mut item.expires_at
                && let Some(clock) = find(&query.groups, group_of(&item.key), |clock| clock.group)
            {
                *expires_at = clock.time_of_day(*expires_at);
            }
        }
        Ok(response_of(page).into())
    }

    /// Whether the keys of `check` may have been written between its indexes and `view`.
    fn has_changed(
        &self,
        view: &LsmView<'_>,
        groups: &[GroupId],
        check: &Check,
        may_wait: bool,
    ) -> Result<bool, PortError> {
        for &group in groups {
            let applied = view.group(group)?.record.applied.index;
            let Some(since) = since_of(check, group).filter(|since| *since != applied) else {
                continue;
            };
            // An apply drops its released locks before it adds its events, and holds this mutex throughout.
            if self
                .histories
                .read(group, |history| history.end() < applied)
            {
                if !may_wait {
                    return Err(PortError::new(
                        PortErrorKind::Other,
                        "an apply is under way",
                    ));
                }
                drop(self.replica(group).index.state.lock());
            }
            let is_unchanged = self.histories.read(group, |history| {
                history.end() >= applied && history.is_unchanged(&check.keys, since, applied)
            });
            if applied < since || !is_unchanged {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn describe(
    view: LsmView<'_>,
    groups: &[GroupId],
    holders: &[Holder],
    inspection: &Inspection,
    inspected: &mut Inspected,
) -> Result<(), PortError> {
    let mut states = Vec::new();
    for &group in groups {
        let state = view.group(group)?;
        let (time, offset_ms) = (state.record.timestamp, 0);
        inspected.views.push(GroupView {
            clock: GroupTime {
                group,
                time,
                offset_ms,
            },
            applied: state.record.applied,
            is_locked: find(holders, group, |holder| holder.group).is_some(),
        });
        if let Some((_, until)) = find(&inspection.timers_until, group, |(group, _)| *group)
            // Unreadable timers must not stop the reads of sound values.
            && state_machine::has_timer_between(&view, group, time, *until).unwrap_or(false)
        {
            inspected.overdue.push(group);
        }
        states.extend(inspection.pins.then_some((group, state)));
    }
    if inspection.pins {
        let snapshot = view.into_snapshot();
        inspected.pinned = Some(PinnedView(Arc::new(KeptView { snapshot, states })));
    }
    Ok(())
}

fn since_of(check: &Check, group: GroupId) -> Option<LogIndex> {
    find(&check.since, group, |(group, _)| *group).map(|(_, since)| *since)
}

/// Bounds how long applies wait for their lock tables, and the memory of the locks that are found.
const CHECKS_PER_VIEW: usize = 16;
/// More would delay the node's thread.
const QUICK_CHECKS_MAX: usize = 16;
const QUICK_ENTRIES_MAX: u64 = 1_024;
