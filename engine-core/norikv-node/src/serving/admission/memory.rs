//! Bounds the memory of responses, from their lookup until their callers take them.
//!
//! The size of a response is not known in advance, and reserving the largest possible one would let only a
//! few reads run at a time. So a read is optimistic:
//!
//! ```text
//! waits for its read index ──► lookup ──────────► response ──────────► taken by the caller
//! holds nothing                holds the most     holds its real size
//!        ▲                     that it can find        │ the pool is full
//!        └── runs again, with its largest response ◄───┘ reserved: it is dropped, and queues
//! ```
//!
//! A write cannot run again, so one that returns values reserves its largest response first.
//!
//! | pool | sixteenths | holds |
//! |---|--:|---|
//! | `ValueLookups` | 4 | gets, while they are in the storage |
//! | `PageLookups` | 4 | scans, while they are in the storage |
//! | `Responses` | 4 | large responses of one group, and writes that return values |
//! | `ClientScans` | 2 | the pages of clients' scans of several groups |
//! | `StaleScans` | 1 | the same for `stale_ok` scans, which must go on while the others wait for a leader |
//! | `PeerScans` | 1 | the pages of peers' scans of several groups |
//!
//! **Invariant: a pool that is full gives out nothing more**, so it exceeds its share by at most one
//! reservation. There are two exceptions. A small response is not charged, since the number of requests
//! bounds those. And a write that was [blocked](super::Admission::note_blocked) has given up its reservation, but
//! still gets its response.
//!
//! Every pool drains, because no wait for memory forms a cycle, even across nodes:
//!
//! 1. A lookup waits only for the storage.
//! 2. A response of one group, and a peer's scan, wait only for lookups.
//! 3. A client's scan waits only for lookups and for peers' scans.

use alloc::collections::BTreeMap;
use core::ops::Bound::{Excluded, Unbounded};
use core::ops::ControlFlow::{self, Break, Continue};

use norikv_placement::Tenant;
use norikv_protocol::{Failure, Source, Txn, namespace};
use norikv_types::Threshold;

use super::fair_queue::FairQueue;
use super::{Applicant, Decision, Origin, Queue};
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::config::Limits;
use crate::ports::Query;
use crate::reservation::{Pool, Reservation};
use crate::response::{WorkResult, memory_bytes};
use crate::wire::Work;

#[derive(Debug, Default)]
pub(super) struct Memory([PoolState; Pool::COUNT]);

/// **Invariant: requests wait only while the pool is full**, and every queue in `waiters` has one.
#[derive(Debug, Default)]
struct PoolState {
    used_bytes: u64,
    waiters: BTreeMap<Tenant, FairQueue>,
    last_served: Tenant,
}

/// The memory of one request. A pool is either for lookups or for responses, so no request is twice in
/// one queue.
#[derive(Debug, Default)]
pub(super) struct Claims {
    lookup: Claim,
    response: Claim,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) enum Claim {
    #[default]
    None,
    Needed(Reservation),
    Queued(Reservation, Source),
    Held(Reservation),
}

impl Memory {
    /// Continues unless the request still needs memory for its response.
    pub(super) fn reserve_response(
        &mut self,
        cx: &Context,
        request: Applicant<'_>,
        claims: &mut Claims,
    ) -> ControlFlow<Decision> {
        match claims.response {
            Claim::None | Claim::Held(_) => Continue(()),
            Claim::Needed(wanted) | Claim::Queued(wanted, _) => {
                self.reserve(cx, request, claims, wanted)
            }
        }
    }

    /// Continues once the request holds memory of the `wanted` kind.
    pub(super) fn reserve(
        &mut self,
        cx: &Context,
        request: Applicant<'_>,
        claims: &mut Claims,
        wanted: Reservation,
    ) -> ControlFlow<Decision> {
        match *claims.of(wanted.pool) {
            Claim::Held(_) => return Continue(()),
            Claim::None | Claim::Needed(_) if !self.is_full(cx, wanted.pool) => {
                self.grant(claims, wanted);
                return Continue(());
            }
            Claim::None | Claim::Needed(_) => {
                let owner = request.owner();
                self.pool(wanted.pool).push(owner, request.id);
                *claims.of(wanted.pool) = Claim::Queued(wanted, owner);
                cx.metrics.admission_queued.add(1);
            }
            Claim::Queued(..) => {}
        }
        Break(Decision::Queue(Queue::Memory(wanted.pool)))
    }

    pub(super) fn grant(&mut self, claims: &mut Claims, wanted: Reservation) {
        let before = core::mem::replace(claims.of(wanted.pool), Claim::Held(wanted));
        assert!(
            matches!(before, Claim::None | Claim::Needed(_)),
            "{before:?} would leak"
        );
        self.take(wanted);
    }

    /// Takes the memory of a response that exists already, even if its pool is full.
    pub(super) fn charge(&mut self, bytes: u64) -> Option<Reservation> {
        let charge = Reservation::new(Pool::Responses, bytes);
        self.take(charge);
        (bytes > 0).then_some(charge)
    }

