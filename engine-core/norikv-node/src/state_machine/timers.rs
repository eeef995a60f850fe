//! Timers: the records from which a log entry announces that a value has expired.
//!
//! A key has at most one timer. It is stored under the key, and again in a queue that is sorted by
//! time. A value without an expiry is stored blindly, so it may find a timer and leave it there.
//!
//! **Invariant: a key with a timer and without a live value has expired, and no event has said so.**
//! The event needs nothing of the value, so compactions and snapshots drop that at any moment.

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_protocol::{Change, Response, WatchEvent};
use norikv_types::{GroupId, LogIndex, Threshold, WallMs};

use super::apply::StateMachine;
use super::keys::{queue_key, queued, removal_key, timer_key};
#[cfg(feature = "mutants")]
use super::mutants;
use super::records::{Timer, corrupt, decode_removal, decode_timer, encode_removal, encode_timer};
use super::view::{Cursor as _, StateView};
use crate::PortError;
use crate::command::Outcome;

impl<V: StateView> StateMachine<'_, V> {
    /// Sets the timer of a value that is being stored.
    pub(super) fn set_timer(&mut self, key: &[u8], expires_at: WallMs) -> Result<(), PortError> {
        let (now, index) = (self.record.timestamp, self.record.applied.index);
        // The leader never reads the queue again before the group's time.
        let at = expires_at.max(now);
        match self.timer(key)? {
            Some(old) if old.at == at && at > now => return Ok(()),
            Some(old) => self.changes.delete(queue_key(self.group, old.at, key)),
            None if self.tracked => {}
            None => return Ok(()),
        }
        self.changes.put(
            timer_key(self.group, key),
            encode_timer(Timer { at, index }),
        );
        self.changes
            .put(queue_key(self.group, at, key), Bytes::new());
        Ok(())
    }

    /// Removes the timer of a key that is being deleted.
    pub(super) fn cancel_timer(&mut self, key: &[u8]) -> Result<(), PortError> {
        #[cfg(feature = "mutants")]
        if mutants::keeps_timer_of_deleted_key() {
            return Ok(());
        }
        if let Some(timer) = self.timer(key)? {
            self.remove_timer(key, timer);
        }
        Ok(())
    }

    /// Fires the timers of `keys` that are due. The others have changed since the leader read them.
    pub(super) fn expire(&mut self, keys: Vec<Bytes>) -> Result<Outcome, PortError> {
        let (group, version, now) = (self.group, self.record.applied, self.record.timestamp);
        for key in keys {
            let Some(timer) = self.timer(&key)?.filter(|timer| timer.at <= now) else {
                continue;
            };
            // The event would show the expiry. The timer stays for a later sweep.
            if self.blocked_at(&key, false).is_some() {
                continue;
            }
            self.remove_timer(&key, timer);
            if self.value(&key)?.is_some() {
                continue;
            }
            // Readers have found the key absent before this entry, so the mark has the write's index.
            if self.removal_mark(&key)? < timer.index {
                self.changes
                    .put(removal_key(group, &key), encode_removal(timer.index));
            }
            self.expiries.insert(version.index);
            self.events.push(WatchEvent {
                group,
                key,
                version,
                change: Change::Delete,
            });
        }
        Ok(Outcome::Written { version })
    }

    pub(super) fn absent_since(&self, key: &[u8]) -> Result<LogIndex, PortError> {
        absent_since(self.group, key, |stored_key| self.lookup(stored_key))
    }

    fn remove_timer(&mut self, key: &[u8], timer: Timer) {
        self.changes.delete(timer_key(self.group, key));
        self.changes.delete(queue_key(self.group, timer.at, key));
    }

    fn timer(&self, key: &[u8]) -> Result<Option<Timer>, PortError> {
        let key = timer_key(self.group, key);
        self.lookup(&key)?
            .map(|stored| decode_timer(&key, &stored))
            .transpose()
    }

    fn removal_mark(&self, key: &[u8]) -> Result<LogIndex, PortError> {
        let key = removal_key(self.group, key);
        self.lookup(&key)?
            .map_or(Ok(LogIndex(0)), |stored| decode_removal(&key, &stored))
    }
}

/// An index after which the absent `key` was neither written nor deleted. A value that has expired
/// leaves its timer, and any other a removal mark.
pub(super) fn absent_since(
    group: GroupId,
    key: &[u8],
    lookup: impl Fn(&Bytes) -> Result<Option<Bytes>, PortError>,
) -> Result<LogIndex, PortError> {
    let (timer, removal) = (timer_key(group, key), removal_key(group, key));
    let written_at = lookup(&timer)?
        .map(|stored| decode_timer(&timer, &stored))
        .transpose()?;
    let removed_at = lookup(&removal)?
        .map(|stored| decode_removal(&removal, &stored))
        .transpose()?;
    Ok(removed_at
        .max(written_at.map(|timer| timer.index))
        .unwrap_or_default())
}

/// Answers [`Query::Timers`](crate::ports::Query::Timers).
///
/// # Errors
/// Any error of the view; `Corrupt` if the queue has a malformed key.
pub(crate) fn due_timers<V: StateView>(
    view: &V,
    group: GroupId,
    from: &Bytes,
    until: WallMs,
    limit: u32,
) -> Result<Response, PortError> {
    let end = queue_key(group, WallMs(until.0.saturating_add(1)), &[]);
    let first = queue_key(group, WallMs(0), &[]);
    let start = if (&first..&end).contains(&from) {
        from.clone()
    } else {
        first
    };
    // No timer is ever set before this key. Fired ones leave tombstones, which the next read skips.
    let mut resume = queue_key(group, view.group(group)?.record.timestamp.min(until), &[]);
    let mut cursor = view.range(start, end);
    let (mut keys, mut bytes) = (Vec::new(), 0);
    let next = loop {
        let Some((stored, _)) = cursor.next()? else {
            break cursor
                .key_after_range()
                .and_then(|stored| Some(queued(group, &stored)?.0));
        };
        let (at, key) = queued(group, &stored).ok_or_else(|| corrupt(&stored, &[]))?;
        if stored < resume {
            resume = Bytes::copy_from_slice(&stored);
        }
        if keys.len() as u64 >= u64::from(limit) || bytes >= KEYS_BYTES_MAX.get() {
            break Some(at);
        }
        bytes += key.len();
        keys.push(key);
    };
    Ok(Response::Timers { keys, next, resume })
}

/// Whether a timer is due after `after`, and no later than `until`.
///
/// # Errors
/// Any error of the view.
pub(crate) fn has_timer_between<V: StateView>(
    view: &V,
    group: GroupId,
    after: WallMs,
    until: WallMs,
) -> Result<bool, PortError> {
    let above = |time: WallMs| queue_key(group, WallMs(time.0.saturating_add(1)), &[]);
    Ok(after < until && view.range(above(after), above(until)).next()?.is_some())
}

/// The size limit of the keys in one answer.
const KEYS_BYTES_MAX: Threshold<usize> = Threshold::new("node_timer_page_bytes", 4 << 20);
