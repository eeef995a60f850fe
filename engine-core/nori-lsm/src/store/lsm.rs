//! The public handle of a store.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;
#[cfg(any(unix, windows))]
use std::path::{Path, PathBuf};

use bytes::Bytes;
use nori_env::sync::{AtomicU64, Ordering};
use nori_env::{BlockStore, Clock, Entropy};
#[cfg(any(unix, windows))]
use nori_env::{DirStore, OsEntropy, SystemClock, sync::Mutex};
use nori_sstable::SeqNo;
use norikv_types::Mono;

use crate::base::event::Event;
#[cfg(any(unix, windows))]
use crate::base::options::OpenMode;
use crate::base::options::Options;
use crate::base::stats::{LevelStats, Stats, ValueStats, count};
use crate::base::store_id::StoreId;
#[cfg(any(unix, windows))]
use crate::jobs::pool::Pool;
use crate::jobs::pressure::{Pressure, PressureLevel};
use crate::jobs::queue::Job;
use crate::jobs::reserve::{Admitted, Mode};
use crate::jobs::scrub::Scrubbed;
use crate::memory::batch::Batch;
use crate::memory::memtable::Memtable;
use crate::read::snapshot::Snapshot;
use crate::store::Engine;
use crate::store::locked_store::LockedStore;
use crate::store::open;
use crate::store::open_files::CorruptFiles;
use crate::store::write_batch::WriteBatch;
use crate::write::read_set::ReadSet;
use crate::write::reservation::Reservation;
use crate::{Error, LEVEL_MAX};

/// An ordered key-value store. Clones are handles on the same store; any thread may use any.
#[derive(Debug, Clone)]
pub struct Lsm {
    pub(super) engine: Arc<Engine>,
    /// The background threads, which stop at `close` or when the last handle is dropped.
    #[cfg(any(unix, windows))]
    pub(super) pool: Arc<Mutex<Option<Pool>>>,
}

impl Lsm {
    /// Opens the store in the directory `path`, or makes a new one if that is empty, and starts
    /// [`Options::threads`] threads for its background work. Dropping the last handle ends them and
    /// closes the store.
    ///
    /// # Errors
    /// As [`open_in`](Self::open_in). On the calling thread, the error's message names `path`.
    ///
    /// # Panics
    /// As [`open_in`](Self::open_in).
    #[cfg(any(unix, windows))]
    pub fn open(path: impl AsRef<Path>, options: Options) -> Result<Self, Error> {
        Self::open_path(path.as_ref(), options, CorruptFiles::Fail)
    }

    /// As [`open`](Self::open), and accepts the same corruption as
    /// [`open_for_repair`](Self::open_for_repair).
    ///
    /// # Errors
    /// The other errors of `open`.
    #[cfg(any(unix, windows))]
    pub fn open_dir_for_repair(path: impl AsRef<Path>, options: Options) -> Result<Self, Error> {
        Self::open_path(path.as_ref(), options, CorruptFiles::SetAside)
    }

    #[cfg(any(unix, windows))]
    fn open_path(path: &Path, options: Options, corrupt: CorruptFiles) -> Result<Self, Error> {
        Self::open_dir(path, options, corrupt)
            .inspect_err(|error| nori_env::FailedOpen(error).note(path))
    }

    #[cfg(any(unix, windows))]
    fn open_dir(path: &Path, options: Options, corrupt: CorruptFiles) -> Result<Self, Error> {
        let mut store = match options.mode {
            OpenMode::ReadWrite => DirStore::open(path)?,
            OpenMode::ReadOnly => DirStore::open_read_only(path)?,
        };
        if let Some(max) = options.open_files_max {
            store = store.with_open_files_max(max);
        }
        let path = store.path().to_path_buf();
        Self::start(Arc::new(store), Some(path), options, corrupt)
    }

    /// As [`open`](Self::open), in `store` instead of a directory: on a raw device, for example.
    ///
    /// # Errors
    /// As [`open_in`](Self::open_in).
    ///
    /// # Panics
    /// As [`open_in`](Self::open_in).
    #[cfg(any(unix, windows))]
    pub fn open_on(store: Arc<dyn BlockStore>, options: Options) -> Result<Self, Error> {
        Self::start(store, None, options, CorruptFiles::Fail)
    }

