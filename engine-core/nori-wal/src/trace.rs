//! Reports rare events to `tracing`.
//!
//! **Invariant: no lock of the log is held during a report**, because a subscriber may block.

use tracing::{debug, error, info, warn};

use crate::{CorruptRange, Recovery};

pub(crate) fn opened(recovery: &Recovery) {
    recovery.corrupt.iter().for_each(corruption);
    if let Some(lsns) = recovery.uncertain {
        warn!(target: TARGET, %lsns, "truncated a torn tail of the log");
    }
    let (records, end) = (recovery.records, recovery.end.0);
    if recovery.clean {
        debug!(target: TARGET, records, end, "opened the log");
    } else {
        info!(target: TARGET, records, end, "recovered the log after an unclean shutdown");
    }
}

pub(crate) fn corruption(range: &CorruptRange) {
    error!(target: TARGET, %range, "the log is corrupt");
}

const TARGET: &str = "nori_wal";
