//! Scans by scatter-gather: asks for pages of all groups, and merges them into one.
//!
//! The groups that one node serves are read together, so that it reads only the values that its
//! page needs. A scan sorts its groups by the node that serves them:
//!
//! | served by | the scan |
//! |---|---|
//! | this node | confirms each group as for any read, then reads them all from one view |
//! | another node | sends it one request, which becomes a scan of these groups there |
//! | an unknown node | asks for a page of each group, like any request |
//!
//! If the first way fails for a group, the scan takes the last one, which is always right.
//!
//! **Invariant: each group's keys, values and position come from one view**, which has all that was
//! applied when the group was confirmed. So all changes that the page does not show come after its
//! cursor.

mod merge;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

use norikv_protocol::{Answer, Consistency, Failure, Page, Scan};
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono, NodeId};

use self::merge::{lower, merge, share, size};
use super::context::Context;
use super::context::metrics::CallKind;
use super::ids::{PendingId, ScanId};
use super::limits::{PARTS_PER_PAGE, group_of_prefix, share_bytes};
use super::replicas::LocalReplicas;
use super::requests::{Client, NewRequest, PendingRequest, Requests};
use crate::RequestId;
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
    },
    /// A request for several groups, usually another node's.
    Peer(PendingId),
}

impl Scans {
    /// Registers a client's scan in a cluster of this `version`. Returns its requests.
    pub(crate) fn start(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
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
        };
        let bytes_max = u64::from(cx.config.limits.scan_bytes_max) * u64::from(PARTS_PER_PAGE);
        let scan = self.insert(client, query, deadline, bytes_max);
        scan.scatter(cx, replicas, |_| is_batched)
    }

    /// Registers the scan that a request for several groups asks for. Returns its requests.
    pub(crate) fn start_for_peer(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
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
        // Groups that have moved are asked one by one, so no request goes round in circles.
        scan.scatter(cx, replicas, |node| node == cx.config.id)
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
            Work::Confirm(_) => self.handle_confirmed(cx, replicas, (id, request.group), result),
            work => self.gather(cx, replicas, (id, work), result),
        }
    }

    /// Notes that a local group is confirmed, or is not served here after all. Reads the local
    /// groups after the last one.
    fn handle_confirmed(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        (id, group): (ScanId, GroupId),
        result: Result<Answer, Failure>,
    ) -> Option<ScanEffect> {
        let scan = self.by_id.get_mut(&id)?;
        let mut requests = Vec::new();
        match (result, replicas.get(group)) {
            (Ok(_), Some(replica)) => scan.confirmed.push((group, replica.applied.index)),
            (Err(failure), _) if failure.kind != ErrorKind::NotLeader => {
                return self.end(cx, replicas, id, Err(failure));
            }
            _ => requests.push(scan.ask_one(group)),
        }
        scan.unconfirmed -= 1;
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
    /// The first requests. The groups of a node are read together if `batches` holds for it.
    fn scatter(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
        batches: impl Fn(NodeId) -> bool,
    ) -> Vec<NewRequest> {
        let consistency = self.query.consistency;
        let needs_leader = !matches!(consistency, Consistency::StaleOk | Consistency::Follower);
        let mut by_node = BTreeMap::<_, Vec<GroupId>>::new();
        for &group in &self.query.groups {
            let node = if replicas.contains(group) && !needs_leader {
                Some(cx.config.id)
            } else {
                replicas.leader_of(group)
            };
            let node = node.filter(|node| batches(*node));
            by_node.entry(node).or_default().push(group);
        }
        let mut requests = Vec::new();
        for (node, groups) in by_node {
            if node.is_none() || groups.len() == 1 {
                requests.extend(groups.into_iter().map(|group| self.ask_one(group)));
            } else if node == Some(cx.config.id) {
                self.unconfirmed = groups.len();
                let (work, client) = (Work::Confirm(consistency), Client::Scan(self.id));
                let confirm = |group| NewRequest::new(group, work.clone(), client, self.deadline);
                requests.extend(groups.into_iter().map(confirm));
            } else {
                requests.push(self.ask_several(groups, Work::ScanGroups));
            }
        }
        requests
    }

    fn ask_one(&self, group: GroupId) -> NewRequest {
        let GroupsScan {
            prefix,
            listing,
            after,
            limit,
            consistency,
            ..
        } = self.part(vec![group]);
        let work = if listing.is_plain() {
            Work::Scan {
                prefix,
                after,
                limit,
                consistency,
            }
        } else {
            Work::List {
                prefix,
                listing: Box::new(listing),
                after,
                limit,
                consistency,
            }
        };
        NewRequest::new(group, work, Client::Scan(self.id), self.deadline)
    }

    fn ask_several(&self, groups: Vec<GroupId>, work: fn(Box<GroupsScan>) -> Work) -> NewRequest {
        // The reply names the leader of the request's group, so the groups take turns.
        let nth = usize::try_from(self.id.0 % groups.len() as u64).unwrap_or(0);
        let group = groups[nth];
        let work = work(Box::new(self.part(groups)));
        NewRequest::new(group, work, Client::Scan(self.id), self.deadline)
    }

    /// The query for the share of `groups`.
    fn part(&self, groups: Vec<GroupId>) -> GroupsScan {
        let query = &self.query;
        let mut limit = share(query.limit, groups.len(), query.groups.len());
        if query.listing.delimiter.is_some() {
            // Every group may have keys in every folder.
            limit = limit.max(query.limit.min(FOLDERS_PER_GROUP));
        }
        GroupsScan {
            groups,
            prefix: query.prefix.clone(),
            listing: query.listing.clone(),
            after: query.after.clone(),
            limit,
            consistency: query.consistency,
        }
    }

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

/// Bounds the seeks of one page of a tree.
const FOLDERS_PER_GROUP: u32 = 100;
/// The first cluster version in which every member serves [`Work::ScanGroups`].
const BATCHED_VERSION_MIN: u16 = 3;
