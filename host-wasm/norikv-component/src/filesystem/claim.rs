//! Decides which instance owns the directory, and fences older instances.
//!
//! **Invariant: the newest instance owns the directory, and finds everything that older instances
//! acknowledged.** WASI has no file locks, and a lock file would remain after an instance is
//! killed. So an instance writes a random number into the file `owner` before it reads anything
//! else.
//!
//! An older instance checks this file after each sync, before it reports success. If the file still
//! holds the older instance's number, the newer instance has not begun to read. The older instance
//! also checks the file before it changes anything that a newer instance reads. Only a change that
//! is already in progress cannot be stopped.

use nori_env::sync::{AtomicBool, Ordering};
use nori_env::{Entropy, IoError, IoErrorKind, IoOp};

use super::Host;
use super::file::{READ_WRITE, kind_of, read_exact, write_all};
use crate::bindings::wasi::filesystem::types::{Descriptor, ErrorCode, OpenFlags, PathFlags};

/// A directory that this instance owns until another instance takes it.
#[derive(Debug)]
pub(crate) struct Claim {
    pub(super) root: Descriptor,
    record: Descriptor,
    number: u64,
    is_lost: AtomicBool,
    /// Whether files were created, linked or deleted since the directory was synced.
    is_changed: AtomicBool,
}

impl Claim {
    /// Takes over the directory `root` from any other instance.
    pub(crate) fn new(root: Descriptor) -> Result<Self, IoError> {
        let number = Host.draw();
        let record = root.open_at(PathFlags::empty(), NAME, OpenFlags::CREATE, READ_WRITE);
        let record = record.map_err(kind_of).and_then(|record| {
            write_all(&record, &number.to_le_bytes(), 0)?;
            Ok(record)
        });
        Ok(Self {
            root,
            record: record.map_err(|kind| IoError::store(kind, IoOp::Acquire))?,
            number,
            is_lost: AtomicBool::new(false),
            // An earlier instance may have left changes that are not synced.
            is_changed: AtomicBool::new(true),
        })
    }

    /// Must be called before a file is created, linked or deleted.
    pub(super) fn change_names(&self) -> Result<(), IoErrorKind> {
        self.is_changed.store(true, Ordering::Relaxed);
        self.check()
    }

    /// Makes all earlier creations, links and deletions of files durable.
    pub(super) fn sync_names(&self) -> Result<(), ErrorCode> {
        if self.is_changed.load(Ordering::Relaxed) {
            self.root.sync()?;
            self.is_changed.store(false, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Checks that this instance still owns the directory.
    ///
    /// # Errors
    /// `Fenced` when another instance owns the directory. Every later check then fails too.
    pub(super) fn check(&self) -> Result<(), IoErrorKind> {
        let mut number = [0; 8];
        if !self.is_lost.load(Ordering::Relaxed) {
            read_exact(&self.record, &mut number, 0)?;
            if u64::from_le_bytes(number) == self.number {
                return Ok(());
            }
            self.is_lost.store(true, Ordering::Relaxed);
        }
        Err(IoErrorKind::Fenced)
    }
}

/// The file with the newest instance's number.
const NAME: &str = "owner";
