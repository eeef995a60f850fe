//! Describes an open store.
//!
//! **Invariant: looking adds no heat**, so it does not change which compactions run.

use alloc::vec::Vec;

use nori_sstable::SeqNo;

use crate::LEVEL_MAX;
use crate::base::keys;
use crate::base::layout::{Layout, MemtableLayout, Probe, SlotLayout, TableLayout, TreeKey};
use crate::base::stats::count;
use crate::store::lsm::Lsm;
use crate::tree::levels::Levels;

impl Lsm {
    /// Returns the store's current memtables, tables and slots, with the access counters of each
    /// slot. This method does no disk I/O.
    #[must_use]
    pub fn layout(&self) -> Layout {
        let view = self.engine.current.view();
        let memtables = view.memtables().map(|memtable| MemtableLayout {
            bytes: memtable.bytes(),
            seqnos: memtable.first().map(|first| first..=memtable.last()),
        });
        Layout {
            memtables: memtables.collect(),
            tables: tables(&view.levels),
            slots: slots(&view.levels),
        }
    }

    /// Traces a lookup of `key` in the default keyspace.
    ///
    /// Returns the memtables and tables that [`get`](Self::get) searches, in the same order, up to
    /// and including the first one that contains an entry for the key or fails. The trace ignores
    /// range deletions and does not continue past a merge operand.
    #[must_use]
    pub fn explain(&self, key: &[u8]) -> Vec<Probe> {
        let key = &keys::tree_key(keys::DEFAULT, key);
        let view = self.engine.current.view();
        let in_memory = view.memtables().map(|memtable| Probe {
            table: None,
            block: None,
            found: Ok(memtable.get(key, SeqNo::MAX).map(|found| found.seqno)),
        });
        let files = view.levels.runs().filter_map(|run| run.table_of(key));
        let on_disk = files.map(|file| {
            let table = &file.table;
            let block = table.may_contain(key).then(|| table.offset_of(key));
            let found = table.get(key, SeqNo::MAX).map_err(Into::into);
            Probe {
                table: Some(file.number),
                block: block.and_then(Result::ok),
                found: found.map(|found| found.map(|found| found.seqno)),
            }
        });
        let mut path = Vec::new();
        for probe in in_memory.chain(on_disk) {
            let is_last = !matches!(probe.found, Ok(None));
            path.push(probe);
            if is_last {
                break;
            }
        }
        path
    }
}

fn tables(levels: &Levels) -> Vec<TableLayout> {
    let mut tables = Vec::new();
    for level in 0..=LEVEL_MAX {
        let runs = levels.lanes(level);
        for run in runs {
            let lane = count(runs.iter().filter(|other| other.id < run.id).count());
            tables.extend(run.tables.iter().map(|file| TableLayout {
                number: file.number,
                level,
                lane,
                bytes: file.meta().size,
                entries: file.meta().entries,
                smallest: TreeKey::of(&file.meta().smallest),
                largest: TreeKey::of(&file.meta().largest),
                newest: file.meta().seqno_max,
            }));
        }
    }
    tables
}

fn slots(levels: &Levels) -> Vec<SlotLayout> {
    let finest = levels.heat.slots();
    let slots = (0..finest.len()).map(|slot| {
        let from = finest.range(slot..slot + 1).from;
        let cuts = |level: &u8| levels.slots(*level).guards().binary_search(&from).is_ok();
        let heat = levels.heat.of(slot..slot + 1);
        SlotLayout {
            from: TreeKey::of(&from),
            level: (1..=LEVEL_MAX).find(cuts).unwrap_or(0),
            written_bytes: heat.written,
            gets: heat.gets,
        }
    });
    slots.collect()
}
