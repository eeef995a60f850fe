//! Spills a flushed memtable that snapshots still read to a table that only those snapshots use.
//!
//! **Invariant: the table has every version of the memtable, and takes its place in the order of
//! sources.** A flush keeps only the newest versions, so its tables do not serve these snapshots.
//! No manifest names a spilled table: it is deleted with its last reader, or as an orphan by the
//! next open. Only memtables beyond [`HELD_MEMTABLES_MAX`] are spilled, so short snapshots cost no
//! I/O.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use nori_env::ObjectId;
use nori_skiplist::Position;
use nori_sstable::{RangeTombstones, TableBuilder};

use crate::Error;
use crate::jobs::Scheduler;
use crate::memory::memtable::{Memtable, RANGES_MAX};

/// A spill under way.
pub(crate) struct Spill {
    memtable: Arc<Memtable>,
    next: Option<Position>,
    number: u64,
    builder: Option<TableBuilder>,
}

impl Spill {
    /// The spill of the oldest memtable, if snapshots hold too many.
    pub(crate) fn due(scheduler: &Scheduler) -> Option<Self> {
        let views: Vec<_> = scheduler
            .current
            .pins
            .held()
            .iter()
            .map(|pin| pin.view())
            .collect();
        let mut held = scheduler.current.pins.flushed();
        held.retain(|memtable| {
            let mut all = views.iter().flat_map(|view| view.memtables());
            all.any(|other| Arc::ptr_eq(other, memtable))
        });
        let bytes: u64 = held.iter().map(|memtable| memtable.bytes()).sum();
        if bytes
            <= scheduler
                .context
                .options
                .memtable_bytes
                .saturating_mul(HELD_MEMTABLES_MAX)
        {
            return None;
        }
        // A table stores each range tombstone in each fragment, which takes n² space for a large
        // batch of them.
        held.retain(|memtable| memtable.ranges().len() <= 2 * RANGES_MAX.get());
        let is_oldest =
            |memtable: &Arc<Memtable>| views.iter().any(|view| view.ends_with(memtable));
        let memtable = held.into_iter().find(is_oldest)?;
        Some(Self {
            next: memtable.list().first(),
            memtable,
            number: scheduler.tree.next_table_number(),
            builder: None,
        })
    }

    /// Writes about `budget` bytes; true when the snapshots read the table.
    pub(crate) fn step(&mut self, scheduler: &Scheduler, budget: u64) -> Result<bool, Error> {
        let mut builder = match self.builder.take() {
            Some(builder) => builder,
            None => scheduler.tree.build_table(self.number, None)?,
        };
        let mut spent = 0;
        while let Some(at) = self.next {
            if spent >= budget {
                self.builder = Some(builder);
                return Ok(false);
            }
            let (key, value) = (self.memtable.key(at), self.memtable.value(at));
            builder.add(&key, value)?;
            spent += (key.user.len() + value.len()) as u64;
            self.next = self.memtable.list().next(at);
        }
        for tombstone in RangeTombstones::new(self.memtable.ranges().all()).iter() {
            builder.add_range_tombstone(&tombstone)?;
        }
        let table = scheduler
            .tree
            .open_table(self.number, &builder.finish()?, Vec::new())?;
        table.retire();
        for pin in scheduler.current.pins.held() {
            let view = pin.view();
            if view.ends_with(&self.memtable) {
                pin.replace(view.with_spilled(&table));
            }
        }
        Ok(true)
    }

    pub(crate) fn outputs(&self) -> Vec<ObjectId> {
        [ObjectId::table(self.number)].into()
    }
}

impl fmt::Debug for Spill {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Spill")
            .field("number", &self.number)
            .finish_non_exhaustive()
    }
}

/// The limit on flushed memtables that snapshots hold, as a multiple of
/// [`memtable_bytes`](crate::Options::memtable_bytes).
const HELD_MEMTABLES_MAX: u64 = 2;
