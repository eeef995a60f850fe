//! The statistics and settings that are stored in a table.
//!
//! ```text
//! (varint id  varint length  value)*      ids ascend; readers skip ids that they do not know
//! ```
//! A number is a varint and left out when it is 0. A pair in [`Properties::user`] has id 64 and the
//! value `varint name length ‖ name ‖ value`; pairs ascend by name.

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::varint;

use crate::{Compression, Damage, InternalKeyRef, PrefixExtractor, SeqNo, TableOptions, ValueKind};

/// Statistics and settings of a table, collected while it was built.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Properties {
    /// The number of entries, including point tombstones.
    pub entries: u64,
    /// The number of entries that are point tombstones.
    pub tombstones: u64,
    /// The number of distinct user keys.
    pub user_keys: u64,
    /// The total size of the user keys in bytes, counting a key once per version.
    pub key_bytes: u64,
    /// The total size of the entries' values in bytes.
    pub value_bytes: u64,
    /// The number of data blocks.
    pub data_blocks: u64,
    /// The stored size of the data blocks in bytes.
    pub data_bytes: u64,
    /// The number of index partitions.
    pub index_partitions: u64,
    /// The lowest sequence number, including those of range tombstones.
    pub seqno_min: SeqNo,
    /// The highest sequence number, including those of range tombstones.
    pub seqno_max: SeqNo,
    /// The number of merge operands ([`ValueKind::Merge`]).
    pub merges: u64,
    /// The number of entries that expire ([`ValueKind::Expiring`] and
    /// [`ValueKind::ExpiringPointer`]).
    pub expiring: u64,
    /// The number of entries whose value is in a value file ([`ValueKind::Pointer`] and
    /// [`ValueKind::ExpiringPointer`]).
    pub pointers: u64,
    /// The earliest expiry time of any entry in wall-clock milliseconds, or 0 if no entry expires.
    pub oldest_expiry_ms: u64,
    /// The number of range tombstones, as counted by
    /// [`RangeTombstones::len`](crate::RangeTombstones::len).
    pub range_tombstones: u64,
    /// The size of the data blocks' payloads in bytes, before compression.
    pub raw_bytes: u64,
    /// The stored size of the filters in bytes.
    pub filter_bytes: u64,
    /// The stored size of the index partitions and the top-level index in bytes.
    pub index_bytes: u64,
    /// The kind of filter: 0 for none, 1 for blocked Bloom, 2 for binary fuse.
    pub filter_kind: u64,
    /// The compression of data blocks: 0 for none, 1 for LZ4. Blocks that do not shrink are stored
    /// uncompressed.
    pub compression: u64,
    /// The extractor for the prefixes that the filters contain in addition to whole keys.
    pub prefix_extractor: Option<PrefixExtractor>,
    /// User-defined properties as `(name, value)` pairs, sorted by name.
    pub user: Vec<(Bytes, Bytes)>,
}

const PREFIX_EXTRACTOR: u32 = 32;
const USER: u32 = 64;

impl Properties {
    /// The properties of a table without entries.
    pub(crate) fn of(options: &TableOptions) -> Self {
        Self {
            compression: match options.compression {
                Compression::None => 0,
                Compression::Lz4 => 1,
            },
            ..Self::default()
        }
    }

    /// Counts an entry.
    pub(crate) fn count(&mut self, key: &InternalKeyRef<'_>, value: &[u8]) {
        self.entries += 1;
        self.key_bytes += key.user.len() as u64;
        self.value_bytes += value.len() as u64;
        let kind = key.kind;
        self.tombstones += u64::from(kind == ValueKind::Tombstone);
        self.merges += u64::from(kind == ValueKind::Merge);
        self.pointers += u64::from(kind.is_pointer());
        if matches!(kind, ValueKind::Expiring | ValueKind::ExpiringPointer)
            && let Some(expiry) = value.first_chunk::<8>()
        {
            let expiry = u64::from_le_bytes(*expiry);
            self.oldest_expiry_ms = match self.expiring {
                0 => expiry,
                _ => self.oldest_expiry_ms.min(expiry),
            };
            self.expiring += 1;
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        let mut field = Vec::new();
        let mut numbers = self.clone();
        for id in 1..PREFIX_EXTRACTOR {
            if let Some(number) = numbers.number(id).filter(|number| **number > 0) {
                field.clear();
                varint::put(&mut field, *number);
                put_field(&mut out, id, &field);
            }
        }
        if let Some(extractor) = self.prefix_extractor {
            put_field(&mut out, PREFIX_EXTRACTOR, &extractor.encode());
        }
        for (name, value) in &self.user {
            field.clear();
            varint::put(&mut field, name.len() as u64);
            field.extend_from_slice(name);
            field.extend_from_slice(value);
            put_field(&mut out, USER, &field);
        }
        out
    }

    pub(crate) fn decode(data: &[u8]) -> Result<Self, Damage> {
        let mut properties = Self::default();
        let mut at = 0;
        while at < data.len() {
            let (id, value_at) = varint::read_u32(data, at).ok_or(Damage::Properties)?;
            let (length, value_at) = varint::read_u32(data, value_at).ok_or(Damage::Properties)?;
            let end = value_at
                .checked_add(length as usize)
                .ok_or(Damage::Properties)?;
            let field = data.get(value_at..end).ok_or(Damage::Properties)?;
            properties.read(id, field).ok_or(Damage::Properties)?;
            at = end;
        }
        Ok(properties)
    }

    /// `None` when the field is malformed.
    fn read(&mut self, id: u32, field: &[u8]) -> Option<()> {
        match id {
            PREFIX_EXTRACTOR => self.prefix_extractor = Some(PrefixExtractor::decode(field)?),
            USER => {
                let (length, name_at) = varint::read_u32(field, 0)?;
                let value_at = name_at.checked_add(length as usize)?;
                self.user.push((
                    Bytes::copy_from_slice(field.get(name_at..value_at)?),
                    Bytes::copy_from_slice(field.get(value_at..)?),
                ));
            }
            _ => {
                if let Some(number) = self.number(id) {
                    let (value, end) = varint::read_u64(field, 0)?;
                    *number = (end == field.len()).then_some(value)?;
                }
            }
        }
        Some(())
    }

    fn number(&mut self, id: u32) -> Option<&mut u64> {
        Some(match id {
            1 => &mut self.entries,
            2 => &mut self.tombstones,
            3 => &mut self.user_keys,
            4 => &mut self.key_bytes,
            5 => &mut self.value_bytes,
            6 => &mut self.data_blocks,
            7 => &mut self.data_bytes,
            8 => &mut self.index_partitions,
            9 => &mut self.seqno_min.0,
            10 => &mut self.seqno_max.0,
            11 => &mut self.merges,
            12 => &mut self.expiring,
            13 => &mut self.pointers,
            14 => &mut self.oldest_expiry_ms,
            15 => &mut self.range_tombstones,
            16 => &mut self.raw_bytes,
            17 => &mut self.filter_bytes,
            18 => &mut self.index_bytes,
            19 => &mut self.filter_kind,
            20 => &mut self.compression,
            _ => return None,
        })
    }
}

fn put_field(out: &mut Vec<u8>, id: u32, field: &[u8]) {
    varint::put(out, u64::from(id));
    varint::put(out, field.len() as u64);
    out.extend_from_slice(field);
}

#[cfg(test)]
mod tests;
