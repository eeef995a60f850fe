//! Keeps the excess of an overload in one queue, where it can still be rejected.
//!
//! A client's request passes a [`Gate`] at the node that received it, before it is proposed or
//! forwarded. There is one gate for each leader and class of request. So a slow leader delays only its
//! own requests, and small requests never queue behind large ones.
//!
//! ```text
//! Needed ── the gate is open ──► Entered ────────────────────────► Admitted ── it ends, or is blocked ──► NotNeeded
//!    └────► Queued ── its turn ────┘ └─ a storage is behind ──► Paced ─┘
//!              └───── it has waited too long ──► rejected ◄───────┘
//! ```
//!
//! **Invariant: a request is admitted at most once, and only before that can a gate reject it.** So
//! a rejected request was not applied. Peers' requests and the node's own work need no admission.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use core::ops::ControlFlow::{self, Break, Continue};
use core::time::Duration;

use norikv_placement::Tenant;
use norikv_protocol::{Failure, Source};
use norikv_types::{ErrorKind, Mono, NodeId};

use super::gate::{Class, Gate, Slot, request_bytes};
use super::{Applicant, Decision, Queue};
use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::wire::{ReadRole, Work};

#[derive(Debug, Default)]
pub(super) struct Gates {
    by_id: BTreeMap<GateId, Gate>,
    /// The memory of the queued requests, by owner.
    queued_bytes: BTreeMap<(Tenant, Class), u64>,
    total_queued_bytes: u64,
    /// When each queued request has waited too long, unless that was reported already.
    pub(super) timeouts: BTreeSet<(Mono, PendingId)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct GateId {
    pub(super) leader: NodeId,
    pub(super) class: Class,
}

/// A request's state at the gates.
#[derive(Debug, Clone, Copy, Default)]
pub(super) enum Ticket {
    #[default]
    NotNeeded,
    Needed(Source),
    Queued(Place),
    /// This and the following states hold a slot.
    Entered(GateId, Slot),
    Paced(GateId, Slot),
    Admitted(GateId, Slot),
}

/// A request in the queue of a gate.
#[derive(Debug, Clone, Copy)]
pub(super) struct Place {
    pub(super) gate: GateId,
    source: Source,
    request_bytes: u64,
    since: Mono,
    until: Mono,
}

impl Ticket {
    pub(super) fn of(request: Applicant<'_>) -> Self {
        let is_exempt = |work: &Work| {
            // Cuts limit their own rate, and turns need neither the log nor the storage.
            matches!(work, Work::Cut(_) | Work::Turn(_))
                // A gate belongs to a leader, and a pin to none.
                || matches!(work, Work::Visit(_))
                || work.is_local()
                || matches!(work, Work::Namespace(read) if read.role != ReadRole::Request)
        };
        let source = request.source.filter(|_| !is_exempt(request.work));
        source.map_or(Self::NotNeeded, Self::Needed)
    }
}

impl Gates {
    /// Continues if the request has a slot at `leader`, or needs none.
    pub(super) fn pass(
        &mut self,
        cx: &Context,
        request: Applicant<'_>,
        ticket: &mut Ticket,
        leader: NodeId,
    ) -> ControlFlow<Decision> {
        match *ticket {
            Ticket::NotNeeded | Ticket::Entered(..) | Ticket::Paced(..) | Ticket::Admitted(..) => {
                Continue(())
            }
            Ticket::Needed(source) => {
                let class = Class::of(request);
                let (gate, bytes) = (GateId { leader, class }, request_bytes(request.work));
                if let Some(slot) = self.gate(gate).try_enter(cx, source.tenant, bytes) {
                    *ticket = Ticket::Entered(gate, slot);
                    return Continue(());
                }
                if !self.try_charge(cx, (source.tenant, class), bytes) {
                    return Break(reject(cx, gate, "this client's share of the queue is full"));
                }
                let backlogged_since = self.gate(gate).push(cx.now, source, request.id);
                let until = queue_deadline(cx.now, backlogged_since, request.deadline);
                self.timeouts.insert((until, request.id));
                *ticket = Ticket::Queued(Place {
                    gate,
                    source,
                    request_bytes: bytes,
                    since: cx.now,
                    until,
                });
                cx.metrics.admission_queued.add(1);
                Break(Decision::Queue(Queue::Gate))
            }
            Ticket::Queued(place) if cx.now >= place.until => {
                let waited_ms = cx.now.since(place.since).as_millis();
                let reason = format!("the request was queued for {waited_ms} ms");
                Break(reject(cx, place.gate, &reason))
            }
            Ticket::Queued(_) => Break(Decision::Queue(Queue::Gate)),
        }
    }

