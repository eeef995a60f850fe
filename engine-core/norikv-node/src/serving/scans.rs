//! Scans by scatter-gather: asks for pages of all groups, and merges them into one.
//!
//! The groups that one node serves are read together, so that it reads only the values that its
//! page needs. A scan sorts its groups by the node that serves them:
//!
//! | served by | the scan |
//! |---|---|
//! | a local replica | confirms them all in a [round of terms](super::term_rounds), then reads them from one view |
//! | this node as their leader | confirms each group as for any read, then reads them from one view |
//! | another node | sends it one request, which becomes a scan of these groups there |
//! | an unknown node | asks for a page of each group, like any request |
//!
//! If the round fails, the scan sorts these groups by their leaders. If the view fails, it takes the
//! last way, which is always right.
//!
//! **Invariant: each group's keys, values and position come from one view**, which has all that was
//! applied when the group was confirmed. So all changes that the page does not show come after its
//! cursor.

mod merge;
mod scatter;

use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

use norikv_protocol::{Answer, Consistency, Failure, Page, Scan};
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono};

use self::merge::{lower, merge, size};
pub(crate) use self::scatter::Routes;
use super::limits::{PARTS_PER_PAGE, group_of_prefix, share_bytes};
use super::requests::{NewRequest, PendingRequest, Requests};
use crate::RequestId;
use crate::base::context::Context;
use crate::base::context::metrics::CallKind;
use crate::base::ids::{PendingId, ScanId};
use crate::replicas::LocalReplicas;
use crate::wire::{GroupsScan, Work};

/// The scans in progress.
#[derive(Debug, Default)]
pub(crate) struct Scans {
    next: u64,
    by_id: BTreeMap<ScanId, ScatterGather>,
}

/// What a scan needs from the other parts.
#[derive(Debug)]
#[must_use]
pub(crate) enum ScanEffect {
    Start(Vec<NewRequest>),
    /// A peer's scan has ended: finish its request.
    Finish(PendingId, Result<Answer, Failure>),
}

/// A scan that waits for its groups.
#[derive(Debug)]
struct ScatterGather {
    id: ScanId,
    client: ScanClient,
    query: GroupsScan,
    deadline: Mono,
    bytes_max: u64,
    /// The number of local groups that wait for their confirmation.
    unconfirmed: usize,
    /// The local groups that are confirmed, each with the index that it had applied then.
    confirmed: Vec<(GroupId, LogIndex)>,
    /// The number of groups that no page in `parts` covers.
    missing: usize,
    parts: Vec<Page>,
    /// The bytes of the items in `parts`.
    bytes: u64,
}

/// The receiver of a scan's page.
#[derive(Debug)]
enum ScanClient {
    Host {
        request: RequestId,
        started: Mono,
        /// The cursor of the previous page.
        cursor: Vec<(GroupId, LogIndex)>,
        /// Whether every member serves requests for several groups.
        is_batched: bool,
    },
    /// A request for several groups, usually another node's.
    Peer(PendingId),
}

impl Scans {
    /// Registers a client's scan in a cluster of this `version`. Returns its requests.
    pub(crate) fn start(
        &mut self,
        cx: &Context,
        routes: Routes<'_>,
        version: u16,
        (request, call, deadline): (RequestId, Scan, Mono),
    ) -> Vec<NewRequest> {
        // Older members know neither requests for several groups nor unknown positions.
        let is_batched = version >= BATCHED_VERSION_MIN;
        let query = GroupsScan {
            groups: match group_of_prefix(cx, &call.prefix).filter(|_| is_batched) {
                Some(group) => vec![group],
                None => cx.data_groups().collect(),
            },
            prefix: call.prefix,
            listing: call.listing,
            after: call.after,
            limit: call.limit.min(cx.config.limits.scan_items_max),
            consistency: call.consistency,
        };
        let client = ScanClient::Host {
            request,
            started: cx.now,
            cursor: call.cursor,
            is_batched,
        };
        let bytes_max = u64::from(cx.config.limits.scan_bytes_max) * u64::from(PARTS_PER_PAGE);
        let scan = self.insert(client, query, deadline, bytes_max);
        scan.scatter(cx, routes)
    }

