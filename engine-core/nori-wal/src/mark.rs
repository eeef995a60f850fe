//! Marks: the seals and closes that prove the end of the log durable.
//!
//! **Invariant: a mark shares no unit of the device with the records that it proves.** Otherwise one
//! bad unit would destroy both, and recovery would truncate acknowledged records as a torn tail. So
//! a padded seal first fills the records' last unit, unless the disk is full.
//!
//! ```text
//! |            unit n            |     unit n + 1
//! | group | group | seal, padded | seal or close |
//! ```

use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::sync::MutexGuard;
use nori_env::{BlockStore, IoError, IoErrorKind};

use crate::commit::append;
use crate::event::Event;
use crate::format::{FRAME_HEADER_LEN, FrameBuf, Kind, aligned};
use crate::rotate::Cause;
use crate::segment::Segment;
use crate::state::{Health, State};
use crate::wal::{LINK_LEN, frame_align};
use crate::{Error, Wal};

impl Wal {
    /// Writes a frame that proves that all earlier commits are durable.
    pub(crate) fn write_durability_proof(&self) -> Result<(), Error> {
        let state = self.stop_staging()?;
        if state.sealed && state.rooted {
            self.reopen_staging(state);
            return Ok(());
        }
        self.mark_and_reopen(state, Kind::Seal)
    }

    /// Writes a seal or a close while staging is stopped, then resumes staging.
    pub(crate) fn mark_and_reopen(
        &self,
        mut state: MutexGuard<'_, State>,
        kind: Kind,
    ) -> Result<(), Error> {
        assert!(state.durable == state.written, "a mark follows a sync");
        let (segment, lsn) = (Arc::clone(state.active()), state.durable);
        let padding_len = self.padding_len(&state);
        if segment.offset(lsn) + padding_len + mark_and_link_len(self.align) > segment.capacity {
            self.reopen_staging(state);
            self.roll(&[], Cause::Full(0))?;
            return match kind {
                Kind::Close => self.mark_closed(),
                _ => self.write_durability_proof(),
            };
        }
        let leader = self.lead(&mut state);
        drop(state);
        let written = self.write_mark(&segment, lsn, padding_len, kind);
        let mut state = leader.done();
        match &written {
            &Ok(end) => {
                segment.advance(lsn, end);
                (state.written, state.durable, state.open.lsn) = (end, end, end);
                (state.sealed, state.grown, state.rooted) = (true, true, true);
                state.events.synced(end);
                if kind == Kind::Close {
                    state.health = Health::Closed;
                    state.events.push(Event::Closed);
                }
            }
            Err(error) => {
                state.events.failed(error);
                if error.kind != IoErrorKind::NoSpace {
                    state.health = Health::Poisoned;
                }
            }
        }
        self.reopen_staging(state);
        written?;
        self.measure_size();
        Ok(())
    }

    /// The length of the seal that moves the next mark out of the records' unit; 0 if none is needed.
    fn padding_len(&self, state: &State) -> u64 {
        #[cfg(feature = "mutants")]
        if crate::mutants::skips_padding() {
            return 0;
        }
        let offset = state.active().offset(state.durable);
        let gap = aligned(offset, self.store.geometry().unit) - offset;
        if state.sealed || gap == 0 {
            return 0;
        }
        gap.max(FRAME_HEADER_LEN as u64)
    }

    /// Appends and syncs the padding and the mark at `lsn`. Returns the new end of the log.
    fn write_mark(
        &self,
        segment: &Segment,
        lsn: u64,
        padding_len: u64,
        kind: Kind,
    ) -> Result<u64, IoError> {
        // The mark must not prove the padding: a power failure may keep the mark and lose the
        // padding, and that is a torn tail.
        let watermark = lsn;
        #[cfg(feature = "mutants")]
        let watermark = crate::mutants::stale_watermark(segment).unwrap_or(watermark);
        let padding = (padding_len > 0).then_some((Kind::Seal, padding_len));
        let mut bytes = Vec::new();
        for (kind, len_min) in padding.into_iter().chain([(kind, 0)]) {
            let start = lsn + bytes.len() as u64;
            let mut frame = FrameBuf::new(kind, start, Vec::new());
            frame.pad_to(len_min);
            frame.finish(segment.uid, segment.offset(start), watermark, self.align);
            bytes.extend_from_slice(frame.bytes());
        }
        match append(segment.object.as_ref(), segment.offset(lsn), &bytes) {
            // A segment that is not preallocated may get no further unit on a full disk. The log
            // must still be able to close, and to release the segments that make space.
            Err(error) if error.kind == IoErrorKind::NoSpace && padding_len > 0 => {
                return self.write_mark(segment, lsn, 0, kind);
            }
            appended => appended?,
        }
        segment.object.sync()?;
        Ok(lsn + bytes.len() as u64)
    }
}

/// Bytes that every segment keeps for its last frames: the padding, a mark and a link.
pub(crate) fn tail_reserve(store: &dyn BlockStore) -> u64 {
    let (unit, align) = (store.geometry().unit, frame_align(store));
    let padding_len_max = if align < unit {
        u64::from(unit - align).max(FRAME_HEADER_LEN as u64)
    } else {
        0
    };
    padding_len_max + mark_and_link_len(align)
}

fn mark_and_link_len(align: u32) -> u64 {
    aligned(FRAME_HEADER_LEN as u64, align) + aligned(LINK_LEN, align)
}
