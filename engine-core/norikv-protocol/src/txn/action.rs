//! What a step does to its key. Variants are stored in the log by their position, so only append.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::Expiry;

/// What a [`TxnStep`](crate::TxnStep) does. An expiry that has passed removes the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Action {
    /// Changes nothing.
    Keep,
    /// Stores a value.
    Put {
        /// The value.
        value: Bytes,
        /// `None` keeps the key's expiry.
        expiry: Option<Expiry>,
    },
    /// Removes the key; skipped if it is absent.
    Delete,
    /// Stores the same value with this expiry; skipped if the key is absent.
    SetExpiry(Expiry),
    /// Adds bytes at the end of the value. An absent key counts as empty.
    Append(Bytes),
    /// Overwrites a part of the value, after padding it with zeros; skipped if `bytes` is empty.
    Overwrite {
        /// Where the part starts.
        offset: u64,
        /// The new part.
        bytes: Bytes,
    },
    /// Adds to a whole number. An absent key counts as 0.
    Increment(i64),
    /// Adds this decimal fraction to another. An absent key counts as 0.
    IncrementFloat(Bytes),
    /// Moves the value and its expiry to this key; skipped if the step's key is absent.
    Rename(Bytes),
}

/// Whether an [`Action`] was carried out. Only `Done` changes anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum EditStatus {
    /// It was.
    Done,
    /// A guard does not hold, or there is nothing to do.
    Skipped,
    /// The value or the amount is not a number of the needed kind.
    NotANumber,
    /// The sum is out of range.
    Overflow,
    /// The value would exceed the size limit.
    TooLarge,
}

impl Action {
    /// The value, or part of a value, that it carries.
    #[must_use]
    pub const fn value(&self) -> Option<&Bytes> {
        match self {
            Self::Put { value: bytes, .. }
            | Self::Append(bytes)
            | Self::Overwrite { bytes, .. }
            | Self::IncrementFloat(bytes) => Some(bytes),
            Self::Keep
            | Self::Delete
            | Self::SetExpiry(_)
            | Self::Increment(_)
            | Self::Rename(_) => None,
        }
    }
}
