//! Limits the work in progress at one leader to what that leader serves in one *target delay*.
//!
//! By Little's law, work in progress is throughput times latency. The window is the work that was
//! served within the last target delay. While requests take less time than that, each response opens
//! room for more than one new request. Once any resource is saturated, throughput stops growing, and so
//! latency settles at the target. The gate need not know which resource it is.
//!
//! The target is the shortest election timeout, which is already well above the round-trip time.
//!
//! Tenants share the window by bytes. The one with the least work in progress goes next, and each may
//! use its equal share even while another has overfilled the window. A scan may take seconds, so each tenant may also
//! have one scan in progress, whatever its size.

use alloc::collections::BTreeMap;

use norikv_placement::Tenant;
use norikv_protocol::Source;
use norikv_types::{Mono, Threshold};

use super::Applicant;
use super::fair_queue::FairQueue;
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::wire::Work;

/// Requests whose bytes cost about the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Class {
    Get,
    Scan,
    SmallWrite,
    LargeWrite,
    /// A write to a namespace that may visit many keys. Its size says nothing about its cost.
    WideWrite,
}

/// All amounts are *costs*: the bytes of a request and of its response, plus an overhead.
#[derive(Debug)]
pub(super) struct Gate {
    class: Class,
    in_progress: u64,
    /// The cost of the last request that entered, as an estimate for the next.
    last_cost: u64,
    /// The served requests at `served_at`. They fade exponentially, over one target delay.
    served: u64,
    served_at: Mono,
    shares: BTreeMap<Tenant, Share>,
    /// The number of queued requests, and since when there have been some.
    queued: usize,
    backlogged_since: Mono,
}

/// One tenant at a gate.
#[derive(Debug, Default)]
struct Share {
    /// That of the gate's class.
    overhead: u64,
    /// The number of its requests in progress, and the size of their commands.
    slots: u64,
    slot_bytes: u64,
    entered_at: Mono,
    /// The command of its latest request.
    request_bytes: u64,
    /// An estimate, since the size of a response is not known in advance. It applies to the requests in
    /// progress too, so the first large response closes the gate.
    response_bytes: u64,
    has_response: bool,
    queue: FairQueue,
}

/// A request's place in the window.
#[derive(Debug, Clone, Copy)]
pub(super) struct Slot {
    pub(super) tenant: Tenant,
    request_bytes: u64,
}

impl Class {
    pub(super) fn of(request: Applicant<'_>) -> Self {
        match request.work {
            Work::Write { .. } | Work::Coordinate { .. } => {
                if request.is_wide_write {
                    Self::WideWrite
                } else if is_large(request.work) {
                    Self::LargeWrite
                } else {
                    Self::SmallWrite
                }
            }
            Work::Get { .. } | Work::GetGroup { .. } => Self::Get,
            Work::Namespace(read) if read.lookup.is_point() => Self::Get,
            Work::Scan { .. }
            | Work::List { .. }
            | Work::ScanShards { .. }
            | Work::ScanGroups(_)
            | Work::Count { .. }
            | Work::Watch { .. }
            | Work::WatchWithExpiries { .. }
            | Work::CatchUp(_)
            | Work::Change { .. }
            | Work::Transfer { .. }
            | Work::Resolve(_)
            | Work::Cut(_)
            | Work::Position { .. }
            | Work::Turn(_)
            | Work::Namespace(_)
            | Work::Branches
            | Work::ListUnlocked(_)
            | Work::Visit(_)
            | Work::PausedAttempt(_)
            | Work::Timers { .. }
            | Work::Confirm(_)
            | Work::ConfirmGroups(_)
            | Work::ReadGroups(_)
            | Work::Reserve => Self::Scan,
        }
    }

    pub(super) const fn plural(self) -> &'static str {
        match self {
            Self::Get => "gets",
            Self::Scan => "scans",
            Self::SmallWrite => "small writes",
            Self::LargeWrite => "large writes",
            Self::WideWrite => "writes to ranges of keys",
        }
    }

    /// The cost of a request besides its bytes.
    const fn overhead(self) -> u64 {
        match self {
            Self::Get | Self::Scan | Self::SmallWrite | Self::LargeWrite => 256,
            // Cheap ones open the window, and the next may each block the applier for a long time.
            Self::WideWrite => WINDOW_MAX / WIDE_WRITES_MAX,
        }
    }
}

impl Gate {
    pub(super) const fn new(class: Class) -> Self {
        Self {
            class,
            in_progress: 0,
            last_cost: 0,
            served: 0,
            served_at: Mono::ZERO,
            shares: BTreeMap::new(),
            queued: 0,
            backlogged_since: Mono::ZERO,
        }
    }

    /// Starts a request that has just arrived, unless it must queue.
    pub(super) fn try_enter(
        &mut self,
        cx: &Context,
        tenant: Tenant,
        request_bytes: u64,
    ) -> Option<Slot> {
        let class = self.class;
        let share = self.share(tenant);
        share.request_bytes = request_bytes;
        let is_first = share.queue.is_empty();
        let needed = share.needed(class);
        let may_enter = is_first && (self.has_room(cx) || needed <= self.equal_share(cx));
        may_enter.then(|| self.enter(cx, tenant, request_bytes))
    }