    pub(super) const fn take(&mut self, Reservation { pool, bytes }: Reservation) {
        self.pool(pool).used_bytes += bytes;
    }

    /// Returns memory to its pool. Tells whether requests wait there.
    pub(super) fn put_back(&mut self, Reservation { pool, bytes }: Reservation) -> bool {
        let state = self.pool(pool);
        // Hosts return reservations too, and a mistake of theirs must not stop the node.
        debug_assert!(bytes <= state.used_bytes, "memory is released once");
        state.used_bytes = state.used_bytes.saturating_sub(bytes);
        #[cfg(feature = "mutants")]
        if mutants::memory_wakes_nobody(pool) {
            return false;
        }
        !state.waiters.is_empty()
    }

    /// A queued request that may have its memory now. The caller takes it out of the queue.
    pub(super) fn next_turn(&mut self, cx: &Context, pool: Pool) -> Option<PendingId> {
        if self.is_full(cx, pool) {
            return None;
        }
        self.pool(pool).next_turn()
    }

    /// Returns what the request has waited for.
    pub(super) fn leave_queue(
        &mut self,
        cx: &Context,
        id: PendingId,
        claim: &mut Claim,
    ) -> Reservation {
        let Claim::Queued(wanted, owner) = *claim else {
            unreachable!("exactly the requests with such a claim are in a queue");
        };
        *claim = Claim::Needed(wanted);
        self.pool(wanted.pool).remove(owner, id);
        cx.metrics.admission_queued.add(-1);
        wanted
    }

    /// Takes a request out of all queues. Returns the memory that it held, which the caller releases.
    pub(super) fn withdraw(
        &mut self,
        cx: &Context,
        id: PendingId,
        claims: &mut Claims,
    ) -> [Option<Reservation>; 2] {
        [&mut claims.lookup, &mut claims.response].map(|claim| {
            if matches!(claim, Claim::Queued(..)) {
                self.leave_queue(cx, id, claim);
            }
            claim.take_held()
        })
    }

    /// Whether a request may keep a response that it has found.
    pub(super) fn has_space(&self, cx: &Context, claims: &Claims) -> bool {
        matches!(claims.response, Claim::Held(_)) || !self.is_full(cx, Pool::Responses)
    }

    pub(super) fn is_full(&self, cx: &Context, pool: Pool) -> bool {
        #[cfg(feature = "mutants")]
        if mutants::ignores_response_memory() {
            return false;
        }
        let sixteenths = match pool {
            Pool::ValueLookups | Pool::PageLookups | Pool::Responses => 4,
            Pool::ClientScans => 2,
            Pool::StaleScans | Pool::PeerScans => 1,
        };
        cx.config.limits.response_bytes_max.is_some_and(|bytes| {
            let share = bytes.min(MEMORY_BYTES_MAX.get()) / 16 * sixteenths;
            self.0[pool as usize].used_bytes > share
        })
    }

    pub(super) fn has_waiters(&self) -> bool {
        self.0.iter().any(|pool| !pool.waiters.is_empty())
    }

    const fn pool(&mut self, pool: Pool) -> &mut PoolState {
        &mut self.0[pool as usize]
    }
}

impl PoolState {
    fn push(&mut self, owner: Source, id: PendingId) {
        let queue = self.waiters.entry(owner.tenant).or_default();
        queue.push(owner.connection, id);
    }

    fn remove(&mut self, owner: Source, id: PendingId) {
        let queue = self.waiters.get_mut(&owner.tenant).expect("it waits");
        queue.remove(owner.connection, id);
        if queue.is_empty() {
            self.waiters.remove(&owner.tenant);
        }
    }

    /// Tenants take turns, and so do the connections of each.
    fn next_turn(&mut self) -> Option<PendingId> {
        let mut later = self.waiters.range((Excluded(self.last_served), Unbounded));
        let (tenant, _) = later.next().or_else(|| self.waiters.first_key_value())?;
        self.last_served = *tenant;
        self.waiters.get_mut(&self.last_served)?.next_turn()
    }
}

impl Claims {
    pub(super) fn new(response: Option<Reservation>) -> Self {
        Self {
            lookup: Claim::None,
            response: response.map_or(Claim::None, Claim::Needed),
        }
    }

    pub(super) const fn of(&mut self, pool: Pool) -> &mut Claim {
        if pool.is_for_lookups() {
            &mut self.lookup
        } else {
            &mut self.response
        }
    }

    pub(super) const fn take_lookup(&mut self) -> Option<Reservation> {
        self.lookup.take_held()
    }

    pub(super) const fn take_response(&mut self) -> Option<Reservation> {
        self.response.take_held()
    }

    pub(super) const fn holds_lookup(&self) -> bool {
        matches!(self.lookup, Claim::Held(_))
    }
}

impl Claim {
    /// Ends the claim if it holds memory. The caller must release that, or pass it on.
    const fn take_held(&mut self) -> Option<Reservation> {
        let Self::Held(held) = *self else { return None };
        *self = Self::None;
        Some(held)
    }
}

