//! Whether a group's stored state may be used at all.

use alloc::format;

use norikv_types::{GroupId, LogIndex};

use super::GroupMemory;
use super::lsm_view::LsmView;
use crate::error::AWAITS_REBUILD;
use crate::state_machine::{
    Discards, GroupRecord, StateView as _, decode_discards, discards_key, stored_record,
};
use crate::{PortError, PortErrorKind};

#[derive(Debug, Clone)]
pub(super) enum Condition {
    Known(Discards),
    /// The replica may be frozen. Its records can still repair a peer.
    DiscardsUnreadable(PortError),
    /// Nobody can tell at which index the records are.
    RecordUnreadable(PortError),
}

impl Condition {
    /// Reads the group's record, which is zero if it is unreadable.
    pub(super) fn read(
        view: &LsmView<'_>,
        group: GroupId,
    ) -> Result<(GroupRecord, Self), PortError> {
        let is_corrupt = |error: &PortError| error.kind == PortErrorKind::Corrupt;
        let record = match stored_record(view, group) {
            Err(error) if is_corrupt(&error) => {
                return Ok((GroupRecord::default(), Self::RecordUnreadable(error)));
            }
            record => record?,
        };
        let key = discards_key(group);
        let condition = match view.get(&key) {
            Ok(None) => Self::Known(Discards::default()),
            Ok(Some(stored)) => Self::Known(decode_discards(&key, &stored)?),
            Err(error) if is_corrupt(&error) => Self::DiscardsUnreadable(error),
            Err(error) => return Err(error),
        };
        Ok((record, condition))
    }
}

impl GroupMemory {
    pub(super) fn discards(&self) -> Result<Discards, PortError> {
        match &*self.condition.lock() {
            Condition::Known(discards) => Ok(*discards),
            Condition::DiscardsUnreadable(error) | Condition::RecordUnreadable(error) => {
                Err(error.clone())
            }
        }
    }

    /// Where watches can begin while the history is empty.
    pub(super) fn oldest_cursor(&self) -> LogIndex {
        let applied = self.positions.lock().last().applied.index;
        applied.max(self.discards().unwrap_or_default().resumed_at)
    }

    /// Fails if the group must not apply, serve or export.
    pub(super) fn check_usable(&self, group: GroupId) -> Result<(), PortError> {
        let discards = self.discards()?;
        if !discards.is_frozen() {
            return Ok(());
        }
        let detail = if discards.awaits_rebuild() {
            format!("{group} {AWAITS_REBUILD}")
        } else {
            format!("{group} awaits the end of a discard of corrupt keys")
        };
        Err(PortError::new(PortErrorKind::Corrupt, detail))
    }
}
