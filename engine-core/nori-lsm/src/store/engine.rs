//! The shared state of an open store, and the one way to change its tables.
//!
//! **Invariant: readers see a change of the tables only after the manifest's edit is durable, and
//! all of it at once.** A change is one edit; the manifest's lock puts changes in order.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::sync::{AtomicBool, AtomicU64, Mutex, MutexGuard, Ordering, Park, RwLock};
use nori_env::{BlockStore, Clock, Entropy, ObjectId};
use nori_sstable::{BlockCache, SeqNo, TableBuilder, TableMeta, ValueFileMeta};
use nori_wal::{Lsn, Wal};
use norikv_types::{Mutant, WallMs, breaks};

use crate::Error;
use crate::base::event::{Event, Events};
use crate::base::expiry::Expiry;
use crate::base::keys;
use crate::base::options::{OpenMode, Options};
use crate::jobs::counters::Counters;
use crate::jobs::queue::Jobs;
use crate::jobs::rate::Rate;
use crate::jobs::reconcile::{By, Reconcile};
use crate::jobs::scrub::Scrub;
use crate::memory::memtable::Memtable;
use crate::read::pins::Pins;
use crate::read::snapshot::Snapshot;
use crate::read::view::View;
use crate::store::catalog::Numbers;
use crate::tree::guards::{self, KeyRange};
use crate::tree::levels::Levels;
use crate::tree::manifest::Manifest;
use crate::tree::table_file::{Garbage, TableFile};
use crate::tree::value_file::{ValueFiles, ValueRef, Values};
use crate::tree::version_edit::{LiveSet, VersionEdit};
use crate::write::commit::{Staged, Staging};
use crate::write::durability::Durability;

/// An open store.
#[derive(Debug)]
pub(crate) struct Engine {
    pub(crate) store: Arc<dyn BlockStore>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) entropy: Arc<dyn Entropy>,
    pub(crate) options: Options,
    pub(crate) wal: Option<Wal>,
    pub(crate) cache: Arc<BlockCache>,
    pub(crate) garbage: Arc<Garbage>,
    /// Seeds the memtables.
    pub(crate) seed: u64,
    pub(crate) view: RwLock<Arc<View>>,
    pub(crate) pins: Pins,
    /// The last write that readers see.
    pub(crate) visible: AtomicU64,
    /// The latest time seen, in milliseconds: the host's with [`Expiry::Stamp`], else the wall
    /// clock's.
    pub(crate) stamp: AtomicU64,
    pub(crate) durability: Durability,
    /// Whether any keyspace has a time to live for its values.
    pub(crate) has_ttl: AtomicBool,
    /// Locked before all others.
    pub(crate) keyspace_numbers: Mutex<Numbers>,
    /// Numbers writes. Locked before `writer`.
    pub(crate) staging: Mutex<Staging>,
    /// Batches that are numbered and staged, but not in a memtable yet.
    pub(crate) staged: Mutex<VecDeque<Staged>>,
    /// Held while the active memtable is filled or rotated.
    pub(crate) writer: Mutex<()>,
    pub(crate) manifest: Mutex<Manifest>,
    /// The manifest cannot be written any more.
    pub(crate) failed: AtomicBool,
    pub(crate) next_table: AtomicU64,
    pub(crate) jobs: Mutex<Jobs>,
    /// Where stalled writers wait; woken whenever a job has made progress.
    pub(crate) park: Park,
    /// Where idle worker threads wait; woken whenever there may be work.
    pub(crate) work: Arc<Park>,
    pub(crate) waiting: AtomicU64,
    pub(crate) counters: Counters,
    pub(crate) scrub: Scrub,
    pub(crate) rate: Rate,
    pub(crate) events: Events,
    /// Delay in nanoseconds that writers still have to spend; see `pressure`.
    pub(crate) owed_nanos: AtomicU64,
}

