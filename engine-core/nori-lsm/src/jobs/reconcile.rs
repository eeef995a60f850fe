//! Decides which versions of each key a flush or compaction writes.
//!
//! **Invariant: for every later reader, a key reads the same before and after.** The versions of a
//! key come in from the newest to the oldest. Only those that later readers need are written:
//!
//! - Versions older than a put, a tombstone or the newest range tombstone over the key are shadowed
//!   and dropped.
//! - Operands are merged onto the value below them, or, where that may lie in another table or can
//!   still expire, with each other. What cannot be merged stays as it is.
//! - A value that has expired, or that the compaction filter removes, becomes a tombstone.
//! - A tombstone stays where an older version may lie below; otherwise it is dropped.
//!
//! A callback that panics changes nothing: its key stays as it is.
//!
//! Earlier readers have views of their own, with the old tables. So nothing has to be kept here for
//! snapshots.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use nori_sstable::{InternalKeyRef, SeqNo, VALUE_BYTES_MAX, ValueKind};
use norikv_types::WallMs;

use crate::Error;
use crate::base::compaction_filter::FilterDecision;
use crate::base::expiry;
use crate::base::keys;
use crate::base::rules::{Rules, State};
use crate::tree::value_file::{ValueFiles, time_bytes};

/// One version of the key.
#[derive(Debug, Clone)]
struct Version {
    seqno: SeqNo,
    kind: ValueKind,
    /// Where its value lies among the values.
    value: Range<usize>,
}

/// The versions of a key that are to be written, the newest first.
#[derive(Debug)]
pub(crate) struct KeptVersions<'a> {
    key: &'a [u8],
    versions: &'a [Version],
    values: &'a [u8],
}

/// Processes the versions of one key at a time. For each key, call [`begin`](Self::begin), then
/// [`add`](Self::add) while [`wants`](Self::wants) returns true, then [`end`](Self::end).
#[derive(Debug)]
pub(crate) struct Reconcile {
    rules: Arc<Rules>,
    now: WallMs,
    caller: Caller,
    /// The value files that pointers lead into.
    files: Arc<ValueFiles>,
    key: Vec<u8>,
    /// The newest range tombstone over the key.
    covering: Option<SeqNo>,
    versions: Vec<Version>,
    values: Vec<u8>,
    /// Older versions no longer matter.
    settled: bool,
}

/// The kind of job that decides.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Caller {
    /// A flush, which does not call the compaction filter.
    Flush,
    /// A compaction, which calls the compaction filter.
    Compaction,
}

impl<'a> KeptVersions<'a> {
    /// Versions and their values.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (InternalKeyRef<'a>, &'a [u8])> {
        let (key, values) = (self.key, self.values);
        self.versions.iter().map(move |version| {
            let internal = InternalKeyRef::new(key, version.seqno, version.kind);
            (internal, &values[version.value.clone()])
        })
    }
}

impl Reconcile {
    /// `now` is the time by which values expire; `files` are the value files that pointers lead
    /// into.
    pub(crate) const fn new(
        rules: Arc<Rules>,
        now: WallMs,
        caller: Caller,
        files: Arc<ValueFiles>,
    ) -> Self {
        Self {
            rules,
            now,
            caller,
            files,
            key: Vec::new(),
            covering: None,
            versions: Vec::new(),
            values: Vec::new(),
            settled: false,
        }
    }

    /// Starts on `key`, which includes the prefix of its keyspace. `covering` is the newest range
    /// tombstone over the key among the sources.
    pub(crate) fn begin(&mut self, key: &[u8], covering: Option<SeqNo>) {
        self.key.clear();
        self.key.extend_from_slice(key);
        self.covering = covering;
        self.versions.clear();
        self.values.clear();
        self.settled = self.rules.state(keys::id_of(key)) == State::Dropped;
    }

    /// Drops all versions of the key: a newer table hides them.
    pub(crate) const fn skip(&mut self) {
        self.settled = true;
    }

    /// The key that is being decided.
    pub(crate) fn key(&self) -> &[u8] {
        &self.key
    }

    /// Whether a version of the key with this seqno still matters.
    pub(crate) fn wants(&mut self, seqno: SeqNo) -> bool {
        if self.covering.is_some_and(|covering| seqno < covering) {
            self.settled = true;
        }
        !self.settled
    }

    /// Adds the next older version of the key, which it [`wants`](Self::wants).
    pub(crate) fn add(&mut self, seqno: SeqNo, kind: ValueKind, value: &[u8]) {
        debug_assert!(!self.settled, "it is wanted");
        assert!(
            self.versions.last().is_none_or(|newer| seqno < newer.seqno),
            "versions of a key come from the newest to the oldest"
        );
        self.settled = kind != ValueKind::Merge;
        let value = self.push_value(&[value]);
        self.versions.push(Version { seqno, kind, value });
    }

