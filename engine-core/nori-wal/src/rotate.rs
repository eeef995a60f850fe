//! Ends the active segment and begins the next one.
//!
//! **Invariant: a segment receives records only after the link frame that names it is durable in
//! its predecessor.** So a linked segment that does not verify is corrupt, and an unlinked segment
//! holds no records.

use alloc::sync::Arc;

use nori_env::{BlockObject, BlockStore, IoError, IoErrorKind, ObjectId};

use crate::commit::append;
use crate::event::Event;
use crate::format::{
    FRAME_HEADER_LEN, FrameBuf, HEADER_LEN, Kind, SegmentHeader, SegmentName, aligned, copy_at,
};
use crate::prepare::Spare;
use crate::segment::Segment;
use crate::sizing::{Size, preallocates};
use crate::state::Health;
use crate::wal::{LINK_LEN, frame_align};
use crate::{Error, Lsn, Options, Wal};

/// The header fields and the table of a new segment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Head<'a> {
    pub name: SegmentName,
    pub base: u64,
    pub watermark: u64,
    pub predecessor: Option<SegmentName>,
    pub predecessor_end: u64,
    pub table: &'a [u8],
    /// No object of the store has a valid header yet.
    pub is_first: bool,
}

/// An object for a new segment.
#[derive(Debug)]
pub(crate) struct SegmentObject {
    pub object: Arc<dyn BlockObject>,
    pub capacity: u64,
    /// Preallocated bytes; 0: the object grows.
    pub reserve: u64,
    pub recycled: bool,
}

/// Why a segment ends. This decides the size of the next one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    /// This many more bytes did not fit.
    Full(u64),
    /// The host asked for it. A batch of any size may follow.
    Rotate,
    /// The log has become idle.
    Shrink,
}

impl Wal {
    /// Ends the active segment and begins the next, unless another caller has already rotated and
    /// the batch now fits.
    pub(crate) fn roll(&self, table: &[u8], cause: Cause) -> Result<(), Error> {
        let mut state = self.stop_staging()?;
        if matches!(cause, Cause::Full(add) if self.fits(&state, add)) {
            self.reopen_staging(state);
            return Ok(());
        }
        let old = Arc::clone(state.active());
        let link_lsn = state.durable;
        let size = match cause {
            Cause::Full(add) => state.sizing.rotated(link_lsn, table, Some(add)),
            Cause::Rotate => state.sizing.rotated(link_lsn, table, None),
            Cause::Shrink => state.sizing.restart(link_lsn, table),
        };
        let spare = state.spares.pop_front();
        let ready = spare.is_some();
        // Segment numbers must increase along the log, so a spare with a lower number than the
        // active segment is renumbered.
        let kept = spare
            .as_ref()
            .map(|spare| spare.object.id().number)
            .filter(|number| *number > old.number);
        let number = kept.unwrap_or_else(|| state.allocate_number());
        let leader = self.lead(&mut state);
        drop(state);

        let name = SegmentName {
            number,
            uid: self.entropy.draw(),
        };
        let next = self.begin_after(&old, link_lsn, name, (size, spare), table);
        let mut state = leader.done();
        let result = match next {
            Ok(next) => {
                old.advance(link_lsn, next.base);
                state.durable = next.end();
                state.written = state.durable;
                state.open.lsn = state.durable;
                state.sealed = table.is_empty();
                state.rooted = false;
                state.grown = false;
                state.unprepared = false;
                state.shrunk = cause == Cause::Shrink;
                state.events.push(Event::Rotated {
                    from: ObjectId::log(old.number),
                    to: ObjectId::log(number),
                    base: Lsn(next.base),
                    ready,
                });
                state.segments.push_back(Arc::new(next));
                Ok(())
            }
            Err(error) => {
                state.events.failed(&error);
                if error.kind != IoErrorKind::NoSpace {
                    state.health = Health::Poisoned;
                }
                Err(error.into())
            }
        };
        self.reopen_staging(state);
        self.measure_size();
        result
    }

