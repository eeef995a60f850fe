//! Counts the allocations of a thread, and the bytes of heap that it holds.
#![expect(
    unsafe_code,
    reason = "an allocator is unsafe by its nature; this one only counts"
)]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

thread_local! {
    static LIVE: Cell<i64> = const { Cell::new(0) };
        static CALLS: Cell<u64> = const { Cell::new(0) };
    /// The most bytes that were held since [`peak`] began.
    static PEAK: Cell<i64> = const { Cell::new(0) };
}

struct Counting;

#[global_allocator]
static COUNTING: Counting = Counting;

/// Bytes that this thread has allocated, less those that it has freed.
pub(crate) fn live() -> i64 {
    LIVE.get()
}

/// The number of allocations that this thread has made.
pub(crate) fn calls() -> u64 {
    CALLS.get()
}

/// Runs `work`; returns the most bytes that this thread held meanwhile in addition.
pub(crate) fn peak(work: impl FnOnce()) -> i64 {
    let before = live();
    PEAK.set(before);
    work();
    PEAK.get() - before
}

fn count(bytes: i64) {
    // A thread that is ending can no longer count what it frees.
    let live = LIVE.try_with(|live| {
        live.set(live.get() + bytes);
        live.get()
    });
    if let Ok(live) = live {
        let _ended = PEAK.try_with(|peak| peak.set(peak.get().max(live)));
    }
}

fn bytes(layout: Layout) -> i64 {
    i64::try_from(layout.size()).unwrap_or(i64::MAX)
}

// SAFETY: every call goes to the system's allocator as it came.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(bytes(layout));
        let _ended = CALLS.try_with(|calls| calls.set(calls.get() + 1));
        // SAFETY: the caller's promises are passed on.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        count(-bytes(layout));
        // SAFETY: the caller's promises are passed on.
        unsafe { System.dealloc(pointer, layout) }
    }
}
