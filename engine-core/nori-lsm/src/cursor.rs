//! A position among the keys of a snapshot.
//!
//! **Invariant: a cursor stands on a key that exists, with its value as of the snapshot, or
//! nowhere.** The cursor turns the versions of a key into one value: later versions are not seen,
//! older ones are shadowed, deleted and expired ones are skipped, operands are merged.
//!
//! Going forward, the merge under a cursor stands on the entry that holds the value, and only the
//! key is copied. Going backward, the versions of a key come from the oldest to the newest, so the
//! merge has passed all of them when the value is known.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use nori_sstable::{InternalKeyRef, IterOptions, SeqNo, ValueKind};
use norikv_types::{Mutant, WallMs, breaks};

use crate::cover::Cover;
use crate::keyspace::{self, ID_BYTES};
use crate::merge::Merge;
use crate::resolve::{Base, Raw, Resolve};
use crate::snapshot::Snapshot;
use crate::source::{Source, Within};
use crate::values::{Stored, ValueReaders};
use crate::view::{OWN_SEQNO_MIN, View};
use crate::{Error, expiry};

/// Moves through a range of a keyspace in a snapshot, in both directions. It stands nowhere until
/// it is positioned, and again once it has left the range at either end.
///
/// After an error it stands nowhere until it is positioned anew.
pub struct Cursor {
    view: Arc<View>,
    at: SeqNo,
    /// The last of the transaction's own writes that it sees.
    own: SeqNo,
    now: WallMs,
    /// The bounds as keys of the tree: `lower` is included, `upper` is not.
    lower: Bytes,
    upper: Bytes,
    /// Set when the range holds exactly the keys with a prefix.
    within: Option<Within>,
    merge: Option<Merge>,
    /// The range tombstones of each source that has any, with the source's place; ascending.
    covers: Vec<(usize, Cover)>,
    direction: Direction,
    /// The key that it stands on, as the tree has it, or the last that it passed.
    key: Vec<u8>,
    version: SeqNo,
    value: Value,
    values: ValueReaders,
    /// Steps in a row that met a covered entry.
    covered_steps: u32,
    /// The versions of the key that is being read backward, the oldest first.
    versions: Vec<Raw>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Direction {
    Forward,
    Backward,
}

#[derive(Debug)]
enum Value {
    /// It stands nowhere.
    None,
    /// In the entry under the merge, from this byte on.
    Current(usize),
    /// In a value file; the pointer stands in the entry under the merge, from this byte on.
    Pointed(usize),
    Held(Stored),
}

impl Cursor {
    /// Over the keys of the tree from `lower` (included) to `upper` (excluded), of one keyspace.
    pub(crate) fn new(snapshot: &Snapshot, (lower, upper): (Bytes, Bytes)) -> Self {
        Self {
            view: Arc::clone(&snapshot.view),
            at: snapshot.seqno,
            own: snapshot.own,
            now: snapshot.now,
            lower,
            upper,
            within: None,
            merge: None,
            covers: Vec::new(),
            direction: Direction::Forward,
            key: Vec::new(),
            version: SeqNo(0),
            value: Value::None,
            values: ValueReaders::new(IterOptions::default()),
            covered_steps: 0,
            versions: Vec::new(),
        }
    }

    /// As [`new`](Self::new), over a range that holds exactly the keys with the prefix `range.0`.
    pub(crate) fn of_prefix(snapshot: &Snapshot, range: (Bytes, Bytes)) -> Self {
        let (prefix, end) = range.clone();
        Self {
            within: Some(Within { prefix, end }),
            ..Self::new(snapshot, range)
        }
    }

    /// Moves to the first key; returns whether there is one.
    ///
    /// # Errors
    /// `Table` when a block cannot be read; `Merge`, `NoMergeOperator`.
    pub fn first(&mut self) -> Result<bool, Error> {
        let lower = self.lower.clone();
        self.forward_from(&lower)
    }

    /// Moves to the last key; returns whether there is one.
    ///
    /// # Errors
    /// As [`first`](Self::first).
    pub fn last(&mut self) -> Result<bool, Error> {
        let upper = self.upper.clone();
        self.backward_from(&upper)
    }

