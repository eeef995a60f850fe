//! Scans by scatter-gather: requests a partial page of every group, and merges these into one page.
//!
//! **A linearizable scan reads each key linearizably; a page is no snapshot.** Its groups are read at
//! different times. Even within one group, it may lack a concurrent transaction across groups and yet
//! show a later write (`requests/locked.rs`). A [consistent read](crate::reads) validates the page, or
//! reads it from pins (`pinned`).
//!
//! The groups that one node serves are read together, so that it reads only the values that its page
//! needs. `scatter` chooses one of these routes for each group:
//!
//! | the group | request | then |
//! |---|---|---|
//! | has a current replica here | one `ConfirmGroups` for all: a [term round](super::term_rounds) | a local read |
//! | is served here without a round | a `Confirm` each: the check that a get would make | a local read |
//! | has a known leader or replica elsewhere | one `ScanGroups` per node, which becomes a scan there | |
//! | none of these, or is the only one on its node | a `Scan` or `List` each, routed like a get | |
//!
//! A scan has at most one *local read*:
//!
//! ```text
//! Idle ──► Confirming ── last result ──► Reading, one `ReadGroups` ──► a partial page
//!  ▲            │                           └─ failed or unusable ──► the last route, for each group
//!  └─ the term round failed: choose among the other three routes
//! ```
//!
//! **Invariant: a group's keys, values and cursor position come from one view of the storage, which
//! has all that was applied when the group was confirmed.** So the page shows every write that the
//! confirmation covers, and a watch from its cursor gets every change that it does not show. Like any
//! read, a local read also waits for the locks that its first lookup meets.

mod gather;
mod memory;
mod merge;
mod pinned;
mod scatter;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

use norikv_protocol::{Consistency, Failure, Page, Response, Scan, Source};
use norikv_types::{GroupId, LogIndex, Mono, Threshold};

use self::gather::{LocalRead, Progress};
pub(crate) use self::merge::lower;
pub(crate) use self::pinned::PinSearch;
pub(crate) use self::scatter::Routes;
use super::calls::of_group;
use super::limits::{PARTS_PER_PAGE, groups_of_keys, groups_of_prefix, share_bytes};
use super::requests::{Finished, PendingRequest, Requests};
use crate::RequestId;
use crate::base::context::Context;
use crate::base::context::metrics::CallKind;
use crate::base::ids::{PendingId, ReadId, ScanId};
use crate::io::Output;
use crate::replicas::LocalReplicas;
use crate::reservation::{Pool, Reservation};
use crate::response::WorkResult;
use crate::wire::{GroupsScan, Work};

/// The scans in progress.
#[derive(Debug, Default)]
pub(crate) struct Scans {
    last_scan: u64,
    by_id: BTreeMap<ScanId, ScatterGather>,
    /// The most memory that the latest client's scan of several groups needed.
    recent_peak_bytes: u64,
}

/// What the dispatcher must do for a scan.
#[derive(Debug)]
#[must_use]
pub(crate) enum ScanEffect {
    Nothing,
    Start(Vec<PendingRequest>),
    /// A peer's scan has ended: finish its request.
    Finish(PendingId, Result<WorkResult, Failure>),
    Page(ReadPage),
}

/// The result of a consistent read's scan.
#[derive(Debug)]
pub(crate) struct ReadPage {
    pub(crate) read: ReadId,
    pub(crate) result: Result<Page, Failure>,
    /// The read must release it, or pass it on.
    pub(crate) memory: Option<Reservation>,
}

/// How a client's scan is read, and who gets its page.
#[derive(Debug, Default)]
pub(crate) struct ScanOptions {
    /// It gets the page instead of the host, with the cursor of that page alone.
    pub(crate) read: Option<ReadId>,
    pub(crate) basis: Basis,
    pub(crate) bytes_max: Option<u64>,
}

/// The state from which a scan reads.
#[derive(Debug, Default)]
pub(crate) enum Basis {
    /// The replicas that its consistency level allows.
    #[default]
    Live,
    /// Any replicas, since the page is validated afterwards.
    Unconfirmed,
    /// A linearizable view of its one group. It fails with `SnapshotLost` if that has a lock in the range.
    Unlocked,
    Pinned(Box<PinSearch>),
}

/// A scan that waits for its groups.
#[derive(Debug)]
struct ScatterGather {
    id: ScanId,
    client: ScanClient,
    query: GroupsScan,
    basis: Basis,
    deadline: Mono,
    /// The size limit of the merged page.
    bytes_max: u64,
    shares: Shares,
    local_read: LocalRead,
    /// The number of groups that none of `partial_pages` covers.
    missing_groups: usize,
    partial_pages: Vec<Page>,
    /// The memory of `partial_pages`.
    held_bytes: u64,
    /// Covers `held_bytes`, and in the end the merged page.
    memory: Reservation,
    peak_bytes: u64,
}

