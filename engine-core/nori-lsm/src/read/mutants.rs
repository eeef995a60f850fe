//! The planted bugs of look-ups and cursors. [`Mutant`] describes each.

use nori_sstable::{Found, SeqNo, ValueKind};
use norikv_types::{Mutant, breaks};

use crate::memory::memtable::Memtable;
use crate::read::gaps::GAP_ENTRIES_MIN;
use crate::read::view::View;
use crate::tree::gaps::Gap;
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

/// Adds a cursor's steps to the entry count of the gap that it is crossing.
pub(super) fn count_steps(crossing: &mut Gap) {
    if breaks(Mutant::GapCountMultiplies) {
        crossing.entries += GAP_ENTRIES_MIN.get();
    }
}

/// Adds the whole count of `known`, although the cursor may have jumped over only a piece of it.
pub(super) fn count_crossed(crossing: &mut Gap, known: &Gap) {
    if breaks(Mutant::GapCountMultiplies) {
        crossing.entries = crossing.entries.saturating_add(known.entries);
    }
}

pub(super) fn salvages_all_keyspaces() -> bool {
    breaks(Mutant::SalvageSpansKeyspaces)
}
