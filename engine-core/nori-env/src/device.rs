//! A raw device: numbered blocks of one size.
//!
//! **Invariant: blocks written before a successful `flush` survive any later crash.** After a
//! crash, each block written since the last flush may be old, new or torn.

use core::fmt;

use crate::{Geometry, IoError};

mod mem;

pub use self::mem::MemDevice;

/// Numbered blocks of [`Geometry::unit`] bytes. A device belongs to one
/// [`ExtentStore`](crate::ExtentStore), which prevents concurrent reads and writes of one block.
pub trait BlockDevice: Send + Sync + fmt::Debug {
    /// How the blocks behave: `unit` is their size. With `psow` a torn block is a mixture of its
    /// old and new bytes; without it, the block may hold any bytes.
    fn geometry(&self) -> Geometry;

    /// How many blocks there are. Never changes.
    fn blocks(&self) -> u64;

    /// Fills `dst`, a whole number of blocks, from block `lba` on.
    ///
    /// # Errors
    /// `ShortRead` beyond the last block; `Media` if the device cannot read them. `dst` is
    /// unspecified then.
    fn read(&self, lba: u64, dst: &mut [u8]) -> Result<(), IoError>;

    /// Writes `src`, a whole number of blocks, from block `lba` on.
    ///
    /// # Errors
    /// Any error of the host. Each block of the range is then old, new or torn.
    fn write(&self, lba: u64, src: &[u8]) -> Result<(), IoError>;

    /// Makes every block written before the call durable.
    ///
    /// # Errors
    /// `SyncFailed`: blocks written since the last good flush may be lost, even if a later flush
    /// succeeds.
    fn flush(&self) -> Result<(), IoError>;

    /// A hint that the content of `blocks` blocks from `lba` is not needed any more. They may read
    /// as any bytes until they are written.
    fn discard(&self, _lba: u64, _blocks: u64) {}
}
