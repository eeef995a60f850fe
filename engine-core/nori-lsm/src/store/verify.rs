//! Verification: reads everything to check that it is what was written.
//!
//! **Invariant: nothing is changed, and if one object is corrupt, the others are still read.**

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::{BlockStore, IoErrorKind, IoOp, ObjectId, ObjectKind};
use nori_sstable::{BlockCache, Table, TableMeta, ValueFile, ValueFileMeta, ValuePointer, inspect};
use nori_wal::{Lsn, Wal};

use crate::base::finding::Finding;
use crate::base::observer::Observation;
use crate::store::transfer::Progress;
use crate::tree::manifest;
use crate::tree::table_file;
use crate::tree::value_file::pointer_in;
use crate::tree::version_edit::{LiveSet, LiveTable};
use crate::write::replay::check_reached;
use crate::{Damage, Error, Lsm};

/// The result of a verification.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Verified {
    /// The number of objects that were read.
    pub objects: u64,
    /// The number of bytes that were read.
    pub bytes: u64,
    /// The number of objects that no manifest references. They were not read, and the next open
    /// deletes them.
    pub orphans: u64,
    /// All corruption that was found. Empty if the store is intact.
    pub findings: Vec<Finding>,
}

impl Lsm {
    /// Reads and verifies every byte of every live object: the manifest, tables, value files and
    /// log. Writes can continue during the verification.
    ///
    /// # Errors
    /// An I/O error. Corruption is not an error; it is reported in [`Verified::findings`].
    pub fn verify(&self, progress: &mut dyn FnMut(Progress)) -> Result<Verified, Error> {
        let engine = &self.engine;
        let mut verification = Verification::new(progress);
        let (live, levels) = {
            // Records are appended, and levels change, only under the manifest's lock.
            let manifest = engine.tree.manifest();
            let id = ObjectId::manifest(manifest.number());
            verification.total = manifest.live().bytes();
            verification.count_manifest(&*engine.tree.store, id)?;
            if let Err(error) = manifest::read_one(&*engine.tree.store, id.number) {
                verification.record_damage(id, error)?;
            }
            (
                manifest.live().clone(),
                Arc::clone(&engine.current.view().levels),
            )
        };
        verification.verify_files(&*engine.tree.store, &live)?;
        drop(levels);
        if let Some(wal) = engine.writer.log() {
            let first = wal.first_lsn();
            verification.total += wal.durable_lsn().0.saturating_sub(first.0);
            let mut at = first.0;
            for record in wal.iter_from(first)? {
                match record {
                    Ok((lsn, _)) => {
                        verification.advance(ObjectId::log(0), lsn.0.saturating_sub(at));
                        at = lsn.0;
                    }
                    // A flush released this part of the log in the meantime. It is not corrupt.
                    Err(nori_wal::Error::NoRecord { .. }) => break,
                    Err(error) => {
                        verification.record_damage(ObjectId::log(0), error.into())?;
                        break;
                    }
                }
            }
            verification.verified.objects += wal.segments().len() as u64;
        }
        for finding in &verification.verified.findings {
            (engine.context.observer).observe(Observation::Corrupt(&finding.error));
        }
        Ok(verification.verified)
    }
}

