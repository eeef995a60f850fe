//! Replaces a group's data on all replicas with that of one, the *source*, which an operator has chosen.
//!
//! A rebuild is a [discard](super::command) of no keys, in which the source must become the furthest
//! replica. This file decides each round from the last one's reports, and `command` runs the rounds.
//!
//! ```text
//! Checking ──► FreezingOthers ──► CatchingUp ──► FreezingSource ──► Verifying ──► Resuming
//!   │  ▲
//!   ▼  │
//! Thawing, if an earlier attempt has left the source frozen
//! ```
//!
//! **Invariant: the source resumes only after it has applied every entry that any replica has, and every
//! other replica continues only with its snapshot.**
//!
//! 1. Nothing is frozen until the source has shown that it keeps up with the log. A replica that lags far
//!    needs a snapshot, and frozen replicas send none. A frozen source first resumes with its own copy.
//!    The others may take its snapshot then, but only step 5 invalidates their cursors for certain.
//! 2. The others freeze, durably, so their applied indexes are final. The source applies up to there.
//! 3. The source freezes too. No replica can be added now, since none would get a snapshot.
//! 4. Every replica reports again, which shows that all are frozen for this rebuild.
//! 5. The source resumes. Its next entry is above every index at which another replica has served a read, so
//!    all older cursors are compacted.
//!
//! No vote and no entry is lost: a freeze stops only the applies. Raft is not told, so the replicas keep
//! their logs and votes, and it does not matter which one leads. A snapshot replaces their tables only when
//! it is complete, and they apply the entries after it from their own logs.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use norikv_types::{ErrorKind, LogIndex, NodeId};

use super::verdict::{self, Reports};
use crate::ports::repair::{Step, StoredState};
use crate::state_machine::Discards;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Rebuild {
    pub(super) source: NodeId,
    phase: Phase,
}

/// The numbers are that of the rebuild, which it shares with the discards.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The source must reach `target`, the highest applied index in the first reports.
    Checking {
        target: Option<LogIndex>,
    },
    Thawing,
    FreezingOthers(u64),
    CatchingUp(u64),
    FreezingSource(u64),
    Verifying(u64),
    Resuming,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// Every member reports.
    Survey(Rebuild),
    /// These nodes take a step.
    Ask(Rebuild, Vec<NodeId>, Step),
    Done,
}

pub(super) type Obstacle = (ErrorKind, String);

impl Rebuild {
    pub(super) const fn new(source: NodeId) -> Self {
        Self {
            source,
            phase: Phase::Checking { target: None },
        }
    }

    /// Decides what follows the round that has produced `reports`.
    pub(super) fn next(self, reports: &Reports) -> Result<Next, Obstacle> {
        match self.phase {
            Phase::Checking { target } => self.freeze_others(reports, target),
            Phase::Thawing => Ok(Next::Survey(Self::new(self.source))),
            Phase::FreezingOthers(number) => Ok(Next::Survey(self.to(Phase::CatchingUp(number)))),
            Phase::CatchingUp(number) => {
                let source = self.usable_source(reports)?;
                self.check_frozen(reports, number, |node| node != self.source)?;
                Ok(if source.applied < highest_applied(reports) {
                    Next::Survey(self)
                } else {
                    self.ask_source(Phase::FreezingSource(number), freeze(number))
                })
            }
            Phase::FreezingSource(number) => Ok(Next::Survey(self.to(Phase::Verifying(number)))),
            Phase::Verifying(number) => {
                let source = self.usable_source(reports)?;
                self.check_frozen(reports, number, |_| true)?;
                // A replica that was added before the source froze may have got further.
                if source.applied < highest_applied(reports) {
                    let reason = "a replica has overtaken the source meanwhile".into();
                    return Err((ErrorKind::NoLeader, reason));
                }
                Ok(self.ask_source(Phase::Resuming, resume(number)))
            }
            Phase::Resuming => Ok(Next::Done),
        }
    }

    /// Whether every member reports in this round.
    pub(super) const fn is_survey(self) -> bool {
        matches!(
            self.phase,
            Phase::Checking { .. } | Phase::CatchingUp(_) | Phase::Verifying(_)
        )
    }

