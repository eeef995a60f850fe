//! One try at a snapshot or a cut. [The parent module](super) explains why its result is a state that existed.
//!
//! ```text
//! Settling ──► Pinning ──► Validating ── no conflict ──► taken
//!    └────────────┴────────────┴── otherwise: every node ends the pause, and drops its pin
//! ```
//!
//! **Invariant: only the nodes that have reported their pin before the validation began get a seal.**
//! A cut pins nothing. Its second round gives the positions, and the times by which values have expired there.

use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::{GroupPosition, SnapshotId};
use norikv_types::{GroupId, Mono, NodeId, Version};

use super::Env;
use super::round::{self, Findings, Obstacle, Round};
use crate::base::context::Context;
use crate::base::ids::{PendingId, ReadId, RoundId};
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::ports::inspection::{Check, GroupView};
use crate::serving::requests::Client;
use crate::wire::{Ending, Pause, Seal, Step, Taken, Target};

#[derive(Debug)]
pub(super) struct Attempt {
    id: SnapshotId,
    pub(super) target: Target,
    mode: Mode,
    pub(super) requester: Requester,
    phase: Phase,
    began: Mono,
    /// The duration of its shortest round.
    pub(super) round_trip: Option<Duration>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    /// Succeeds if nobody writes the keys meanwhile.
    Validated,
    /// For one group: keeps only the pins of one view without a lock, which no write can spoil.
    OneView,
    /// Like `Validated`, with writes held back for at most this time.
    Paused(Duration),
}

#[derive(Debug)]
pub(super) enum Requester {
    Read(ReadId),
    /// Requests with [`Work::PausedAttempt`](crate::wire::Work::PausedAttempt) for the same target.
    Pauses(Vec<PendingId>),
}

#[derive(Debug)]
enum Phase {
    Settling,
    Pinning {
        positions: Vec<(GroupId, Version)>,
    },
    Validating {
        check: Check,
        holders: Vec<NodeId>,
        /// One for each group.
        views: Vec<GroupView>,
        began: Mono,
    },
}

#[must_use]
pub(super) enum Progress {
    NextRound,
    Done(Result<Taken, Obstacle>),
}

impl Mode {
    const fn pause_limit(self) -> Option<Duration> {
        match self {
            Self::Paused(limit) => Some(limit),
            Self::Validated | Self::OneView => None,
        }
    }
}

impl Attempt {
    pub(super) fn new(
        cx: &Context,
        id: SnapshotId,
        target: Target,
        mode: Mode,
        requester: Requester,
    ) -> Self {
        assert!(mode != Mode::OneView || target.groups.len() == 1);
        Self {
            id,
            target,
            mode,
            requester,
            phase: Phase::Settling,
            began: cx.now,
            round_trip: None,
        }
    }

    pub(super) fn begin_round(&self, env: &mut Env<'_>, id: RoundId, timeout: Duration) -> Round {
        // Other ranges wait for their pause, and after its limit this one has none left.
        let timeout = self.mode.pause_limit().unwrap_or(timeout);
        let round = Round::begin(env, id, self.target.groups.clone(), timeout, |node| {
            self.step(node)
        });
        // The report of a follower that lags confirms its leader, but comes without a pin.
        if self.target.pins && matches!(self.phase, Phase::Pinning { .. }) {
            round.awaiting_majorities()
        } else {
            round
        }
    }

    pub(super) fn end_round(
        &mut self,
        env: &mut Env<'_>,
        result: Result<Findings, Obstacle>,
    ) -> Progress {
        match result.and_then(|findings| self.advance(env.cx, &findings)) {
            Ok(None) => Progress::NextRound,
            Ok(Some(taken)) => Progress::Done(Ok(taken)),
            Err(obstacle) => {
                let step = |_| Step::Validate {
                    checks: Vec::new(),
                    ending: Some(Ending {
                        attempt: self.id,
                        seal: None,
                    }),
                };
                round::visit_all(env, Client::Internal, &[], round::TIMEOUT_MAX, step);
                Progress::Done(Err(obstacle))
            }
        }
    }

