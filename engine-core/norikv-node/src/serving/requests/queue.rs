//! The commands that wait at a leader for a lock to end.
//!
//! **Invariant: commands that share a key are proposed in the order of their arrival.** A new one
//! queues behind those that wait, so none starves. A command that releases a lock never queues, and
//! a `Lock` queues only if its attempt takes the groups in ascending order. So there is no cycle.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::{GroupId, LogIndex};
use xxhash_rust::xxh3::xxh3_64;

use super::pending::Stage;
use super::{Action, Requests};
use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::command::{Command, Decided, Purpose};
use crate::internal::Internal;
use crate::replicas::LocalReplicas;
use crate::wire::Work;

#[derive(Debug, Default)]
pub(super) struct Queue {
    /// Ascending by group and id, which is the order of arrival.
    waiters: Vec<Waiter>,
    /// The hash of each key of each waiter. A collision only makes a command wait.
    by_key: BTreeSet<(u64, PendingId)>,
}

#[derive(Debug)]
struct Waiter {
    group: GroupId,
    id: PendingId,
    keys: Vec<u64>,
    is_lock: bool,
    state: State,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// Its entry has met this lock.
    Blocked(LogIndex),
    /// It shares a key with an earlier waiter.
    Behind,
    /// It is a `Lock` that is being proposed. It would block those behind it, so they stay.
    Woken,
}

impl Queue {
    pub(super) const fn is_empty(&self) -> bool {
        self.waiters.is_empty()
    }

    fn is_behind(&self, id: PendingId, keys: &[u64]) -> bool {
        let earlier = |key: &u64| self.by_key.range((*key, PendingId(0))..(*key, id)).next();
        keys.iter().any(|key| earlier(key).is_some())
    }

    fn insert(&mut self, waiter: Waiter) {
        self.remove(waiter.group, waiter.id);
        for key in &waiter.keys {
            self.by_key.insert((*key, waiter.id));
        }
        let (Ok(place) | Err(place)) = self.place_of(waiter.group, waiter.id);
        self.waiters.insert(place, waiter);
    }

    /// Returns whether the request was a waiter.
    pub(super) fn remove(&mut self, group: GroupId, id: PendingId) -> bool {
        let Ok(place) = self.place_of(group, id) else {
            return false;
        };
        for key in self.waiters.remove(place).keys {
            self.by_key.remove(&(key, id));
        }
        true
    }

    fn place_of(&self, group: GroupId, id: PendingId) -> Result<usize, usize> {
        (self.waiters).binary_search_by_key(&(group, id), |waiter| (waiter.group, waiter.id))
    }

    /// The place of the group's first waiter.
    fn start_of(&self, group: GroupId) -> usize {
        let (Ok(place) | Err(place)) = self.place_of(group, PendingId(0));
        place
    }
}

impl Requests {
    /// Notes what a batch of entries did to the locks of a group, and wakes the commands that can go on.
    pub(crate) fn note_applied(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
        group: GroupId,
        results: &[Decided],
    ) {
        if replicas.led(group).is_some() && self.locks.note_applied(cx, group, results) {
            self.wake_queue(group);
        }
    }

    /// Queues a command whose entry has met a `lock` on `key`, which `home` decides.
    pub(crate) fn block(
        &mut self,
        replicas: &LocalReplicas,
        id: PendingId,
        (key, lock, home): (Bytes, LogIndex, GroupId),
    ) -> Option<Action> {
        let pending = self.table.get_mut(id)?;
        let (group, command) = (pending.group, pending.work.command()?);
        if Command::purpose(command) == (Purpose::Lock { waits: false }) {
            return Some(Action::conflict());
        }
        if replicas.led(group).is_none() {
            return Some(Action::Resume);
        }
        let mut keys = hashes_of(command);
        // A range deletion names no key.
        keys.push(xxh3_64(&key));
        pending.waits.home = Some(home);
        self.enqueue(id, keys, State::Blocked(lock));
        // The same batch may have released the lock.
        if !self.locks.is_held(group, lock) {
            self.wake_queue(group);
        }
        None
    }

