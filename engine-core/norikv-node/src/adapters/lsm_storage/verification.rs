//! Takes the storage's steps in a comparison of replicas.
//!
//! **Invariant: a pinned view shows its group after exactly the entry that was asked for.** An apply
//! ends its batch at that entry, and takes the view before it goes on. A pin that comes too late is
//! never filled.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;
use nori_env::sync::Mutex;
use nori_lsm::{Snapshot, WriteBatch};
use norikv_types::{GroupId, LogIndex};

use super::Inner;
use super::errors::from_lsm;
use super::hints::Hint;
use super::lsm_view::LsmView;
use crate::ports::verification::{Content, Piece, PieceQuery, Step};
use crate::state_machine::{GroupRecord, StateView as _};
use crate::{PortError, PortErrorKind};

/// At most one pin for each group. A view keeps its tables on the disk, so the node drops it within
/// seconds.
#[derive(Debug, Default)]
pub(super) struct Pins(Mutex<BTreeMap<GroupId, Pin>>);

#[derive(Debug)]
enum Pin {
    Awaited(LogIndex),
    Taken(Snapshot, GroupRecord),
}

impl Pins {
    /// The entry at which an apply of `group` must end its batch.
    pub(super) fn awaited(&self, group: GroupId) -> Option<LogIndex> {
        match self.0.lock().get(&group) {
            Some(Pin::Awaited(index)) => Some(*index),
            Some(Pin::Taken(..)) | None => None,
        }
    }
}

impl Inner {
    pub(super) fn verify(&self, step: &Step) -> Result<Content, PortError> {
        match step {
            &Step::Pin { group, index } => {
                self.pins.0.lock().insert(group, Pin::Awaited(index));
                self.fill_pin(group);
            }
            Step::Unpin { group } => drop(self.pins.0.lock().remove(group)),
            Step::Read { group, query } => {
                return self.read_pinned(*group, query).map(Content::Piece);
            }
            Step::LoadLedgers => return Ok(Content::Ledgers(self.load_ledgers())),
            Step::StoreLedgers(ledgers) => self.store_ledgers(ledgers)?,
        }
        Ok(Content::None)
    }

    /// Takes the view that the pin of `group` awaits, if the group is at that index now.
    pub(super) fn fill_pin(&self, group: GroupId) {
        let mut pins = self.pins.0.lock();
        let Some(pin @ &mut Pin::Awaited(index)) = pins.get_mut(&group) else {
            return;
        };
        // The view itself tells its index, so a concurrent apply or install can only make this miss.
        let groups = [group];
        let view = self.view(&groups).cached();
        if let Ok(state) = view.group(group)
            && state.record.applied.index == index
        {
            *pin = Pin::Taken(view.into_snapshot(), state.record);
        }
    }

    fn read_pinned(&self, group: GroupId, query: &PieceQuery) -> Result<Piece, PortError> {
        // The replica may have reached the index by a snapshot.
        self.fill_pin(group);
        let Some(Pin::Taken(snapshot, record)) = self.pins.0.lock().remove(&group) else {
            let detail = format!("{group} has passed the index of the comparison");
            return Err(PortError::new(PortErrorKind::Other, detail));
        };
        self.digest(&LsmView::at(&self.lsm, snapshot), group, record, query)
    }

    fn load_ledgers(&self) -> Vec<(GroupId, Bytes)> {
        let read = |group: &GroupId| Some((*group, Hint::Ledger(*group).read(&self.lsm)?.1));
        self.replicas.keys().filter_map(read).collect()
    }

    fn store_ledgers(&self, ledgers: &[(GroupId, Bytes)]) -> Result<(), PortError> {
        let mut batch = WriteBatch::new();
        for (group, ledger) in ledgers {
            Hint::Ledger(*group).put(&mut batch, ledger);
        }
        self.lsm.try_write(batch).map_err(from_lsm)?;
        // No log has this write, so only a flush makes it durable.
        self.lsm.rotate();
        Ok(())
    }
}
