//! The repair of one local replica.
//!
//! ```text
//! Waiting ──► Local ──► Reading ──► CatchingUp ──► Local ──► … for each piece that each peer has
//!               │
//!               ├─ no holes are left ──► Restoring, if it is suspended ──► Waiting
//!               └─ no peer has more ───► Local: narrow the holes ──► Fetching a snapshot, if it is blocked
//! ```
//!
//! A piece is a peer's records as of its applied index. The replica must have applied that far itself before
//! it can use them. So a blocked replica cannot use a peer that is ahead of it. The replica that is furthest
//! ahead can use all others, and once it is intact they fetch its snapshot.

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_protocol::RepairState;
use norikv_types::{GroupId, Mono, NodeId};

use super::Env;
use super::calls::{Caller, Calls};
use crate::PortError;
use crate::io::Output;
use crate::ports::repair::{Content, Hole, RangeCopy, Step, StoredState};
use crate::wire::{Activity, ReplicaReport};

#[derive(Debug)]
pub(super) struct Repair {
    group: GroupId,
    phase: Phase,
    /// The peers that this attempt has yet to exhaust, the current one last.
    sources: Vec<NodeId>,
    /// The current source has been asked for all holes before this key.
    position: Bytes,
    may_narrow: bool,
    verify_at: Mono,
    failures: u32,
    was_frozen: bool,
    /// The holes that an attempt has left although it asked every member, and narrowed them.
    pub(super) exhausted: Vec<Hole>,
    /// Whether this attempt can show that.
    is_exhaustive: bool,
    /// The cause of the last failure.
    cause: RepairState,
}

#[derive(Debug)]
enum Phase {
    Waiting {
        until: Mono,
    },
    /// The local storage takes a step.
    Local,
    /// The current source reads a piece of the holes in this state.
    Reading(StoredState),
    CatchingUp {
        own: StoredState,
        copy: RangeCopy,
        until: Mono,
    },
    Fetching,
    Restoring,
}

impl Repair {
    pub(super) fn new(group: GroupId, now: Mono) -> Self {
        Self {
            group,
            phase: Phase::Waiting {
                until: now + HANDOVER_TIME,
            },
            sources: Vec::new(),
            position: Bytes::new(),
            may_narrow: false,
            verify_at: now,
            failures: 0,
            was_frozen: false,
            exhausted: Vec::new(),
            is_exhaustive: false,
            cause: RepairState::Pending,
        }
    }

    pub(super) fn begin_attempt(&mut self, env: &mut Env<'_>, calls: &mut Calls) {
        self.sources = if env.can_call_peers() {
            self.live_peers(env)
        } else {
            Vec::new()
        };
        self.position = Bytes::new();
        self.may_narrow = self.failures > 0;
        // The attempt before it has narrowed the holes, here and probably at the peers.
        self.is_exhaustive = self.failures >= EXHAUSTIVE_AFTER
            && env
                .members(self.group)
                .iter()
                .all(|node| env.liveness.is_live(env.cx, *node));
        // After a discard no peer can fill this replica's other holes, so all must be known before.
        if self.failures > 0 && env.cx.now >= self.verify_at {
            self.verify_at = env.cx.now + VERIFY_INTERVAL;
            self.take_local_step(env, calls, Step::Verify);
        } else {
            self.take_local_step(env, calls, Step::Inspect);
        }
    }

    pub(super) fn end_attempt(&mut self, now: Mono, failure: Option<RepairState>) {
        let pause = if let Some(cause) = failure {
            self.cause = cause;
            self.failures = self.failures.saturating_add(1);
            PAUSE_MIN * (1 << (self.failures - 1).min(DOUBLINGS_MAX))
        } else {
            self.failures = 0;
            self.verify_at = now;
            REPORT_DELAY
        };
        self.phase = Phase::Waiting { until: now + pause };
    }

    pub(super) fn poll(&mut self, env: &mut Env<'_>, calls: &mut Calls) {
        match core::mem::replace(&mut self.phase, Phase::Local) {
            Phase::CatchingUp { own, copy, until } => {
                let applied = env
                    .replicas
                    .get(self.group)
                    .map(|replica| replica.applied.index)
                    .max(own.applied);
                let is_applied = applied >= copy.at;
                #[cfg(feature = "mutants")]
                let is_applied = is_applied || crate::base::mutants::patches_ahead_of_log();
                if is_applied {
                    self.position = copy.range.end.clone();
                    self.take_local_step(env, calls, Step::Patch(copy));
                } else if env.replicas.is_blocked(self.group) || env.cx.now >= until {
                    self.try_next_source(env, calls, own);
                } else {
                    self.phase = Phase::CatchingUp { own, copy, until };
                }
            }
            Phase::Fetching if !env.snapshots.is_receiving(self.group) => {
                match env.snapshots.take_repair_failure(self.group) {
                    None if env.replicas.is_suspended(self.group)
                        || env.replicas.is_frozen(self.group) =>
                    {
                        self.take_local_step(env, calls, Step::Inspect);
                    }
                    failure => self.end_attempt(env.cx.now, failure),
                }
            }
            // Earlier failures say nothing about the snapshot that follows a discard.
            Phase::Waiting { .. } if self.was_frozen != env.replicas.is_frozen(self.group) => {
                *self = Self {
                    was_frozen: !self.was_frozen,
                    verify_at: self.verify_at,
                    ..Self::new(self.group, env.cx.now)
                };
            }
            phase => self.phase = phase,
        }
    }

