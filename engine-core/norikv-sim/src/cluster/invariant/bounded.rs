//! The number of tasks that wait for the workers of a node is bounded, and so is the number of
//! messages in flight between nodes.

use norikv_types::NodeId;

use crate::cluster::Violation;

pub(crate) fn check(node: NodeId, waiting: usize) -> Result<(), Violation> {
    if waiting <= WAITING_MAX {
        return Ok(());
    }
    Err(Violation::Unbounded { node, waiting })
}

/// Checks the number of messages in flight after `node` has sent one.
pub(crate) fn check_network(node: NodeId, in_flight: usize) -> Result<(), Violation> {
    if in_flight <= IN_FLIGHT_MAX {
        return Ok(());
    }
    Err(Violation::TooManyMessages { node, in_flight })
}

/// The maximum number of messages in flight, summed over all nodes.
const IN_FLIGHT_MAX: usize = 20_000;
/// The maximum number of tasks waiting for the workers of one node.
const WAITING_MAX: usize = 4_096;
