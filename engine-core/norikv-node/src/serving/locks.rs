//! What the leader of a group knows of its locks and decisions.
//!
//! It learns them from the outcomes of entries, beginning with the first entry of its term.
//!
//! **Invariant: the state here only decides when to ask and when to try again.** The stored locks
//! decide everything else.

use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::LockStatus;
use norikv_types::{GroupId, LogIndex, Mono};

use crate::base::context::Context;
use crate::command::{Decided, Outcome, Unresolved};

/// The locks and decisions of the groups that are led here.
#[derive(Debug, Default)]
pub(crate) struct KnownLocks {
    /// Ascending by group and index.
    known: Vec<Known>,
    /// The groups of which this node may have missed an outcome.
    stale: Vec<GroupId>,
}

#[derive(Debug, Clone, Copy)]
struct Known {
    group: GroupId,
    record: Unresolved,
    since: Mono,
    /// When to ask its home about it.
    ask_at: Mono,
}

impl KnownLocks {
    pub(crate) const fn is_empty(&self) -> bool {
        self.known.is_empty() && self.stale.is_empty()
    }

    /// Notes the outcomes of a group that is led here. Returns whether a lock may have ended.
    pub(crate) fn note_applied(
        &mut self,
        cx: &Context,
        group: GroupId,
        results: &[Decided],
    ) -> bool {
        let mut has_released = false;
        for decided in results {
            let (index, attempt, is_decision) = match &decided.outcome {
                Outcome::Locked(reading) => (reading.lock, reading.attempt, false),
                Outcome::Blocked { lock, attempt, .. } => (*lock, *attempt, false),
                Outcome::Committed { attempt, is_kept } => {
                    self.remove(group, attempt.at.index);
                    has_released = true;
                    if !is_kept {
                        continue;
                    }
                    (attempt.at.index, *attempt, true)
                }
                Outcome::Unlocked {
                    lock: Some(lock), ..
                } => {
                    self.remove(group, *lock);
                    has_released = true;
                    continue;
                }
                Outcome::Unresolved(all) => {
                    self.known.retain(|known| {
                        let place = all.binary_search_by_key(&known.record.index, |own| own.index);
                        known.group != group || place.is_ok_and(|at| all[at] == known.record)
                    });
                    all.iter().for_each(|record| self.add(cx, group, *record));
                    has_released = true;
                    continue;
                }
                // A repair has put the storage ahead of the log.
                Outcome::Skipped => {
                    self.mark_stale(group);
                    continue;
                }
                _ => continue,
            };
            let record = Unresolved {
                index,
                attempt,
                is_decision,
            };
            self.add(cx, group, record);
        }
        has_released
    }

    pub(crate) fn is_held(&self, group: GroupId, lock: LogIndex) -> bool {
        (self.place_of(group, lock)).is_ok_and(|at| !self.known[at].record.is_decision)
    }

    pub(crate) fn remove(&mut self, group: GroupId, index: LogIndex) {
        if let Ok(place) = self.place_of(group, index) {
            self.known.remove(place);
        }
    }

    /// Sets when to ask about a lock or a decision.
    pub(crate) fn ask_at(&mut self, group: GroupId, index: LogIndex, at: Mono) {
        if let Ok(place) = self.place_of(group, index) {
            self.known[place].ask_at = at;
        }
    }

    /// The locks and decisions to ask about now. Each is returned once, until [`Self::ask_at`].
    pub(crate) fn take_overdue(&mut self, now: Mono) -> Vec<(GroupId, Unresolved)> {
        let mut overdue = Vec::new();
        for known in self.known.iter_mut().filter(|known| known.ask_at <= now) {
            known.ask_at = Mono::MAX;
            overdue.push((known.group, known.record));
        }
        overdue
    }

    pub(crate) fn mark_stale(&mut self, group: GroupId) {
        if group != GroupId::MAP && !self.stale.contains(&group) {
            self.stale.push(group);
        }
    }

    pub(crate) fn take_stale(&mut self) -> Vec<GroupId> {
        core::mem::take(&mut self.stale)
    }

    /// Drops what it knows of a group that is no longer led here.
    pub(crate) fn forget(&mut self, group: GroupId) {
        self.known.retain(|known| known.group != group);
        self.stale.retain(|stale| *stale != group);
    }

    /// The oldest lock of each group.
    pub(crate) fn oldest(&self, now: Mono) -> Vec<LockStatus> {
        let mut oldest = Vec::<LockStatus>::new();
        for known in self.known.iter().filter(|known| !known.record.is_decision) {
            if oldest.last().is_none_or(|last| last.group != known.group) {
                let home = known.record.attempt.home;
                oldest.push(LockStatus::new(known.group, home, now.since(known.since)));
            }
        }
        oldest
    }

    pub(crate) fn longest_held(&self, now: Mono) -> Duration {
        let oldest = self.oldest(now).into_iter();
        oldest.map(|lock| lock.age).max().unwrap_or_default()
    }

    fn add(&mut self, cx: &Context, group: GroupId, record: Unresolved) {
        if let Err(place) = self.place_of(group, record.index) {
            let known = Known {
                group,
                record,
                since: cx.now,
                ask_at: cx.now + cx.config.resolve_locks_after,
            };
            self.known.insert(place, known);
        }
    }

    fn place_of(&self, group: GroupId, index: LogIndex) -> Result<usize, usize> {
        (self.known)
            .binary_search_by_key(&(group, index), |known| (known.group, known.record.index))
    }
}
