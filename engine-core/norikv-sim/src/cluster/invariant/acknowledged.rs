//! A write is acknowledged only when it is durable on a majority of an active configuration. A
//! joint configuration needs a majority of both halves.

use nori_raft::Configuration;
use norikv_types::{GroupId, NodeId, Version};

use super::configuration::is_quorum;
use crate::cluster::Violation;

/// Checks that the nodes for which `holds` is true are a majority of one of the `configurations`.
pub(super) fn check<'a>(
    group: GroupId,
    mut configurations: impl Iterator<Item = &'a Configuration>,
    holds: impl Fn(NodeId) -> bool,
    version: Version,
) -> Result<(), Violation> {
    if configurations.any(|own| is_quorum(own, &holds)) {
        return Ok(());
    }
    Err(Violation::AcknowledgedTooEarly { group, version })
}
