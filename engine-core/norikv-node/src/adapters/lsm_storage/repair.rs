//! Carries out the steps of a repair by key range.
//!
//! **Invariant: only a discard changes the state of a group.** Every other step writes records as they are at the
//! applied index. So it may be interrupted, repeated or lost in a crash.

mod copy;
mod discard;
mod narrow;
mod rewrite;

use alloc::format;
use alloc::vec::Vec;

use nori_env::sync::MutexGuard;
use norikv_types::{GroupId, LogIndex};

use self::rewrite::Fill;
use super::condition::Condition;
use super::errors::from_lsm;
use super::indexer::IndexState;
use super::lsm_view::LsmView;
use super::{Inner, checkpoints};
use crate::ports::RepairResponse;
use crate::ports::repair::{Content, Hole, Step, StoredState};
use crate::state_machine::{StateView as _, configuration_key, single_key};
use crate::{Origin, PortError, PortErrorKind};

/// A group that nothing else writes to meanwhile.
struct Writer<'a> {
    storage: &'a Inner,
    group: GroupId,
    /// Applies and replacements take this lock too.
    index: MutexGuard<'a, IndexState>,
}

impl Inner {
    pub(super) fn repair(&self, group: GroupId, step: &Step) -> Result<RepairResponse, PortError> {
        let mut attempts = 0;
        let content = loop {
            self.lsm.survey_damage().map_err(from_lsm)?;
            match self.take_step(group, step) {
                // The step has found another corrupt table, and can avoid its holes next time.
                Err(error) if error.kind == PortErrorKind::Corrupt && attempts < 3 => attempts += 1,
                result => break result?,
            }
        };
        Ok(RepairResponse {
            state: self.writer(group)?.inspect(),
            content,
        })
    }

    fn take_step(&self, group: GroupId, step: &Step) -> Result<Content, PortError> {
        match step {
            Step::Inspect | Step::Report | Step::CopyOrigins(_) => {}
            Step::Read(holes) => return self.copy_for_peer(group, holes),
            Step::Patch(copy) if !copy.is_complete => self.writer(group)?.adopt_records(copy)?,
            Step::Patch(copy) => self.rewrite(group, copy.range.clone(), Fill::Copy(copy))?,
            Step::Verify => {
                for range in self.ranges(group) {
                    self.lsm
                        .find_damage(&range.start, &range.end)
                        .map_err(from_lsm)?;
                }
            }
            Step::Narrow => self.narrow(group)?,
            Step::Freeze { discard } => self.freeze(group, *discard)?,
            Step::Discard { discard, holes } => self.discard(group, *discard, holes)?,
            Step::Salvage { from } => return self.salvage(group, from).map(Content::Page),
            Step::Rejoin { since } => self.store_origin(group, Origin::Since(*since))?,
            Step::RecallOrigin(origin) => *self.replica(group).origin.lock() = Some(*origin),
        }
        Ok(Content::None)
    }

    fn writer(&self, group: GroupId) -> Result<Writer<'_>, PortError> {
        let index = self.replica(group).index.state.lock();
        if *index == IndexState::Suspended {
            return Err(rejected(group, "a snapshot is being installed"));
        }
        Ok(Writer {
            storage: self,
            group,
            index,
        })
    }
}

impl Writer<'_> {
    fn applied(&self) -> LogIndex {
        self.storage
            .replica(self.group)
            .positions
            .lock()
            .last()
            .applied
            .index
    }

    fn inspect(&self) -> StoredState {
        let replica = self.storage.replica(self.group);
        let mut holes = Vec::<Hole>::new();
        for hole in self
            .storage
            .holes_in(self.group, &self.storage.holes())
            .into_iter()
            .take(HOLES_MAX)
        {
            let unchanged_since = self.unchanged_since(&hole);
            match holes
                .last_mut()
                .filter(|last| hole.range.start < last.range.end)
            {
                Some(last) => {
                    last.range.end = hole.range.end.max(last.range.end.clone());
                    last.unchanged_since = last.unchanged_since.max(unchanged_since);
                }
                None => holes.push(Hole {
                    range: hole.range,
                    unchanged_since,
                }),
            }
        }
        let knows_index = !matches!(*replica.condition.lock(), Condition::RecordUnreadable(_));
        let configuration =
            LsmView::of_writer(&self.storage.lsm).get(&configuration_key(self.group));
        StoredState {
            can_start: replica.discards().is_ok() && configuration.is_ok(),
            applied: knows_index.then(|| self.applied()),
            discards: replica.discards().ok(),
            holes,
        }
    }

    /// See [`Hole::unchanged_since`].
    fn unchanged_since(&self, hole: &nori_lsm::Hole) -> LogIndex {
        #[cfg(feature = "mutants")]
        if super::mutants::accepts_outdated_copy() {
            return LogIndex(0);
        }
        let replica = self.storage.replica(self.group);
        // The first bound is kept: under load, no copy would keep up with the applied index.
        let of_table = *replica
            .table_ages
            .lock()
            .entry((hole.error.damaged_object(), hole.unchanged_since))
            .or_insert_with(|| {
                let checkpoint = hole.unchanged_since.and_then(|seqno| {
                    checkpoints::applied_at(&self.storage.lsm, self.group, seqno)
                });
                checkpoint.unwrap_or_else(|| self.applied())
            });
        let of_key = single_key(&hole.range).and_then(|key| self.indexed_version(key).ok()?);
        let since = of_key.map_or(of_table, |version| version.index.min(of_table));
        // An older copy may have keys that were discarded.
        since.max(replica.discards().unwrap_or_default().resumed_at)
    }
}

fn rejected(group: GroupId, reason: &str) -> PortError {
    PortError::new(
        PortErrorKind::Other,
        format!("{group} cannot be repaired now: {reason}"),
    )
}

/// The group's applies wait while one piece is rewritten.
const PIECE_BYTES: usize = 256 << 10;
/// Counts for the lookup of each record.
const RECORD_COST: usize = 256;
const HOLES_MAX: usize = 1_000;
