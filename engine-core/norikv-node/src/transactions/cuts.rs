//! Takes cuts of the cluster. The leader of the first group serves all of them, so that they share
//! their rounds and their pauses.
//!
//! A *round* reads the position of every group linearizably. **Invariant: a cut is the first of two
//! rounds that agree, and in it no group holds a lock.** If no group has moved between them, the
//! cluster was exactly there. If no group has taken a lock, every transaction is whole.
//!
//! A busy cluster never agrees. So after a plain pair of rounds, the next first round pauses the
//! leaders. Late releases still reach their logs, so rounds follow until two agree. A last one ends
//! the pause.

use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_protocol::{Answer, Cut, Failure, GroupPosition};
use norikv_types::{ErrorKind, GroupId, Mono};

use crate::base::context::Context;
use crate::base::ids::{PendingId, RoundId};
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::internal::{Internal, Position};
use crate::serving::requests::{Action, Client, NewRequest, Requests, Stage};
use crate::wire::{PauseOrder, Work};

/// The cuts in progress.
#[derive(Debug, Default)]
pub(crate) struct Cuts {
    next: u64,
    rounds: Vec<Round>,
    /// The requests for which no pair of rounds has begun yet.
    waiting: Vec<PendingId>,
    /// When to begin the next plain pair. `None` while one is under way, or no request waits.
    next_pair: Option<Mono>,
    /// How many pauses in a row gave no cut. Each doubles the limit of the next.
    futile_pauses: u32,
}

#[derive(Debug)]
struct Round {
    id: RoundId,
    began: Mono,
    /// By group.
    positions: Vec<Position>,
    missing: usize,
    failure: Option<Failure>,
    purpose: Purpose,
}

#[derive(Debug)]
enum Purpose {
    Probe(PendingId),
    First(Pair),
    /// With the result of the round before.
    Second(Pair, Vec<Position>),
    /// Ends the pause that began at this time, with this limit.
    Resume(Mono, Duration),
}

/// Two rounds, one after the other.
#[derive(Debug)]
struct Pair {
    /// The requests that came before it began.
    requests: Vec<PendingId>,
    began: Mono,
    /// The limit of its pause, if it has one.
    pause: Option<Duration>,
}

impl Cuts {
    pub(crate) const fn poll_timeout(&self) -> Option<Mono> {
        self.next_pair
    }

    /// Serves a request that has reached the leader of the first group.
    pub(crate) fn begin(&mut self, cx: &Context, requests: &mut Requests, id: PendingId) {
        requests.coordinate(id, Stage::Cutting);
        let Some(pending) = requests.table().get(id) else {
            return;
        };
        if let Work::Cut(Cut::Probe(prefix)) = &pending.work {
            let query = (prefix.clone(), PauseOrder::None, pending.early_deadline());
            return self.begin_round(cx, requests, Purpose::Probe(id), query);
        }
        self.waiting.push(id);
        let is_pair = |own: &Round| matches!(own.purpose, Purpose::First(_) | Purpose::Second(..));
        if self.next_pair.is_none() && !self.rounds.iter().any(is_pair) {
            self.begin_pair(cx, requests, None);
        }
    }

    pub(crate) fn handle_timeout(&mut self, cx: &Context, requests: &mut Requests) {
        if self.next_pair.take_if(|at| *at <= cx.now).is_some() {
            self.begin_pair(cx, requests, None);
        }
    }

    /// Takes the position of one group.
    pub(crate) fn take_position(
        &mut self,
        cx: &Context,
        requests: &mut Requests,
        id: RoundId,
        group: GroupId,
        result: Result<Answer, Failure>,
    ) {
        let Some(place) = self.rounds.iter().position(|round| round.id == id) else {
            return;
        };
        let round = &mut self.rounds[place];
        match result.map(|answer| Internal::of(&answer)) {
            Ok(Some(Internal::Position(position))) => round.positions[group.0 as usize] = position,
            Ok(_) => round.failure = Some(Failure::refused(ErrorKind::Internal, "no position")),
            Err(failure) => round.failure = Some(failure),
        }
        round.missing -= 1;
        if round.missing > 0 {
            return;
        }
        let round = self.rounds.remove(place);
        let result = round.failure.map_or(Ok(round.positions), Err);
        match (round.purpose, result) {
            (Purpose::Probe(id), result) => answer(requests, id, result.map(|all| cut_at(&all))),
            (Purpose::First(pair), Ok(first)) => self.begin_second(cx, requests, pair, first),
            (Purpose::Second(pair, first), Ok(second)) => {
                let is_paused = pair.pause.is_some_and(|limit| cx.now < pair.began + limit);
                let mut kinds = pair.requests.iter().filter_map(|id| kind_of(requests, *id));
                if is_paused && kinds.any(|kind| !satisfies(kind, &first, &second)) {
                    self.begin_second(cx, requests, pair, second);
                } else {
                    self.end_pair(cx, requests, pair, Ok((&first, &second)));
                }
            }
            (Purpose::First(pair) | Purpose::Second(pair, _), Err(failure)) => {
                self.end_pair(cx, requests, pair, Err(&failure));
            }
            (Purpose::Resume(began, limit), result) => {
                // A leader that has missed this round pauses up to the limit.
                let length = result.map_or(limit, |_| cx.now.since(began));
                let length = length.min(limit + cx.now.since(round.began));
                requests.write_pauses.note(cx.now, length);
                let millis = u64::try_from(length.as_millis()).unwrap_or(u64::MAX);
                cx.metrics.cut_pause.add(millis);
            }
        }
    }