    /// Writes the next segment's head, then the link that makes it part of the log.
    fn begin_after(
        &self,
        old: &Segment,
        link_lsn: u64,
        name: SegmentName,
        (size, spare): (Size, Option<Spare>),
        table: &[u8],
    ) -> Result<Segment, IoError> {
        let offset = old.offset(link_lsn);
        let mut link = FrameBuf::link(link_lsn, name);
        link.finish(old.uid, offset, link_lsn, self.align);
        let head = Head {
            name,
            base: link_lsn + link.len(),
            watermark: link_lsn,
            predecessor: Some(SegmentName {
                number: old.number,
                uid: old.uid,
            }),
            predecessor_end: link_lsn,
            table,
            is_first: false,
        };
        let next = begin(self.store.as_ref(), &self.options, size, spare, head)?;
        let linked = append(old.object.as_ref(), offset, link.bytes()).and_then(|()| {
            #[cfg(feature = "mutants")]
            if crate::mutants::skips_link_sync() {
                return Ok(());
            }
            old.object.sync()
        });
        match linked {
            Ok(()) => Ok(next),
            Err(error) => {
                if error.kind == IoErrorKind::NoSpace {
                    // No segment links to it. If it cannot be deleted now, the next opening deletes
                    // it.
                    drop(self.store.delete(ObjectId::log(name.number)));
                }
                Err(error)
            }
        }
    }
}

/// The spare if it is large enough, else a new object.
pub(crate) fn blank(
    store: &dyn BlockStore,
    options: &Options,
    size: Size,
    spare: Option<Spare>,
    number: u64,
) -> Result<SegmentObject, IoError> {
    if let Some(Spare { object, stale }) = spare {
        let capacity = object.len()?;
        if capacity >= size.bytes_min {
            let id = ObjectId::log(number);
            let object = if object.id() == id {
                object
            } else {
                store.recycle(object.id(), id)?
            };
            // Make the spare's new name durable first. Otherwise a crash could bring the segment
            // back under its old name, with an overwritten header.
            object.sync()?;
            return Ok(SegmentObject {
                object,
                capacity,
                reserve: capacity,
                recycled: stale,
            });
        }
        // It was made for smaller batches or limits.
        store.delete(object.id())?;
    }
    let reserve = preallocates(store, options).then_some(size.bytes);
    Ok(SegmentObject {
        object: store.create(ObjectId::log(number), reserve)?,
        capacity: size.bytes,
        reserve: reserve.unwrap_or(0),
        recycled: false,
    })
}

/// Writes and syncs the head of a new segment.
pub(crate) fn begin(
    store: &dyn BlockStore,
    options: &Options,
    size: Size,
    spare: Option<Spare>,
    head: Head<'_>,
) -> Result<Segment, IoError> {
    let SegmentName { number, uid } = head.name;
    let blank = blank(store, options, size, spare, number)?;
    let align = frame_align(store);
    let data_start = data_start(store);
    let header = SegmentHeader {
        bridge: false,
        recycled: blank.recycled,
        uid,
        number,
        base: head.base,
        watermark: head.watermark,
        predecessor: head.predecessor,
        predecessor_end: head.predecessor_end,
        torn_end: head.predecessor_end,
        data_start,
        align,
        reserve: blank.reserve,
        copy_at: copy_at(store.geometry().unit),
    };
    let mut bytes = header.head();
    let mut end = head.base;
    if !head.table.is_empty() {
        let mut table = FrameBuf::with_body(Kind::Table, head.base, head.table, 0);
        table.finish(uid, u64::from(data_start), head.watermark, align);
        bytes.extend_from_slice(table.bytes());
        end += table.len();
    }
    let write = |at: u32, bytes: &[u8]| {
        append(blank.object.as_ref(), u64::from(at), bytes)?;
        blank.object.sync()
    };
    let written = if head.is_first {
        // Recovery treats a store without a valid header as a new log only if it has no data beyond
        // the header's units. So the header must be durable before anything is written there.
        let (first, rest) = bytes.split_at(header.copy_at as usize);
        write(0, first).and_then(|()| write(header.copy_at, rest))
    } else {
        write(0, &bytes)
    };
    if let Err(error) = written {
        if error.kind == IoErrorKind::NoSpace {
            // No segment links to it. If it cannot be deleted now, the next opening deletes it.
            drop(store.delete(ObjectId::log(number)));
        }
        return Err(error);
    }
    let segment = Segment::new(
        number,
        uid,
        head.base,
        data_start,
        blank.object,
        blank.capacity,
    );
    if end > head.base {
        segment.advance(head.base, end);
    }
    Ok(segment)
}

/// Where the first frame of a segment starts.
pub(crate) fn data_start(store: &dyn BlockStore) -> u32 {
    let head = u64::from(copy_at(store.geometry().unit)) + HEADER_LEN as u64;
    u32::try_from(aligned(head, frame_align(store))).expect("a unit is below 2 GiB")
}

const _: () = assert!(LINK_LEN > FRAME_HEADER_LEN as u64);
