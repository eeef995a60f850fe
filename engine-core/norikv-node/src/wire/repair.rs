//! The messages with which replicas repair each other. They need no leader.

use alloc::vec::Vec;

use norikv_types::{GroupId, LogIndex, NodeId};
use serde::{Deserialize, Serialize};

use crate::PortError;
use crate::ports::RepairResponse;
use crate::ports::repair::Step;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum RepairMessage {
    /// Has the receiver's storage take a step.
    Request {
        id: CallId,
        group: GroupId,
        step: Step,
    },
    Response {
        id: CallId,
        result: Result<ReplicaReport, PortError>,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CallId {
    /// The boot number of the node that sent the request.
    pub(crate) boot: u64,
    pub(crate) number: u64,
}

/// The storage's response, and what only the node knows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ReplicaReport {
    pub(crate) stored: RepairResponse,
    pub(crate) activity: Activity,
    /// Whether it has already tried everything to fill its holes.
    pub(crate) is_exhausted: bool,
    /// By its newest configuration.
    pub(crate) members: Vec<NodeId>,
    /// Its log begins after this index. For a suspended replica, this is the oldest snapshot that it can use.
    pub(crate) released: LogIndex,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Activity {
    NoReplica,
    Applying,
    /// Its applied index stays where it is.
    Blocked,
}
