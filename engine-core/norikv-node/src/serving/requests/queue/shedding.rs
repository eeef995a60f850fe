//! Keeps the lock queue useful when it is too long, or does not move.
//!
//! - A prepare that would get its turn too late to commit is rejected (`admission/contention.rs`).
//! - A waiter for an *orphaned* lock, whose coordinator group is unavailable, must not tie up other keys.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use norikv_types::GroupId;

use super::State;
use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::command::Purpose;
use crate::serving::requests::{Action, Requests};

impl Requests {
    /// Runs about ten times per second while there are locks.
    pub(crate) fn review_queue(&mut self, cx: &Context) {
        let mut groups = Vec::new();
        for position in 0..self.queue.waiters.len() {
            let waiter = &self.queue.waiters[position];
            let group = waiter.group;
            if let State::Blocked(lock) = waiter.state
                && !waiter.keys.is_empty()
                && self.locks.is_orphaned(cx, group, lock)
            {
                self.step_aside(cx, group, waiter.id);
                groups.push(group);
            }
        }
        groups.dedup();
        for group in groups {
            self.wake_queue(group);
        }
        for (id, rejection) in self.find_hopeless(cx) {
            self.defer(id, rejection);
        }
    }

    /// Lets later commands overtake a waiter for an orphaned lock. The caller wakes them.
    pub(super) fn step_aside(&mut self, cx: &Context, group: GroupId, id: PendingId) {
        let position = self.queue.position_of(group, id).expect("it is queued");
        for key in core::mem::take(&mut self.queue.waiters[position].keys) {
            self.queue.by_key.remove(&(key, id));
        }
        // The failure makes its coordinator release the attempt's other locks, and retry later.
        if let Some(Purpose::Lock {
            holds_locks: true, ..
        }) = self.table[id].work.purpose()
            && let Some(failure) = self.timeout_failure(cx.now, id)
        {
            self.defer(id, Action::Finish(Err(failure)));
        }
    }

    /// The prepares that the queue has moved too slowly for, each with its rejection.
    fn find_hopeless(&self, cx: &Context) -> Vec<(PendingId, Action)> {
        let mut hopeless = Vec::new();
        // How many turns it takes until each key is free.
        let mut turns_by_key = BTreeMap::<u64, u32>::new();
        for waiter in self.queue.waiters.iter().filter(|waiter| waiter.is_prepare) {
            let turns = waiter.keys.iter().filter_map(|key| turns_by_key.get(key));
            let ahead = turns.max().copied().unwrap_or(0);
            if waiter.state != State::Woken
                && let Some(rejection) = self.reject_if_hopeless(cx, waiter.id, ahead)
            {
                hopeless.push((waiter.id, rejection));
            } else {
                turns_by_key.extend(waiter.keys.iter().map(|key| (*key, ahead + 1)));
            }
        }
        hopeless
    }
}
