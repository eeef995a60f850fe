//! What a host can ask a node.

use norikv_placement::ClusterMap;
use norikv_types::{GroupId, Mono};

use super::Node;
use crate::parts::ids::{PendingId, WatchId};
use crate::{KnownAccess, MapStatus, ReadToken};

impl Node {
    pub(crate) fn map_status(&self) -> Option<MapStatus> {
        let map = self.map.get()?;
        Some(MapStatus {
            revision: map.revision,
            version: map.version,
            awaited: self.awaited_by_planner(map),
            removed: self.map.is_dismissed(),
            group: self.group_status(GroupId::MAP),
        })
    }

    /// The newest map of the cluster that this node knows.
    #[must_use]
    pub fn map(&self) -> Option<&ClusterMap> {
        self.map.get()
    }

    /// The clients' access rules. Once the node has a map, they change only with
    /// [`Output::Map`](crate::Output::Map).
    #[must_use]
    pub fn access(&self) -> KnownAccess {
        self.map.access(&self.cx, &self.founding)
    }

    /// When the request behind an [`Output::Read`](crate::Output::Read) times out; `None` if it
    /// has no deadline of its own. After that time a host may skip the lookup: it feeds
    /// [`Input::Timeout`](crate::Input::Timeout), and then reports the read as failed.
    #[must_use]
    pub fn read_deadline(&self, read: ReadToken) -> Option<Mono> {
        if WatchId::of(read).is_some() {
            return None;
        }
        let pending = self.requests.table().get(PendingId(read.0));
        Some(pending.map_or(self.cx.now, |pending| pending.deadline))
    }
}
