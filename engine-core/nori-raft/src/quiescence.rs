//! How an idle group quiesces and wakes.
//!
//! Owns [`Quiescence`]: whether the replica is quiesced, and which peers agreed to quiesce. Uses
//! `protocol`.
//!
//! **Invariant: quiescence does not affect safety, only how a leader's failure is detected.** A
//! quiesced replica has no lease and no running timer, and sends nothing. Any message wakes it,
//! except a late one from before it quiesced. Its host watches the leader's node, and wakes the
//! replica when that node is gone or has restarted ([`Input::Wake`](crate::Input::Wake)).
//!
//! A leader may quiesce when every peer holds its whole log durably, all of it is committed and
//! applied, and no request came for [`Config::quiesce_after`]. It then sends [`Body::Quiesce`] in
//! place of its heartbeat. A follower with the same log, all committed and applied, agrees and
//! stops its timer. Once all have agreed to the same round the leader stops, too. If a response is
//! lost, the leader asks again with the next heartbeat; a follower that it cannot reach keeps it
//! awake. After waking, a leader uses higher round numbers, so that a follower can distinguish new
//! messages from delayed ones.

use alloc::vec::Vec;

use norikv_types::{Mono, NodeId, Term};

use crate::protocol::{Body, Config, Message};

/// Whether a replica is quiesced, or is about to be.
#[derive(Debug)]
pub(crate) struct Quiescence {
    sleep: Sleep,
    /// When the last request came, or the replica woke.
    active_at: Mono,
}

#[derive(Debug, PartialEq, Eq)]
enum Sleep {
    Awake,
    /// The leader asked its peers to quiesce in `round`, and is collecting their agreement.
    Asked {
        round: u64,
        agreed: Vec<NodeId>,
    },
    Asleep,
}

impl Quiescence {
    pub(crate) const fn new(now: Mono) -> Self {
        Self {
            sleep: Sleep::Awake,
            active_at: now,
        }
    }

    pub(crate) const fn is_asleep(&self) -> bool {
        matches!(self.sleep, Sleep::Asleep)
    }

    pub(crate) fn fall_asleep(&mut self) {
        self.sleep = Sleep::Asleep;
    }

    /// A leader asked its peers to quiesce in `round`.
    pub(crate) fn request(&mut self, round: u64) {
        self.sleep = Sleep::Asked {
            round,
            agreed: Vec::new(),
        };
    }

    /// The peer `from` agreed in `round`. Returns whether it was the last of `peers` to do so.
    pub(crate) fn agree(
        &mut self,
        from: NodeId,
        round: u64,
        mut peers: impl Iterator<Item = NodeId>,
    ) -> bool {
        let Sleep::Asked {
            round: asked,
            agreed,
        } = &mut self.sleep
        else {
            return false;
        };
        if round != *asked || agreed.contains(&from) {
            return false;
        }
        agreed.push(from);
        peers.all(|peer| agreed.contains(&peer))
    }

    /// Withdraws a leader's request to quiesce.
    pub(crate) fn cancel_request(&mut self) {
        if matches!(self.sleep, Sleep::Asked { .. }) {
            self.sleep = Sleep::Awake;
        }
    }

    /// Wakes the replica, or restarts its idle time.
    pub(crate) fn note_activity(&mut self, now: Mono) {
        self.sleep = Sleep::Awake;
        self.active_at = now;
    }

    /// Whether no request came for [`Config::quiesce_after`].
    pub(crate) fn is_idle(&self, config: &Config, now: Mono) -> bool {
        config
            .quiesce_after
            .is_some_and(|after| now.since(self.active_at) >= after)
    }

    /// Whether the replica is quiesced and `message` wakes it: late messages from before it
    /// quiesced do not. `term` is the replica's term, and `round` is the newest heartbeat round
    /// that it received from its leader.
    #[inline]
    pub(crate) fn is_woken_by(&self, message: &Message, term: Term, round: u64) -> bool {
        if !self.is_asleep() {
            return false;
        }
        let late = match &message.body {
            // Decided when the request is handled.
            Body::Quiesce(_) => true,
            Body::Append(append) => {
                let heard =
                    append.round < round || (append.round == round && append.entries.is_empty());
                message.term < term || (message.term == term && heard)
            }
            // Late responses, unless they are of a later term.
            Body::AppendReply(_)
            | Body::QuiesceReply { .. }
            | Body::PreVoteReply { .. }
            | Body::ReadIndexReply { .. }
            | Body::VoteReply { .. } => message.term <= term,
            _ => false,
        };
        !late
    }
}
