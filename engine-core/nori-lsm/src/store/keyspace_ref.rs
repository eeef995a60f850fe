//! The operations on one keyspace: [`Lsm`] offers them for the default keyspace,
//! [`Keyspace`](crate::Keyspace) for any.

use alloc::sync::Arc;
use core::ops::Bound;

use bytes::Bytes;
use nori_sstable::{SeqNo, ValueKind};
use norikv_types::WallMs;

use crate::base::bounds::KeyBounds;
use crate::base::expiry::{self, EarliestExpiry};
use crate::base::keys;
use crate::memory::batch::{Batch, Lease};
use crate::read::cursor::Cursor;
use crate::read::iter::Iter;
use crate::read::resolve::Resolved;
use crate::read::snapshot::Snapshot;
use crate::store::lsm::Lsm;
use crate::store::write_batch::WriteBatch;
use crate::tree::guards::KeyRange;
use crate::write::read_set::ReadSet;
use crate::{Error, Versioned};

/// A keyspace of a store.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KeyspaceRef<'a> {
    pub(crate) lsm: &'a Lsm,
    pub(crate) id: u16,
    /// `None` for the default keyspace, which cannot be dropped.
    pub(crate) lease: Option<&'a Lease>,
}

impl<'a> KeyspaceRef<'a> {
    /// The default keyspace of `lsm`.
    pub(crate) const fn default_of(lsm: &'a Lsm) -> Self {
        Self {
            lsm,
            id: keys::DEFAULT,
            lease: None,
        }
    }

    pub(crate) fn put(self, key: &[u8], value: &[u8]) -> Result<SeqNo, Error> {
        self.write(ValueKind::Put, key, &[value])
    }

    pub(crate) fn put_expiring(self, key: &[u8], value: &[u8], at: WallMs) -> Result<SeqNo, Error> {
        self.write(ValueKind::Expiring, key, &[&expiry::time(at), value])
    }

    pub(crate) fn merge(self, key: &[u8], operand: &[u8]) -> Result<SeqNo, Error> {
        self.write(ValueKind::Merge, key, &[operand])
    }

    pub(crate) fn delete(self, key: &[u8]) -> Result<SeqNo, Error> {
        self.write(ValueKind::Tombstone, key, &[])
    }

    fn write(self, kind: ValueKind, key: &[u8], value: &[&[u8]]) -> Result<SeqNo, Error> {
        self.lsm.write(WriteBatch(self.batch_of(kind, key, value)))
    }

    #[inline]
    fn batch_of(self, kind: ValueKind, key: &[u8], value: &[&[u8]]) -> Batch {
        let bytes: usize = value.iter().map(|part| part.len()).sum();
        let mut batch = Batch::with_capacity(key.len() + bytes);
        batch.add_version(self.id, kind, key, value);
        batch
    }

    pub(crate) fn clear(self, range: &impl KeyBounds) -> Result<SeqNo, Error> {
        let mut batch = Batch::new();
        batch.add_range_tombstone(self.id, range.bounds());
        self.lsm.write(WriteBatch(batch))
    }

    /// Looks up `key` without reading a value that is in a file.
    pub(crate) fn find(self, key: &[u8]) -> Result<Option<Resolved>, Error> {
        let engine = &self.lsm.engine;
        let (view, at) = (engine.current.view(), engine.current.visible());
        let find = |key: &[u8]| view.find(key, at, SeqNo(0), || engine.current.now());
        keys::with_tree_key(self.id, key, find)
    }

    pub(crate) fn get(self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        Ok(self.get_versioned(key)?.map(|found| found.value))
    }

    pub(crate) fn get_versioned(self, key: &[u8]) -> Result<Option<Versioned>, Error> {
        let engine = &self.lsm.engine;
        let view = engine.current.view();
        let at = engine.current.visible();
        keys::with_tree_key(self.id, key, |key| {
            view.get(key, at, || engine.current.now())
        })
    }

    pub(crate) fn get_at(self, key: &[u8], snapshot: &Snapshot) -> Result<Option<Bytes>, Error> {
        self.lsm.id().check_place(snapshot.store)?;
        let found = keys::with_tree_key(self.id, key, |key| snapshot.get(key))?;
        Ok(found.map(|found| found.value))
    }

    pub(crate) fn compare_and_set(
        self,
        key: &[u8],
        expected: Option<SeqNo>,
        value: Option<&[u8]>,
    ) -> Result<SeqNo, Error> {
        self.write_if_version(key, expected, |_| match value {
            Some(value) => self.batch_of(ValueKind::Put, key, &[value]),
            None => self.batch_of(ValueKind::Tombstone, key, &[]),
        })
    }

    pub(crate) fn compare_and_set_keeping_ttl(
        self,
        key: &[u8],
        expected: SeqNo,
        value: &[u8],
    ) -> Result<SeqNo, Error> {
        self.write_if_version(key, Some(expected), |expires_at| match expires_at {
            Some(at) => self.batch_of(ValueKind::Expiring, key, &[&expiry::time(at), value]),
            None => self
                .batch_of(ValueKind::Put, key, &[value])
                .ignoring_keyspace_ttls(),
        })
    }

    /// Writes the batch that `batch` builds from the expiry time of `key`, if the key's version is
    /// `expected`.
    fn write_if_version(
        self,
        key: &[u8],
        expected: Option<SeqNo>,
        batch: impl FnOnce(Option<WallMs>) -> Batch,
    ) -> Result<SeqNo, Error> {
        let tree_key = keys::tree_key(self.id, key);
        let snapshot = self.lsm.snapshot();
        let earliest_expiry = Arc::new(EarliestExpiry::new());
        let view = snapshot.pin.view().noting_expiry(&earliest_expiry);
        let found = view.find(&tree_key, snapshot.seqno, snapshot.own, || snapshot.now)?;
        if found.as_ref().map(|found| found.version) != expected {
            return Err(Error::Conflict);
        }
        let batch = batch(found.and_then(|found| found.expires_at));
        let mut reads = ReadSet::default();
        reads.add_key(tree_key);
        reads.expires_at = earliest_expiry.get();
        self.lsm.write_if(batch, &snapshot, reads, None)
    }

    pub(crate) fn iter(self, range: &impl KeyBounds, snapshot: &Snapshot) -> Iter {
        Iter::new(snapshot, keys::tree_range(self.id, range)).in_store(self.lsm.id())
    }

    pub(crate) fn iter_prefix(self, prefix: &[u8], snapshot: &Snapshot) -> Iter {
        Iter::of_prefix(snapshot, keys::tree_range_of_prefix(self.id, prefix))
            .in_store(self.lsm.id())
    }

    pub(crate) fn compact_range(self, from: &[u8], to: Option<&[u8]>) -> Result<(), Error> {
        let to = to.map_or(Bound::Unbounded, Bound::Excluded);
        let (from, to) = keys::tree_range(self.id, &(Bound::Included(from), to));
        self.lsm
            .engine
            .scheduler
            .compact(KeyRange { from, to: Some(to) })
    }

    pub(crate) fn cursor(self, snapshot: &Snapshot) -> Cursor {
        let mut cursor = Cursor::new(snapshot, keys::tree_range(self.id, &(..)));
        cursor.require_store(self.lsm.id());
        cursor
    }
}
