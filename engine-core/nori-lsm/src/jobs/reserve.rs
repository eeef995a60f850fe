//! The free space that a store keeps, so that deletes can always give space back.
//!
//! **Invariant: after a write that stores data, the volume still has enough free space to flush all
//! memtables, to log and flush deletes, and to purge any one table.** Otherwise deletes would wait
//! behind a flush that no longer fits. A write that lacks this space first frees some: it trims the
//! log, flushes and purges. If that is not enough, it is rejected. Deletes are never rejected here.
//!
//! The reserve is no file, so it costs no writes. It needs a block store that knows its free space. A
//! host with a log of its own keeps its own reserve.

use nori_env::sync::{AtomicU64, Mutex, Ordering};
use nori_env::{BlockStore, Geometry};
use norikv_types::Mono;

use crate::Error;
use crate::jobs::Scheduler;
use crate::jobs::purge;
use crate::memory::batch::{Batch, WriteKind};
use crate::read::view::View;
use crate::tree::levels::Levels;
use crate::tree::version_edit::LiveSet;

/// What the writers know about the free space.
#[derive(Debug)]
pub(crate) struct Reserve {
    /// What a sync may waste, on a disk that cannot overwrite a unit safely.
    padding_bytes: u64,
    /// The bytes that may be written before the free space is measured again.
    allowance: AtomicU64,
    /// The share of the tables, with the generation of the levels that it was computed for.
    tables: Mutex<Option<(u64, TableShare)>>,
    shortage: Mutex<Shortage>,
}

/// The part of the reserve that depends on the tables.
#[derive(Debug, Clone, Copy)]
struct TableShare {
    /// An upper bound on the output of one purge, and of the new manifest that it may begin.
    purge_bytes: u64,
    /// Space for the tombstones that make a purge due.
    tombstone_bytes: u64,
    /// What the log takes to delete every key.
    logged_bytes: u64,
}

/// Decides when a writer tries to free space, so that most rejections are quick.
#[derive(Debug, Default)]
struct Shortage {
    /// Consecutive attempts that freed too little space.
    failures: u32,
    retry_at: Mono,
    /// The keys that were deleted in this shortage.
    deletes: u64,
    /// Their number when a write that stores data last tried to free space.
    deletes_tried: u64,
    /// The cost of the deletes since the last attempt.
    spent: u64,
    /// The free bytes after the last attempt.
    available: u64,
}

/// Whether a writer may do background work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    Wait,
    NoWait,
}

/// Why a batch may be written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Admitted {
    WithRoom,
    /// It only deletes. It must not wait for jobs, which may lack the space that it would free.
    FromReserve,
}

impl Reserve {
    pub(crate) fn new(geometry: Geometry) -> Self {
        let is_padded = !geometry.psow;
        Self {
            padding_bytes: if is_padded { geometry.unit.into() } else { 0 },
            allowance: AtomicU64::new(0),
            tables: Mutex::default(),
            shortage: Mutex::default(),
        }
    }
}

/// The largest table that suits the volume of a store with the tables `live`. A job needs space for
/// a few tables, so large ones would keep a small volume half empty.
pub(crate) fn table_bytes_max(store: &dyn BlockStore, live: &LiveSet) -> u64 {
    let Some(available) = store.available_bytes() else {
        return u64::MAX;
    };
    let tables = live.tables.values().map(|table| table.meta.size);
    let values = live.values.values().map(|file| file.meta.size);
    let volume = tables.chain(values).fold(available, u64::saturating_add);
    (volume / TABLES_PER_VOLUME_MIN).max(SMALL_TABLE_BYTES)
}

impl Scheduler {
    /// Checks that `batch` leaves the reserve free, and frees space if it does not.
    ///
    /// # Errors
    /// `Reserve`. With [`Mode::NoWait`], `Stalled` while jobs may still free space. The error of a
    /// job that this call stepped, unless it lacked space.
    #[inline]
    pub(crate) fn keep_reserve(&self, batch: &Batch, mode: Mode) -> Result<Admitted, Error> {
        let cost = self.cost_of(batch);
        let spend = |allowance: u64| allowance.checked_sub(cost);
        let allowance = &self.reserve.allowance;
        if self.writer.log().is_none()
            || (allowance.fetch_update(Ordering::Relaxed, Ordering::Relaxed, spend)).is_ok()
            // Neither of these writes anything, and the second has an error of its own.
            || batch.is_empty()
            || batch.check(self.context.options.batch_bytes_max).is_err()
            || self.measure(cost).is_ok()
        {
            return Ok(Admitted::WithRoom);
        }
        self.write_in_shortage(batch, mode)
    }

