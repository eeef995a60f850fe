//! The bytes of a segment: a header, its copy, then frames. `docs/formats/wal.md` has the worked
//! example.
//!
//! **Invariant: every checksum is salted with the segment's uid and the offset in it**, so old
//! bytes of a recycled object, or bytes from another place, never verify.

use alloc::vec::Vec;

use crc32fast::Hasher;

use crate::record::{self, Outgoing, Records};

/// The head of a segment: 96 bytes.
///
/// ```text
///  0  4  magic "NWAL"              40  8  predecessor's number, 0: none
///  4  2  format version, 2         48  8  predecessor's uid
///  6  2  flags                     56  8  where the predecessor's frames end (an lsn)
///  8  8  uid                       64  8  end of its torn tail; equal to the former: none
/// 16  8  number                    72  4  offset of the first frame
/// 24  8  base: lsn of that frame   76  4  alignment of frames
/// 32  8  watermark                 80  8  preallocated bytes, 0: the object grows
///                                  88  4  offset of the copy; version 1: zero
///                                  92  4  CRC-32 of bytes 0..92, salted (uid, offset)
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SegmentHeader {
    /// The segment is a bridge: recovery wrote it, with copies of the log's last frames. A bridge
    /// is valid only if it is complete.
    pub bridge: bool,
    /// The bytes after the frames may be old ones of a recycled object.
    pub recycled: bool,
    pub uid: u64,
    pub number: u64,
    /// Frames of older segments at or above this position are cut.
    pub base: u64,
    pub watermark: u64,
    pub predecessor: Option<SegmentName>,
    pub predecessor_end: u64,
    pub torn_end: u64,
    pub data_start: u32,
    pub align: u32,
    /// Preallocated bytes. If the object is shorter, something other than this log truncated it.
    pub reserve: u64,
    /// The offset of the header's copy; 0 in version 1, which has no copy.
    pub copy_at: u32,
}

/// A segment's number and uid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SegmentName {
    pub number: u64,
    pub uid: u64,
}

/// Why bytes are not a segment header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NotAHeader {
    Bad,
    /// A header of version 1 from an earlier use of the object. The offset of the copy holds old
    /// records.
    StaleVersion1,
    Version(u16),
}

/// The head of a frame: 40 bytes.
///
/// ```text
///  0  3  magic "NWF"               24  4  body length
///  3  1  kind                      28  4  records in the body
///  4  4  length with padding       32  4  CRC-32 of bytes 40..length, salted (uid, offset)
///  8  8  lsn                       36  4  CRC-32 of bytes 0..36, salted (uid, offset)
/// 16  8  watermark
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FrameHeader {
    pub kind: Kind,
    /// Header, body and padding.
    pub len: u32,
    pub lsn: u64,
    /// Everything below was durable when the frame was written.
    pub watermark: u64,
    pub body: u32,
    pub count: u32,
    body_crc: u32,
}

/// What a frame holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Kind {
    /// Records.
    Group = b'G',
    /// The table of the segment.
    Table = b'T',
    /// No body. Its watermark proves that all earlier frames are durable.
    Seal = b'S',
    /// The successor's number and uid. The last frame of a segment.
    Link = b'L',
    /// Nothing; the log was closed. The last frame of a segment.
    Close = b'C',
}

/// A frame under construction: space for the header, then the body.
#[derive(Debug, Clone)]
pub(crate) struct FrameBuf {
    pub kind: Kind,
    pub lsn: u64,
    pub count: u32,
    bytes: Vec<u8>,
    len_min: u64,
    finished: bool,
}

impl SegmentHeader {
    /// Everything before the first frame: the header and its copy.
    pub(crate) fn head(&self) -> Vec<u8> {
        let mut bytes = Vec::from(self.encode(0));
        bytes.resize(self.copy_at as usize, 0);
        bytes.extend_from_slice(&self.encode(self.copy_at));
        bytes.resize(self.data_start as usize, 0);
        bytes
    }

