//! The encoding of the result of a forwarded request.
//!
//! **Invariant: these types change only with the protocol between nodes,** however the public
//! answers and failures grow. Postcard writes a variant as its position.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_placement::ClusterMap;
use norikv_protocol::{
    Branches, EditResult, Executed, Failure, GroupPosition, Page, Replicas, Response, StepAnswer,
    Walked, WatchEvent, WatchPage, namespace,
};
use norikv_types::{Applied, ErrorKind, GroupId, LogIndex, NodeId, Version, WallMs};
use serde::{Deserialize, Serialize};

/// A [`Response`] or a [`Failure`] in a frame.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct WireResult(Result<WireResponse, WireFailure>);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
enum WireResponse {
    Written(Version),
    Value(Bytes, Version, Option<WallMs>),
    Absent,
    Page(Page),
    Counted(Version, i64),
    Transacted(Version, bool, Vec<StepAnswer>),
    Watched(Vec<WatchEvent>, Vec<(GroupId, LogIndex)>),
    Compacted(GroupId, LogIndex),
    Replicas {
        voters: Vec<NodeId>,
        outgoing: Vec<NodeId>,
        learners: Vec<NodeId>,
        leader: Option<NodeId>,
    },
    Map(Box<ClusterMap>),
    Edited(Version, Vec<EditResult>),
    RangeCounted(Walked, Option<WallMs>),
    RangeDeleted(Version, Walked),
    WatchedWithExpiries(
        Vec<WatchEvent>,
        Vec<(GroupId, LogIndex)>,
        BTreeSet<(GroupId, LogIndex)>,
    ),
    Executed(Executed),
    Cut(Vec<GroupPosition>),
    Internal(Bytes),
    Turn(bool),
    Namespace(Box<namespace::Response>),
    NamespaceWithProvenance(namespace::Provenance, Box<namespace::Response>),
    Branches(Box<Branches>),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct WireFailure {
    kind: ErrorKind,
    applied: Applied,
    message: String,
    leader: Option<NodeId>,
    actual: Option<Version>,
    oldest: Option<(GroupId, LogIndex)>,
}

impl From<Result<Response, Failure>> for WireResult {
    fn from(result: Result<Response, Failure>) -> Self {
        Self(result.and_then(encode).map_err(|failure| WireFailure {
            kind: failure.kind,
            applied: failure.applied,
            message: failure.message,
            leader: failure.leader,
            actual: failure.actual,
            oldest: failure.oldest,
        }))
    }
}

impl From<WireResult> for Result<Response, Failure> {
    fn from(WireResult(result): WireResult) -> Self {
        result.map(decode).map_err(|wire| {
            let mut failure = Failure::new(wire.kind, wire.applied, wire.message);
            (failure.actual, failure.oldest) = (wire.actual, wire.oldest);
            failure.with_leader(wire.leader)
        })
    }
}

fn encode(reply: Response) -> Result<WireResponse, Failure> {
    Ok(match reply {
        Response::Written { version } => WireResponse::Written(version),
        Response::Value {
            value,
            version,
            expires_at,
        } => WireResponse::Value(value, version, expires_at),
        Response::Absent => WireResponse::Absent,
        Response::Page(page) => WireResponse::Page(page),
        Response::Counted { version, value } => WireResponse::Counted(version, value),
        Response::Transacted {
            version,
            succeeded,
            answers,
        } => WireResponse::Transacted(version, succeeded, answers),
        Response::Watched(page) if !page.expiries.is_empty() => {
            WireResponse::WatchedWithExpiries(page.events, page.cursor, page.expiries)
        }
        Response::Watched(page) => WireResponse::Watched(page.events, page.cursor),
        Response::Compacted { group, oldest } => WireResponse::Compacted(group, oldest),
        Response::Replicas(replicas) => WireResponse::Replicas {
            voters: replicas.voters,
            outgoing: replicas.outgoing,
            learners: replicas.learners,
            leader: replicas.leader,
        },
        Response::Map(map) => WireResponse::Map(map),
        Response::Edited { version, results } => WireResponse::Edited(version, results),
        Response::RangeCounted { walked, expires_at } => {
            WireResponse::RangeCounted(walked, expires_at)
        }
        Response::RangeDeleted { version, walked } => WireResponse::RangeDeleted(version, walked),
        Response::Executed(executed) => WireResponse::Executed(executed),
        Response::Cut(positions) => WireResponse::Cut(positions),
        Response::Internal(bytes) => WireResponse::Internal(bytes),
        Response::Turn { granted } => WireResponse::Turn(granted),
        Response::Namespace(response)
            if response.provenance != namespace::Provenance::default() =>
        {
            WireResponse::NamespaceWithProvenance(response.provenance, response)
        }
        Response::Namespace(response) => WireResponse::Namespace(response),
        Response::Branches(branches) => WireResponse::Branches(branches),
        // These never leave the node that produced them.
        Response::Growth { .. }
        | Response::Timers { .. }
        | Response::Leaders(_)
        | Response::Corruption(_)
        | Response::Salvaged(_)
        | Response::Compared(_)
        | Response::SnapshotPage(_)
        | Response::Rebuilding { .. } => {
            let reason = "the peer protocol cannot encode this response";
            return Err(Failure::new(ErrorKind::Internal, Applied::Unknown, reason));
        }
    })
}

fn decode(reply: WireResponse) -> Response {
    match reply {
        WireResponse::Written(version) => Response::Written { version },
        WireResponse::Value(value, version, expires_at) => Response::Value {
            value,
            version,
            expires_at,
        },
        WireResponse::Absent => Response::Absent,
        WireResponse::Page(page) => Response::Page(page),
        WireResponse::Counted(version, value) => Response::Counted { version, value },
        WireResponse::Transacted(version, succeeded, answers) => Response::Transacted {
            version,
            succeeded,
            answers,
        },
        WireResponse::Watched(events, cursor) => Response::Watched(WatchPage::new(events, cursor)),
        WireResponse::WatchedWithExpiries(events, cursor, expiries) => {
            let mut page = WatchPage::new(events, cursor);
            page.expiries = expiries;
            Response::Watched(page)
        }
        WireResponse::Compacted(group, oldest) => Response::Compacted { group, oldest },
        WireResponse::Replicas {
            voters,
            outgoing,
            learners,
            leader,
        } => {
            let mut replicas = Replicas::default();
            (replicas.voters, replicas.outgoing) = (voters, outgoing);
            (replicas.learners, replicas.leader) = (learners, leader);
            Response::Replicas(replicas)
        }
        WireResponse::Map(map) => Response::Map(map),
        WireResponse::Edited(version, results) => Response::Edited { version, results },
        WireResponse::RangeCounted(walked, expires_at) => {
            Response::RangeCounted { walked, expires_at }
        }
        WireResponse::RangeDeleted(version, walked) => Response::RangeDeleted { version, walked },
        WireResponse::Executed(executed) => Response::Executed(executed),
        WireResponse::Cut(positions) => Response::Cut(positions),
        WireResponse::Internal(bytes) => Response::Internal(bytes),
        WireResponse::Turn(granted) => Response::Turn { granted },
        WireResponse::Namespace(response) => Response::Namespace(response),
        WireResponse::NamespaceWithProvenance(provenance, mut response) => {
            response.provenance = provenance;
            Response::Namespace(response)
        }
        WireResponse::Branches(branches) => Response::Branches(branches),
    }
}

#[cfg(test)]
mod tests;