    #[cold]
    fn write_in_shortage(&self, batch: &Batch, mode: Mode) -> Result<Admitted, Error> {
        let (cost, only_deletes) = (self.cost_of(batch), batch.only_deletes());
        let is_due = self.is_attempt_due(batch, only_deletes);
        if is_due {
            self.start_making_room();
            if mode == Mode::Wait {
                self.work_for_room(cost)?;
                // The last resort: a few deletes may hide much.
                if !only_deletes && self.measure(cost).is_err() {
                    self.writer.rotate_unless_empty();
                    self.work_for_room(cost)?;
                }
            }
        }
        let Err(refusal) = self.measure(cost) else {
            return Ok(Admitted::WithRoom);
        };
        if is_due {
            let available = self.tree.store.available_bytes().unwrap_or(0);
            let mut shortage = self.reserve.shortage.lock();
            let pause = self.context.options.retry * (1 << shortage.failures.min(6));
            (shortage.spent, shortage.available) = (0, available);
            shortage.failures = shortage.failures.saturating_add(1);
            shortage.retry_at = self.context.clock.now() + pause;
            if !only_deletes {
                shortage.deletes_tried = shortage.deletes;
            }
        }
        if only_deletes {
            Ok(Admitted::FromReserve)
        } else if mode == Mode::NoWait && (is_due || self.is_making_progress()) {
            Err(Error::Stalled)
        } else {
            Err(refusal)
        }
    }

    /// Measures the free space, and renews the allowance.
    ///
    /// # Errors
    /// `Reserve`, if a batch of this `cost` does not fit beside the reserve.
    fn measure(&self, cost: u64) -> Result<(), Error> {
        // Others write to the volume too, so measure its free space periodically even if there is
        // plenty.
        let mut allowance = self.context.options.memtable_bytes / 16;
        if let Some(available) = self.tree.store.available_bytes() {
            let needed = self.reserve_bytes() + COPIES * cost;
            let Some(spare) = available.checked_sub(needed) else {
                self.reserve.allowance.store(0, Ordering::Relaxed);
                return Err(Error::Reserve { available, needed });
            };
            allowance = allowance.min(spare / (4 * COPIES));
        }
        *self.reserve.shortage.lock() = Shortage::default();
        self.reserve.allowance.store(allowance, Ordering::Relaxed);
        Ok(())
    }

    fn reserve_bytes(&self) -> u64 {
        let tables = self.table_share();
        self.unflushed_bytes()
            + self.log_share()
            + tables.tombstone_bytes
            + tables.purge_bytes
            + self.margin_bytes()
    }

    /// The log frees a segment only once it has begun the next one. A small store never gets that far.
    fn log_share(&self) -> u64 {
        let upcoming = self.writer.log().map_or(0, |wal| wal.upcoming_bytes());
        let segment_bytes = self.context.options.log_segment_bytes;
        let most = self.writer.log_bytes() + self.table_share().logged_bytes;
        upcoming.max(segment_bytes.min(SMALL_SEGMENT_BYTES).min(most))
    }

    /// Space for manifest edits. A smaller memtable is also not worth a table of its own.
    fn margin_bytes(&self) -> u64 {
        let memtable_bytes = self.context.options.memtable_bytes.min(MARGIN_BYTES_MAX);
        memtable_bytes.max(MARGIN_PADDINGS * self.reserve.padding_bytes)
    }

    /// The bytes that `batch` takes in a memtable or in the log, roughly.
    fn cost_of(&self, batch: &Batch) -> u64 {
        batch.bytes() + 4 * ENTRY_BYTES * u64::from(batch.len()) + self.reserve.padding_bytes
    }

    fn unflushed_bytes(&self) -> u64 {
        let view = self.current.view();
        view.memtables().map(|memtable| memtable.bytes()).sum()
    }

    fn table_share(&self) -> TableShare {
        let levels = &self.current.view().levels;
        let mut cached = self.reserve.tables.lock();
        match *cached {
            Some((generation, share)) if generation == levels.generation => share,
            _ => {
                let share = TableShare::of(
                    levels,
                    self.context.options.table_bytes,
                    self.reserve.padding_bytes,
                );
                *cached = Some((levels.generation, share));
                share
            }
        }
    }

    /// Counts the deletes of `batch`. An attempt is due after a pause, or if files wait to be deleted.
    /// Before that, deletes need one when they have used their space. Other writes need one when
    /// the number of deletes has doubled.
    fn is_attempt_due(&self, batch: &Batch, only_deletes: bool) -> bool {
        let room = (self.table_share().tombstone_bytes / 8).max(self.margin_bytes() / 2);
        let available = self.tree.store.available_bytes().unwrap_or(0);
        let mut shortage = self.reserve.shortage.lock();
        let has_news = if only_deletes {
            // A range may hold any number of keys.
            let has_range = batch.any(|kind, _, _| kind == WriteKind::RangeDelete);
            let deleted = u64::from(batch.len()) + if has_range { shortage.deletes } else { 0 };
            shortage.deletes = shortage.deletes.saturating_add(deleted).min(u64::MAX / 4);
            shortage.spent += self.cost_of(batch);
            // The log takes a whole segment at once.
            shortage
                .spent
                .max(shortage.available.saturating_sub(available))
                >= room
        } else {
            shortage.deletes > 2 * shortage.deletes_tried
        };
        let retry_at = shortage.retry_at;
        drop(shortage);
        if has_news {
            // A job that lacked space may fit now.
            self.end_pause();
        }
        has_news || !self.tree.garbage.is_empty() || retry_at <= self.context.clock.now()
    }

