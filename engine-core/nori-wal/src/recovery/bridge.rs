//! The new end of the log: a bridge with the rewritten frames, and the next segment.
//!
//! **Invariant: the bridge is synced last, and is valid only if it is complete.** That sync
//! switches from the old end of the log to the new one. No old segment is deleted before it.

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_env::{BlockObject, BlockStore, Entropy, IoError, IoErrorKind, ObjectId};

use crate::commit::append;
use crate::format::{FrameBuf, Kind, STEP, SegmentHeader, SegmentName, copy_at};
use crate::prepare::Spare;
use crate::release::free;
use crate::rotate::{Head, begin, data_start};
use crate::segment::Segment;
use crate::sizing::{Sizing, preallocates};
use crate::wal::frame_align;
use crate::{Options, SyncPolicy};

use super::inventory::Inventory;
use super::merge::Merge;
use super::replay::Replay;

/// A bridge that is still to be written.
#[derive(Debug)]
pub(crate) struct Bridge {
    /// Everything below was proven durable.
    pub watermark: u64,
    /// Copies of the log's last frames, up to `end`.
    frames: Vec<FrameBuf>,
    /// As [`Merge::required_from`].
    required_from: u64,
    end: u64,
    torn_end: u64,
    /// The table of the new segment.
    table: Vec<u8>,
    /// The bridge's number. The new segment has the next one.
    number: u64,
    /// No object of the store has a valid header.
    is_first: bool,
    /// The number and the length of each object that opening found.
    objects: Vec<(u64, u64)>,
    /// The lowest object that is neither a segment nor a spare, but was left by a crash.
    first_leftover: Option<u64>,
    /// The numbers of the spares among them.
    spares: Vec<u64>,
}

/// The log after its bridge was written.
#[derive(Debug)]
pub(crate) struct Bridged {
    pub segments: VecDeque<Arc<Segment>>,
    pub spares: VecDeque<Spare>,
    pub next_number: u64,
    /// The new segment ends with a seal.
    pub rooted: bool,
    /// The new segment has no table. The seal of an opening does not count: it shares the
    /// table's unit.
    pub sealed: bool,
}

impl Bridge {
    pub(super) fn plan(
        inventory: &Inventory,
        found: &mut Replay<'_>,
        options: &Options,
        table: Vec<u8>,
    ) -> Result<Self, IoError> {
        let Merge {
            mut frames,
            required_from,
        } = Merge::plan(inventory, found, options)?;
        frames.append(&mut found.carried);
        let (mut objects, mut spares) = (Vec::new(), Vec::new());
        let mut first_leftover = None;
        for item in inventory.items() {
            objects.push((item.id.number, item.object.len()?));
            // In a corrupt log, an object without a header may be a segment.
            if item.header.is_none() && found.corrupt.is_empty() {
                spares.push(item.id.number);
            } else if found.pieces.iter().all(|it| it.number != item.id.number) {
                first_leftover.get_or_insert(item.id.number);
            }
        }
        Ok(Self {
            watermark: found.watermark,
            frames,
            required_from,
            end: found.at,
            torn_end: found
                .uncertain
                .map_or(found.at, |range| range.end.0.max(found.at)),
            table,
            number: inventory.next_number(),
            is_first: inventory.is_headless(),
            first_leftover,
            objects,
            spares,
        })
    }

    /// The lowest position that the bridge may copy.
    fn base(&self) -> u64 {
        self.frames.first().map_or(self.end, |frame| frame.lsn)
    }

    /// Whether the oldest segment can be deleted before the bridge is written.
    pub(crate) fn allows_release(&self, old: &VecDeque<Arc<Segment>>) -> bool {
        // The bridge needs a predecessor. Above a leftover, a released segment would look lost.
        old.get(1).is_some_and(|next| next.base < self.base())
            && self
                .first_leftover
                .is_none_or(|leftover| old[0].number < leftover)
    }

    /// Continues the segments `old` with the bridge and a new segment, and frees all other objects.
    /// After `NoSpace` the log is as it was, and the call can be repeated.
    pub(crate) fn write(
        &self,
        store: &dyn BlockStore,
        entropy: &dyn Entropy,
        options: &Options,
        old: &VecDeque<Arc<Segment>>,
    ) -> Result<Bridged, IoError> {
        let attempt = |base, options: &Options| {
            let segments = self.write_from(base, store, entropy, options, old);
            if is_full(&segments) {
                self.make_room(store)?;
            }
            segments
        };
        // A nearly full disk may still take a segment that is not preallocated, and then a bridge
        // that merges nothing.
        let growing = Options {
            sync: SyncPolicy::Never,
            ..options.clone()
        };
        let mut segments = attempt(self.base(), options);
        if is_full(&segments) && (preallocates(store, options) || !self.spares.is_empty()) {
            segments = attempt(self.base(), &growing);
        }
        if is_full(&segments) && self.base() < self.required_from {
            segments = attempt(self.required_from, &growing);
        }
        let segments = segments?;
        let active = segments.back().expect("a new segment was added");
        let rooted = self.base() < self.watermark && seal(store, active)?;
        let mut bridged = Bridged {
            segments,
            spares: VecDeque::new(),
            next_number: self.number + 2,
            rooted,
            sealed: self.table.is_empty(),
        };
        self.free_others(store, options, &mut bridged)?;
        Ok(bridged)
    }

