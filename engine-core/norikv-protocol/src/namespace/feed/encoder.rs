//! Encodes events for the host, and measures their memory.
//!
//! **Invariant: an event is in memory once for each form.** A watcher that reads a change again, while a slower
//! stream still refers to it, gets the same copy.

use alloc::collections::BTreeMap;
use alloc::sync::{Arc, Weak};
use core::ops::Bound::{Excluded, Unbounded};
use core::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use super::watcher::Class;
use crate::namespace::{Event, Position, Revision};

/// Encodes an event in a [`format`](super::Watch::format). Returns that form, and its size in memory.
pub type Encode<E> = fn(&Event, u8) -> (E, usize);

/// An event in the form in which the host sends it.
#[derive(Debug)]
pub struct Encoded<E> {
    /// The revision that made the change.
    pub revision: Revision,
    /// What the host has made of it.
    pub form: E,
    /// Its [`Event::bytes`].
    pub(super) bytes: u64,
    pub(super) _weight: Weight,
}

/// Bytes that count as live until this is dropped, on whichever thread.
#[derive(Debug, Default)]
pub(super) struct Weight {
    live_bytes: Arc<AtomicUsize>,
    bytes: usize,
}

#[derive(Debug)]
pub(super) struct Encoder<E> {
    encode: Encode<E>,
    known: BTreeMap<Key, Weak<Encoded<E>>>,
    /// Each [`Weight`] has a clone.
    live_bytes: Arc<AtomicUsize>,
}

/// A change, whether it has its previous version, and its format.
pub(super) type Key = (Position, bool, u8);

impl<E> Encoder<E> {
    pub(super) fn new(encode: Encode<E>) -> Self {
        Self {
            encode,
            known: BTreeMap::new(),
            live_bytes: Arc::default(),
        }
    }

    pub(super) fn encode(&mut self, event: &Event, class: &Class) -> Arc<Encoded<E>> {
        let previous = event.previous.as_ref().filter(|_| class.with_previous);
        let key = (event.position(), previous.is_some(), class.format);
        if let Some(encoded) = self.known.get(&key).and_then(Weak::upgrade) {
            return encoded;
        }
        let event = Event::new(event.sequence, event.current.clone(), previous.cloned());
        let (form, form_bytes) = (self.encode)(&event, class.format);
        let encoded = Arc::new(Encoded {
            revision: event.current.mod_revision,
            form,
            bytes: event.bytes(),
            _weight: self.weigh(form_bytes + OVERHEAD_BYTES),
        });
        self.known.insert(key, Arc::downgrade(&encoded));
        encoded
    }

    pub(super) fn forget(&mut self) {
        self.known.clear();
    }

    /// Forgets the next event after `last` if it was freed, and returns its key.
    pub(super) fn prune_after(&mut self, last: Option<Key>) -> Option<Key> {
        let rest = (last.map_or(Unbounded, Excluded), Unbounded);
        let (&key, encoded) = self.known.range(rest).next()?;
        if encoded.strong_count() == 0 {
            self.known.remove(&key);
        }
        Some(key)
    }

    /// Whether most of the events that it knows were freed.
    pub(super) fn needs_pruning(&self) -> bool {
        self.known.len() > 2 * Arc::strong_count(&self.live_bytes)
    }

    pub(super) fn weigh(&self, bytes: usize) -> Weight {
        self.live_bytes.fetch_add(bytes, Relaxed);
        let live_bytes = Arc::clone(&self.live_bytes);
        Weight { live_bytes, bytes }
    }

    pub(super) fn live_bytes(&self) -> usize {
        self.live_bytes.load(Relaxed)
    }
}

impl Drop for Weight {
    fn drop(&mut self) {
        self.live_bytes.fetch_sub(self.bytes, Relaxed);
    }
}

/// An [`Encoded`], its entry in `known`, and the counts of its `Arc`. `size_of` would depend on the platform.
const OVERHEAD_BYTES: usize = 128;
