//! The bytes of one object, and which of them a crash may lose.
//!
//! **Invariant: `content` holds the bytes that a reader sees. Undoing `unsynced` in reverse order
//! yields the bytes that are certainly durable.**
//!
//! A *life* of an object begins when it is created or recycled.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;

use nori_env::sync::Mutex;
use xxhash_rust::xxh3::xxh3_64_with_seed;

pub(super) type InodeRef = Arc<Mutex<Inode>>;

#[derive(Debug, Clone)]
pub(super) struct Inode {
    /// The readable bytes. Bytes between the end of this vector and `extent` read as zero.
    pub(super) content: Vec<u8>,
    /// Readable length.
    pub(super) extent: u64,
    /// Length that survives a crash.
    pub(super) durable_extent: u64,
    /// End of the last append of this life.
    pub(super) end: u64,
    /// End of the data written in this life. After a crash it can be less than `end` if the object
    /// has reserved space.
    pub(super) written: u64,
    /// Incremented when the object is recycled.
    pub(super) life: u64,
    /// Number of names that refer to this inode.
    pub(super) links: u32,
    pub(super) poisoned: bool,
    pub(super) unsynced: Vec<Unsynced>,
    /// Sectors that the device cannot read.
    pub(super) bad: Vec<Range<u64>>,
    /// A hash of all appends. A crash recomputes it from the content.
    pub(super) digest: u64,
}

/// A range that was written since the last sync.
#[derive(Debug, Clone)]
pub(super) struct Unsynced {
    pub(super) range: Range<u64>,
    pub(super) old: Old,
}

/// The previous content of a range.
#[derive(Debug, Clone)]
pub(super) enum Old {
    Zero,
    Bytes(Vec<u8>),
}

impl Inode {
    pub(super) const fn new(reserve: Option<u64>) -> Self {
        Self {
            content: Vec::new(),
            extent: match reserve {
                Some(size) => size,
                None => 0,
            },
            durable_extent: 0,
            end: 0,
            written: 0,
            life: 0,
            links: 0,
            poisoned: false,
            unsynced: Vec::new(),
            bad: Vec::new(),
            digest: 0,
        }
    }

    /// Starts a new life after the object was recycled. The old bytes remain as stale data.
    pub(super) const fn begin_life(&mut self) {
        self.life += 1;
        self.end = 0;
        self.written = 0;
    }

    /// The number of bytes by which an append of `len` bytes at `at` grows the object.
    pub(super) const fn growth(&self, at: u64, len: u64) -> u64 {
        (at + len).saturating_sub(self.extent)
    }

    /// Appends without syncing. `shared_unit` is the unit size if the write may also damage earlier
    /// bytes in its first unit.
    pub(super) fn append(&mut self, at: u64, bufs: &[&[u8]], shared_unit: Option<u32>) {
        let len: u64 = bufs.iter().map(|buf| buf.len() as u64).sum();
        let start = shared_unit.map_or(at, |unit| at / u64::from(unit) * u64::from(unit));
        self.remember(start..at + len);
        let (from, to) = (index(at), index(at + len));
        if self.content.len() < from {
            self.content.resize(from, 0);
        }
        let mut place = from;
        for buf in bufs {
            let overlap = buf.len().min(self.content.len() - place);
            self.content[place..place + overlap].copy_from_slice(&buf[..overlap]);
            self.content.extend_from_slice(&buf[overlap..]);
            place += buf.len();
            self.digest = xxh3_64_with_seed(buf, self.digest);
        }
        debug_assert_eq!(place, to);
        self.remap(&(at..at + len));
        self.digest ^= at;
        self.move_end(at + len);
    }

    /// Records an append that was never written.
    pub(super) fn skip(&mut self, at: u64, len: u64) {
        self.digest = xxh3_64_with_seed(&at.to_le_bytes(), self.digest);
        self.move_end(at + len);
    }

