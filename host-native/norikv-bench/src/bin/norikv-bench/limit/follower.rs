//! The follower process of the minimal replicated log that the benchmark uses as an upper bound. It
//! has nothing else to do, so it syncs on its only thread.

use std::io;

use anyhow::{Context, Result};
use bytes::BytesMut;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::frame;

/// Makes all batches that have arrived durable with one call of `sync`, then sends the number of
/// batches so far to `acks`. Returns when the stream ends.
pub(super) async fn follow(
    mut batches: impl AsyncRead + Unpin,
    mut acks: impl AsyncWrite + Unpin,
    mut sync: impl FnMut(&[u8]) -> io::Result<()>,
) -> Result<()> {
    let (mut buffer, mut unsynced, mut count) = (BytesMut::new(), Vec::new(), 0);
    loop {
        buffer.reserve(READ_BYTES);
        if batches.read_buf(&mut buffer).await? == 0 {
            return Ok(());
        }
        while let Some(batch) = frame::take(&mut buffer)? {
            unsynced.extend_from_slice(&batch);
            count += 1;
        }
        if !unsynced.is_empty() {
            sync(&unsynced).context("syncing the log")?;
            unsynced.clear();
            acks.write_u64_le(count).await?;
        }
    }
}

const READ_BYTES: usize = 1 << 20;

#[cfg(test)]
mod tests;
