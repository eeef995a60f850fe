//! Relates the LSM's sequence numbers to log indexes, so that a repair knows how old a corrupt table is.
//!
//! **Invariant: no write before a checkpoint comes from an entry above its group's index there.** Each memtable
//! ends with one, and the LSM gives it its sequence number.
//!
//! Checkpoint n overwrites the slot numbered by the trailing zeros of n. So a few slots hold checkpoints of
//! all ages. A missing one only makes a repair ask for a newer copy than it needs.

use alloc::vec::Vec;

use nori_env::sync::{AtomicBool, AtomicU64, Ordering};
use nori_lsm::{Lsm, SeqNo, WriteBatch};
use norikv_types::{GroupId, LogIndex};
use serde::{Deserialize, Serialize};

use super::group_states::GroupStates;
use super::hints::Hint;

#[derive(Debug)]
pub(super) struct Checkpoints {
    count: AtomicU64,
    /// While a table is corrupt, the checkpoint that follows it must not be overwritten.
    pub(super) is_paused: AtomicBool,
}

#[derive(Serialize, Deserialize)]
struct Checkpoint {
    number: u64,
    /// By group. The map's group is last.
    applied: Vec<LogIndex>,
}

impl Checkpoints {
    pub(super) fn open(lsm: &Lsm) -> Self {
        let count = stored(lsm).map(|(_, checkpoint)| checkpoint.number).max();
        Self {
            count: AtomicU64::new(count.unwrap_or(0)),
            is_paused: AtomicBool::new(!lsm.damaged_tables().is_empty()),
        }
    }

    pub(super) fn add_to(&self, trailer: &mut WriteBatch, states: &GroupStates) {
        if !self.is_paused.load(Ordering::Relaxed)
            && let Some(applied) = states.applied()
        {
            let number = self.count.fetch_add(1, Ordering::Relaxed) + 1;
            let slot = (0..SLOTS)
                .find(|bit| number >> bit & 1 == 1)
                .unwrap_or(SLOTS - 1);
            Hint::Checkpoint(slot).put(trailer, &Checkpoint { number, applied });
        }
    }
}

/// An upper bound on what `group` had applied at `seqno`.
pub(super) fn applied_at(lsm: &Lsm, group: GroupId, seqno: SeqNo) -> Option<LogIndex> {
    let (_, Checkpoint { applied, .. }) = stored(lsm)
        .filter(|(at, _)| *at >= seqno)
        .min_by_key(|(at, _)| *at)?;
    match group {
        GroupId::MAP => applied.last().copied(),
        GroupId(number) => applied.get(number as usize).copied(),
    }
}

fn stored(lsm: &Lsm) -> impl Iterator<Item = (SeqNo, Checkpoint)> {
    (0..SLOTS).filter_map(|slot| Hint::Checkpoint(slot).read(lsm))
}

const SLOTS: u8 = 12;
