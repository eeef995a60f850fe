//! The model of a store with several keyspaces.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Bound::{Included, Unbounded};
use core::ops::Range;

use bytes::Bytes;
use nori_lsm::{DEFAULT_KEYSPACE, Error, Keyspace, Lsm, WriteBatch};
use norikv_types::WallMs;

use crate::storage::StorageViolation;
use crate::storage::invariant::reads::check_pairs;
use crate::storage::write::Write;

/// The expected content of each keyspace, by name.
#[derive(Debug, Default)]
pub(in crate::storage) struct Content(BTreeMap<&'static str, KeyspaceContent>);

/// The expected content of one keyspace.
#[derive(Debug, Default)]
pub(super) struct KeyspaceContent {
    records: BTreeMap<Bytes, Record>,
    /// For every key that has existed, a seqno that is not above its last write or deletion.
    pub(super) changed_at: BTreeMap<Bytes, u64>,
}

#[derive(Debug)]
struct Record {
    value: Bytes,
    expires_at: Option<WallMs>,
}

impl Content {
    pub(super) fn keyspace(&mut self, name: &'static str) -> &mut KeyspaceContent {
        self.0.entry(name).or_default()
    }

    pub(in crate::storage) fn names(&self) -> Vec<&'static str> {
        self.0.keys().copied().collect()
    }

    pub(super) fn drop_keyspace(&mut self, name: &str) {
        self.0.remove(name);
    }

    pub(super) fn remove_expired(&mut self, now: WallMs) {
        for keyspace in self.0.values_mut() {
            keyspace.records.retain(|_, record| record.is_live(now));
        }
    }

    /// Removes the default keyspace, and returns the writes that would create it.
    pub(in crate::storage) fn take_default(&mut self) -> Vec<Write> {
        let default = self.0.remove(DEFAULT_KEYSPACE).unwrap_or_default();
        default.records.iter().map(Record::to_write).collect()
    }

    /// The bytes of each live key with its value.
    pub(in crate::storage) fn live_bytes(&self, now: WallMs) -> impl Iterator<Item = usize> {
        let pairs = self.0.values().flat_map(move |all| all.prefix(&[], now));
        pairs.map(|(key, value)| key.len() + value.len())
    }

    /// Reads the modelled keyspaces of `lsm`. One that is missing reads as empty.
    pub(in crate::storage) fn read(&self, lsm: &Lsm) -> Result<Vec<Pairs>, Error> {
        let existing = lsm.keyspaces();
        let read = |name: &&str| {
            if existing.iter().any(|existing| **existing == **name) {
                lsm.keyspace(name)?.range(..).collect()
            } else {
                Ok(Vec::new())
            }
        };
        self.0.keys().map(read).collect()
    }

    /// Compares the result of [`read`](Self::read) with the model.
    pub(in crate::storage) fn check(
        &self,
        got: Vec<Pairs>,
        now: WallMs,
    ) -> Result<(), StorageViolation> {
        let mut keyspaces = got.into_iter().zip(self.0.values());
        keyspaces.try_for_each(|(got, all)| check_pairs("a keyspace", got, all.prefix(&[], now)))
    }
}

type Pairs = Vec<(Bytes, Bytes)>;

impl KeyspaceContent {
    /// Applies a write whose seqno is at least `seqno`.
    pub(super) fn apply(&mut self, write: Write, seqno: u64) {
        let (key, value, expires_at) = match write {
            Write::Put(key, value) => (key, value, None),
            Write::Expiring(key, value, at) => (key, value, Some(at)),
            Write::Delete(key) => {
                self.records.remove(&key);
                self.changed_at.insert(key, seqno);
                return;
            }
            Write::Range(from, to) => {
                for (key, _) in self.records.extract_if(from..to, |_, _| true) {
                    self.changed_at.insert(key, seqno);
                }
                return;
            }
            Write::Merge(..) => unreachable!("no workload of the past merges"),
        };
        self.changed_at.insert(key.clone(), seqno);
        self.records.insert(key, Record { value, expires_at });
    }

    pub(super) fn get(&self, key: &[u8], now: WallMs) -> Option<&Bytes> {
        let record = self.records.get(key).filter(|record| record.is_live(now));
        record.map(|record| &record.value)
    }

    /// The live pairs whose keys begin with `prefix`, in order.
    pub(super) fn prefix(&self, prefix: &[u8], now: WallMs) -> Pairs {
        let from = self.records.range::<[u8], _>((Included(prefix), Unbounded));
        from.take_while(|(key, _)| key.starts_with(prefix))
            .filter(|(_, record)| record.is_live(now))
            .map(|(key, record)| (key.clone(), record.value.clone()))
            .collect()
    }

    /// The writes that replace whatever a store has in `range` with the expected content.
    pub(super) fn rewrite(&self, range: Range<Bytes>) -> Vec<Write> {
        let mut writes = Vec::from([Write::Range(range.start.clone(), range.end.clone())]);
        writes.extend(self.records.range(range).map(Record::to_write));
        writes
    }
}

impl Record {
    fn is_live(&self, now: WallMs) -> bool {
        self.expires_at.is_none_or(|at| at > now)
    }

    fn to_write((key, record): (&Bytes, &Self)) -> Write {
        match record.expires_at {
            Some(at) => Write::Expiring(key.clone(), record.value.clone(), at),
            None => Write::Put(key.clone(), record.value.clone()),
        }
    }
}

/// A batch of `writes` to `keyspace`.
pub(super) fn batch_of(keyspace: &Keyspace, writes: &[Write]) -> WriteBatch {
    let mut batch = WriteBatch::new();
    for write in writes {
        match write {
            Write::Put(key, value) => batch.put_in(keyspace, key, value),
            Write::Delete(key) => batch.delete_in(keyspace, key),
            Write::Range(from, to) => batch.delete_range_in(keyspace, from, to),
            Write::Merge(key, operand) => batch.merge_in(keyspace, key, operand),
            Write::Expiring(key, value, at) => batch.put_expiring_in(keyspace, key, value, *at),
        };
    }
    batch
}