    /// Moves to the first key at or behind `key`; returns whether there is one.
    ///
    /// # Errors
    /// As [`first`](Self::first).
    pub fn seek(&mut self, key: &[u8]) -> Result<bool, Error> {
        let from = keyspace::tree_key(keyspace::id_of(&self.lower), key);
        self.forward_from(&from.max(self.lower.clone()))
    }

    /// Moves to the last key at or before `key`; returns whether there is one.
    ///
    /// # Errors
    /// As [`first`](Self::first).
    pub fn seek_back(&mut self, key: &[u8]) -> Result<bool, Error> {
        let id = keyspace::id_of(&self.lower).to_be_bytes();
        let behind = Bytes::from([&id, key, &[0]].concat());
        self.backward_from(&behind.min(self.upper.clone()))
    }

    /// Moves to the next key; returns whether there is one. A cursor that stands nowhere stays
    /// there.
    ///
    /// # Errors
    /// As [`first`](Self::first).
    #[expect(
        clippy::should_implement_trait,
        reason = "moves both ways and can fail; it gives places, not items"
    )]
    pub fn next(&mut self) -> Result<bool, Error> {
        if !self.is_valid() {
            return Ok(false);
        }
        if self.direction == Direction::Forward {
            return self.settle(Self::find_next);
        }
        let key = core::mem::take(&mut self.key);
        self.turn(Direction::Forward, &key)?;
        self.key = key;
        self.settle(Self::find_next)
    }

    /// Moves to the key before; returns whether there is one. A cursor that stands nowhere stays
    /// there.
    ///
    /// # Errors
    /// As [`first`](Self::first).
    pub fn prev(&mut self) -> Result<bool, Error> {
        if !self.is_valid() {
            return Ok(false);
        }
        if self.direction == Direction::Forward {
            let key = core::mem::take(&mut self.key);
            self.turn(Direction::Backward, &key)?;
        }
        self.settle(Self::find_prev)
    }

    /// Whether it stands on a key.
    #[must_use]
    pub const fn is_valid(&self) -> bool {
        !matches!(self.value, Value::None)
    }

    /// The key that it stands on.
    ///
    /// # Panics
    /// When it stands nowhere.
    #[must_use]
    pub fn key(&self) -> &[u8] {
        keyspace::user_key(self.tree_key())
    }

    /// The value of the key. A value that lies in a value file is read only now.
    ///
    /// # Errors
    /// `Table` when it cannot be read; the cursor stays where it is.
    ///
    /// # Panics
    /// When it stands nowhere.
    pub fn value(&mut self) -> Result<&[u8], Error> {
        self.fetch()?;
        match (&self.value, &self.merge) {
            (Value::Held(Stored::Here(value)), _) => Ok(value),
            (Value::Current(from), Some(merge)) => {
                let stored = merge.current().map_or(&[][..], |source| source.value_ref());
                Ok(stored.get(*from..).unwrap_or(&[]))
            }
            _ => panic!("the cursor stands nowhere"),
        }
    }

    /// The value of the key as owned bytes, which share memory where that is worth it.
    ///
    /// # Errors
    /// As [`value`](Self::value).
    ///
    /// # Panics
    /// When it stands nowhere.
    pub fn value_bytes(&mut self) -> Result<Bytes, Error> {
        self.fetch()?;
        match (&self.value, &self.merge) {
            (Value::Held(Stored::Here(value)), _) => Ok(value.clone()),
            (Value::Current(from), Some(merge)) => {
                let stored = merge
                    .current()
                    .map_or(Bytes::new(), |source| source.value());
                Ok(match from {
                    0 => stored,
                    from => stored.slice((*from).min(stored.len())..),
                })
            }
            _ => panic!("the cursor stands nowhere"),
        }
    }

    /// Reads the value if it lies in a value file.
    fn fetch(&mut self) -> Result<(), Error> {
        let value = match (&self.value, &self.merge) {
            (Value::Held(Stored::There(values, pointer)), _) => {
                self.values.read(values, pointer)?
            }
            (Value::Pointed(from), Some(merge)) => {
                let source = merge.current().expect("the cursor stands on an entry");
                let stored = source.value_ref();
                let values = source.file_of(source.key().kind, stored)?;
                let values = values.expect("a pointer leads into a file");
                let pointer = stored.get(*from..).unwrap_or(&[]);
                self.values.read(&values, pointer)?
            }
            _ => return Ok(()),
        };
        self.value = Value::Held(Stored::Here(value));
        Ok(())
    }

    /// The write that made the value, or the last that was merged onto it.
    ///
    /// # Panics
    /// When it stands nowhere.
    #[must_use]
    pub fn version(&self) -> SeqNo {
        assert!(self.is_valid(), "the cursor stands nowhere");
        self.version
    }

    /// The key of the tree that it stands on.
    pub(crate) fn tree_key(&self) -> &[u8] {
        assert!(self.is_valid(), "the cursor stands nowhere");
        &self.key
    }

    /// A key behind the range; the keyspace has no record between the range and this key. It is the
    /// lowest key with a record, or for a prefix the first key behind the prefix. `None` until the
    /// cursor has gone forward over the end of the range.
    pub(crate) fn behind(&self) -> Option<Bytes> {
        if self.is_valid() || self.direction == Direction::Backward {
            return None;
        }
        if self.within.is_some() {
            // Tables behind the prefix may have been skipped, so this gives the lowest possible
            // key.
            let is_same = keyspace::id_of(&self.upper) == keyspace::id_of(&self.lower);
            return is_same.then(|| Bytes::copy_from_slice(keyspace::user_key(&self.upper)));
        }
        let source = self.merge.as_ref()?.current()?;
        let key = source.key().user;
        let is_behind = *key >= *self.upper && keyspace::id_of(key) == keyspace::id_of(&self.lower);
        is_behind.then(|| Bytes::copy_from_slice(keyspace::user_key(key)))
    }

    fn forward_from(&mut self, from: &[u8]) -> Result<bool, Error> {
        self.key.clear();
        self.turn(Direction::Forward, from)?;
        self.settle(Self::find_next)
    }

    fn backward_from(&mut self, to: &[u8]) -> Result<bool, Error> {
        self.turn(Direction::Backward, to)?;
        self.settle(Self::find_prev)
    }

    /// Positions the merge: forward at or behind `key`, backward before it.
    fn turn(&mut self, direction: Direction, key: &[u8]) -> Result<(), Error> {
        self.value = Value::None;
        self.direction = direction;
        self.covered_steps = 0;
        let merge = match &mut self.merge {
            Some(merge) => merge,
            None => {
                let mut sources = self.view.sources(self.within.as_ref());
                let mut covering = Vec::new();
                for (index, source) in sources.iter_mut().enumerate() {
                    let at = match self.view.own.is_some() && index == 0 {
                        true => self.own,
                        false => self.at,
                    };
                    source.pass_by(&covering);
                    let sets = source.range_tombstones(at);
                    if !sets.is_empty() {
                        covering.extend(sets.iter().map(|set| (set.clone(), at)));
                        self.covers.push((index, Cover::new(sets, at)));
                    }
                }
                self.merge.insert(Merge::new(sources))
            }
        };
        match direction {
            Direction::Forward => merge.seek(Some(key)),
            Direction::Backward => merge.seek_before(Some(key)),
        }
    }

    fn settle(
        &mut self,
        find: impl FnOnce(&mut Self) -> Result<Option<Value>, Error>,
    ) -> Result<bool, Error> {
        self.value = Value::None;
        if let Some(value) = find(self)? {
            self.value = value;
        }
        Ok(self.is_valid())
    }

    /// Goes forward to the next key that exists; versions of `key` are skipped.
    fn find_next(&mut self) -> Result<Option<Value>, Error> {
        let (mut passed, mut unseen) = (0, 0);
        while let Some(source) = self.merge().current() {
            let key = source.key();
            let (seqno, kind) = (key.seqno, key.kind);
            if *key.user == *self.key {
                passed += 1;
                self.pass_version(passed > PASSED_STEPS_MAX)?;
                continue;
            }
            if *key.user >= *self.upper {
                return Ok(None);
            }
            if !self.sees(seqno) {
                unseen += 1;
                self.pass_unseen(unseen % PASSED_STEPS_MAX == 0)?;
                continue;
            }
            if !self.covers.is_empty() && self.pass_covered()? {
                continue;
            }
            let merge = self.merge.as_ref().expect("the cursor was positioned");
            let source = merge.current().expect("it did not move");
            self.key.clear();
            self.key.extend_from_slice(source.key().user);
            self.version = seqno;
            match kind {
                ValueKind::Put => return Ok(Some(Value::Current(0))),
                ValueKind::Pointer => return Ok(Some(Value::Pointed(0))),
                ValueKind::Expiring | ValueKind::ExpiringPointer
                    if !expiry::is_expired(source.value_ref(), self.now) =>
                {
                    return Ok(Some(match kind {
                        ValueKind::Expiring => Value::Current(expiry::TIME_BYTES),
                        _ => Value::Pointed(expiry::TIME_BYTES),
                    }));
                }
                ValueKind::Tombstone if breaks(Mutant::IterGivesDeleted) => {
                    return Ok(Some(Value::Current(0)));
                }
                ValueKind::Tombstone | ValueKind::Expiring | ValueKind::ExpiringPointer => {
                    self.merge_mut().next()?;
                }
                ValueKind::Merge => {
                    if let Some(value) = self.fold_forward()? {
                        return Ok(Some(Value::Held(value)));
                    }
                }
            }
        }
        Ok(None)
    }

    /// Skips one version of `key`, or with `all` every version that its source has: a key that is
    /// written often has thousands in a memtable.
    fn pass_version(&mut self, all: bool) -> Result<(), Error> {
        let merge = self.merge.as_mut().expect("the cursor was positioned");
        if !all {
            return merge.next();
        }
        // No key lies between this one and itself with a zero behind it.
        self.key.push(0);
        let passed = merge.jump(&self.key);
        self.key.pop();
        passed
    }

    /// Skips a version that was written after the snapshot, or with `all` every such version of its
    /// key in its source.
    fn pass_unseen(&mut self, all: bool) -> Result<(), Error> {
        let merge = self.merge.as_mut().expect("the cursor was positioned");
        if !all {
            return merge.next();
        }
        let key = merge.current().expect("it did not move").key();
        let seen = match key.seqno >= OWN_SEQNO_MIN {
            true => self.own,
            false => self.at,
        };
        let user = Vec::from(key.user);
        merge.jump_to_version(&user, seen)
    }

    /// Reads `key`. The merge stands on its newest visible version, which is an operand.
    fn fold_forward(&mut self) -> Result<Option<Stored>, Error> {
        let mut resolve = Resolve::default();
        let mut base = None;
        while let Some(source) = self.merge().current()
            && *source.key().user == *self.key
        {
            let (seqno, now) = (source.key().seqno, self.now);
            if self.sees(seqno) {
                let raw = raw(source)?;
                resolve.cover(self.covering());
                base = resolve.offer(raw, || now);
                if base.is_some() {
                    break;
                }
            }
            self.merge_mut().next()?;
        }
        let base = base.unwrap_or(Base::Nothing);
        let read = resolve.finish(&self.view.rules, &self.key, base)?;
        Ok(read.map(|(_, value)| value))
    }

    /// Goes backward to the next key that exists.
    fn find_prev(&mut self) -> Result<Option<Value>, Error> {
        while let Some(source) = self.merge().current() {
            let user = source.key().user;
            if *user < *self.lower {
                return Ok(None);
            }
            if !self.covers.is_empty() {
                // Before any version is read: a jump must not skip only some versions of a key.
                let seqno = source.key().seqno;
                if self.sees(seqno) && self.pass_covered()? {
                    continue;
                }
            }
            let merge = self.merge.as_ref().expect("the cursor was positioned");
            let source = merge.current().expect("it did not move");
            self.key.clear();
            self.key.extend_from_slice(source.key().user);
            let read = match self.gather_versions()? {
                true => self.fold_backward()?,
                false => self.search_backward()?,
            };
            if let Some((version, value)) = read {
                self.version = version;
                return Ok(Some(Value::Held(value)));
            }
        }
        Ok(None)
    }

    /// Goes backward over the versions of `key` and gathers those that matter; false when there are
    /// too many to visit.
    fn gather_versions(&mut self) -> Result<bool, Error> {
        self.versions.clear();
        let mut passed = 0;
        while let Some(source) = self.merge().current()
            && *source.key().user == *self.key
        {
            passed += 1;
            if passed > 2 * PASSED_STEPS_MAX {
                return Ok(false);
            }
            let (seqno, kind) = (source.key().seqno, source.key().kind);
            if self.sees(seqno) && !self.is_covered(seqno) {
                if kind != ValueKind::Merge {
                    // It shadows the older ones.
                    self.versions.clear();
                }
                let raw = raw(self.merge().current().expect("it did not move"))?;
                self.versions.push(raw);
            }
            self.merge_mut().prev()?;
        }
        Ok(true)
    }

    /// Reads `key` by a look-up, which begins with its newest version, and moves the merge before
    /// it.
    fn search_backward(&mut self) -> Result<Option<(SeqNo, Stored)>, Error> {
        let merge = self.merge.as_mut().expect("the cursor was positioned");
        while merge
            .current()
            .is_some_and(|source| *source.key().user == *self.key)
        {
            merge.jump(&self.key)?;
        }
        self.view.find(&self.key, self.at, self.own, || self.now)
    }

    /// Reads `key`, whose visible versions were gathered.
    fn fold_backward(&mut self) -> Result<Option<(SeqNo, Stored)>, Error> {
        let mut resolve = Resolve::default();
        let mut base = Base::Nothing;
        let now = self.now;
        while let Some(raw) = self.versions.pop() {
            if let Some(found) = resolve.offer(raw, || now) {
                base = found;
                break;
            }
        }
        resolve.finish(&self.view.rules, &self.key, base)
    }

    /// Whether a range tombstone covers the entry under the merge. If so, the merge has moved on:
    /// by one entry, or, if the tombstone is of a newer source, over all that it covers in the
    /// entry's source.
    fn pass_covered(&mut self) -> Result<bool, Error> {
        let merge = self.merge.as_mut().expect("the cursor was positioned");
        let (Some(source), Some(index)) = (merge.current(), merge.current_index()) else {
            return Ok(false);
        };
        let key = source.key();
        let covering = self.covers.iter_mut().find_map(|(over, cover)| {
            let newest = cover.newest(key.user)?;
            (key.seqno < newest).then_some((*over, cover))
        });
        let Some((over, cover)) = covering else {
            self.covered_steps = 0;
            return Ok(false);
        };
        self.covered_steps += 1;
        // Everything of an older source is older than a tombstone over it.
        let bounds = match over < index && self.covered_steps > COVERED_STEPS_MAX {
            true => cover.bounds(),
            false => None,
        };
        match (bounds, self.direction) {
            (Some((_, end)), Direction::Forward) => merge.jump(&end)?,
            (Some((start, _)), Direction::Backward) => merge.jump(&start)?,
            (None, Direction::Forward) => merge.next()?,
            (None, Direction::Backward) => merge.prev()?,
        }
        Ok(true)
    }

    /// The newest range tombstone over `key`.
    fn covering(&mut self) -> Option<SeqNo> {
        let key = &self.key;
        let newest = |(_, cover): &mut (usize, Cover)| cover.newest(key);
        self.covers.iter_mut().filter_map(newest).max()
    }

    fn is_covered(&mut self, seqno: SeqNo) -> bool {
        self.covering().is_some_and(|covering| seqno < covering)
    }

    fn sees(&self, seqno: SeqNo) -> bool {
        seqno <= self.at || (OWN_SEQNO_MIN <= seqno && seqno <= self.own)
    }

    fn merge(&self) -> &Merge {
        self.merge.as_ref().expect("the cursor was positioned")
    }

    fn merge_mut(&mut self) -> &mut Merge {
        self.merge.as_mut().expect("the cursor was positioned")
    }
}

/// The version that `source` stands on.
fn raw(source: &Source) -> Result<Raw, Error> {
    let (InternalKeyRef { seqno, kind, .. }, value) = (source.key(), source.value());
    Ok(Raw {
        seqno,
        kind,
        values: source.file_of(kind, &value)?,
        value,
    })
}

impl fmt::Debug for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cursor")
            .field("lower", &self.lower)
            .field("upper", &self.upper)
            .field("at", &self.at)
            .field("is_valid", &self.is_valid())
            .finish_non_exhaustive()
    }
}

/// Versions to skip one by one before a search is worth it.
const PASSED_STEPS_MAX: u32 = 8;
/// Covered entries to skip one by one before a search for the tombstone's end is worth it.
const COVERED_STEPS_MAX: u32 = 4;

const _: () = assert!(
    ID_BYTES == 2,
    "bounds are put together from the two bytes of a number"
);

#[cfg(test)]
mod tests;