    /// Returns the versions of the key to write, the newest first. `is_below` returns whether older
    /// versions of the key may exist below the sources.
    ///
    /// # Errors
    /// `Table`, `Corrupt` when a value that has to be looked at is in a file and cannot be read.
    pub(crate) fn end(
        &mut self,
        is_below: impl FnOnce(&[u8]) -> bool,
    ) -> Result<KeptVersions<'_>, Error> {
        let is_decided = match self.versions.as_slice() {
            [] => true,
            // Most keys are like this.
            [only] => {
                matches!(only.kind, ValueKind::Put | ValueKind::Pointer) && !self.has_filter()
            }
            _ => false,
        };
        if is_decided {
            return Ok(self.kept());
        }
        // Versions under a range tombstone do not matter. If any of them exist below, the range
        // tombstone is written too.
        let is_bottommost = self.covering.is_some() || !is_below(&self.key);
        self.decide(is_bottommost)?;
        Ok(self.kept())
    }

    fn kept(&self) -> KeptVersions<'_> {
        KeptVersions {
            key: &self.key,
            versions: &self.versions,
            values: &self.values,
        }
    }

    /// Appends a value, given in parts.
    fn push_value(&mut self, parts: &[&[u8]]) -> Range<usize> {
        let start = self.values.len();
        for part in parts {
            self.values.extend_from_slice(part);
        }
        start..self.values.len()
    }

    /// `is_bottommost`: no older version of the key matters.
    fn decide(&mut self, is_bottommost: bool) -> Result<(), Error> {
        self.fold(is_bottommost)?;
        let Some(newest) = self.versions.first() else {
            return Ok(());
        };
        let is_deleted = match newest.kind {
            ValueKind::Tombstone => true,
            ValueKind::Expiring | ValueKind::ExpiringPointer if self.is_expired(newest) => true,
            ValueKind::Merge => false,
            _ => self.has_filter() && self.is_filtered()?,
        };
        if is_deleted {
            self.versions[0].kind = ValueKind::Tombstone;
            self.versions[0].value = 0..0;
            self.versions.truncate(usize::from(!is_bottommost));
        }
        Ok(())
    }

    /// Merges operands as far as possible.
    fn fold(&mut self, is_bottommost: bool) -> Result<(), Error> {
        let operand_count = self
            .versions
            .iter()
            .take_while(|version| version.kind == ValueKind::Merge)
            .count();
        let (operands, base) = self.versions.split_at(operand_count);
        let Some(newest) = operands.first().map(|version| version.seqno) else {
            return Ok(());
        };
        let kind = match base.first() {
            // Operands do not expire with the value under them.
            Some(base) if is_expiring(base.kind) && !self.is_expired(base) => ValueKind::Merge,
            None if !is_bottommost => ValueKind::Merge,
            _ => ValueKind::Put,
        };
        if kind == ValueKind::Merge && operand_count == 1 {
            return Ok(());
        }
        let stored = |version: &Version| &self.values[version.value.clone()];
        let read;
        let onto = match base.first() {
            Some(base) if base.kind == ValueKind::Put => Some(stored(base)),
            Some(base) if base.kind == ValueKind::Pointer => {
                read = self.files.read(stored(base))?;
                Some(&*read)
            }
            _ => None,
        };
        let keyspace = keys::id_of(&self.key);
        let user = keys::user_key(&self.key);
        let mut values = operands.iter().map(stored);
        // A value may lie below, so the operands are merged only with each other.
        let onto = match kind {
            ValueKind::Merge => values.next_back(),
            _ => onto,
        };
        // Operands that cannot be merged are kept. Reads then fail until the key is put or deleted.
        let value = match catch_panic(|| self.rules.fold(keyspace, user, onto, values)) {
            Some(Ok(value)) if fits(value.len()) => value,
            _ => return Ok(()),
        };
        let kept = match kind {
            ValueKind::Merge => operand_count,
            _ => self.versions.len(),
        };
        let folded = Version {
            seqno: newest,
            kind,
            value: self.push_value(&[&value]),
        };
        self.versions.splice(..kept, [folded]);
        Ok(())
    }

    fn is_expired(&self, version: &Version) -> bool {
        expiry::is_expired(&self.values[version.value.clone()], self.now)
    }

    /// Applies the keyspace's compaction filter to the newest version, which may change its value.
    /// Returns true if the version is to be removed.
    fn is_filtered(&mut self) -> Result<bool, Error> {
        let Some(filter) = self.rules.filter(&self.key) else {
            return Ok(false);
        };
        let newest = &self.versions[0];
        let stored = &self.values[newest.value.clone()];
        let (time, value) = stored.split_at(time_bytes(newest.kind).min(stored.len()));
        let read;
        let value = if newest.kind.is_pointer() {
            read = self.files.read(value)?;
            &read
        } else {
            value
        };
        let decision = catch_panic(|| filter.filter(keys::user_key(&self.key), value));
        match decision.unwrap_or(FilterDecision::Keep) {
            FilterDecision::Change(value) if fits(time.len() + value.len()) => {
                let changed = [time, &value].concat();
                self.versions[0].kind = if is_expiring(newest.kind) {
                    ValueKind::Expiring
                } else {
                    ValueKind::Put
                };
                self.versions[0].value = self.push_value(&[&changed]);
                Ok(false)
            }
            FilterDecision::Remove => Ok(true),
            FilterDecision::Keep | FilterDecision::Change(_) => Ok(false),
        }
    }

    fn has_filter(&self) -> bool {
        self.caller == Caller::Compaction && self.rules.filter(&self.key).is_some()
    }
}

/// Runs a user callback. Returns `None` if it panics, so that background work can continue. The
/// panic has already been reported by then.
pub(super) fn catch_panic<T>(callback: impl FnOnce() -> T) -> Option<T> {
    #[cfg(any(test, unix, windows))]
    return std::panic::catch_unwind(core::panic::AssertUnwindSafe(callback)).ok();
    #[cfg(not(any(test, unix, windows)))]
    return Some(callback());
}

const fn is_expiring(kind: ValueKind) -> bool {
    matches!(kind, ValueKind::Expiring | ValueKind::ExpiringPointer)
}

/// Whether a table takes a value of this length.
const fn fits(bytes: usize) -> bool {
    bytes as u64 <= VALUE_BYTES_MAX as u64
}

#[cfg(test)]
mod tests;
