//! How a leader hands over its leadership (dissertation §3.10).
//!
//! **Invariant: once a leader has told another replica to campaign, no earlier heartbeat round
//! gives the leader a lease.** Voters consider that replica's vote request even if they hear from
//! the leader. So the request carries the leader's newest round, and a voter that has heard a later
//! one ignores it. No round begins until the transfer has ended. If the leader gives up the
//! transfer and the request arrives late, the voters that support the leader's new lease have heard
//! a later round and ignore it.

use norikv_types::{Mono, NodeId};

use crate::protocol::{Config, ProposalId};

/// A leadership transfer in progress.
#[derive(Debug)]
pub(crate) struct LeadershipTransfer {
    proposal: ProposalId,
    to: NodeId,
    /// When the leader gives up and keeps leading.
    deadline: Mono,
    /// The round in which the target was told to campaign; no round begins after it.
    transfer_round: Option<u64>,
}

impl LeadershipTransfer {
    /// "If leadership transfer does not complete after about an election timeout, the prior leader
    /// aborts the transfer" (dissertation §3.10).
    pub(crate) fn new(proposal: ProposalId, to: NodeId, config: &Config, now: Mono) -> Self {
        Self {
            proposal,
            to,
            deadline: now + config.election_timeout_max,
            transfer_round: None,
        }
    }

    /// The leader sent `TimeoutNow` in `round`.
    pub(crate) const fn timeout_now_sent(&mut self, round: u64) {
        self.transfer_round = Some(round);
    }

    /// Whether this transfer told `candidate` to campaign in `round`.
    pub(crate) fn sponsors(&self, candidate: NodeId, round: u64) -> bool {
        self.to == candidate && self.transfer_round == Some(round)
    }

    /// Whether no round may begin.
    pub(crate) const fn blocks_rounds(&self) -> bool {
        self.transfer_round.is_some()
    }

    pub(crate) const fn target(&self) -> NodeId {
        self.to
    }

    pub(crate) const fn deadline(&self) -> Mono {
        self.deadline
    }

    /// Ends the transfer and returns the proposal id for the response to the host.
    pub(crate) const fn into_proposal(self) -> ProposalId {
        self.proposal
    }
}
