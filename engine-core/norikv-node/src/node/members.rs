//! Tracks which peers are reachable, by SWIM and by the state of their connections.

use bytes::Bytes;
use norikv_types::NodeId;

use super::Node;
use crate::{Event, Member, MemberState};

impl Node {
    pub(crate) fn drain_membership(&mut self) {
        while let Some(member) = self.liveness.poll_change(&mut self.cx, &self.founding) {
            self.member_changed(member);
        }
    }

    fn member_changed(&mut self, member: Member) {
        let node = member.node;
        match member.state {
            MemberState::Faulty | MemberState::Left => {
                self.liveness
                    .mark_unreachable(&mut self.cx, &mut self.replicas, node);
            }
            MemberState::Alive => self.resume_all_parked(),
            MemberState::Suspect | MemberState::Unknown => {}
        }
        self.cx.emit_event(Event::Member(member));
        let members = self.liveness.members(&self.map);
        self.cx.metrics.members(&members);
    }

    pub(crate) fn peer_up(&mut self, peer: NodeId, introduction: Option<&Bytes>) {
        if !self
            .founding
            .handle_introduction(&mut self.cx, self.map.version(), peer, introduction)
        {
            self.liveness.disconnect(peer);
            return;
        }
        if self.liveness.connect(peer) {
            self.resume_all_parked();
        }
        self.map.peer_up(&mut self.cx, &self.founding, peer);
        self.snapshots.peer_up(&mut self.cx, peer);
    }

    /// The connection is lost: requests that were forwarded to that node may never be answered.
    pub(crate) fn peer_down(&mut self, peer: NodeId) {
        self.liveness.disconnect(peer);
        self.map.peer_down(peer);
        self.liveness
            .mark_unreachable(&mut self.cx, &mut self.replicas, peer);
        for id in self.requests.forwarded_to(peer) {
            self.handle_lost_attempt(
                id,
                "the connection to the node that carried out the write was lost",
            );
        }
        self.snapshots
            .peer_down(&mut self.cx, &mut self.replicas, peer);
    }

    pub(crate) fn resume_all_parked(&mut self) {
        for group in self.cx.all_groups() {
            self.resume_parked(group);
        }
    }
}