    pub(super) fn handle_result(
        &mut self,
        env: &mut Env<'_>,
        calls: &mut Calls,
        from: NodeId,
        result: Result<ReplicaReport, PortError>,
    ) {
        match (core::mem::replace(&mut self.phase, Phase::Local), result) {
            (Phase::Local, Ok(report)) => self.continue_from(env, calls, report.stored.state),
            // Perhaps this storage cannot repair by key range at all.
            (Phase::Local, Err(_)) => self.fetch_snapshot(env),
            (Phase::Reading(own), result) => {
                self.is_exhaustive &= result.is_ok();
                let is_no_further = result.as_ref().is_ok_and(|peer| {
                    peer.activity == Activity::Blocked && peer.stored.state.applied <= own.applied
                });
                env.replicas
                    .note_peer_blocked(self.group, from, is_no_further);
                if let Ok(Content::Copy(copy)) = result.map(|report| report.stored.content) {
                    self.phase = Phase::CatchingUp {
                        own,
                        copy,
                        until: env.cx.now + CATCH_UP_TIME,
                    };
                    self.poll(env, calls);
                } else {
                    self.try_next_source(env, calls, own);
                }
            }
            (phase, _) => unreachable!("no call is under way while {phase:?}"),
        }
    }

    pub(super) fn is_due(&self, now: Mono) -> bool {
        matches!(self.phase, Phase::Waiting { until } if until <= now)
    }

    pub(super) const fn is_under_way(&self) -> bool {
        !matches!(self.phase, Phase::Waiting { .. })
    }

    /// A few failures are not worth an operator's attention.
    pub(super) const fn state(&self) -> RepairState {
        if self.failures < FAILURES_REPORTED {
            RepairState::Pending
        } else {
            self.cause
        }
    }

    /// Takes the next step for a replica in the state `own`.
    fn continue_from(&mut self, env: &mut Env<'_>, calls: &mut Calls, own: StoredState) {
        let group = self.group;
        if env.replicas.is_suspended(group) && own.can_start {
            self.phase = Phase::Restoring;
            env.cx.outbox.push_back(Output::Restore { group });
        } else if own.is_intact() {
            self.end_attempt(env.cx.now, None);
        } else if let Some(&source) = self.sources.last() {
            // A replica that needs a snapshot asks only to learn whether a peer could lead in its place.
            let step = if own.needs_snapshot() {
                Step::Inspect
            } else {
                Step::Read(holes_from(&own, &self.position))
            };
            calls.call(env.cx, Caller::Attempt(group), source, group, step);
            self.phase = Phase::Reading(own);
        } else if core::mem::take(&mut self.may_narrow) && !own.needs_snapshot() {
            self.take_local_step(env, calls, Step::Narrow);
        } else {
            if self.is_exhaustive {
                self.exhausted = own.holes;
            }
            // A peer that fails every call may still send a snapshot, as over a very slow link.
            let has_failing_peer = self.failures >= EXHAUSTIVE_AFTER && !self.is_exhaustive;
            if env.replicas.is_blocked(group) || has_failing_peer || !env.can_call_peers() {
                self.fetch_snapshot(env);
            } else {
                self.end_attempt(env.cx.now, Some(RepairState::NoSource));
            }
        }
    }

    fn try_next_source(&mut self, env: &mut Env<'_>, calls: &mut Calls, own: StoredState) {
        self.sources.pop();
        self.position = Bytes::new();
        self.continue_from(env, calls, own);
    }

    fn take_local_step(&mut self, env: &mut Env<'_>, calls: &mut Calls, step: Step) {
        self.phase = Phase::Local;
        calls.call(
            env.cx,
            Caller::Attempt(self.group),
            env.cx.config.id,
            self.group,
            step,
        );
    }

    fn fetch_snapshot(&mut self, env: &mut Env<'_>) {
        let (group, now) = (self.group, env.cx.now);
        // A group that still serves would hold its applies while it waits behind other transfers.
        let must_wait = if env.replicas.is_blocked(group) {
            env.snapshots.is_receiving(group)
        } else {
            env.snapshots.is_receiving_any()
        };
        let Some(at_least) = env
            .replicas
            .oldest_usable_snapshot(group)
            .filter(|_| !must_wait)
        else {
            self.phase = Phase::Waiting {
                until: now + PAUSE_MIN,
            };
            return;
        };
        if !env
            .cx
            .volumes
            .has_room(env.cx.config.id, env.cx.volumes.bytes_of(group))
        {
            return self.end_attempt(now, Some(RepairState::NoRoom));
        }
        let peers = self.live_peers(env);
        let turn = (self.failures as usize).checked_rem(peers.len());
        let Some(&source) = turn.and_then(|turn| peers.iter().nth_back(turn)) else {
            return self.end_attempt(now, Some(RepairState::NoSource));
        };
        env.replicas.hold(group);
        env.snapshots
            .fetch_for_repair(env.cx, group, source, at_least);
        self.phase = Phase::Fetching;
    }

    /// The healthiest come last. A corrupt one may still have what is needed.
    fn live_peers(&self, env: &Env<'_>) -> Vec<NodeId> {
        let mut peers = env.members(self.group);
        peers.retain(|node| *node != env.cx.config.id && env.liveness.is_live(env.cx, *node));
        peers.sort_by_key(|node| {
            (
                !env.liveness.is_slow(env.cx.now, *node),
                env.liveness.is_undamaged_peer(env.cx, *node),
            )
        });
        peers
    }
}

fn holes_from(own: &StoredState, position: &Bytes) -> Vec<Hole> {
    let later = own.holes.iter().filter(|hole| hole.range.end > *position);
    later
        .map(|hole| Hole {
            range: position.max(&hole.range.start).clone()..hole.range.end.clone(),
            ..*hole
        })
        .collect()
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
const CATCH_UP_TIME: Duration = Duration::from_secs(3);
const EXHAUSTIVE_AFTER: u32 = 2;
const VERIFY_INTERVAL: Duration = Duration::from_secs(600);
