//! Tracks which nodes have found damage in their storage.
//!
//! **Invariant: a damaged node keeps voting and acknowledging.** Its log is intact, so it only gives
//! up what needs its tables: leadership, and the reads that fail. It does so only in favour of a peer
//! that has reported no damage. Peers that read the report do not hand leadership back.

use norikv_types::NodeId;

use super::Liveness;
use crate::parts::context::Context;
use crate::{Event, PortError, PortErrorKind};

impl Liveness {
    /// Notes damage in this node's storage. The next poll of the map hands its leaderships over.
    pub(crate) fn note_damage(&mut self, cx: &mut Context, error: &PortError) {
        if self.damage.is_none() {
            self.damage = Some(error.clone());
            cx.emit_event(Event::StorageDamaged(error.clone()));
        }
    }

    /// Notes the damage that a lookup or an export has met, if it has.
    pub(crate) fn note_outcome<T>(&mut self, cx: &mut Context, result: &Result<T, PortError>) {
        if let Err(error) = result
            && error.kind == PortErrorKind::Corrupt
        {
            self.note_damage(cx, error);
        }
    }

    /// The first damage that this node has found since its start.
    pub(crate) const fn damage(&self) -> Option<&PortError> {
        self.damage.as_ref()
    }

    /// Whether `node` is a live peer that has reported no damage.
    pub(crate) fn is_undamaged_peer(&self, cx: &Context, node: NodeId) -> bool {
        let report = self.disk_report(cx.now, node).unwrap_or_default();
        node != cx.config.id && self.is_live(cx, node) && !report.is_damaged
    }
}
