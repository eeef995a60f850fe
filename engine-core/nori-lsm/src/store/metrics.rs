//! The metrics of a store.
//!
//! **Invariant: a store only adds to its gauges, and subtracts its part when it closes.** So stores
//! with the same labels add up, and a reopened store continues its series.

use alloc::collections::BTreeSet;
use alloc::sync::{Arc, Weak};
use core::time::Duration;

use nori_env::ObjectId;
use nori_env::sync::Mutex;
use nori_observe::{Counter, GaugeShare, Histogram, Meter};

use crate::base::event::Event;
use crate::base::observer::{Observation, Recorder};
use crate::jobs::Scheduler;
use crate::{Error, Lsm, series};

impl Lsm {
    /// Records the metrics of the store, its log and its block cache in `meter` from now on.
    ///
    /// | series | type | meaning |
    /// |---|---|---|
    /// | `norikv_write_stalls` | counter | Writes that stalled, or that [`try_write`](Self::try_write) rejected, because background work was behind. |
    /// | `norikv_write_stall_seconds` | histogram | Duration of each stall. |
    /// | `norikv_write_delay_seconds` | histogram | Duration of each delay that slowed writes to avoid a stall. |
    /// | `norikv_compaction_debt_bytes` | gauge | [`Pressure::debt_bytes`](crate::Pressure::debt_bytes). |
    /// | `norikv_flushes`, `norikv_compactions` | counter | Completed flushes and compactions. |
    /// | `norikv_flush_written_bytes`, `norikv_compaction_written_bytes` | counter | Bytes that they wrote. |
    /// | `norikv_table_bytes` | gauge | Size of the live tables and value files. Add `norikv_log_stored_bytes` for the size on disk. |
    /// | `norikv_job_failures` | counter | Background jobs that failed. |
    /// | `norikv_store_corruptions` | counter | Corrupt files that a job, the scrub, [`verify`](Self::verify) or a repair found. A read, a checkpoint or a backup reports corruption only to its caller. |
    ///
    /// The cache adds the series of [`BlockCache::set_meter`](nori_sstable::BlockCache::set_meter).
    /// A writable store's own log adds those of [`Wal::set_meter`](nori_wal::Wal::set_meter),
    /// including sync latency.
    ///
    /// Use [`Meter::with_labels`] to tell two stores apart. Stores with the same labels add up, so
    /// a reopened store continues its series. Drop the old handles first: the gauges of the log and
    /// the cache include a closed store until then. A store keeps its first meter, and later calls
    /// do nothing.
    ///
    /// # Errors
    /// Returns an error if `meter` has a different metric with one of these names. The store then
    /// continues without a meter.
    pub fn set_meter(&self, meter: &Meter) -> Result<(), nori_observe::Error> {
        let engine = &self.engine;
        let mut recorder = engine.context.observer.recorder.lock();
        if recorder.is_some() {
            return Ok(());
        }
        let metrics = Arc::new(Metrics::register(meter, &engine.scheduler)?);
        // The log and the cache keep their first meter, so neither may take one that the other
        // rejects. A spare cache finds the conflicts first.
        nori_sstable::BlockCache::new(0).set_meter(meter)?;
        if let Some(log) = engine.writer.log() {
            log.set_meter(meter)?;
        }
        engine.tree.cache.set_meter(meter)?;
        *recorder = Some(Arc::<Metrics>::clone(&metrics));
        drop(recorder);
        metrics.update_gauges();
        // An open for repair finds corruption before a meter can be set.
        for table in self.damaged_tables() {
            metrics.count_corruption(&table.error);
        }
        Ok(())
    }
}

/// The series of one store. Its context owns it, so it refers to the store weakly.
#[derive(Debug)]
struct Metrics {
    scheduler: Weak<Scheduler>,
    stalls: Counter,
    stall_time: Histogram,
    delay_time: Histogram,
    flushes: Counter,
    flush_bytes: Counter,
    compactions: Counter,
    compaction_bytes: Counter,
    failures: Counter,
    corruptions: Counter,
    /// The files that `corruptions` has counted. Retries and scrubs find them again.
    corrupt: Mutex<BTreeSet<ObjectId>>,
    gauges: Mutex<Gauges>,
}

