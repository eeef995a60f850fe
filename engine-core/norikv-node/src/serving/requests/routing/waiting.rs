//! Carries out the decisions of a leader's three queues: for locks, for the end of a cut, and for turns.
//!
//! **Invariant: the queues hold only requests of groups that are led here.** They are not replicated, so
//! [`Requests::stop_leading`] sends their requests to the next leader.

use alloc::vec::Vec;
use core::ops::ControlFlow::{self, Break, Continue};
use core::time::Duration;

use norikv_protocol::{Response, Turn};
use norikv_types::{GroupId, LogIndex, Mono};

use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::command::Decided;
use crate::membership::map::MapCopy;
use crate::replicas::LocalReplicas;
use crate::response::WorkResult;
use crate::serving::lock_queue::{self, Candidate, Decision, Verdict};
use crate::serving::requests::action::BlockingLock;
use crate::serving::requests::{
    Action, PendingRequest, Requests, Stage, pause, range_pause, turns,
};
use crate::wire::{PauseOrder, Work};

impl Requests {
    /// Holds a write back while its group or its key is paused, or while earlier writes wait for its keys.
    pub(super) fn wait_for_keys(&mut self, cx: &Context, id: PendingId) -> ControlFlow<Action> {
        if self.write_pauses.is_empty()
            && self.range_pauses.is_empty()
            && self.lock_queue.is_empty()
        {
            return Continue(());
        }
        let pending = &self.table[id];
        let group = pending.group;
        let (mut verdict, mut resume_at) =
            (self.write_pauses.check(group, id, &pending.work), None);
        if verdict == pause::Verdict::Propose {
            verdict = self.range_pauses.check(group, id, &pending.work);
            if verdict == pause::Verdict::Held {
                resume_at = range_pause::hold_timeout(&pending.work)
                    .map(|timeout| pending.started + timeout);
            }
        }
        match verdict {
            pause::Verdict::Propose => {}
            pause::Verdict::Conflict => return Break(Action::CONFLICT),
            pause::Verdict::Held if resume_at.is_some_and(|at| at <= cx.now) => {}
            pause::Verdict::Held => {
                // A prepare behind it must get its turn, and abort because of the pause.
                self.leave_lock_queue(cx, group, id);
                self.table.set_stage(id, Stage::Paused);
                if let Some(at) = resume_at {
                    self.defer_until(at, id, Action::Resume);
                }
                return Break(Action::Wait);
            }
        }
        // A transaction across groups does not queue itself, but its prepares may.
        let Work::Write { command, .. } = &pending.work else {
            return Continue(());
        };
        let command = Candidate {
            group,
            id,
            bytes: command,
            deadline: pending.deadline,
        };
        Break(match self.lock_queue.check(cx, &self.locks, command) {
            Verdict::Propose => return Continue(()),
            Verdict::Queued => self.wait_in_lock_queue(id),
            Verdict::Conflict => Action::CONFLICT,
            Verdict::Reject(failure) => Action::Finish(Err(failure)),
        })
    }

    /// Queues a command whose entry has met `lock`. That entry changed nothing, so the command can
    /// safely be proposed again.
    pub(crate) fn block(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
        id: PendingId,
        lock: &BlockingLock,
    ) -> Action {
        let pending = &mut self.table[id];
        let (group, deadline) = (pending.group, pending.deadline);
        let bytes = pending.work.command().expect("only a write has an entry");
        if !lock_queue::may_wait(bytes) {
            return Action::CONFLICT;
        }
        // Only the leader tracks locks, so nothing would wake the command here.
        if replicas.led(group).is_none() {
            return Action::Resume;
        }
        pending.waits.coordinator_group = Some(lock.coordinator_group);
        let command = Candidate {
            group,
            id,
            bytes,
            deadline,
        };
        (self.lock_queue).block(cx, &self.locks, command, &lock.key, lock.index);
        // First, since a decision may be about this very request.
        let action = self.wait_in_lock_queue(id);
        self.take_decisions(cx.now);
        action
    }

    /// Notes what a batch of entries did to the backlog and the locks of a group, and wakes the commands that can go on.
    pub(crate) fn note_applied(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        map: &MapCopy,
        group: GroupId,
        results: &[Decided],
    ) {
        if let Some(replica) = replicas.get(group) {
            self.admission.storage.note_applied(cx, map, replica);
        }
        if replicas.led(group).is_some() && self.locks.note_applied(cx, group, results) {
            self.wake_queue(cx, group);
        }
    }

    /// Dispatches the waiters of `group` that no lock holds back any more.
    pub(crate) fn wake_queue(&mut self, cx: &Context, group: GroupId) {
        self.lock_queue.wake(&self.locks, group);
        self.take_decisions(cx.now);
    }

