//! Deduplicates writes by their idempotency key. In this module the key is the write's *name*, and
//! the stored record of a named write is a *session*.
//!
//! **Invariant: what a group remembers depends only on the entries it executed.** The n-th named
//! write takes slot n mod the number of slots, so it overwrites the oldest one. A write is
//! forgotten earlier when it is older than [`SESSION_AGE_MS`] by the replicated time, or when all
//! of them take more than [`SESSION_BYTES_MAX`]. Repeating a remembered write changes nothing, so
//! it does not extend how long the write is remembered.
//!
//! Memory holds the hashes of the names, 16 bytes each. The outcome is read from its slot when a
//! name comes back. If two names have the same hash, the second is refused as a different request,
//! since the fingerprint covers the name.
//!
//! A name that is not remembered is new, or was forgotten. Names are forgotten in the order of
//! their writes: a name that was made after the newest forgotten write was never executed.

use alloc::collections::{BTreeMap, VecDeque};

use norikv_types::{GroupId, WallMs};
use xxhash_rust::xxh3::xxh3_128;

use crate::PortError;
use crate::command::Outcome;

use super::apply::StateMachine;
use super::keys;
use super::records::{Session, decode_session, encode_session};
use super::view::{Cursor, StateView};

/// How long a group remembers a named write, in milliseconds of its replicated time.
pub(crate) const SESSION_AGE_MS: u64 = 600_000;
/// The size limit of a group's sessions, in bytes. Above it, the oldest writes are forgotten.
pub(crate) const SESSION_BYTES_MAX: u64 = 16 << 20;

/// The named writes that a group remembers.
#[derive(Debug)]
pub(crate) struct Sessions {
    count_max: u32,
    /// `None` until the slots were read.
    known: Option<SessionIndex>,
}

#[derive(Debug, Default)]
struct SessionIndex {
    /// Oldest first.
    order: VecDeque<SessionEntry>,
    /// The number of each name's write.
    numbers: BTreeMap<u128, u64>,
    /// The number of the next named write.
    next: u64,
    /// The total size of the remembered writes, in bytes.
    bytes: u64,
}

#[derive(Debug, Clone, Copy)]
struct SessionEntry {
    name: u128,
    number: u64,
    stamp: WallMs,
    bytes: u64,
}

impl Sessions {
    /// The sessions of a group that remembers at most `count_max` named writes, not read yet.
    pub(crate) const fn new(count_max: u32) -> Self {
        assert!(count_max > 0, "a group remembers something");
        Self {
            count_max,
            known: None,
        }
    }

    /// Drops the cache, since the group's stored content may have been replaced.
    pub(crate) fn forget(&mut self) {
        self.known = None;
    }

    /// The hash that stands for a name.
    pub(crate) fn name(name: &[u8]) -> u128 {
        xxh3_128(name)
    }

    /// Whether the cache alone proves at `now` that no write had `name`. The name was created at
    /// `since`.
    pub(super) fn is_known_new(&self, name: &[u8], since: Option<WallMs>, now: WallMs) -> bool {
        let Some(known) = &self.known else {
            return false;
        };
        let oldest = || known.order.iter().find(|kept| !is_expired(kept.stamp, now));
        let is_younger = |since| oldest().is_some_and(|oldest| oldest.stamp < since);
        !known.numbers.contains_key(&Self::name(name)) && since.is_none_or(is_younger)
    }

    /// The slot of the `number`-th named write.
    fn slot(&self, number: u64) -> u32 {
        u32::try_from(number % u64::from(self.count_max)).unwrap_or(0)
    }

    fn known<V: StateView>(
        &mut self,
        view: &V,
        group: GroupId,
        now: WallMs,
    ) -> Result<&mut SessionIndex, PortError> {
        let known = match self.known.take() {
            Some(known) => known,
            None => SessionIndex::read(view, group, now)?,
        };
        Ok(self.known.insert(known))
    }
}

impl SessionIndex {
    fn read<V: StateView>(view: &V, group: GroupId, now: WallMs) -> Result<Self, PortError> {
        let range = keys::slots_range(group);
        let mut slots = view.range(range.start, range.end);
        let mut by_number = BTreeMap::new();
        while let Some((key, stored)) = slots.next()? {
            let session = decode_session(&key, &stored)?;
            let entry = SessionEntry {
                name: session.name,
                number: session.number,
                stamp: session.stamp,
                bytes: stored.len() as u64,
            };
            by_number.insert(session.number, entry);
        }
        let mut known = Self {
            next: by_number.last_key_value().map_or(0, |(last, _)| last + 1),
            ..Self::default()
        };
        for entry in by_number.into_values() {
            if !is_expired(entry.stamp, now) {
                known.push(entry);
            }
        }
        Ok(known)
    }

