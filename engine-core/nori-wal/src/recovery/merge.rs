//! Chooses the old segments that a bridge replaces.
//!
//! Opening never appends to an old segment, so each opening adds two. To keep their number and
//! their unused space bounded, the bridge also copies the newest segments, if they hold little.
//!
//! **Invariant: only whole, intact segments are merged.** Corruption stays where it is, so that
//! each opening reports it.

use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::{IoError, IoErrorKind, IoOp, ObjectId};
use norikv_types::Threshold;

use crate::Options;
use crate::format::FrameBuf;
use crate::segment::Segment;

use super::inventory::Inventory;
use super::replay::Replay;

/// The frames below the watermark that a bridge copies.
#[derive(Debug)]
pub(super) struct Merge {
    /// They follow each other without a gap, and end at the watermark.
    pub frames: Vec<FrameBuf>,
    /// The frames from this position on must be copied. To copy earlier ones only saves space.
    pub required_from: u64,
}

impl Merge {
    pub(super) fn plan(
        inventory: &Inventory,
        found: &Replay<'_>,
        options: &Options,
    ) -> Result<Self, IoError> {
        let mut merge = Self {
            frames: Vec::new(),
            required_from: found.watermark,
        };
        let mut candidates = undamaged_tail(found);

        // A bridge that no watermark proves durable may exist only in the cache, and the segments
        // that it merged are about to be deleted.
        if let Some(&(newest, end)) = candidates.first()
            && let Some(header) = inventory.find(newest.number).and_then(|item| item.header)
            && header.bridge
            && found.watermark <= header.predecessor_end
        {
            let id = ObjectId::log(newest.number);
            let unreadable = IoError::object(IoErrorKind::Media, IoOp::Read, id, 0);
            merge.frames = copy(newest, end, inventory.unit())?.ok_or(unreadable)?;
            merge.required_from = newest.base;
            candidates.remove(0);
        }

        let bytes_max = BYTES_MAX
            .get()
            .min(options.first_segment_bytes)
            .min(options.segment_bytes);
        candidates.retain(|(segment, _)| found.watermark - segment.base <= bytes_max);
        let unused: u64 = (candidates.iter())
            .map(|(segment, end)| segment.capacity.saturating_sub(end - segment.base))
            .sum();
        if candidates.len() < SEGMENTS_MIN.get() && unused < UNUSED_BYTES_MIN {
            return Ok(merge);
        }
        for (segment, end) in candidates {
            let Some(frames) = copy(segment, end, inventory.unit())? else {
                break;
            };
            merge.frames.extend(frames);
        }
        merge.frames.sort_unstable_by_key(|frame| frame.lsn);
        Ok(merge)
    }
}

/// The segments between the last corrupt range and the watermark, newest first, each with its end.
fn undamaged_tail<'a>(found: &'a Replay<'_>) -> Vec<(&'a Arc<Segment>, u64)> {
    let (mut tail, mut end) = (Vec::new(), found.watermark);
    for segment in found
        .pieces
        .iter()
        .rev()
        .filter(|it| it.base < found.watermark)
    {
        let is_damaged = found
            .corrupt
            .iter()
            .any(|range| range.lsns.end.0 > segment.base || range.object.number == segment.number);
        if is_damaged || segment.end().min(found.watermark) != end {
            break;
        }
        tail.push((segment, end));
        end = segment.base;
    }
    tail
}

/// Copies of the segment's frames below `end`; `None` if one of them no longer verifies.
fn copy(segment: &Segment, end: u64, unit: u32) -> Result<Option<Vec<FrameBuf>>, IoError> {
    let mut walker = segment.walk_near(segment.base, unit)?;
    let (mut frames, mut at) = (Vec::new(), segment.base);
    while at < end
        && let Some(frame) = walker.next()?
        && frame.header.lsn == at
    {
        frames.push(FrameBuf::copy_of(&frame.header, frame.body));
        at = frame.header.end();
    }
    Ok((at == end).then_some(frames))
}

/// Bytes of frames that one opening merges at most. Preallocating its new segment costs as much.
const BYTES_MAX: Threshold<u64> = Threshold::new("wal_merge_bytes", 1 << 20);
/// A merge costs a sync, so it waits for this many segments, or for [`UNUSED_BYTES_MIN`].
const SEGMENTS_MIN: Threshold<usize> = Threshold::new("wal_merge_segments", 5);
const UNUSED_BYTES_MIN: u64 = 64 << 10;
