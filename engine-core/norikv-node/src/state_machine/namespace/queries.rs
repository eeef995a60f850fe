//! Runs lookups, each from one view. A client's read may take several [steps](super::meter).

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::mem;
use core::task::Poll;

use bytes::Bytes;
use norikv_protocol::Response;
use norikv_protocol::namespace::{
    LeaseId, Name, Read, Rejection, Reply, Response as NamespaceResponse, Status,
};
use norikv_types::{GroupId, Threshold, WallMs};

use super::counts::{KnownCounts, List, is_page};
use super::head::{Head, State, after};
use super::layout::{Layout, Table};
use super::range::{Extent, RangeProgress};
use super::records::{Record as _, Timer};
use super::store::{Abort, Budget, Store};
use super::txn::TxnProgress;
use super::{Namespace, respond};
use crate::PortError;
use crate::command::LeaseTimer;
use crate::ports::namespace::{Findings, Lookup, NamespaceQuery, Survey};
use crate::response;
use crate::state_machine::changes::Changes;
use crate::state_machine::keys::discards_key;
use crate::state_machine::records::{Discards, GroupRecord, corrupt, decode_discards};
use crate::state_machine::view::{Cursor as _, StateView};

/// What the steps of a lookup pass on to each other.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// The records that the last step of a client's read has taken from the storage.
    pub(crate) step_records: u64,
    /// Both are `None` in the first step.
    group: Option<GroupRecord>,
    budget: Option<Budget>,
    /// A read uses one of these.
    range: RangeProgress,
    txn: TxnProgress,
    leases: Vec<(LeaseId, u64)>,
    lease_keys: Vec<Bytes>,
}

/// Runs one step of a [`Query::Namespace`](crate::ports::Query::Namespace). If it is pending, call it again with the
/// same `progress`, and a view of the same state.
///
/// # Errors
/// Those of the view, and `Corrupt` if a record is missing or malformed.
pub(crate) fn query<V: StateView>(
    view: &V,
    group: GroupId,
    query: &NamespaceQuery,
    counts: &KnownCounts,
    progress: &mut Progress,
) -> Result<Poll<response::WorkResult>, PortError> {
    let record = match progress.group {
        Some(record) => record,
        None => view.group(group)?.record,
    };
    let no_changes = &mut Changes::default();
    let load = |name: &Name, changes| {
        let store = Store::new(view, changes, Layout::new(group, name));
        Namespace::load(store, record.applied.index, query.now.max(record.timestamp))
    };
    let findings = match &query.lookup {
        Lookup::Client(name, read) => {
            let mut namespace = load(name, no_changes)?;
            let mut list = None;
            if let Read::Range { range, .. } = read
                && is_page(range)
            {
                let list = list.insert(List {
                    group,
                    discards: discards_of(view, group)?.done,
                    name: name.clone(),
                    id: namespace.head.id,
                    revision: range.revision.unwrap_or_else(|| namespace.revision()),
                    end: range.keys.end(),
                });
                if progress.group.is_none() {
                    progress.range.known = counts.find(list, range.keys.start());
                }
            }
            let result = namespace.step(read, progress);
            if let (Some(list), Ok(Reply::Page(page))) = (list, &result) {
                counts.note(list, page);
            }
            let result = match result {
                Ok(Reply::Status(mut status)) => {
                    status.applied = record.applied;
                    Ok(Reply::Status(status))
                }
                Ok(reply) => Ok(reply),
                Err(Abort::Rejected(rejection)) => Err(rejection),
                Err(Abort::Storage(error)) => return Err(error),
                Err(Abort::Paused) => {
                    progress.group = Some(record);
                    return Ok(Poll::Pending);
                }
            };
            let response = respond(&namespace.head, record.applied.term, result);
            return Ok(Poll::Ready(Response::Namespace(Box::new(response)).into()));
        }
        Lookup::List | Lookup::ListWithDiscarded => {
            let has_discarded = query.lookup == Lookup::ListWithDiscarded;
            let heads = all_heads(view, group)?.into_iter();
            let listed = heads.filter_map(|(name, mut head)| {
                if head.state == State::Absent {
                    let is_listed = has_discarded && head.is_discarded();
                    return is_listed.then(|| (name, 0, Status::default()));
                }
                head.enter_era_of(record.applied.index);
                Some((name, head.public_revision(), head.status()))
            });
            let response = NamespaceResponse::new(0, Ok(Reply::Namespaces(listed.collect())));
            return Ok(Poll::Ready(Response::Namespace(Box::new(response)).into()));
        }
        Lookup::Discover => {
            let mut heads = all_heads(view, group)?;
            heads.retain_mut(|(_, head)| {
                head.enter_era_of(record.applied.index);
                head.state == State::Open && (head.leases > 0 || head.maintenance_at().is_some())
            });
            Findings::Discovered(heads.into_iter().map(|(name, _)| name).collect())
        }
        Lookup::Outdated => Findings::Outdated(first_outdated(view, group)?),
        Lookup::Survey { name, from, until } => {
            let mut survey = load(name, no_changes)?.survey(view, *from, *until)?;
            survey.replicated_time = record.timestamp;
            Findings::Survey(survey)
        }
        Lookup::PlanSweep(name) => load(name, no_changes)?.plan_sweep()?,
    };
    Ok(Poll::Ready(response::WorkResult::Findings(Box::new(
        findings,
    ))))
}

