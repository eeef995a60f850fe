//! Waits longer for a peer whose heartbeats have lately been late.
//!
//! On a congested link, a heartbeat waits in a router's queue, or is lost and retransmitted. No priority
//! prevents that. So the timeout follows the observed delays, as a retransmission timeout does.
//!
//! **Invariant: the timeout grows by at most the longest election timeout**, and not at all for a peer
//! whose heartbeats were punctual until it died.

use core::time::Duration;

use super::Liveness;
use crate::base::context::Context;
use crate::config::RaftOptions;
use crate::replicas::LocalReplicas;

/// How much longer than usual a peer may be silent.
#[derive(Debug)]
pub(super) struct Slack(pub(super) Duration);

impl Slack {
    /// Notes the time between two of the peer's `Alive` items.
    pub(super) fn observe(&mut self, options: &RaftOptions, gap: Duration) {
        let lateness = gap.saturating_sub(options.heartbeat_interval);
        // It halves in about 45 heartbeats.
        self.0 = self.0 * 63 / 64;
        // A shorter delay is ordinary scheduling, and a longer one was an outage.
        if (options.heartbeat_interval / 10..options.election_timeout_max * 3).contains(&lateness) {
            self.0 = (self.0 + lateness * LATENESS_FACTOR).min(options.election_timeout_max);
        }
    }
}

impl Liveness {
    /// Passes the slack of each overdue peer to the Rafts. Call it before their timers are checked.
    pub(crate) fn tolerate_late_peers(&self, cx: &Context, replicas: &mut LocalReplicas) {
        let options = &cx.config.raft;
        for (node, peer) in &self.heard {
            let overdue_at = peer.at + options.election_timeout_min;
            let until = overdue_at + peer.slack.0;
            // The heartbeats of a frame are handled a moment before its `Alive`.
            let margin = options.heartbeat_interval / 10;
            if (overdue_at - margin..until - margin).contains(&cx.now) && !self.is_down(*node) {
                replicas.tolerate_silence(*node, until);
            }
        }
    }
}

/// A retransmission takes a few round trips, each with this delay in both directions.
const LATENESS_FACTOR: u32 = 4;