/// How many items a scan requests of each set of groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Shares {
    Tight,
    /// A partial page has used up its tight share. If the merged page is short, the scan runs again.
    Exhausted,
    Ample,
}

/// The receiver of a scan's page.
#[derive(Debug)]
enum ScanClient {
    Host {
        request: RequestId,
        source: Option<Source>,
        started: Mono,
        /// The cursor of the previous page.
        cursor: Vec<(GroupId, LogIndex)>,
        /// Whether the host expects an [`Output::Blocked`], and has not got one.
        reports_block: bool,
        read: Option<ReadId>,
    },
    /// A [`Work::ScanGroups`], usually another node's.
    Peer(PendingId),
}

impl Scans {
    /// Registers a client's scan, and returns its first requests.
    pub(crate) fn start(
        &mut self,
        cx: &Context,
        routes: Routes<'_>,
        requests: &Requests,
        (request, source): (RequestId, Option<Source>),
        (call, options): (Scan, ScanOptions),
        deadline: Mono,
    ) -> Vec<PendingRequest> {
        let query = GroupsScan {
            groups: match &options.basis {
                Basis::Pinned(search) if !search.keys.is_empty() => {
                    groups_of_keys(cx, &search.keys)
                }
                Basis::Live | Basis::Unconfirmed | Basis::Unlocked | Basis::Pinned(_) => {
                    groups_of_prefix(cx, &call.prefix)
                }
            },
            prefix: call.prefix,
            listing: call.listing,
            after: call.after,
            limit: call.limit.min(cx.config.limits.scan_items_max),
            consistency: match options.basis {
                Basis::Unconfirmed => Consistency::StaleOk,
                Basis::Live | Basis::Unlocked | Basis::Pinned(_) => of_group(call.consistency),
            },
        };
        let is_pinned = matches!(options.basis, Basis::Pinned(_));
        let client = ScanClient::Host {
            request,
            source,
            started: cx.now,
            cursor: call.cursor,
            reports_block: source.is_some() && !is_pinned,
            read: options.read,
        };
        let bytes_max = u64::from(cx.config.limits.scan_bytes_max) * u64::from(PARTS_PER_PAGE);
        let bytes_max = bytes_max.min(options.bytes_max.unwrap_or(u64::MAX));
        let recent_peak_bytes = self.recent_peak_bytes;
        let scan = self.insert(client, (query, options.basis), deadline, bytes_max);
        if scan.query.limit <= TIGHT_LIMIT_MAX.get()
            && scan.query.listing.delimiter.is_none()
            && !is_pinned
        {
            scan.shares = Shares::Tight;
        }
        if scan.memory.pool.is_for_wide_scans() && requests.is_full(cx, scan.memory.pool) {
            // Its first page would be dropped, so it queues at once.
            return vec![scan.request_memory(cx, 2 * recent_peak_bytes)];
        }
        scan.scatter(cx, routes)
    }

    /// A request of the scan is blocked. Tells the host, or returns the peer's request.
    pub(crate) fn report_blocked(
        &mut self,
        cx: &mut Context,
        requests: &mut Requests,
        id: ScanId,
    ) -> Option<PendingId> {
        // A wider scan holds the pages of its other groups, and so keeps its memory.
        let scan = self
            .by_id
            .get_mut(&id)
            .filter(|scan| scan.query.groups.len() == 1)?;
        requests.resize(cx, &mut scan.memory, 0);
        match &mut scan.client {
            ScanClient::Peer(request) => Some(*request),
            ScanClient::Host {
                request,
                reports_block,
                ..
            } => {
                if core::mem::take(reports_block) {
                    cx.outbox.push_back(Output::Blocked(*request));
                }
                None
            }
        }
    }

    /// Registers the scan that a [`Work::ScanGroups`] asks for, and returns its first requests.
    pub(crate) fn start_for_peer(
        &mut self,
        cx: &Context,
        routes: Routes<'_>,
        requests: &Requests,
        id: PendingId,
    ) -> ScanEffect {
        let pending = &requests.table()[id];
        let Work::ScanGroups(query) = &pending.work else {
            unreachable!("no other work is scattered");
        };
        let query = GroupsScan::clone(query);
        let bytes_max = share_bytes(
            cx.config.limits.scan_bytes_max,
            query.groups.len(),
            cx.router.groups(),
        );
        let scan = self.insert(
            ScanClient::Peer(id),
            (query, Basis::Live),
            pending.deadline,
            bytes_max.into(),
        );
        ScanEffect::Start(scan.scatter(cx, routes))
    }