    fn begin_second(
        &mut self,
        cx: &Context,
        requests: &mut Requests,
        pair: Pair,
        first: Vec<Position>,
    ) {
        let query = (Bytes::new(), PauseOrder::None, cx.now + ROUND_TIMEOUT);
        self.begin_round(cx, requests, Purpose::Second(pair, first), query);
    }

    fn begin_pair(&mut self, cx: &Context, requests: &mut Requests, pause: Option<Duration>) {
        let mut waiting = core::mem::take(&mut self.waiting);
        waiting.retain(|id| kind_of(requests, *id).is_some());
        if waiting.is_empty() {
            return;
        }
        let wants_moment = |id: &PendingId| kind_of(requests, *id) == Some(&Cut::Moment);
        let order = pause.map_or(PauseOrder::None, |limit| PauseOrder::Begin {
            is_locks_only: !waiting.iter().any(wants_moment),
            limit_ms: u32::try_from(limit.as_millis()).unwrap_or(u32::MAX),
        });
        let pair = Pair {
            requests: waiting,
            began: cx.now,
            pause,
        };
        let query = (Bytes::new(), order, cx.now + pause.unwrap_or(ROUND_TIMEOUT));
        self.begin_round(cx, requests, Purpose::First(pair), query);
    }

    fn begin_round(
        &mut self,
        cx: &Context,
        requests: &mut Requests,
        purpose: Purpose,
        (prefix, pause, deadline): (Bytes, PauseOrder, Mono),
    ) {
        self.next += 1;
        let (id, count) = (RoundId(self.next), cx.data_groups().count());
        self.rounds.push(Round {
            id,
            began: cx.now,
            positions: alloc::vec![Position::default(); count],
            missing: count,
            failure: None,
            purpose,
        });
        for group in cx.data_groups() {
            let prefix = prefix.clone();
            let work = Work::Position { prefix, pause };
            requests.start_later(cx, NewRequest::new(group, work, Client::Cut(id), deadline));
        }
    }

    /// Answers the requests that the two rounds satisfy, and plans the next pair for the others.
    fn end_pair(
        &mut self,
        cx: &Context,
        requests: &mut Requests,
        pair: Pair,
        rounds: Result<(&[Position], &[Position]), &Failure>,
    ) {
        let took = cx.now.since(pair.began);
        if let Some(limit) = pair.pause {
            requests.write_pauses.note(cx.now, took.min(limit));
            let query = (Bytes::new(), PauseOrder::End, cx.now + ROUND_TIMEOUT);
            self.begin_round(cx, requests, Purpose::Resume(pair.began, limit), query);
        }
        let next_pause = requests.write_pauses.next_at();
        let why = match rounds {
            Ok(_) => format!(
                "the cluster is busy, and may pause again in {:?}",
                next_pause.since(cx.now)
            ),
            Err(failure) => failure.message.clone(),
        };
        let mut is_futile = false;
        for id in pair.requests {
            match (kind_of(requests, id), rounds) {
                (Some(kind), Ok((first, second))) if satisfies(kind, first, second) => {
                    cx.metrics.cuts.add(1);
                    answer(requests, id, Ok(cut_at(first)));
                }
                (Some(_), _) => {
                    requests.explain_wait(id, why.clone());
                    self.waiting.push(id);
                    is_futile = true;
                }
                (None, _) => {}
            }
        }
        if pair.pause.is_some() {
            self.futile_pauses = if is_futile { self.futile_pauses + 1 } else { 0 };
        }
        if !is_futile {
            self.begin_pair(cx, requests, None);
        } else if rounds.is_ok() && pair.pause.is_none() && cx.now >= next_pause {
            // Every group has just confirmed a leader, so the pause waits for none.
            let limit = (took * PAIRS_PER_PAUSE).max(PAUSE_MIN) * (1 << self.futile_pauses.min(3));
            self.begin_pair(cx, requests, Some(limit.min(ROUND_TIMEOUT)));
        } else {
            // Plain pairs go on meanwhile, since the cluster may become quiet.
            let soon = cx.now + RETRY_MIN;
            let later = cx.now + (took * 10).clamp(RETRY_MIN * 5, ROUND_TIMEOUT);
            self.next_pair = Some(next_pause.clamp(soon, later));
        }
    }
}

/// What a request asks for, if it still waits.
fn kind_of(requests: &Requests, id: PendingId) -> Option<&Cut> {
    let pending = requests.table().get(id)?;
    match &pending.work {
        Work::Cut(kind) if pending.stage == Stage::Cutting => Some(kind),
        _ => None,
    }
}

fn satisfies(kind: &Cut, first: &[Position], second: &[Position]) -> bool {
    first.iter().zip(second).all(|(first, second)| {
        #[cfg(feature = "mutants")]
        let (first, second) = &mutants::misread_rounds(*first, *second);
        let is_unchanged = match kind {
            Cut::WholeTransactions => second.last_lock <= first.index,
            _ => second.index == first.index,
        };
        is_unchanged && !first.is_locked
    })
}

fn cut_at(positions: &[Position]) -> Answer {
    let position =
        |(group, own): (u32, &Position)| GroupPosition::new(GroupId(group), own.index, own.time);
    Answer::Cut((0..).zip(positions).map(position).collect())
}

fn answer(requests: &mut Requests, id: PendingId, result: Result<Answer, Failure>) {
    if kind_of(requests, id).is_some() {
        requests.defer(id, Action::Finish(result));
    }
}

/// Also the longest pause.
const ROUND_TIMEOUT: Duration = Duration::from_secs(5);
/// A pause ends by itself after so many times the plain pair before it. It usually lasts two.
const PAIRS_PER_PAUSE: u32 = 5;
const PAUSE_MIN: Duration = Duration::from_millis(50);
const RETRY_MIN: Duration = Duration::from_millis(50);
