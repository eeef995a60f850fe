//! The events from which the page draws its timeline and tells its story.

use nori_raft::Event as Raft;
use norikv_node::{Event, MemberState};
use norikv_sim::playback::Visit;
use norikv_sim::{EventView, Happened};
use serde::Serialize;
use tsify::Tsify;

use super::frame::NodeRole;
use super::{ids, ms};

#[derive(Clone, Serialize, Tsify)]
pub(super) struct RunEvent {
    at: f64,
    /// 0 if it concerns no single node.
    node: u64,
    /// Null if it concerns all groups.
    group: Option<u32>,
    what: Happening,
}

#[derive(Clone, Serialize, Tsify)]
#[serde(tag = "kind", rename_all = "snake_case")]
enum Happening {
    Role {
        role: NodeRole,
        term: u64,
    },
    Term {
        term: u64,
    },
    Vote {
        candidate: u64,
    },
    Truncated {
        from: u64,
    },
    Snapshot {
        from: u64,
    },
    Begun,
    Removed,
    Started,
    Stopped {
        power_cut: bool,
    },
    Suspects {
        member: u64,
    },
    Condemns {
        member: u64,
    },
    Trusts {
        member: u64,
        incarnation: u32,
    },
    ClockOutvoted,
    Links {
        cuts: Vec<(u64, u64)>,
    },
    Fault {
        name: String,
    },
    Acted {
        act: String,
        refusal: Option<&'static str>,
    },
    Acknowledged,
    Written {
        value: u64,
        index: u64,
        term: u64,
        holders: Vec<u64>,
    },
    Read {
        value: Option<u64>,
    },
    Failed {
        maybe_applied: bool,
    },
}

impl RunEvent {
    /// Returns `None` for an event that the page does not show.
    pub(super) fn new(event: EventView) -> Option<Self> {
        let (node, (group, what)) = match event.what {
            Happened::Node { node, event } => (node.0, of_node(event)?),
            Happened::Started { node } => (node.0, (None, Happening::Started)),
            Happened::Stopped { node, power_cut } => {
                (node.0, (None, Happening::Stopped { power_cut }))
            }
            Happened::Links { cuts } => {
                let cuts = cuts.iter().map(|(from, to)| (from.0, to.0)).collect();
                (0, (None, Happening::Links { cuts }))
            }
            Happened::Injected(action) => {
                let name = format!("{:?}", action.fault()?);
                (
                    action.node().map_or(0, u64::from),
                    (None, Happening::Fault { name }),
                )
            }
            Happened::Acted { act, refusal } => (0, (None, Happening::Acted { act, refusal })),
            Happened::Acknowledged(group) => (0, (Some(group.0), Happening::Acknowledged)),
            Happened::Visited(visit) => (0, of_visit(visit)),
            _ => return None,
        };
        Some(Self {
            at: ms(event.at),
            node,
            group,
            what,
        })
    }
}

fn of_node(event: Event) -> Option<(Option<u32>, Happening)> {
    Some(match event {
        Event::Raft { group, event } => (Some(group.0), of_replica(event)?),
        Event::SnapshotInstalled { group, from, .. } => {
            (Some(group.0), Happening::Snapshot { from: from.0 })
        }
        Event::ReplicaBegun { group } => (Some(group.0), Happening::Begun),
        Event::ReplicaRemoved { group } => (Some(group.0), Happening::Removed),
        Event::ClockOutvoted { ahead_ms } if ahead_ms != 0 => (None, Happening::ClockOutvoted),
        Event::Member(belief) => {
            let (member, incarnation) = (belief.node.0, belief.incarnation);
            match belief.state {
                MemberState::Alive => (
                    None,
                    Happening::Trusts {
                        member,
                        incarnation,
                    },
                ),
                MemberState::Suspect => (None, Happening::Suspects { member }),
                MemberState::Faulty => (None, Happening::Condemns { member }),
                MemberState::Unknown | MemberState::Left => return None,
            }
        }
        _ => return None,
    })
}

fn of_replica(event: Raft) -> Option<Happening> {
    Some(match event {
        Raft::RoleChanged { role, term } => Happening::Role {
            role: role.into(),
            term: term.0,
        },
        Raft::TermChanged { term } => Happening::Term { term: term.0 },
        Raft::VoteCast { candidate, .. } => Happening::Vote {
            candidate: candidate.0,
        },
        Raft::LogTruncated { from } => Happening::Truncated { from: from.0 },
        _ => return None,
    })
}

fn of_visit(visit: Visit) -> (Option<u32>, Happening) {
    match visit {
        Visit::Written {
            value,
            group,
            version,
            holders,
        } => {
            let (index, term, holders) = (version.index.0, version.term.0, ids(&holders));
            (
                Some(group.0),
                Happening::Written {
                    value,
                    index,
                    term,
                    holders,
                },
            )
        }
        Visit::Read(value) => (None, Happening::Read { value }),
        failed => {
            let maybe_applied = failed != Visit::Refused;
            (None, Happening::Failed { maybe_applied })
        }
    }
}
