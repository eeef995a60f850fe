//! A bound on open files: idle files are closed, and opened again on demand.
//!
//! **Invariant: a file is closed only if opening its name again gives the same file, and a sync
//! has covered every write through it.** The system reports a lost write only to descriptors that
//! were open at that time.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use core::ops::Bound;
use std::fs::{File, OpenOptions};
use std::io;
use std::path::PathBuf;
use std::sync::LazyLock;

use super::os::{self, Identity};
use crate::sync::{AtomicBool, AtomicU64, AtomicUsize, Mutex, Ordering, RwLock};

/// The open files under one bound. The clock algorithm chooses which to close.
#[derive(Debug)]
pub(super) struct OpenFiles {
    /// 0: a share of the process's limit, which may change.
    max: AtomicUsize,
    clock: Mutex<Clock>,
}

#[derive(Debug, Default)]
struct Clock {
    /// By serial number.
    open: BTreeMap<u64, Arc<Slot>>,
    /// The serial number that was examined last.
    hand: u64,
}

/// The file of one handle, open or closed.
#[derive(Debug)]
pub(super) struct Slot {
    /// Unique in the process.
    pub serial: u64,
    path: PathBuf,
    writable: bool,
    /// The file's identity when [`is_named`](Self::is_named) last read it.
    identity: Mutex<Option<Identity>>,
    /// Every use holds the read lock, so the file is never closed during one.
    state: RwLock<State>,
    /// Used since the hand last passed.
    used: AtomicBool,
    /// Written since the last sync began.
    dirty: AtomicBool,
    /// Never closed again.
    pinned: AtomicBool,
}

#[derive(Debug)]
enum State {
    Open(File),
    Closed(Identity),
    /// Its handle was dropped.
    Gone,
}

/// The bound that stores share by default.
pub(super) static SHARED: LazyLock<Arc<OpenFiles>> = LazyLock::new(|| OpenFiles::new(0));

impl OpenFiles {
    pub(super) fn new(max: usize) -> Arc<Self> {
        Arc::new(Self {
            max: AtomicUsize::new(max),
            clock: Mutex::default(),
        })
    }

    pub(super) fn set_max(&self, max: usize) {
        self.max.store(max.max(1), Ordering::Relaxed);
    }

    /// Starts tracking `file`, which was opened from `path`. Closes other files if too many are
    /// open.
    pub(super) fn add(&self, path: PathBuf, writable: bool, file: File) -> Arc<Slot> {
        static SERIAL: AtomicU64 = AtomicU64::new(1);
        let slot = Arc::new(Slot {
            serial: SERIAL.fetch_add(1, Ordering::Relaxed),
            path,
            writable,
            identity: Mutex::new(None),
            state: RwLock::new(State::Open(file)),
            used: AtomicBool::new(false),
            dirty: AtomicBool::new(false),
            pinned: AtomicBool::new(false),
        });
        self.count(&slot);
        slot
    }

    /// Calls `work` with the file of `slot`, which is opened again if it was closed.
    pub(super) fn with<T>(
        &self,
        slot: &Arc<Slot>,
        work: impl FnOnce(&File) -> io::Result<T>,
    ) -> io::Result<T> {
        // Most uses only load the flag, so that threads share its cache line.
        if !slot.used.load(Ordering::Relaxed) {
            slot.used.store(true, Ordering::Relaxed);
        }
        if let State::Open(file) = &*slot.state.read() {
            return work(file);
        }
        let mut state = slot.state.write();
        self.reopen(slot, &mut state)?;
        match &*parking_lot::RwLockWriteGuard::downgrade(state) {
            State::Open(file) => work(file),
            State::Closed(_) | State::Gone => unreachable!("a live handle's file was just opened"),
        }
    }

    /// Opens the file of `slot` and keeps it open from now on, because its name is about to be
    /// removed.
    pub(super) fn pin(&self, slot: &Arc<Slot>) -> io::Result<()> {
        let mut state = slot.state.write();
        self.reopen(slot, &mut state)?;
        slot.pin();
        Ok(())
    }

    /// Closes the file of a handle that is dropped.
    pub(super) fn remove(&self, slot: &Slot) {
        *slot.state.write() = State::Gone;
        self.clock.lock().open.remove(&slot.serial);
    }

