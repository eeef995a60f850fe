//! A leader holds back new commands while a cut is taken.
//!
//! **Invariant: no answer depends on a pause.** It is only in memory, and ends by itself. If it is
//! lost, the two rounds of the cut differ, and the cut is tried again.

use alloc::vec::Vec;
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
    next_at: Mono,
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

    pub(crate) const fn next_at(&self) -> Mono {
        self.next_at
    }

    /// Notes a pause of this `length` that has just ended. Every leader notes its own, so the share
    /// holds after the cuts have moved to another node.
    pub(crate) fn note(&mut self, now: Mono, length: Duration) {
        self.next_at = self.next_at.max(now + length * RUNNING_PER_PAUSED);
    }

    fn place_of(&self, group: GroupId) -> Result<usize, usize> {
        self.paused.binary_search_by_key(&group, |own| own.group)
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
        if let Err(place) = pauses.place_of(group) {
            let paused = Paused {
                group,
                is_locks_only,
                since: cx.now,
                until,
                held: Vec::new(),
            };
            pauses.paused.insert(place, paused);
        }
    }

    pub(super) fn end_pause(&mut self, cx: &Context, group: GroupId) {
        let Ok(place) = self.write_pauses.place_of(group) else {
            return;
        };
        let paused = self.write_pauses.paused.remove(place);
        let length = cx.now.min(paused.until).since(paused.since);
        self.write_pauses.note(cx.now, length);
        for id in paused.held {
            if (self.table.get(id)).is_some_and(|pending| pending.stage == Stage::Paused) {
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

    /// Holds a write or a new transaction back while its group is paused. `Ok` if it may go on.
    pub(super) fn pass_pause(&mut self, id: PendingId) -> Result<(), Option<Action>> {
        let pending = self.table.get(id).ok_or(None)?;
        let Ok(place) = self.write_pauses.place_of(pending.group) else {
            return Ok(());
        };
        let paused = &mut self.write_pauses.paused[place];
        if let Work::Write { command, .. } = &pending.work {
            match Command::purpose(command) {
                Purpose::Unlock => return Ok(()),
                // Its attempt holds locks in other groups, whose pauses wait for them to end.
                Purpose::Lock { .. } => return Err(Some(Action::conflict())),
                Purpose::Write | Purpose::Upkeep if paused.is_locks_only => return Ok(()),
                Purpose::Write | Purpose::Upkeep => {}
            }
        }
        paused.held.push(id);
        self.table.set_stage(id, Stage::Paused);
        Err(None)
    }
}

/// All cuts together pause writes for at most 1 % of the time.
const RUNNING_PER_PAUSED: u32 = 99;
