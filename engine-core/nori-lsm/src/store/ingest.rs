//! Ingestion: sorted entries become tables directly, without log and memtables.
//!
//! **Invariant: an ingestion is one write: readers, and a store after a crash, see all of it or
//! nothing, and it has one place among all writes, between its beginning and its end.** Its entries
//! share one seqno that nothing else has. Earlier writes are in tables before the new tables are
//! installed on top. Later writes to the same keys are still in memtables, above the new tables; if
//! they are not, the entries take a later seqno.

use alloc::borrow::Cow;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::time::Duration;

use nori_sstable::{InternalKeyRef, IterOptions, SeqNo, VALUE_BYTES_MAX, ValueKind};

use crate::base::{expiry, keys};
use crate::memory::batch::Lease;
use crate::store::Engine;
use crate::store::keyspace_ref::KeyspaceRef;
use crate::tree::change::Change;
use crate::tree::levels::Levels;
use crate::tree::run_writer::RunWriter;
use crate::tree::table_file::TableFile;
use crate::write::read_set::ReadSet;
use crate::write::rotation::Place;
use crate::{Error, KEY_BYTES_MAX, Lsm};

/// A bulk load, which writes sorted entries directly to tables.
///
/// [`Lsm::ingest`] begins an ingestion, and [`finish`](Self::finish) installs its tables. Dropping
/// an unfinished ingestion discards them.
#[derive(Debug)]
pub struct Ingestion {
    lsm: Lsm,
    keyspace: u16,
    _lease: Option<Lease>,
    ttl: Option<Duration>,
    place: Place,
    out: RunWriter,
    last: Option<Vec<u8>>,
    count: u64,
}

impl KeyspaceRef<'_> {
    pub(super) fn ingest(self) -> Result<Ingestion, Error> {
        let engine = &self.lsm.engine;
        Ok(Ingestion {
            lsm: self.lsm.clone(),
            keyspace: self.id,
            _lease: self.lease.cloned(),
            ttl: engine.ttl_of(self.id),
            place: engine.writer.reserve_place()?,
            out: RunWriter::new(engine.context.options.table_bytes),
            last: None,
            count: 0,
        })
    }
}

impl Engine {
    pub(super) fn ttl_of(&self, keyspace: u16) -> Option<Duration> {
        self.current.view().rules.ttl(keyspace)
    }

    /// What a table stores for a put of `value` that expires after `ttl`.
    pub(super) fn stored_put<'a>(
        &self,
        value: &'a [u8],
        ttl: Option<Duration>,
    ) -> (ValueKind, Cow<'a, [u8]>) {
        let Some(ttl) = ttl else {
            return (ValueKind::Put, value.into());
        };
        let time = expiry::time(expiry::after(self.current.now(), ttl));
        (ValueKind::Expiring, [&time, value].concat().into())
    }
}

impl Ingestion {
    /// Sets `key` to `value`. The key must be greater than the previous key. If the keyspace has a
    /// time to live, it counts from this call.
    ///
    /// # Errors
    /// - [`Error::BadEntry`], [`Error::KeyTooLarge`] or [`Error::ValueTooLarge`]: the entry was
    ///   rejected, and the ingestion can continue.
    /// - [`Error::Io`] or [`Error::Table`]: drop the ingestion. Nothing is ingested.
    pub fn put(&mut self, key: &[u8], value: &[u8]) -> Result<(), Error> {
        let (kind, stored) = self.lsm.engine.stored_put(value, self.ttl);
        self.add(key, kind, &stored)
    }

    /// Deletes `key`, which must be greater than the previous key.
    ///
    /// # Errors
    /// Same as [`put`](Self::put).
    pub fn delete(&mut self, key: &[u8]) -> Result<(), Error> {
        self.add(key, ValueKind::Tombstone, &[])
    }

    fn add(&mut self, key: &[u8], kind: ValueKind, value: &[u8]) -> Result<(), Error> {
        check(key, value)?;
        if self.last.as_ref().is_some_and(|last| **last >= *key) {
            return Err(Error::BadEntry { index: self.count });
        }
        let tree_key = keys::tree_key(self.keyspace, key);
        let entry = InternalKeyRef::new(&tree_key, self.place.seqno, kind);
        self.out.add(&self.lsm.engine.tree, &entry, value)?;
        let last = self.last.get_or_insert_default();
        last.clear();
        last.extend_from_slice(key);
        self.count += 1;
        Ok(())
    }

