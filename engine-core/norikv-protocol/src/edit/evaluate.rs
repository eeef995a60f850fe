//! The rules of an edit. They belong to the format of the log: a changed rule is a new format.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::{LogIndex, Version, WallMs};

use super::{Action, Condition, EditPlan, EditResult, EditStatus, EditStep, Guard, numbers};
use crate::{Change, Expiry, Item};

/// The state of a group before an edit.
pub trait EditState {
    /// Why a lookup fails.
    type Error;

    /// The item of `key`, unless it is absent or has expired.
    ///
    /// # Errors
    /// If the state cannot be read.
    fn get(&self, key: &Bytes) -> Result<Option<Item>, Self::Error>;

    /// Whether the absent `key` may have existed after `index`.
    ///
    /// # Errors
    /// If the state cannot be read.
    fn existed_after(&self, key: &Bytes, index: LogIndex) -> Result<bool, Self::Error>;

    /// The time by which values expire.
    fn now(&self) -> WallMs;

    /// How far that time is ahead of the time of day, in milliseconds.
    fn lead_ms(&self) -> u64 {
        0
    }

    /// The size limit of a value.
    fn value_bytes_max(&self) -> u32;
}

/// What an edit does to a state.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Evaluation {
    /// The steps ran.
    Done {
        /// One for each step.
        results: Vec<EditResult>,
        /// What to store, once for each key.
        changes: Vec<(Bytes, Change)>,
    },
    /// A guard of the whole edit does not hold.
    Refused {
        /// The version of its key; `None` if the key is absent.
        actual: Option<Version>,
    },
    /// The edit exceeds one of the limits in bytes of [`EditPlan`].
    TooLarge {
        /// The size that exceeded its limit.
        bytes: u64,
    },
}

impl EditPlan {
    /// The limit on the steps of an edit. It may have three times as many guards.
    pub const STEPS_MAX: usize = 1_024;
    /// The limit on the values of all steps, which each step may read and copy.
    pub const VISITED_BYTES_MAX: u64 = 128 << 20;
    /// The limit on the values in the results of an edit.
    pub const READ_BYTES_MAX: u64 = 1 << 20;
    /// The limit on the values that an edit stores.
    pub const WRITTEN_BYTES_MAX: u64 = 2 << 20;

    /// Runs the edit on `state` without changing it.
    ///
    /// # Errors
    /// Those of `state`.
    pub fn evaluate<S: EditState>(&self, state: &S) -> Result<Evaluation, S::Error> {
        let mut draft = Draft {
            state,
            changed: BTreeMap::new(),
        };
        for guard in &self.guards {
            if !draft.holds(guard)? {
                let actual = draft.get(&guard.key)?.and_then(|entry| entry.version);
                return Ok(Evaluation::Refused { actual });
            }
        }
        let mut results = Vec::with_capacity(self.steps.len());
        let (mut read, mut visited, mut was_done) = (0, 0, true);
        for step in &self.steps {
            let result = draft.run(step, was_done || !step.chained)?;
            was_done = result.status == EditStatus::Done;
            read += result.value.as_ref().map_or(0, |value| value.len() as u64);
            visited += result.len;
            let written: u64 = draft.changed.values().flatten().map(Entry::len).sum();
            for (bytes, max) in [
                (read, Self::READ_BYTES_MAX),
                (visited, Self::VISITED_BYTES_MAX),
                (written, Self::WRITTEN_BYTES_MAX),
            ] {
                if bytes > max {
                    return Ok(Evaluation::TooLarge { bytes });
                }
            }
            results.push(result);
        }
        let changes = draft.changed.into_iter().map(|(key, entry)| match entry {
            Some(Entry {
                value, expires_at, ..
            }) => (key, Change::Put { value, expires_at }),
            None => (key, Change::Delete),
        });
        Ok(Evaluation::Done {
            results,
            changes: changes.collect(),
        })
    }
}

/// A state with the changes of the steps so far.
struct Draft<'a, S> {
    state: &'a S,
    changed: BTreeMap<Bytes, Option<Entry>>,
}

#[derive(Clone)]
struct Entry {
    value: Bytes,
    expires_at: Option<WallMs>,
    /// `None` if this edit wrote it.
    version: Option<Version>,
}

impl Entry {
    const fn len(&self) -> u64 {
        self.value.len() as u64
    }
}

