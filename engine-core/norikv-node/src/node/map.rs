//! Drives the work on the cluster's map, and the changes of replicas that follow from it.

use norikv_placement::{ClusterMap, NodeEntry};
use norikv_types::{GroupId, NodeId};

use super::Node;
use crate::Event;
use crate::parts::map_tasks::{MAP_TIMEOUT, MapGoal, Requester};

impl Node {
    /// Does the regular work on the map.
    pub(crate) fn poll_map(&mut self) {
        if !self.map.start_poll(&mut self.cx) {
            return;
        }
        self.look_up_map();
        self.note_gone();
        self.update_own_entry();
        if self.map.check_dismissal(&mut self.cx) {
            self.fail_all();
        }
        if self.map.is_dismissed() {
            self.map.stop_polling();
            return;
        }
        if self.leads_map() {
            self.map.broadcast(&mut self.cx);
            self.plan_map();
        }
        if self.map.get().is_some() && self.may_be_leaving_groups() && self.is_regaining_votes() {
            self.start_survey();
        }
        self.place_all();
    }

    /// Reads the map from the local replica if that has applied new entries.
    fn look_up_map(&mut self) {
        let Some(own) = self.replicas.get(GroupId::MAP) else {
            return;
        };
        if own.applied.index != self.map_tasks.seen {
            self.map_tasks.seen = own.applied.index;
            self.start_map_task(
                MapGoal::Look,
                Requester::Internal,
                self.cx.now + MAP_TIMEOUT,
            );
        }
    }

    /// Updates this node's map entry: the node may be new, or have another directory or address.
    fn update_own_entry(&mut self) {
        let own = self.cx.config.id;
        let Some(known) = self.map.get().and_then(|map| map.member(own)) else {
            return;
        };
        // The new id ends the wait of a node that lost its disk: see `readiness`.
        let directory = if self.is_regaining_votes() {
            known.directory
        } else {
            self.cx.config.directory.id.0
        };
        let entry = NodeEntry {
            node: own,
            role: known.role,
            directory,
            ..self.cx.config.entry.clone()
        };
        let invited = matches!(known.role, norikv_placement::NodeRole::Invited { .. });
        if invited || entry != *known {
            let change = norikv_placement::MapChange::Introduce(entry);
            self.start_map_task_once(MapGoal::Change(change));
        }
    }

    /// Replaces the copy here if `map` is newer.
    pub(crate) fn learn_map(&mut self, map: ClusterMap) {
        let revision = map.revision;
        if !self.map.adopt(&mut self.cx, map) {
            return;
        }
        self.planner.map_changed();
        let unconnected = self.map.unconnected(&self.cx, &self.founding);
        self.liveness
            .meet(self.cx.now, self.map.nodes(), unconnected);
        self.drain_membership();
        self.cx.emit_event(Event::MapLearnt { revision });
        self.resume_all_parked();
    }

    /// A peer sends its map.
    pub(crate) fn handle_map(&mut self, from: NodeId, bytes: &[u8]) {
        if let Some(map) = self.map.receive(&mut self.cx, from, bytes) {
            self.learn_map(map);
            self.map.send_revision(&mut self.cx, from);
        }
    }

    pub(crate) fn leads_map(&self) -> bool {
        self.replicas.led(GroupId::MAP).is_some()
    }
}
