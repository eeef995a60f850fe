//! A leader's view of the snapshots on their way to its peers (Raft §7).

use norikv_types::{LogIndex, NodeId};

use super::Replication;
use super::progress::{Peer, Progress, SnapshotTransfer};
use crate::protocol::{Event, Outbox, Output, PeerState, SnapshotMeta};

impl Replication {
    /// Handles the result of a snapshot export for a peer. A failed export is requested again after
    /// the peer's next answer.
    pub(crate) fn snapshot_exported(&mut self, to: NodeId, snapshot: Option<SnapshotMeta>) {
        if let Some(peer) = self.peer_mut(to)
            && matches!(
                peer.progress,
                Progress::Snapshot(SnapshotTransfer::Exporting)
            )
        {
            match snapshot {
                Some(SnapshotMeta { index, .. }) => {
                    peer.progress = Progress::Snapshot(SnapshotTransfer::Sending { index });
                }
                None => peer.probe_from(peer.match_index.next(), true),
            }
        }
    }

    /// The transfer to a peer ended in `round`.
    pub(crate) fn snapshot_sent(&mut self, to: NodeId, ok: bool, round: u64) {
        if let Some(peer) = self.peer_mut(to)
            && let Progress::Snapshot(SnapshotTransfer::Sending { index }) = peer.progress
        {
            if ok {
                peer.progress = Progress::Snapshot(SnapshotTransfer::Sent { index, round });
            } else {
                peer.probe_from(peer.match_index.next(), true);
            }
        }
    }

    /// A peer lost the entry at `index`, and the leader's log begins after it, at `start`: the peer
    /// gets a snapshot.
    pub(crate) fn peer_lost_compacted(
        &mut self,
        id: NodeId,
        index: LogIndex,
        start: LogIndex,
        outbox: &mut Outbox,
    ) {
        if let Some(peer) = self.peer_mut(id)
            && peer.state() != PeerState::Snapshot
        {
            peer.forget_from(index);
            peer.start_snapshot(start, outbox);
        }
    }
}

impl Peer {
    /// The peer needs a snapshot that reaches `start` at least. Asks the host for one, unless the
    /// peer is installing it.
    pub(super) fn start_snapshot(&mut self, start: LogIndex, outbox: &mut Outbox) {
        let export = self.needs_snapshot(start);
        outbox.event(Event::PeerStateChanged {
            peer: self.id,
            state: PeerState::Snapshot,
        });
        if export {
            outbox.push(Output::ExportSnapshot { to: self.id });
        }
    }
}
