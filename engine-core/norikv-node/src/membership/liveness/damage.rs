//! Tracks which nodes have found damage in their storage.
//!
//! **Invariant: a damaged node keeps voting and acknowledging.** Its log is intact, so it only gives
//! up what needs its tables: leadership, and the reads that fail. It does so only in favour of a peer
//! that has reported no damage. Peers that read the report do not hand leadership back.

use norikv_types::NodeId;

use super::Liveness;
use crate::base::context::Context;
use crate::{Event, PortError};

impl Liveness {
    /// Sets the damage in this node's storage. The next poll of the map hands its leaderships over.
    pub(crate) fn set_damage(&mut self, cx: &mut Context, damage: Option<&PortError>) {
        match (&self.damage, damage) {
            (None, Some(error)) => cx.emit_event(Event::StorageDamaged(error.clone())),
            (Some(_), None) => cx.emit_event(Event::StorageRepaired),
            _ => {}
        }
        self.damage = damage.cloned();
    }

    /// Damage in this node's storage that is not repaired yet.
    pub(crate) const fn damage(&self) -> Option<&PortError> {
        self.damage.as_ref()
    }

    /// Whether `node` is a live peer that has reported no damage.
    pub(crate) fn is_undamaged_peer(&self, cx: &Context, node: NodeId) -> bool {
        let report = self.disk_report(cx.now, node).unwrap_or_default();
        node != cx.config.id && self.is_live(cx, node) && !report.is_damaged
    }
}