    pub(super) fn enter(&mut self, cx: &Context, tenant: Tenant, request_bytes: u64) -> Slot {
        let share = self.share(tenant);
        let cost = share.overhead + request_bytes + share.response_bytes;
        share.slots += 1;
        share.slot_bytes += request_bytes;
        share.entered_at = cx.now;
        self.in_progress += cost;
        self.last_cost = cost;
        Slot {
            tenant,
            request_bytes,
        }
    }

    /// Ends a request. It was served if it has `response_bytes`.
    pub(super) fn leave(&mut self, cx: &Context, slot: Slot, response_bytes: Option<u64>) {
        let share = self.share(slot.tenant);
        let before = share.in_progress();
        share.slots -= 1;
        share.slot_bytes -= slot.request_bytes;
        share.response_bytes = match response_bytes {
            Some(bytes) if share.has_response => (share.response_bytes * 7 + bytes) / 8,
            Some(first) => first,
            None => share.response_bytes,
        };
        share.has_response |= response_bytes.is_some();
        let after = share.in_progress();
        self.in_progress = self.in_progress - before + after;
        if let Some(bytes) = response_bytes {
            let actual_cost = self.class.overhead() + slot.request_bytes + bytes;
            self.served = (self.recently_served(cx) + actual_cost).min(WINDOW_MAX);
            self.served_at = cx.now;
        }
    }

    /// Queues a request. Returns since when the queue has not been empty.
    pub(super) fn push(&mut self, now: Mono, source: Source, id: PendingId) -> Mono {
        assert!(self.in_progress > 0, "only `leave` lets the queue move");
        self.share(source.tenant).queue.push(source.connection, id);
        if self.queued == 0 {
            self.backlogged_since = now;
        }
        self.queued += 1;
        self.backlogged_since
    }

    pub(super) fn remove(&mut self, source: Source, id: PendingId) {
        self.share(source.tenant)
            .queue
            .remove(source.connection, id);
        self.queued -= 1;
    }

    /// A queued request that may start now. The caller removes it, and asks again until there is none.
    pub(super) fn next_turn(&mut self, cx: &Context) -> Option<PendingId> {
        if self.queued == 0 {
            return None;
        }
        let limit = if self.has_room(cx) {
            u64::MAX
        } else {
            self.equal_share(cx)
        };
        let class = self.class;
        let share = self
            .shares
            .values_mut()
            .filter(|share| !share.queue.is_empty() && share.needed(class) <= limit)
            .min_by_key(|share| (share.in_progress(), share.entered_at))?;
        share.queue.next_turn()
    }

    pub(super) const fn has_waiters(&self) -> bool {
        self.queued > 0
    }

    pub(super) const fn is_idle(&self) -> bool {
        self.in_progress == 0 && self.queued == 0
    }

    fn has_room(&self, cx: &Context) -> bool {
        #[cfg(feature = "mutants")]
        if mutants::admits_everything() {
            return true;
        }
        self.in_progress <= cx.config.limits.admission_bytes_min
            || self.in_progress + self.last_cost <= self.recently_served(cx)
    }

    fn equal_share(&self, cx: &Context) -> u64 {
        let is_active = |share: &&Share| share.slots > 0 || !share.queue.is_empty();
        let tenants = self.shares.values().filter(is_active).count() as u64;
        // Two at least: a tenant that has just arrived is not active yet.
        self.recently_served(cx)
            .max(cx.config.limits.admission_bytes_min)
            / tenants.max(2)
    }

    fn recently_served(&self, cx: &Context) -> u64 {
        let target = cx.config.raft.election_timeout_min.as_nanos();
        let elapsed = cx.now.since(self.served_at).as_nanos();
        let faded = u128::from(self.served) * target / (target + elapsed);
        u64::try_from(faded).expect("it is at most `served`")
    }

    fn share(&mut self, tenant: Tenant) -> &mut Share {
        self.shares.entry(tenant).or_insert_with(|| Share {
            // Any read may turn out to be large, so only a few start on trust.
            response_bytes: match self.class {
                Class::Get => 2 << 10,
                Class::Scan => 32 << 10,
                Class::SmallWrite | Class::LargeWrite | Class::WideWrite => 0,
            },
            overhead: self.class.overhead(),
            ..Share::default()
        })
    }
}

impl Share {
    const fn in_progress(&self) -> u64 {
        self.slot_bytes + self.slots * (self.overhead + self.response_bytes)
    }

    /// The share that it needs for one more request like its latest.
    const fn needed(&self, class: Class) -> u64 {
        if matches!(class, Class::Scan) && self.slots == 0 {
            return 0;
        }
        self.in_progress() + self.overhead + self.request_bytes + self.response_bytes
    }
}

pub(super) fn is_large(work: &Work) -> bool {
    (work.command()).is_some_and(|command| command.len() > SMALL_WRITE_BYTES_MAX.get())
}

pub(super) fn request_bytes(work: &Work) -> u64 {
    work.command().map_or(0, |command| command.len() as u64)
}

const SMALL_WRITE_BYTES_MAX: Threshold<usize> = Threshold::new("node_small_write_bytes", 4 << 10);
/// More would only wait for the send windows.
const WINDOW_MAX: u64 = 8 << 20;
const WIDE_WRITES_MAX: u64 = 16;
