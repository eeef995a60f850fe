//! Keys, their versions, and their changes.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{LeaseId, Rejection, Revision, limits};

/// A set of keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyRange {
    /// One key.
    Key(Bytes),
    /// The keys at or above the first, and below the second.
    Between(Bytes, Bytes),
    /// The keys at or above this one.
    From(Bytes),
}

/// One version of a key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyValue {
    /// The key.
    pub key: Bytes,
    /// Its value.
    pub value: Bytes,
    /// The revision at which the key was last created.
    pub create_revision: Revision,
    /// The revision that stored this version.
    pub mod_revision: Revision,
    /// The number of puts since the creation, including that one.
    pub version: u64,
    /// The lease with which the key ends.
    pub lease: LeaseId,
}

/// The place of a change in the history.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Position {
    /// The revision that made the change.
    pub revision: Revision,
    /// The number of the change within that revision, from 0.
    pub sequence: u32,
}

/// A change, as a watcher sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// See [`Position::sequence`].
    pub sequence: u32,
    /// The key after the change. A deletion has only `key` and `mod_revision`.
    pub current: KeyValue,
    /// The key before the change, if it existed and the reader asked for it. An event of the compacted
    /// revision loses it in the sweep.
    pub previous: Option<KeyValue>,
}

impl KeyRange {
    /// Every key. None is empty.
    pub const ALL: Self = Self::From(Bytes::from_static(&[0]));

    /// No key of the range is below this one.
    #[must_use]
    pub const fn start(&self) -> &Bytes {
        let (Self::Key(start) | Self::Between(start, _) | Self::From(start)) = self;
        start
    }

    /// Every key of the range is below this one; `None` if there is no such key.
    #[must_use]
    pub fn end(&self) -> Option<Bytes> {
        match self {
            Self::Key(key) => Some(key_after(key)),
            Self::Between(_, end) => Some(end.clone()),
            Self::From(_) => None,
        }
    }

    /// Whether it names one key.
    #[must_use]
    pub const fn is_single(&self) -> bool {
        matches!(self, Self::Key(_))
    }

    /// Whether `key` is in the range.
    #[must_use]
    pub fn contains(&self, key: &[u8]) -> bool {
        match self {
            Self::Key(only) => only == key,
            Self::Between(start, end) => **start <= *key && *key < **end,
            Self::From(start) => **start <= *key,
        }
    }

    pub(super) const fn bytes(&self) -> usize {
        match self {
            Self::Key(start) | Self::From(start) => start.len(),
            Self::Between(start, end) => start.len() + end.len(),
        }
    }

    pub(super) fn check(&self) -> Result<(), Rejection> {
        // A bound may be the successor of the longest key.
        let check_bound = |bound: &Bytes| check_key_length(bound.len().saturating_sub(1));
        match self {
            Self::Key(key) => check_key(key),
            _ if self.start().is_empty() => Err(Rejection::EmptyKey),
            Self::Between(start, end) => check_bound(start).and_then(|()| check_bound(end)),
            Self::From(start) => check_bound(start),
        }
    }
}

impl KeyValue {
    /// What it counts for in a quota or a response.
    #[must_use]
    pub const fn bytes(&self) -> u64 {
        (self.key.len() + self.value.len()) as u64 + limits::OVERHEAD_BYTES
    }

    /// Its size as an element of etcd's `RangeResponse.kvs` in protobuf, if its value had `value_bytes`.
    #[must_use]
    pub fn protobuf_bytes(&self, value_bytes: u64) -> u64 {
        // A field has a tag of one byte, and is omitted if it is zero or empty.
        let number = |value: u64| {
            value
                .checked_ilog2()
                .map_or(0, |bits| u64::from(bits / 7 + 2))
        };
        let string = |len: u64| number(len) + len;
        let numbers = [
            self.create_revision,
            self.mod_revision,
            self.version,
            self.lease.cast_unsigned(),
        ];
        let numbers: u64 = numbers.into_iter().map(number).sum();
        string(numbers + string(self.key.len() as u64) + string(value_bytes))
    }
}

impl Position {
    /// The change with number `sequence` in `revision`.
    #[must_use]
    pub const fn new(revision: Revision, sequence: u32) -> Self {
        Self { revision, sequence }
    }

    /// The first change of `revision`.
    #[must_use]
    pub const fn start_of(revision: Revision) -> Self {
        Self::new(revision, 0)
    }

    /// The last revision whose changes all come before this position.
    #[must_use]
    pub const fn completed(self) -> Revision {
        self.revision.saturating_sub(1)
    }
}

impl Event {
    /// The change at `sequence` in the revision of `current`.
    #[must_use]
    pub const fn new(sequence: u32, current: KeyValue, previous: Option<KeyValue>) -> Self {
        Self {
            sequence,
            current,
            previous,
        }
    }

    /// Its place in the history.
    #[must_use]
    pub const fn position(&self) -> Position {
        Position::new(self.current.mod_revision, self.sequence)
    }

    /// Whether it deleted the key.
    #[must_use]
    pub const fn is_deletion(&self) -> bool {
        self.current.version == 0
    }

    /// What it counts for in a page.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.current.bytes() + self.previous.as_ref().map_or(0, KeyValue::bytes)
    }
}

/// The lowest key above `key`.
#[must_use]
pub fn key_after(key: &[u8]) -> Bytes {
    [key, &[0]].concat().into()
}

pub(super) const fn check_key(key: &[u8]) -> Result<(), Rejection> {
    if key.is_empty() {
        return Err(Rejection::EmptyKey);
    }
    check_key_length(key.len())
}

const fn check_key_length(len: usize) -> Result<(), Rejection> {
    if len > limits::KEY_BYTES {
        return Err(Rejection::KeyTooLong);
    }
    Ok(())
}
