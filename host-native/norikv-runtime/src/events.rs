//! Writes the node's events to the process's log.

use norikv_node::Event;
use norikv_types::NodeId;

/// Logs `event` of the node `own`, if an operator may want to know of it.
pub(crate) fn log(own: NodeId, event: &Event) {
    match event {
        Event::Halted(error) => tracing::error!(%error, "the node stopped acknowledging"),
        Event::Raft { group, event: raft } => {
            tracing::debug!(group = group.0, event = ?raft, "raft");
        }
        Event::Member(member) => {
            tracing::info!(node = member.node.0, state = member.state.word(), "member");
        }
        Event::SnapshotSent { group, to, ok } => {
            tracing::info!(group = group.0, to = to.0, ok, "snapshot sent");
        }
        Event::SnapshotInstalled {
            group,
            from,
            version,
        } => {
            tracing::info!(group = group.0, from = from.0, %version, "snapshot installed");
        }
        Event::ReplicaLost { group, node } => {
            tracing::warn!(
                group = group.0,
                node = node.0,
                "a voter lost its replica, or may have lost its vote; it gets a new one"
            );
        }
        Event::ReplicaRemoved { group } => {
            tracing::info!(
                group = group.0,
                "the group counts without this replica: erasing it"
            );
        }
        Event::ReplicaBegun { group } => {
            tracing::info!(group = group.0, "an empty replica begins");
        }
        Event::Settled(standing) => {
            tracing::info!(?standing, "this node's part in the cluster is decided");
        }
        Event::AwaitsPeers(nodes) => {
            let nodes: Vec<u64> = nodes.iter().map(|node| node.0).collect();
            tracing::warn!(?nodes, "{AWAITS_PEERS}");
        }
        Event::PeerRefused(mismatch) => tracing::error!("{mismatch}"),
        Event::MapFounded => tracing::info!("the cluster gets a map"),
        Event::MapLearnt { revision } => tracing::debug!(revision, "the cluster's map changed"),
        Event::Dismissed => tracing::warn!("{own} {DISMISSED}"),
        Event::FrameRefused { from, reason } => {
            tracing::warn!(from = from.0, ?reason, "frame refused");
        }
        _ => {}
    }
}

/// Logged when a node starts on an empty directory while other nodes are missing.
const AWAITS_PEERS: &str = "this node has no data yet and waits for these nodes, to hear whether the \
    cluster exists: start them. If the cluster is new and they come later, start this node and \
    others, a majority of all, with --found. If other machines took their places, these connect to this \
    node where it listened before; if it listens elsewhere now, remove it and invite it anew";
/// Logged when this node was removed from its cluster.
const DISMISSED: &str = "was removed from the cluster: stop it, and remove its data directory";
