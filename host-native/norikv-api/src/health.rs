//! The body of `GET /admin/health`.

use serde::{Deserialize, Serialize};

use crate::ReportBody;

/// The health of a cluster, which one node has gathered from all that answer it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HealthBody {
    /// Whether every group has a leader and a majority.
    pub serves: bool,
    /// What is wrong, and what mends it.
    pub problems: Vec<String>,
    /// The members that did not answer in time.
    pub missing: Vec<u64>,
    /// For each member, whether it may stop now.
    pub stops: Vec<MayStopBody>,
    /// The report of each member that answered.
    pub reports: Vec<ReportBody>,
}

/// Whether every group keeps a majority that has caught up, if one node stops now.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MayStopBody {
    /// The node.
    pub node: u64,
    /// The verdict.
    pub may_stop: bool,
    /// Whether a refusal lasts until an operator adds replicas.
    pub lasting: bool,
    /// The verdict as a sentence.
    pub reason: String,
}