    /// How long it has held writes back, now that it has ended.
    pub(super) fn paused_for(&self, now: Mono) -> Duration {
        // The order to resume takes as long as the order to pause did.
        let resumed = if let Phase::Validating { began, .. } = self.phase {
            began
        } else {
            now
        };
        resumed
            .since(self.began)
            .min(self.mode.pause_limit().unwrap_or_default())
    }

    fn step(&self, node: NodeId) -> Step {
        let (attempt, keys) = (self.id, || self.target.keys.clone());
        match &self.phase {
            Phase::Settling => {
                let pause = self.mode.pause_limit().map(|limit| Pause {
                    attempt,
                    limit_ms: u32::try_from(limit.as_millis()).unwrap_or(u32::MAX),
                });
                Step::Settle {
                    keys: keys(),
                    pause,
                }
            }
            Phase::Pinning { positions } => Step::Pin {
                attempt,
                tenant: self.target.pins.then_some(self.target.tenant),
                keys: keys(),
                positions: positions.clone(),
            },
            Phase::Validating {
                check,
                holders,
                views,
                ..
            } => {
                let readers = match &self.requester {
                    Requester::Read(_) => 1,
                    Requester::Pauses(requests) => {
                        u8::try_from(requests.len()).expect("a window limits them")
                    }
                };
                let seal = (self.target.pins && holders.contains(&node)).then(|| Seal {
                    readers,
                    is_strict: self.target.is_strict,
                    times: views.iter().map(|view| view.clock).collect(),
                });
                Step::Validate {
                    checks: alloc::vec![check.clone()],
                    ending: Some(Ending { attempt, seal }),
                }
            }
        }
    }

    /// Moves on to the next phase, or returns the result after the last.
    fn advance(&mut self, cx: &Context, findings: &Findings) -> Result<Option<Taken>, Obstacle> {
        let elapsed = cx.now.since(findings.began);
        self.round_trip = Some(
            self.round_trip
                .map_or(elapsed, |shortest| shortest.min(elapsed)),
        );
        let newest =
            |group: &GroupId| *findings.newest(*group).expect("the round has confirmed it");
        let newest = self.target.groups.iter().map(newest);
        self.phase = match &self.phase {
            Phase::Settling => Phase::Pinning {
                positions: newest.map(|view| (view.group(), view.applied)).collect(),
            },
            Phase::Pinning { .. } if self.mode == Mode::OneView => {
                // Every pin is at or above the settled position, and so is linearizable.
                let views = || findings.views_of(self.target.groups[0]);
                let unlocked = views().map(|(_, view)| view).filter(|view| !view.is_locked);
                let chosen = *unlocked
                    .max_by_key(|view| view.applied.index)
                    .ok_or(Obstacle::Changed)?;
                let same = views().filter(|(_, view)| view.applied == chosen.applied);
                Phase::Validating {
                    check: Check::of_locks(self.target.keys.clone()),
                    holders: same.map(|(node, _)| node).collect(),
                    views: alloc::vec![chosen],
                    began: cx.now,
                }
            }
            Phase::Pinning { positions } => {
                let since = positions
                    .iter()
                    .map(|(group, at)| (*group, at.index))
                    .collect();
                let keys = self.target.keys.clone();
                Phase::Validating {
                    check: Check { keys, since },
                    holders: findings.views.iter().map(|(node, _)| *node).collect(),
                    views: newest.collect(),
                    began: cx.now,
                }
            }
            Phase::Validating { views, .. } => {
                // For one view, this round has only delivered the seal.
                let is_valid = findings.conflicts.is_empty() || self.mode == Mode::OneView;
                #[cfg(feature = "mutants")]
                let is_valid = is_valid || mutants::skips_validation_of_attempt();
                return if is_valid {
                    Ok(Some(self.taken(cx, views)))
                } else {
                    Err(Obstacle::Changed)
                };
            }
        };
        Ok(None)
    }

    fn taken(&self, cx: &Context, views: &[GroupView]) -> Taken {
        if self.target.pins {
            return Taken::Snapshot(self.id);
        }
        cx.metrics.cuts.add(1);
        let position = |view: &GroupView| {
            GroupPosition::new(
                view.group(),
                view.applied.index,
                view.clock.time_of_day(view.clock.time),
            )
        };
        Taken::Cut(views.iter().map(position).collect())
    }
}
