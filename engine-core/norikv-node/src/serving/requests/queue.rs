//! The commands that wait at a leader for a lock to end.
//!
//! ```text
//! its entry met a lock ───────────► Blocked ─┬── free ──┬──► leaves the queue
//! an earlier waiter has its key ──► Behind ──┘          └──► Woken, until its request ends: see `keeps_place`
//! ```
//!
//! A waiter is free once its lock has ended, or that lock's `Commit` is in the log, and no earlier waiter
//! shares a key with it. It is then proposed, and may be blocked again.
//!
//! **Invariant: while a command is queued, no later write or prepare that names one of its keys is
//! proposed.** One that is already in the log may still overtake it, and so may a range deletion, which
//! names no key. There is no deadlock: a plain write holds no lock, a release never queues, and a
//! prepare queues only if its attempt holds no lock in a higher group. `shedding` has the exceptions for
//! a queue that is too long, or does not move.

mod shedding;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::ControlFlow::{self, Break, Continue};

use norikv_types::{GroupId, LogIndex};
use xxhash_rust::xxh3::xxh3_64;

use super::action::BlockingLock;
use super::pending::Stage;
use super::{Action, Requests};
use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::command::{Command, Decided, Purpose};
use crate::replicas::LocalReplicas;
use crate::wire::Work;

#[derive(Debug, Default)]
pub(super) struct Queue {
    /// Ascending by group and id, which is the order of arrival.
    waiters: Vec<Waiter>,
    /// The hash of each key of each waiter, and whether that is a prepare. A collision only makes a
    /// command wait.
    by_key: BTreeMap<(u64, PendingId), bool>,
}

#[derive(Debug)]
struct Waiter {
    group: GroupId,
    id: PendingId,
    keys: Vec<u64>,
    is_prepare: bool,
    state: State,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// Its entry has met this lock.
    Blocked(LogIndex),
    /// It shares a key with an earlier waiter.
    Behind,
    /// It is being proposed, and those behind it stay.
    Woken,
}

impl Queue {
    pub(super) const fn is_empty(&self) -> bool {
        self.waiters.is_empty()
    }

    fn is_behind(&self, id: PendingId, keys: &[u64]) -> bool {
        keys.iter().any(|key| self.first_before(id, *key).is_some())
    }

    /// The first waiter for `key`, if it arrived before `id`.
    fn first_before(&self, id: PendingId, key: u64) -> Option<PendingId> {
        let mut earlier = self.by_key.range((key, PendingId(0))..(key, id));
        earlier.next().map(|((_, first), _)| *first)
    }

    /// The most prepares that wait ahead of `id` for any one of `keys`.
    fn prepares_before(&self, id: PendingId, keys: &[u64]) -> u32 {
        let count = |key: &u64| {
            let earlier = self.by_key.range((*key, PendingId(0))..(*key, id));
            earlier.map(|(_, is_prepare)| u32::from(*is_prepare)).sum()
        };
        keys.iter().map(count).max().unwrap_or(0)
    }

    /// Whether a waiter stays queued while it is proposed. A prepare does, since its lock will block those
    /// behind it. So does a write that has met a lock, or each new prepare could overtake it again. Of
    /// several such writes to the same keys, the last one holds the place for all.
    fn keeps_place(&self, position: usize) -> bool {
        let waiter = &self.waiters[position];
        let is_alike = |next: &Waiter| next.state == waiter.state && next.keys == waiter.keys;
        waiter.is_prepare
            || (matches!(waiter.state, State::Blocked(_))
                && !self.waiters.get(position + 1).is_some_and(is_alike))
    }

    fn insert(&mut self, waiter: Waiter) {
        self.remove(waiter.group, waiter.id);
        for key in &waiter.keys {
            self.by_key.insert((*key, waiter.id), waiter.is_prepare);
        }
        let (Ok(position) | Err(position)) = self.position_of(waiter.group, waiter.id);
        self.waiters.insert(position, waiter);
    }

    /// Returns whether the request was first in line for a key, so that another may go on now.
    fn remove(&mut self, group: GroupId, id: PendingId) -> bool {
        let Ok(position) = self.position_of(group, id) else {
            return false;
        };
        let mut was_first = false;
        for key in self.waiters.remove(position).keys {
            was_first |= self.first_before(id, key).is_none();
            self.by_key.remove(&(key, id));
        }
        assert!(
            !self.is_empty() || self.by_key.is_empty(),
            "every key belongs to a waiter"
        );
        was_first
    }

    /// The waiter at `position`, unless that is past the last one of `group`.
    fn get(&self, group: GroupId, position: usize) -> Option<&Waiter> {
        self.waiters
            .get(position)
            .filter(|waiter| waiter.group == group)
    }

    fn position_of(&self, group: GroupId, id: PendingId) -> Result<usize, usize> {
        self.waiters
            .binary_search_by_key(&(group, id), |waiter| (waiter.group, waiter.id))
    }

    /// The position of the group's first waiter.
    fn start_of(&self, group: GroupId) -> usize {
        let (Ok(position) | Err(position)) = self.position_of(group, PendingId(0));
        position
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
        let group = pending.group;
        let command = pending.work.command().expect("only a write has an entry");
        if matches!(
            Command::purpose(command),
            Purpose::Lock { waits: false, .. }
        ) {
            return Action::CONFLICT;
        }
        // Only the leader tracks locks, so nothing would wake the command here.
        if replicas.led(group).is_none() {
            return Action::Resume;
        }
        let mut keys = hashes_of(command);
        // A range deletion names no key.
        keys.push(xxh3_64(&lock.key));
        pending.waits.coordinator_group = Some(lock.coordinator_group);
        self.enqueue(id, keys, State::Blocked(lock.index));
        if self.locks.is_orphaned(cx, group, lock.index) {
            self.step_aside(cx, group, id);
            self.wake_queue(group);
        }
        // A later entry of the same batch may have released the lock already.
        if !self.locks.is_held(group, lock.index) {
            self.wake_queue(group);
        }
        Action::Wait
    }