    /// Queues a command behind the waiters that share a key with it. `Ok` if it may be proposed.
    pub(super) fn pass_queue(&mut self, id: PendingId) -> Result<(), Option<Action>> {
        let pending = self.table.get(id).ok_or(None)?;
        let (group, Work::Write { command, .. }) = (pending.group, &pending.work) else {
            return Ok(());
        };
        let first = self.queue.waiters.get(self.queue.start_of(group));
        let purpose = Command::purpose(command);
        if first.is_none_or(|first| first.group != group)
            || matches!(purpose, Purpose::Unlock | Purpose::Upkeep)
        {
            return Ok(());
        }
        let keys = hashes_of(command);
        if !self.queue.is_behind(id, &keys) {
            return Ok(());
        }
        if purpose == (Purpose::Lock { waits: false }) {
            return Err(Some(Action::conflict()));
        }
        self.enqueue(id, keys, State::Behind);
        Err(None)
    }

    /// The home of the lock for which a queued request waits, or for which those before it wait.
    pub(super) fn awaited_home(&self, id: PendingId) -> Option<GroupId> {
        let pending = self.table.get(id)?;
        pending.waits.home.or_else(|| {
            let place = self.queue.place_of(pending.group, id).ok()?;
            self.queue.waiters[place].keys.iter().find_map(|key| {
                let (_, first) = self
                    .queue
                    .by_key
                    .range((*key, PendingId(0))..(*key, id))
                    .next()?;
                self.table.get(*first)?.waits.home
            })
        })
    }

    /// Dispatches the waiters of `group` that nothing holds back any more.
    pub(crate) fn wake_queue(&mut self, group: GroupId) {
        let mut place = self.queue.start_of(group);
        while let Some(waiter) = (self.queue.waiters.get(place)).filter(|own| own.group == group) {
            let is_free = match waiter.state {
                State::Blocked(lock) => !self.locks.is_held(group, lock),
                State::Behind => true,
                State::Woken => false,
            };
            let id = waiter.id;
            if !is_free || self.queue.is_behind(id, &waiter.keys) {
                place += 1;
                continue;
            }
            if waiter.is_lock {
                self.queue.waiters[place].state = State::Woken;
                place += 1;
            } else {
                self.queue.remove(group, id);
            }
            self.defer(id, Action::Resume);
        }
    }

    /// Lets the requests that wait for the leader of `group` go to the next one.
    pub(crate) fn stop_leading(&mut self, cx: &Context, group: GroupId) {
        self.locks.forget(group);
        self.end_pause(cx, group);
        let place = self.queue.start_of(group);
        while let Some(waiter) = (self.queue.waiters.get(place)).filter(|own| own.group == group) {
            let (id, state) = (waiter.id, waiter.state);
            self.queue.remove(group, id);
            if state != State::Woken {
                self.defer(id, Action::Resume);
            }
        }
    }

    fn enqueue(&mut self, id: PendingId, keys: Vec<u64>, state: State) {
        let Some(pending) = self.table.get(id) else {
            return;
        };
        let purpose = pending
            .work
            .command()
            .map(|command| Command::purpose(command));
        self.queue.insert(Waiter {
            group: pending.group,
            id,
            keys,
            is_lock: matches!(purpose, Some(Purpose::Lock { .. })),
            state,
        });
        self.table.set_stage(id, Stage::Queued);
        self.table.end_early(id);
    }
}

impl Action {
    /// Ends a `Lock` that may not wait.
    pub(super) fn conflict() -> Self {
        Self::Finish(Ok(Internal::Conflict.into_answer()))
    }
}

fn hashes_of(command: &[u8]) -> Vec<u64> {
    let mut hashes = Vec::new();
    Command::for_each_key(command, |key| hashes.push(xxh3_64(key)));
    hashes
}
