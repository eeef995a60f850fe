//! Executes entries, and writes their changes and those of the index in one batch.

use alloc::vec::Vec;

use nori_env::sync::Ordering;
use nori_lsm::WriteBatch;
use nori_raft::Entry;
use norikv_protocol::WatchEvent;
use norikv_types::GroupId;

use super::errors::from_read;
use super::indexer::{IndexState, IndexWriter};
use super::lsm_view::LsmView;
#[cfg(feature = "mutants")]
use super::mutants;
use super::{BATCH_BYTES, Inner};
use crate::PortError;
use crate::command::Decided;
use crate::state_machine::{Changes, Executed, GroupState, StateMachine, encode_group, group_key};

/// The memory of the last apply, for the next one. With many groups, most applies have one entry.
#[derive(Debug, Default)]
pub(super) struct Spare {
    changes: Changes,
    events: Vec<WatchEvent>,
    index_writer: IndexWriter,
}

impl Inner {
    /// Executes some of `entries`, at least one, and writes their changes in one batch.
    pub(super) fn apply_some<'a>(
        &self,
        group: GroupId,
        entries: &mut impl Iterator<Item = &'a Entry>,
        decided: &mut Vec<Decided>,
    ) -> Result<(), PortError> {
        let replica = self.replica(group);
        let index = replica.index.state.lock();
        replica.check_usable(group)?;
        let view = LsmView::of_writer(&self.lsm);
        let before = replica.positions.lock().last();
        #[cfg(feature = "mutants")]
        let before = mutants::at_local_time(before, &*self.clock).unwrap_or(before);
        let mut sessions = replica.sessions.lock();
        let Spare {
            changes,
            events,
            mut index_writer,
        } = core::mem::take(&mut *self.spare.lock());
        let mut machine = StateMachine::new(
            &view,
            group,
            self.shards(group),
            before,
            &mut sessions,
            &replica.locks,
        )
        .reusing(changes, events);
        let pinned = self.pins.awaited(group);
        while machine.has_room(BATCH_BYTES.get())
            && let Some(entry) = entries.next()
        {
            decided.push(machine.execute(entry)?);
            if pinned == Some(entry.index) {
                break;
            }
        }
        if machine.record() == before {
            return Ok(());
        }
        let Executed {
            mut changes,
            record,
            mut events,
            expiries,
        } = machine.finish();

        // The index takes at most as many bytes again.
        let bytes = usize::try_from(changes.bytes()).unwrap_or(0);
        let mut batch = WriteBatch::with_capacity(bytes + bytes.min(64 << 10));
        if let Some(range) = changes.deleted_range() {
            batch.delete_range(&range.start, &range.end);
        }
        for (key, value) in changes.iter() {
            let value = value.map(|value| &**value);
            match value {
                Some(value) => batch.put(key, value),
                None => batch.delete(key),
            };
            if matches!(*index, IndexState::Building(_) | IndexState::Complete) {
                index_writer.follow(&mut batch, (key, value));
            }
        }
        if batch.is_empty() {
            // An empty memtable is never flushed, so its trailer would not store the record.
            batch.put(&group_key(group), &encode_group(record));
        }
        let is_indexed = *index == IndexState::Complete;
        let note = |seqno| (self.states).note(group, seqno, GroupState { record, is_indexed });
        // A write steps compactions if they are behind.
        let written = self.lsm.write_noting(batch, note);
        let seqno = written.map_err(|error| from_read(&self.lsm, error))?;
        self.fill_pin(group);
        replica.is_suspended.store(false, Ordering::Relaxed);
        replica.locks.lock().purge();
        replica.positions.lock().applied(seqno, record);
        self.histories.update(group, |history| {
            history.add(events.drain(..), record.applied.index);
            history.mark_expiries(expiries);
        });

        changes.clear();
        events.shrink_to(SPARE_EVENTS_MAX);
        *self.spare.lock() = Spare {
            changes,
            events,
            index_writer,
        };
        Ok(())
    }
}

const SPARE_EVENTS_MAX: usize = 128;
