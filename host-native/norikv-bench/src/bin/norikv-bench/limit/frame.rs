//! The wire format of the benchmark's minimal replicated log. A frame is a 4-byte little-endian
//! length followed by that many bytes.
//!
//! A client's frame holds an id of 8 bytes, the key and the value; the answer is the bare id. A
//! frame to a follower holds a batch.

use anyhow::{Result, ensure};
use bytes::{Buf, BufMut, BytesMut};

/// Appends one frame that holds all `parts`.
pub(crate) fn write(out: &mut BytesMut, parts: &[&[u8]]) -> Result<()> {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    out.put_u32_le(u32::try_from(length)?);
    parts.iter().for_each(|part| out.put_slice(part));
    Ok(())
}

/// Removes the first frame from `buffer` and returns its content; `None` while it is incomplete.
pub(super) fn take(buffer: &mut BytesMut) -> Result<Option<BytesMut>> {
    let Some(length) = buffer.first_chunk() else {
        return Ok(None);
    };
    let length = usize::try_from(u32::from_le_bytes(*length))?;
    ensure!(
        length <= BYTES_MAX,
        "a frame has {length} bytes; at most {BYTES_MAX} are allowed"
    );
    if buffer.len() < HEADER_BYTES + length {
        return Ok(None);
    }
    buffer.advance(HEADER_BYTES);
    Ok(Some(buffer.split_to(length)))
}

const HEADER_BYTES: usize = 4;
/// Far larger than a batch with one put per client at the maximum number of clients.
const BYTES_MAX: usize = 16 << 20;

#[cfg(test)]
mod tests;
