//! Decides when a leader may pause writes for a contended read. That of group 0 serves all reads of several
//! groups, and each other leader the reads of its group alone.
//!
//! The requests that wait are served together in one *window*, with an attempt for each distinct target. One
//! window runs at a time.
//!
//! **Invariant: apart from a short burst, a tenant pauses writes for at most an eighth of the time, and all
//! tenants together for at most a fifth, through one node.** A new leader starts with a new budget.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::Mono;

use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::response::WorkResult;
use crate::serving::requests::{Action, Requests, Stage};
use crate::wire::{PauseRequest, Target, Work};

#[derive(Debug, Default)]
pub(super) struct Pauses {
    /// In the order of their arrival.
    waiting: Vec<PendingId>,
    /// No window begins before this time, unless another request arrives.
    next_turn: Mono,
    window: Option<Window>,
    cluster: Budget,
    /// The tenants that have paused recently.
    tenants: BTreeMap<[u8; 8], Budget>,
}

#[derive(Debug, Default)]
struct Window {
    attempts: usize,
    /// The longest pause of each tenant so far.
    lengths: BTreeMap<[u8; 8], Duration>,
}

/// The time from which its owner may pause again.
#[derive(Debug, Clone, Copy, Default)]
struct Budget(Mono);

impl Pauses {
    pub(super) fn queue(&mut self, requests: &mut Requests, id: PendingId) -> Action {
        let pause = request_of(requests, id).expect("no other work asks for a pause");
        if self.turn_of(&pause.target) >= requests.table()[id].deadline {
            // The pause would begin too late, so the read retries without one.
            return Action::Finish(Ok(WorkResult::Conflict));
        }
        requests.wait_in(id, Stage::Cutting);
        if !self.waiting.contains(&id) {
            self.waiting.push(id);
        }
        self.next_turn = Mono::ZERO;
        Action::Wait
    }

    pub(super) fn poll_timeout(&self) -> Option<Mono> {
        (self.window.is_none() && !self.waiting.is_empty()).then_some(self.next_turn)
    }

    /// Returns the attempts of a new window, if one is due: each with its time limit and its requests.
    pub(super) fn begin_window(
        &mut self,
        cx: &Context,
        requests: &Requests,
    ) -> Vec<(Target, Duration, Vec<PendingId>)> {
        let mut attempts: Vec<(Target, Duration, Vec<PendingId>)> = Vec::new();
        if self.poll_timeout().is_none_or(|at| cx.now < at) {
            return attempts;
        }
        let mut turns = Vec::new();
        for id in core::mem::take(&mut self.waiting) {
            let is_waiting = |_: &&PauseRequest| requests.table()[id].stage == Stage::Cutting;
            let Some(pause) = request_of(requests, id).filter(is_waiting) else {
                continue;
            };
            let (turn, limit) = (self.turn_of(&pause.target), limit_of(pause));
            let has_room = attempts.len() < WINDOW_ATTEMPTS_MAX;
            let same = (attempts.iter_mut())
                .find(|(target, _, ids)| *target == pause.target && ids.len() < u8::MAX.into());
            match same {
                Some((_, longest, ids)) => {
                    *longest = limit.max(*longest);
                    ids.push(id);
                }
                None if turn <= cx.now && has_room => {
                    attempts.push((pause.target.clone(), limit, alloc::vec![id]));
                }
                None => {
                    turns.push(turn);
                    self.waiting.push(id);
                }
            }
        }
        self.next_turn = turns.into_iter().min().unwrap_or_default();
        self.window = (!attempts.is_empty()).then(|| Window {
            attempts: attempts.len(),
            ..Window::default()
        });
        attempts
    }

    /// Notes that an attempt of the window has paused writes for `length`.
    pub(super) fn end_attempt(&mut self, cx: &Context, tenant: [u8; 8], length: Duration) {
        let window = self
            .window
            .as_mut()
            .expect("every paused attempt has a window");
        let longest = window.lengths.entry(tenant).or_default();
        *longest = length.max(*longest);
        window.attempts -= 1;
        let Some(Window { lengths, .. }) = self.window.take_if(|window| window.attempts == 0)
        else {
            return;
        };
        let length = lengths.values().copied().max().unwrap_or_default();
        self.cluster.spend(cx.now, length, CLUSTER_SHARE);
        self.tenants.retain(|_, budget| cx.now < budget.0 + BURST);
        for (tenant, length) in lengths {
            self.tenants
                .entry(tenant)
                .or_default()
                .spend(cx.now, length, TENANT_SHARE);
        }
        cx.metrics.pauses.add(1);
        let length_ms = u64::try_from(length.as_micros().div_ceil(1_000)).unwrap_or(u64::MAX);
        cx.metrics.cut_pause.add(length_ms);
    }

    fn turn_of(&self, target: &Target) -> Mono {
        let tenant = self
            .tenants
            .get(&target.tenant)
            .copied()
            .unwrap_or_default();
        tenant.0.max(self.cluster.0)
    }
}

impl Budget {
    /// Charges for a pause that has just ended, so that pauses take one in `share` parts of the time.
    fn spend(&mut self, now: Mono, length: Duration, share: u32) {
        let unused = now.since(self.0).min(BURST + length);
        self.0 = Mono::ZERO + (now.since(Mono::ZERO) + length * share).saturating_sub(unused);
    }
}

fn request_of(requests: &Requests, id: PendingId) -> Option<&PauseRequest> {
    let Work::PausedAttempt(pause) = &requests.table().get(id)?.work else {
        return None;
    };
    Some(pause)
}

/// An attempt needs three round trips, and up to three more while transactions drain.
pub(super) fn limit_of(pause: &PauseRequest) -> Duration {
    (Duration::from_millis(pause.round_trip_ms.into()) * 7).clamp(LIMIT_MIN, LIMIT_MAX)
}

const LIMIT_MIN: Duration = Duration::from_millis(250);
const LIMIT_MAX: Duration = Duration::from_secs(5);
const TENANT_SHARE: u32 = 8;
const CLUSTER_SHARE: u32 = 5;
/// A budget saves up at most this much unused time.
const BURST: Duration = Duration::from_secs(1);
const WINDOW_ATTEMPTS_MAX: usize = 32;

#[test]
fn a_budget_that_is_spent_at_once_keeps_its_share() {
    let (start, length) = (
        Mono::ZERO + Duration::from_secs(100),
        Duration::from_millis(20),
    );
    let (mut budget, mut now, mut paused) = (Budget::default(), start, Duration::ZERO);
    while now < start + Duration::from_secs(80) {
        now = now.max(budget.0) + length;
        paused += length;
        budget.spend(now, length, TENANT_SHARE);
    }
    let expected = Duration::from_secs(10);
    assert!(
        (expected..expected + BURST / 4).contains(&paused),
        "{paused:?}"
    );
}