    /// Atomically makes all entries durable and visible. Returns the sequence number that they
    /// share.
    ///
    /// # Errors
    /// [`Error::Overtaken`] if every attempt lost a race with concurrent writes to the same keys,
    /// [`Error::KeyspaceDropped`] if the keyspace was dropped, or any other error of the store.
    ///
    /// Nothing was ingested, unless the error is an I/O error of the kind `SyncFailed`. In that
    /// case the outcome is unknown until the store is reopened.
    pub fn finish(mut self) -> Result<SeqNo, Error> {
        let engine = Arc::clone(&self.lsm.engine);
        engine.scheduler.make_room(0)?;
        let mut tables = self.out.finish(&engine.tree)?;
        for _ in 0..ATTEMPTS_MAX {
            let Place { seqno, newest } = self.place;
            // Earlier writes must be flushed first. In a memtable they would shadow the new tables.
            engine.scheduler.wait_for_flush(newest)?;
            let change = Change::new_run(tables.iter().cloned());
            let installed =
                match engine
                    .writer
                    .announce(self.keyspace, key_ranges(&tables), seqno)?
                {
                    _ if tables.is_empty() => true,
                    Some(_announced) => engine
                        .writer
                        .install_if(change, |now| is_newest(now, &tables, seqno))?,
                    None => false,
                };
            if installed {
                // Give the new state a seqno of its own, so that conflict checks can tell it from
                // the old one.
                let _later = engine.writer.reserve_seqno();
                // The tables belong to the store now.
                self.out = RunWriter::new(0);
                return Ok(seqno);
            }
            tables = self.rewrite_with_later_seqno(&engine, &tables)?;
        }
        Err(Error::Overtaken)
    }

    /// Writes the entries anew with a later seqno.
    fn rewrite_with_later_seqno(
        &mut self,
        engine: &Engine,
        tables: &[Arc<TableFile>],
    ) -> Result<Vec<Arc<TableFile>>, Error> {
        self.place = engine.writer.reserve_place()?;
        let out = self.out.successor(tables);
        let replaced = core::mem::replace(&mut self.out, out);
        let copied = tables.iter().try_for_each(|table| {
            let mut iter = table.table.iter_with(IterOptions {
                fill_cache: false,
                ..IterOptions::default()
            });
            iter.seek_to_first()?;
            while iter.is_valid() {
                let InternalKeyRef { user, kind, .. } = iter.key();
                let entry = InternalKeyRef::new(user, self.place.seqno, kind);
                self.out.add(&engine.tree, &entry, iter.value_ref())?;
                iter.next()?;
            }
            Ok(())
        });
        engine.tree.garbage.add(&replaced.objects());
        copied.and_then(|()| self.out.finish(&engine.tree))
    }
}

impl Drop for Ingestion {
    fn drop(&mut self) {
        let engine = &self.lsm.engine;
        // After a failed sync of the manifest the tables may be live; then the next open decides.
        let made = self.out.objects();
        if !made.is_empty() && !engine.tree.is_failed() {
            engine.tree.garbage.add(&made);
        }
    }
}

/// The key range of each table, from its first to its last tree key.
fn key_ranges(tables: &[Arc<TableFile>]) -> ReadSet {
    let mut key_ranges = ReadSet::default();
    for table in tables {
        let meta = table.meta();
        key_ranges.add_range(meta.smallest.clone(), keys::successor(&meta.largest));
    }
    key_ranges
}

/// Whether no table that overlaps `tables` holds anything later than `seqno`.
fn is_newest(levels: &Levels, tables: &[Arc<TableFile>], seqno: SeqNo) -> bool {
    let mut live = levels.runs().flat_map(|run| &run.tables);
    live.all(|live| {
        let live = live.meta();
        let overlaps =
            |table: &Arc<TableFile>| live.overlaps(&table.meta().smallest, &table.meta().largest);
        live.seqno_max < seqno || !tables.iter().any(overlaps)
    })
}

fn check(key: &[u8], value: &[u8]) -> Result<(), Error> {
    let (key, value) = (key.len() as u64, value.len() as u64);
    if key > u64::from(KEY_BYTES_MAX) {
        return Err(Error::KeyTooLarge {
            bytes: key,
            max: KEY_BYTES_MAX,
        });
    }
    if value > u64::from(VALUE_BYTES_MAX) {
        return Err(Error::ValueTooLarge {
            bytes: value,
            max: VALUE_BYTES_MAX,
        });
    }
    Ok(())
}

/// How often the entries are written before giving up.
const ATTEMPTS_MAX: u32 = 4;
