//! An object that is stored as one file in a directory.
//!
//! **Invariant: after a failed sync, nothing is appended or synced through this object again.** The
//! host's cache may have dropped the bytes, and the next sync would succeed without them.

use alloc::sync::Arc;

use nori_env::sync::{AtomicBool, AtomicU64, Ordering};
use nori_env::{BlockObject, IoError, IoErrorKind, IoOp, ObjectId, ObjectKind};

use super::claim::Claim;
use super::file::{kind_of, read_exact, write_all, zeros_after};
use crate::bindings::wasi::filesystem::types::Descriptor;

#[derive(Debug)]
pub(super) struct Object {
    claim: Arc<Claim>,
    id: ObjectId,
    file: Descriptor,
    /// Where the last append ended.
    end: AtomicU64,
    /// The position up to which a log is filled with zeros.
    ready: AtomicU64,
    is_poisoned: AtomicBool,
}

impl Object {
    pub(super) fn new(
        claim: Arc<Claim>,
        id: ObjectId,
        file: Descriptor,
        end: u64,
        ready: u64,
    ) -> Self {
        Self {
            claim,
            id,
            file,
            end: AtomicU64::new(end),
            ready: AtomicU64::new(ready),
            is_poisoned: AtomicBool::new(false),
        }
    }

    /// Preallocates space by writing zeros after the end of a log when the earlier zeros are used
    /// up. Most appends then neither extend the file nor allocate blocks. A sync that also has to
    /// store such metadata takes twice as long. Recovery treats the zeros like bytes left by a
    /// crash.
    fn make_ready(&self, end: u64) {
        if end > self.ready.load(Ordering::Relaxed) {
            let zeros = zeros_after(end);
            // If this fails, syncs only take longer.
            if write_all(&self.file, &zeros, end).is_ok() {
                self.ready
                    .store(end + zeros.len() as u64, Ordering::Relaxed);
            }
        }
    }

    fn check_usable(&self, op: IoOp, offset: u64) -> Result<(), IoError> {
        if self.is_poisoned.load(Ordering::Relaxed) {
            Err(self.id.error(IoErrorKind::SyncFailed, op, offset))
        } else {
            Ok(())
        }
    }
}

impl BlockObject for Object {
    fn id(&self) -> ObjectId {
        self.id
    }

    fn len(&self) -> Result<u64, IoError> {
        let stat = self.file.stat();
        let stat = stat.map_err(|error| self.id.error(kind_of(error), IoOp::Len, 0))?;
        Ok(stat.size)
    }

    fn append(&self, at: u64, bufs: &[&[u8]]) -> Result<(), IoError> {
        self.check_usable(IoOp::Append, at)?;
        let before = self.end.load(Ordering::Relaxed);
        assert!(at >= before, "an append never goes back");
        let failed = |kind| self.id.error(kind, IoOp::Append, at);
        // Appends to the log skip the ownership check. Unsynced bytes are not acknowledged, and no
        // newer instance writes to the same segment.
        if self.id.kind != ObjectKind::Log {
            self.claim.check().map_err(failed)?;
        }
        let joined;
        let bytes = match bufs {
            [one] => *one,
            // Join the buffers, so that the append needs only one call to the host.
            more => {
                joined = more.concat();
                &joined
            }
        };
        if let Err(kind) = write_all(&self.file, bytes, at) {
            if kind == IoErrorKind::NoSpace {
                // The append is undone by restoring the length of the file. If that fails too, the
                // bytes after the end are unspecified, as after any other failure.
                let _cut = self.file.set_size(before);
            }
            return Err(failed(kind));
        }
        let end = at + bytes.len() as u64;
        self.end.store(end, Ordering::Relaxed);
        // A segment that is written by a single append needs no zeros.
        if self.id.kind == ObjectKind::Log && before > 0 {
            self.make_ready(end);
        }
        Ok(())
    }

    fn sync(&self) -> Result<(), IoError> {
        self.check_usable(IoOp::Sync, 0)?;
        let synced = self.file.sync_data();
        let synced = synced.and_then(|()| self.claim.sync_names());
        if synced.is_err() {
            self.is_poisoned.store(true, Ordering::Relaxed);
            return Err(self.id.error(IoErrorKind::SyncFailed, IoOp::Sync, 0));
        }
        let kept = self.claim.check();
        kept.map_err(|kind| self.id.error(kind, IoOp::Sync, 0))
    }

    fn read_at(&self, offset: u64, dst: &mut [u8]) -> Result<(), IoError> {
        let end = offset.checked_add(dst.len() as u64);
        let failed = |kind| self.id.error(kind, IoOp::Read, offset);
        if end.is_some_and(|end| i64::try_from(end).is_ok()) {
            read_exact(&self.file, dst, offset).map_err(failed)
        } else {
            Err(failed(IoErrorKind::ShortRead))
        }
    }
}
