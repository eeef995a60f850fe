//! The views that snapshots hold.
//!
//! **Invariant: a snapshot reads the same through every view that its pin holds in turn.** A view
//! keeps its memtables alive after their flush. So snapshots hold it through a pin, and a
//! [spill](crate::jobs::spill) can replace a memtable in it by a table.

use alloc::sync::{Arc, Weak};
use alloc::vec::Vec;

use nori_env::sync::{Mutex, RwLock};
use nori_sstable::SeqNo;
use norikv_types::WallMs;

use crate::base::store_id::StoreId;
use crate::memory::memtable::Memtable;
use crate::read::snapshot::Snapshot;
use crate::read::view::View;

/// The view of some snapshots.
#[derive(Debug)]
pub(crate) struct Pin(RwLock<Arc<View>>);

/// Tracks the views and flushed memtables that readers hold.
#[derive(Debug, Default)]
pub(crate) struct Pins {
    /// Each pin with the lowest seqno of its snapshots.
    pins: Mutex<Vec<(Weak<Pin>, SeqNo)>>,
    /// Memtables that are in tables, the oldest first.
    flushed: Mutex<Vec<Weak<Memtable>>>,
}

impl Pin {
    /// Creates a pin that is not registered with the store, so its view is never replaced.
    pub(crate) fn new(view: Arc<View>) -> Arc<Self> {
        Arc::new(Self(RwLock::new(view)))
    }

    pub(crate) fn view(&self) -> Arc<View> {
        Arc::clone(&self.0.read())
    }

    pub(crate) fn replace(&self, view: View) {
        // Freeing a memtable is slow, so drop the old view after the lock is released.
        let _old = core::mem::replace(&mut *self.0.write(), Arc::new(view));
    }
}

impl Pins {
    /// A pin on `view` for a snapshot at `seqno`. Snapshots in a row share one.
    pub(crate) fn pin(&self, view: Arc<View>, seqno: SeqNo) -> Arc<Pin> {
        let mut pins = self.pins.lock();
        while pins.pop_if(|(pin, _)| pin.strong_count() == 0).is_some() {}
        if let Some((last, lowest)) = pins.last_mut()
            && let Some(last) = last.upgrade()
            && Arc::ptr_eq(&last.0.read(), &view)
        {
            *lowest = seqno.min(*lowest);
            return last;
        }
        let pin = Pin::new(view);
        pins.push((Arc::downgrade(&pin), seqno));
        pin
    }

    /// The oldest snapshot of each pin that is held now.
    pub(crate) fn oldest_snapshots(&self, store: StoreId) -> Vec<Snapshot> {
        let snapshot = |(pin, seqno): &(Weak<Pin>, SeqNo)| {
            Some(Snapshot {
                store,
                pin: pin.upgrade()?,
                seqno: *seqno,
                own: SeqNo(0),
                now: WallMs(0),
            })
        };
        self.pins.lock().iter().filter_map(snapshot).collect()
    }

    /// The pins that snapshots hold now.
    pub(crate) fn held(&self) -> Vec<Arc<Pin>> {
        let pins = self.pins.lock();
        pins.iter().filter_map(|(pin, _)| pin.upgrade()).collect()
    }

    /// Notes that the store itself no longer needs `memtable`.
    pub(crate) fn note_flushed(&self, memtable: &Arc<Memtable>) {
        self.pins.lock().retain(|(pin, _)| pin.strong_count() > 0);
        let mut flushed = self.flushed.lock();
        flushed.retain(|memtable| memtable.strong_count() > 0);
        flushed.push(Arc::downgrade(memtable));
    }

    /// The flushed memtables that snapshots, cursors or large values hold, the oldest first.
    pub(crate) fn flushed(&self) -> Vec<Arc<Memtable>> {
        let flushed = self.flushed.lock();
        flushed.iter().filter_map(Weak::upgrade).collect()
    }
}
