//! Decides what to do about entries whose receipt a peer has not confirmed.
//!
//! **Invariant: delay alone is no evidence of loss.** On a busy link the entries still wait in a queue,
//! and a copy would only lengthen it. So the leader sends a *loss probe*: an empty append that follows
//! the last entry sent. A peer that lacks the entries rejects it, and only then are they resent.
//!
//! A long timer covers a peer that neither rejects nor confirms. It doubles until a confirmation comes
//! promptly, as in Karn's algorithm, so a slow link soon stops getting copies.

use norikv_types::Mono;

#[cfg(feature = "mutants")]
use super::mutants;
use crate::protocol::Config;

/// Times the wait for one peer's next confirmation.
#[derive(Debug)]
pub(super) struct LossTimer {
    since: Mono,
    /// Whether the current wait has needed a loss probe.
    is_overdue: bool,
    doublings: u8,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum LossAction {
    Wait,
    Probe,
    Resend,
}

impl LossTimer {
    pub(super) const fn new(now: Mono) -> Self {
        Self {
            since: now,
            is_overdue: false,
            doublings: 0,
        }
    }

    /// Entries were sent, and all earlier ones are confirmed.
    pub(super) const fn start(&mut self, now: Mono) {
        self.since = now;
    }

    /// The peer has confirmed further entries.
    pub(super) const fn note_progress(&mut self, now: Mono) {
        if !self.is_overdue {
            self.doublings = 0;
        }
        self.is_overdue = false;
        self.since = now;
    }

    /// Called at each heartbeat while entries are unconfirmed.
    pub(super) fn check(&mut self, config: &Config, now: Mono) -> LossAction {
        let waited = now.since(self.since);
        if waited < config.election_timeout_min {
            return LossAction::Wait;
        }
        #[cfg(feature = "mutants")]
        if mutants::resends_queued_entries() {
            return LossAction::Resend;
        }
        self.is_overdue = true;
        let timeouts = RESEND_AFTER_TIMEOUTS << self.doublings;
        if waited < config.election_timeout_min.saturating_mul(timeouts) {
            return LossAction::Probe;
        }
        self.doublings = (self.doublings + 1).min(DOUBLINGS_MAX);
        LossAction::Resend
    }
}

/// The election timeouts without a confirmation after which entries are first resent without evidence.
const RESEND_AFTER_TIMEOUTS: u32 = 32;
const DOUBLINGS_MAX: u8 = 3;
