//! The atomics that the list uses: native ones, or loom's in the loom tests.

use core::fmt;

#[cfg(not(all(loom, test)))]
pub(crate) use core::sync::atomic::{AtomicPtr, AtomicU32, AtomicUsize};
#[cfg(all(loom, test))]
pub(crate) use loom::sync::atomic::{AtomicPtr, AtomicU32, AtomicUsize};
// For counters that no synchronisation depends on. thumbv7em has no native 64-bit atomics.
pub(crate) use portable_atomic::{AtomicU64, Ordering};

/// A value that is written once, before it is shared. loom checks that every read happens after the
/// write.
pub(crate) struct Written<T>(
    #[cfg(not(all(loom, test)))] T,
    #[cfg(all(loom, test))] loom::cell::UnsafeCell<T>,
);

#[cfg(not(all(loom, test)))]
impl<T> Written<T> {
    pub(crate) const fn new(value: T) -> Self {
        Self(value)
    }

    #[inline]
    pub(crate) const fn get(&self) -> &T {
        &self.0
    }
}

#[cfg(all(loom, test))]
impl<T> Written<T> {
    pub(crate) fn new(value: T) -> Self {
        let cell = loom::cell::UnsafeCell::new(value);
        // Register a write with loom, which checks that all reads happen after it.
        cell.with_mut(|_| ());
        Self(cell)
    }

    #[expect(unsafe_code, reason = "loom hands out a pointer")]
    pub(crate) fn get(&self) -> &T {
        // SAFETY: the value is written only once, before it is shared. loom has just checked this.
        self.0.with(|value| unsafe { &*value })
    }
}

impl<T> fmt::Debug for Written<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Written")
    }
}
