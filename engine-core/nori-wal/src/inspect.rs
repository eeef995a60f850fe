//! Inspects segments, including corrupt ones, without opening the log.
//!
//! **Invariant: nothing is written, no lock is taken, and only verified bytes are trusted**: a
//! corrupt segment is reported frame by frame, with the bad ranges between them.

use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;

use nori_env::{BlockObject, BlockStore, IoErrorKind, ObjectId};

use crate::format::{HEADER_LEN, Kind, SegmentHeader, link_target, u64_at};
use crate::record::Records;
use crate::recovery::{Recovery, logs, read_all, read_header, read_header_at};
use crate::walker::Walker;
use crate::{Error, LogId, Lsn, OpenMode, Wal};

/// One part of a segment, reported by [`Wal::inspect`].
#[derive(Debug)]
#[non_exhaustive]
pub enum Inspected<'a> {
    /// The segment's header, reported first if the header or its copy is valid.
    ///
    /// If only one of the two is valid, a `Bad` part follows for the other. If neither is valid,
    /// the first part is `Bad` instead.
    Header(HeaderInfo),
    /// A valid frame.
    Frame(FrameInfo),
    /// A record of the most recently reported frame.
    Record {
        /// The record's offset in the segment.
        offset: u64,
        /// The record's position in the log.
        lsn: Lsn,
        /// The logical log that the record belongs to.
        log: LogId,
        /// The record's payload.
        payload: &'a [u8],
        /// Whether the record's own checksum matches. A mismatch inside a valid frame means that
        /// the record was already corrupt when it was written.
        verifies: bool,
    },
    /// Bytes that should be a header or frames, but fail verification.
    Bad {
        /// The offset of the first byte.
        start: u64,
        /// The exclusive end offset.
        end: u64,
        /// The part of the segment that the bytes belong to.
        part: BadPart,
    },
    /// The bytes after the last frame. This is always the last part.
    Rest {
        /// The offset of the first byte.
        start: u64,
        /// The offset at which the object ends.
        end: u64,
        /// What the bytes contain.
        rest: Rest,
    },
}

/// The header of a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct HeaderInfo {
    /// A random number, chosen each time the object becomes a segment.
    pub uid: u64,
    /// The number in the object's name.
    pub number: u64,
    /// The log position of the first frame.
    pub base: Lsn,
    /// The position up to which the log had been synced when this was written.
    pub watermark: Lsn,
    /// The number and uid of the previous segment.
    pub predecessor: Option<(u64, u64)>,
    /// The position at which the previous segment's frames ended.
    pub predecessor_end: Lsn,
    /// The position at which the previous segment's torn tail ended. Equals `predecessor_end` if
    /// there was no torn tail.
    pub torn_end: Lsn,
    /// The offset of the first frame in the segment.
    pub data_start: u32,
    /// The alignment of frames in bytes.
    pub align: u32,
    /// The number of preallocated bytes, or 0 if the object grows as it is written.
    pub reserve: u64,
    /// Whether the segment is a bridge: one that recovery wrote, with copies of the log's last
    /// frames.
    pub bridge: bool,
    /// Whether the object was recycled, in which case stale bytes may follow the frames.
    pub recycled: bool,
}

/// A description of a valid frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct FrameInfo {
    /// The frame's offset in the segment.
    pub offset: u64,
    /// The frame's length in bytes, including padding.
    pub len: u32,
    /// The kind of frame.
    pub kind: FrameKind,
    /// The frame's position in the log.
    pub lsn: Lsn,
    /// The position up to which the log had been synced when this was written.
    pub watermark: Lsn,
    /// The number of records in the frame.
    pub records: u32,
}

/// The kind of a frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum FrameKind {
    /// Records that were committed together.
    Group,
    /// The segment's table.
    Table,
    /// A frame without content, which proves that the records before it are durable.
    Seal,
    /// A link to the next segment.
    Link {
        /// The next segment's number.
        number: u64,
        /// The next segment's uid.
        uid: u64,
    },
    /// A frame without content, which marks the log as cleanly closed.
    Close,
}

/// The part of a segment that fails verification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum BadPart {
    /// The header of the segment, or its copy.
    Header,
    /// The body of a frame whose header is valid.
    Body,
    /// One or more frames that are followed by valid frames.
    Frames,
}

/// What follows the last valid frame of a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Rest {
    /// Only zeros, or the end of the object.
    Zeros,
    /// Stale bytes of a recycled object, or a torn tail.
    Stale,
    /// Neither zeros nor stale bytes: a torn tail, or corrupt frames.
    Torn,
}

/// The result of [`Wal::verify`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Verified {
    /// What recovery would report if the log were opened in salvage mode.
    pub recovery: Recovery,
    /// Every log object in the store, ordered by number.
    pub segments: Vec<VerifiedSegment>,
}

