//! Decides when to attempt the repair of one local replica, and remembers how the attempts have ended.
//!
//! ```text
//! Waiting ── due ──► Running ─┬─ repaired ───► Waiting, until the storage confirms it
//!                             ├─ failed ─────► Waiting, twice as long as the last time
//!                             └─ postponed ──► Waiting, briefly
//! ```
//!
//! **Invariant: a replica has at most one attempt, and the repair never gives up.** A peer with an intact copy
//! may return at any time. Only an operator ends the wait, by a [discard](super::command).

use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::RepairState;
use norikv_types::{GroupId, Mono};

use super::Env;
use super::attempt::{Attempt, Outcome, Progress};
use super::calls::{CallResult, Calls};
use crate::ports::repair::{Hole, Step};

#[derive(Debug)]
pub(super) struct Repair {
    group: GroupId,
    phase: Phase,
    problem: Problem,
    /// How many attempts in a row have failed, and the cause of the last failure.
    failures: u32,
    cause: RepairState,
    /// When an attempt may next read all tables of the group.
    verify_at: Mono,
    /// The holes that the last exhaustive attempt has left.
    exhausted: Vec<Hole>,
}

#[derive(Debug)]
enum Phase {
    Waiting { until: Mono },
    Running(Attempt),
}

/// What the attempts so far have tried to repair.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Problem {
    Corrupt,
    /// The replica lacks the result of a discard.
    Frozen,
}

impl Repair {
    pub(super) fn new(group: GroupId, now: Mono) -> Self {
        Self {
            group,
            phase: Phase::Waiting {
                until: now + HANDOVER_TIME,
            },
            problem: Problem::Corrupt,
            failures: 0,
            cause: RepairState::Pending,
            verify_at: now,
            exhausted: Vec::new(),
        }
    }

    pub(super) fn begin_attempt(&mut self, env: &mut Env<'_>, calls: &mut Calls) {
        assert!(self.is_due(env.cx.now), "one attempt runs at a time");
        // A failure may lead to a discard. After that no peer can fill this replica's other holes, so
        // all of them must be known before.
        let first_step = if self.failures > 0 && env.cx.now >= self.verify_at {
            self.verify_at = env.cx.now + VERIFY_INTERVAL;
            Step::Verify
        } else {
            Step::Inspect
        };
        let attempt = Attempt::start(env, calls, self.group, self.failures, first_step);
        self.phase = Phase::Running(attempt);
    }

    pub(super) fn poll(&mut self, env: &mut Env<'_>, calls: &mut Calls) {
        if let Phase::Running(attempt) = &mut self.phase {
            let progress = attempt.poll(env, calls);
            return self.note_progress(env.cx.now, progress);
        }
        let problem = if env.replicas.is_frozen(self.group) {
            Problem::Frozen
        } else {
            Problem::Corrupt
        };
        // Failures before a discard say nothing about the snapshot that follows it, and vice versa.
        if problem != self.problem {
            *self = Self {
                problem,
                verify_at: self.verify_at,
                ..Self::new(self.group, env.cx.now)
            };
        }
    }

    pub(super) fn handle_result(
        &mut self,
        env: &mut Env<'_>,
        calls: &mut Calls,
        result: CallResult,
    ) {
        let progress = self.attempt().handle_result(env, calls, result);
        self.note_progress(env.cx.now, progress);
    }

    /// Ends the attempt that has asked the host to restore the suspended replica.
    pub(super) fn handle_restored(&mut self, now: Mono, is_started: bool) {
        let progress = self.attempt().handle_restored(is_started);
        self.note_progress(now, progress);
    }

    pub(super) fn is_due(&self, now: Mono) -> bool {
        matches!(self.phase, Phase::Waiting { until } if until <= now)
    }

    pub(super) const fn is_running(&self) -> bool {
        matches!(self.phase, Phase::Running(_))
    }

    /// Whether the replica has tried everything to fill `holes`. A hole that was found or narrowed since
    /// needs another attempt.
    pub(super) fn has_exhausted(&self, holes: &[Hole]) -> bool {
        self.exhausted == holes
    }

    /// A few failures are not worth an operator's attention.
    pub(super) const fn state(&self) -> RepairState {
        if self.failures < FAILURES_REPORTED {
            RepairState::Pending
        } else {
            self.cause
        }
    }

    fn attempt(&mut self) -> &mut Attempt {
        match &mut self.phase {
            Phase::Running(attempt) => attempt,
            Phase::Waiting { .. } => unreachable!("an attempt outlives its calls"),
        }
    }

    fn note_progress(&mut self, now: Mono, progress: Progress) {
        if let Some(holes) = self.attempt().take_exhausted() {
            self.exhausted = holes;
        }
        let Progress::Ended(outcome) = progress else {
            return;
        };
        let pause = match outcome {
            Outcome::Repaired => {
                self.failures = 0;
                self.verify_at = now;
                REPORT_DELAY
            }
            Outcome::Failed(cause) => {
                let pause = PAUSE_MIN * (1 << self.failures.min(DOUBLINGS_MAX));
                self.failures = self.failures.saturating_add(1);
                self.cause = cause;
                pause
            }
            Outcome::Postponed => PAUSE_MIN,
        };
        self.phase = Phase::Waiting { until: now + pause };
    }
}

/// The pause after a failed attempt grows to 6.4 s.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const DOUBLINGS_MAX: u32 = 6;
/// These take over a second.
const FAILURES_REPORTED: u32 = 5;
/// A leader hands over first, so that no write waits for the repair.
const HANDOVER_TIME: Duration = Duration::from_millis(300);
/// By then the storage has reported that a repaired group needs nothing more.
const REPORT_DELAY: Duration = Duration::from_secs(2);
const VERIFY_INTERVAL: Duration = Duration::from_secs(600);