    #[cfg(any(unix, windows))]
    fn start(
        store: Arc<dyn BlockStore>,
        path: Option<PathBuf>,
        options: Options,
        corrupt: CorruptFiles,
    ) -> Result<Self, Error> {
        let (mode, threads) = (options.mode, options.threads);
        let (clock, entropy) = (Arc::new(SystemClock), Arc::new(OsEntropy));
        let directory = path
            .as_ref()
            .map(|path| path.as_os_str().as_encoded_bytes());
        let engine = open::open(store, directory, clock, entropy, options, corrupt)?;
        let pool =
            (mode == OpenMode::ReadWrite).then(|| Pool::start(&engine.scheduler, path, threads));
        let pool = Arc::new(Mutex::new(pool.transpose()?));
        Ok(Self { engine, pool })
    }

    /// Opens the store in `store`, or creates a new one if `store` is empty. Every acknowledged
    /// write is recovered.
    ///
    /// An existing store also opens on a full disk; see [`Error::is_no_space`]. It needs room only
    /// with `Log::External`, after an interrupted edit of its manifest.
    /// Even then it can be opened read-only.
    ///
    /// # Errors
    /// `Io` with `Fenced` when another owner has the store open; `NoStore` when there is nothing to
    /// be opened read-only. `Corrupt`, `Log` or `Table` when anything that was durable is damaged
    /// or missing; `UnflushedLog`, see [`Log::External`](crate::Log::External). Nothing that was
    /// stored is changed.
    ///
    /// # Panics
    /// When an option is outside its documented range.
    pub fn open_in(
        store: Arc<dyn BlockStore>,
        clock: Arc<dyn Clock>,
        entropy: Arc<dyn Entropy>,
        options: Options,
    ) -> Result<Self, Error> {
        open::open(store, None, clock, entropy, options, CorruptFiles::Fail)
            .map(Self::without_threads)
    }

    /// As [`open_in`](Self::open_in), for a caller that has another copy of the data. A table that is
    /// missing, or whose footer, index or filter is corrupt, is [set aside](Self::set_aside), and its whole key
    /// range is unreadable. The tables that point into a value file which is missing or has a corrupt footer
    /// are set aside too.
    ///
    /// # Errors
    /// The other errors of `open_in`.
    pub fn open_for_repair(
        store: Arc<dyn BlockStore>,
        clock: Arc<dyn Clock>,
        entropy: Arc<dyn Entropy>,
        options: Options,
    ) -> Result<Self, Error> {
        open::open(store, None, clock, entropy, options, CorruptFiles::SetAside)
            .map(Self::without_threads)
    }

    fn without_threads(engine: Arc<Engine>) -> Self {
        Self {
            engine,
            #[cfg(any(unix, windows))]
            pool: Arc::default(),
        }
    }

    /// Writes `batch`, whole or not at all, and returns the seqno of its last write. Readers see
    /// the batch when this returns; with a log of the store's own it is as durable as
    /// [`Options::sync`] says. Threads that write at the same time share syncs.
    ///
    /// While the store is behind with its background work, this call does some of it, or waits for
    /// the threads that do.
    ///
    /// # Errors
    /// `KeyTooLarge`, `ValueTooLarge`, `BatchTooLarge`, `KeyspaceDropped`, `WrongStore`, `Reserve`:
    /// nothing was written.
    /// `Log`: the batch may or may not be written; after `NoSpace` the store resumes once there is
    /// room. Any other: background work that had to come first failed, and nothing was written.
    pub fn write(&self, batch: WriteBatch) -> Result<SeqNo, Error> {
        self.engine.scheduler.write_throttled(batch.0)
    }

    /// As [`write`](Self::write), but this write and all earlier ones are durable when it returns,
    /// regardless of [`Options::sync`]. To choose for each write, open the store with `Interval` or
    /// `Never`.
    /// Without a log of the store's own this flushes.
    ///
    /// # Errors
    /// Also those of [`sync`](Self::sync): the batch is visible, and may or may not be durable.
    pub fn write_synced(&self, batch: WriteBatch) -> Result<SeqNo, Error> {
        let last = self.write(batch)?;
        self.engine.make_durable(last)?;
        Ok(last)
    }

    /// As [`write`](Self::write), but never does background work nor waits for it or for an
    /// [`update`](Self::update).
    ///
    /// **It still blocks on the log.** It appends, and waits for a sync if [`Options::sync`] asks
    /// for one, as the default does. Under every policy it waits for a sync when a segment is full.
    /// Only with [`Log::External`](crate::Log::External) does it never touch the disk.
    ///
    /// # Errors
    /// Also `Stalled`, where `write` would wait for jobs or an `update`; nothing was written.
    pub fn try_write(&self, batch: WriteBatch) -> Result<SeqNo, Error> {
        self.engine.context.check_writable()?;
        let admitted = self.engine.scheduler.keep_reserve(&batch.0, Mode::NoWait)?;
        if admitted == Admitted::WithRoom && self.pressure().level == PressureLevel::Stalled {
            return Err(Error::Stalled);
        }
        self.engine.writer.try_write(batch.0)
    }

