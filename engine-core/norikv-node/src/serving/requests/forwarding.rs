//! Forwards requests between nodes.
//!
//! ```text
//! Forwarded ─┬─ reply ──► Finish, or RetryLater if the peer is not the leader
//!            ├─ the connection is lost ──► RetryIfSafe
//!            ├─ the peer no longer leads ──► Retry if repeatable; otherwise it keeps waiting
//!            └─ the peer is silent ──► the same, but not twice in a row for one peer
//! ```
//!
//! Only the first node retries a read whose attempt is lost. A node that has passed it on rejects it instead.
//!
//! **Invariant: a request is carried out at most once between two restarts of this node**, however
//! often its frame arrives.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::ops::ControlFlow::Break;
use core::time::Duration;

use norikv_protocol::{Failure, Response};
use norikv_types::{Applied, ErrorKind, NodeId, Threshold};

use super::pending::{Client, PendingRequest, Stage};
use super::{Action, Requests};
use crate::TrafficClass;
use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::command::Command;
use crate::membership::liveness::Liveness;
use crate::replicas::LocalReplicas;
use crate::response::WorkResult;
use crate::serving::admission::load;
use crate::serving::limits;
use crate::wire::{FrameReader, Item, Reply, Request, Work};

/// The tokens of recent requests, by sender and boot. Used to drop duplicates.
#[derive(Debug, Default)]
pub(crate) struct SeenRequests {
    windows: BTreeMap<(NodeId, u64), Window>,
    order: VecDeque<(NodeId, u64)>,
}

#[derive(Debug, Default)]
struct Window {
    /// Tokens at or below this one were seen already, or are too old to check.
    floor: u64,
    /// Ascending. Tokens nearly always arrive in that order.
    tokens: VecDeque<u64>,
}

impl SeenRequests {
    /// Records a request. Returns whether it is new.
    fn record_if_new(&mut self, from: NodeId, boot: u64, token: u64) -> bool {
        if !self.windows.contains_key(&(from, boot)) {
            self.order.push_back((from, boot));
            if self.order.len() > BOOTS_MAX
                && let Some(oldest) = self.order.pop_front()
            {
                self.windows.remove(&oldest);
            }
        }
        let window = self.windows.entry((from, boot)).or_default();
        let tokens = &mut window.tokens;
        let position = match tokens.back() {
            Some(newest) if *newest >= token => tokens.binary_search(&token).err(),
            _ => Some(tokens.len()),
        };
        let Some(position) = position.filter(|_| token > window.floor) else {
            return false;
        };
        tokens.insert(position, token);
        if tokens.len() > TOKENS_MAX.get()
            && let Some(lowest) = tokens.pop_front()
        {
            window.floor = lowest;
        }
        true
    }
}

/// How many pairs of peer and boot are remembered.
const BOOTS_MAX: usize = 256;
/// How many tokens are remembered for each of them.
const TOKENS_MAX: Threshold<usize> = Threshold::new("node_forwarded_tokens", 16_384);

impl Requests {
    pub(crate) fn forward(
        &mut self,
        cx: &mut Context,
        liveness: &Liveness,
        id: PendingId,
        to: NodeId,
    ) -> Action {
        let pending = &self.table[id];
        // If `to` sent it, it does not consider itself the leader. Wait until either node knows
        // more.
        if liveness.is_down(to) || matches!(pending.client, Client::Peer { node, .. } if node == to)
        {
            return Action::Park;
        }
        if pending.hops == 0 {
            let message = "too many hops; the leader is changing";
            let failure = Failure::rejected(ErrorKind::NotLeader, message).with_leader(Some(to));
            return Action::Finish(Err(failure));
        }
        if pending.forwarding_deadline() <= cx.now && cx.now < pending.deadline {
            let message = "a group that the write needs had no leader in time";
            let failure = Failure::new(ErrorKind::NoLeader, pending.applied_so_far(), message);
            return Action::Finish(Err(failure));
        }
        if let Break(action) = self.admit(cx, id, to) {
            return action;
        }
        if liveness.is_congested(to) && !self.table[id].work.is_namespace_upkeep() {
            return self.wait_for_link(cx, id);
        }
        self.send(cx, id, to);
        Action::Wait
    }

    /// Sends a request that has a hop left.
    pub(super) fn send(&mut self, cx: &mut Context, id: PendingId, to: NodeId) {
        let pending = &mut self.table[id];
        assert!(!pending.work.is_local(), "no peer can decode local work");
        let age_ms = pending.key_age_ms(cx.now);
        if let (Work::Write { command, .. } | Work::Coordinate { command, .. }, Some(age_ms)) =
            (&mut pending.work, age_ms)
        {
            *command = Command::with_since(core::mem::take(command), age_ms);
            if cx.clocks.listeners.contains(&to) {
                cx.frames
                    .push(to, TrafficClass::Forward, &Item::Sent { at: cx.now });
            }
        }
        let (work, hops) = (pending.work.clone(), pending.hops - 1);
        self.send_work(cx, id, to, work, hops);
    }