    /// Whether the rounds are repeated until the source has applied more of the log.
    pub(super) const fn awaits_source(self) -> bool {
        matches!(
            self.phase,
            Phase::Checking { target: Some(_) } | Phase::CatchingUp(_)
        )
    }

    pub(super) const fn may_have_frozen(self) -> bool {
        !matches!(self.phase, Phase::Checking { .. })
    }

    fn freeze_others(self, reports: &Reports, target: Option<LogIndex>) -> Result<Next, Obstacle> {
        let source = self.usable_source(reports)?;
        if reports.len() == 1 {
            let reason = format!("{} has its only replica", self.source);
            return Err((ErrorKind::Invalid, reason));
        }
        if let Some(frozen) = source.discards.filter(|discards| discards.is_frozen()) {
            return Ok(self.ask_source(Phase::Thawing, resume(frozen.begun)));
        }
        // Under load a follower is never level with its leader, so the target stays where it first was.
        let target = target.or_else(|| highest_applied(reports));
        if source.applied < target {
            return Ok(Next::Survey(self.to(Phase::Checking { target })));
        }
        // Of two operators who choose different sources at once, one gets the higher number. The replicas then
        // reject the other's last step.
        let rank = reports.range(..=self.source).count() as u64;
        let steps = verdict::last_discard(reports) / Discards::REBUILD_STEP + rank;
        let Some(number) = steps.checked_mul(Discards::REBUILD_STEP) else {
            let reason = "a replica's record of discards is invalid; restore a backup".into();
            return Err((ErrorKind::Corrupt, reason));
        };
        // A replica that cannot read its record of discards already waits for a snapshot.
        let others = reports.iter().filter(|(node, report)| {
            **node != self.source && report.stored.state.discards.is_some()
        });
        let others = Vec::from_iter(others.map(|(node, _)| *node));
        Ok(if others.is_empty() {
            Next::Survey(self.to(Phase::CatchingUp(number)))
        } else {
            Next::Ask(
                self.to(Phase::FreezingOthers(number)),
                others,
                freeze(number),
            )
        })
    }

    /// The state of the source, if it has a readable replica.
    fn usable_source(self, reports: &Reports) -> Result<&StoredState, Obstacle> {
        let node = self.source;
        let state = reports.get(&node).map(|report| &report.stored.state);
        let Some(state) = state.filter(|state| state.applied != Some(LogIndex(0))) else {
            return Err((ErrorKind::Invalid, format!("{node} has no replica")));
        };
        if !state.is_readable() {
            let reason = format!(
                "the replica of {node} is corrupt; wait for its repair, or if the others are frozen, choose one of them"
            );
            return Err((ErrorKind::Corrupt, reason));
        }
        Ok(state)
    }

    fn check_frozen(
        self,
        reports: &Reports,
        number: u64,
        must_be_frozen: impl Fn(NodeId) -> bool,
    ) -> Result<(), Obstacle> {
        let changed = reports.iter().find(|(node, report)| {
            let is_frozen = match report.stored.state.discards {
                Some(discards) => discards.is_frozen() && discards.begun == number,
                None => **node != self.source,
            };
            must_be_frozen(**node) && !is_frozen
        });
        changed.map_or(Ok(()), |(node, _)| {
            let reason = format!("the replica of {node} has changed meanwhile");
            Err((ErrorKind::NoLeader, reason))
        })
    }

    fn ask_source(self, phase: Phase, step: Step) -> Next {
        Next::Ask(self.to(phase), Vec::from([self.source]), step)
    }

    const fn to(self, phase: Phase) -> Self {
        Self { phase, ..self }
    }
}

fn highest_applied(reports: &Reports) -> Option<LogIndex> {
    verdict::furthest(reports)?.1.applied
}

const fn freeze(number: u64) -> Step {
    Step::Freeze { discard: number }
}

const fn resume(number: u64) -> Step {
    Step::Discard {
        discard: number,
        holes: Vec::new(),
    }
}

#[cfg(test)]
mod tests;