    /// Writes the new segment, then a bridge with the frames from `base` on. Returns the new chain.
    fn write_from(
        &self,
        base: u64,
        store: &dyn BlockStore,
        entropy: &dyn Entropy,
        options: &Options,
        old: &VecDeque<Arc<Segment>>,
    ) -> Result<VecDeque<Arc<Segment>>, IoError> {
        let mut segments = old.clone();
        segments.retain(|segment| segment.base < base);
        let [bridge, active] = [self.number, self.number + 1].map(|number| SegmentName {
            number,
            uid: entropy.draw(),
        });
        let data_start = data_start(store);
        let header = SegmentHeader {
            bridge: true,
            recycled: false,
            uid: bridge.uid,
            number: bridge.number,
            base,
            watermark: self.watermark,
            predecessor: segments.back().map(|newest| SegmentName {
                number: newest.number,
                uid: newest.uid,
            }),
            predecessor_end: self.end,
            torn_end: self.torn_end,
            data_start,
            align: frame_align(store),
            reserve: 0,
            copy_at: copy_at(store.geometry().unit),
        };
        let frames = self.frames.iter().filter(|frame| frame.lsn >= base);
        let (mut bytes, mut at) = (header.head(), base);
        for mut frame in frames
            .clone()
            .cloned()
            .chain([FrameBuf::link(self.end, active)])
        {
            assert!(frame.lsn == at, "no gap");
            frame.finish(bridge.uid, bytes.len() as u64, base, STEP);
            bytes.extend_from_slice(frame.bytes());
            at += frame.len();
        }
        let head = Head {
            name: active,
            base: at,
            watermark: self.watermark,
            predecessor: Some(bridge),
            predecessor_end: self.end,
            table: &self.table,
            is_first: self.is_first,
        };
        let size = Sizing::new(store, options, base).first(&self.table);
        let active = begin(store, options, size, None, head)?;
        let object = store.create(ObjectId::log(bridge.number), None)?;
        write_durably(object.as_ref(), &bytes)?;

        let len = bytes.len() as u64;
        let bridge = Segment::new(bridge.number, bridge.uid, base, data_start, object, len);
        bridge.advance(base, at);
        for record in frames.flat_map(FrameBuf::records) {
            bridge.note(record.log, record.lsn + record.len());
        }
        segments.extend([Arc::new(bridge), Arc::new(active)]);
        Ok(segments)
    }

    /// Deletes what a failed attempt wrote, and the spares.
    fn make_room(&self, store: &dyn BlockStore) -> Result<(), IoError> {
        // The bridge goes first: a link to a missing segment is corruption.
        free(store, self.number, None)?;
        store.barrier()?;
        free(store, self.number + 1, None)?;
        for number in &self.spares {
            free(store, *number, None)?;
        }
        store.barrier()
    }

    /// Deletes the objects that are not in the new chain, or keeps them as spares.
    fn free_others(
        &self,
        store: &dyn BlockStore,
        options: &Options,
        log: &mut Bridged,
    ) -> Result<(), IoError> {
        let mut freed = false;
        for &(number, len) in &self.objects {
            if log.segments.iter().any(|segment| segment.number == number) {
                continue;
            }
            let keep = preallocates(store, options)
                && log.spares.len() < options.spares_max as usize
                && len >= options.segment_bytes;
            let object = free(store, number, keep.then_some(log.next_number)).map_err(fatal)?;
            let stale = true;
            log.spares
                .extend(object.map(|object| Spare { object, stale }));
            log.next_number += u64::from(keep);
            freed = true;
        }
        if freed {
            // Make the deletes durable before any release. Otherwise a crash could bring back an
            // object below the oldest segment, and the released segments between the two would
            // look lost.
            store.barrier().map_err(fatal)?;
        }
        Ok(())
    }
}

/// Writes a seal into the new segment, which proves the bridge durable. Without it, one corrupt
/// frame would void the whole bridge, and salvage would lose all merged records. Returns whether
/// there was space for it.
fn seal(store: &dyn BlockStore, active: &Segment) -> Result<bool, IoError> {
    let lsn = active.end();
    let mut seal = FrameBuf::new(Kind::Seal, lsn, Vec::new());
    seal.finish(active.uid, active.offset(lsn), lsn, frame_align(store));
    let appended = append(active.object.as_ref(), active.offset(lsn), seal.bytes());
    if is_full(&appended) {
        return Ok(false);
    }
    appended?;
    active.object.sync().map_err(fatal)?;
    active.advance(lsn, lsn + seal.len());
    Ok(true)
}

fn write_durably(bridge: &dyn BlockObject, bytes: &[u8]) -> Result<(), IoError> {
    append(bridge, 0, bytes)?;
    #[cfg(feature = "mutants")]
    if super::mutants::skips_bridge_sync() {
        return Ok(());
    }
    bridge.sync()
}

fn is_full<T>(result: &Result<T, IoError>) -> bool {
    matches!(result, Err(error) if error.kind == IoErrorKind::NoSpace)
}

/// Once the bridge is in effect it must not be written again, so no failure may invite a retry.
fn fatal(error: IoError) -> IoError {
    if error.kind != IoErrorKind::NoSpace {
        return error;
    }
    IoError {
        kind: IoErrorKind::Other,
        ..error
    }
    .caused_by(&error)
}
