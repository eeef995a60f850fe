//! Writes that happen together.
//!
//! **Invariant: the bytes of a batch are the payload of its log record.** They are laid out once,
//! when the batch is filled. Only expiry times are set later. docs/formats/batch.md has the layout.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::{Bound, Range};
use core::time::Duration;

use nori_sstable::{SeqNo, VALUE_BYTES_MAX, ValueKind};
use norikv_types::WallMs;

use crate::base::bounds::KeyBounds;
use crate::base::expiry;
use crate::base::keys::{self, DEFAULT, ID_BYTES};
use crate::base::rules::{Rules, State};
use crate::base::store_id::StoreId;
use crate::varint::{self, Reader};
use crate::{BATCH_BYTES_MAX, Error, KEY_BYTES_MAX};

/// The encoded writes of a [`WriteBatch`](crate::WriteBatch), or of a single operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Batch {
    encoded: Vec<u8>,
    count: u32,
    /// The keyspaces that the batch writes to, except the default one. May hold duplicates. A lease
    /// keeps the number from being reused for another keyspace. A write that borrows the keyspace's
    /// handle until it returns needs no lease.
    keyspaces: Vec<(u16, Option<Lease>)>,
    /// The store whose keyspace handles filled the batch. Without any, it fits every store.
    store: Option<StoreId>,
    /// The first limit that was crossed while filling; `write` reports it.
    refused: Option<Error>,
    /// The offsets in `encoded` of expiry times that are not set yet, each with its TTL. A batch
    /// has no clock, so the store sets them when it writes the batch.
    ttls: Vec<(usize, Duration)>,
    /// Its plain puts never expire, even in a keyspace with a TTL.
    ignores_keyspace_ttls: bool,
}

/// The number of a keyspace, held by each handle, batch and ingestion that may write to it.
pub(crate) type Lease = Arc<u16>;

/// What a write does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteKind {
    /// Adds a version of a key.
    Version(ValueKind),
    /// Deletes the keys from the record's key up to its value, which is the end key (excluded).
    RangeDelete,
}

/// One write of a batch, as byte ranges in the encoded batch. Keys have the prefix of their
/// keyspace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) kind: WriteKind,
    pub(crate) key: Range<usize>,
    pub(crate) value: Range<usize>,
}

/// A batch read back: its first seqno and its writes.
#[derive(Debug)]
pub(crate) struct Decoded {
    pub(crate) first: SeqNo,
    pub(crate) records: Vec<Record>,
}

impl Decoded {
    /// The seqno of its last write.
    pub(crate) fn last(&self) -> SeqNo {
        SeqNo(self.first.0 + self.records.len() as u64 - 1)
    }
}

impl Batch {
    /// An empty batch.
    pub(crate) fn new() -> Self {
        Self::with_capacity(0)
    }

    /// An empty batch with capacity for `bytes` of keys and values.
    pub(crate) fn with_capacity(bytes: usize) -> Self {
        let mut encoded = Vec::with_capacity(HEAD_BYTES + bytes + 16);
        encoded.resize(HEAD_BYTES, 0);
        Self {
            encoded,
            count: 0,
            keyspaces: Vec::new(),
            store: None,
            refused: None,
            ttls: Vec::new(),
            ignores_keyspace_ttls: false,
        }
    }

    /// The same batch, which [`with_ttl`](Self::with_ttl) leaves as it is.
    pub(crate) const fn ignoring_keyspace_ttls(mut self) -> Self {
        self.ignores_keyspace_ttls = true;
        self
    }

    /// Number of writes.
    pub(crate) const fn len(&self) -> u32 {
        self.count
    }

    /// Whether nothing is in it.
    pub(crate) const fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Bytes that it takes in the log.
    pub(crate) const fn bytes(&self) -> u64 {
        self.encoded.len() as u64
    }

    /// The error that writing the batch will return, once a key, a value or the batch itself
    /// exceeds its limit. Further writes are then ignored.
    pub(crate) const fn refusal(&self) -> Option<&Error> {
        self.refused.as_ref()
    }

    /// Ties the batch to `store`. A batch that is tied to another store is rejected from now on.
    #[inline]
    pub(crate) fn bind(&mut self, store: StoreId) {
        if let Err(error) = self.store.get_or_insert(store).check(store) {
            self.refuse(error);
        }
    }

