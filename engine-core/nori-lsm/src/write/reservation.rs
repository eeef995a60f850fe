//! Reservations: a transaction that keeps conflicting makes the writers of its reads wait.
//!
//! **Invariant: a write waits only for reservations that are older than its own, and only for a
//! bounded time.** So the oldest reservation wins, and a transaction that waits for a writer causes
//! no deadlock. Reservations only give progress. The [conflict check](super::conflict) alone decides
//! whether a transaction commits.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::time::Duration;

use nori_env::sync::{AtomicBool, Mutex, Ordering, Park};

use crate::write::read_set::ReadSet;

/// The reservations of a store.
#[derive(Debug, Default)]
pub(crate) struct Reservations {
    /// The oldest first.
    held: Mutex<Vec<Arc<Reserved>>>,
    /// Whether `held` has any. Most writes test only this.
    is_any_held: AtomicBool,
}

#[derive(Debug)]
struct Reserved {
    keys: Mutex<ReadSet>,
    /// The longest wait of one write.
    timeout: Duration,
    /// Woken once, when the reservation ends.
    ended: Park,
}

/// Reserves keys until it is dropped.
#[derive(Debug)]
pub(crate) struct Reservation<'a> {
    all: &'a Reservations,
    reserved: Arc<Reserved>,
}

impl Reservations {
    /// Begins a reservation without keys. A write waits for it for `timeout` at most.
    pub(crate) fn begin(&self, timeout: Duration) -> Reservation<'_> {
        let reserved = Arc::new(Reserved {
            keys: Mutex::default(),
            timeout,
            ended: Park::new(),
        });
        let mut held = self.held.lock();
        held.push(Arc::clone(&reserved));
        self.is_any_held.store(true, Ordering::Relaxed);
        Reservation {
            all: self,
            reserved,
        }
    }

    /// Waits for the reservations before `own` whose keys the caller `changes`.
    #[inline]
    pub(crate) fn wait(&self, own: Option<&Reservation<'_>>, changes: impl Fn(&ReadSet) -> bool) {
        for reserved in self.blocking(own, changes) {
            reserved
                .ended
                .wait(0, Some(reserved.timeout), &mut || false);
        }
    }

    /// Whether a write that `changes` some keys would wait.
    pub(crate) fn would_wait(&self, changes: impl Fn(&ReadSet) -> bool) -> bool {
        !self.blocking(None, changes).is_empty()
    }

    #[inline]
    fn blocking(
        &self,
        own: Option<&Reservation<'_>>,
        changes: impl Fn(&ReadSet) -> bool,
    ) -> Vec<Arc<Reserved>> {
        if !self.is_any_held.load(Ordering::Relaxed) {
            return Vec::new();
        }
        let held = self.held.lock().clone();
        held.into_iter()
            .take_while(|reserved| own.is_none_or(|own| !Arc::ptr_eq(&own.reserved, reserved)))
            .filter(|reserved| changes(&reserved.keys.lock()))
            .collect()
    }
}

impl Reservation<'_> {
    /// Reserves `keys` too.
    pub(crate) fn extend(&self, keys: ReadSet) {
        self.reserved.keys.lock().extend(keys);
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        let mut held = self.all.held.lock();
        held.retain(|reserved| !Arc::ptr_eq(reserved, &self.reserved));
        self.all
            .is_any_held
            .store(!held.is_empty(), Ordering::Relaxed);
        drop(held);
        self.reserved.ended.wake();
    }
}