/// The most that `query` can find; `None` if that is small.
pub(super) fn lookup_reservation(cx: &Context, query: &Query) -> Option<Reservation> {
    let item_bytes = item_bytes_max(&cx.config.limits);
    let page = |limit: u32, bytes_max: u32| {
        // The first item is returned even if it exceeds `bytes_max`.
        let bytes = u64::from(bytes_max).min(item_bytes * u64::from(limit));
        Reservation::new(Pool::PageLookups, bytes.max(item_bytes))
    };
    Some(match *query {
        Query::Get { .. } | Query::GetGroup { .. } => {
            Reservation::new(Pool::ValueLookups, item_bytes)
        }
        Query::List {
            limit, bytes_max, ..
        }
        | Query::ScanGroups {
            limit, bytes_max, ..
        }
        | Query::ScanShards {
            limit, bytes_max, ..
        } => page(limit, bytes_max),
        Query::Pinned(ref query) => page(query.limit, query.bytes_max),
        Query::Namespace { ref query, .. } => {
            let read = query.lookup.client_read();
            let pool = if query.lookup.is_point() {
                Pool::ValueLookups
            } else {
                Pool::PageLookups
            };
            match read.map_or(0, namespace::Read::response_bytes_max) {
                0 => return None,
                bytes => Reservation::new(pool, bytes),
            }
        }
        Query::Growth { .. }
        | Query::DryRun { .. }
        | Query::Count { .. }
        | Query::Timers { .. }
        | Query::Position { .. }
        | Query::Inspect(_)
        | Query::Branches { .. } => return None,
    })
}

/// What a read reserves before it runs again.
pub(super) fn largest_response(cx: &Context) -> Reservation {
    let limits = &cx.config.limits;
    let bytes = item_bytes_max(limits).max(limits.scan_bytes_max.into());
    Reservation::new(Pool::Responses, bytes)
}

/// What a request's `result` is charged until the host's caller takes it. A peer's response goes into a
/// frame, and a scan charges for its own pages.
pub(super) fn response_charge(
    cx: &Context,
    request: Applicant<'_>,
    result: &Result<WorkResult, Failure>,
) -> u64 {
    let (Origin::Host, Ok(WorkResult::Client(response))) = (request.origin, result) else {
        return 0;
    };
    let is_charged = match request.work {
        Work::Get { .. }
        | Work::GetGroup { .. }
        | Work::ScanShards { .. }
        | Work::Write { .. }
        | Work::Coordinate { .. } => true,
        // A feed has one page at a time, and all its watchers wait for that.
        Work::Namespace(read) => !read.is_essential(),
        // These have no values in their responses.
        Work::Change { .. }
        | Work::Transfer { .. }
        | Work::Count { .. }
        | Work::Cut(_)
        | Work::Turn(_)
        | Work::Branches
        // And these never come from the host.
        | Work::ListUnlocked(_)
        | Work::Visit(_)
        | Work::PausedAttempt(_)
        | Work::Scan { .. }
        | Work::List { .. }
        | Work::ScanGroups(_)
        | Work::Watch { .. }
        | Work::WatchWithExpiries { .. }
        | Work::CatchUp(_)
        | Work::Resolve(_)
        | Work::Position { .. }
        | Work::Timers { .. }
        | Work::Confirm(_)
        | Work::ConfirmGroups(_)
        | Work::ReadGroups(_)
        | Work::Reserve => false,
    };
    if is_charged {
        charged_bytes(cx, memory_bytes(response))
    } else {
        0
    }
}

/// What a response of `bytes` is charged until its caller takes it.
pub(crate) fn charged_bytes(cx: &Context, bytes: u64) -> u64 {
    let is_limited = cx.config.limits.response_bytes_max.is_some();
    if is_limited && bytes > SMALL_RESPONSE_BYTES_MAX.get() {
        bytes
    } else {
        0
    }
}

/// The size of the largest key with the largest value.
pub(crate) fn item_bytes_max(limits: &Limits) -> u64 {
    u64::from(limits.key_bytes_max) + u64::from(limits.value_bytes_max)
}

/// What a write that returns values reserves.
pub(crate) const WRITE_RESERVATION: Reservation =
    Reservation::new(Pool::Responses, Txn::READ_BYTES_MAX);
/// A charge costs the host one more message, which a small response should not pay for.
const SMALL_RESPONSE_BYTES_MAX: Threshold<u64> =
    Threshold::new("node_small_response_bytes", 16 << 10);
const MEMORY_BYTES_MAX: Threshold<u64> = Threshold::new("node_response_bytes", u64::MAX);

#[test]
fn tenants_take_turns_at_a_full_pool() {
    let owner = |id| Source::new(Tenant::named(if id < 10 { "bulk" } else { "app" }), id);
    let mut pool = PoolState::default();
    (0..12).for_each(|id| pool.push(owner(id), PendingId(id)));
    let served = [(); 4].map(|()| {
        let id = pool.next_turn().unwrap();
        pool.remove(owner(id.0), id);
        id.0
    });
    assert!(served.contains(&10) && served.contains(&11), "{served:?}");
}
