//! Keeps the log short in a store that is opened often and written little.

use nori_env::{BlockStore, ObjectKind};
use nori_lsm::Lsm;

/// Flushes `lsm` if its log in `store` has many segments. Call it after opening the store.
///
/// Each open adds two segments, and a segment is kept until the writes before it are flushed. A
/// command, or an instance that serves a single request, writes too little to fill a memtable.
/// Without this call the segments would fill the disk, and each open would read all of them.
///
/// Errors are ignored: the writes stay in the log, and the next open tries again.
pub fn shorten_log(lsm: &Lsm, store: &dyn BlockStore) {
    let objects = store.list().unwrap_or_default();
    let segments = objects.iter().filter(|id| id.kind == ObjectKind::Log);
    if segments.count() > SEGMENTS_MAX {
        let _flushed = lsm.flush();
    }
}

/// The number of segments that four opens create.
const SEGMENTS_MAX: usize = 8;
