//! A leader's handling of the answers to its appends.

use norikv_types::{LogIndex, Mono, NodeId, Version};

use super::Replication;
use crate::log::Log;
use crate::protocol::{AppendOutcome, AppendReply, Event, Misuse, Outbox};

/// What a peer's answer advanced.
#[derive(Debug, Default)]
pub(crate) struct Advance {
    /// The peer's match index, if it grew.
    pub(crate) match_index: Option<LogIndex>,
    /// Whether the peer answered a later round than before.
    pub(crate) round: bool,
}

impl Replication {
    /// Updates a peer's progress from a validated reply of this term. `round` is the leader's
    /// newest.
    #[inline]
    pub(crate) fn receive_reply(
        &mut self,
        from: NodeId,
        reply: AppendReply,
        round: u64,
        log: &Log,
        now: Mono,
        outbox: &mut Outbox,
    ) -> Advance {
        let Some(peer) = self
            .peer_mut(from)
            .filter(|peer| reply.round >= peer.since_round)
        else {
            return Advance::default();
        };
        let start = log.start().index;
        let (state, matched, answered) = (peer.state(), peer.match_index, peer.acked_round);
        let confirmed = peer.confirmed_index();
        match reply.outcome {
            // It answers an append of an earlier term.
            AppendOutcome::Outdated => return Advance::default(),
            AppendOutcome::Accepted {
                match_index,
                received_index,
                installing,
            } => peer.accepted(reply.round, match_index, received_index, installing, start),
            AppendOutcome::Rejected { prev_index, hint } => {
                let agreed = if hint.index < start {
                    // The leader's log begins after the hint, so trust the peer's hint.
                    hint.index
                } else {
                    log.agreement_before(hint).index
                };
                peer.rejected(prev_index, agreed);
                // The round rules out a delayed rejection from before the acknowledgement.
                if prev_index <= matched
                    && reply.round > peer.match_round.max(answered)
                    && let Some(term) = log.term(prev_index)
                {
                    let acknowledged = Version {
                        term,
                        index: prev_index,
                    };
                    outbox.event(Event::PeerLostEntries {
                        peer: from,
                        acknowledged,
                    });
                }
            }
        }
        peer.answered(reply.round, now);
        if peer.confirmed_index() > confirmed {
            peer.loss_timer.note_progress(now);
        }
        if peer.match_index > matched {
            peer.match_round = round;
        }
        if peer.state() != state {
            outbox.event(Event::PeerStateChanged {
                peer: from,
                state: peer.state(),
            });
        }
        Advance {
            match_index: Some(peer.match_index).filter(|index| *index > matched),
            round: peer.acked_round > answered,
        }
    }
}

/// Checks an answer to a leader whose log ends at `last` and whose newest round is `round`.
///
/// # Errors
/// An answer to a message that the leader cannot have sent.
pub(crate) fn check_reply(reply: &AppendReply, last: LogIndex, round: u64) -> Result<(), Misuse> {
    match reply.outcome {
        AppendOutcome::Outdated => Ok(()),
        _ if reply.round > round => Err(Misuse::AnswersUnasked),
        AppendOutcome::Accepted {
            match_index,
            received_index,
            ..
        } if match_index > received_index || received_index > last => {
            Err(Misuse::AcknowledgesUnsent)
        }
        AppendOutcome::Rejected { prev_index, hint }
            if prev_index > last || hint.index > prev_index =>
        {
            Err(Misuse::AcknowledgesUnsent)
        }
        AppendOutcome::Accepted { .. } | AppendOutcome::Rejected { .. } => Ok(()),
    }
}