/// A change of the live tables.
#[derive(Debug)]
pub(crate) struct Install {
    /// The removed tables with their levels.
    pub(crate) removed: Vec<(u8, Arc<TableFile>)>,
    /// The new tables with their levels; those of level 0 form one run.
    pub(crate) added: Vec<(u8, Arc<TableFile>)>,
    /// The level and the key range that were rewritten; its guards are updated there.
    pub(crate) written: Option<(u8, KeyRange)>,
    /// The memtable that the new tables replace.
    pub(crate) flushed: Option<Arc<Memtable>>,
}

impl Engine {
    /// Everything a reader needs. Take the view first, [`visible`](Self::visible) afterwards.
    pub(crate) fn view(&self) -> Arc<View> {
        Arc::clone(&self.view.read())
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        let (view, seqno) = self.view_and_visible();
        Snapshot {
            pin: self.pins.pin(view, seqno),
            seqno,
            own: SeqNo(0),
            now: self.now(),
        }
    }

    /// A view, and a seqno up to which the view holds every write. If the view were older than the
    /// seqno, a reader would miss writes at or below its seqno.
    fn view_and_visible(&self) -> (Arc<View>, SeqNo) {
        let mut view = self.view();
        loop {
            let visible = self.visible();
            let now = self.view();
            // The active memtable is still the same, so `view` holds everything that was visible.
            if Arc::ptr_eq(&now.active, &view.active) {
                return (view, visible);
            }
            view = now;
        }
    }

    /// The last write that readers see.
    pub(crate) fn visible(&self) -> SeqNo {
        SeqNo(self.visible.load(Ordering::Acquire))
    }

    /// Every write at or below this seqno is in tables.
    pub(crate) fn flushed_seqno(&self) -> SeqNo {
        // Read the seqno first: a visible write that is in no memtable of a later view is in
        // tables.
        let visible = self.visible();
        let view = self.view();
        let unflushed = view.memtables().filter_map(|memtable| memtable.first());
        unflushed
            .map(|first| SeqNo(first.0 - 1))
            .fold(visible, SeqNo::min)
    }

    /// A number that no table or value file of this store has or had.
    pub(crate) fn next_table_number(&self) -> u64 {
        self.next_table.fetch_add(1, Ordering::Relaxed)
    }

    /// The time by which values expire. It never goes back, even if the clock does: otherwise an
    /// expired value could reappear.
    pub(crate) fn now(&self) -> WallMs {
        let seen = self.stamp.load(Ordering::Acquire);
        let now = match self.options.expiry {
            Expiry::Wall => self.clock.wall().0,
            Expiry::Stamp => seen,
        };
        if now > seen {
            self.stamp.fetch_max(now, Ordering::AcqRel);
        }
        WallMs(now.max(seen))
    }

    /// A [`Reconcile`] with the current rules and time. `files` are the value files that the
    /// sources point into.
    pub(crate) fn reconcile(&self, by: By, files: &Arc<ValueFiles>) -> Reconcile {
        let rules = Arc::clone(&self.view().rules);
        Reconcile::new(rules, self.now(), by, Arc::clone(files))
    }

    /// Begins table `number`; `filter_bits` replace those of the options.
    pub(crate) fn build_table(
        &self,
        number: u64,
        filter_bits: Option<u32>,
    ) -> Result<TableBuilder, Error> {
        let object = self.store.create(ObjectId::table(number), None)?;
        let mut table = self.options.table.clone();
        table.bits_per_key = filter_bits.unwrap_or(table.bits_per_key);
        let extractor = table.prefix_extractor;
        table.prefix_extractor = extractor.map(|it| it.behind(keys::ID_LENGTH));
        Ok(TableBuilder::new(object, self.entropy.draw(), table))
    }

    pub(crate) fn open_table(
        &self,
        number: u64,
        meta: &TableMeta,
        refs: Vec<ValueRef>,
    ) -> Result<Arc<TableFile>, Error> {
        TableFile::open(&*self.store, &self.cache, &self.garbage, number, meta, refs)
    }

