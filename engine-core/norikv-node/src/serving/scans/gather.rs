//! Collects the results of a scan's requests. [The parent module](super) has the states.
//!
//! **Invariant: each group is covered by exactly one partial page.** A fallback replaces the request
//! that has just ended, and so never runs beside it.

use alloc::vec::Vec;

use norikv_protocol::{Consistency, Failure, Page, Response};
use norikv_types::{ErrorKind, GroupId, LogIndex};

use super::merge::merge;
use super::{Routes, ScatterGather, Shares};
use crate::base::context::Context;
use crate::replicas::LocalReplicas;
use crate::response::{WorkResult, page_memory_bytes, unexpected_response};
use crate::serving::requests::PendingRequest;
use crate::wire::Work;

/// The read of several local replicas from one view.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum LocalRead {
    Idle,
    Confirming {
        /// The number of groups without a result.
        outstanding: usize,
        confirmed: Vec<ConfirmedGroup>,
    },
    /// The groups are ascending.
    Reading(Vec<ConfirmedGroup>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ConfirmedGroup {
    group: GroupId,
    /// What the replica had applied when it was confirmed.
    applied: LogIndex,
}

#[must_use]
pub(super) enum Progress {
    Waiting,
    Start(Vec<PendingRequest>),
    Done(Result<Page, Failure>),
}

impl LocalRead {
    pub(super) fn begin(&mut self, group_count: usize) {
        assert_eq!(*self, Self::Idle, "a scan has one local read");
        *self = Self::Confirming {
            outstanding: group_count,
            confirmed: Vec::with_capacity(group_count),
        };
    }
}

impl ScatterGather {
    pub(super) fn gather(
        &mut self,
        cx: &Context,
        routes: Routes<'_>,
        request: &PendingRequest,
        result: Result<WorkResult, Failure>,
    ) -> Progress {
        let replicas = routes.replicas;
        let progress = match (&request.work, result) {
            (Work::Visit(visit), result) => self.handle_pinned_page(cx, routes, visit, result),
            (Work::ListUnlocked(_), Ok(WorkResult::Conflict)) => {
                let message = "a transaction has locked a key in the range";
                Progress::Done(Err(Failure::rejected(ErrorKind::SnapshotLost, message)))
            }
            (Work::ReadGroups(_), result) => self.handle_local_page(cx, replicas, result),
            (_, Err(failure)) => Progress::Done(Err(failure)),
            (Work::ConfirmGroups(groups), Ok(WorkResult::NotServedHere)) => {
                self.local_read = LocalRead::Idle;
                Progress::Start(self.request_by_node(cx, replicas, groups))
            }
            (Work::ConfirmGroups(groups), Ok(response)) => {
                self.handle_confirmation(replicas, groups, &response)
            }
            (Work::Confirm(_), Ok(response)) => {
                self.handle_confirmation(replicas, &[request.group], &response)
            }
            (Work::ScanGroups(query), Ok(response)) => self.add_page(response, query.groups.len()),
            (_, Ok(response)) => self.add_page(response, 1),
        };
        let is_short = |page: &Page| page.more && page.items.len() < self.query.limit as usize;
        match progress {
            Progress::Done(Ok(ref page)) if self.shares == Shares::Exhausted && is_short(page) => {
                let groups = self.query.groups.clone();
                self.shares = Shares::Ample;
                self.missing_groups = groups.len();
                self.held_bytes = 0;
                Progress::Start(self.request_by_node(cx, replicas, &groups))
            }
            Progress::Waiting | Progress::Start(_) | Progress::Done(_) => progress,
        }
    }

    /// Starts the local read of `groups` that need no confirmation.
    pub(super) fn read_at_once(
        &mut self,
        replicas: &LocalReplicas,
        groups: &[GroupId],
    ) -> Vec<PendingRequest> {
        self.local_read.begin(groups.len());
        let Progress::Start(requests) =
            self.handle_confirmation(replicas, groups, &WorkResult::Confirmed)
        else {
            unreachable!("a confirmation only starts requests");
        };
        requests
    }

    /// Starts the local read once every one of its groups has a `response`.
    fn handle_confirmation(
        &mut self,
        replicas: &LocalReplicas,
        groups: &[GroupId],
        response: &WorkResult,
    ) -> Progress {
        let LocalRead::Confirming {
            mut outstanding,
            mut confirmed,
        } = core::mem::replace(&mut self.local_read, LocalRead::Idle)
        else {
            unreachable!("only a local read asks for confirmations");
        };
        let mut requests = Vec::new();
        for &group in groups {
            match (response, replicas.get(group)) {
                (WorkResult::Confirmed, Some(replica)) => confirmed.push(ConfirmedGroup {
                    group,
                    applied: replica.applied.index,
                }),
                // The leadership or the replica has moved away.
                _ => requests.push(self.request_group(group)),
            }
        }
        outstanding -= groups.len();
        if outstanding > 0 {
            self.local_read = LocalRead::Confirming {
                outstanding,
                confirmed,
            };
        } else if !confirmed.is_empty() {
            confirmed.sort_unstable_by_key(|confirmed| confirmed.group);
            let groups = confirmed.iter().map(|confirmed| confirmed.group).collect();
            requests.push(self.request_groups(groups, Work::ReadGroups));
            self.local_read = LocalRead::Reading(confirmed);
        }
        Progress::Start(requests)
    }

    fn handle_local_page(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
        result: Result<WorkResult, Failure>,
    ) -> Progress {
        let LocalRead::Reading(groups) = core::mem::replace(&mut self.local_read, LocalRead::Idle)
        else {
            unreachable!("a local read has one result");
        };
        let falls_back = match &result {
            Ok(WorkResult::Client(Response::Page(page))) => {
                !is_as_new_as(page, &groups)
                    || self.depends_on_group_time(cx, replicas, page, &groups)
            }
            // A request for one group can go to another replica, for example after corruption here.
            Ok(_) | Err(_) => cx.now < self.deadline,
        };
        if falls_back {
            let requests = groups
                .iter()
                .map(|confirmed| self.request_group(confirmed.group));
            return Progress::Start(requests.collect());
        }
        match result {
            Ok(response) => self.add_page(response, groups.len()),
            Err(failure) => Progress::Done(Err(failure)),
        }
    }

    /// Whether the expiry times in a local `page` need a step that only a request for a single group
    /// takes: advancing that group's time, or translating it into the time of day.
    fn depends_on_group_time(
        &self,
        cx: &Context,
        replicas: &LocalReplicas,
        page: &Page,
        groups: &[ConfirmedGroup],
    ) -> bool {
        let Some(first_expiry) = page.items.iter().filter_map(|item| item.expires_at).min() else {
            return false;
        };
        let must_be_fresh = self.query.consistency != Consistency::StaleOk;
        groups.iter().any(|&ConfirmedGroup { group, .. }| {
            let needs_tick = must_be_fresh && first_expiry <= replicas.time_of(cx, group);
            let needs_translation =
                !replicas.contains(group) || !replicas.offset_of(cx, group).duration().is_zero();
            needs_tick || needs_translation
        })
    }

    /// Adds a partial page that covers `group_count` groups.
    pub(super) fn add_page(&mut self, response: WorkResult, group_count: usize) -> Progress {
        let WorkResult::Client(Response::Page(page)) = response else {
            return Progress::Done(Err(unexpected_response("a scan")));
        };
        assert!(
            group_count <= self.missing_groups,
            "each group is read once"
        );
        if self.shares == Shares::Tight && page.items.len() >= self.share_of(group_count) as usize {
            self.shares = Shares::Exhausted;
        }
        self.missing_groups -= group_count;
        self.held_bytes += page_memory_bytes(&page);
        self.peak_bytes = self.peak_bytes.max(self.held_bytes);
        self.partial_pages.push(page);
        if self.missing_groups == 0 {
            assert_eq!(self.local_read, LocalRead::Idle);
            return Progress::Done(Ok(self.merge_pages()));
        }
        if self.held_bytes > 2 * self.bytes_max {
            // Merging early frees the items that cannot be in the final page.
            let merged = self.merge_pages();
            self.held_bytes = page_memory_bytes(&merged);
            self.partial_pages.push(merged);
        }
        Progress::Waiting
    }

    fn merge_pages(&mut self) -> Page {
        let pages = self.partial_pages.drain(..);
        merge(
            pages,
            self.query.limit,
            self.bytes_max,
            self.query.listing.reverse,
        )
    }
}

/// Whether `page` was read at or after each group's confirmation. An applied index goes back only if
/// the replica is erased, which may have happened between the confirmation and the lookup.
fn is_as_new_as(page: &Page, groups: &[ConfirmedGroup]) -> bool {
    page.cursor.len() == groups.len()
        && page
            .cursor
            .iter()
            .zip(groups)
            .all(|(&(group, read_at), confirmed)| {
                group == confirmed.group && read_at >= confirmed.applied
            })
}
