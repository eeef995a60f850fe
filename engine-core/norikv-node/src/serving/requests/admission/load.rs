//! Limits the number of requests in progress, and holds requests back while a link is full.

use alloc::format;
use core::ops::ControlFlow::{self, Break, Continue};

use norikv_protocol::{Call, Failure};
use norikv_types::ErrorKind;

use super::memory::charged_bytes;
use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::membership::liveness::Liveness;
use crate::response::{Response, memory_bytes};
use crate::serving::requests::{Action, Client, Requests, backoff};
use crate::wire::Request;

impl Requests {
    /// Rejects a client's call if too many `calls` are in progress.
    pub(crate) fn check_load(cx: &Context, calls: usize, call: &Call) -> Result<(), Failure> {
        if call.is_administrative()
            || matches!(call, Call::Namespace(request) if request.is_continuation())
        {
            return Ok(());
        }
        check_count(cx, calls, matches!(call, Call::Watch(_)))
    }

    /// The same for a peer's request.
    pub(in crate::serving::requests) fn check_peer_load(
        cx: &Context,
        calls: usize,
        request: &Request,
    ) -> Result<(), Failure> {
        match check_count(cx, calls, request.work.is_watch()) {
            Err(_) if request.work.is_essential(request.group) => Ok(()),
            verdict => verdict,
        }
    }

    /// Continues if a request may wait for a leader. The last eighth of the table is left to the groups
    /// that have one.
    pub(in crate::serving::requests) fn admit_parked(
        &self,
        cx: &Context,
        id: PendingId,
    ) -> ControlFlow<Action> {
        let pending = &self.table[id];
        let calls_max = cx.config.limits.calls_max;
        if self.table.len() as u64 <= u64::from(calls_max - calls_max / 8)
            || pending.work.is_essential(pending.group)
        {
            return Continue(());
        }
        let message = format!(
            "{} has no leader, and too many requests are waiting",
            pending.group
        );
        Break(Action::reject(ErrorKind::Overloaded, message))
    }

    /// Waits for room on a congested link. The request is part of that load, so it keeps its slot.
    pub(in crate::serving::requests) fn wait_for_link(
        &mut self,
        cx: &Context,
        id: PendingId,
    ) -> Action {
        let pending = &mut self.table[id];
        let until = cx.now + backoff(pending.retries);
        pending.retries += 1;
        self.sleep_until(id, until)
    }

    /// Whether the request is a peer's read, and the link to that peer is full.
    pub(in crate::serving::requests) fn is_read_for_full_link(
        &self,
        liveness: &Liveness,
        id: PendingId,
    ) -> bool {
        let pending = &self.table[id];
        matches!(pending.client, Client::Peer { node, .. } if liveness.is_congested(node))
            && pending.work.consistency().is_some()
            && !pending.work.is_watch()
            && !pending.work.is_essential(pending.group)
    }

    /// Breaks if a large response would only add to the backlog of a full link. It is dropped, and the read
    /// runs again later. So that backlog holds at most the lookups that ended before the node heard of it.
    pub(super) fn check_link(
        &mut self,
        cx: &Context,
        liveness: &Liveness,
        id: PendingId,
        result: &Result<Response, Failure>,
    ) -> ControlFlow<()> {
        if self.is_read_for_full_link(liveness, id)
            && let Ok(Response::Answer(answer)) = result
            && charged_bytes(cx, memory_bytes(answer)) > 0
        {
            let _waits = self.wait_for_link(cx, id);
            return Break(());
        }
        Continue(())
    }
}

fn check_count(cx: &Context, calls: usize, is_watch: bool) -> Result<(), Failure> {
    let calls_max = u64::from(cx.config.limits.calls_max);
    // Watches never end, so they could keep a node full.
    let message = if is_watch && calls as u64 >= calls_max - calls_max / 4 {
        format!("this node accepts no watches with {calls} requests in progress")
    } else if calls as u64 >= calls_max {
        format!("this node is at its limit of {calls} requests in progress")
    } else {
        return Ok(());
    };
    Err(Failure::refused(ErrorKind::Overloaded, message))
}