    /// Encodes the header, with the checksum for `offset`.
    fn encode(&self, offset: u32) -> [u8; HEADER_LEN] {
        let mut out = [0; HEADER_LEN];
        let flag = |set: bool, flag: u16| if set { flag } else { 0 };
        let flags = flag(self.bridge, FLAG_BRIDGE) | flag(self.recycled, FLAG_RECYCLED);
        let (number, uid) = self
            .predecessor
            .map_or((0, 0), |name| (name.number, name.uid));
        out[0..4].copy_from_slice(&HEADER_MAGIC);
        out[4..6].copy_from_slice(&VERSION.to_le_bytes());
        out[6..8].copy_from_slice(&flags.to_le_bytes());
        out[8..16].copy_from_slice(&self.uid.to_le_bytes());
        out[16..24].copy_from_slice(&self.number.to_le_bytes());
        out[24..32].copy_from_slice(&self.base.to_le_bytes());
        out[32..40].copy_from_slice(&self.watermark.to_le_bytes());
        out[40..48].copy_from_slice(&number.to_le_bytes());
        out[48..56].copy_from_slice(&uid.to_le_bytes());
        out[56..64].copy_from_slice(&self.predecessor_end.to_le_bytes());
        out[64..72].copy_from_slice(&self.torn_end.to_le_bytes());
        out[72..76].copy_from_slice(&self.data_start.to_le_bytes());
        out[76..80].copy_from_slice(&self.align.to_le_bytes());
        out[80..88].copy_from_slice(&self.reserve.to_le_bytes());
        out[88..92].copy_from_slice(&self.copy_at.to_le_bytes());
        let crc = checksum(self.uid, u64::from(offset), &out[..92]);
        out[92..96].copy_from_slice(&crc.to_le_bytes());
        out
    }

    /// Returns the uid from a corrupt header of segment `number`, if the uid can still be read.
    pub(crate) fn unverified_uid(bytes: &[u8; HEADER_LEN], number: u64) -> Option<u64> {
        (u64_at(bytes, 16) == number).then(|| u64_at(bytes, 8))
    }

    /// Decodes `bytes`, read at `offset`, as the header of segment `number` or as its copy.
    pub(crate) fn decode(
        bytes: &[u8; HEADER_LEN],
        number: u64,
        offset: u32,
    ) -> Result<Self, NotAHeader> {
        let uid = u64_at(bytes, 8);
        let crc = checksum(uid, u64::from(offset), &bytes[..92]);
        if bytes[0..4] != HEADER_MAGIC || u32_at(bytes, 92) != crc {
            return Err(NotAHeader::Bad);
        }
        let version = u16_at(bytes, 4);
        if !(1..=VERSION).contains(&version) {
            return Err(NotAHeader::Version(version));
        }
        let flags = u16_at(bytes, 6);
        let predecessor = SegmentName {
            number: u64_at(bytes, 40),
            uid: u64_at(bytes, 48),
        };
        let header = Self {
            bridge: flags & FLAG_BRIDGE != 0,
            recycled: flags & FLAG_RECYCLED != 0,
            uid,
            number: u64_at(bytes, 16),
            base: u64_at(bytes, 24),
            watermark: u64_at(bytes, 32),
            predecessor: (predecessor.number != 0).then_some(predecessor),
            predecessor_end: u64_at(bytes, 56),
            torn_end: u64_at(bytes, 64),
            data_start: u32_at(bytes, 72),
            align: u32_at(bytes, 76),
            reserve: u64_at(bytes, 80),
            copy_at: if version == 1 { 0 } else { u32_at(bytes, 88) },
        };
        if version == 1 && header.number != number {
            return Err(NotAHeader::StaleVersion1);
        }
        // A recycled object may still have its old header, with another number.
        let sane = header.number == number
            && header.base < POSITION_MAX
            && header.watermark < POSITION_MAX
            && header.reserve < POSITION_MAX
            && (offset == 0 || offset == header.copy_at)
            && (version == 1 || header.copy_at as usize >= HEADER_LEN)
            && u64::from(header.data_start) >= u64::from(header.copy_at) + HEADER_LEN as u64
            && header.data_start.is_multiple_of(STEP)
            && (predecessor.number < number || predecessor.number == 0);
        if sane {
            Ok(header)
        } else {
            Err(NotAHeader::Bad)
        }
    }
}

impl FrameHeader {
    /// Decodes the frame header at `offset`; `None` if the bytes are not a valid header.
    pub(crate) fn decode(bytes: &[u8; FRAME_HEADER_LEN], uid: u64, offset: u64) -> Option<Self> {
        let header = Self::claimed(bytes)?;
        (u32_at(bytes, 36) == checksum(uid, offset, &bytes[..36])).then_some(header)
    }

