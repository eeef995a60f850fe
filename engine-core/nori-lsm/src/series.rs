//! The definitions of the series that the NoriKV server shares with this crate.
//!
//! Most programs need only [`Lsm::set_meter`](crate::Lsm::set_meter). These functions are for a host
//! that runs the jobs itself, and counts them there.

use nori_observe::{Counter, Error, Meter};

/// Registers `norikv_flushes`.
///
/// # Errors
/// If it conflicts with a registered series.
pub fn flushes(meter: &Meter) -> Result<Counter, Error> {
    meter.counter("norikv_flushes", "Number of memtable flushes to disk.", &[])
}

/// Registers `norikv_store_corruptions`.
///
/// # Errors
/// If it conflicts with a registered series.
pub fn corruptions(meter: &Meter) -> Result<Counter, Error> {
    let help = "Number of times this node found corruption in its store, outside the log.";
    meter.counter("norikv_store_corruptions", help, &[])
}