    pub(crate) fn open_values(
        &self,
        number: u64,
        meta: &ValueFileMeta,
    ) -> Result<Arc<Values>, Error> {
        Values::open(&*self.store, &self.cache, &self.garbage, number, meta)
    }

    /// Makes the active memtable wait for its flush and begins a new one.
    pub(crate) fn rotate(&self, _writer: &MutexGuard<'_, ()>) {
        let mut view = self.view.write();
        let bytes = view.active.bytes();
        let mut waiting = Vec::with_capacity(view.waiting.len() + 1);
        waiting.push(Arc::clone(&view.active));
        waiting.extend(view.waiting.iter().cloned());
        *view = Arc::new(View {
            active: Arc::new(view.active.successor(self.seed)),
            waiting,
            levels: Arc::clone(&view.levels),
            rules: Arc::clone(&view.rules),
            own: None,
        });
        drop(view);
        self.events.push(Event::Rotated { bytes });
        self.work.wake();
    }

    /// Makes `change` durable and visible.
    ///
    /// # Errors
    /// Readers see the old tables. The change has no effect, unless the manifest's sync failed:
    /// then the next open shows whether it took effect, and nothing can be installed until then.
    pub(crate) fn install(&self, change: Install) -> Result<(), Error> {
        self.install_if(change, |_| true).map(|_| ())
    }

    /// Makes `change` durable and visible if `allowed` accepts the current levels; returns whether
    /// it did.
    ///
    /// # Errors
    /// As [`install`](Self::install).
    pub(crate) fn install_if(
        &self,
        change: Install,
        allowed: impl FnOnce(&Levels) -> bool,
    ) -> Result<bool, Error> {
        let mut manifest = self.manifest.lock();
        // Levels change only under the manifest's lock.
        if !allowed(&self.view().levels) {
            return Ok(false);
        }
        let live = manifest.live();
        // Tables that replace runs of level 0 take the place of the newest replaced run.
        let replaced = change.removed.iter().filter(|(level, _)| *level == 0);
        let replaced = replaced.filter_map(|(_, table)| live.tables.get(&(0, table.number)));
        let run = replaced.map(|table| table.run).max();
        let run = run.unwrap_or_else(|| live.next_run());
        let tables = || change.added.iter().map(|(_, table)| table.meta().seqno_max);
        let flushed = change.flushed.as_ref().map(|memtable| memtable.last());
        let levels = Arc::clone(&self.view().levels);
        let removed: BTreeSet<u64> = change
            .removed
            .iter()
            .map(|(_, table)| table.number)
            .collect();
        let now = self.options.fifo_ttl().map(|_| self.clock.wall());
        let newest = removed.iter().filter_map(|number| levels.born(*number));
        let newest = newest.max().or(now);
        // A table that only moves keeps its age.
        let born = |table: &TableFile| levels.born(table.number).or_else(|| now.and(newest));
        let lane = |level: u8, table: &TableFile| match level {
            0 => run,
            _ => levels.lane_for(level, table.meta(), &removed),
        };
        let mut edit = VersionEdit {
            next_table: self.next_table.load(Ordering::Relaxed),
            last_seqno: tables().chain(flushed).fold(live.last_seqno, SeqNo::max),
            flushed_seqno: flushed.map_or(live.flushed_seqno, |last| last.max(live.flushed_seqno)),
            log_from: (change.flushed.as_deref()).and_then(|memtable| self.log_behind(memtable)),
            removed: change
                .removed
                .iter()
                .map(|(level, table)| (*level, table.number))
                .collect(),
            added: change
                .added
                .iter()
                .map(|(level, table)| table.as_live(*level, lane(*level, table), born(table)))
                .collect(),
            values: new_values(live, &change.added),
            ..VersionEdit::default()
        };
        if breaks(Mutant::TablesDeletedBeforeEdit) {
            let moved = |number| change.added.iter().any(|(_, table)| table.number == number);
            let gone = change.removed.iter().map(|(_, table)| table.number);
            for number in gone.filter(|number| !moved(*number)) {
                self.store.delete(ObjectId::table(number))?;
            }
        }
        // Levels change only under the manifest's lock, so this needs no other.
        let opened: Vec<_> = change
            .added
            .iter()
            .map(|(_, table)| Arc::clone(table))
            .collect();
        let mut levels = levels.apply(&edit, &opened);
        if let Some((level, range)) = &change.written {
            edit.guards = guards::changes(&levels, *level, range, self.options.table_bytes);
            levels.set_guards(&edit.guards);
        }
        if change.flushed.is_none() && change.written.is_none() {
            // Ingested tables may have a seqno below that of a gap which they fill.
            levels.gaps = Arc::default();
        }
        if cfg!(debug_assertions) {
            levels.check();
        }
        let levels = Arc::new(levels);
        let heat = Arc::clone(&levels.heat);
        let committed = manifest.commit(&edit);
        self.failed.store(manifest.is_failed(), Ordering::Release);
        committed?;
        if cfg!(debug_assertions) {
            levels.values.check(&manifest.live().values);
        }

        let mut view = self.view.write();
        let mut waiting = view.waiting.clone();
        if let Some(flushed) = &change.flushed {
            waiting.retain(|memtable| memtable.id != flushed.id);
        }
        let active = Arc::clone(&view.active);
        let rules = Arc::clone(&view.rules);
        let next = View {
            active,
            waiting,
            levels,
            rules,
            own: None,
        };
        let replaced = core::mem::replace(&mut *view, Arc::new(next));
        drop(view);
        let kept: BTreeSet<u64> = opened.iter().map(|table| table.number).collect();
        for (_, table) in &change.removed {
            if !kept.contains(&table.number) {
                table.retire();
            }
            // Retire the value files that no live table points into any more.
            let live = &manifest.live().values;
            let files = table.refs.iter().map(|known| &known.values);
            let gone = files.filter(|values| !live.contains_key(&values.number));
            gone.for_each(|values| values.retire());
        }
        drop(replaced);
        for (_, table) in change.added.iter().filter(|(level, _)| *level == 0) {
            heat.written(table.meta());
        }
        if let Some(flushed) = &change.flushed {
            self.pins.note_flushed(flushed);
            heat.flushed();
        }
        Ok(true)
    }

