//! Values that identify the write that made them.

use alloc::vec;

use bytes::Bytes;
use norikv_types::Prng;

/// The number of a write. It is unique within a run, so a value that is read identifies the write
/// that stored it.
///
/// ```
/// use norikv_testkit::ValueId;
///
/// let bytes = ValueId(7).bytes(100);
/// assert_eq!(ValueId::parse(&bytes, 100), Some(ValueId(7)));
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ValueId(pub u64);

impl ValueId {
    /// Encodes the value as 8 to `bytes_max` bytes: the number, followed by filler. The number
    /// determines the length and the filler byte.
    #[must_use]
    pub fn bytes(self, bytes_max: u32) -> Bytes {
        let len = 8 + Prng::new(self.0).below(u64::from(bytes_max.saturating_sub(7)).max(1));
        let filler = self.0.to_le_bytes()[0];
        let mut bytes = vec![filler; usize::try_from(len).unwrap_or(8)];
        bytes[..8].copy_from_slice(&self.0.to_le_bytes());
        bytes.into()
    }

    /// Decodes a value. Returns `None` unless `bytes` is a valid encoding for the same `bytes_max`.
    #[must_use]
    pub fn parse(bytes: &[u8], bytes_max: u32) -> Option<Self> {
        let head = bytes.get(..8)?.try_into().ok()?;
        let id = Self(u64::from_le_bytes(head));
        (id.bytes(bytes_max) == bytes).then_some(id)
    }
}

#[cfg(test)]
mod tests;
