//! One file of a [`DirStore`](super::DirStore).
//!
//! **Invariant: after a failed sync nothing is appended or synced through this object again.** The
//! page cache may have dropped the bytes, and the next sync would still succeed.

use alloc::sync::Arc;
use std::fs::File;
use std::io;

use super::dir_store::{Dir, Handle};
use super::open_files::{OpenFiles, Slot};
use super::{attach_os_error, object_error, os};
use crate::sync::{AtomicBool, AtomicU64, Ordering};
use crate::{Advice, BlockObject, IoError, IoErrorKind, IoOp, ObjectId, ObjectKind};

#[derive(Debug)]
pub(super) struct DirObject {
    dir: Arc<Dir>,
    id: ObjectId,
    files: Arc<OpenFiles>,
    slot: Arc<Slot>,
    /// Where the last append ended.
    end: AtomicU64,
    /// The file has its length already; appends within it do not change it.
    reserved: bool,
    /// The directory was synced since this object was created or opened.
    entry_durable: AtomicBool,
    poisoned: AtomicBool,
}

impl DirObject {
    pub(super) fn new(
        dir: Arc<Dir>,
        id: ObjectId,
        (files, slot): Handle,
        end: u64,
        reserved: bool,
    ) -> Self {
        Self {
            dir,
            id,
            files,
            slot,
            end: AtomicU64::new(end),
            reserved,
            entry_durable: AtomicBool::new(false),
            poisoned: AtomicBool::new(false),
        }
    }

    fn with_file<T>(&self, work: impl FnOnce(&File) -> io::Result<T>) -> io::Result<T> {
        self.files.with(&self.slot, work)
    }

    fn write(&self, at: u64, bufs: &[&[u8]]) -> io::Result<u64> {
        self.with_file(|file| {
            // Logs and manifests get more appends after a sync. Those must not fail for lack of a
            // descriptor.
            if matches!(self.id.kind, ObjectKind::Log | ObjectKind::Manifest) {
                self.slot.pin();
            }
            let written = bufs.iter().try_fold(at, |to, buf| {
                os::write_all_at(file, buf, to)?;
                Ok(to + buf.len() as u64)
            });
            self.slot.set_dirty(true);
            written
        })
    }

    fn check_usable(&self, op: IoOp, offset: u64) -> Result<(), IoError> {
        if self.poisoned.load(Ordering::Acquire) {
            return Err(self.id.error(IoErrorKind::SyncFailed, op, offset));
        }
        Ok(())
    }

    fn check_owner(&self, op: IoOp, offset: u64) -> Result<(), IoError> {
        if self.dir.is_taken_over() {
            return Err(self.id.error(IoErrorKind::Gone, op, offset));
        }
        Ok(())
    }
}

impl BlockObject for DirObject {
    fn id(&self) -> ObjectId {
        self.id
    }

    fn len(&self) -> Result<u64, IoError> {
        let metadata = self.with_file(File::metadata);
        let failed = |error| object_error(&error, self.id, IoOp::Len, 0);
        Ok(metadata.map_err(failed)?.len())
    }

    fn append(&self, at: u64, bufs: &[&[u8]]) -> Result<(), IoError> {
        self.check_usable(IoOp::Append, at)?;
        let before = self.end.load(Ordering::Acquire);
        assert!(at >= before, "an append never goes back");
        // No newer writer appends to the same log segment, so its appends need no check before.
        let is_log = self.id.kind == ObjectKind::Log;
        if !is_log {
            self.check_owner(IoOp::Append, at)?;
        }
        match self.write(at, bufs) {
            Ok(end) => {
                self.end.store(end, Ordering::Release);
                // A log may acknowledge the append without a sync. Only a shared directory pays
                // for this check.
                if is_log && self.dir.is_shared() {
                    self.check_owner(IoOp::Append, at)?;
                }
                Ok(())
            }
            Err(error) => {
                let failure = object_error(&error, self.id, IoOp::Append, at);
                if failure.kind == IoErrorKind::NoSpace && !self.reserved {
                    // A failed append must have no effect, so restore the length. If that fails
                    // too, the bytes after the end are unspecified, as after any other failure.
                    drop(self.with_file(|file| file.set_len(before)));
                }
                Err(failure)
            }
        }
    }

    fn sync(&self) -> Result<(), IoError> {
        self.check_usable(IoOp::Sync, 0)?;
        if self.dir.is_gone() {
            return Err(self.id.error(IoErrorKind::Gone, IoOp::Sync, 0));
        }
        let mut is_named = true;
        let mut synced = self.with_file(|file| {
            self.slot.set_dirty(false);
            file.sync_data()?;
            is_named = self.slot.is_named(file)?;
            Ok(())
        });
        if !is_named && self.dir.notice_loss(self.id, &self.slot) {
            return Err(self.id.error(IoErrorKind::Gone, IoOp::Sync, 0));
        }
        if synced.is_ok() && !self.entry_durable.load(Ordering::Acquire) {
            synced = self.dir.sync_entries();
            self.entry_durable.store(synced.is_ok(), Ordering::Release);
        }
        synced.map_err(|error| {
            self.poisoned.store(true, Ordering::Release);
            let failure = self.id.error(IoErrorKind::SyncFailed, IoOp::Sync, 0);
            attach_os_error(&error, failure)
        })?;
        self.check_owner(IoOp::Sync, 0)
    }

    fn read_at(&self, offset: u64, dst: &mut [u8]) -> Result<(), IoError> {
        let fits =
            (offset.checked_add(dst.len() as u64)).is_some_and(|end| i64::try_from(end).is_ok());
        if !fits {
            return Err(self.id.error(IoErrorKind::ShortRead, IoOp::Read, offset));
        }
        self.with_file(|file| os::read_exact_at(file, dst, offset))
            .map_err(|error| object_error(&error, self.id, IoOp::Read, offset))
    }

    #[cfg(any(target_os = "linux", target_os = "android"))]
    fn advise(&self, advice: Advice) {
        use rustix::fs::Advice as Hint;
        let hint = match advice {
            Advice::Sequential => Hint::Sequential,
            Advice::Random => Hint::Random,
            Advice::DontNeed => Hint::DontNeed,
        };
        // This is only a hint, so a failure is ignored.
        let _taken = self.with_file(|file| Ok(rustix::fs::fadvise(file, 0, None, hint)?));
    }

    #[cfg(not(any(target_os = "linux", target_os = "android")))]
    fn advise(&self, _advice: Advice) {}
}

impl Drop for DirObject {
    fn drop(&mut self) {
        self.dir.forget(self.id, &self.slot);
        self.files.remove(&self.slot);
    }
}
