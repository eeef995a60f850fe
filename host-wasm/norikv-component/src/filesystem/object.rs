//! The file of an object in a directory.

use alloc::sync::Arc;

use nori_env::file::{FileError, HostFile};

use super::claim::Claim;
use super::file::{kind_of, read_exact, write_all, zeros_after};
use crate::bindings::wasi::filesystem::types::Descriptor;

#[derive(Debug)]
pub(super) struct ObjectFile {
    pub(super) claim: Arc<Claim>,
    pub(super) file: Descriptor,
}

impl HostFile for ObjectFile {
    fn size(&self) -> Result<u64, FileError> {
        Ok(self.file.stat().map_err(kind_of)?.size)
    }

    fn read_exact(&self, dst: &mut [u8], at: u64) -> Result<(), FileError> {
        Ok(read_exact(&self.file, dst, at)?)
    }

    fn write_all(&self, bytes: &[u8], at: u64) -> Result<(), FileError> {
        Ok(write_all(&self.file, bytes, at)?)
    }

    fn truncate(&self, size: u64) -> Result<(), FileError> {
        Ok(self.file.set_size(size).map_err(kind_of)?)
    }

    fn sync(&self, _earlier: u64) -> Result<(), FileError> {
        let synced = self.file.sync_data().and_then(|()| self.claim.sync_names());
        Ok(synced.map_err(kind_of)?)
    }

    fn zeros_after(&self, end: u64, syncs: u64) -> usize {
        // A segment that is synced only once needs no zeros.
        if syncs == 0 { 0 } else { zeros_after(end) }
    }

    fn check_owner(&self) -> Result<(), FileError> {
        Ok(self.claim.check()?)
    }
}