    /// A queued request that may enter now. The caller takes it out of the queue.
    pub(super) fn next_turn(&mut self, cx: &Context, gate: GateId) -> Option<PendingId> {
        self.gate(gate).next_turn(cx)
    }

    pub(super) fn leave_queue(
        &mut self,
        cx: &Context,
        id: PendingId,
        ticket: &mut Ticket,
    ) -> Place {
        let Ticket::Queued(place) = *ticket else {
            unreachable!("exactly the requests with such a ticket are in a queue");
        };
        *ticket = Ticket::Needed(place.source);
        self.refund((place.source.tenant, place.gate.class), place.request_bytes);
        self.gate(place.gate).remove(place.source, id);
        self.timeouts.remove(&(place.until, id));
        cx.metrics.admission_queued.add(-1);
        let waited_ns = cx.now.as_nanos() - place.since.as_nanos();
        cx.metrics.admission_wait.record(waited_ns);
        place
    }

    /// Gives a slot to a request that has just left `place` in its turn.
    pub(super) fn enter(&mut self, cx: &Context, ticket: &mut Ticket, place: Place) {
        assert!(matches!(ticket, Ticket::Needed(_)), "it is admitted once");
        let slot = self
            .gate(place.gate)
            .enter(cx, place.source.tenant, place.request_bytes);
        *ticket = Ticket::Entered(place.gate, slot);
    }

    /// Frees the request's slot, if it has one. Returns its gate if others wait there. `response_bytes` is
    /// `None` if the request was not served.
    pub(super) fn release(
        &mut self,
        cx: &Context,
        ticket: &mut Ticket,
        response_bytes: Option<u64>,
    ) -> Option<GateId> {
        let (Ticket::Entered(id, slot) | Ticket::Paced(id, slot) | Ticket::Admitted(id, slot)) =
            *ticket
        else {
            return None;
        };
        *ticket = Ticket::NotNeeded;
        let gate = self.gate(id);
        gate.leave(cx, slot, response_bytes);
        gate.has_waiters().then_some(id)
    }

    /// Whether no request holds a slot, or waits for one.
    pub(super) fn is_idle(&self) -> bool {
        self.total_queued_bytes == 0
            && self.timeouts.is_empty()
            && self.by_id.values().all(Gate::is_idle)
    }

    /// An owner may queue only while it uses less memory than is free. So no number of them fills the
    /// queue for the others.
    fn try_charge(&mut self, cx: &Context, owner: (Tenant, Class), request_bytes: u64) -> bool {
        let bytes = QUEUED_REQUEST_BYTES + request_bytes;
        let used = self.queued_bytes.get(&owner).copied().unwrap_or(0);
        let fits = used
            < cx.config
                .limits
                .queued_bytes_max
                .saturating_sub(self.total_queued_bytes);
        if fits {
            self.queued_bytes.insert(owner, used + bytes);
            self.total_queued_bytes += bytes;
        }
        fits
    }

    fn refund(&mut self, owner: (Tenant, Class), request_bytes: u64) {
        let bytes = QUEUED_REQUEST_BYTES + request_bytes;
        let used = self.queued_bytes.get_mut(&owner).expect("it was charged");
        *used -= bytes;
        if *used == 0 {
            self.queued_bytes.remove(&owner);
        }
        self.total_queued_bytes -= bytes;
    }

    fn gate(&mut self, id: GateId) -> &mut Gate {
        self.by_id.entry(id).or_insert_with(|| Gate::new(id.class))
    }
}

/// When to reject a request that queues `now`. As in CoDel, a queue that was lately empty is only a
/// burst, and worth waiting for. A standing queue gets a third of the request's time.
fn queue_deadline(now: Mono, backlogged_since: Mono, deadline: Mono) -> Mono {
    let remaining = deadline.since(now);
    (backlogged_since + BURST_MAX)
        .min(now + remaining / 4 * 3)
        .max(now + remaining / 3)
}

fn reject(cx: &Context, gate: GateId, reason: &str) -> Decision {
    cx.metrics.admission_rejected.add(1);
    let message = format!(
        "{} receives more {} than it can serve, and {reason}; retry later, or send fewer at once",
        gate.leader,
        gate.class.plural()
    );
    Decision::Reject(Failure::rejected(ErrorKind::Overloaded, message))
}

/// The memory of a queued request besides its command, here and in the host.
const QUEUED_REQUEST_BYTES: u64 = 8 << 10;
const BURST_MAX: Duration = Duration::from_secs(2);