    /// The most urgent job that no thread has taken; `None` when there is none, or during the pause
    /// after a failure. On a full disk, files are deleted during that pause too.
    #[must_use]
    pub fn next_job(&self) -> Option<Job> {
        if self.engine.context.is_closed() {
            return None;
        }
        self.engine.scheduler.next_job()
    }

    /// The next time at which [`next_job`](Self::next_job) may return a job without any other call
    /// in between: the end of a pause, or a deadline. `None` when only other calls can create work.
    #[must_use]
    pub fn next_due(&self) -> Option<Mono> {
        if self.engine.context.is_closed() {
            return None;
        }
        self.engine.scheduler.next_due()
    }

    /// Does background work, or waits for the threads that do, until none is left.
    ///
    /// # Errors
    /// The error of a job that this call stepped; the store is as it was before the job. `Failed`
    /// when jobs cannot be installed any more.
    pub fn settle(&self) -> Result<(), Error> {
        self.engine.scheduler.settle()
    }

    /// Queues the active memtable for a flush job, unless it is empty.
    pub fn rotate(&self) {
        if self.engine.context.check_writable().is_ok() {
            self.engine.writer.rotate_unless_empty();
        }
    }

    /// Flushes everything written before the call: does the work, or waits for the threads that do.
    ///
    /// # Errors
    /// Any error of the flush. Unflushed writes stay in memory and in the log.
    pub fn flush(&self) -> Result<(), Error> {
        self.engine.scheduler.flush_all()
    }

    /// The seqno of the last write that the store has accepted. It stays above
    /// [`visible_seqno`](Self::visible_seqno) after a write has found no room in the log. Once there is
    /// room, the next write or [`sync`](Self::sync) completes that write.
    #[must_use]
    pub fn staged_seqno(&self) -> SeqNo {
        self.engine.writer.staged_seqno()
    }

    /// Every write at or below this seqno is in tables and survives a crash without any log.
    #[must_use]
    pub fn flushed_seqno(&self) -> SeqNo {
        self.engine.current.flushed_seqno()
    }

    /// Every write at or below this seqno survives any crash. It is below
    /// [`visible_seqno`](Self::visible_seqno) only without a log of the store's own, or where
    /// [`Options::sync`] does not wait for syncs.
    #[must_use]
    pub fn durable_seqno(&self) -> SeqNo {
        self.engine.writer.durable_seqno()
    }

    /// Syncs the log, so that every visible write is durable, regardless of [`Options::sync`];
    /// returns [`durable_seqno`](Self::durable_seqno). Without a log of the store's own this does
    /// nothing: [`flush`](Self::flush) makes writes durable.
    ///
    /// # Errors
    /// `Log`: writes that were not durable before may or may not be lost, and the log accepts no
    /// more.
    pub fn sync(&self) -> Result<SeqNo, Error> {
        self.engine.writer.sync_all()
    }

    /// The last write that readers see.
    #[must_use]
    pub fn visible_seqno(&self) -> SeqNo {
        self.engine.current.visible()
    }

    /// Replaces the content of `ranges`: afterwards they hold exactly `entries`, which ascend and
    /// lie in the ranges. The change is atomic for readers and after a crash. Flushes earlier
    /// writes first. The new content is durable when this returns, although
    /// [`flushed_seqno`](Self::flushed_seqno) may be below the returned seqno.
    ///
    /// The caller makes sure that nothing else writes in the ranges meanwhile; other keys may be
    /// written.
    ///
    /// # Errors
    /// `BadEntry`, an error of `entries`, or any other error. Nothing was replaced, unless the kind
    /// is `SyncFailed`; then the next open shows whether it was.
    ///
    /// # Panics
    /// When the ranges are empty, overlap or do not ascend.
    pub fn replace_ranges(
        &self,
        ranges: &[Range<Bytes>],
        entries: &mut dyn FnMut() -> Result<Option<(Bytes, Bytes)>, Error>,
    ) -> Result<SeqNo, Error> {
        self.engine.replace_ranges(ranges, entries)
    }

    /// How far the store is behind with its background work.
    #[must_use]
    pub fn pressure(&self) -> Pressure {
        self.engine
            .scheduler
            .pressure_of(&self.engine.current.view())
    }

