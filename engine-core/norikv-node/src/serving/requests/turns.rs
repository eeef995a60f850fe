//! The advisory queues in which clients wait for a key, at the leader of its group.
//!
//! The first waiter of a queue has the turn, until it leaves or its place expires. A waiter keeps its place
//! by repeating its request. Nothing is stored or replicated, so a new leader starts with empty queues.
//!
//! **Invariant: a queue is never empty, and has one deadline: the expiry of its first place.**

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_protocol::{Answer, Turn};
use norikv_types::{GroupId, Mono, Threshold};

use super::pending::Stage;
use super::{Action, Requests};
use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::response::Response;

#[derive(Debug, Default)]
pub(super) struct TurnQueues {
    queues: BTreeMap<QueueId, Vec<Place>>,
    deadlines: BTreeSet<(Mono, QueueId)>,
    place_count: usize,
    /// The last waiters that left, and when. A cancelled request may arrive after that, on another
    /// connection, and would take a place that nobody gives up.
    departed: VecDeque<(u64, Mono)>,
}

type QueueId = (GroupId, Bytes);

#[derive(Debug)]
struct Place {
    waiter: u64,
    ttl: Duration,
    expires_at: Mono,
    /// The waiter's request, while that has no response.
    request: Option<PendingId>,
}

impl TurnQueues {
    pub(super) fn poll_timeout(&self) -> Option<Mono> {
        self.deadlines.first().map(|(at, _)| *at)
    }

    fn note_departure(&mut self, now: Mono, waiter: u64) {
        self.departed.truncate(DEPARTED_MAX.get() - 1);
        self.departed.push_front((waiter, now));
    }

    fn has_just_left(&self, now: Mono, waiter: u64) -> bool {
        let mut recent = self
            .departed
            .iter()
            .take_while(|(_, at)| now.since(*at) < DEPARTED_FOR);
        recent.any(|(departed, _)| *departed == waiter)
    }

    fn take(&mut self, queue: &QueueId) -> Vec<Place> {
        let places = self.queues.remove(queue).unwrap_or_default();
        if let Some(first) = places.first() {
            let had_deadline = self.deadlines.remove(&(first.expires_at, queue.clone()));
            assert!(had_deadline, "a queue changes only while it is taken");
        }
        self.place_count -= places.len();
        places
    }

    fn put_back(&mut self, queue: QueueId, places: Vec<Place>) {
        if let Some(first) = places.first() {
            self.deadlines.insert((first.expires_at, queue.clone()));
            self.place_count += places.len();
            self.queues.insert(queue, places);
        }
    }
}

impl Requests {
    /// Serves a new request, or one whose wait is over.
    pub(super) fn serve_turn(&mut self, cx: &Context, id: PendingId, turn: &Turn) -> Action {
        // The copy keeps the queue from pinning the buffer in which the key arrived.
        let queue = (self.table[id].group, Bytes::copy_from_slice(&turn.key));
        let mut places = self.turns.take(&queue);
        let position = places.iter().position(|place| place.waiter == turn.waiter);
        if let Some(position) = position
            && let Some(earlier) = places
                .remove(position)
                .request
                .filter(|earlier| *earlier != id)
        {
            // Its client has given up on it. At the end of its wait, it could join the queue again.
            self.defer(earlier, respond(false));
        }
        // Waiters hold requests, and must leave most of the node's table to other clients.
        let places_max = cx.config.limits.calls_max as usize / 4;
        let is_full = places.len() >= QUEUE_LENGTH_MAX.get()
            || self.turns.place_count + places.len() >= places_max;
        let action = if turn.is_leaving() {
            self.turns.note_departure(cx.now, turn.waiter);
            respond(false)
        } else if is_full || self.turns.has_just_left(cx.now, turn.waiter) {
            // The waiter competes for the key without a place, which is safe.
            respond(true)
        } else {
            let position = position.unwrap_or(places.len());
            let (place, action) = self.take_place(cx.now, id, turn, position == 0);
            places.insert(position, place);
            action
        };
        self.advance_turn(cx.now, queue, places);
        action
    }

    pub(super) fn expire_turns(&mut self, now: Mono) {
        while let Some((_, queue)) = self
            .turns
            .deadlines
            .first()
            .filter(|(at, _)| *at <= now)
            .cloned()
        {
            let places = self.turns.take(&queue);
            self.advance_turn(now, queue, places);
        }
    }

    /// Sends the waiting requests of `group` to its next leader, in their order.
    pub(super) fn drop_turns(&mut self, group: GroupId) {
        let queues = self
            .turns
            .queues
            .range((group, Bytes::new())..)
            .map(|(queue, _)| queue.clone());
        for queue in Vec::from_iter(queues.take_while(|queue| queue.0 == group)) {
            for id in self
                .turns
                .take(&queue)
                .iter()
                .filter_map(|place| place.request)
            {
                self.defer(id, Action::Resume);
            }
        }
    }

    fn take_place(
        &mut self,
        now: Mono,
        id: PendingId,
        turn: &Turn,
        is_first: bool,
    ) -> (Place, Action) {
        let pending = &self.table[id];
        let wait = Duration::from_millis(turn.wait_ms.min(Turn::WAIT_MS_MAX));
        let respond_at = pending.early_deadline().min(pending.started + wait);
        let ttl = Duration::from_millis(turn.ttl_ms.min(Turn::TTL_MS_MAX));
        let mut place = Place {
            waiter: turn.waiter,
            ttl,
            expires_at: now + ttl,
            request: None,
        };
        if is_first || respond_at <= now {
            return (place, respond(is_first));
        }
        place.expires_at = respond_at + ttl;
        place.request = Some(id);
        self.table.set_stage(id, Stage::AwaitsTurn);
        self.table.set_timer(respond_at, id);
        (place, Action::Wait)
    }

    /// Drops the expired places of a queue that was taken, wakes its first waiter, and puts it back.
    fn advance_turn(&mut self, now: Mono, queue: QueueId, mut places: Vec<Place>) {
        places.retain(|place| now < place.expires_at);
        if let Some(first) = places.first_mut()
            && let Some(request) = first.request.take()
        {
            first.expires_at = now + first.ttl;
            self.defer(request, respond(true));
        }
        self.turns.put_back(queue, places);
    }
}

const fn respond(granted: bool) -> Action {
    Action::Finish(Ok(Response::Answer(Answer::Turn { granted })))
}

/// Each request takes time in proportion to the length of its queue.
const QUEUE_LENGTH_MAX: Threshold<usize> = Threshold::new("node_lock_queue_length", 1_024);
const DEPARTED_MAX: Threshold<usize> = Threshold::new("node_departed_waiters", 256);
const DEPARTED_FOR: Duration = Duration::from_secs(1);