    /// Dispatches the waiters for `lock`, whose release is in the log.
    pub(crate) fn wake_before_release(&mut self, cx: &Context, group: GroupId, lock: LogIndex) {
        self.lock_queue
            .wake_before_release(&self.locks, group, lock);
        self.take_decisions(cx.now);
    }

    /// Sheds the waiters that would wait in vain.
    pub(crate) fn review_queue(&mut self, cx: &Context) {
        (self.lock_queue).review(cx, &self.locks, |id| self.table[id].deadline);
        self.take_decisions(cx.now);
    }

    /// Serves a new request for a turn, or one whose wait is over.
    pub(super) fn serve_turn(&mut self, cx: &Context, id: PendingId, turn: &Turn) -> Action {
        let pending = &self.table[id];
        let wait = Duration::from_millis(turn.wait_ms.min(Turn::WAIT_MS_MAX));
        let respond_at = pending.early_deadline().min(pending.started + wait);
        let action = match self.turns.serve(cx, pending.group, id, turn, respond_at) {
            turns::Verdict::Respond { granted } => end_turn(granted),
            turns::Verdict::WaitUntil(at) => {
                self.table.set_stage(id, Stage::AwaitsTurn);
                self.table.set_timer(at, id);
                Action::Wait
            }
        };
        self.take_turn_responses();
        action
    }

    /// Takes a request that has ended out of the lock queue, and ends the pause that it was to end.
    pub(in crate::serving::requests) fn finish_waiting(
        &mut self,
        cx: &Context,
        id: PendingId,
        pending: &PendingRequest,
    ) {
        self.leave_lock_queue(cx, pending.group, id);
        if let Work::Position {
            pause: PauseOrder::End,
            ..
        } = pending.work
        {
            let held = self.write_pauses.end(cx.now, pending.group);
            self.resume_paused(held);
        }
    }

    /// Ends the pauses and the turns that have reached their limit.
    pub(in crate::serving::requests) fn end_overdue_waits(&mut self, now: Mono) {
        let mut held = self.write_pauses.end_overdue(now);
        held.extend(self.range_pauses.end_overdue(now));
        self.resume_paused(held);
        self.turns.handle_timeout(now);
        self.take_turn_responses();
    }

    /// Lets the requests that wait for the leader of `group` go to the next one.
    pub(crate) fn stop_leading(&mut self, cx: &Context, group: GroupId) {
        self.locks.remove_group(group);
        let held = self.write_pauses.end(cx.now, group);
        self.resume_paused(held);
        for id in self.turns.remove_group(group) {
            self.defer(id, Action::Resume);
        }
        self.lock_queue.remove_group(group);
        self.take_decisions(cx.now);
    }

    /// The coordinator group of the lock for which a request, or a waiter before it, waits.
    pub(in crate::serving::requests) fn awaited_coordinator_group(
        &self,
        id: PendingId,
    ) -> Option<GroupId> {
        let ahead = self.lock_queue.ahead_of(self.table.get(id)?.group, id);
        let mut waiters = core::iter::once(id).chain(ahead);
        waiters.find_map(|waiter| self.table.get(waiter)?.waits.coordinator_group)
    }

    fn wait_in_lock_queue(&mut self, id: PendingId) -> Action {
        self.table.set_stage(id, Stage::Queued);
        self.table.end_early(id);
        self.note_blocked([id]);
        Action::Wait
    }

    fn leave_lock_queue(&mut self, cx: &Context, group: GroupId, id: PendingId) {
        self.lock_queue.remove(&self.locks, group, id);
        self.take_decisions(cx.now);
    }

    fn take_decisions(&mut self, now: Mono) {
        while let Some((id, decision)) = self.lock_queue.next_decision() {
            let action = match decision {
                Decision::Resume => Action::Resume,
                Decision::GiveUp => {
                    let failure = self.timeout_failure(now, id);
                    Action::Finish(Err(failure.expect("a waiter is pending")))
                }
                Decision::Reject(failure) => Action::Finish(Err(failure)),
            };
            self.defer(id, action);
        }
    }

    pub(in crate::serving::requests) fn resume_paused(&mut self, held: Vec<PendingId>) {
        for id in held {
            // A pause does not hear of the requests that time out, or are retried.
            if self
                .table
                .get(id)
                .is_some_and(|pending| pending.stage == Stage::Paused)
            {
                self.defer(id, Action::Resume);
            }
        }
    }

    fn take_turn_responses(&mut self) {
        while let Some((id, granted)) = self.turns.next_response() {
            self.defer(id, end_turn(granted));
        }
    }
}

const fn end_turn(granted: bool) -> Action {
    Action::Finish(Ok(WorkResult::Client(Response::Turn { granted })))
}
