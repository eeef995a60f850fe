//! One picture of the cluster, as the page receives it.

use nori_raft::Role;
use norikv_node::MemberState;
use norikv_sim::playback::Machine;
use norikv_types::GroupId;
use serde::Serialize;
use tsify::Tsify;

use super::event::RunEvent;
use super::history::ClientHistory;
use super::message::PeerMessage;
use super::{Session, ids, ms};
use crate::broken::Broken;

#[derive(Serialize, Tsify)]
pub(super) struct ClusterFrame {
    at: f64,
    steps: u64,
    hash: String,
    /// Decimal, because JavaScript numbers are exact only up to 2^53.
    seed: String,
    groups: u32,
    /// The group of each key.
    keys: Vec<u32>,
    nodes: Vec<ClusterNode>,
    messages: Vec<PeerMessage>,
    calls: Vec<CallInFlight>,
    cuts: Vec<(u64, u64)>,
    history: Option<ClientHistory>,
    events: Vec<RunEvent>,
    /// When the final checks begin.
    checks_at: Option<f64>,
    /// The final checks have run, so the engine must be rewound for any other frame.
    finished: bool,
    undecided: bool,
    /// When the run ends, once that is known.
    end: Option<f64>,
    broken: Option<Broken>,
}

#[derive(Default, Serialize, Tsify)]
struct ClusterNode {
    id: u64,
    role: NodeRole,
    term: u64,
    paused: bool,
    draining: bool,
    leader: Option<u64>,
    voted_for: Option<u64>,
    voters: Vec<u64>,
    granted: Vec<u64>,
    refused: Vec<u64>,
    /// When the election timer started, and when it expires.
    timer: Option<(f64, f64)>,
    lease_until: Option<f64>,
    /// The index and the term of its last entries.
    log: Vec<(u64, u64)>,
    durable: u64,
    commit: u64,
    suspects: Vec<u64>,
    faulty: Vec<u64>,
}

#[derive(Clone, Copy, Default, Serialize, Tsify)]
#[serde(rename_all = "snake_case")]
pub(super) enum NodeRole {
    #[default]
    Down,
    /// The node runs, but has no replica of the group.
    Spare,
    Learner,
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

#[derive(Serialize, Tsify)]
struct CallInFlight {
    to: u64,
    sent: f64,
    arrives: f64,
    visitor: bool,
}

impl ClusterFrame {
    pub(super) fn new(session: &Session, known: usize) -> Self {
        let Session {
            playback,
            focus,
            events,
        } = session;
        let scene = playback.scene(*focus);
        let at = ms(scene.at);
        let message = |flight| PeerMessage::new(flight, GroupId(focus.group));
        let calls = scene.calls.iter().map(|call| CallInFlight {
            to: call.to.0,
            sent: ms(call.sent),
            arrives: ms(call.arrives),
            visitor: call.is_visitor,
        });
        Self {
            at,
            steps: scene.steps,
            hash: format!("{:016x}", scene.hash),
            seed: scene.seed.to_string(),
            groups: scene.groups,
            keys: scene.keys.iter().map(|group| group.0).collect(),
            nodes: scene
                .machines
                .iter()
                .map(|it| ClusterNode::new(it, at))
                .collect(),
            messages: scene.flights.iter().filter_map(message).collect(),
            calls: calls.collect(),
            cuts: scene.cuts.iter().map(|(from, to)| (from.0, to.0)).collect(),
            history: scene.history.as_ref().map(ClientHistory::new),
            events: events.get(known..).unwrap_or_default().to_vec(),

            checks_at: playback.checks_at().map(ms),
            finished: playback.is_finished(),
            undecided: scene.is_undecided,
            end: playback.is_over().then(|| ms(playback.world().now())),
            broken: scene
                .violation
                .as_ref()
                .map(|it| Broken::new(it, scene.at, scene.steps)),
        }
    }
}

impl ClusterNode {
    fn new(machine: &Machine, at: f64) -> Self {
        let believed = |state| {
            let members = machine.members.iter().filter(|it| it.state == state);
            members.map(|member| member.node.0).collect()
        };
        let mut node = Self {
            id: machine.id.0,
            paused: machine.is_running && ms(machine.paused_until) > at,
            draining: machine.is_draining,
            granted: ids(&machine.election.granted),
            refused: ids(&machine.election.refused),
            timer: machine.election.timer.map(|(from, to)| (ms(from), ms(to))),
            log: machine
                .log
                .iter()
                .map(|(index, term)| (index.0, term.0))
                .collect(),
            durable: machine.durable_index.0,
            suspects: believed(MemberState::Suspect),
            faulty: believed(MemberState::Faulty),
            ..Self::default()
        };
        if let Some(replica) = &machine.replica {
            let voters = replica.configuration.as_ref().map(|it| it.all_voters());
            node.voters = ids(&voters.unwrap_or_default());
            node.role = match replica.role {
                Role::Follower if !node.voters.contains(&node.id) => NodeRole::Learner,
                role => role.into(),
            };
            node.term = replica.term.0;
            node.leader = replica.leader.map(|id| id.0);
            node.voted_for = replica.voted_for.map(|id| id.0);
            node.lease_until = replica.lease_until.map(ms);
            node.commit = replica.commit_index.0;
        } else if machine.is_running {
            node.role = NodeRole::Spare;
        }
        node
    }
}

impl From<Role> for NodeRole {
    fn from(role: Role) -> Self {
        match role {
            Role::Follower => Self::Follower,
            Role::PreCandidate => Self::PreCandidate,
            Role::Candidate => Self::Candidate,
            Role::Leader => Self::Leader,
        }
    }
}
