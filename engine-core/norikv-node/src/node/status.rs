//! What a host can ask a node.

use norikv_placement::ClusterMap;
use norikv_types::GroupId;

use super::Node;
use crate::{KnownAccess, MapStatus};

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
}
