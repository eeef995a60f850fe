//! The log file of the benchmark's minimal replicated log. It is overwritten as a ring, like a
//! recycled WAL segment.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

/// A preallocated file and the position of the next write.
#[derive(Debug)]
pub(super) struct Log {
    file: File,
    offset: u64,
}

impl Log {
    /// Creates the file and fills it with zeros. With only `fallocate`, each sync would also commit
    /// the file system's journal.
    pub(super) fn create(path: &Path) -> io::Result<Self> {
        let mut file = File::create_new(path)?;
        // Small writes keep the page cache's folios small, and a sync walks whole folios.
        for _ in 0..FILE_BYTES / PAGE.len() as u64 {
            file.write_all(&PAGE)?;
        }
        file.sync_all()?;
        Ok(Self { file, offset: 0 })
    }

    /// Writes `bytes` and returns once they are durable.
    pub(super) fn append_synced(&mut self, bytes: &[u8]) -> io::Result<()> {
        if self.offset + bytes.len() as u64 > FILE_BYTES {
            self.offset = 0;
        }
        self.file.write_all_at(bytes, self.offset)?;
        self.offset += bytes.len() as u64;
        self.file.sync_data()
    }
}

const FILE_BYTES: u64 = 16 << 20;
const PAGE: [u8; 4096] = [0; 4096];
