//! Admission control: every rule by which the node delays or rejects a request for load.
//!
//! | module | limits |
//! |---|---|
//! | `gate` | the work in progress at each leader |
//! | `memory` | the memory of responses |
//! | `contention` | the transactions that wait for one key |
//! | `conflicts` | the retries of clients that race for one key |
//! | `storage` | the writes to a replica whose storage is behind |
//! | `load` | the number of requests, and what is sent over a full link |
//!
//! The gates keep the excess of an overload in one queue, where it can still be rejected.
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

mod conflicts;
mod contention;
mod fair_queue;
mod gate;
mod load;
pub(super) mod memory;
mod storage;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;
use core::ops::ControlFlow::{self, Break, Continue};
use core::time::Duration;

use norikv_placement::Tenant;
use norikv_protocol::{Failure, Source};
use norikv_types::{ErrorKind, Mono, NodeId};

use self::conflicts::LostRaces;
use self::contention::RecentRejections;
use self::gate::{Class, Gate, Slot, request_bytes};
use self::memory::Memory;
use self::storage::StorageLoad;
use super::pending::{Client, Stage};
use super::{Action, Requests};
use crate::RequestId;
use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::membership::liveness::Liveness;
use crate::response::{Response, payload_bytes};
use crate::wire::Work;

#[derive(Debug, Default)]
pub(super) struct Admission {
    gates: BTreeMap<GateId, Gate>,
    /// The memory of the queued requests, by owner.
    queued_bytes: BTreeMap<(Tenant, Class), u64>,
    total_queued_bytes: u64,
    memory: Memory,
    rejections: RecentRejections,
    lost_races: LostRaces,
    storage: StorageLoad,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct GateId {
    leader: NodeId,
    class: Class,
}

/// A request's state in admission control.
#[derive(Debug, Clone, Copy)]
pub(super) enum Ticket {
    NotNeeded,
    Needed(Source),
    Queued {
        source: Source,
        gate: GateId,
        since: Mono,
        until: Mono,
    },
    /// This and the following states hold a slot.
    Entered(GateId, Slot),
    Paced(GateId, Slot),
    Admitted(GateId, Slot),
}

impl Admission {
    /// An owner may queue only while it uses less memory than is free. So no number of them fills the
    /// queue for the others.
    fn try_charge(&mut self, cx: &Context, owner: (Tenant, Class), bytes: u64) -> bool {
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

    fn refund(&mut self, owner: (Tenant, Class), bytes: u64) {
        let used = self.queued_bytes.get_mut(&owner).expect("it was charged");
        *used -= bytes;
        if *used == 0 {
            self.queued_bytes.remove(&owner);
        }
        self.total_queued_bytes -= bytes;
    }

    fn gate(&mut self, id: GateId) -> &mut Gate {
        self.gates.entry(id).or_insert_with(|| Gate::new(id.class))
    }
}

impl Requests {
    /// Continues if the request may go to `leader` now.
    pub(super) fn admit(
        &mut self,
        cx: &Context,
        id: PendingId,
        leader: NodeId,
    ) -> ControlFlow<Action> {
        // In this order, a slow leader ties up no more memory than its window allows.
        self.pass_gate(cx, id, leader)?;
        self.pace(cx, id)?;
        self.reserve_response(cx, id)
    }

    fn pass_gate(&mut self, cx: &Context, id: PendingId, leader: NodeId) -> ControlFlow<Action> {
        let pending = &mut self.table[id];
        match pending.ticket {
            Ticket::NotNeeded | Ticket::Entered(..) | Ticket::Paced(..) | Ticket::Admitted(..) => {
                Continue(())
            }
            Ticket::Needed(source) => {
                if let Some(failure) = self.admission.rejections.find(cx.now, pending) {
                    cx.metrics.lock_queue_rejected.add(1);
                    return Break(Action::Finish(Err(failure)));
                }
                let class = Class::of(&pending.work);
                let gate = GateId { leader, class };
                let Some(slot) =
                    self.admission
                        .gate(gate)
                        .try_enter(cx, source.tenant, &pending.work)
                else {
                    return Break(self.join_gate_queue(cx, id, source, gate));
                };
                pending.ticket = Ticket::Entered(gate, slot);
                Continue(())
            }
            Ticket::Queued { gate, .. } if gate.leader != leader => {
                self.leave_gate_queue(cx, id);
                self.pass_gate(cx, id, leader)
            }
            Ticket::Queued {
                gate, since, until, ..
            } if cx.now >= until => {
                let reason = format!(
                    "the request was queued for {} ms",
                    cx.now.since(since).as_millis()
                );
                Break(reject(cx, gate, &reason))
            }
            Ticket::Queued { .. } => {
                self.table.set_stage(id, Stage::AwaitsAdmission);
                Break(Action::Wait)
            }
        }
    }

