//! The log index above which recovered groups continue.

use norikv_types::LogIndex;

use crate::ClusterMap;
use crate::change::GIVE_UP_REVISIONS;

impl ClusterMap {
    /// An index above every entry that a node which was given up can have held; 0 if there is no
    /// such node. It rises by 2⁴⁰ with each of them.
    #[must_use]
    pub const fn index_floor(&self) -> LogIndex {
        LogIndex((self.revision / GIVE_UP_REVISIONS).saturating_mul(GIVE_UP_INDEXES))
    }

    /// Prepares the first map of a cluster whose logs begin at `index`, so that giving up a node
    /// raises the [floor](Self::index_floor) above them.
    pub const fn begin_at(&mut self, index: LogIndex) {
        self.revision += index.0 / GIVE_UP_INDEXES * GIVE_UP_REVISIONS;
    }
}

/// More entries than a group appends in three years, at 10,000 a second.
const GIVE_UP_INDEXES: u64 = 1 << 40;

#[test]
fn giving_up_a_node_raises_the_floor_above_any_beginning() {
    use norikv_types::NodeId;
    for index in [0, 1 << 32, (2 << 40) + (1 << 32)].map(LogIndex) {
        let mut map = ClusterMap::founding(&[1, 2, 3].map(NodeId), 1, 3).expect("a map");
        map.begin_at(index);
        assert!(map.index_floor() <= index);
        let map = map.change(&crate::MapChange::GiveUp(NodeId(3)));
        assert!(map.expect("a member").index_floor().0 > index.0 + (1 << 39));
    }
}
