//! Removes expired values during compactions.
//!
//! **Invariant: a value is removed only if it has expired by the replicated time that its group
//! would have after a crash.** The log is replayed from the flushed state, and a replayed entry
//! must find the values that it found the first time.

use alloc::collections::BTreeMap;

use nori_env::sync::{AtomicU64, Ordering};
use nori_lsm::{CompactionFilter, FilterDecision};
use norikv_placement::Placement;
use norikv_types::{GroupId, WallMs};

use crate::state_machine::{expiry_of, shard_in};

/// The replicated time of each group's flushed state.
#[derive(Debug)]
pub(super) struct ExpiryFilter {
    placement: Placement,
    stamps: BTreeMap<GroupId, AtomicU64>,
}

impl ExpiryFilter {
    /// Creates a filter that has no replicated times yet, and so removes nothing.
    pub(super) fn new(placement: Placement) -> Self {
        let stamps = placement.groups().chain([GroupId::MAP]);
        let stamps = stamps.map(|group| (group, AtomicU64::new(0))).collect();
        Self { placement, stamps }
    }

    /// Notes that the group's state at this time is on disk.
    pub(super) fn flushed(&self, group: GroupId, stamp: WallMs) {
        if let Some(known) = self.of(group) {
            known.fetch_max(stamp.0, Ordering::AcqRel);
        }
    }

    /// Forgets the group's time. The group's state is gone, and its next state may begin at an
    /// earlier time.
    pub(super) fn forget(&self, group: GroupId) {
        if let Some(known) = self.of(group) {
            known.store(0, Ordering::Release);
        }
    }

    fn of(&self, group: GroupId) -> Option<&AtomicU64> {
        self.stamps.get(&group)
    }
}

impl CompactionFilter for ExpiryFilter {
    fn filter(&self, key: &[u8], value: &[u8]) -> FilterDecision {
        let is_expired = || {
            let at = expiry_of(value)?;
            let stamp = self.of(self.placement.group_of(shard_in(key)?))?;
            Some(at.0 <= stamp.load(Ordering::Acquire))
        };
        match is_expired() {
            Some(true) => FilterDecision::Remove,
            Some(false) | None => FilterDecision::Keep,
        }
    }
}