    /// Keeps `lease` while the batch exists, if it is for the non-default keyspace that was written
    /// last.
    pub(crate) fn hold(&mut self, lease: &Lease) {
        if let Some((id, held)) = self.keyspaces.last_mut()
            && *id == **lease
        {
            held.get_or_insert_with(|| Arc::clone(lease));
        }
    }

    /// Adds a version of a key; its value comes in parts.
    pub(crate) fn add_version(
        &mut self,
        keyspace: u16,
        kind: ValueKind,
        key: &[u8],
        value: &[&[u8]],
    ) -> &mut Self {
        let bytes = value.iter().map(|part| part.len()).sum::<usize>() as u64;
        if bytes > u64::from(VALUE_BYTES_MAX) {
            self.refuse(Error::ValueTooLarge {
                bytes,
                max: VALUE_BYTES_MAX,
            });
        } else if self.start(keyspace, kind as u8, key) && kind != ValueKind::Tombstone {
            varint::put(&mut self.encoded, bytes);
            for part in value {
                self.encoded.extend_from_slice(part);
            }
        }
        self.refuse_if_too_long()
    }

    /// Adds a value that expires `ttl` after [`start_ttls`](Self::start_ttls).
    pub(crate) fn add_with_ttl(&mut self, keyspace: u16, key: &[u8], value: &[u8], ttl: Duration) {
        let unset = [0; expiry::TIME_BYTES];
        self.add_version(keyspace, ValueKind::Expiring, key, &[&unset, value]);
        if self.refused.is_none() {
            let offset = self.encoded.len() - value.len() - unset.len();
            self.ttls.push((offset, ttl));
        }
    }

    /// Sets the expiry times of the values that were added with a TTL. Calls `now` only if there
    /// are any.
    #[inline]
    pub(crate) fn start_ttls(&mut self, now: impl FnOnce() -> WallMs) {
        if self.ttls.is_empty() {
            return;
        }
        let now = now();
        for (offset, ttl) in self.ttls.drain(..) {
            let time = expiry::time(expiry::after(now, ttl));
            self.encoded[offset..][..time.len()].copy_from_slice(&time);
        }
    }

    /// Adds a range tombstone. An excluded start or an included end takes one byte more.
    pub(crate) fn add_range_tombstone(
        &mut self,
        keyspace: u16,
        bounds: (Bound<&[u8]>, Bound<&[u8]>),
    ) -> &mut Self {
        let (start, mut end) = keys::tree_range(keyspace, &bounds);
        // An end above every possible key means the end of the keyspace. Holes have such ends.
        let is_above_all =
            end.len() as u64 > TREE_KEY_BYTES_MAX && keys::round_up(&end) == keys::end_of(keyspace);
        #[cfg(feature = "mutants")]
        let is_above_all = is_above_all && !super::mutants::rejects_hole_end();
        if is_above_all {
            end = keys::end_of(keyspace);
        }
        if end.len() as u64 > TREE_KEY_BYTES_MAX {
            self.refuse_key(keys::user_key(&end));
        } else if start < end && self.start(keyspace, RANGE_DELETE, keys::user_key(&start)) {
            varint::put_slice(&mut self.encoded, &end);
        }
        self.refuse_if_too_long()
    }

    /// Removes everything in a keyspace.
    pub(crate) fn delete_keyspace(&mut self, keyspace: u16) {
        self.add_range_tombstone(keyspace, (..).bounds());
        // The keyspace is closing already: `check_keyspaces` must not reject this batch.
        self.keyspaces.clear();
    }

    /// Appends the writes of `other`, without their leases.
    pub(crate) fn append(&mut self, other: &Self) {
        let shift = self.encoded.len() - HEAD_BYTES;
        let ttls = other.ttls.iter();
        self.ttls
            .extend(ttls.map(|(offset, ttl)| (offset + shift, *ttl)));
        self.encoded.extend_from_slice(&other.encoded[HEAD_BYTES..]);
        self.count += other.count;
        for (keyspace, _) in &other.keyspaces {
            self.note_keyspace(*keyspace);
        }
        if let Some(refused) = &other.refused {
            self.refuse(refused.clone());
        }
        self.refuse_if_too_long();
    }