impl<S: EditState> Draft<'_, S> {
    fn get(&self, key: &Bytes) -> Result<Option<Entry>, S::Error> {
        if let Some(changed) = self.changed.get(key) {
            return Ok(changed.clone());
        }
        Ok(self.state.get(key)?.map(|item| Entry {
            value: item.value,
            expires_at: item.expires_at,
            version: Some(item.version),
        }))
    }

    fn time_of(&self, expiry: Expiry) -> Option<WallMs> {
        match expiry {
            Expiry::Never => None,
            Expiry::AfterMs(ttl_ms) => Some(WallMs(self.state.now().0.saturating_add(ttl_ms))),
            Expiry::At(at) => Some(WallMs(at.0.saturating_add(self.state.lead_ms()))),
        }
    }

    fn holds(&self, Guard { key, condition }: &Guard) -> Result<bool, S::Error> {
        let end = |at: Option<WallMs>| at.unwrap_or(WallMs(u64::MAX));
        Ok(match (*condition, self.get(key)?) {
            (Condition::Exists, Some(_)) | (Condition::Absent, None) => true,
            (Condition::AbsentSince(index), None) => {
                !self.changed.contains_key(key) && !self.state.existed_after(key, index)?
            }
            (Condition::Version(version), Some(entry)) => entry.version == Some(version),
            (Condition::Permanent, Some(entry)) => entry.expires_at.is_none(),
            (Condition::ExpiresBefore(other), Some(entry)) => {
                end(entry.expires_at) < end(self.time_of(other))
            }
            (Condition::ExpiresAfter(other), Some(entry)) => {
                end(entry.expires_at) > end(self.time_of(other))
            }
            _ => false,
        })
    }

    fn run(&mut self, step: &EditStep, mut is_enabled: bool) -> Result<EditResult, S::Error> {
        for guard in &step.guards {
            is_enabled = is_enabled && self.holds(guard)?;
        }
        let before = self.get(&step.key)?;
        let acted = if is_enabled {
            self.act(step, before.as_ref())
        } else {
            Err(EditStatus::Skipped)
        };
        let after = self.changed.get(&step.key).unwrap_or(&before).as_ref();
        let returned = match step.action {
            Action::Increment(_) | Action::IncrementFloat(_) if acted.is_ok() => after,
            _ => before.as_ref().filter(|_| step.reads),
        };
        Ok(EditResult {
            status: acted.err().unwrap_or(EditStatus::Done),
            existed: before.is_some(),
            value: returned.map(|entry| entry.value.clone()),
            len: after.map_or(0, Entry::len),
            expires_at: after.and_then(|entry| entry.expires_at),
        })
    }

    fn act(&mut self, step: &EditStep, before: Option<&Entry>) -> Result<(), EditStatus> {
        let existing = || {
            before
                .map(|entry| entry.value.clone())
                .ok_or(EditStatus::Skipped)
        };
        let value_or = |absent: &'static [u8]| before.map_or(absent, |entry| &entry.value);
        let mut key = &step.key;
        let (value, expiry) = match &step.action {
            Action::Keep => return Ok(()),
            Action::Delete => {
                existing()?;
                self.changed.insert(key.clone(), None);
                return Ok(());
            }
            Action::Put { value, expiry } => (value.clone(), *expiry),
            Action::SetExpiry(expiry) => (existing()?, Some(*expiry)),
            Action::Append(bytes) => (
                self.overwrite(value_or(b""), before.map_or(0, Entry::len), bytes)?,
                None,
            ),
            Action::Overwrite { bytes, .. } if bytes.is_empty() => return Err(EditStatus::Skipped),
            Action::Overwrite { offset, bytes } => {
                (self.overwrite(value_or(b""), *offset, bytes)?, None)
            }
            Action::Increment(by) => (numbers::add_integer(value_or(b"0"), *by)?.into(), None),
            Action::IncrementFloat(by) => (numbers::add_float(value_or(b"0"), by)?.into(), None),
            Action::Rename(to) if to == key => return existing().map(drop),
            Action::Rename(to) => {
                let value = existing()?;
                self.changed.insert(key.clone(), None);
                key = to;
                (value, None)
            }
        };
        let expires_at = match expiry {
            Some(expiry) => self.time_of(expiry),
            None => before.and_then(|entry| entry.expires_at),
        };
        let is_alive = expires_at.is_none_or(|at| at > self.state.now());
        let entry = Entry {
            value,
            expires_at,
            version: None,
        };
        self.changed.insert(key.clone(), is_alive.then_some(entry));
        Ok(())
    }

    fn overwrite(&self, value: &[u8], offset: u64, bytes: &[u8]) -> Result<Bytes, EditStatus> {
        let end = u32::try_from(offset.saturating_add(bytes.len() as u64)).ok();
        let end = end.filter(|end| *end <= self.state.value_bytes_max());
        let end = end.ok_or(EditStatus::TooLarge)? as usize;
        let mut new = alloc::vec![0; end.max(value.len())];
        new[..value.len()].copy_from_slice(value);
        new[end - bytes.len()..end].copy_from_slice(bytes);
        Ok(new.into())
    }
}
