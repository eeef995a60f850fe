//! Reading a key: from its versions to its value.
//!
//! **Invariant: the newest visible version decides, unless a newer range tombstone covers it or it
//! is an operand; an operand is merged onto the value of the older versions.** The versions of a
//! key come from the newest to the oldest, whatever source they are in.

use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use nori_sstable::{SeqNo, ValueKind};
use norikv_types::WallMs;

use crate::Error;
use crate::base::expiry;
use crate::base::keys;
use crate::base::rules::Rules;
use crate::tree::value_file::{Stored, ValueFileHandle, time_bytes};

/// A value and its version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Versioned {
    /// The sequence number of the write that set the value, or of the last operand merged onto it.
    pub version: SeqNo,
    /// The value.
    pub value: Bytes,
}

/// What a read finds for a key that exists.
#[derive(Debug)]
pub(crate) struct Resolved {
    pub(crate) version: SeqNo,
    pub(crate) value: Stored,
    /// `None` also for a key with operands, which outlive the value under them.
    pub(crate) expires_at: Option<WallMs>,
}

/// The versions of one key so far.
#[derive(Debug, Default)]
pub(crate) struct Resolve {
    /// The newest range tombstone over the key so far.
    covering: Option<SeqNo>,
    /// The newest first.
    operands: Vec<Bytes>,
    /// The seqno of the newest operand.
    newest: SeqNo,
}

/// The value of the versions under the operands.
pub(crate) enum Base {
    Nothing,
    Value(Resolved),
}

/// One version of a key as its source has it.
#[derive(Debug)]
pub(crate) struct RawVersion {
    pub(crate) seqno: SeqNo,
    pub(crate) kind: ValueKind,
    pub(crate) value: Bytes,
    /// Where the value lies, if `value` only points to it.
    pub(crate) values: Option<Arc<ValueFileHandle>>,
}

impl Resolve {
    pub(crate) fn cover(&mut self, covering: Option<SeqNo>) {
        self.covering = self.covering.max(covering);
    }

    pub(crate) const fn is_covered(&self) -> bool {
        self.covering.is_some()
    }

    /// Takes the next older version; `Some` when the versions below it no longer matter.
    pub(crate) fn offer(
        &mut self,
        raw: RawVersion,
        is_expired: impl FnOnce(&RawVersion) -> bool,
    ) -> Option<Base> {
        let RawVersion { seqno, kind, .. } = raw;
        if self.covering.is_some_and(|covering| seqno < covering) {
            return Some(Base::Nothing);
        }
        let has_expired = match kind {
            ValueKind::Expiring | ValueKind::ExpiringPointer => is_expired(&raw),
            _ => false,
        };
        match kind {
            ValueKind::Tombstone => Some(Base::Nothing),
            _ if has_expired => Some(Base::Nothing),
            ValueKind::Merge => {
                self.newest = self.newest.max(seqno);
                self.operands.push(raw.value);
                None
            }
            ValueKind::Put
            | ValueKind::Expiring
            | ValueKind::Pointer
            | ValueKind::ExpiringPointer => Some(Base::Value(raw.resolved())),
        }
    }

    /// The version and value of `key`, a key of the tree. A value that is in a file is not read,
    /// unless something is merged onto it. Without `rules`, a key with operands is empty.
    ///
    /// # Errors
    /// `NoMergeOperator`, `Merge`; `Table`.
    pub(crate) fn finish(
        self,
        rules: Option<&Rules>,
        key: &[u8],
        base: Base,
    ) -> Result<Option<Resolved>, Error> {
        let base = match base {
            Base::Nothing => None,
            Base::Value(found) => Some(found),
        };
        if self.operands.is_empty() {
            return Ok(base);
        }
        let mut value = Vec::new();
        if let Some(rules) = rules {
            let onto = base.map(|found| found.value.read()).transpose()?;
            let (id, user) = (keys::id_of(key), keys::user_key(key));
            let operands = self.operands.iter().map(|operand| &operand[..]);
            value = rules.fold(id, user, onto.as_deref(), operands)?;
        }
        Ok(Some(Resolved {
            version: self.newest,
            value: Stored::Inline(value.into()),
            expires_at: None,
        }))
    }
}

impl Resolved {
    /// Reads the value, and returns it with its expiry time.
    pub(crate) fn read_with_expiry(self) -> Result<(Bytes, Option<WallMs>), Error> {
        Ok((self.value.read()?, self.expires_at))
    }
}

impl RawVersion {
    /// Separates the value from its expiry time.
    fn resolved(self) -> Resolved {
        let (expires_at, value) = match time_bytes(self.kind) {
            0 => (None, self.value),
            time => (
                Some(expiry::expires_at(&self.value)),
                self.value.slice(time.min(self.value.len())..),
            ),
        };
        let value = match self.values {
            None => Stored::Inline(value),
            Some(values) => Stored::InFile(values, value),
        };
        Resolved {
            version: self.seqno,
            value,
            expires_at,
        }
    }
}
