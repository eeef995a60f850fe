//! A leader's heartbeat: when it is due, and whether a quorum still answers.

use core::time::Duration;

use norikv_types::{Mono, NodeId};

use super::Replication;
use super::progress::Peer;
use crate::protocol::{Config, Configuration, VoteResult};

impl Replication {
    /// Whether the heartbeat is due. If so, schedules the next one.
    pub(crate) fn take_heartbeat(&mut self, config: &Config, now: Mono) -> bool {
        let due = now >= self.heartbeat_at;
        if due {
            self.heartbeat_at = next_beat(config.heartbeat_interval, now);
        }
        due
    }

    /// The leader did not run for `delay`, so its peers had nothing to respond to.
    pub(crate) fn excuse(&mut self, delay: Duration, now: Mono) {
        for peer in &mut self.peers {
            peer.last_contact = now.min(peer.last_contact + delay);
        }
    }

    /// Makes check-quorum count `id` as if it had responded `at` that time.
    pub(crate) fn assume_contact(&mut self, id: NodeId, at: Mono) {
        if let Some(peer) = self.peer_mut(id) {
            peer.last_contact = peer.last_contact.max(at);
        }
    }

    /// The leader wakes. The peers were silent because they slept: check-quorum counts from now.
    pub(crate) fn wake(&mut self, config: &Config, now: Mono) {
        for peer in &mut self.peers {
            peer.last_contact = now;
        }
        self.heartbeat_at = next_beat(config.heartbeat_interval, now);
    }

    /// Whether a quorum answered within an election timeout (check-quorum, dissertation §6.2).
    pub(crate) fn has_quorum(
        &self,
        configuration: &Configuration,
        config: &Config,
        now: Mono,
    ) -> bool {
        let is_recent = |peer: &Peer| now.since(peer.last_contact) < config.election_timeout_max;
        let heard = |id| Some(id == config.id || self.peer(id).is_some_and(is_recent));
        configuration.quorum().vote_result(heard) == VoteResult::Won
    }

    /// When to send heartbeats next; `None` without peers.
    pub(crate) fn heartbeat_at(&self) -> Option<Mono> {
        (!self.peers.is_empty()).then_some(self.heartbeat_at)
    }
}

/// The next multiple of the heartbeat `interval` after `now`. This aligns the heartbeats of all
/// groups on a node, so that one frame per peer carries them all.
#[must_use]
pub fn next_beat(interval: Duration, now: Mono) -> Mono {
    let interval = u64::try_from(interval.as_nanos()).unwrap_or(u64::MAX);
    let beats = now.as_nanos() / interval.max(1);
    Mono::from_nanos((beats.saturating_add(1)).saturating_mul(interval))
}

#[cfg(test)]
mod tests;