/// The verification result for one log object, which is a segment or a spare.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct VerifiedSegment {
    /// The object's name.
    pub object: ObjectId,
    /// The number of bytes that were read.
    pub bytes: u64,
    /// Whether the header or its copy is valid. A spare has neither.
    pub has_header: bool,
    /// The byte range of the header or its copy, if it had been synced and now fails verification.
    pub bad_header: Option<Range<u64>>,
    /// The number of records in valid frames.
    pub records: u64,
    /// The number of records whose own checksum does not match.
    pub bad_records: u64,
    /// The corrupt byte ranges between valid frames. A torn tail is not included.
    pub bad: Vec<Range<u64>>,
    /// The byte ranges that the device cannot read.
    pub unreadable: Vec<Range<u64>>,
}

impl Verified {
    /// Returns whether the log is intact. A torn tail does not count as corruption.
    #[must_use]
    pub fn is_sound(&self) -> bool {
        self.recovery.corrupt.is_empty()
            && (self.segments.iter()).all(|segment| {
                segment.bad_header.is_none()
                    && segment.bad_records == 0
                    && segment.unreadable.is_empty()
            })
    }
}

impl Wal {
    /// Reads the segment `object` from start to end, and calls `see` for each part. This also works
    /// for logs that are corrupt or fail to open.
    ///
    /// # Errors
    /// - [`Error::Io`] if the object does not exist or cannot be read at all.
    /// - [`Error::Version`] if the segment has an unsupported format version.
    pub fn inspect(
        store: &dyn BlockStore,
        object: ObjectId,
        see: &mut dyn FnMut(Inspected<'_>),
    ) -> Result<(), Error> {
        let opened = store.open(object)?;
        let header = read_header(&*opened, object, store.geometry().unit)?;
        let mut at = 0;
        if let Some(header) = &header {
            see(Inspected::Header(HeaderInfo::of(header)));
            for offset in [0, header.copy_at] {
                if read_header_at(&*opened, object, offset)? != Ok(*header) {
                    let (start, part) = (u64::from(offset), BadPart::Header);
                    let end = start + HEADER_LEN as u64;
                    see(Inspected::Bad { start, end, part });
                }
            }
            at = u64::from(header.data_start);
        }
        let uid = match &header {
            Some(header) => header.uid,
            // The uid itself is not verified, but frames verify only with the right one.
            None => stated_uid(&*opened)?,
        };
        let base = header.map(|header| (header.base, header.data_start));
        let mut walker = Walker::new(&opened, uid, base, at, store.geometry().unit)?;
        loop {
            let halves = walker.half.len();
            let Some(frame) = walker.next()? else { break };
            let (offset, header) = (frame.offset, frame.header);
            let end = offset + u64::from(header.len);
            let kind = FrameKind::of(header.kind, frame.body);
            let info = FrameInfo {
                offset,
                len: header.len,
                kind,
                lsn: Lsn(header.lsn),
                watermark: Lsn(header.watermark),
                records: header.count,
            };
            let body = Vec::from(frame.body);
            let half: Vec<_> = walker.half.iter().skip(halves).copied().collect();
            report_bad(&mut at, offset, &half, see);
            see(Inspected::Frame(info));
            if header.kind == Kind::Group {
                for record in Records::new(header.lsn, &body) {
                    see(Inspected::Record {
                        offset: offset + (record.lsn - header.lsn),
                        lsn: Lsn(record.lsn),
                        log: record.log,
                        payload: &record.payload().expect("the frame verified"),
                        verifies: record.verifies(uid),
                    });
                }
            }
            at = end;
        }
        let (start, end) = (at, walker.extent());
        let content = walker.content_end(start)?;
        let recycled = header.is_some_and(|header| header.recycled);
        if header.is_none() && start == 0 && content > 0 {
            let end = content.min(HEADER_LEN as u64);
            let part = BadPart::Header;
            see(Inspected::Bad { start, end, part });
        }
        let rest = match () {
            () if content <= start => Rest::Zeros,
            () if recycled => Rest::Stale,
            () => Rest::Torn,
        };
        see(Inspected::Rest { start, end, rest });
        Ok(())
    }

    /// Reads and verifies every byte of every segment of the log in `store`.
    ///
    /// Takes no lock and modifies nothing. If the log is written concurrently, segments may appear
    /// torn or missing.
    ///
    /// # Errors
    /// Corruption is reported in the result, not as an error.
    ///
    /// - [`Error::Io`] for I/O errors of any kind but `Media`.
    /// - [`Error::Version`] if a segment has an unsupported format version.
    pub fn verify(store: &dyn BlockStore) -> Result<Verified, Error> {
        let recovery = match read_all(store, OpenMode::Salvage, &mut |_| {}) {
            Ok(recovery) => Ok(recovery),
            // The log is too corrupt to find its beginning, but each segment can still be checked.
            Err(Error::Corrupt(range)) => Ok(Recovery::unrecoverable(range)),
            Err(error) => Err(error),
        }?;
        let mut segments = Vec::new();
        // The highest watermark so far, and for each segment the watermark that would prove that
        // its header was synced.
        let (mut watermark, mut proofs) = (0, Vec::new());
        for object in logs(store)? {
            let mut segment = VerifiedSegment {
                object,
                bytes: 0,
                has_header: false,
                bad_header: None,
                records: 0,
                bad_records: 0,
                bad: Vec::new(),
                unreadable: unreadable(&*store.open(object)?, store.geometry().unit)?,
            };
            let (mut head, mut proof) = (None, u64::MAX);
            Self::inspect(store, object, &mut |inspected| match inspected {
                Inspected::Header(header) => {
                    segment.has_header = true;
                    watermark = watermark.max(header.watermark.0);
                    (head, proof) = (Some(header), header.base.max(header.watermark).0 + 1);
                }
                Inspected::Frame(frame) => {
                    watermark = watermark.max(frame.watermark.0);
                    // A frame that was written after the segment was linked.
                    if head.is_some_and(|head| !head.bridge && frame.watermark >= head.base) {
                        proof = 0;
                    }
                }
                Inspected::Record { verifies, .. } => {
                    segment.records += 1;
                    segment.bad_records += u64::from(!verifies);
                }
                Inspected::Bad { start, end, part } if part != BadPart::Header => {
                    segment.bad.push(start..end);
                }
                Inspected::Bad { start, end, .. } => segment.bad_header = Some(start..end),
                Inspected::Rest { end, .. } => segment.bytes = end,
            })?;
            segments.push(segment);
            proofs.push(proof);
        }
        for (segment, proof) in segments.iter_mut().zip(proofs) {
            // A crash may tear a head that was not synced yet.
            segment.bad_header.take_if(|_| watermark < proof);
        }
        Ok(Verified { recovery, segments })
    }
}

impl HeaderInfo {
    fn of(header: &SegmentHeader) -> Self {
        let before = header.predecessor;
        Self {
            uid: header.uid,
            number: header.number,
            base: Lsn(header.base),
            watermark: Lsn(header.watermark),
            predecessor: before.map(|name| (name.number, name.uid)),
            predecessor_end: Lsn(header.predecessor_end),
            torn_end: Lsn(header.torn_end),
            data_start: header.data_start,
            align: header.align,
            reserve: header.reserve,
            bridge: header.bridge,
            recycled: header.recycled,
        }
    }
}

impl FrameKind {
    fn of(kind: Kind, body: &[u8]) -> Self {
        match kind {
            Kind::Group => Self::Group,
            Kind::Table => Self::Table,
            Kind::Seal => Self::Seal,
            Kind::Link => {
                let name = link_target(body);
                let (number, uid) = (name.number, name.uid);
                Self::Link { number, uid }
            }
            Kind::Close => Self::Close,
        }
    }
}

/// Reports the bad bytes between `at` and the frame at `offset`.
fn report_bad(at: &mut u64, offset: u64, half: &[(u64, u64)], see: &mut dyn FnMut(Inspected<'_>)) {
    for (start, len) in half {
        report_gap(*at, *start, see);
        let (start, end) = (*start, start + len);
        let part = BadPart::Body;
        see(Inspected::Bad { start, end, part });
        *at = end;
    }
    report_gap(*at, offset, see);
}

fn report_gap(start: u64, end: u64, see: &mut dyn FnMut(Inspected<'_>)) {
    if start < end {
        let part = if start == 0 {
            BadPart::Header
        } else {
            BadPart::Frames
        };
        see(Inspected::Bad { start, end, part });
    }
}

/// Reads the uid from a segment header without verifying the header.
fn stated_uid(object: &dyn BlockObject) -> Result<u64, Error> {
    let mut head = [0; 16];
    match object.read_at(0, &mut head) {
        Ok(()) => Ok(u64_at(&head, 8)),
        Err(error) if matches!(error.kind, IoErrorKind::ShortRead | IoErrorKind::Media) => Ok(0),
        Err(error) => Err(error.into()),
    }
}

/// The units of `object` that the device cannot read.
fn unreadable(object: &dyn BlockObject, unit: u32) -> Result<Vec<Range<u64>>, Error> {
    let end = object.len()?;
    let mut buffer = vec![0; WINDOW];
    let mut bad: Vec<Range<u64>> = Vec::new();
    let mut at = 0;
    let mut small = 0;
    while at < end {
        // After a failure, read the rest of the window unit by unit.
        let step = if at < small {
            u64::from(unit)
        } else {
            WINDOW as u64
        };
        let len = step.min(end - at);
        let dst = buffer.get_mut(..usize::try_from(len).unwrap_or(WINDOW));
        match object.read_at(at, dst.unwrap_or_default()) {
            Ok(()) => {}
            Err(error) if error.kind != IoErrorKind::Media => return Err(error.into()),
            Err(_) if at >= small => {
                small = at + len;
                continue;
            }
            Err(_) => match bad.last_mut() {
                Some(last) if last.end == at => last.end = at + len,
                _ => bad.push(at..at + len),
            },
        }
        at += len;
    }
    Ok(bad)
}

const WINDOW: usize = 256 << 10;