    /// Decodes a frame header without verifying its checksum.
    pub(crate) fn claimed(bytes: &[u8; FRAME_HEADER_LEN]) -> Option<Self> {
        let header = Self {
            kind: Kind::of(bytes)?,
            len: u32_at(bytes, 4),
            lsn: u64_at(bytes, 8),
            watermark: u64_at(bytes, 16),
            body: u32_at(bytes, 24),
            count: u32_at(bytes, 28),
            body_crc: u32_at(bytes, 32),
        };
        let sane = header.len.is_multiple_of(STEP)
            && header.lsn < POSITION_MAX
            && header.watermark <= header.lsn
            && u64::from(header.len) >= FRAME_HEADER_LEN as u64 + u64::from(header.body);
        sane.then_some(header)
    }

    /// Whether `rest`, the bytes after the head, match the body's checksum.
    pub(crate) fn verifies(&self, rest: &[u8], uid: u64, offset: u64) -> bool {
        let body = rest.get(..self.body as usize).unwrap_or_default();
        let shape = match self.kind {
            Kind::Group => {
                let mut records = Records::new(self.lsn, body);
                let mut count = 0_u32;
                let all_valid = records.by_ref().all(|record| {
                    count += 1;
                    record.is_readable()
                });
                all_valid && count == self.count && records.is_at_end()
            }
            Kind::Link => body.len() == LINK_BODY_LEN && self.count == 0,
            Kind::Table => self.count == 0,
            Kind::Seal | Kind::Close => body.is_empty() && self.count == 0,
        };
        shape && checksum(uid, offset, rest) == self.body_crc
    }

    pub(crate) fn end(&self) -> u64 {
        self.lsn + u64::from(self.len)
    }
}

impl Kind {
    /// Reads the kind from the first bytes of a frame.
    pub(crate) fn of(bytes: &[u8]) -> Option<Self> {
        let [b'N', b'W', b'F', kind, ..] = bytes else {
            return None;
        };
        [
            Self::Group,
            Self::Table,
            Self::Seal,
            Self::Link,
            Self::Close,
        ]
        .into_iter()
        .find(|known| *known as u8 == *kind)
    }
}

impl FrameBuf {
    /// An empty frame at `lsn`, built in `bytes`.
    pub(crate) fn new(kind: Kind, lsn: u64, mut bytes: Vec<u8>) -> Self {
        bytes.clear();
        bytes.resize(FRAME_HEADER_LEN, 0);
        Self {
            kind,
            lsn,
            count: 0,
            bytes,
            len_min: 0,
            finished: false,
        }
    }

    /// A frame of `kind` with this body.
    pub(crate) fn with_body(kind: Kind, lsn: u64, body: &[u8], count: u32) -> Self {
        let mut frame = Self::new(kind, lsn, Vec::new());
        frame.bytes.extend_from_slice(body);
        frame.count = count;
        frame
    }

    /// A copy for a bridge, with the same position and length. Links and closes become seals.
    pub(crate) fn copy_of(header: &FrameHeader, body: &[u8]) -> Self {
        let mut copy = match header.kind {
            Kind::Group | Kind::Table => {
                Self::with_body(header.kind, header.lsn, body, header.count)
            }
            Kind::Seal | Kind::Link | Kind::Close => Self::new(Kind::Seal, header.lsn, Vec::new()),
        };
        copy.pad_to(u64::from(header.len));
        copy
    }

    /// The frame that names the successor.
    pub(crate) fn link(lsn: u64, to: SegmentName) -> Self {
        let mut body = [0; LINK_BODY_LEN];
        body[..8].copy_from_slice(&to.number.to_le_bytes());
        body[8..].copy_from_slice(&to.uid.to_le_bytes());
        Self::with_body(Kind::Link, lsn, &body, 0)
    }

    /// Adds a record; its checksum is filled in by [`finish`](Self::finish).
    pub(crate) fn push(&mut self, record: &Outgoing<'_>) {
        record.put(&mut self.bytes);
        self.count += 1;
    }

    /// Bytes so far, without padding.
    pub(crate) fn len(&self) -> u64 {
        self.bytes.len() as u64
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.bytes.len() == FRAME_HEADER_LEN
    }

    /// Pads the finished frame to at least `len` bytes, so that a copy is as long as its original.
    pub(crate) const fn pad_to(&mut self, len: u64) {
        self.len_min = len;
    }

    /// The minimum length of the finished frame in bytes.
    pub(crate) fn unpadded_len(&self) -> u64 {
        self.len().max(self.len_min)
    }

