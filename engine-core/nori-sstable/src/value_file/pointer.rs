//! What a table stores for a value that is in a value file.
//!
//! **Invariant: a pointer holds the checksum of its value**, just as an index entry holds the
//! checksum of its block.

use alloc::vec::Vec;

use norikv_types::varint;

use crate::handle::BlockHandle;

/// The location of a value in a value file.
///
/// The encoding is the uid (`u64`), the offset (varint), the length (varint) and the checksum
/// (`u32`), in that order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ValuePointer {
    /// The uid of the value file. It does not depend on the object's name, which may differ in a
    /// backup.
    pub uid: u64,
    /// The value's offset in the file.
    pub offset: u64,
    /// The stored size of the value in bytes, including its header.
    pub length: u32,
    /// The value's checksum.
    pub checksum: u32,
}

impl ValuePointer {
    /// The maximum size of an encoded pointer in bytes.
    pub const BYTES_MAX: usize = 8 + 10 + 5 + 4;

    pub(crate) const fn new(uid: u64, handle: BlockHandle) -> Self {
        Self {
            uid,
            offset: handle.offset,
            length: handle.length,
            checksum: handle.checksum,
        }
    }

    pub(crate) const fn handle(self) -> BlockHandle {
        BlockHandle {
            offset: self.offset,
            length: self.length,
            checksum: self.checksum,
        }
    }

    /// Appends the encoded pointer to `out`.
    pub fn encode_into(self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.uid.to_le_bytes());
        varint::put(out, self.offset);
        varint::put(out, u64::from(self.length));
        out.extend_from_slice(&self.checksum.to_le_bytes());
    }

    /// Decodes a pointer. Returns `None` unless `bytes` is exactly one encoded pointer.
    #[must_use]
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (uid, handle) = bytes.split_first_chunk()?;
        let handle = BlockHandle::read(handle)?;
        Some(Self::new(u64::from_le_bytes(*uid), handle))
    }
}
