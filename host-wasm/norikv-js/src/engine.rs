//! An open store, and its background work.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use nori_env::Clock as _;
use nori_lsm::{
    CompactionProgress, Job, JobKind, JobState, Log, Lsm, Options, PressureLevel, Snapshot,
    SyncPolicy,
};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::failure::Failure;
use crate::files::Files;
use crate::host::Host;
use crate::keyspaces::Keyspaces;

/// An open store.
#[derive(Debug)]
#[wasm_bindgen]
pub struct Engine {
    pub(crate) lsm: Lsm,
    pub(crate) host: Arc<Host>,
    pub(crate) keyspaces: Keyspaces,
    /// By client, and by the number that the client gave them.
    pub(crate) snapshots: BTreeMap<(u64, u64), Snapshot>,
    /// The compactions that clients wait for, under the same kind of key.
    pub(crate) compactions: BTreeMap<(u64, u64), CompactionProgress>,
    job: Option<Job>,
    /// The kind of the job that failed last, until a later job shows that the cause is gone.
    failed_job: Option<JobKind>,
}

#[wasm_bindgen]
impl Engine {
    /// Opens the store in `files`. Files that are not durable get no log.
    ///
    /// # Errors
    /// As [`Lsm::open_in`].
    #[wasm_bindgen(constructor)]
    pub fn new(files: Files, is_durable: bool) -> Result<Self, Failure> {
        let (log, cache_bytes) = if is_durable {
            (Log::Inside, 32 << 20)
        } else {
            // A miss costs no system call, and all stores share the module's memory.
            (Log::External, 8 << 20)
        };
        let options = Options {
            log,
            sync: SyncPolicy::Never,
            // Each page load replays the memtable from the log.
            memtable_bytes: FILE_BYTES,
            // The log raises this to 8 MiB, its room for a large batch.
            log_segment_bytes: FILE_BYTES,
            table_bytes: FILE_BYTES,
            level_base_bytes: 16 << 20,
            cache_bytes,
            manifest_bytes: 256 << 10,
            retry: Duration::from_millis(25),
            ..Options::default()
        };
        let host = Arc::new(Host::default());
        let lsm = Lsm::open_in(
            Arc::new(files),
            Arc::<Host>::clone(&host),
            Arc::<Host>::clone(&host),
            options,
        )?;
        Ok(Self {
            keyspaces: Keyspaces::open(&lsm)?,
            lsm,
            host,
            snapshots: BTreeMap::new(),
            compactions: BTreeMap::new(),
            job: None,
            failed_job: None,
        })
    }

    /// Does a slice of background work. Returns whether there was any.
    ///
    /// # Errors
    /// The job's. It has changed nothing, and comes again after a pause.
    pub fn step(&mut self) -> Result<bool, Failure> {
        let Some(mut job) = self.job.take().or_else(|| self.lsm.next_job()) else {
            return Ok(false);
        };
        let kind = job.kind();
        let state = job
            .step(SLICE_BYTES)
            .inspect_err(|_| self.failed_job = Some(kind))?;
        // Sealing the log needs no new file, so it can succeed while no table can be written.
        if kind != JobKind::Sync || self.failed_job == Some(kind) {
            self.failed_job = None;
        }
        if state == JobState::More {
            self.job = Some(job);
        }
        Ok(true)
    }

    /// Whether a job has failed, and no later job has shown that the cause is gone.
    #[must_use]
    #[wasm_bindgen(js_name = hasFailedJob)]
    pub fn has_failed_job(&self) -> bool {
        self.failed_job.is_some()
    }

    /// Whether [`step`](Self::step) has begun a job that closing would discard.
    #[must_use]
    #[wasm_bindgen(js_name = hasJob)]
    pub fn has_job(&self) -> bool {
        self.job.is_some()
    }

    /// Milliseconds until time alone makes work for [`step`](Self::step).
    #[must_use]
    #[wasm_bindgen(js_name = nextDueMs)]
    pub fn next_due_ms(&self) -> Option<f64> {
        Some(self.lsm.next_due()?.since(self.host.now()).as_secs_f64() * 1e3)
    }

    /// Whether background work should come before the next write.
    #[must_use]
    #[wasm_bindgen(js_name = isBehind)]
    pub fn is_behind(&self) -> bool {
        self.lsm.pressure().level != PressureLevel::Free
    }

    /// Whether writes are refused until background work is done.
    #[must_use]
    #[wasm_bindgen(js_name = isStalled)]
    pub fn is_stalled(&self) -> bool {
        self.lsm.pressure().level == PressureLevel::Stalled
    }

    /// The last write that the oldest snapshot shows.
    #[must_use]
    #[wasm_bindgen(js_name = oldestSnapshot)]
    pub fn oldest_snapshot(&self) -> Option<f64> {
        let oldest = self.snapshots.values().map(Snapshot::seqno).min();
        oldest.map(|seqno| seqno.0 as f64)
    }

    /// Makes work for [`step`](Self::step) that frees the space of all deleted keys.
    ///
    /// # Errors
    /// As [`Lsm::request_compaction`].
    #[wasm_bindgen(js_name = requestCompaction)]
    pub fn request_compaction(&self) -> Result<(), Failure> {
        self.lsm.request_compaction()?;
        Ok(())
    }

    /// Makes all writes durable.
    ///
    /// # Errors
    /// As [`Lsm::sync`].
    pub fn sync(&self) -> Result<(), Failure> {
        self.lsm.sync()?;
        Ok(())
    }

    /// Closes all files. Call [`sync`](Self::sync) first.
    ///
    /// # Errors
    /// As [`Lsm::close`].
    pub fn close(self) -> Result<(), Failure> {
        match self.lsm.close() {
            // The mark of a clean end only speeds up the next opening.
            Err(error) if error.is_no_space() => Ok(()),
            closed => Ok(closed?),
        }
    }
}

/// A few milliseconds of work.
const SLICE_BYTES: u64 = 256 << 10;
/// Chromium rounds the quota of an open file up to a power of two.
const FILE_BYTES: u64 = (2 << 20) - (256 << 10);
