//! The planted bugs of the write path. [`Mutant`] describes each.

use nori_wal::Lsn;
use norikv_types::{Mutant, breaks};

use crate::read::Current;

/// The end of the active memtable's log, in place of the flushed one's.
pub(super) fn unflushed_log_end(current: &Current) -> Option<Lsn> {
    breaks(Mutant::UnflushedLogReleased).then(|| current.view().active.log_end())
}

pub(super) fn ignores_expiry() -> bool {
    breaks(Mutant::CommitIgnoresExpiry)
}