    /// Queues a command behind the waiters that share a key with it.
    pub(super) fn wait_behind_queue(&mut self, cx: &Context, id: PendingId) -> ControlFlow<Action> {
        let pending = &self.table[id];
        // A transaction across groups does not queue itself, but its prepares may.
        let Work::Write { command, .. } = &pending.work else {
            return Continue(());
        };
        let group = pending.group;
        let has_waiters = self.queue.get(group, self.queue.start_of(group)).is_some();
        let purpose = Command::purpose(command);
        if !has_waiters || matches!(purpose, Purpose::Unlock | Purpose::Upkeep) {
            return Continue(());
        }
        let keys = hashes_of(command);
        if !self.queue.is_behind(id, &keys) {
            return Continue(());
        }
        if matches!(purpose, Purpose::Lock { waits: false, .. }) {
            return Break(Action::CONFLICT);
        }
        if matches!(purpose, Purpose::Lock { .. })
            && let Some(rejection) =
                self.reject_if_hopeless(cx, id, self.queue.prepares_before(id, &keys))
        {
            return Break(rejection);
        }
        self.enqueue(id, keys, State::Behind);
        Break(Action::Wait)
    }

    /// The coordinator group of the lock for which a request, or a waiter before it, waits.
    pub(super) fn awaited_coordinator_group(&self, id: PendingId) -> Option<GroupId> {
        let pending = self.table.get(id)?;
        pending.waits.coordinator_group.or_else(|| {
            let position = self.queue.position_of(pending.group, id).ok()?;
            self.queue.waiters[position].keys.iter().find_map(|key| {
                let first = self.queue.first_before(id, *key)?;
                self.table.get(first)?.waits.coordinator_group
            })
        })
    }

    /// Takes a request out of the queue, if it is there. It may have been all that held back others.
    pub(super) fn leave_queue(&mut self, group: GroupId, id: PendingId) {
        if !self.queue.is_empty() && self.queue.remove(group, id) {
            self.wake_queue(group);
        }
    }

    /// Wakes the waiters for `lock`, whose release is in the log but not committed yet. Their entries follow
    /// it in the same round of replication, so a turn at a hot key takes two rounds instead of three. If the
    /// release fails, they meet the lock again.
    pub(crate) fn wake_before_release(&mut self, group: GroupId, lock: LogIndex) {
        let start = self.queue.start_of(group);
        let mut has_waiters = false;
        for waiter in self.queue.waiters[start..]
            .iter_mut()
            .take_while(|waiter| waiter.group == group)
        {
            if waiter.state == State::Blocked(lock) {
                waiter.state = State::Behind;
                has_waiters = true;
            }
        }
        if has_waiters {
            self.wake_queue(group);
        }
    }

    /// Dispatches the waiters of `group` that nothing holds back any more.
    pub(crate) fn wake_queue(&mut self, group: GroupId) {
        let mut position = self.queue.start_of(group);
        let start = position;
        while let Some(waiter) = self.queue.get(group, position) {
            // In the long queue of a hot key, this saves nearly all lookups.
            let follows_same_keys = position > start
                && !waiter.keys.is_empty()
                && self.queue.waiters[position - 1].keys == waiter.keys;
            let is_free = match waiter.state {
                State::Blocked(lock) => !self.locks.is_held(group, lock),
                State::Behind => true,
                State::Woken => false,
            };
            let id = waiter.id;
            if !is_free || follows_same_keys || self.queue.is_behind(id, &waiter.keys) {
                position += 1;
                continue;
            }
            if self.queue.keeps_place(position) {
                self.queue.waiters[position].state = State::Woken;
                position += 1;
            } else {
                self.queue.remove(group, id);
            }
            self.defer(id, Action::Resume);
        }
    }

    /// Lets the requests that wait for the leader of `group` go to the next one.
    pub(crate) fn stop_leading(&mut self, cx: &Context, group: GroupId) {
        self.locks.remove_group(group);
        self.end_pause(cx, group);
        self.drop_turns(group);
        let position = self.queue.start_of(group);
        while let Some(waiter) = self.queue.get(group, position) {
            let id = waiter.id;
            let state = waiter.state;
            self.queue.remove(group, id);
            // A woken command is already on its way, and must not be sent twice.
            if state != State::Woken {
                self.defer(id, Action::Resume);
            }
        }
    }

    fn enqueue(&mut self, id: PendingId, keys: Vec<u64>, state: State) {
        let pending = &self.table[id];
        let purpose = pending.work.purpose();
        debug_assert!(
            !matches!(
                purpose,
                Some(Purpose::Unlock | Purpose::Lock { waits: false, .. })
            ),
            "a command with {purpose:?} could deadlock in the queue"
        );
        self.queue.insert(Waiter {
            group: pending.group,
            id,
            keys,
            is_prepare: matches!(purpose, Some(Purpose::Lock { .. })),
            state,
        });
        self.table.set_stage(id, Stage::Queued);
        self.table.end_early(id);
        self.note_blocked([id]);
    }
}

pub(super) fn hashes_of(command: &[u8]) -> Vec<u64> {
    let mut hashes = Vec::new();
    Command::for_each_key(command, |key| hashes.push(xxh3_64(key)));
    hashes
}