    /// Sends `work` for a request. The receiver may forward it `hops` times.
    pub(super) fn send_work(
        &mut self,
        cx: &mut Context,
        id: PendingId,
        to: NodeId,
        work: Work,
        hops: u8,
    ) {
        let pending = &self.table[id];
        // The nodes share no clock, so the deadline travels as the time that is left.
        let mut remaining = pending.forwarding_deadline().since(cx.now).as_nanos();
        if pending.work.is_watch() {
            // A watch without events answers at its deadline, and that answer must arrive in time.
            remaining -= remaining / 4;
        }
        let request = Request {
            boot: cx.config.boot,
            group: pending.group,
            hops,
            remaining_ns: u64::try_from(remaining).unwrap_or(u64::MAX),
            work,
            token: self.table.forward(id, to),
        };
        cx.metrics.forwarded.add(1);
        cx.frames
            .push(to, TrafficClass::Forward, &Item::Request(request));
    }

    /// Returns the requests to retry, now that `peer` has become silent.
    ///
    /// A request that has come back to the same peer is not retried again. That peer is probably slow
    /// rather than dead, and each retry would add to its load and discard the response in progress. A
    /// new leader or a lost connection still causes a retry.
    pub(crate) fn handle_silent_peer(&mut self, peer: NodeId) -> Vec<PendingId> {
        let mut ids = self.table.forwarded_to(peer);
        ids.retain(|&id| {
            let pending = &self.table[id];
            pending.is_repeatable() && pending.silent_peer != Some(peer)
        });
        for &id in &ids {
            self.table[id].silent_peer = Some(peer);
        }
        ids
    }

    /// Records a peer's request. Returns whether it arrives for the first time.
    fn is_new(&mut self, from: NodeId, request: &Request) -> bool {
        self.seen.record_if_new(from, request.boot, request.token)
    }

    /// Rejects the requests in a frame at a halted node, so that the sender asks another one.
    pub(crate) fn reject_all(&mut self, cx: &mut Context, from: NodeId, frame: &[u8]) {
        let Ok(mut reader) = FrameReader::open(frame, cx.config.cluster, from, cx.config.id) else {
            return;
        };
        while let Ok(Some(item)) = reader.next() {
            if let Item::Request(request) = item
                && self.is_new(from, &request)
            {
                let message = "this node stopped after a disk failure";
                let failure = Failure::rejected(ErrorKind::NotLeader, message);
                cx.reject_request(from, &request, None, failure);
            }
        }
    }

    /// Registers a peer's request, unless it is a duplicate or is rejected. `calls` are in progress.
    /// The caller dispatches it.
    pub(crate) fn accept(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        (calls, cluster_version): (usize, u16),
        from: NodeId,
        request: Request,
    ) -> Option<PendingId> {
        if !self.is_new(from, &request) {
            return None;
        }
        let checked = limits::check_request(cx, cluster_version, &request);
        if let Err(failure) = checked.and_then(|()| load::check_request(cx, calls, &request)) {
            cx.reject_request(from, &request, replicas.leader_of(request.group), failure);
            return None;
        }
        let client = Client::Peer {
            node: from,
            boot: request.boot,
            token: request.token,
        };
        let deadline = cx.now + Duration::from_nanos(request.remaining_ns);
        let new = PendingRequest::new(request.group, request.work, client, deadline);
        Some(self.insert(cx, new.with_hops(request.hops)))
    }

    /// Handles a peer's reply. Returns the request that waits for it, and what to do with that.
    pub(crate) fn accept_reply(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        from: NodeId,
        reply: Reply,
    ) -> Option<(PendingId, Action)> {
        let id = self.table.by_token(reply.token)?;
        let pending = self.table.get(id)?;
        let group = pending.group;
        // Tokens start again after a restart, so the boot number must match too.
        let is_asked = matches!(pending.stage, Stage::Forwarded { to, .. } if to == from);
        if !is_asked || reply.boot != cx.config.boot {
            return None;
        }
        if matches!(pending.work, Work::Visit(_)) {
            // It has no group whose leader could be noted, and no other node could serve it.
            let result: Result<Response, Failure> = reply.result.into();
            return Some((id, Action::Finish(result.and_then(WorkResult::decode))));
        }
        replicas.note_leader(group, reply.leader);
        if self.note_relay(cx, group, from, reply.leader) {
            for parked in self.table.parked(group) {
                self.defer(parked, Action::Resume);
            }
        }
        Some((id, self.handle_reply(cx, id, reply.result.into())))
    }
}

impl Action {
    /// The action for a forwarded request whose reply has this `result`.
    pub(crate) fn after_reply(result: Result<Response, Failure>) -> Self {
        match result {
            // The peer has proposed nothing that can be applied, so any write may be repeated.
            Err(Failure {
                kind: ErrorKind::NotLeader | ErrorKind::NoLeader,
                applied: Applied::No,
                ..
            }) => Self::RetryLater,
            result => Self::Finish(result.and_then(WorkResult::decode)),
        }
    }
}

#[cfg(test)]
mod tests;