    fn start(&mut self, keyspace: u16, kind: u8, key: &[u8]) -> bool {
        if self.refused.is_some() {
            return false;
        }
        if key.len() as u64 > u64::from(KEY_BYTES_MAX) {
            self.refuse_key(key);
            return false;
        }
        self.note_keyspace(keyspace);
        self.encoded.push(kind);
        varint::put(&mut self.encoded, (ID_BYTES + key.len()) as u64);
        self.encoded.extend_from_slice(&keyspace.to_be_bytes());
        self.encoded.extend_from_slice(key);
        self.count += 1;
        true
    }

    fn note_keyspace(&mut self, keyspace: u16) {
        if keyspace != DEFAULT && self.keyspaces.last().is_none_or(|(id, _)| *id != keyspace) {
            self.keyspaces.push((keyspace, None));
        }
    }

    fn refuse_if_too_long(&mut self) -> &mut Self {
        if self.bytes() > u64::from(BATCH_BYTES_MAX) {
            self.refused = self.check(BATCH_BYTES_MAX).err();
        }
        self
    }

    fn refuse_key(&mut self, key: &[u8]) {
        self.refuse(Error::KeyTooLarge {
            bytes: key.len() as u64,
            max: KEY_BYTES_MAX,
        });
    }

    fn refuse(&mut self, error: Error) {
        self.refused.get_or_insert(error);
    }

    /// Rejects a batch that exceeds a limit.
    pub(crate) fn check(&self, bytes_max: u32) -> Result<(), Error> {
        if let Some(error) = &self.refused {
            return Err(error.clone());
        }
        if self.bytes() > u64::from(bytes_max) {
            return Err(Error::BatchTooLarge {
                bytes: self.bytes(),
                max: bytes_max,
            });
        }
        Ok(())
    }

    /// Rejects a batch that writes to a dropped keyspace.
    pub(crate) fn check_keyspaces(&self, rules: impl FnOnce() -> Arc<Rules>) -> Result<(), Error> {
        if self.keyspaces.is_empty() {
            return Ok(());
        }
        let rules = rules();
        let mut ids = self.keyspaces.iter().map(|(id, _)| *id);
        let dropped = ids.find(|id| rules.state(*id) != State::Open);
        dropped.map_or(Ok(()), |keyspace| Err(Error::KeyspaceDropped { keyspace }))
    }

    /// Whether `test` holds for the kind, the key and the value of any write.
    pub(crate) fn any(&self, test: impl Fn(WriteKind, &[u8], &[u8]) -> bool) -> bool {
        let writes = &self.encoded[HEAD_BYTES..];
        let mut reader = Reader::new(writes);
        core::iter::from_fn(|| record(&mut reader))
            .any(|write| test(write.kind, &writes[write.key], &writes[write.value]))
    }

    /// Whether it stores no value and no operand.
    pub(crate) fn only_deletes(&self) -> bool {
        !self.any(|kind, _, _| {
            !matches!(
                kind,
                WriteKind::RangeDelete | WriteKind::Version(ValueKind::Tombstone)
            )
        })
    }

    /// The same batch, with an expiry time for each value that is put into a keyspace with a ttl.
    pub(crate) fn with_ttl(self, rules: &Rules, now: WallMs) -> Self {
        if self.refused.is_some() || self.ignores_keyspace_ttls {
            return self;
        }
        assert!(self.ttls.is_empty(), "the copy has other offsets");
        let mut stamped = Self::with_capacity(self.encoded.len());
        stamped.keyspaces.clone_from(&self.keyspaces);
        let mut reader = Reader::new(&self.encoded);
        let head = reader.take(HEAD_BYTES as u64);
        assert!(head.is_some(), "a batch has a head");
        for _ in 0..self.count {
            let from = reader.at();
            let record = record(&mut reader).expect("it was written here");
            let key = &self.encoded[record.key];
            match rules.ttl(keys::id_of(key)) {
                Some(ttl) if record.kind == WriteKind::Version(ValueKind::Put) => {
                    let time = expiry::time(expiry::after(now, ttl));
                    let value = [&time, &self.encoded[record.value]];
                    let (id, key) = (keys::id_of(key), keys::user_key(key));
                    stamped.add_version(id, ValueKind::Expiring, key, &value);
                }
                _ => {
                    stamped
                        .encoded
                        .extend_from_slice(&self.encoded[from..reader.at()]);
                    stamped.count += 1;
                }
            }
        }
        stamped
    }

