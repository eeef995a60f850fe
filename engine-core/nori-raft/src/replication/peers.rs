//! A leader's set of peers: members join and leave, lose their logs, or become unreachable.

use norikv_types::{LogIndex, Mono, NodeId};

use super::Replication;
use super::progress::Peer;
use crate::protocol::{Config, Configuration};

impl Replication {
    /// New members get entries. Removed ones get them for a while, to learn of their removal.
    /// Witnesses get them without commands. `round` is the leader's newest.
    pub(crate) fn set_members(
        &mut self,
        configuration: &Configuration,
        config: &Config,
        round: u64,
        now: Mono,
    ) {
        let remove_at = now + REMOVAL_GRACE_TIMEOUTS * config.election_timeout_max;
        let members = configuration.members();
        // Drop a removed witness at once. It would no longer be marked as a witness, so it would be
        // sent commands.
        let before = self.peers.len();
        self.peers
            .retain(|peer| !peer.witness || members.contains(&peer.id));
        self.has_dropped_peers |= self.peers.len() < before;
        for peer in &mut self.peers {
            match (members.contains(&peer.id), peer.remove_at) {
                (true, None) => {}
                // It may have erased its data.
                (true, Some(_)) => {
                    *peer = Peer::new(peer.id, self.first_index, now);
                    peer.since_round = round + 1;
                }
                (false, earlier) => peer.remove_at = earlier.or(Some(remove_at)),
            }
        }
        for id in members {
            if id != config.id && self.peer(id).is_none() {
                let mut peer = Peer::new(id, self.first_index, now);
                // A node that was a member in this term before may have answered rounds then.
                if self.has_dropped_peers {
                    peer.since_round = round + 1;
                }
                self.peers.push(peer);
            }
        }
        self.peers.sort_unstable_by_key(|peer| peer.id);
        for peer in &mut self.peers {
            peer.witness = configuration.is_witness(peer.id);
        }
    }

    /// Drops removed members that have had time to learn of their removal.
    pub(super) fn forget_removed(&mut self, now: Mono) {
        let before = self.peers.len();
        self.peers
            .retain(|peer| peer.remove_at.is_none_or(|at| now < at));
        self.has_dropped_peers |= self.peers.len() < before;
    }

    /// A peer has lost its log: its acknowledgements no longer count, and it is probed from the
    /// log's end, `last`. `round` is the leader's newest.
    pub(crate) fn reset_peer(&mut self, id: NodeId, last: LogIndex, round: u64, now: Mono) {
        let Some(peer) = self.peer_mut(id) else {
            return;
        };
        // Skip this if it was done before and the peer has not answered since.
        if peer.since_round == 0 || peer.acked_round >= peer.since_round {
            let remove_at = peer.remove_at;
            *peer = Peer::new(id, last.next(), now);
            peer.remove_at = remove_at;
            peer.since_round = round + 1;
        }
    }

    /// Messages under way to `id` are lost. Returns whether it is a peer.
    pub(crate) fn unreachable(&mut self, id: NodeId) -> bool {
        self.peer_mut(id).map(Peer::unreachable).is_some()
    }
}

/// Election timeouts for which a removed member still gets entries.
const REMOVAL_GRACE_TIMEOUTS: u32 = 3;
