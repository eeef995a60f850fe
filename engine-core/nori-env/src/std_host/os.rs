//! The calls that differ between operating systems. Each module has the same functions.
//!
//! Syncs are those of the standard library: `fdatasync` and `fsync` on Linux, `F_FULLFSYNC` on
//! macOS, `FlushFileBuffers` on Windows. Each also flushes the cache of the drive.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub(super) use unix::*;
#[cfg(windows)]
pub(super) use windows::*;
