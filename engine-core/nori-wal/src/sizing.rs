//! The size of the next segment.
//!
//! **Invariant: a segment is large enough for its table and for the batch that caused the
//! rotation.**
//!
//! Preallocation costs space and time in proportion to the size. So a preallocated segment has as
//! many bytes as were written since opening, until segments have their full size. Bytes that were
//! released count too: a busy log must reach the full size, at which segments are recycled.

use nori_env::BlockStore;

use crate::Options;
use crate::format::{FRAME_HEADER_LEN, aligned};
use crate::mark::tail_reserve;
use crate::rotate::data_start;
use crate::wal::frame_align;

/// Chooses the sizes of a running log's segments.
#[derive(Debug)]
pub(crate) struct Sizing {
    /// Where the log ended when it was opened or shrunk.
    opened_at: u64,
    first_bytes: u64,
    full_bytes: u64,
    batch_bytes_max: u64,
    preallocates: bool,
    /// Segments begin small.
    grows: bool,
    /// The least size of a later segment.
    floor_bytes: u64,
    data_start: u64,
    tail_reserve: u64,
    align: u32,
}

/// The size of one segment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Size {
    /// The size of a new object.
    pub bytes: u64,
    /// The smallest spare that is large enough.
    pub bytes_min: u64,
}

impl Sizing {
    pub(crate) fn new(store: &dyn BlockStore, options: &Options, opened_at: u64) -> Self {
        let mut first_bytes = options.first_segment_bytes.min(options.segment_bytes);
        if preallocates(store, options) {
            first_bytes = first_bytes.min(FIRST_BYTES_MAX);
        }
        let align = frame_align(store);
        Self {
            opened_at,
            first_bytes,
            full_bytes: options.segment_bytes,
            batch_bytes_max: u64::from(options.batch_bytes_max),
            preallocates: preallocates(store, options),
            grows: preallocates(store, options) && first_bytes < options.segment_bytes,
            floor_bytes: first_bytes,
            data_start: u64::from(data_start(store)),
            tail_reserve: tail_reserve(store),
            align,
        }
    }

    /// The size of the segment that is created, with `table`, when the log is opened.
    pub(crate) fn first(&self, table: &[u8]) -> Size {
        self.size(self.first_bytes, table, Some(0))
    }

    /// The size of the segment that begins at `lsn` with `table` and a batch of `add` bytes. `add`
    /// is `None` if the host asked for the rotation; a batch of any size may then follow.
    pub(crate) fn rotated(&mut self, lsn: u64, table: &[u8], add: Option<u64>) -> Size {
        let size = self.size(self.bytes_at(lsn), table, add);
        // Batches and tables of this size are likely to recur, so later spares must be large enough
        // for them.
        self.floor_bytes = self.floor_bytes.max(2 * size.bytes_min);
        size
    }

    /// The size of the segment in which a shrunk log continues at `lsn`. Sizes grow anew from it.
    pub(crate) fn restart(&mut self, lsn: u64, table: &[u8]) -> Size {
        self.opened_at = lsn;
        self.floor_bytes = self.first_bytes;
        self.first(table)
    }

    /// The stored bytes up to which it gains nothing to replace a segment by one with `table`.
    pub(crate) fn small_bytes(&self, table: &[u8]) -> u64 {
        let bytes = self.first(table).bytes;
        if self.preallocates {
            bytes
        } else {
            bytes.min(FIRST_BYTES_MAX + table.len() as u64)
        }
    }

    /// Bytes of a spare for the segment that will begin at `lsn`.
    pub(crate) fn prepared(&self, lsn: u64) -> u64 {
        self.size(self.bytes_at(lsn), &[], Some(0)).bytes
    }

    fn bytes_at(&self, lsn: u64) -> u64 {
        let bytes = lsn.saturating_sub(self.opened_at).max(self.floor_bytes);
        // A segment just below the full size would cost as much, and would not be recycled.
        if self.grows && bytes <= self.full_bytes / 2 {
            bytes
        } else {
            self.full_bytes
        }
    }

    fn size(&self, bytes: u64, table: &[u8], add: Option<u64>) -> Size {
        let batch = match add {
            Some(add) if self.grows => add,
            Some(add) => add.max(self.batch_bytes_max.min(USUAL_BATCH_BYTES_MAX)),
            None => self.batch_bytes_max,
        };
        let frame = |body: u64| aligned(FRAME_HEADER_LEN as u64 + body, self.align);
        let bytes_min =
            self.data_start + frame(table.len() as u64) + frame(batch) + self.tail_reserve;
        Size {
            bytes: aligned(bytes.max(bytes_min), self.align),
            bytes_min,
        }
    }
}

/// Whether segments are filled with zeros first. That saves nothing if commits do not wait for
/// syncs.
pub(crate) fn preallocates(store: &dyn BlockStore, options: &Options) -> bool {
    options.sync.is_durable() && store.geometry().recycle
}

/// The maximum size of the preallocated segment that is created when the log is opened.
const FIRST_BYTES_MAX: u64 = 1 << 20;
/// A segment of the full size is large enough for a batch of this size. Larger ones are rare, and
/// get a larger segment when they come.
const USUAL_BATCH_BYTES_MAX: u64 = 8 << 20;