    fn push(&mut self, entry: SessionEntry) {
        self.bytes += entry.bytes;
        self.numbers.insert(entry.name, entry.number);
        self.order.push_back(entry);
    }

    fn pop(&mut self) -> Option<SessionEntry> {
        let oldest = self.order.pop_front()?;
        self.bytes -= oldest.bytes;
        // A name that was used again after it was forgotten has a later number.
        if self.numbers.get(&oldest.name) == Some(&oldest.number) {
            self.numbers.remove(&oldest.name);
        }
        Some(oldest)
    }
}

impl<V: StateView> StateMachine<'_, V> {
    /// The write with this name, if it is remembered.
    pub(super) fn session(&mut self, name: u128) -> Result<Option<Session>, PortError> {
        let (group, now) = (self.group, self.record.stamp);
        let known = self.sessions.known(self.view, group, now)?;
        while known
            .order
            .front()
            .is_some_and(|oldest| is_expired(oldest.stamp, now))
        {
            known.pop();
        }
        let Some(&number) = known.numbers.get(&name) else {
            return Ok(None);
        };
        let key = keys::slot_key(group, self.sessions.slot(number));
        match self.lookup(&key)? {
            Some(stored) => Ok(Some(decode_session(&key, &stored)?)),
            None => Err(super::records::corrupt(&key, &[])),
        }
    }

    /// Whether a write whose name was created at `since` may have been executed and forgotten. Call
    /// it after [`session`](Self::session) has returned `None`. The stored slots decide, so a
    /// replica that has reloaded them decides the same.
    pub(super) fn may_have_forgotten(&self, since: WallMs) -> Result<bool, PortError> {
        let Some(known) = &self.sessions.known else {
            unreachable!("the sessions were just looked at");
        };
        let oldest = known.order.front();
        let first = oldest.map_or(known.next, |oldest| oldest.number);
        if oldest.is_some_and(|oldest| oldest.stamp < since) {
            return Ok(false);
        }
        let Some(newest_forgotten) = first.checked_sub(1) else {
            return Ok(false);
        };
        // A write that was forgotten because of its age is still in its slot.
        let key = keys::slot_key(self.group, self.sessions.slot(newest_forgotten));
        let Some(stored) = self.lookup(&key)? else {
            return Ok(true);
        };
        let session = decode_session(&key, &stored)?;
        Ok(session.number != newest_forgotten || session.stamp >= since)
    }

    /// Remembers the write with this name. Call it after [`session`](Self::session) has returned
    /// `None`.
    pub(super) fn remember(&mut self, name: u128, fingerprint: u64, outcome: &Outcome) {
        let stamp = self.record.stamp;
        let count_max = self.sessions.count_max as usize;
        let Some(known) = &mut self.sessions.known else {
            unreachable!("the sessions were just looked at");
        };
        let number = known.next;
        known.next += 1;
        let stored = encode_session(&Session {
            number,
            name,
            fingerprint,
            stamp,
            outcome: outcome.clone(),
        });
        if known.order.len() >= count_max {
            // The new write takes the slot of the oldest one.
            known.pop();
        }
        let bytes = stored.len() as u64;
        known.push(SessionEntry {
            name,
            number,
            stamp,
            bytes,
        });
        while self
            .sessions
            .known
            .as_ref()
            .is_some_and(SessionIndex::is_over_budget)
            && let Some(oldest) = self.sessions.known.as_mut().and_then(SessionIndex::pop)
        {
            let key = keys::slot_key(self.group, self.sessions.slot(oldest.number));
            self.changes.delete(key);
        }
        let key = keys::slot_key(self.group, self.sessions.slot(number));
        self.changes.put(key, stored);
    }
}

impl SessionIndex {
    /// Whether the sessions exceed their byte limit. A single session never does.
    fn is_over_budget(&self) -> bool {
        self.bytes > SESSION_BYTES_MAX && self.order.len() > 1
    }
}

/// Whether a named write of `stamp` is forgotten at `now`.
fn is_expired(stamp: WallMs, now: WallMs) -> bool {
    stamp.0.saturating_add(SESSION_AGE_MS) <= now.0
}
