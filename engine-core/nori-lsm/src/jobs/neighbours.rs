//! What the other runs say about the keys of some tables.
//!
//! **Invariant: a version counts as hidden only if a newer table hides it.** A crash may lose a
//! memtable, and the version must then be there again.

use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;

use nori_sstable::{IterOptions, RangeTombstone, SeqNo, TableIter, TableMeta, ValueKind};
use norikv_types::Threshold;

use crate::Error;
use crate::read::source;
use crate::tree::guards::KeyRange;
use crate::tree::levels::{Levels, Run};
use crate::tree::table_file::TableFile;

/// The runs above and below some tables.
#[derive(Debug, Default)]
pub(crate) struct Neighbours {
    /// The newest first, each with the position of its last look-up.
    newer: Vec<(Arc<Run>, Option<TableIter>)>,
    older: Vec<Arc<Run>>,
}

/// How a newer write hides a version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Hidden {
    Deleted,
    Overwritten,
}

impl Hidden {
    /// What a write of `kind` does to older versions.
    pub(crate) const fn by(kind: ValueKind) -> Option<Self> {
        match kind {
            ValueKind::Merge => None,
            ValueKind::Tombstone => Some(Self::Deleted),
            _ => Some(Self::Overwritten),
        }
    }
}

impl Neighbours {
    /// The neighbours in `range` of `tables`, which lie in one run or are all tables of a slot.
    pub(crate) fn of(levels: &Levels, range: &KeyRange, tables: &BTreeSet<u64>) -> Self {
        let mut neighbours = Self::default();
        let mut is_above = true;
        for run in levels.runs() {
            match run.touching(range) {
                [] => {}
                all if all.iter().any(|it| tables.contains(&it.number)) => is_above = false,
                _ if is_above => neighbours.newer.push((Arc::clone(run), None)),
                _ => neighbours.older.push(Arc::clone(run)),
            }
        }
        neighbours
    }

    /// How a newer run hides the version `seqno` of `key`. Keys must not descend from call to call.
    pub(crate) fn hide(&mut self, key: &[u8], seqno: SeqNo) -> Result<Option<Hidden>, Error> {
        for (run, position) in &mut self.newer {
            if run.range_tombstones.covering(key, SeqNo::MAX) > Some(seqno) {
                return Ok(Some(Hidden::Deleted));
            }
            let file = run.table_of(key).filter(|it| !it.is_set_aside());
            let Some(file) = file.filter(|it| it.table.may_contain(key)) else {
                continue;
            };
            let iter = advance(position, file, key)?;
            while iter.is_valid() && iter.key().user == key {
                if let Some(hidden) = Hidden::by(iter.key().kind) {
                    return Ok(Some(hidden));
                }
                iter.next()?;
            }
        }
        Ok(None)
    }

    pub(crate) fn has_newer(&self) -> bool {
        !self.newer.is_empty()
    }

    /// Whether the range tombstones of a newer run cover a whole table.
    pub(crate) fn cover(&self, meta: &TableMeta) -> bool {
        let mut runs = self.newer.iter();
        runs.any(|(run, _)| source::is_covered(meta, &run.range_tombstones, SeqNo::MAX))
    }

    /// Whether an older run may hold `key`, by its filters. The filter of a corrupt table does not
    /// count: it may be readable only for as long as it is cached.
    pub(crate) fn is_below(&self, key: &[u8]) -> bool {
        let mut files = self.older.iter().filter_map(|run| run.table_of(key));
        files.any(|file| file.is_set_aside() || file.table.may_contain(key))
    }

    /// Whether an older run may hold a key that `tombstone` covers.
    pub(crate) fn is_any_below(&self, tombstone: &RangeTombstone) -> bool {
        let range = KeyRange {
            from: tombstone.start.clone(),
            to: Some(tombstone.end.clone()),
        };
        self.older
            .iter()
            .any(|run| !run.touching(&range).is_empty())
    }
}

/// Moves `position` forward to the first entry of `file` that is not before `key`.
fn advance<'a>(
    position: &'a mut Option<TableIter>,
    file: &TableFile,
    key: &[u8],
) -> Result<&'a mut TableIter, Error> {
    position.take_if(|iter| !Arc::ptr_eq(iter.table(), &file.table));
    let iter = position.get_or_insert_with(|| {
        file.table.iter_with(IterOptions {
            fill_cache: false,
            ..IterOptions::default()
        })
    });
    for _ in 0..STEPS_MAX.get() {
        if !iter.is_valid() {
            break;
        }
        if iter.key().user >= key {
            return Ok(iter);
        }
        iter.next()?;
    }
    iter.seek(key, SeqNo::MAX)?;
    Ok(iter)
}

/// A seek reads its block anew, so stepping to a near key is cheaper.
const STEPS_MAX: Threshold<u32> = Threshold::new("lsm_neighbour_steps", 8);