    /// Registers the scan that a request for several groups asks for. Returns its requests.
    pub(crate) fn start_for_peer(
        &mut self,
        cx: &Context,
        routes: Routes<'_>,
        requests: &Requests,
        id: PendingId,
    ) -> Vec<NewRequest> {
        let Some(
            pending @ PendingRequest {
                work: Work::ScanGroups(query),
                ..
            },
        ) = requests.table().get(id)
        else {
            return Vec::new();
        };
        let (count, limits) = (query.groups.len(), &cx.config.limits);
        let bytes_max = share_bytes(limits.scan_bytes_max, count, cx.router.groups());
        let (client, query) = (ScanClient::Peer(id), GroupsScan::clone(query));
        let scan = self.insert(client, query, pending.deadline, bytes_max.into());
        scan.scatter(cx, routes)
    }

    /// Takes the result of one of a scan's requests.
    pub(crate) fn advance(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        id: ScanId,
        request: &PendingRequest,
        result: Result<Answer, Failure>,
    ) -> Option<ScanEffect> {
        match &request.work {
            Work::Confirm(_) => self.handle_confirmed(cx, replicas, (id, &[request.group]), result),
            Work::ConfirmGroups(groups) if result.as_ref().is_err_and(is_elsewhere) => {
                let scan = self.by_id.get_mut(&id)?;
                let requests = scan.ask_leaders(cx, replicas, groups, false);
                Some(ScanEffect::Start(requests))
            }
            Work::ConfirmGroups(groups) => {
                self.handle_confirmed(cx, replicas, (id, groups), result)
            }
            work => self.gather(cx, replicas, (id, work), result),
        }
    }

    /// Notes that local `groups` are confirmed, or are not served here after all. Reads the local
    /// groups after the last one.
    fn handle_confirmed(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        (id, groups): (ScanId, &[GroupId]),
        result: Result<Answer, Failure>,
    ) -> Option<ScanEffect> {
        let is_confirmed = match result {
            Err(failure) if !is_elsewhere(&failure) => {
                return self.end(cx, replicas, id, Err(failure));
            }
            result => result.is_ok(),
        };
        let scan = self.by_id.get_mut(&id)?;
        let mut requests = Vec::new();
        for &group in groups {
            match replicas.get(group).filter(|_| is_confirmed) {
                Some(replica) => scan.confirmed.push((group, replica.applied.index)),
                None => requests.push(scan.ask_one(group)),
            }
        }
        scan.unconfirmed -= groups.len();
        if scan.unconfirmed == 0 && !scan.confirmed.is_empty() {
            scan.confirmed.sort_unstable();
            let groups = scan.confirmed.iter().map(|(group, _)| *group).collect();
            requests.push(scan.ask_several(groups, Work::ReadGroups));
        }
        Some(ScanEffect::Start(requests))
    }

    /// Collects the page that `work` asked for, and ends the scan after the last one. The first
    /// failure fails the scan.
    fn gather(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        (id, work): (ScanId, &Work),
        result: Result<Answer, Failure>,
    ) -> Option<ScanEffect> {
        let scan = self.by_id.get_mut(&id)?;
        if let Work::ReadGroups(local) = work
            && scan.must_read_again(cx, replicas, &result)
        {
            let requests = local.groups.iter().map(|group| scan.ask_one(*group));
            return Some(ScanEffect::Start(requests.collect()));
        }
        let result = match (result, work) {
            (Ok(Answer::Page(page)), Work::ScanGroups(asked) | Work::ReadGroups(asked)) => {
                Ok(scan.add(page, asked.groups.len())?)
            }
            (Ok(Answer::Page(page)), _) => Ok(scan.add(page, 1)?),
            (Ok(_), _) => Err(Failure::refused(
                ErrorKind::Internal,
                "unexpected answer to a scan",
            )),
            (Err(failure), _) => Err(failure),
        };
        self.end(cx, replicas, id, result)
    }

