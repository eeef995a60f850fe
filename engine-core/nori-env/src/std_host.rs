//! What Unix offers: files, clocks, entropy, threads.
//!
//! **Invariant: only this folder and `nori-lsm`'s pool need an operating system**; the rest of the
//! engine is the same without one.

mod dir_object;
mod dir_store;
mod file_device;
mod open_files;
mod os;
mod system;
mod worker_pool;

pub use dir_store::DirStore;
pub use file_device::FileDevice;
pub use system::{OsEntropy, SystemClock};
pub use worker_pool::WorkerPool;

use std::fs::File;
use std::io;

use crate::{IoError, IoErrorKind, IoOp, ObjectId};

/// The failure of `op` on the store as a whole, with the system's error number.
fn store_error(error: &io::Error, op: IoOp) -> IoError {
    in_words_of(error, IoError::store(kind_of(error), op))
}

/// The failure of `op` on the object `id`, with the system's error number.
fn object_error(error: &io::Error, id: ObjectId, op: IoOp, offset: u64) -> IoError {
    in_words_of(error, id.error(kind_of(error), op, offset))
}

/// `failure` with the error number of `error`.
fn in_words_of(error: &io::Error, failure: IoError) -> IoError {
    match error.raw_os_error() {
        Some(code) => failure.with_os_error(code),
        None => failure,
    }
}

/// The kind of failure that an operating system's error stands for.
fn kind_of(error: &io::Error) -> IoErrorKind {
    use rustix::io::Errno;
    match error.raw_os_error().map(Errno::from_raw_os_error) {
        Some(Errno::NOSPC | Errno::DQUOT | Errno::FBIG) => IoErrorKind::NoSpace,
        Some(Errno::IO) => IoErrorKind::Media,
        Some(Errno::INTR) => IoErrorKind::Interrupted,
        Some(Errno::NOENT) => IoErrorKind::NotFound,
        Some(Errno::EXIST) => IoErrorKind::Exists,
        _ if error.kind() == io::ErrorKind::NotFound => IoErrorKind::NotFound,
        _ if error.kind() == io::ErrorKind::UnexpectedEof => IoErrorKind::ShortRead,
        _ => IoErrorKind::Other,
    }
}

/// Reserves `bytes` for a file, if the file system can.
#[cfg(not(any(
    target_os = "dragonfly",
    target_os = "netbsd",
    target_os = "openbsd",
    target_os = "redox"
)))]
fn set_aside(file: &File, bytes: u64) -> io::Result<()> {
    use rustix::fs::{FallocateFlags, fallocate};
    match fallocate(file, FallocateFlags::empty(), 0, bytes.max(1)) {
        Ok(()) | Err(rustix::io::Errno::OPNOTSUPP) => Ok(()),
        Err(errno) => Err(errno.into()),
    }
}

/// These systems have no call that reserves space.
#[cfg(any(
    target_os = "dragonfly",
    target_os = "netbsd",
    target_os = "openbsd",
    target_os = "redox"
))]
fn set_aside(_file: &File, _bytes: u64) -> io::Result<()> {
    Ok(())
}
