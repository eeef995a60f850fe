//! The released status, which has the types of `nori-raft`.

use alloc::vec::Vec;

use nori_raft::{Configuration, PeerState, PeerStatus, Role};
use norikv_protocol::{self as protocol, Member};
use norikv_types::{GroupId, LogIndex, Mono, NodeId, Term};
use serde::{Deserialize, Serialize};

use super::Frozen;
use crate::control::report;

frozen_struct! {
    #[deprecated(note = "use `norikv_protocol::NodeStatus`")]
    #[derive(Serialize, Deserialize)]
    NodeStatus => norikv_protocol::NodeStatus = protocol::NodeStatus::new(NodeId(0), 0);
    node: NodeId,
    cluster: u64,
    boot: u64,
    ready: bool,
    halted: bool,
    calls: u32,
    groups: Vec<GroupStatus>,
    members: Vec<Member>,
    map: Option<MapStatus>,
    stored_bytes: u64,
}

frozen_struct! {
    #[deprecated(note = "use `norikv_protocol::MapStatus`")]
    #[derive(Serialize, Deserialize)]
    MapStatus => norikv_protocol::MapStatus = protocol::MapStatus::new(0, 0, no_group());
    revision: u64,
    version: u16,
    awaited: Vec<NodeId>,
    removed: bool,
    group: GroupStatus,
}

frozen_struct! {
    #[deprecated(note = "use `norikv_protocol::GroupStatus`")]
    #[derive(Serialize, Deserialize)]
    GroupStatus => norikv_protocol::GroupStatus = no_group();
    group: GroupId,
    replicas: Vec<NodeId>,
    leader: Option<NodeId>,
    replica: Option<ReplicaStatus>,
}

frozen_struct! {
    #[deprecated(note = "use `norikv_protocol::ReplicaStatus`")]
    #[derive(Serialize, Deserialize)]
    ReplicaStatus => norikv_protocol::ReplicaStatus = Default::default();
    role: Role,
    term: Term,
    last_index: LogIndex,
    last_term: Term,
    commit_index: LogIndex,
    commit_term: Term,
    applied_index: LogIndex,
    flushed_index: LogIndex,
    released_index: LogIndex,
    ready: bool,
    in_doubt: bool,
    asleep: bool,
    configuration: Option<Configuration>,
    lease_until: Option<Mono>,
    peers: Vec<PeerStatus>,
}

convert_struct! {
    PeerStatus => protocol::PeerStatus = protocol::PeerStatus::new(NodeId(0));
    id, state, match_index, next_index, last_contact
}

const fn no_group() -> protocol::GroupStatus {
    protocol::GroupStatus::new(GroupId(0), Vec::new(), None)
}

impl Frozen<protocol::Role> for Role {
    fn upgrade(self) -> protocol::Role {
        report::role(self)
    }

    fn downgrade(current: protocol::Role) -> Option<Self> {
        Some(match current {
            protocol::Role::Leader => Self::Leader,
            protocol::Role::Candidate => Self::Candidate,
            protocol::Role::PreCandidate => Self::PreCandidate,
            _ => Self::Follower,
        })
    }
}

impl Frozen<protocol::PeerState> for PeerState {
    fn upgrade(self) -> protocol::PeerState {
        report::peer_state(self)
    }

    fn downgrade(current: protocol::PeerState) -> Option<Self> {
        Some(match current {
            protocol::PeerState::Snapshot => Self::Snapshot,
            protocol::PeerState::Replicate => Self::Replicate,
            _ => Self::Probe,
        })
    }
}

impl Frozen<protocol::Configuration> for Configuration {
    fn upgrade(self) -> protocol::Configuration {
        report::configuration(&self)
    }

    fn downgrade(it: protocol::Configuration) -> Option<Self> {
        // Only deserialisation builds an arbitrary configuration.
        let voters = (it.voters, it.outgoing);
        let others = (it.learners, it.learners_next, it.witnesses);
        let bytes = postcard::to_allocvec(&(voters, others, it.auto_leave)).ok()?;
        postcard::from_bytes(&bytes).ok()
    }
}
