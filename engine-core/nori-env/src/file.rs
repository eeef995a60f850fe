//! An object in a file of a WebAssembly host.
//!
//! **Invariant: after a failed sync, nothing is appended or synced through the object again.** The
//! host's cache may have dropped the bytes, and the next sync would succeed without them.

use alloc::vec;
use core::fmt::Debug;

use crate::sync::Mutex;
use crate::{BlockObject, IoError, IoErrorKind, IoOp, ObjectId, ObjectKind};

/// A file that is read and written at positions.
pub trait HostFile: Debug + Send + Sync {
    fn size(&self) -> Result<u64, FileError>;
    fn read_exact(&self, dst: &mut [u8], at: u64) -> Result<(), FileError>;
    fn write_all(&self, bytes: &[u8], at: u64) -> Result<(), FileError>;
    fn truncate(&self, size: u64) -> Result<(), FileError>;
    /// Makes the bytes and the file's name durable. `earlier` syncs have gone before.
    fn sync(&self, earlier: u64) -> Result<(), FileError>;
    /// How many zeros to write after a log that ends at `end`, and has had `syncs` syncs.
    fn zeros_after(&self, end: u64, syncs: u64) -> usize;
    /// Fails if another instance has taken the store over.
    fn check_owner(&self) -> Result<(), FileError> {
        Ok(())
    }
}

/// The failure of a [`HostFile`].
#[derive(Debug, Clone, Copy)]
pub struct FileError {
    pub kind: IoErrorKind,
    /// The system's `errno`, if the host reports it.
    pub os_error: Option<i32>,
}

/// Keeps the contract of a [`BlockObject`] in a [`HostFile`].
#[derive(Debug)]
pub struct FileObject<F> {
    id: ObjectId,
    file: F,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Where the last append ended.
    end: u64,
    /// The file has zeros from `end` up to here.
    zeros_end: u64,
    syncs: u64,
    is_poisoned: bool,
}

impl FileError {
    /// The error that `with_kind` makes, with the system's number if there is one.
    pub fn into_io(self, with_kind: impl FnOnce(IoErrorKind) -> IoError) -> IoError {
        let error = with_kind(self.kind);
        match self.os_error {
            Some(number) => error.with_os_error(number),
            None => error,
        }
    }
}

impl From<IoErrorKind> for FileError {
    fn from(kind: IoErrorKind) -> Self {
        Self {
            kind,
            os_error: None,
        }
    }
}

impl<F: HostFile> FileObject<F> {
    /// An object whose appends continue at `end`, in a file that has zeros from there to `zeros_end`.
    pub fn new(id: ObjectId, file: F, end: u64, zeros_end: u64) -> Self {
        let state = Mutex::new(State {
            end,
            zeros_end,
            ..State::default()
        });
        Self { id, file, state }
    }

    fn failed(&self, op: IoOp, offset: u64) -> impl Fn(FileError) -> IoError {
        move |why| why.into_io(|kind| self.id.error(kind, op, offset))
    }

    /// Writes zeros after the end of a log, once the earlier ones are used up. A sync that also has to
    /// store a new length takes twice as long. Recovery treats the zeros like bytes left by a crash.
    fn write_zeros_ahead(&self, state: &mut State) {
        if self.id.kind == ObjectKind::Log && state.end > state.zeros_end {
            let zeros = vec![0; self.file.zeros_after(state.end, state.syncs)];
            if !zeros.is_empty() {
                // If this fails, syncs only take longer.
                let _slower = self.file.write_all(&zeros, state.end);
                state.zeros_end = state.end + zeros.len() as u64;
            }
        }
    }
}

impl<F: HostFile> BlockObject for FileObject<F> {
    fn id(&self) -> ObjectId {
        self.id
    }

    fn len(&self) -> Result<u64, IoError> {
        self.file.size().map_err(self.failed(IoOp::Len, 0))
    }

    fn append(&self, at: u64, bufs: &[&[u8]]) -> Result<(), IoError> {
        let (mut state, failed) = (self.state.lock(), self.failed(IoOp::Append, at));
        if state.is_poisoned {
            return Err(failed(IoErrorKind::SyncFailed.into()));
        }
        assert!(at >= state.end, "an append never goes back");
        // Appends to the log skip the check. Unsynced bytes are not acknowledged, and no newer
        // instance writes to the same segment.
        if self.id.kind != ObjectKind::Log {
            self.file.check_owner().map_err(&failed)?;
        }
        let joined;
        let bytes = if let [one] = bufs {
            *one
        } else {
            // The append then needs only one call to the host.
            joined = bufs.concat();
            &joined
        };
        let written = self.file.write_all(bytes, at);
        match written {
            Ok(()) => state.end = at + bytes.len() as u64,
            Err(why) if why.kind == IoErrorKind::NoSpace => {
                // No part of the append may count. If this fails too, the bytes are a torn tail.
                let _torn = self.file.truncate(state.end);
                state.zeros_end = 0;
            }
            Err(_) => {}
        }
        written.map_err(failed)
    }

    fn sync(&self) -> Result<(), IoError> {
        let (mut state, failed) = (self.state.lock(), self.failed(IoOp::Sync, 0));
        let kind = IoErrorKind::SyncFailed;
        if state.is_poisoned {
            return Err(failed(kind.into()));
        }
        self.write_zeros_ahead(&mut state);
        let synced = self.file.sync(state.syncs);
        state.syncs += 1;
        state.is_poisoned = synced.is_err();
        synced.map_err(|why| failed(FileError { kind, ..why }))?;
        self.file.check_owner().map_err(failed)
    }

    fn read_at(&self, offset: u64, dst: &mut [u8]) -> Result<(), IoError> {
        let end = offset.checked_add(dst.len() as u64);
        let read = match end.map(i64::try_from) {
            Some(Ok(_)) => self.file.read_exact(dst, offset),
            _ => Err(IoErrorKind::ShortRead.into()),
        };
        read.map_err(self.failed(IoOp::Read, offset))
    }
}