    /// The LSN from which the log is needed once `flushed` is in tables. At most the durable end of
    /// the log: a log that ends below this LSN after a power cut would count as damaged.
    fn log_behind(&self, flushed: &Memtable) -> Option<Lsn> {
        let wal = self.wal.as_ref()?;
        Some(flushed.log_end().min(wal.durable_lsn()))
    }

    /// Releases the log of a flushed memtable. Errors are ignored: the next flush tries again.
    pub(crate) fn release_log(&self, flushed: &Memtable) {
        if let Some(wal) = &self.wal {
            let end = match breaks(Mutant::UnflushedLogReleased) {
                true => self.view().active.log_end(),
                false => flushed.log_end(),
            };
            let _ = wal.release_before(end);
        }
    }

    /// # Errors
    /// `ReadOnly`
    pub(crate) fn check_writable(&self) -> Result<(), Error> {
        match self.options.mode {
            OpenMode::ReadWrite => Ok(()),
            OpenMode::ReadOnly => Err(Error::ReadOnly),
        }
    }

    /// Whether the manifest cannot be written any more.
    pub(crate) fn is_failed(&self) -> bool {
        self.failed.load(Ordering::Acquire)
    }
}

/// The value files that `tables` are the first to point into.
fn new_values(live: &LiveSet, tables: &[(u8, Arc<TableFile>)]) -> Vec<(u64, ValueFileMeta)> {
    let refs = tables.iter().flat_map(|(_, table)| &table.refs);
    let files = refs.map(|known| (known.values.number, *known.values.meta()));
    let new: BTreeMap<u64, ValueFileMeta> = files
        .filter(|(number, _)| !live.values.contains_key(number))
        .collect();
    new.into_iter().collect()
}