/// Reads and verifies every byte of a store or a backup repository, even one that cannot be opened.
///
/// This takes no lock, so the store must not be open. `log` is the block store that holds the
/// store's log, or `None` if it has no log.
///
/// # Errors
/// [`Error::NoStore`] if there is nothing to verify, or an I/O error. Corruption is reported in
/// [`Verified::findings`].
pub fn verify_store(
    store: &dyn BlockStore,
    log: Option<&dyn BlockStore>,
    progress: &mut dyn FnMut(Progress),
) -> Result<Verified, Error> {
    let mut verification = Verification::new(progress);
    let listed = store.list()?;
    let logs = match log {
        Some(log) => log.list()?,
        None => Vec::new(),
    };
    let is_log = |id: &ObjectId| id.kind == ObjectKind::Log;
    let of_kind = |kind| listed.iter().filter(move |id| id.kind == kind);
    let manifests = of_kind(ObjectKind::Manifest);
    let data = of_kind(ObjectKind::Table).chain(of_kind(ObjectKind::Values));
    let has_log = logs.iter().any(is_log);
    if manifests.clone().next().is_none() && data.clone().next().is_none() && !has_log {
        return Err(Error::NoStore);
    }
    for id in manifests {
        verification.count_manifest(store, *id)?;
    }
    let Some(named) = verification.read_manifests(store, has_log)? else {
        // No manifest describes them, so each is checked against itself.
        for id in data {
            verification.verify_unlisted(store, *id)?;
        }
        if let Some(log) = log.filter(|_| has_log) {
            verification.verify_segments(log, &LiveSet::default())?;
        }
        return Ok(verification.verified);
    };
    verification.total += named.bytes();
    verification.verify_files(store, &named)?;
    verification.verified.orphans = data.filter(|id| !named.names(**id)).count() as u64;
    if let Some(log) = log {
        verification.verify_segments(log, &named)?;
    }
    Ok(verification.verified)
}

/// Reads and verifies every byte of a standalone log, such as the replicated log of a node.
///
/// This takes no lock, so the log must not be open. A torn tail does not count as corruption.
///
/// # Errors
/// [`Error::NoStore`] if the log has no segments, or an I/O error. Corruption is reported in
/// [`Verified::findings`].
pub fn verify_log(
    log: &dyn BlockStore,
    progress: &mut dyn FnMut(Progress),
) -> Result<Verified, Error> {
    if !log.list()?.iter().any(|id| id.kind == ObjectKind::Log) {
        return Err(Error::NoStore);
    }
    let mut verification = Verification::new(progress);
    verification.verify_segments(log, &LiveSet::default())?;
    Ok(verification.verified)
}

/// A verification under way.
struct Verification<'a> {
    verified: Verified,
    total: u64,
    progress: &'a mut dyn FnMut(Progress),
}

impl<'a> Verification<'a> {
    fn new(progress: &'a mut dyn FnMut(Progress)) -> Self {
        Self {
            verified: Verified::default(),
            total: 0,
            progress,
        }
    }

    fn advance(&mut self, object: ObjectId, bytes: u64) {
        self.verified.bytes += bytes;
        (self.progress)(Progress {
            object,
            done: self.verified.bytes,
            total: self.total.max(self.verified.bytes),
        });
    }

    /// Returns the files that the manifests name, in all generations of backups; `None` where the
    /// manifests are too corrupt to tell.
    fn read_manifests(
        &mut self,
        store: &dyn BlockStore,
        has_log: bool,
    ) -> Result<Option<LiveSet>, Error> {
        let mut generations = LiveSet::default();
        let mut damaged = Vec::new();
        for number in manifest::manifests(store)? {
            match manifest::read_one(store, number) {
                Ok(live) if live.taken.is_some() => {
                    // A table may lie in another level in another generation.
                    let tables = live.tables.into_iter();
                    let tables = tables.map(|((_, number), table)| ((0, number), table));
                    generations.tables.extend(tables);
                    generations.values.extend(live.values);
                }
                Ok(_) => {}
                Err(error) => damaged.push((number, error)),
            }
        }
        if !generations.tables.is_empty() {
            for (number, error) in damaged {
                self.record_damage(ObjectId::manifest(number), error)?;
            }
            return Ok(Some(generations));
        }
        match manifest::recover(store, has_log) {
            Ok(recovered) => Ok(Some(recovered.live)),
            Err(error) => {
                self.record_damage(ObjectId::manifest(0), error)?;
                Ok(None)
            }
        }
    }

    /// Counts a manifest that was read whole.
    fn count_manifest(&mut self, store: &dyn BlockStore, id: ObjectId) -> Result<(), Error> {
        let bytes = store.open(id)?.len()?;
        self.verified.objects += 1;
        self.total += bytes;
        self.advance(id, bytes);
        Ok(())
    }

