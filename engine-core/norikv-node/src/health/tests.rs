use bytes::Bytes;
use norikv_protocol::{GroupStatus, MapStatus, Member, PeerStatus};

use super::*;

fn members(voters: &[u64], outgoing: &[u64]) -> Configuration {
    let mut members = Configuration::default();
    members.voters.extend(voters.iter().copied().map(NodeId));
    members
        .outgoing
        .extend(outgoing.iter().copied().map(NodeId));
    members
}

#[test]
fn both_halves_of_a_joint_configuration_need_a_majority() {
    let decides = |voters, outgoing| {
        has_majority(&members(voters, outgoing), |node| ![2, 3].contains(&node.0))
    };
    assert!(decides(&[1, 2, 4], &[]));
    assert!(!decides(&[1, 2, 3], &[]));
    assert!(!decides(&[1, 2, 4], &[1, 2, 3]));
    assert!(!decides(&[1, 2, 3, 4], &[]));
}

#[test]
fn a_leader_may_not_stop_while_only_it_knows_of_a_promotion() {
    let may_stop = |known_to_others: &[u64]| {
        let views = [1, 2, 3].map(|node| {
            let mut group = GroupStatus::new(GroupId(0), Vec::new(), None);
            let voters = if node == 1 {
                &[1, 2, 3]
            } else {
                known_to_others
            };
            let replica = group.replica.get_or_insert_default();
            replica.configuration = Some(members(voters, &[]));
            replica.last_index.0 = voters.len() as u64;
            replica.ready = true;
            let mut view = NodeStatus::new(NodeId(node), 0);
            view.groups.push(group);
            view
        });
        GroupHealth::of_all(&views)[0].can_spare(NodeId(1))
    };
    assert!(!may_stop(&[1, 2]));
    assert!(may_stop(&[1, 2, 3]));
}

#[test]
fn a_voter_may_not_stop_while_its_removal_has_no_leader_to_commit_it() {
    let views = [1, 2, 4].map(|node| {
        let mut group = GroupStatus::new(GroupId(0), Vec::new(), None);
        let voters: &[u64] = if node == 1 { &[1, 2, 3, 4] } else { &[1, 3, 4] };
        let replica = group.replica.get_or_insert_default();
        replica.configuration = Some(members(voters, &[]));
        replica.last_index.0 = node;
        let mut view = NodeStatus::new(NodeId(node), 0);
        view.groups.push(group);
        view
    });
    assert!(!GroupHealth::of_all(&views)[0].can_spare(NodeId(2)));
}

#[test]
fn a_recovery_that_has_only_recovered_the_map_still_gives_up_the_lost_nodes() {
    let gives_up = |in_map: &[u64], planned: [u64; 3]| {
        let mut group = GroupStatus::new(GroupId::MAP, Vec::new(), None);
        group.replica.get_or_insert_default().configuration = Some(members(&[1], &[]));
        let mut view = NodeStatus::new(NodeId(1), 0);
        view.map = Some(MapStatus::new(1, 2, group));
        view.members.extend(in_map.iter().map(|node| Member {
            node: NodeId(*node),
            state: MemberState::Faulty,
            incarnation: 0,
            metadata: Bytes::new(),
        }));
        let plan = RecoveryPlan::new(&[2, 3].map(NodeId).into(), &[view], &planned.map(NodeId));
        let (node, at) = (NodeId(3), NodeId(1));
        plan.expect("no empty disk")
            .steps
            .contains(&RecoveryStep::GiveUp { node, at })
    };
    assert!(gives_up(&[2, 3], [1, 2, 3]));
    assert!(gives_up(&[3], [1, 3, 4]));
    assert!(!gives_up(&[], [1, 4, 5]), "it is done");
    assert!(!gives_up(&[2, 3], [1, 2, 4]), "no majority was lost");
}

#[test]
fn a_follower_that_streams_but_lacks_many_entries_has_not_caught_up() {
    let may_stop = |lag: u64| {
        let views = [1, 2, 3].map(|node| {
            let mut group = GroupStatus::new(GroupId(0), Vec::new(), None);
            let replica = group.replica.get_or_insert_default();
            replica.configuration = Some(members(&[1, 2, 3], &[]));
            (replica.ready, replica.commit_index.0) = (true, 5_000);
            if node == 1 {
                let mut peer = PeerStatus::new(NodeId(3));
                (peer.state, peer.match_index.0) = (PeerState::Replicate, 5_000 - lag);
                (replica.role, replica.peers) = (Role::Leader, [peer].into());
            }
            let mut view = NodeStatus::new(NodeId(node), 0);
            view.groups.push(group);
            view
        });
        GroupHealth::of_all(&views)[0].can_spare(NodeId(2))
    };
    assert!(may_stop(LAG_MAX) && !may_stop(LAG_MAX + 1));
}

#[test]
fn node_with_a_suspended_replica_may_not_stop_while_no_other_replica_responds() {
    let plan = [1, 2, 3].map(NodeId);
    let mut view = NodeStatus::new(NodeId(1), 0);
    view.groups = [GroupStatus::new(GroupId(0), plan.into(), None)].into();
    view.blocked.push(GroupId(0));
    view.members.extend(plan.map(|node| Member {
        node,
        state: MemberState::Faulty,
        incarnation: 0,
        metadata: Bytes::new(),
    }));
    assert!(!GroupHealth::of_all(&[view])[0].can_spare(NodeId(1)));
}
