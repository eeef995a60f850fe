//! Deletes the index entries of groups that have left or were replaced. They lie among those of all
//! other groups, so one pass over the index serves all groups that are stale when it begins.
//!
//! **Invariant: nothing writes entries for a group of the sweep.** Only the end of the sweep, or the
//! deletion of the whole index, lets such a group be built again.

use alloc::vec::Vec;

use bytes::Bytes;
use nori_lsm::WriteBatch;
use norikv_placement::shard_of;
use norikv_types::GroupId;

use super::super::Inner;
use super::super::errors::from_read;
use super::super::lsm_view::LsmView;
use super::{IndexState, STEP_BYTES, STEP_KEYS, is_empty};
use crate::PortError;
use crate::state_machine::{
    Cursor as _, GroupRecord, INDEX_PREFIX, StateView as _, index_entry_range, index_mark_key,
    index_range,
};

/// A pass over the index.
#[derive(Debug)]
pub(in super::super) struct Sweep {
    /// Ascending.
    groups: Vec<GroupId>,
    /// The first stored key of the next step; `None` before the first.
    next: Option<Bytes>,
}

impl Inner {
    /// Deletes the whole index, so that it is built again. Returns false during a replacement.
    pub(in super::super) fn drop_index(
        &self,
        sweep: &mut Option<Sweep>,
    ) -> Result<bool, nori_lsm::Error> {
        let replicas = || self.replicas.iter();
        let mut states = Vec::from_iter(replicas().map(|(_, it)| it.index.state.lock()));
        if states.iter().any(|state| **state == IndexState::Suspended) {
            return Ok(false);
        }
        let mut batch = WriteBatch::new();
        batch.clear(index_range());
        (self.lsm).write_noting(batch, |seqno| self.states.note_index_dropped(seqno))?;
        for ((group, replica), state) in replicas().zip(&mut states) {
            if **state != IndexState::Unneeded {
                replica.index.set(state, self.first_step(*group));
            }
        }
        *sweep = None;
        Ok(true)
    }

    pub(super) fn step_sweep(&self, slot: &mut Option<Sweep>) -> Result<(), PortError> {
        let view = LsmView::new(&self.lsm);
        let Some(sweep) = slot else {
            return self.begin_sweep(&view, slot);
        };
        let (mut batch, range) = (WriteBatch::new(), index_entry_range());
        if sweep.next.is_none() {
            // An outdated mark could fit again after a rollback.
            for group in &sweep.groups {
                batch.delete(&index_mark_key(*group));
            }
        }
        let mut entries = view.range(sweep.next.clone().unwrap_or(range.start), range.end);
        let (mut keys, mut bytes) = (0, 0);
        let next = loop {
            match entries.next()? {
                Some((key, _)) if keys < STEP_KEYS.get() && bytes < STEP_BYTES => {
                    (keys, bytes) = (keys + 1, bytes + key.len());
                    let group = (self.placement).group_of(shard_of(&key[INDEX_PREFIX.len()..]));
                    if sweep.groups.binary_search(&group).is_ok() {
                        batch.delete(&key);
                    }
                }
                left_out => break left_out.map(|(key, _)| key),
            }
        };
        (self.lsm.write(batch)).map_err(|error| from_read(&self.lsm, error))?;
        sweep.next = next;
        if let Some(sweep) = slot.take_if(|sweep| sweep.next.is_none()) {
            for group in sweep.groups {
                self.move_index(group, &IndexState::Sweeping, self.first_step(group));
            }
        }
        Ok(())
    }

    fn begin_sweep(&self, view: &LsmView<'_>, slot: &mut Option<Sweep>) -> Result<(), PortError> {
        let has_keys = |group: GroupId| {
            let replica = self.replica(group);
            replica.index.is_complete() && replica.positions.lock().last() != GroupRecord::default()
        };
        // One range deletion is cheaper, if no entry is worth keeping.
        if !self.placement.groups().any(has_keys)
            && !is_empty(view, index_entry_range())?
            && (self.drop_index(slot)).map_err(|error| from_read(&self.lsm, error))?
        {
            return Ok(());
        }
        let joins =
            |group: &GroupId| self.move_index(*group, &IndexState::Stale, IndexState::Sweeping);
        let groups = Vec::from_iter(self.unindexed().filter(joins));
        *slot = (!groups.is_empty()).then_some(Sweep { groups, next: None });
        Ok(())
    }

    /// Changes the state of `group` if it is `from`, and returns whether it was.
    fn move_index(&self, group: GroupId, from: &IndexState, to: IndexState) -> bool {
        let index = &self.replica(group).index;
        let mut state = index.state.lock();
        let moves = *state == *from;
        if moves {
            index.set(&mut state, to);
        }
        moves
    }
}