    /// Reads every table and value file of `live`.
    fn verify_files(&mut self, store: &dyn BlockStore, live: &LiveSet) -> Result<(), Error> {
        for table in live.tables.values() {
            let id = ObjectId::table(table.number);
            let mut damages = Vec::new();
            let read = read_table(
                store,
                (table.number, &table.meta),
                |bytes| self.advance(id, bytes),
                |error| {
                    damages.push(error);
                    damages.len() < FINDINGS_MAX
                },
            );
            let is_sound = damages.is_empty() && !table.refs.is_empty();
            for error in damages {
                self.record_damage(id, error)?;
            }
            let verify_refs = || {
                if is_sound {
                    verify_pointers(store, live, table)
                } else {
                    Ok(())
                }
            };
            self.record_result(id, read.and_then(|()| verify_refs()))?;
        }
        for (number, known) in &live.values {
            let id = ObjectId::values(*number);
            let checked =
                verify_value_file(store, *number, &known.meta, |bytes| self.advance(id, bytes));
            self.record_result(id, checked)?;
        }
        Ok(())
    }

    /// Counts an object that was verified, and records any corruption.
    fn record_result(&mut self, id: ObjectId, checked: Result<(), Error>) -> Result<(), Error> {
        self.verified.objects += 1;
        match checked {
            Ok(()) => Ok(()),
            Err(error) => self.record_damage(id, error),
        }
    }

    /// Reads a table or value file that no manifest describes.
    fn verify_unlisted(&mut self, store: &dyn BlockStore, id: ObjectId) -> Result<(), Error> {
        let object = store.open(id)?;
        self.total += object.len()?;
        let advance = |bytes| self.advance(id, bytes);
        let checked = match id.kind {
            ObjectKind::Values => ValueFileMeta::of(&*object)
                .map_err(Error::from)
                .and_then(|meta| verify_value_file(store, id.number, &meta, advance)),
            _ => inspect::meta_of(&object)
                .map_err(Error::from)
                .and_then(|meta| verify_table(store, id.number, &meta, advance)),
        };
        self.record_result(id, checked)
    }

    fn verify_segments(&mut self, log: &dyn BlockStore, live: &LiveSet) -> Result<(), Error> {
        let found = match Wal::verify(log) {
            Ok(found) => found,
            Err(error) => return self.record_damage(ObjectId::log(0), error.into()),
        };
        for segment in &found.segments {
            self.verified.objects += 1;
            self.total += segment.bytes;
            self.advance(segment.object, segment.bytes);
            for range in &segment.unreadable {
                let unreadable = segment
                    .object
                    .error(IoErrorKind::Media, IoOp::Read, range.start);
                self.record_damage(segment.object, unreadable.into())?;
            }
            if let Some(bad) = &segment.bad_header {
                let range = nori_wal::CorruptRange {
                    object: segment.object,
                    start: bad.start,
                    end: bad.end,
                    lsns: nori_wal::LsnRange {
                        start: Lsn(0),
                        end: Lsn(0),
                    },
                    damage: nori_wal::Damage::Header,
                };
                self.record_damage(segment.object, nori_wal::Error::Corrupt(range).into())?;
            }
            if segment.bad_records > 0 {
                let bad = Error::Corrupt {
                    object: segment.object,
                    offset: 0,
                    what: Damage::Batch,
                };
                self.record_damage(segment.object, bad)?;
            }
        }
        // The start and end of a corrupt log are unknown.
        let is_intact = found.recovery.corrupt.is_empty();
        let held = found.recovery.holds_from(live.log_from);
        if let Err(missing) =
            held.and_then(|()| check_reached(found.recovery.end, live.log_reached))
            && is_intact
        {
            self.record_damage(ObjectId::log(0), missing.into())?;
        }
        for range in found.recovery.corrupt {
            self.record_damage(range.object, nori_wal::Error::Corrupt(range).into())?;
        }
        Ok(())
    }

