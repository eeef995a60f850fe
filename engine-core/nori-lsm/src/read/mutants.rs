//! The planted bugs of look-ups and cursors. [`Mutant`] describes each.

use nori_sstable::{Found, SeqNo, ValueKind};
use norikv_types::{Mutant, breaks};

use crate::memory::memtable::Memtable;
use crate::read::view::View;
use crate::tree::table_file::TableFile;

/// A seqno that shows every write, in place of the reader's own.
pub(super) fn later_seqno() -> Option<SeqNo> {
    breaks(Mutant::SnapshotSeesLater).then_some(SeqNo::MAX)
}

pub(super) fn skips_memtable(view: &View, memtable: &Memtable) -> bool {
    breaks(Mutant::WaitingMemtablesNotSearched) && memtable.id < view.active.id
}

/// Turns a failed read of a table into "not found".
pub(super) fn hide_damage<E>(read: Result<Option<Found>, E>) -> Result<Option<Found>, E> {
    match read {
        Err(_) if breaks(Mutant::DamagedReadAsAbsent) => Ok(None),
        read => read,
    }
}

pub(super) fn gives_deleted_key(kind: ValueKind) -> bool {
    kind == ValueKind::Tombstone && breaks(Mutant::IterGivesDeleted)
}

/// The highest seqno in `table`, in place of its horizon.
pub(super) fn newest_entry(table: &TableFile) -> Option<SeqNo> {
    breaks(Mutant::HoleDatedByNewestEntry).then(|| table.meta().seqno_max)
}
