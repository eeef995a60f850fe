//! Checks a whole value file.
//!
//! **Invariant: every byte is covered by a check**: each value against the index, the index against
//! the footer, the footer against the parent. The blocks must be contiguous.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::IntoIter;

use norikv_types::Threshold;

use super::{ValueFile, ValueInfo};
use crate::frame::{self, BlockKind};
use crate::{Error, error};

/// Verifies a value file incrementally, for background scrubbing.
#[derive(Debug)]
pub struct ValueFileVerifier {
    file: Arc<ValueFile>,
    /// The values that are left to check, once the index is read.
    left: Option<IntoIter<ValueInfo>>,
}

impl ValueFileVerifier {
    pub(super) const fn new(file: Arc<ValueFile>) -> Self {
        Self { file, left: None }
    }

    /// Verifies about `budget` bytes of values, and at least one value unless `budget` is 0.
    /// Returns `true` once the whole file has been verified.
    ///
    /// # Errors
    /// Returns [`Error::Corrupt`] for the first corruption found, or [`Error::Io`]. Verification
    /// does not advance past the error.
    pub fn step(&mut self, budget: u64) -> Result<bool, Error> {
        let left = match &mut self.left {
            Some(left) => left,
            None => self.left.insert(self.file.index()?.into_iter()),
        };
        let file = &self.file;
        let mut spent = 0;
        while spent < budget {
            let values = left.as_slice();
            // Take as many values as fit into one read.
            let bytes = values.iter().scan(0, |sum, value| {
                *sum += u64::from(value.stored_bytes);
                Some(*sum)
            });
            let wanted = (budget - spent).min(READ_BYTES.get());
            let fits = bytes.take_while(|bytes| *bytes <= wanted);
            let count = fits.count().max(1);
            let batch = values.get(..count).unwrap_or(values);
            let (Some(first), Some(last)) = (batch.first(), batch.last()) else {
                return Ok(true);
            };
            let end = last.offset + u64::from(last.stored_bytes);
            let mut bytes = vec![0; usize::try_from(end - first.offset).unwrap_or(usize::MAX)];
            let read = file.object.read_at(first.offset, &mut bytes);
            read.map_err(|failed| error::from_read(failed, file.object_id(), first.offset))?;
            let mut rest = &*bytes;
            for value in batch {
                let (framed, tail) = rest
                    .split_at_checked(value.stored_bytes as usize)
                    .unwrap_or((rest, &[]));
                rest = tail;
                frame::open_copied(file.meta.uid, value.handle(), BlockKind::Value, framed)
                    .map_err(|what| file.corrupt(value.offset, what))?;
            }
            spent += end - first.offset;
            for _ in 0..count {
                left.next();
            }
        }
        Ok(left.as_slice().is_empty())
    }
}

const READ_BYTES: Threshold<u64> = Threshold::new("table_value_verify_bytes", 256 << 10);
