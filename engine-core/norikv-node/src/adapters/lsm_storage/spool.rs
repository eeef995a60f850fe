//! The chunks of an incoming snapshot, on disk.
//!
//! **Invariant: a snapshot takes about as much space as its tables, also while it is installed.**
//! Chunks are compressed as tables are. Each file is about as large as a table at most, and is
//! deleted as soon as it has been read.

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::{format, vec};
use core::fmt;

use bytes::Bytes;
use nori_env::{BlockObject, BlockStore, Entropy, ObjectId, ObjectKind};
use norikv_types::Threshold;

use super::chunk::{self, ChunkItems};
use super::errors::from_io;
use crate::{PortError, PortErrorKind};

/// A queue of chunks. Dropping it deletes its files; after a crash the next start does.
#[derive(Debug)]
pub(super) struct Spool {
    store: Arc<dyn BlockStore>,
    /// A file of this size takes no further chunk.
    file_bytes: u64,
    files: VecDeque<File>,
    chunk_count: usize,
    /// The rest of the chunk that was read last.
    items: Option<ChunkItems>,
}

#[derive(Debug)]
struct File {
    object: Arc<dyn BlockObject>,
    /// The stored and the original length of each unread chunk.
    chunks: VecDeque<(usize, usize)>,
    read_bytes: u64,
    written_bytes: u64,
}

impl Spool {
    /// An empty spool for a store whose tables have `table_bytes`.
    pub(super) fn new(store: Arc<dyn BlockStore>, table_bytes: u64) -> Self {
        Self {
            store,
            file_bytes: table_bytes.max(FILE_BYTES_MIN),
            files: VecDeque::new(),
            chunk_count: 0,
            items: None,
        }
    }

    /// How many chunks were pushed.
    pub(super) const fn chunk_count(&self) -> usize {
        self.chunk_count
    }

    pub(super) fn push(&mut self, chunk: &[u8], entropy: &dyn Entropy) -> Result<(), PortError> {
        let has_room = |file: &File| {
            file.chunks.len() < FILE_CHUNKS_MAX.get() && file.written_bytes < self.file_bytes
        };
        let file = match self.files.back_mut() {
            Some(file) if has_room(file) => file,
            _ => {
                let id = ObjectId {
                    kind: ObjectKind::Incoming,
                    number: entropy.draw(),
                };
                self.files.push_back_mut(File {
                    object: self.store.create(id, None).map_err(from_io)?,
                    chunks: VecDeque::new(),
                    read_bytes: 0,
                    written_bytes: 0,
                })
            }
        };
        let stored = lz4_flex::block::compress(chunk);
        file.object
            .append(file.written_bytes, &[&stored])
            .map_err(from_io)?;
        file.written_bytes += stored.len() as u64;
        file.chunks.push_back((stored.len(), chunk.len()));
        self.chunk_count += 1;
        Ok(())
    }

    /// Takes the next key and value.
    pub(super) fn pop_item(&mut self) -> Result<Option<(Bytes, Bytes)>, PortError> {
        while let Some(file) = self.files.front_mut() {
            if let Some(items) = &mut self.items
                && let Some(item) = items.next().map_err(|error| file.corrupt(error))?
            {
                return Ok(Some(item));
            }
            self.items = file.pop_chunk()?;
            if self.items.is_none() {
                self.delete_first_file();
            }
        }
        Ok(None)
    }

    fn delete_first_file(&mut self) {
        if let Some(file) = self.files.pop_front() {
            // A file that cannot be deleted now is deleted at the next start.
            let _ = self.store.delete(file.object.id());
        }
    }
}

impl Drop for Spool {
    fn drop(&mut self) {
        while !self.files.is_empty() {
            self.delete_first_file();
        }
    }
}

impl File {
    fn pop_chunk(&mut self) -> Result<Option<ChunkItems>, PortError> {
        let Some((stored_bytes, chunk_bytes)) = self.chunks.pop_front() else {
            return Ok(None);
        };
        let mut stored = vec![0; stored_bytes];
        self.object
            .read_at(self.read_bytes, &mut stored)
            .map_err(from_io)?;
        let bytes = lz4_flex::block::decompress(&stored, chunk_bytes)
            .map_err(|error| self.corrupt(error))?;
        let (_, items) = chunk::read(&bytes.into()).map_err(|error| self.corrupt(error))?;
        self.read_bytes += stored_bytes as u64;
        Ok(Some(items))
    }

    /// A chunk was damaged after it was stored.
    fn corrupt(&self, error: impl fmt::Display) -> PortError {
        let detail = format!("{} at byte {}: {error}", self.object.id(), self.read_bytes);
        PortError::new(PortErrorKind::Corrupt, detail)
    }
}

/// Chunks of the default size make files of 8 MiB.
const FILE_CHUNKS_MAX: Threshold<usize> = Threshold::new("node_spool_chunks", 32);
/// Smaller files would save little space, and each costs a creation and a deletion.
const FILE_BYTES_MIN: u64 = 256 << 10;