    /// Applies a misdirected write, which must end within the object. The change is durable: it
    /// also overwrites the old bytes that a crash would restore.
    pub(super) fn overwrite(&mut self, at: u64, bytes: &[u8]) {
        let to = at + bytes.len() as u64;
        debug_assert!(to <= self.extent);
        if self.content.len() < index(to) {
            self.content.resize(index(to), 0);
        }
        self.content[index(at)..index(to)].copy_from_slice(bytes);
        for piece in &mut self.unsynced {
            let (from, end) = (at.max(piece.range.start), to.min(piece.range.end));
            if from >= end {
                continue;
            }
            let len = piece.range.end - piece.range.start;
            let part = index(from - piece.range.start)..index(end - piece.range.start);
            let part_of_bytes = &bytes[index(from - at)..index(end - at)];
            piece.old.bytes(len)[part].copy_from_slice(part_of_bytes);
        }
        self.digest = xxh3_64_with_seed(bytes, self.digest) ^ at;
    }

    pub(super) fn sync(&mut self) {
        self.unsynced.clear();
        self.durable_extent = self.extent;
    }

    /// Undoes the unsynced bytes from `offset` on, and makes the result durable.
    pub(super) fn keep_before(&mut self, offset: u64) {
        for Unsynced { range, old } in self.unsynced.iter_mut().rev() {
            let from = offset.max(range.start);
            let to = range.end.min(self.content.len() as u64);
            if from < to {
                let old = &old.bytes(range.end - range.start)[index(from - range.start)..];
                self.content[index(from)..index(to)].copy_from_slice(&old[..index(to - from)]);
            }
        }
        self.digest = xxh3_64_with_seed(&self.content, 0);
        self.sync();
    }

    pub(super) fn read(&self, offset: u64, dst: &mut [u8]) {
        let from = index(offset).min(self.content.len());
        let have = (self.content.len() - from).min(dst.len());
        dst[..have].copy_from_slice(&self.content[from..from + have]);
        dst[have..].fill(0);
    }

    pub(super) fn is_bad(&self, range: &Range<u64>) -> bool {
        self.bad
            .iter()
            .any(|bad| bad.start < range.end && range.start < bad.end)
    }

    /// Repairs every bad sector that a write touches. The whole sector is repaired, because devices
    /// write only whole sectors. A later read of the sector therefore returns the acknowledged
    /// bytes.
    fn remap(&mut self, written: &Range<u64>) {
        (self.bad).retain(|bad| bad.end <= written.start || written.end <= bad.start);
    }

    pub(super) fn flip_bit(&mut self, bit: u64) -> bool {
        let Some(byte) = self.content.get_mut(index(bit / 8)) else {
            return false;
        };
        *byte ^= 1 << (bit % 8);
        true
    }

    fn move_end(&mut self, end: u64) {
        self.end = end;
        self.written = end;
        self.extent = self.extent.max(end);
    }

    /// Saves the current content of `range`. A range that directly follows the last saved range is
    /// merged with it.
    fn remember(&mut self, range: Range<u64>) {
        let fresh = index(range.start) >= self.content.len();
        match self.unsynced.last_mut() {
            Some(Unsynced {
                range: last,
                old: Old::Zero,
            }) if fresh && last.end == range.start => last.end = range.end,
            Some(Unsynced {
                range: last,
                old: Old::Bytes(bytes),
            }) if !fresh && last.end == range.start => {
                last.end = range.end;
                copy_padded(&self.content, range, bytes);
            }
            _ => {
                let old = if fresh {
                    Old::Zero
                } else {
                    let mut bytes = Vec::new();
                    copy_padded(&self.content, range.clone(), &mut bytes);
                    Old::Bytes(bytes)
                };
                self.unsynced.push(Unsynced { range, old });
            }
        }
    }
}

impl Old {
    /// Returns the bytes, first expanding `Zero` to `len` zero bytes.
    fn bytes(&mut self, len: u64) -> &mut Vec<u8> {
        if matches!(self, Self::Zero) {
            *self = Self::Bytes(vec![0; index(len)]);
        }
        match self {
            Self::Bytes(bytes) => bytes,
            Self::Zero => unreachable!("they were just spelt out"),
        }
    }
}

fn copy_padded(content: &[u8], range: Range<u64>, into: &mut Vec<u8>) {
    let (from, to) = (index(range.start), index(range.end));
    let have = to.min(content.len());
    into.extend_from_slice(&content[from..have]);
    into.resize(into.len() + (to - have), 0);
}

pub(super) fn index(offset: u64) -> usize {
    usize::try_from(offset).expect("an object in memory fits in memory")
}
