//! The views that snapshots hold.
//!
//! **Invariant: a snapshot reads the same through every view that its pin holds in turn.** A view
//! keeps its memtables alive after their flush. So snapshots hold it through a pin, and a
//! [spill](crate::spill) can replace a memtable in it by a table.

use alloc::sync::{Arc, Weak};
use alloc::vec::Vec;

use nori_env::sync::{Mutex, RwLock};

use crate::memtable::Memtable;
use crate::view::View;

/// The view of some snapshots.
#[derive(Debug)]
pub(crate) struct Pin(RwLock<Arc<View>>);

/// What readers hold of a store.
#[derive(Debug, Default)]
pub(crate) struct Pins {
    pins: Mutex<Vec<Weak<Pin>>>,
    /// Memtables that are in tables, the oldest first.
    flushed: Mutex<Vec<Weak<Memtable>>>,
}

impl Pin {
    /// A pin that the store does not know: its view is never replaced.
    pub(crate) fn new(view: Arc<View>) -> Arc<Self> {
        Arc::new(Self(RwLock::new(view)))
    }

    pub(crate) fn view(&self) -> Arc<View> {
        Arc::clone(&self.0.read())
    }

    pub(crate) fn replace(&self, view: View) {
        // Freeing a memtable takes long: not under the lock.
        let _old = core::mem::replace(&mut *self.0.write(), Arc::new(view));
    }
}

impl Pins {
    /// A pin on `view`. Snapshots in a row share one.
    pub(crate) fn pin(&self, view: Arc<View>) -> Arc<Pin> {
        let mut pins = self.pins.lock();
        while pins.pop_if(|pin| pin.strong_count() == 0).is_some() {}
        let last = pins.last().and_then(Weak::upgrade);
        if let Some(last) = last.filter(|last| Arc::ptr_eq(&last.0.read(), &view)) {
            return last;
        }
        let pin = Pin::new(view);
        pins.push(Arc::downgrade(&pin));
        pin
    }

    /// The pins that snapshots hold now.
    pub(crate) fn held(&self) -> Vec<Arc<Pin>> {
        alive(&mut self.pins.lock())
    }

    /// Notes that the store itself no longer needs `memtable`.
    pub(crate) fn note_flushed(&self, memtable: &Arc<Memtable>) {
        self.pins.lock().retain(|pin| pin.strong_count() > 0);
        let mut flushed = self.flushed.lock();
        flushed.retain(|memtable| memtable.strong_count() > 0);
        flushed.push(Arc::downgrade(memtable));
    }

    /// The flushed memtables that snapshots, cursors or large values hold, the oldest first.
    pub(crate) fn flushed(&self) -> Vec<Arc<Memtable>> {
        alive(&mut self.flushed.lock())
    }
}

fn alive<T>(all: &mut Vec<Weak<T>>) -> Vec<Arc<T>> {
    all.retain(|one| one.strong_count() > 0);
    all.iter().filter_map(Weak::upgrade).collect()
}
