//! Internal keys: one version of one user key.
//!
//! **Invariant: user keys ascend bytewise, and the versions of one user key descend by sequence
//! number.** The user key and the trailer are compared separately. As one byte string, `a` with a
//! large trailer would sort after `ab`.

use alloc::vec::Vec;
use core::cmp::Ordering;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// A sequence number, which orders the writes of a store. It must not exceed [`SeqNo::MAX`] (56
/// bits).
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct SeqNo(pub u64);

/// The kind of write that created a version of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[repr(u8)]
pub enum ValueKind {
    /// The key is deleted as of this version.
    Tombstone = 0,
    /// The key is set to the entry's value.
    Put = 1,
    /// A merge operand, to be applied to the older versions.
    Merge = 2,
    /// The key is set to a value that expires. The entry stores the expiry time in milliseconds (a
    /// little-endian `u64`), followed by the value.
    Expiring = 3,
    /// The key is set to a value in a value file. The entry stores a
    /// [`ValuePointer`](crate::ValuePointer).
    Pointer = 4,
    /// The key is set to a value in a value file, and the value expires. The entry stores the
    /// expiry time in milliseconds (a little-endian `u64`), followed by the pointer.
    ExpiringPointer = 5,
}

/// An owned key that identifies one version of a user key.
///
/// Keys sort by user key in ascending order, and then from the newest version to the oldest. The
/// encoding is the user key followed by an 8-byte trailer, `seqno << 8 | kind` in little-endian
/// order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InternalKey {
    /// The user key.
    pub user: Bytes,
    /// The sequence number of the write.
    pub seqno: SeqNo,
    /// The kind of the write.
    pub kind: ValueKind,
}

/// The borrowed form of an [`InternalKey`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InternalKeyRef<'a> {
    /// The user key.
    pub user: &'a [u8],
    /// The sequence number of the write.
    pub seqno: SeqNo,
    /// The kind of the write.
    pub kind: ValueKind,
}

impl SeqNo {
    /// The largest sequence number, 2⁵⁶ − 1. A read at this sequence number sees every version.
    pub const MAX: Self = Self((1 << 56) - 1);

    /// The largest trailer that a version visible at `self` can have.
    pub(crate) const fn bound(self) -> u64 {
        if self.0 >= Self::MAX.0 {
            u64::MAX
        } else {
            self.0 << 8 | 0xff
        }
    }
}

impl ValueKind {
    /// Returns the kind with the discriminant `number`, or `None` if there is none.
    #[must_use]
    pub const fn from_u8(number: u8) -> Option<Self> {
        match number {
            0 => Some(Self::Tombstone),
            1 => Some(Self::Put),
            2 => Some(Self::Merge),
            3 => Some(Self::Expiring),
            4 => Some(Self::Pointer),
            5 => Some(Self::ExpiringPointer),
            _ => None,
        }
    }

    /// Returns whether the value is stored in a value file.
    #[must_use]
    pub const fn is_pointer(self) -> bool {
        matches!(self, Self::Pointer | Self::ExpiringPointer)
    }
}

impl InternalKey {
    /// Borrows the key as an [`InternalKeyRef`].
    #[must_use]
    pub fn as_ref(&self) -> InternalKeyRef<'_> {
        InternalKeyRef {
            user: &self.user,
            seqno: self.seqno,
            kind: self.kind,
        }
    }
}

impl<'a> InternalKeyRef<'a> {
    /// The size of the encoded trailer in bytes.
    pub const TRAILER_BYTES: usize = 8;

    /// Creates a key for one version of the user key `user`.
    #[must_use]
    pub const fn new(user: &'a [u8], seqno: SeqNo, kind: ValueKind) -> Self {
        Self { user, seqno, kind }
    }

    /// Returns the trailer, `seqno << 8 | kind`.
    #[must_use]
    pub const fn trailer(self) -> u64 {
        self.seqno.0 << 8 | self.kind as u64
    }

    /// Splits a trailer into its sequence number and kind. Returns `None` if the kind is unknown.
    #[must_use]
    #[inline]
    pub fn split_trailer(trailer: u64) -> Option<(SeqNo, ValueKind)> {
        let [kind, ..] = trailer.to_le_bytes();
        ValueKind::from_u8(kind).map(|kind| (SeqNo(trailer >> 8), kind))
    }

    /// Appends the user key and then the trailer to `out`.
    pub fn encode_into(self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.user);
        out.extend_from_slice(&self.trailer().to_le_bytes());
    }

    /// Decodes a key that [`encode_into`](Self::encode_into) wrote. Returns `None` if `encoded` is
    /// too short or the kind is unknown.
    #[must_use]
    pub fn decode(encoded: &'a [u8]) -> Option<Self> {
        let (user, trailer) = encoded.split_last_chunk::<8>()?;
        let (seqno, kind) = Self::split_trailer(u64::from_le_bytes(*trailer))?;
        Some(Self { user, seqno, kind })
    }

    /// Copies the key into an [`InternalKey`].
    #[must_use]
    pub fn to_owned(self) -> InternalKey {
        InternalKey {
            user: Bytes::copy_from_slice(self.user),
            seqno: self.seqno,
            kind: self.kind,
        }
    }
}

impl Ord for InternalKeyRef<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        compare(self.user, self.trailer(), other.user, other.trailer())
    }
}

impl PartialOrd for InternalKeyRef<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for InternalKey {
    fn cmp(&self, other: &Self) -> Ordering {
        self.as_ref().cmp(&other.as_ref())
    }
}

impl PartialOrd for InternalKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// User key ascending, then trailer descending.
pub(crate) fn compare(user: &[u8], trailer: u64, other: &[u8], other_trailer: u64) -> Ordering {
    user.cmp(other).then(other_trailer.cmp(&trailer))
}

#[cfg(test)]
mod tests;
