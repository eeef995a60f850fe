//! A leader holds back new commands while a cut is taken.
//!
//! ```text
//! running ── PauseOrder::Begin ──► paused ── PauseOrder::End, timeout, or a new leader ──► running
//! ```
//!
//! **Invariant: no result depends on a pause.** It is only in memory, and ends by itself. If it is
//! lost, the two rounds of the cut differ, and the cut is tried again.

use alloc::vec::Vec;
use core::ops::ControlFlow::{self, Break, Continue};
use core::time::Duration;

use norikv_types::{GroupId, Mono};

use super::pending::Stage;
use super::{Action, Requests};
use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::command::{Command, Purpose};
use crate::wire::{PauseOrder, Work};

#[derive(Debug, Default)]
pub(crate) struct WritePauses {
    /// Ascending by group.
    paused: Vec<Paused>,
    /// The earliest end of one of them. It may be too early.
    first_end: Mono,
    /// No cut that this node leads pauses before this time.
    next_allowed: Mono,
}

#[derive(Debug)]
struct Paused {
    group: GroupId,
    /// Whether plain writes go on.
    is_locks_only: bool,
    since: Mono,
    until: Mono,
    held: Vec<PendingId>,
}

impl WritePauses {
    pub(super) const fn is_empty(&self) -> bool {
        self.paused.is_empty()
    }

    pub(super) fn poll_timeout(&self) -> Option<Mono> {
        (!self.is_empty()).then_some(self.first_end)
    }

    pub(crate) const fn next_allowed(&self) -> Mono {
        self.next_allowed
    }

    /// Delays the next pause in proportion to this one. Every leader records its own, so that the limit
    /// still holds when another node starts to serve the cuts.
    pub(crate) fn record_ended(&mut self, now: Mono, length: Duration) {
        self.next_allowed = self.next_allowed.max(now + length * RUNNING_PER_PAUSED);
    }

    pub(crate) fn holds_writes(&self, group: GroupId) -> bool {
        (self.position_of(group)).is_ok_and(|position| !self.paused[position].is_locks_only)
    }

    fn position_of(&self, group: GroupId) -> Result<usize, usize> {
        self.paused
            .binary_search_by_key(&group, |paused| paused.group)
    }
}

impl Requests {
    /// Begins the pause that a request for a position orders.
    pub(super) fn begin_pause(&mut self, cx: &Context, group: GroupId, order: PauseOrder) {
        let PauseOrder::Begin {
            is_locks_only,
            limit_ms,
        } = order
        else {
            return;
        };
        let pauses = &mut self.write_pauses;
        let until = cx.now + Duration::from_millis(limit_ms.into());
        if pauses.is_empty() || until < pauses.first_end {
            pauses.first_end = until;
        }
        // A repeated order does not extend the pause.
        if let Err(position) = pauses.position_of(group) {
            let paused = Paused {
                group,
                is_locks_only,
                since: cx.now,
                until,
                held: Vec::new(),
            };
            pauses.paused.insert(position, paused);
        }
    }

    pub(super) fn end_pause(&mut self, cx: &Context, group: GroupId) {
        let Ok(position) = self.write_pauses.position_of(group) else {
            return;
        };
        let paused = self.write_pauses.paused.remove(position);
        let length = cx.now.min(paused.until).since(paused.since);
        self.write_pauses.record_ended(cx.now, length);
        for id in paused.held {
            if self
                .table
                .get(id)
                .is_some_and(|pending| pending.stage == Stage::Paused)
            {
                self.defer(id, Action::Resume);
            }
        }
    }

    /// Ends the pauses that have reached their limit.
    pub(super) fn end_long_pauses(&mut self, cx: &Context) {
        let all = &self.write_pauses.paused;
        let long = all.iter().filter(|paused| paused.until <= cx.now);
        for group in Vec::from_iter(long.map(|paused| paused.group)) {
            self.end_pause(cx, group);
        }
        let ends = self.write_pauses.paused.iter().map(|paused| paused.until);
        self.write_pauses.first_end = ends.min().unwrap_or_default();
    }

    /// Holds a write or a new transaction back while its group is paused.
    pub(super) fn wait_if_paused(&mut self, id: PendingId) -> ControlFlow<Action> {
        let pending = &self.table[id];
        let Ok(position) = self.write_pauses.position_of(pending.group) else {
            return Continue(());
        };
        let paused = &mut self.write_pauses.paused[position];
        if let Work::Write { command, .. } = &pending.work {
            match Command::purpose(command) {
                // The cut waits for the locks to end.
                Purpose::Unlock => return Continue(()),
                // Its attempt may hold locks in other groups, for which the cut waits. Holding
                // the prepare back would stall both, so abort the attempt.
                Purpose::Lock { .. } => return Break(Action::CONFLICT),
                Purpose::Write | Purpose::Upkeep if paused.is_locks_only => return Continue(()),
                Purpose::Write | Purpose::Upkeep => {}
            }
        }
        paused.held.push(id);
        // A prepare behind it must get its turn, and abort as above.
        self.leave_queue(pending.group, id);
        self.table.set_stage(id, Stage::Paused);
        Break(Action::Wait)
    }
}

/// All cuts together pause writes for at most 1 % of the time.
const RUNNING_PER_PAUSED: u32 = 99;
