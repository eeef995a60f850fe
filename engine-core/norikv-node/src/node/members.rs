//! Tracks which peers are reachable, by SWIM and by the state of their connections.

use bytes::Bytes;
use nori_raft as raft;
use norikv_types::NodeId;

use super::Node;
use crate::{Event, Member, MemberState, MembershipOutput, Output};

impl Node {
    pub(crate) fn drain_membership(&mut self) {
        while let Some(output) = self.membership.poll_output() {
            match output {
                MembershipOutput::Send { to, .. } if self.founding.refuses(to) => {}
                MembershipOutput::Send { to, packet } => {
                    self.cx.outbox.push_back(Output::Datagram { to, packet });
                }
                MembershipOutput::Changed(member) => self.member_changed(member),
            }
        }
    }

    fn member_changed(&mut self, member: Member) {
        let node = member.node;
        match member.state {
            MemberState::Faulty | MemberState::Left => self.mark_unreachable(node),
            MemberState::Alive => self.resume_all_parked(),
            MemberState::Suspect | MemberState::Unknown => {}
        }
        self.cx.emit_event(Event::Member(member));
        let members = self.members();
        self.cx.metrics.members(&members);
    }

    pub(crate) fn peer_up(&mut self, peer: NodeId, introduction: Option<&Bytes>) {
        if !self.handle_introduction(peer, introduction) {
            self.down.insert(peer);
            return;
        }
        if self.down.remove(&peer) {
            self.resume_all_parked();
        }
        self.map_peer_up(peer);
        self.peer_back_for_snapshots(peer);
    }

    /// The connection is lost: requests that were forwarded to that node may never be answered.
    pub(crate) fn peer_down(&mut self, peer: NodeId) {
        self.down.insert(peer);
        self.map_peer_down(peer);
        self.mark_unreachable(peer);
        for id in self.requests.forwarded_to(peer) {
            self.handle_lost_attempt(
                id,
                "the connection to the node that carried out the write was lost",
            );
        }
        self.peer_lost_for_snapshots(peer);
    }

    fn mark_unreachable(&mut self, peer: NodeId) {
        self.leader_lost(peer);
        let input = raft::Input::Unreachable(peer);
        self.replicas
            .input_where(&mut self.cx, &input, |replica| replica.has_member(peer));
    }

    pub(crate) fn resume_all_parked(&mut self) {
        for group in self.cx.all_groups() {
            self.resume_parked(group);
        }
    }
}