/// The first namespace that needs a `Refresh`, with the number of the rebuild for it.
fn first_outdated<V: StateView>(
    view: &V,
    group: GroupId,
) -> Result<Option<(Name, u64)>, PortError> {
    let discards = discards_of(view, group)?;
    let last_rebuild = discards.done / Discards::REBUILD_STEP;
    Ok(all_heads(view, group)?
        .into_iter()
        .find_map(|(name, head)| {
            // A namespace that was created later has only ever had one copy.
            let rebuild = if head.id < discards.resumed_at {
                last_rebuild
            } else {
                0
            };
            (head.upgraded.is_none() || head.is_before_rebuild(rebuild)).then_some((name, rebuild))
        }))
}

fn discards_of<V: StateView>(view: &V, group: GroupId) -> Result<Discards, PortError> {
    let key = discards_key(group);
    let discards = view.get(&key)?.map(|stored| decode_discards(&key, &stored));
    Ok(discards.transpose()?.unwrap_or_default())
}

/// The namespaces of a group, ascending.
pub(crate) fn names<V: StateView>(view: &V, group: GroupId) -> Result<Vec<Name>, PortError> {
    let heads = all_heads(view, group)?.into_iter();
    let present = heads.filter(|(_, head)| head.state != State::Absent);
    Ok(present.map(|(name, _)| name).collect())
}

/// The stored heads of a group, by ascending name.
pub(super) fn all_heads<V: StateView>(
    view: &V,
    group: GroupId,
) -> Result<Vec<(Name, Head)>, PortError> {
    let range = Layout::heads(group);
    let (mut cursor, mut heads) = (view.range(range.start, range.end), Vec::new());
    while let Some((key, stored)) = cursor.next()? {
        let name = Layout::name_in(group, &key).ok_or_else(|| corrupt(&key, &stored))?;
        heads.push((name, Head::decode(&key, &stored)?));
    }
    Ok(heads)
}

impl<V: StateView> Namespace<'_, V> {
    fn step(&mut self, read: &Read, progress: &mut Progress) -> Result<Reply, Abort> {
        match (progress.budget.take(), read) {
            (Some(left), _) => self.store.budget = left,
            (None, Read::Txn(_)) => self.store.budget = Budget::of_txn(),
            (None, _) => {}
        }
        // A point read is short, and may run on the node's thread.
        self.store.meter.may_pause = !read.is_point();
        let result = self.read(read, progress);
        progress.budget = Some(mem::take(&mut self.store.budget));
        progress.step_records = self.store.meter.records();
        result
    }

    fn read(&mut self, read: &Read, progress: &mut Progress) -> Result<Reply, Abort> {
        if matches!(read, Read::Status) && self.head.state != State::Absent {
            return Ok(Reply::Status(self.head.status()));
        }
        self.head.check_open()?;
        match read {
            Read::Range { range, page_bytes } => {
                let extent = Extent::FirstPage(*page_bytes);
                (self.read_range(range, extent, &mut progress.range)).map(Reply::Page)
            }
            Read::NextPage { range, page_bytes } => {
                let extent = Extent::NextPage(*page_bytes);
                (self.read_range(range, extent, &mut progress.range)).map(Reply::Page)
            }
            Read::Txn(txn) if !txn.writes() => self.run_txn(txn, &mut progress.txn),
            // The size of its page bounds it, so a feed never waits for a later step.
            Read::Changes(changes) => self.read_changes(changes),
            Read::Lease { lease, lists_keys } => {
                self.read_lease(*lease, *lists_keys, &mut progress.lease_keys)
            }
            Read::Leases => {
                let leases = self.list_leases(&mut progress.leases)?.into_iter();
                Ok(Reply::Leases(leases.map(|(id, _)| id).collect()))
            }
            Read::Inventory => Ok(Reply::Inventory {
                leases: self.list_leases(&mut progress.leases)?,
                status: Box::new(self.head.status()),
            }),
            Read::Txn(_) => Err(Rejection::Invalid.into()),
            Read::Status => unreachable!("an open namespace has returned its status above"),
        }
    }

    fn survey(&self, view: &V, from: LeaseTimer, until: WallMs) -> Result<Survey, PortError> {
        let mut survey = Survey {
            maintenance_at: self.head.maintenance_at(),
            ..Survey::default()
        };
        if self.head.state != State::Open || self.head.leases == 0 {
            return Ok(survey);
        }
        // Each renewal leaves a tombstone among the timers. So the scan stops at `until`, and does not look
        // for the next live one.
        let layout = &self.store.layout;
        let end = layout.timer(LeaseTimer::first_at(after(until, 1)));
        let mut cursor = view.range(layout.timer(from).min(end.clone()), end);
        while let Some((key, stored)) = cursor.next()? {
            let timer = layout
                .timer_in(&key)
                .ok_or_else(|| corrupt(&key, &stored))?;
            if survey.due.len() as u64 == u64::from(SURVEYED_TIMERS.get()) {
                survey.next_deadline = Some(timer.deadline);
                return Ok(survey);
            }
            survey
                .due
                .push((timer, Timer::decode(&key, &stored)?.ttl * 1_000));
        }
        // This is only a lower bound, and may be no timer's key: it is the start of a hole if one comes first.
        let next = cursor
            .key_after_range()
            .filter(|key| *key < layout.table(Table::Timers).end);
        let deadline = |key: Bytes| layout.timer_in(&key).map(|timer| timer.deadline);
        survey.next_deadline = next.map(|key| deadline(key).unwrap_or_else(|| after(until, 1)));
        Ok(survey)
    }
}

const SURVEYED_TIMERS: Threshold<u32> =
    Threshold::new("node_surveyed_timers", LeaseTimer::PER_ENTRY_MAX);
