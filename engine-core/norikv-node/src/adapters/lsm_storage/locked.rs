//! Takes a view together with the locks that it has.
//!
//! **Invariant: a read reports every lock of its view that blocks it.** The node decides whether the
//! read waits.

use alloc::vec;
use alloc::vec::Vec;

use norikv_protocol::Holder;
use norikv_types::{GroupId, LogIndex};

use super::Inner;
use super::lsm_view::LsmView;
use crate::PortError;
use crate::ports::QueryResult;
use crate::response::{Position, WorkResult};
use crate::state_machine::{Claim, Covered, LockTable, StateView as _};

impl Inner {
    /// Answers by `read` from one view of `groups`, which are ascending.
    pub(super) fn read_with_locks<T: Into<WorkResult>>(
        &self,
        groups: &[GroupId],
        covered: Covered<'_>,
        read: &dyn Fn(&LsmView<'_>) -> Result<T, PortError>,
    ) -> Result<QueryResult, PortError> {
        let (view, holders, _) = self.view_with_locks(groups, covered, false)?;
        let response = read(&view)?.into();
        Ok(QueryResult::new(response, holders))
    }

    /// Like [`Self::read_with_locks`], if neither the keys nor the locks need the disk.
    pub(super) fn read_in_memory<T: Into<WorkResult>>(
        &self,
        group: GroupId,
        covered: Covered<'_>,
        read: impl FnOnce(&LsmView<'_>) -> Result<T, PortError>,
    ) -> Option<QueryResult> {
        self.replica(group).check_usable(group).ok()?;
        let table = self.replica(group).locks.lock();
        let claims = table.is_loaded().then(|| table.claims(covered))?;
        let groups = [group];
        let view = self.view(&groups).cached();
        drop(table);
        let mut holders = Vec::new();
        add_holders(&view, group, claims, false, &mut holders).ok()?;
        let response = read(&view).ok()?.into();
        Some(QueryResult::new(response, holders))
    }

    /// See [`Query::Position`](crate::ports::Query::Position).
    pub(super) fn position(&self, group: GroupId, prefix: &[u8]) -> Result<QueryResult, PortError> {
        let covered = Covered::Range(prefix, None);
        let groups = [group];
        let (view, holders, last_lock) = self.view_with_locks(&groups, covered, true)?;
        let record = view.group(group)?.record;
        let response = WorkResult::Position(Position {
            index: record.applied.index,
            time: record.timestamp,
            last_lock,
            is_locked: !holders.is_empty(),
        });
        Ok(QueryResult::new(response, holders))
    }

    /// Reads the table of `group` again. If that fails, the next apply or read meets the error itself.
    pub(super) fn reload_locks(&self, group: GroupId) {
        let replica = self.replica(group);
        let applied = replica.positions.lock().last().applied.index;
        let loaded = LockTable::load(&LsmView::of_writer(&self.lsm), group, applied);
        *replica.locks.lock() = loaded.unwrap_or_default();
    }

    /// A view, the locks that block a read of it, and [`LockTable::last_lock`] of the last group.
    pub(super) fn view_with_locks<'a>(
        &'a self,
        groups: &'a [GroupId],
        covered: Covered<'_>,
        waits_for_read_locks: bool,
    ) -> Result<(LsmView<'a>, Vec<Holder>, LogIndex), PortError> {
        let (mut holders, mut last_lock) = (Vec::new(), LogIndex(0));
        let claims_in = |table: &LockTable| (table.claims(covered), table.last_lock());
        let view = self.view_with_tables(groups, claims_in, |view, group, (claims, last)| {
            last_lock = last;
            add_holders(view, group, claims, waits_for_read_locks, &mut holders)
        })?;
        Ok((view, holders, last_lock))
    }

    /// One view, and for each of `checks` the locks that block a read of its keys.
    pub(super) fn view_with_locks_of_each<'a>(
        &'a self,
        groups: &'a [GroupId],
        checks: &[Covered<'_>],
    ) -> Result<(LsmView<'a>, Vec<Vec<Holder>>), PortError> {
        let mut holders = vec![Vec::new(); checks.len()];
        let claims_in = |table: &LockTable| {
            let claims = checks.iter().map(|covered| table.claims(*covered));
            Vec::from_iter(claims.enumerate().filter(|(_, claims)| !claims.is_empty()))
        };
        let view = self.view_with_tables(groups, claims_in, |view, group, claims| {
            claims.into_iter().try_for_each(|(position, claims)| {
                add_holders(view, group, claims, false, &mut holders[position])
            })
        })?;
        Ok((view, holders))
    }

    /// Takes a view, and lets `read` see each group's lock table as of that view. `visit` gets the results
    /// once the tables are released, so it may use the disk.
    fn view_with_tables<'a, T>(
        &'a self,
        groups: &'a [GroupId],
        read: impl Fn(&LockTable) -> T,
        mut visit: impl FnMut(&LsmView<'_>, GroupId, T) -> Result<(), PortError>,
    ) -> Result<LsmView<'a>, PortError> {
        for &group in groups {
            self.replica(group).check_usable(group)?;
        }
        // The first group stands apart, so that a get allocates nothing.
        let mut tables = groups.iter().map(|group| self.replica(*group).locks.lock());
        let first = tables.next();
        let others = Vec::from_iter(tables);
        let view = self.view(groups);
        let tables = first.into_iter().chain(others);
        let mut known = tables.map(|table| table.is_loaded().then(|| read(&table)));
        let first = known.next();
        let others = Vec::from_iter(known);
        for (&group, known) in groups.iter().zip(first.into_iter().chain(others)) {
            let found = if let Some(known) = known {
                known
            } else {
                let applied = view.group(group)?.record.applied.index;
                read(&LockTable::load(&view, group, applied)?)
            };
            visit(&view, group, found)?;
        }
        Ok(view)
    }
}

fn add_holders(
    view: &LsmView<'_>,
    group: GroupId,
    claims: Vec<Claim>,
    waits_for_read_locks: bool,
    holders: &mut Vec<Holder>,
) -> Result<(), PortError> {
    if !claims.is_empty() {
        let record = view.group(group)?.record;
        let holder = |claim: Claim| claim.holder(group, record, waits_for_read_locks);
        holders.extend(claims.into_iter().filter_map(holder));
    }
    Ok(())
}