    /// Calls `open`. While the process is out of descriptors, closes files and calls it again.
    pub(super) fn retry<T>(&self, open: impl Fn() -> io::Result<T>) -> io::Result<T> {
        loop {
            match open() {
                Err(error) if os::is_out_of_files(&error) && (self.shed() || SHARED.shed()) => {}
                other => return other,
            }
        }
    }

    /// Closes half of the files; returns whether it closed any. If there was no bound, the number
    /// of remaining files becomes the bound, so that the rest of the process can open files too.
    fn shed(&self) -> bool {
        let mut clock = self.clock.lock();
        let before = clock.open.len();
        clock.close_down_to(before / 2);
        if self.max.load(Ordering::Relaxed) == usize::MAX {
            self.set_max(clock.open.len().max(FILES_MIN));
        }
        clock.open.len() < before
    }

    fn reopen(&self, slot: &Arc<Slot>, state: &mut State) -> io::Result<()> {
        let State::Closed(identity) = state else {
            return Ok(());
        };
        let mut options = OpenOptions::new();
        options.read(true).write(slot.writable);
        let file = self.retry(|| options.open(&slot.path))?;
        if Identity::of(&file)? != *identity {
            return Err(io::ErrorKind::NotFound.into());
        }
        *state = State::Open(file);
        self.count(slot);
        Ok(())
    }

    fn count(&self, slot: &Arc<Slot>) {
        let max = match self.max.load(Ordering::Relaxed) {
            0 => (os::open_files_limit() / LIMIT_DIVISOR).max(FILES_MIN),
            max => max,
        };
        let mut clock = self.clock.lock();
        clock.close_down_to(max - 1);
        clock.open.insert(slot.serial, Arc::clone(slot));
    }
}

impl Clock {
    /// Closes files until `count` are left, or no other may be closed.
    fn close_down_to(&mut self, count: usize) {
        // The first sweep of the clock hand may only clear the `used` flags.
        for _ in 0..2 * self.open.len() {
            if self.open.len() <= count {
                return;
            }
            let ahead = (Bound::Excluded(self.hand), Bound::Unbounded);
            let Some((serial, slot)) = self.open.range(ahead).chain(&self.open).next() else {
                return;
            };
            self.hand = *serial;
            if !slot.used.swap(false, Ordering::Relaxed) && slot.close() {
                self.open.remove(&self.hand);
            }
        }
    }
}

impl Slot {
    /// Keeps the file open from now on. Call it while the file is in use.
    pub(super) fn pin(&self) {
        self.pinned.store(true, Ordering::Release);
    }

    /// Call it while the file is in use: with `true` after a write, with `false` before a sync.
    pub(super) fn set_dirty(&self, dirty: bool) {
        self.dirty.store(dirty, Ordering::SeqCst);
    }

    /// Whether the slot's path still leads to its open `file`. Every sync checks this, so it takes
    /// one system call while nothing has changed.
    pub(super) fn is_named(&self, file: &File) -> io::Result<bool> {
        let is_at_path = |identity: &Identity| identity.is_at(&self.path);
        let mut known = self.identity.lock();
        // A mismatch is no proof yet: some file systems renumber a file while it is open.
        Ok(known.as_ref().is_some_and(is_at_path) || is_at_path(known.insert(Identity::of(file)?)))
    }

    /// Closes the file if that is safe; returns whether it did. Never waits for the lock.
    fn close(&self) -> bool {
        let Some(mut state) = self.state.try_write() else {
            return false;
        };
        let State::Open(file) = &*state else {
            return false;
        };
        if self.pinned.load(Ordering::Acquire) || self.dirty.load(Ordering::SeqCst) {
            return false;
        }
        match Identity::of(file) {
            Ok(identity) if identity.is_at(&self.path) => *state = State::Closed(identity),
            // Another store or program has removed its name.
            _ => return false,
        }
        true
    }
}

/// The shared bound is the process's limit divided by this. Sockets need descriptors too.
const LIMIT_DIVISOR: usize = 4;
/// The lowest bound that is derived from the process's limit.
const FILES_MIN: usize = 8;

#[cfg(test)]
mod tests;
