//! An arena: memory is allocated in pieces and freed all at once.
//!
//! **Invariant: until the arena is dropped, a piece never moves and belongs only to the caller that
//! requested it.** Pieces are cut from chunks sequentially. No chunk is moved, reused or freed
//! while the arena is alive.
#![expect(unsafe_code, reason = "chunks are raw memory")]

use alloc::alloc::{alloc, dealloc, handle_alloc_error};
use alloc::vec::Vec;
use core::alloc::Layout;
use core::ptr::NonNull;

/// A bump allocator.
#[derive(Debug, Default)]
pub(crate) struct Arena {
    chunks: Vec<Chunk>,
    /// The start and length of the unused part of the current chunk.
    free: Option<(NonNull<u8>, usize)>,
    /// Length of the current chunk, from which pieces are cut.
    chunk_bytes: usize,
}

#[derive(Debug)]
struct Chunk {
    start: NonNull<u8>,
    layout: Layout,
}

// SAFETY: an arena owns its chunks as a `Vec<u8>` owns its buffer; nothing in it is tied to a
// thread.
unsafe impl Send for Arena {}

impl Arena {
    /// Allocates an uninitialised piece for `layout`. It is valid until the arena is dropped.
    ///
    /// # Panics
    /// When `layout` is empty or its alignment exceeds [`ALIGN`].
    pub(crate) fn piece(&mut self, layout: Layout) -> NonNull<u8> {
        assert!(layout.size() > 0 && layout.align() <= ALIGN);
        let layout = layout.pad_to_align();
        if let Some(piece) = self.cut(layout) {
            return piece;
        }
        if layout.size() > CHUNK_BYTES_MAX / 8 {
            // A large piece gets its own chunk, so the rest of the current chunk stays in use.
            return self.chunk(layout.size());
        }
        let grown = (self.chunk_bytes * 2).clamp(CHUNK_BYTES_MIN, CHUNK_BYTES_MAX);
        self.chunk_bytes = grown.max(layout.size());
        let start = self.chunk(self.chunk_bytes);
        self.free = Some((start, self.chunk_bytes));
        self.cut(layout).expect("a new chunk has room")
    }

    /// Cuts a piece from the current chunk. Returns `None` if the piece does not fit.
    fn cut(&mut self, layout: Layout) -> Option<NonNull<u8>> {
        let (free, left) = self.free?;
        let skipped = free.align_offset(layout.align());
        let taken = skipped.checked_add(layout.size())?;
        let rest = left.checked_sub(taken)?;
        // SAFETY: `left` bytes remain between `free` and the end of the chunk, and `taken <= left`.
        // So both pointers are within the chunk; the second may point to its end.
        let (piece, free) = unsafe { (free.add(skipped), free.add(taken)) };
        self.free = Some((free, rest));
        Some(piece)
    }

    /// A new chunk of at least `bytes`.
    fn chunk(&mut self, bytes: usize) -> NonNull<u8> {
        let layout = Layout::from_size_align(bytes, ALIGN).expect("a chunk fits in memory");
        self.chunks.reserve(1);
        // SAFETY: `bytes` is the size of a piece or of a chunk, and neither can be 0.
        let Some(start) = NonNull::new(unsafe { alloc(layout) }) else {
            handle_alloc_error(layout);
        };
        self.chunks.push(Chunk { start, layout });
        start
    }
}

impl Drop for Arena {
    fn drop(&mut self) {
        for chunk in &self.chunks {
            // SAFETY: allocated by `chunk` with this layout, and freed nowhere else.
            unsafe { dealloc(chunk.start.as_ptr(), chunk.layout) };
        }
    }
}

/// The largest alignment of a piece.
pub(crate) const ALIGN: usize = 16;
const CHUNK_BYTES_MIN: usize = 1 << 10;
const CHUNK_BYTES_MAX: usize = 1 << 20;

#[cfg(test)]
mod tests;