    /// Handles the result of one of a scan's requests.
    pub(crate) fn handle_response(
        &mut self,
        cx: &mut Context,
        routes: Routes<'_>,
        requests: &mut Requests,
        id: ScanId,
        finished: Finished,
    ) -> ScanEffect {
        // A scan ends at its first failure, while its other requests are still in flight.
        let Some(scan) = self.by_id.get_mut(&id) else {
            assert!(finished.memory.is_none(), "a scan waits for its memory");
            return ScanEffect::Nothing;
        };
        if let Some(reservation) = finished.memory {
            assert_eq!(
                scan.memory.bytes, 0,
                "a scan holds nothing while it waits for memory"
            );
            scan.memory = reservation;
            return ScanEffect::Start(scan.scatter(cx, routes));
        }
        let progress = scan.gather(cx, routes, &finished.request, finished.result);
        if !scan.try_charge(cx, requests, &progress) {
            return ScanEffect::Start(vec![self.restart(cx, requests, id)]);
        }
        match progress {
            Progress::Waiting => ScanEffect::Nothing,
            Progress::Start(requests) => ScanEffect::Start(requests),
            Progress::Done(result) => self.end(cx, routes.replicas, id, result),
        }
    }

    fn insert(
        &mut self,
        client: ScanClient,
        (query, basis): (GroupsScan, Basis),
        deadline: Mono,
        bytes_max: u64,
    ) -> &mut ScatterGather {
        // `limits::check_request` has rejected a peer's request that would break this.
        debug_assert!(!query.groups.is_empty() && query.groups.is_sorted());
        self.last_scan += 1;
        let id = ScanId(self.last_scan);
        let pool = match client {
            ScanClient::Peer(_) => Pool::PeerScans,
            ScanClient::Host { .. } if query.groups.len() == 1 => Pool::Responses,
            ScanClient::Host { .. }
                if query.consistency == Consistency::StaleOk && matches!(basis, Basis::Live) =>
            {
                Pool::StaleScans
            }
            ScanClient::Host { .. } => Pool::ClientScans,
        };
        self.by_id.entry(id).or_insert(ScatterGather {
            id,
            client,
            missing_groups: query.groups.len(),
            query,
            basis,
            deadline,
            bytes_max,
            shares: Shares::Ample,
            local_read: LocalRead::Idle,
            partial_pages: Vec::new(),
            held_bytes: 0,
            memory: Reservation::new(pool, 0),
            peak_bytes: 0,
        })
    }

    fn end(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        id: ScanId,
        mut result: Result<Page, Failure>,
    ) -> ScanEffect {
        let scan = self.by_id.remove(&id).expect("a scan ends once");
        let memory = (scan.memory.bytes > 0).then_some(scan.memory);
        if scan.memory.pool.is_for_wide_scans() && result.is_ok() {
            self.recent_peak_bytes = scan.peak_bytes;
        }
        match scan.client {
            ScanClient::Peer(request) => {
                assert_eq!(memory, None, "a peer's page goes into a frame");
                ScanEffect::Finish(request, result.map(Response::Page).map(WorkResult::Client))
            }
            ScanClient::Host {
                request,
                started,
                cursor,
                read,
                ..
            } => {
                if let Ok(page) = &mut result
                    && let [scanned] = page.cursor[..]
                {
                    page.cursor = cursor_of_all_groups(cx, replicas, scanned);
                }
                if let Some(read) = read {
                    return ScanEffect::Page(ReadPage {
                        read,
                        result,
                        memory,
                    });
                }
                if let Ok(page) = &mut result {
                    lower(&mut page.cursor, &cursor);
                }
                cx.hand_over(
                    (request, CallKind::Scan, started),
                    result.map(Response::Page),
                    memory,
                );
                ScanEffect::Nothing
            }
        }
    }
}

/// The cursor of a page that has `scanned` only one group. A watch of a wider prefix must miss no
/// change of the others, so they get the positions of their local replicas, or 0 without one.
fn cursor_of_all_groups(
    cx: &Context,
    replicas: &LocalReplicas,
    scanned: (GroupId, LogIndex),
) -> Vec<(GroupId, LogIndex)> {
    let position = |group| match replicas.get(group) {
        _ if group == scanned.0 => scanned,
        Some(replica) => (group, replica.applied.index),
        None => (group, LogIndex(0)),
    };
    cx.data_groups().map(position).collect()
}

/// Larger pages waste little with ample shares, and would be costly to repeat.
const TIGHT_LIMIT_MAX: Threshold<u32> = Threshold::new("node_tight_scan_limit", 100);