    /// Returns the encoded batch, with the writes numbered from `first`.
    pub(crate) fn seal(mut self, first: SeqNo) -> Vec<u8> {
        assert!(self.ttls.is_empty(), "every expiry time is set");
        self.encoded[0] = BATCH_VERSION;
        self.encoded[1..9].copy_from_slice(&first.0.to_le_bytes());
        self.encoded[9..HEAD_BYTES].copy_from_slice(&self.count.to_le_bytes());
        self.encoded
    }
}

/// The seqno of the first write, the number of writes, and a reader at the first write.
fn head(encoded: &[u8]) -> Option<(SeqNo, u32, Reader<'_>)> {
    let mut reader = Reader::new(encoded);
    if reader.u8()? != BATCH_VERSION {
        return None;
    }
    let first = SeqNo(u64::from_le_bytes(reader.array()?));
    let count = u32::from_le_bytes(reader.array()?);
    (first <= SeqNo::MAX).then_some((first, count, reader))
}

/// Reads the write that comes next.
fn record(reader: &mut Reader<'_>) -> Option<Record> {
    let kind = match reader.u8()? {
        RANGE_DELETE => WriteKind::RangeDelete,
        // Only flushes and compactions write pointers to value files.
        kind => WriteKind::Version(ValueKind::from_u8(kind).filter(|kind| !kind.is_pointer())?),
    };
    let key = part(reader, TREE_KEY_BYTES_MAX)?;
    if key.len() < ID_BYTES {
        return None;
    }
    let value = match kind {
        WriteKind::Version(ValueKind::Tombstone) => reader.at()..reader.at(),
        WriteKind::Version(_) => part(reader, u64::from(VALUE_BYTES_MAX))?,
        WriteKind::RangeDelete => part(reader, TREE_KEY_BYTES_MAX)?,
    };
    Some(Record { kind, key, value })
}

/// Reads a length, at most `max`, and returns the range of the bytes that follow it.
fn part(reader: &mut Reader<'_>, max: u64) -> Option<Range<usize>> {
    let len = reader.varint()?;
    if len > max {
        return None;
    }
    let at = reader.at();
    reader.take(len)?;
    Some(at..reader.at())
}

/// Decodes a batch from untrusted bytes; `None` when they are not a valid batch.
pub(crate) fn decode(encoded: &[u8]) -> Option<Decoded> {
    let (first, count, mut reader) = head(encoded)?;
    let mut records = Vec::new();
    for _ in 0..count {
        let record = record(&mut reader)?;
        let (key, value) = (&record.key, &record.value);
        if record.kind == WriteKind::RangeDelete && encoded[key.clone()] >= encoded[value.clone()] {
            return None;
        }
        records.push(record);
    }
    if !reader.is_empty() || count == 0 || first.0 + u64::from(count) - 1 > SeqNo::MAX.0 {
        return None;
    }
    Some(Decoded { first, records })
}

/// Calls `each` with the number, the kind, the key and the value of each write of a batch that
/// [`Batch::seal`] made or [`decode`] accepted.
pub(crate) fn for_each(encoded: &[u8], mut each: impl FnMut(SeqNo, WriteKind, &[u8], &[u8])) {
    let (first, count, mut reader) = head(encoded).expect("the batch was checked");
    for index in 0..count {
        let record = record(&mut reader).expect("the batch was checked");
        each(
            SeqNo(first.0 + u64::from(index)),
            record.kind,
            &encoded[record.key],
            &encoded[record.value],
        );
    }
}

/// Bytes before the first write.
const HEAD_BYTES: usize = 13;
const BATCH_VERSION: u8 = 1;
/// The kind of a record that deletes a range; no [`ValueKind`] has this number.
const RANGE_DELETE: u8 = 0x80;
/// Longest key of the tree: a key and the prefix of its keyspace.
const TREE_KEY_BYTES_MAX: u64 = nori_sstable::KEY_BYTES_MAX as u64;

const _: () = assert!(TREE_KEY_BYTES_MAX == KEY_BYTES_MAX as u64 + ID_BYTES as u64);

#[cfg(test)]
mod tests;
