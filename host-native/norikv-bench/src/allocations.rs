//! Counts heap allocations, in programs that use [`CountingAllocator`].
//!
//! **Invariant: nothing is counted outside of [`counted`],** so other measurements pay only one
//! relaxed load for each allocation.
#![expect(
    unsafe_code,
    reason = "an allocator is an unsafe trait; this one forwards every call"
)]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering::Relaxed};

use serde::Serialize;

/// The system's allocator, with counters. A program must declare it as its global allocator.
#[derive(Debug)]
pub struct CountingAllocator;

/// Heap allocations of all threads during a call of [`counted`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Allocations {
    /// Allocations; a reallocation counts as one.
    pub count: u64,
    /// Change of the allocated bytes; negative if more were freed.
    pub bytes: i64,
}

static COUNTING: AtomicBool = AtomicBool::new(false);
static COUNT: AtomicU64 = AtomicU64::new(0);
static BYTES: AtomicI64 = AtomicI64::new(0);

thread_local! {
    static IS_EXEMPT: Cell<bool> = const { Cell::new(false) };
}

/// Leaves this thread's allocations out of all later counts.
pub fn exempt_this_thread() {
    IS_EXEMPT.set(true);
}

/// Calls `work` and counts its allocations. The counts are zero if the program has another global
/// allocator. Only one call may run at a time.
pub fn counted<T>(work: impl FnOnce() -> T) -> (T, Allocations) {
    let before = Allocations::so_far();
    COUNTING.store(true, Relaxed);
    let result = work();
    COUNTING.store(false, Relaxed);
    let after = Allocations::so_far();
    let taken = Allocations {
        count: after.count - before.count,
        bytes: after.bytes - before.bytes,
    };
    (result, taken)
}

/// Calls `work` within [`counted`] without counting its allocations.
pub(crate) fn uncounted<T>(work: impl FnOnce() -> T) -> T {
    let was = COUNTING.swap(false, Relaxed);
    let result = work();
    COUNTING.store(was, Relaxed);
    result
}

impl Allocations {
    fn so_far() -> Self {
        Self {
            count: COUNT.load(Relaxed),
            bytes: BYTES.load(Relaxed),
        }
    }
}

fn note(count: u64, bytes: i64) {
    if COUNTING.load(Relaxed) && !IS_EXEMPT.get() {
        COUNT.fetch_add(count, Relaxed);
        BYTES.fetch_add(bytes, Relaxed);
    }
}

fn signed(size: usize) -> i64 {
    i64::try_from(size).unwrap_or(i64::MAX)
}

// SAFETY: every call is forwarded to `System` with unchanged arguments; counting touches atomics
// only.
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        note(1, signed(layout.size()));
        // SAFETY: the caller upholds the contract for `layout`.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        note(0, -signed(layout.size()));
        // SAFETY: `System` allocated the block, since every allocation is forwarded to it.
        unsafe { System.dealloc(pointer, layout) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        note(1, signed(layout.size()));
        // SAFETY: as in `alloc`.
        unsafe { System.alloc_zeroed(layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        note(1, signed(size) - signed(layout.size()));
        // SAFETY: as in `dealloc`; the caller upholds the contract for `size`.
        unsafe { System.realloc(pointer, layout, size) }
    }
}