    /// Frees what needs no job, and asks for the jobs that free more.
    fn start_making_room(&self) {
        self.begin_shortage();
        self.writer.trim_log();
        let keeps_segments = (self.writer.log()).is_some_and(|wal| wal.segments().len() > 1);
        if keeps_segments || self.unflushed_bytes() >= self.margin_bytes() {
            self.writer.rotate_unless_empty();
        }
    }

    /// Runs jobs until a batch of this `cost` fits, or no job is left that fits itself.
    fn work_for_room(&self, cost: u64) -> Result<(), Error> {
        let worked = self.work_on_full_disk(|view| {
            view.waiting.is_empty() && {
                self.writer.trim_log();
                self.measure(cost).is_ok()
            }
        });
        match worked {
            Err(error) if !error.is_no_space() && error != Error::Stalled => Err(error),
            _ => Ok(()),
        }
    }

    /// As [`work_until`](Self::work_until), but after a job has lacked space, another kind of job
    /// gets its turn and may free space.
    pub(super) fn work_on_full_disk(&self, done: impl Fn(&View) -> bool) -> Result<(), Error> {
        let mut worked = self.work_until(&done);
        for _ in 1..FAILED_JOBS_MAX {
            if worked.as_ref().is_err_and(Error::is_no_space) {
                worked = self.work_until(&done);
            }
        }
        if worked.as_ref().is_err_and(Error::is_no_space) {
            self.delete_failed_output();
        }
        worked
    }

    /// Frees the space that a failed job has used. After an error, the next job tries again.
    pub(super) fn delete_failed_output(&self) {
        let _ = self.work_until(|_| self.tree.garbage.is_empty());
    }

    /// The bytes that a compaction may still write, if the store keeps a reserve. Unlike a purge, it
    /// has no bound on its output, and would use the space in which deletes are logged.
    ///
    /// # Errors
    /// `Reserve`, if there are none.
    pub(super) fn room_for_compaction(&self) -> Result<u64, Error> {
        let log = self.writer.log();
        let Some(available) = log.and_then(|_| self.tree.store.available_bytes()) else {
            return Ok(u64::MAX);
        };
        let needed = self.log_share() + self.margin_bytes();
        available.checked_sub(needed).ok_or_else(|| {
            self.reserve.allowance.store(0, Ordering::Relaxed);
            Error::Reserve { available, needed }
        })
    }
}

impl TableShare {
    fn of(levels: &Levels, table_bytes: u64, padding_bytes: u64) -> Self {
        let (mut purge_bytes, mut key_bytes, mut entries, mut manifest_bytes) = (0, 0, 0, 0);
        for unit in purge::units(levels) {
            let (mut own, mut values) = (0, 0);
            for table in unit.tables {
                let properties = table.table.properties();
                manifest_bytes += MANIFEST_ENTRY_BYTES;
                own += table.meta().size;
                values += table.bytes() - table.meta().size;
                entries += properties.entries;
                key_bytes += properties.key_bytes + ENTRY_BYTES * properties.entries;
            }
            // A purge moves only the values of files that are mostly dead.
            purge_bytes = u64::max(purge_bytes, own + values.min(table_bytes));
        }
        Self {
            purge_bytes: purge_bytes + manifest_bytes,
            // A purge is due once a quarter of a table is deleted.
            tombstone_bytes: key_bytes / 3,
            logged_bytes: key_bytes + entries * (3 * ENTRY_BYTES + padding_bytes),
        }
    }
}

/// A batch takes space in a table, and in a segment of the log that may be twice as long.
const COPIES: u64 = 3;
/// What an entry takes in a table besides its key and its value.
const ENTRY_BYTES: u64 = 12;
/// What a table takes in the manifest, roughly.
const MANIFEST_ENTRY_BYTES: u64 = 128;
const MARGIN_BYTES_MAX: u64 = 64 << 10;
const MARGIN_PADDINGS: u64 = 8;
/// The size of the segment in which a log continues after it has shrunk.
const SMALL_SEGMENT_BYTES: u64 = 1 << 20;
const TABLES_PER_VOLUME_MIN: u64 = 32;
/// A small volume lowers the size of tables no further.
const SMALL_TABLE_BYTES: u64 = 1 << 20;
/// A flush of all memtables, a flush of the oldest, and a compaction.
const FAILED_JOBS_MAX: u32 = 3;
