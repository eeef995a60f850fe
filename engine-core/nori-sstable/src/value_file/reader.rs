//! Reads the values of one file roughly in file order.
//!
//! **Invariant: every returned value was verified against its pointer, wherever its bytes came
//! from.** When an uncached value is located shortly after the previous one, the reader reads ahead
//! in growing ranges. A scan in key order reads the values of one flush in file order, with gaps.

use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::Threshold;

use super::{ValueFile, ValuePointer};
use crate::{Error, IterOptions, error};

/// A reader for a value file, which reads ahead when values are requested roughly in file order.
#[derive(Debug)]
pub struct ValueReader {
    file: Arc<ValueFile>,
    options: IterOptions,
    /// A range that was read at once, from `start` on.
    start: u64,
    bytes: Vec<u8>,
    /// Bytes to read the next time.
    next_bytes: u32,
    /// Where the last value that was not cached ends.
    end: Option<u64>,
}

impl ValueReader {
    pub(super) fn new(file: Arc<ValueFile>, options: IterOptions) -> Self {
        Self {
            file,
            options,
            start: 0,
            bytes: Vec::new(),
            next_bytes: READ_AHEAD_FIRST.get(),
            end: None,
        }
    }

    /// Returns the file that this reader reads.
    #[must_use]
    pub fn file(&self) -> &Arc<ValueFile> {
        &self.file
    }

    /// Returns the value that `pointer` refers to.
    ///
    /// # Errors
    /// The same as [`ValueFile::read`].
    pub fn read(&mut self, pointer: &ValuePointer) -> Result<Bytes, Error> {
        let handle = self.file.check(pointer)?;
        if let Some(value) = self.file.cached(pointer) {
            return Ok(value);
        }
        let end = handle.offset + u64::from(handle.length);
        let follows = self.end.is_some_and(|last| {
            last <= handle.offset && handle.offset - last < u64::from(self.options.read_ahead_bytes)
        });
        self.end = Some(end);
        if self.held(pointer).is_none() {
            let rest = self.file.meta().data_bytes - handle.offset;
            let wanted = u64::from(self.next_bytes.max(handle.length)).min(rest);
            if !follows || handle.length >= self.options.read_ahead_bytes {
                self.next_bytes = READ_AHEAD_FIRST.get();
                return self.file.read(pointer, self.options.fill_cache);
            }
            self.next_bytes = (self.next_bytes * 2).min(self.options.read_ahead_bytes);
            self.bytes.clear();
            self.bytes.resize(usize::try_from(wanted).unwrap_or(0), 0);
            self.start = handle.offset;
            let read = self.file.object.read_at(self.start, &mut self.bytes);
            if let Err(failed) = read {
                self.bytes.clear();
                // An error elsewhere in the range does not matter: read the value alone.
                return match error::from_read(failed, self.file.object_id(), handle.offset) {
                    Error::Corrupt { .. } => self.file.read(pointer, self.options.fill_cache),
                    error => Err(error),
                };
            }
        }
        let framed = self.held(pointer).unwrap_or(&[]);
        self.file.admit(pointer, framed, self.options.fill_cache)
    }

    /// The block of the value, if it lies in the range that was read ahead.
    fn held(&self, pointer: &ValuePointer) -> Option<&[u8]> {
        let from = usize::try_from(pointer.offset.checked_sub(self.start)?).ok()?;
        let to = from.checked_add(pointer.length as usize)?;
        self.bytes.get(from..to)
    }
}

const READ_AHEAD_FIRST: Threshold<u32> = Threshold::new("table_value_read_ahead_bytes", 16 << 10);
