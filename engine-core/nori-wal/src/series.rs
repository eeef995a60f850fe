//! The definitions of the series that the NoriKV server shares with this crate.
//!
//! Most programs need only [`Wal::set_meter`](crate::Wal::set_meter). These functions are for a host
//! that measures its commits itself, for example to include logs of other kinds.

use nori_observe::{Error, Histogram, Meter};

/// Registers `norikv_log_sync_seconds`.
///
/// # Errors
/// If it conflicts with a registered series.
pub fn sync_seconds(meter: &Meter) -> Result<Histogram, Error> {
    let help = "Duration of a log group commit, including its sync.";
    meter.timer("norikv_log_sync_seconds", help, &[])
}

/// Registers `norikv_log_batch`.
///
/// # Errors
/// If it conflicts with a registered series.
pub fn batch(meter: &Meter) -> Result<Histogram, Error> {
    let help = "Number of writes per log group commit.";
    meter.histogram("norikv_log_batch", help, &[])
}
