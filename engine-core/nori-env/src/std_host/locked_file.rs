//! An exclusive lock on a file.
//!
//! **Invariant: the lock ends when the process that took it drops it.** Closing the file is not
//! enough. A child process shares the lock through its copy of the descriptor until it calls `exec`.

use core::ops::Deref;
use std::fs::File;
use std::{io, process};

use super::os;

#[derive(Debug)]
pub(super) struct LockedFile {
    file: File,
    process: u32,
}

impl LockedFile {
    /// Locks `file`; `None` if it is locked already.
    pub(super) fn try_new(file: File) -> io::Result<Option<Self>> {
        let process = process::id();
        Ok(os::try_lock(&file)?.then(|| Self { file, process }))
    }
}

impl Deref for LockedFile {
    type Target = File;

    fn deref(&self) -> &File {
        &self.file
    }
}

impl Drop for LockedFile {
    fn drop(&mut self) {
        // A forked child must not end its parent's lock.
        if self.process == process::id() {
            // If this fails, the lock ends with the last descriptor.
            drop(self.file.unlock());
        }
    }
}

#[cfg(test)]
mod tests;