#[derive(Debug)]
struct Gauges {
    debt_bytes: GaugeShare,
    table_bytes: GaugeShare,
}

impl Metrics {
    fn register(meter: &Meter, scheduler: &Arc<Scheduler>) -> Result<Self, nori_observe::Error> {
        let meter = meter.sharing_series();
        let counter = |name, help| meter.counter(name, help, &[]);
        let timer = |name, help| meter.timer(name, help, &[]);
        let share = |name, help| meter.gauge(name, help, &[]).map(|gauge| gauge.share());
        Ok(Self {
            scheduler: Arc::downgrade(scheduler),
            stalls: counter(
                "norikv_write_stalls",
                "Writes that stalled or were rejected because flushes or compactions were behind.",
            )?,
            stall_time: timer(
                "norikv_write_stall_seconds",
                "Time that a stalled write waited for flushes or compactions.",
            )?,
            delay_time: timer(
                "norikv_write_delay_seconds",
                "Time by which a write was delayed to avoid a stall.",
            )?,
            flushes: series::flushes(&meter)?,
            flush_bytes: counter("norikv_flush_written_bytes", "Bytes that flushes wrote.")?,
            compactions: counter("norikv_compactions", "Number of completed compactions.")?,
            compaction_bytes: counter(
                "norikv_compaction_written_bytes",
                "Bytes that compactions wrote.",
            )?,
            failures: counter(
                "norikv_job_failures",
                "Background jobs of the store that failed, such as flushes and compactions.",
            )?,
            corruptions: series::corruptions(&meter)?,
            corrupt: Mutex::default(),
            gauges: Mutex::new(Gauges {
                debt_bytes: share(
                    "norikv_compaction_debt_bytes",
                    "Bytes that are waiting to be flushed or to be compacted out of level 0.",
                )?,
                table_bytes: share(
                    "norikv_table_bytes",
                    "Disk space used by live tables and value files, in bytes.",
                )?,
            }),
        })
    }

    fn record_event(&self, event: &Event) {
        match event {
            Event::Rotated { .. } => self.update_gauges(),
            Event::Flushed { bytes, .. } => {
                self.flushes.add(1);
                self.flush_bytes.add(*bytes);
            }
            Event::Compacted { written_bytes, .. } => {
                self.compactions.add(1);
                self.compaction_bytes.add(*written_bytes);
            }
            Event::Failed { error, .. } => {
                self.failures.add(1);
                self.count_corruption(error);
            }
            Event::Stalled => self.stalls.add(1),
            Event::Deleted(_) | Event::Resumed | Event::Forgotten(_) => {}
        }
    }

    fn count_corruption(&self, error: &Error) {
        if let Some(object) = error.damaged_object()
            && self.corrupt.lock().insert(object)
        {
            self.corruptions.add(1);
        }
    }

    fn update_gauges(&self) {
        // Measuring under the lock keeps an older value from overwriting a newer one.
        let mut gauges = self.gauges.lock();
        let sizes = self.scheduler.upgrade().map(|scheduler| scheduler.sizes());
        let sizes = sizes.unwrap_or_default();
        gauges.debt_bytes.set(sizes.debt_bytes);
        gauges.table_bytes.set(sizes.table_bytes);
    }
}

impl Recorder for Metrics {
    fn record(&self, observation: Observation<'_>) {
        let nanos = |time: Duration| u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
        match observation {
            Observation::Event(event) => self.record_event(event),
            Observation::Changed => self.update_gauges(),
            Observation::Rejected => self.stalls.add(1),
            Observation::Stalled(time) => self.stall_time.record(nanos(time)),
            Observation::Delayed(time) => self.delay_time.record(nanos(time)),
            Observation::Corrupt(error) => {
                self.count_corruption(error);
                // Level 0 is no debt while a quarantined table blocks its compaction.
                self.update_gauges();
            }
        }
    }
}