    fn insert(
        &mut self,
        client: ScanClient,
        query: GroupsScan,
        deadline: Mono,
        bytes_max: u64,
    ) -> &mut ScatterGather {
        self.next += 1;
        let id = ScanId(self.next);
        self.by_id.entry(id).or_insert(ScatterGather {
            id,
            client,
            missing: query.groups.len(),
            query,
            deadline,
            bytes_max,
            unconfirmed: 0,
            confirmed: Vec::new(),
            parts: Vec::new(),
            bytes: 0,
        })
    }

    fn end(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        id: ScanId,
        mut result: Result<Page, Failure>,
    ) -> Option<ScanEffect> {
        match self.by_id.remove(&id)?.client {
            ScanClient::Peer(id) => Some(ScanEffect::Finish(id, result.map(Answer::Page))),
            ScanClient::Host {
                request,
                started,
                cursor,
                ..
            } => {
                if let Ok(page) = &mut result {
                    if let [read] = page.cursor[..] {
                        page.cursor = cursor_of_all_groups(cx, replicas, read);
                    }
                    lower(&mut page.cursor, &cursor);
                }
                cx.reply_to_host(request, CallKind::Scan, started, result.map(Answer::Page));
                None
            }
        }
    }
}

impl ScatterGather {
    /// Whether the local groups must be read one by one, after this `result` of reading them
    /// together.
    fn must_read_again(
        &self,
        cx: &Context,
        replicas: &LocalReplicas,
        result: &Result<Answer, Failure>,
    ) -> bool {
        let Ok(Answer::Page(page)) = result else {
            return cx.now < self.deadline;
        };
        // A replica may have been erased since its confirmation.
        let mut positions = self.confirmed.iter().zip(&page.cursor);
        let is_current = page.cursor.len() == self.confirmed.len()
            && positions.all(|(confirmed, read)| confirmed.0 == read.0 && confirmed.1 <= read.1);
        // Only a request for one group advances that group's time, or translates it.
        let expiry = page.items.iter().filter_map(|item| item.expires_at).min();
        let needs_time = |expiry| {
            self.confirmed.iter().any(|&(group, _)| {
                let waits = self.query.consistency != Consistency::StaleOk;
                waits && expiry <= replicas.time_of(cx, group)
                    || !replicas.contains(group)
                    || !replicas.offset_of(cx, group).duration().is_zero()
            })
        };
        !is_current || expiry.is_some_and(needs_time)
    }

    /// Adds the page of `count` groups. Returns the merged page after the last one.
    fn add(&mut self, page: Page, count: usize) -> Option<Page> {
        self.bytes += page.items.iter().map(size).sum::<u64>();
        self.parts.push(page);
        self.missing -= count;
        if self.missing > 0 && self.bytes <= 2 * self.bytes_max {
            return None;
        }
        let (limit, reverse) = (self.query.limit, self.query.listing.reverse);
        let page = merge(self.parts.drain(..), limit, self.bytes_max, reverse);
        if self.missing == 0 {
            return Some(page);
        }
        // Merging early frees the items that cannot be in the page.
        self.bytes = page.items.iter().map(size).sum();
        self.parts.push(page);
        None
    }
}

/// The cursor of a page that has `read` only one group. A watch of a wider prefix must miss no
/// change of the others, so they get the positions of their local replicas, or 0 without one.
fn cursor_of_all_groups(
    cx: &Context,
    replicas: &LocalReplicas,
    read: (GroupId, LogIndex),
) -> Vec<(GroupId, LogIndex)> {
    let position = |group| match replicas.get(group) {
        _ if group == read.0 => read,
        Some(replica) => (group, replica.applied.index),
        None => (group, LogIndex(0)),
    };
    cx.data_groups().map(position).collect()
}

fn is_elsewhere(failure: &Failure) -> bool {
    failure.kind == ErrorKind::NotLeader
}

/// The first cluster version in which every member serves [`Work::ScanGroups`].
const BATCHED_VERSION_MIN: u16 = 3;