    /// Pads the frame to `align`, and fills in the header and the checksums for `uid` and `offset`.
    /// Does nothing if the frame is already finished.
    pub(crate) fn finish(&mut self, uid: u64, offset: u64, watermark: u64, align: u32) {
        if core::mem::replace(&mut self.finished, true) {
            return;
        }
        let body = self.bytes.len() - FRAME_HEADER_LEN;
        if self.kind == Kind::Group {
            record::finish(&mut self.bytes[FRAME_HEADER_LEN..], uid, self.lsn);
        }
        let end = aligned(offset + self.unpadded_len(), align);
        let len = u32::try_from(end - offset).expect("the batch limit is below 4 GiB");
        self.bytes.resize(len as usize, 0);
        let body_crc = checksum(uid, offset, &self.bytes[FRAME_HEADER_LEN..]);
        let head = &mut self.bytes[..FRAME_HEADER_LEN];
        head[0..3].copy_from_slice(&FRAME_MAGIC);
        head[3] = self.kind as u8;
        head[4..8].copy_from_slice(&len.to_le_bytes());
        head[8..16].copy_from_slice(&self.lsn.to_le_bytes());
        head[16..24].copy_from_slice(&watermark.to_le_bytes());
        head[24..28].copy_from_slice(&u32::try_from(body).unwrap_or(u32::MAX).to_le_bytes());
        head[28..32].copy_from_slice(&self.count.to_le_bytes());
        head[32..36].copy_from_slice(&body_crc.to_le_bytes());
        let crc = checksum(uid, offset, &head[..36]);
        head[36..40].copy_from_slice(&crc.to_le_bytes());
    }

    /// The records so far.
    pub(crate) fn records(&self) -> Records<'_> {
        let body = match self.kind {
            Kind::Group => &self.bytes[FRAME_HEADER_LEN..],
            _ => &[],
        };
        Records::new(self.lsn, body)
    }

    /// The finished frame.
    pub(crate) fn bytes(&self) -> &[u8] {
        debug_assert!(self.finished);
        &self.bytes
    }

    /// Gives the buffer back for the next frame.
    pub(crate) fn into_bytes(self) -> Vec<u8> {
        self.bytes
    }
}

/// The successor that a link frame's body names.
pub(crate) fn link_target(body: &[u8]) -> SegmentName {
    SegmentName {
        number: u64_at(body, 0),
        uid: u64_at(body, 8),
    }
}

/// CRC-32 of `bytes` at `offset` of the file `uid`.
pub(crate) fn checksum(uid: u64, offset: u64, bytes: &[u8]) -> u32 {
    let mut salt = [0; 16];
    salt[..8].copy_from_slice(&uid.to_le_bytes());
    salt[8..].copy_from_slice(&offset.to_le_bytes());
    let mut hasher = Hasher::new();
    hasher.update(&salt);
    hasher.update(bytes);
    hasher.finalize()
}

/// The offset of a header's copy: the first unit that holds no byte of the header.
pub(crate) fn copy_at(unit: u32) -> u32 {
    u32::try_from(aligned(HEADER_LEN as u64, unit.max(STEP))).expect("a unit is below 4 GiB")
}

/// `at`, or the next multiple of `align` above it.
pub(crate) fn aligned(at: u64, align: u32) -> u64 {
    at.next_multiple_of(u64::from(align))
}

fn u16_at(bytes: &[u8], at: usize) -> u16 {
    u16::from_le_bytes(array_at(bytes, at))
}

pub(crate) fn u32_at(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes(array_at(bytes, at))
}

pub(crate) fn u64_at(bytes: &[u8], at: usize) -> u64 {
    u64::from_le_bytes(array_at(bytes, at))
}

/// Callers have checked the length.
fn array_at<const N: usize>(bytes: &[u8], at: usize) -> [u8; N] {
    let mut out = [0; N];
    out.copy_from_slice(&bytes[at..at + N]);
    out
}

pub(crate) const HEADER_LEN: usize = 96;
pub(crate) const FRAME_HEADER_LEN: usize = 40;
pub(crate) const RECORD_HEADER_LEN: usize = 8;
pub(crate) const LINK_BODY_LEN: usize = 16;
/// Frames start at multiples of this, whatever their alignment.
pub(crate) const STEP: u32 = 8;
pub(crate) const VERSION: u16 = 2;
/// Positions stay below this, so that adding lengths to them cannot overflow.
const POSITION_MAX: u64 = 1 << 62;
const HEADER_MAGIC: [u8; 4] = *b"NWAL";
const FRAME_MAGIC: [u8; 3] = *b"NWF";
const FLAG_BRIDGE: u16 = 1;
const FLAG_RECYCLED: u16 = 2;

const _: () = assert!(HEADER_LEN.is_multiple_of(STEP as usize));
const _: () = assert!(FRAME_HEADER_LEN.is_multiple_of(STEP as usize));

#[cfg(test)]
mod tests;