    /// What happened since the last call, oldest first; see [`Event`].
    #[must_use]
    pub fn drain_events(&self) -> Vec<Event> {
        self.engine.context.events.drain()
    }

    /// What the background scrub has done so far; see [`Options::scrub_bytes_per_second`].
    ///
    /// [`Options::scrub_bytes_per_second`]: crate::Options::scrub_bytes_per_second
    #[must_use]
    pub fn scrubbed(&self) -> Scrubbed {
        self.engine.scheduler.scrubbed()
    }

    /// Statistics of the store.
    #[must_use]
    pub fn stats(&self) -> Stats {
        let flushed_seqno = self.flushed_seqno();
        let bytes = |memtable: &Arc<Memtable>| memtable.bytes();
        // Read this before taking the view, so that no memtable counts twice.
        let memtable_held_bytes = self.engine.current.pins.flushed().iter().map(bytes).sum();
        let view = self.engine.current.view();
        let counters = self.engine.scheduler.counters();
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let levels = (0..=LEVEL_MAX).map(|level| LevelStats {
            runs: count(view.levels.lanes(level).len()),
            tables: count(view.levels.tables(level).count()),
            bytes: view.levels.bytes(level),
            slots: match level {
                0 => 1,
                _ => count(view.levels.slots(level).len()),
            },
            written_bytes: load(&counters.written_bytes[usize::from(level)]),
            read_bytes: load(&counters.read_bytes[usize::from(level)]),
        });
        let (sampled_gets, sampled_runs) = view.levels.heat.sampled();
        Stats {
            levels: levels.collect(),
            memtable_bytes: view.memtables().map(bytes).sum::<u64>() + memtable_held_bytes,
            memtable_held_bytes,
            cache_bytes: {
                let cache = self.engine.tree.cache.stats();
                cache.bytes + cache.pinned
            },
            memtables_waiting: count(view.waiting.len()),
            visible_seqno: self.engine.current.visible(),
            flushed_seqno,
            flushes: load(&counters.flushes),
            compactions: load(&counters.compactions),
            moves: load(&counters.moves),
            user_bytes: self.engine.writer.user_bytes(),
            flush_bytes: load(&counters.flush_bytes),
            compaction_bytes: load(&counters.compaction_bytes),
            values: ValueStats {
                written_bytes: load(&counters.value_bytes),
                relocated_bytes: load(&counters.relocated_bytes),
                ..view.levels.values.stats()
            },
            sampled_gets,
            sampled_runs,
            failures: load(&counters.failures),
            stalls: load(&counters.stalls),
            delays: load(&counters.delays),
        }
    }

    /// Closes the store for all handles: marks the log as cleanly closed, stops the background
    /// work and ends the lock, so that the store can be opened again. A host that gave its own
    /// block store and [`Options::owner`] keeps its lock.
    ///
    /// Afterwards no handle, job or ingestion changes a file. Writes, flushes and checkpoints fail
    /// with `Log`. Reads still work, but may fail once the next owner has deleted a table. Without a
    /// log of the store's own, call [`flush`](Self::flush) first.
    ///
    /// # Errors
    /// `Log`; nothing acknowledged is lost, and the store is closed all the same. A second call succeeds.
    pub fn close(&self) -> Result<(), Error> {
        let engine = &self.engine;
        let was_closed = engine.context.close();
        let closed = if was_closed {
            Ok(())
        } else {
            engine.writer.close_log()
        };
        #[cfg(any(unix, windows))]
        drop(self.pool.lock().take());
        LockedStore::close_all(&engine.locks);
        closed
    }

    pub(super) fn id(&self) -> StoreId {
        self.engine.context.id
    }

    /// Writes `batch` if nothing of `reads` has changed since `snapshot`.
    pub(super) fn write_if(
        &self,
        batch: Batch,
        snapshot: &Snapshot,
        reads: ReadSet,
        reservation: Option<&Reservation<'_>>,
    ) -> Result<SeqNo, Error> {
        let engine = &self.engine;
        if batch.is_empty() || batch.refusal().is_some() {
            return engine.scheduler.write_throttled(batch);
        }
        engine.scheduler.admit(&batch)?;
        engine.writer.write_if(batch, snapshot, reads, reservation)
    }

    /// The live set as the manifest has it.
    #[cfg(feature = "fuzzing")]
    pub(crate) fn live_set(&self) -> crate::tree::version_edit::LiveSet {
        self.engine.tree.manifest().live().clone()
    }
}

/// Another name of [`Lsm`].
pub type LsmEngine = Lsm;