    /// Records corruption.
    ///
    /// # Errors
    /// `error`, if it does not describe corruption.
    fn record_damage(&mut self, object: ObjectId, error: Error) -> Result<(), Error> {
        self.verified
            .findings
            .push(Finding::from_error(object, error)?);
        Ok(())
    }
}

/// Reads every byte of table `number` of `store`.
///
/// # Errors
/// `Corrupt` when it is missing; `Table` names the place.
pub(crate) fn verify_table(
    store: &dyn BlockStore,
    number: u64,
    meta: &TableMeta,
    advance: impl FnMut(u64),
) -> Result<(), Error> {
    let mut first = None;
    let keep = |error| {
        first = Some(error);
        false
    };
    read_table(store, (number, meta), advance, keep)?;
    first.map_or(Ok(()), Err)
}

/// As [`verify_table`], but continues past corruption while `found` returns true.
///
/// # Errors
/// `Corrupt` when it is missing; `Table` when it cannot be opened.
fn read_table(
    store: &dyn BlockStore,
    (number, meta): (u64, &TableMeta),
    mut advance: impl FnMut(u64),
    mut found: impl FnMut(Error) -> bool,
) -> Result<(), Error> {
    let object = table_file::open_object(store, ObjectId::table(number))?;
    let table = Table::open(object, meta, BlockCache::new(0))?;
    let mut verifier = table.verifier();
    let mut left = meta.size;
    loop {
        match verifier.step(ADVANCE_BYTES) {
            Ok(None) => {}
            Ok(Some(_)) => break,
            Err(error) if found(error.clone().into()) => {}
            Err(_) => return Ok(()),
        }
        let bytes = left.min(ADVANCE_BYTES);
        advance(bytes);
        left -= bytes;
    }
    advance(left);
    Ok(())
}

/// Reads every byte of value file `number` of `store`.
///
/// # Errors
/// As [`verify_table`].
pub(crate) fn verify_value_file(
    store: &dyn BlockStore,
    number: u64,
    meta: &ValueFileMeta,
    mut advance: impl FnMut(u64),
) -> Result<(), Error> {
    let object = table_file::open_object(store, ObjectId::values(number))?;
    let file = ValueFile::open(object, meta, BlockCache::new(0))?;
    let mut verifier = file.verifier();
    let mut left = meta.size;
    while !verifier.step(ADVANCE_BYTES)? {
        let bytes = left.min(ADVANCE_BYTES);
        advance(bytes);
        left -= bytes;
    }
    advance(left);
    Ok(())
}

/// Compares the value pointers in `table` with the totals that the manifest records for it.
///
/// # Errors
/// `Corrupt` when they differ; `Table` when the table cannot be read.
fn verify_pointers(store: &dyn BlockStore, live: &LiveSet, table: &LiveTable) -> Result<(), Error> {
    let id = ObjectId::table(table.number);
    let mismatch = Error::Corrupt {
        object: id,
        offset: 0,
        what: Damage::Pointer,
    };
    let open = Table::open(
        table_file::open_object(store, id)?,
        &table.meta,
        BlockCache::new(0),
    )?;
    let mut found = BTreeMap::new();
    let mut iter = open.iter();
    iter.seek_to_first()?;
    while iter.is_valid() {
        let kind = iter.key().kind;
        if kind.is_pointer() {
            let pointer = ValuePointer::decode(pointer_in(kind, iter.value_ref()));
            let Some(ValuePointer { uid, length, .. }) = pointer else {
                return Err(mismatch);
            };
            *found.entry(uid).or_insert(0) += u64::from(length);
        }
        iter.next()?;
    }
    let stated = table.refs.iter();
    let stated = stated.map(|(number, bytes)| (live.values[number].meta.uid, *bytes));
    if found == stated.collect() {
        Ok(())
    } else {
        Err(mismatch)
    }
}

const ADVANCE_BYTES: u64 = 1 << 20;
/// The maximum number of findings reported for one table.
const FINDINGS_MAX: usize = 100;
