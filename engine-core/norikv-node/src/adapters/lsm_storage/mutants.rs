//! Planted bugs of the storage adapter.
//!
//! Each hook changes nothing unless its [`Mutant`] is planted.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;
use nori_env::Clock;
use norikv_protocol::WatchEvent;
use norikv_types::{GroupId, LogIndex, Mutant, breaks};

use super::lsm_view::{LsmCursor, LsmView};
use crate::PortError;
use crate::ports::Damage;
use crate::state_machine::{Cursor as _, GroupRecord, slot_ranges, stored_record, timer_range};

/// Lets a watch continue across a snapshot, although the events in between are missing.
pub(super) fn watches_over_snapshot() -> bool {
    breaks(Mutant::WatchOverSnapshot)
}

/// Adopts a copy of the history although the group has moved on since.
pub(super) fn restores_stale_history() -> bool {
    breaks(Mutant::StaleHistoryRestored)
}

/// Expires values by this replica's clock instead of the replicated time.
pub(super) fn at_local_time(record: GroupRecord, clock: &dyn Clock) -> Option<GroupRecord> {
    breaks(Mutant::ExpiryByLocalClock).then(|| GroupRecord {
        timestamp: clock.wall(),
        ..record
    })
}

/// Starts a watch's page with the events at its cursor, which it has seen already.
pub(super) fn first_repeated(events: &VecDeque<WatchEvent>, after: LogIndex) -> Option<usize> {
    breaks(Mutant::WatchRepeats)
        .then(|| events.partition_point(|event| event.version.index < after))
}

/// Leaves out the last of several events of a page.
pub(super) fn drop_last_event(events: &mut Vec<WatchEvent>) {
    if breaks(Mutant::WatchSkipsAVersion) && events.len() > 1 {
        events.pop();
    }
}

/// Leaves the sessions or the timers out of an export: advances `metadata` while `item` is one.
///
/// # Errors
/// Those of the cursor.
pub(super) fn skip_metadata(
    mut item: Option<(Bytes, Bytes)>,
    metadata: &mut LsmCursor,
    group: GroupId,
) -> Result<Option<(Bytes, Bytes)>, PortError> {
    while let Some((key, _)) = &item
        && (breaks(Mutant::SnapshotWithoutSessions)
            && slot_ranges(group).iter().any(|slots| slots.contains(key))
            || breaks(Mutant::SnapshotWithoutTimers) && timer_range(group).contains(key))
    {
        item = metadata.next()?;
    }
    Ok(item)
}

/// Scans an unreadable range as if it were empty.
pub(super) fn reads_hole_as_empty() -> bool {
    breaks(Mutant::HoleReadAsEmpty)
}

/// Repairs a range from a replica that lacks its last writes.
pub(super) fn accepts_outdated_copy() -> bool {
    breaks(Mutant::RepairFromOutdatedCopy)
}

/// Overwrites a whole range with a peer's copy.
pub(super) fn patch_undoes_later_writes() -> bool {
    breaks(Mutant::RepairUndoesLaterWrites)
}

/// Closes a hole although the index has unreadable keys in it.
pub(super) fn narrows_lost_keys_away() -> bool {
    breaks(Mutant::RepairDropsLostKeys)
}

/// Fails the background work once a table is damaged.
pub(super) fn halt_on_damage(damage: Option<Damage>) -> Result<(), PortError> {
    let fatal = damage.filter(|_| breaks(Mutant::DamageHaltsNode));
    fatal.map_or(Ok(()), |damage| Err(damage.error))
}

/// Ends a memtable without the records of its groups.
pub(super) fn seals_without_records() -> bool {
    breaks(Mutant::SealedWithoutRecords)
}

/// The stored record of `group` for an export, although that may be older than `view`.
pub(super) fn older_record(view: &LsmView<'_>, group: GroupId) -> Option<GroupRecord> {
    breaks(Mutant::ExportsOlderRecord).then(|| stored_record(view, group).ok())?
}

/// Never lowers the applied index, even for a suspended replica.
pub(super) fn rejects_older_snapshot() -> bool {
    breaks(Mutant::SuspendedRejectsOlderSnapshot)
}

/// Validates a read although one of its keys is locked.
pub(super) fn validation_ignores_locks() -> bool {
    breaks(Mutant::ValidationIgnoresLocks) || breaks(Mutant::CutIgnoresLocks)
}

/// Validates a read by a history that lacks the last entry of its view.
pub(super) fn without_newest_events(until: LogIndex) -> LogIndex {
    LogIndex(
        until
            .0
            .saturating_sub(breaks(Mutant::ValidationMissesNewestEvents).into()),
    )
}
