//! The metrics of a log.
//!
//! **Invariant: metrics never affect what the log writes.** Without a meter, the log reads no clock
//! and does not measure its size.

use alloc::boxed::Box;

use nori_env::Clock;
use nori_observe::{Counter, GaugeShare, Histogram, Meter};
use norikv_types::Mono;

use crate::format::FrameBuf;
use crate::state::State;
use crate::{Wal, series};

/// The series of one log. They are updated under the lock of its [`State`].
#[derive(Debug)]
pub(crate) struct Metrics {
    sync_time: Histogram,
    sync_records: Histogram,
    written_bytes: Counter,
    stored_bytes: GaugeShare,
    /// Records that were written since the last sync began.
    unsynced_records: u64,
    /// Bytes that were written since the size was last measured.
    unmeasured_bytes: u64,
}

/// Measures one sync. It is idle if the log has no meter or the platform has no clock.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Stopwatch(Option<Mono>);

impl Wal {
    /// Records the log's metrics in `meter` from now on.
    ///
    /// | series | type | meaning |
    /// |---|---|---|
    /// | `norikv_log_sync_seconds` | histogram | Duration of a group commit, including its sync. If commits do not wait for syncs, the duration of the sync alone. Empty on platforms other than Unix and Windows, which have no clock. |
    /// | `norikv_log_batch` | histogram | Records per sync. |
    /// | `norikv_log_written_bytes` | counter | Bytes of commit groups written, including headers and padding. |
    /// | `norikv_log_stored_bytes` | gauge | [`stored_bytes`](Self::stored_bytes), at most 1 MiB behind. |
    ///
    /// Use [`Meter::with_labels`] to tell two logs apart. Logs with the same labels add up, so a
    /// reopened log continues its series. A log keeps its first meter, and later calls do nothing.
    ///
    /// # Errors
    /// Returns an error if `meter` has a different metric with one of these names. The log then
    /// continues without a meter.
    pub fn set_meter(&self, meter: &Meter) -> Result<(), nori_observe::Error> {
        let mut state = self.state.lock();
        if state.metrics.is_none() {
            state.metrics = Some(Box::new(Metrics::register(meter)?));
        }
        drop(state);
        self.measure_size();
        Ok(())
    }

    /// Updates the size gauge. The caller must not hold the state's lock, because this asks the
    /// store for the length of each object.
    pub(crate) fn measure_size(&self) {
        if self.state.lock().metrics.is_none() {
            return;
        }
        // Otherwise an older measurement could overwrite a newer one.
        let _one = self.measuring.lock();
        let bytes = self.stored_bytes();
        if let Some(metrics) = &mut self.state.lock().metrics {
            metrics.set_size(bytes);
        }
    }
}

impl Metrics {
    fn register(meter: &Meter) -> Result<Self, nori_observe::Error> {
        let meter = meter.sharing_series();
        let stored_bytes = meter.gauge(
            "norikv_log_stored_bytes",
            "Disk space used by the log, including preallocated segments, in bytes.",
            &[],
        )?;
        Ok(Self {
            sync_time: series::sync_seconds(&meter)?,
            sync_records: series::batch(&meter)?,
            written_bytes: meter.counter(
                "norikv_log_written_bytes",
                "Bytes that group commits wrote to the log.",
                &[],
            )?,
            stored_bytes: stored_bytes.share(),
            unsynced_records: 0,
            unmeasured_bytes: 0,
        })
    }

    /// Counts a written group, and returns whether the size should be measured again.
    pub(crate) fn wrote(&mut self, frame: &FrameBuf) -> bool {
        self.written_bytes.add(frame.len());
        self.unsynced_records += u64::from(frame.count);
        self.unmeasured_bytes += frame.len();
        self.unmeasured_bytes >= UNMEASURED_BYTES_MAX
    }

    /// Returns the number of records that a sync covers if it begins now.
    pub(crate) fn take_unsynced_records(&mut self) -> u64 {
        core::mem::take(&mut self.unsynced_records)
    }

    /// Records a successful sync that has just ended.
    pub(crate) fn synced(&self, stopwatch: Stopwatch, records: u64) {
        self.sync_records.record(records);
        if let (Some(start), Some(clock)) = (stopwatch.0, CLOCK) {
            let nanos = clock.now().since(start).as_nanos();
            self.sync_time.record(nanos.try_into().unwrap_or(u64::MAX));
        }
    }

    fn set_size(&mut self, bytes: u64) {
        self.stored_bytes.set(bytes);
        self.unmeasured_bytes = 0;
    }
}

impl Stopwatch {
    pub(crate) fn start(state: &State) -> Self {
        Self(state.metrics.as_ref().and(CLOCK).map(Clock::now))
    }
}

#[cfg(any(unix, windows))]
const CLOCK: Option<&dyn Clock> = Some(&nori_env::SystemClock);
#[cfg(not(any(unix, windows)))]
const CLOCK: Option<&dyn Clock> = None;

/// Segments that are not preallocated grow with each write, but measuring visits every segment.
const UNMEASURED_BYTES_MAX: u64 = 1 << 20;
