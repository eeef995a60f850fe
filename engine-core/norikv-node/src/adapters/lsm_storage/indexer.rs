//! Keeps the groups' indexes up to date, and builds those that are missing.
//!
//! Every apply writes the index entries of its keys, in the batch that has their records. A group
//! whose records came another way, from a snapshot or from a release without indexes, is indexed in
//! the background: the old index is dropped, and the records are copied in steps. The mark is
//! written last, so a build that a crash interrupts starts again.
//!
//! **Invariant: a step writes what the group holds at that moment.** Applies and steps hold
//! the group's [`IndexState`] while they write, and a replacement suspends the steps.

use core::ops::Range;

use alloc::vec::Vec;

use bytes::Bytes;
use nori_env::sync::{AtomicBool, Mutex, Ordering};
use nori_lsm::WriteBatch;
use norikv_types::{GroupId, LogIndex, ShardId};

use super::Inner;
use super::errors::from_read;
use super::lsm_view::LsmView;
use crate::state_machine::{
    Cursor as _, GroupRecord, StateView as _, data_range, encode_group, group_record,
    index_mark_key, index_prefix, index_range, is_indexed, needs_index, split_data_key,
    write_index_entry,
};
use crate::{PortError, PortErrorKind};

/// What memory holds of a group's index.
#[derive(Debug)]
pub(super) struct GroupIndex {
    pub(super) state: Mutex<IndexState>,
    /// Whether the state is `Stale` or `Building`. Reading it does not wait for an apply.
    needs_steps: AtomicBool,
}

/// How far a group's index is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum IndexState {
    /// The group has a single shard.
    Unneeded,
    /// The index may have any content.
    Stale,
    /// Every entry is right, and the records before this stored key have one.
    Building(Bytes),
    Complete,
    /// The group's records are being replaced.
    Suspended,
}

/// Adds the changes of a group's index to a batch.
#[derive(Debug, Default)]
pub(super) struct IndexWriter {
    key: Vec<u8>,
    entry: Vec<u8>,
}

/// The entries for some records of a group.
struct Step {
    batch: WriteBatch,
    /// The group's record in the view that was read.
    record: GroupRecord,
    /// The first record that was left out.
    next: Option<Bytes>,
}

impl GroupIndex {
    /// The index in `view`, where the group has `record`.
    pub(super) fn open(
        view: &LsmView<'_>,
        (group, shards): (GroupId, &Range<ShardId>),
        record: GroupRecord,
    ) -> Result<Self, PortError> {
        let is_new = || {
            let range = index_range(group);
            let is_empty = view.range(range.start, range.end).next()?.is_none();
            Ok::<_, PortError>(is_empty)
        };
        let is_complete = || {
            Ok::<_, PortError>(
                is_indexed(view, group, record)?
                    || record.applied.index == LogIndex(0) && is_new()?,
            )
        };
        let state = match needs_index(shards).then(is_complete) {
            None => IndexState::Unneeded,
            Some(Ok(true)) => IndexState::Complete,
            Some(Err(error)) if error.kind != PortErrorKind::Corrupt => return Err(error),
            Some(_) => IndexState::Stale,
        };
        Ok(Self {
            needs_steps: AtomicBool::new(state == IndexState::Stale),
            state: Mutex::new(state),
        })
    }

    /// Stops the steps before a replacement. Returns the state for [`resume`](Self::resume).
    pub(super) fn suspend(&self) -> IndexState {
        self.set(&mut self.state.lock(), IndexState::Suspended)
    }

    /// Goes on after a replacement, which has dropped the index unless it failed.
    pub(super) fn resume(&self, before: IndexState, is_replaced: bool) {
        let is_dropped = is_replaced && before != IndexState::Unneeded;
        let state = if is_dropped {
            IndexState::Stale
        } else {
            before
        };
        self.set(&mut self.state.lock(), state);
    }

    fn set(&self, state: &mut IndexState, new: IndexState) -> IndexState {
        let needs_steps = matches!(new, IndexState::Stale | IndexState::Building(_));
        self.needs_steps.store(needs_steps, Ordering::Relaxed);
        core::mem::replace(state, new)
    }
}