    /// Takes a request that has a `result` out of admission control. Breaks if there is no room for that
    /// result: the request, which is a read, then waits to run again.
    pub(super) fn finish_admission(
        &mut self,
        cx: &Context,
        liveness: &Liveness,
        id: PendingId,
        result: &Result<Response, Failure>,
    ) -> ControlFlow<()> {
        self.check_link(cx, liveness, id, result)?;
        self.charge_response(cx, id, result)?;
        match self.table[id].ticket {
            Ticket::Needed(_) => {}
            Ticket::Queued { .. } => self.leave_gate_queue(cx, id),
            Ticket::NotNeeded | Ticket::Entered(..) | Ticket::Paced(..) | Ticket::Admitted(..) => {
                if let Err(failure) = result {
                    (self.admission.rejections).note(cx.now, &self.table[id], failure);
                }
                self.release_slot(cx, id, response_bytes(result));
            }
        }
        Continue(())
    }

    /// Frees the request's slot, if it has one, and admits the next ones. `response_bytes` is `None` if
    /// the request was not served.
    pub(super) fn release_slot(
        &mut self,
        cx: &Context,
        id: PendingId,
        response_bytes: Option<u64>,
    ) {
        let ticket = &mut self.table[id].ticket;
        let (Ticket::Entered(gate, slot)
        | Ticket::Paced(gate, slot)
        | Ticket::Admitted(gate, slot)) = *ticket
        else {
            return;
        };
        *ticket = Ticket::NotNeeded;
        self.admission.gate(gate).leave(cx, slot, response_bytes);
        while let Some((tenant, next)) = self.admission.gate(gate).next_turn(cx) {
            self.leave_gate_queue(cx, next);
            let pending = &mut self.table[next];
            // Otherwise its group has lost its leader. It comes back to a gate when there is one.
            if pending.stage == Stage::AwaitsAdmission {
                let slot = self.admission.gate(gate).enter(cx, tenant, &pending.work);
                pending.ticket = Ticket::Entered(gate, slot);
                self.defer(next, Action::Resume);
            }
        }
    }

    /// Fails those of the host's `calls` that are queued. Nobody needs their results, and a write
    /// would overwrite what its client has sent since.
    pub(crate) fn drop_abandoned(&mut self, mut calls: Vec<RequestId>) {
        calls.sort_unstable();
        for id in Vec::from_iter(self.table.awaiting_admission()) {
            if let Client::Host(call, _) = self.table[id].client
                && calls.binary_search(&call).is_ok()
            {
                self.defer(
                    id,
                    Action::reject(
                        ErrorKind::Overloaded,
                        "the client disconnected while it was queued",
                    ),
                );
            }
        }
    }

    fn join_gate_queue(
        &mut self,
        cx: &Context,
        id: PendingId,
        source: Source,
        gate: GateId,
    ) -> Action {
        let pending = &mut self.table[id];
        if !self
            .admission
            .try_charge(cx, (source.tenant, gate.class), queued_bytes(&pending.work))
        {
            return reject(cx, gate, "this client's share of the queue is full");
        }
        let backlogged_since = self.admission.gate(gate).push(cx.now, source, id);
        let until = queue_deadline(cx.now, backlogged_since, pending.deadline);
        pending.ticket = Ticket::Queued {
            source,
            gate,
            since: cx.now,
            until,
        };
        self.table.set_stage(id, Stage::AwaitsAdmission);
        self.table.set_timer(until, id);
        cx.metrics.admission_queued.add(1);
        Action::Wait
    }

    fn leave_gate_queue(&mut self, cx: &Context, id: PendingId) {
        let pending = &mut self.table[id];
        let Ticket::Queued {
            source,
            gate,
            since,
            until,
        } = pending.ticket
        else {
            unreachable!("exactly the requests with such a ticket are in a queue");
        };
        pending.ticket = Ticket::Needed(source);
        self.admission
            .refund((source.tenant, gate.class), queued_bytes(&pending.work));
        self.admission.gate(gate).remove(source, id);
        self.table.cancel_timer(until, id);
        cx.metrics.admission_queued.add(-1);
        cx.metrics
            .admission_wait
            .record(cx.now.as_nanos() - since.as_nanos());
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

fn queued_bytes(work: &Work) -> u64 {
    QUEUED_REQUEST_BYTES + request_bytes(work)
}

/// The size of the values in a response; `None` if it does not show that the leader has done the work.
fn response_bytes(result: &Result<Response, Failure>) -> Option<u64> {
    let bytes = match result {
        Ok(Response::Answer(answer)) => payload_bytes(answer),
        Ok(_) => 0,
        Err(failure) if failure.kind == ErrorKind::PreconditionFailed => 0,
        Err(_) => return None,
    };
    Some(bytes as u64)
}

fn reject(cx: &Context, gate: GateId, reason: &str) -> Action {
    cx.metrics.admission_rejected.add(1);
    let message = format!(
        "{} receives more {} than it can serve, and {reason}; retry later, or send fewer at once",
        gate.leader,
        gate.class.plural()
    );
    Action::reject(ErrorKind::Overloaded, message)
}

/// The memory of a queued request besides its command, here and in the host.
const QUEUED_REQUEST_BYTES: u64 = 8 << 10;
const BURST_MAX: Duration = Duration::from_secs(2);