impl IndexWriter {
    /// Follows a change of the record under `stored_key`, if that is a client's key.
    pub(super) fn follow(
        &mut self,
        batch: &mut WriteBatch,
        group: GroupId,
        (stored_key, record): (&[u8], Option<&[u8]>),
    ) {
        let Some((_, key)) = split_data_key(stored_key) else {
            return;
        };
        self.key.clear();
        self.key.extend_from_slice(&index_prefix(group));
        self.key.extend_from_slice(key);
        if let Some(record) = record {
            self.entry.clear();
            write_index_entry(record, &mut self.entry);
            batch.put(&self.key, &self.entry);
        } else {
            batch.delete(&self.key);
        }
    }
}

impl Inner {
    /// The groups whose index is missing.
    pub(super) fn unindexed(&self) -> impl Iterator<Item = GroupId> {
        let replicas = self.replicas.iter();
        let missing =
            replicas.filter(|(_, replica)| replica.index.needs_steps.load(Ordering::Relaxed));
        missing.map(|(group, _)| *group)
    }

    /// Takes one step in building the index of `group`, unless it is complete.
    pub(super) fn build_index(&self, group: GroupId) -> Result<(), PortError> {
        let replica = self.replica(group);
        let mut state = replica.index.state.lock();
        let from = match &*state {
            IndexState::Unneeded | IndexState::Complete | IndexState::Suspended => return Ok(()),
            IndexState::Building(from) => from.clone(),
            IndexState::Stale => {
                let range = index_range(group);
                // Range tombstones slow every read, and most stale indexes are empty.
                let mut entries =
                    LsmView::new(&self.lsm).range(range.start.clone(), range.end.clone());
                if entries.next()?.is_some() {
                    (self.lsm.clear(range)).map_err(|error| from_read(&self.lsm, error))?;
                }
                *state = IndexState::Building(data_range(&self.shards(group)).start);
                return Ok(());
            }
        };
        // Applies must not wait while records are read from the disk.
        drop(state);
        let mut step = self.read_step(group, &from)?;
        let mut state = replica.index.state.lock();
        if *state != IndexState::Building(from.clone()) {
            return Ok(());
        }
        if step.record != replica.positions.lock().last() {
            // The first reading has brought the blocks into the cache.
            step = self.read_step(group, &from)?;
        }
        if step.next.is_none() {
            (step.batch).put(&index_mark_key(group), &encode_group(step.record));
        }
        (self.lsm.write(step.batch)).map_err(|error| from_read(&self.lsm, error))?;
        let next = step.next.map_or(IndexState::Complete, IndexState::Building);
        replica.index.set(&mut state, next);
        Ok(())
    }

    /// Deletes the index of `group`, so that it is built again. Returns false during a replacement.
    pub(super) fn drop_index(&self, group: GroupId) -> Result<bool, nori_lsm::Error> {
        let index = &self.replica(group).index;
        let mut state = index.state.lock();
        match *state {
            IndexState::Suspended => return Ok(false),
            IndexState::Unneeded => return Ok(true),
            _ => self.lsm.clear(index_range(group))?,
        };
        index.set(&mut state, IndexState::Stale);
        Ok(true)
    }

    fn read_step(&self, group: GroupId, from: &Bytes) -> Result<Step, PortError> {
        let view = LsmView::new(&self.lsm);
        let record = group_record(&view, group)?;
        let mut records = view.range(from.clone(), data_range(&self.shards(group)).end);
        let (mut batch, mut writer, mut bytes) = (WriteBatch::new(), IndexWriter::default(), 0);
        let next = loop {
            match records.next()? {
                Some((key, value)) if bytes < STEP_BYTES && batch.len() < STEP_KEYS => {
                    bytes += value.len();
                    writer.follow(&mut batch, group, (&key, Some(&value)));
                }
                left_out => break left_out.map(|(key, _)| key),
            }
        };
        Ok(Step {
            batch,
            record,
            next,
        })
    }
}

/// The group's applies wait for a step, so it takes about a millisecond at most.
const STEP_KEYS: u32 = 512;
const STEP_BYTES: usize = 1 << 20;
