//! Decides the steps of one request: the cheapest first, and a stronger one after each conflict.
//!
//! ```text
//! a first page ──► Reading, unconfirmed ──► Validating ── valid ──► the response
//!                     │         ▲ once more, confirmed ──┤
//!                     │ it must be pinned                │ a conflict again
//!                     ▼                                  ▼
//! a cut, a key list ──► Attempting: Validated ──► OneView, for one group ──► Paused ──► Sleeping, and again
//! a second page ──────►    │ taken
//!                          ▼
//!                       Comparing, if the first page had no pin ──► ReadingPin ──► the response
//! a later page ───────────────────────────────────────────────────────┘
//! ```
//!
//! **Invariant: a page says `Continuity::Same` only if it comes from the previous page's snapshot, or from one
//! that has the same previous page.**

mod digest;
mod pinned;

use alloc::boxed::Box;
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_placement::Tenant;
use norikv_protocol::{
    Bounds, Consistency, Continuity, Failure, FirstPage, Page, Response, Resume, Scan, SnapshotId,
    SnapshotPage, SnapshotScan, Source, cluster_version,
};
use norikv_types::{ErrorKind, GroupId, Mono};

use self::pinned::leading_keys;
use super::attempt::Mode;
use super::leases::Leases;
use super::round::{self, Findings, Obstacle};
use super::{Env, pauses};
use crate::RequestId;
use crate::base::context::Context;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::ports::inspection::{Check, KeySet};
use crate::reservation::Reservation;
use crate::serving::limits::{groups_of_keys, groups_of_prefix};
use crate::serving::scans::{Basis, ScanOptions, lower};
use crate::state_machine::{range_of_page, remaining_range};
use crate::wire::{PauseRequest, Taken, Target};

/// The host's request for a read.
#[derive(Debug, Clone, Copy)]
pub(super) struct Caller {
    pub(super) request: RequestId,
    pub(super) source: Option<Source>,
    pub(super) deadline: Mono,
}

#[derive(Debug)]
pub(super) struct Read {
    pub(super) caller: Caller,
    pub(super) started: Mono,
    pub(super) timer: Mono,
    /// Covers the page that it holds.
    pub(super) memory: Option<Reservation>,
    /// `None` for a cut.
    call: Option<Box<SnapshotScan>>,
    /// The groups of its keys, ascending.
    groups: Vec<GroupId>,
    /// How many of its listed keys the present snapshot is known to lack.
    absent_keys: usize,
    state: State,
    /// The number of times that it has slept.
    pub(super) sleeps: u32,
    /// The number of its attempts with [`Mode::OneView`] since then.
    single_views: u32,
    /// Its shortest round.
    round_trip: Option<Duration>,
    /// What has stopped its last try.
    obstacle: Option<Obstacle>,
}

#[derive(Debug)]
enum State {
    /// Waits for the cluster version, or backs off.
    Sleeping,
    /// Reads without a snapshot.
    PerGroup,
    /// Whether each group is read linearizably. One group always is.
    Reading {
        is_confirmed: bool,
    },
    Validating {
        page: Page,
        is_confirmed: bool,
    },
    Attempting(Mode),
    /// Waits until the groups that a round could not confirm have leaders.
    Probing {
        outstanding: usize,
    },
    /// Reads the first page again, from the snapshot. `seen` describes what it has read so far.
    Comparing {
        snapshot: SnapshotId,
        seen: FirstPage,
    },
    ReadingPin {
        snapshot: SnapshotId,
        continuity: Continuity,
    },
}

/// What must be done for a read.
#[derive(Debug)]
#[must_use]
pub(super) enum Next {
    Wait,
    Sleep(Mono),
    Scan(Box<Scan>, ScanOptions),
    Validate(Check),
    Attempt(Target, Mode),
    /// Ask for a paused attempt, and wait until this time.
    Pause(PauseRequest, Mono),
    Probe(Vec<GroupId>),
    Respond(Result<Response, Failure>),
}

impl Caller {
    pub(super) fn tenant(&self) -> [u8; 8] {
        self.source
            .map_or(Tenant::ANONYMOUS, |source| source.tenant)
            .to_bytes()
    }
}

impl Read {
    /// A read of a scan's page, or a cut if there is no `call`.
    pub(super) fn new(cx: &Context, caller: Caller, call: Option<Box<SnapshotScan>>) -> Self {
        let groups = match &call {
            Some(call) if call.keys.is_empty() => groups_of_prefix(cx, &call.scan.prefix),
            Some(call) => groups_of_keys(cx, &call.keys),
            None => cx.data_groups().collect(),
        };
        Self {
            caller,
            started: cx.now,
            timer: caller.deadline,
            memory: None,
            call,
            groups,
            state: State::Sleeping,
            absent_keys: 0,
            sleeps: 0,
            single_views: 0,
            round_trip: None,
            obstacle: None,
        }
    }

    /// The first step, and the one after a sleep.
    pub(super) fn begin(&mut self, env: &Env<'_>) -> Next {
        let Some(call) = &self.call else {
            return self.attempt(Mode::Validated);
        };
        let version = env.routes.cluster_version(env.cx);
        let wants_snapshot = call.scan.consistency == Consistency::Linearizable;
        if wants_snapshot && version < cluster_version::SNAPSHOT_READS {
            // A node that has just started, or that gets the cursor of a snapshot, will soon learn more.
            if version < cluster_version::MIN || call.is_strict && call.resume.is_some() {
                return self.sleep(env.cx);
            }
        } else if wants_snapshot {
            return match call.resume {
                Some(Resume::Pinned(snapshot)) => self.read_pin(env.cx, snapshot, Continuity::Same),
                // It has tried a short read already, if that is enough.
                None if call.keys.is_empty() && self.sleeps == 0 => {
                    self.read_live(self.groups.len() == 1)
                }
                Some(Resume::FirstPage(_)) | None => self.attempt(Mode::Validated),
            };
        }
        self.state = State::PerGroup;
        self.scan(self.call().scan.clone(), Basis::Live)
    }

    pub(super) fn handle_page(
        &mut self,
        env: &mut Env<'_>,
        leases: &mut Leases,
        result: Result<Page, Failure>,
    ) -> Next {
        match (core::mem::replace(&mut self.state, State::Sleeping), result) {
            (State::PerGroup, Ok(page)) => self.respond(page, None, Continuity::PerGroup),
            (State::Reading { is_confirmed }, Ok(page)) => {
                self.handle_live_page(page, is_confirmed)
            }
            (State::Comparing { snapshot, seen }, Ok(page)) => {
                self.compare(env, snapshot, seen, &page)
            }
            (
                State::ReadingPin {
                    snapshot,
                    continuity,
                },
                Ok(page),
            ) => self.handle_pinned_page(env, leases, (snapshot, continuity), page),
            (
                State::Reading {
                    is_confirmed: false,
                },
                Err(_),
            ) if env.cx.now < self.caller.deadline => self.read_live(true),
            // The view of its one group had a new lock.
            (State::Reading { .. }, Err(failure)) if failure.kind == ErrorKind::SnapshotLost => {
                self.handle_obstacle(env, Obstacle::Changed)
            }
            (State::Comparing { .. } | State::ReadingPin { .. }, Err(failure)) => {
                self.handle_pin_failure(env, failure)
            }
            (_, Err(failure)) => Next::Respond(Err(failure)),
            (state, Ok(_)) => unreachable!("no scan runs in {state:?}"),
        }
    }

    /// Handles the `findings` of the round in which its check had this position.
    pub(super) fn handle_validation(
        &mut self,
        env: &Env<'_>,
        findings: Option<&Findings>,
        check: u32,
    ) -> Next {
        let State::Validating { page, is_confirmed } =
            core::mem::replace(&mut self.state, State::Sleeping)
        else {
            unreachable!("only a deadline ends that state, and the read with it");
        };
        let has_conflict = findings.is_some_and(|findings| findings.conflicts.contains(&check));
        if let Some(findings) = findings {
            self.note_round_trip(Some(env.cx.now.since(findings.began)));
            // A confirmed read has already waited for the expiries that were due when it began.
            let due = (!is_confirmed).then(|| env.cx.wall());
            let times = findings
                .views
                .iter()
                .flat_map(|(_, views)| views)
                .map(|view| view.clock.time);
            let first_expiry = page.items.iter().filter_map(|item| item.expires_at).min();
            if !has_conflict && first_expiry.is_none_or(|at| Some(at) > times.chain(due).max()) {
                return self.respond_unpinned(page);
            }
        }
        env.cx.metrics.read_retries.add(1);
        if !is_confirmed {
            // A follower may merely have been behind.
            self.read_live(true)
        } else if has_conflict {
            self.obstacle = Some(Obstacle::Changed);
            self.pause(env.cx)
        } else {
            self.attempt(Mode::Validated)
        }
    }

    /// `None` if it is not what this read has asked for.
    pub(super) fn handle_taken(&mut self, env: &Env<'_>, taken: Taken) -> Option<Next> {
        (self.obstacle, self.absent_keys) = (None, 0);
        Some(match (taken, self.call.as_ref().map(|call| &call.resume)) {
            (Taken::Cut(positions), None) => Next::Respond(Ok(Response::Cut(positions))),
            (Taken::Snapshot(snapshot), Some(Some(Resume::FirstPage(first)))) => {
                let seen = digest::empty(first.after.clone());
                self.read_first_page(snapshot, seen)
            }
            (Taken::Snapshot(snapshot), Some(_)) => {
                self.read_pin(env.cx, snapshot, Continuity::New)
            }
            (Taken::Cut(_), Some(_)) | (Taken::Snapshot(_), None) => return None,
        })
    }

    pub(super) fn handle_obstacle(&mut self, env: &Env<'_>, obstacle: Obstacle) -> Next {
        env.cx.metrics.read_retries.add(1);
        self.obstacle = Some(obstacle.clone());
        match obstacle {
            Obstacle::Unconfirmed(groups) => {
                let outstanding = groups.len();
                self.state = State::Probing { outstanding };
                Next::Probe(groups)
            }
            Obstacle::Locked(_) => self.sleep(env.cx),
            Obstacle::Changed if matches!(self.state, State::Attempting(Mode::Paused(_))) => {
                self.sleep(env.cx)
            }
            Obstacle::Changed if self.groups.len() == 1 && self.single_views < SINGLE_VIEWS_MAX => {
                self.single_views += 1;
                self.attempt(Mode::OneView)
            }
            Obstacle::Changed => self.pause(env.cx),
        }
    }

    pub(super) fn handle_probe(&mut self, env: &Env<'_>, failure: Option<Failure>) -> Next {
        let State::Probing { outstanding } = &mut self.state else {
            unreachable!("it waits for all its probes, or ends");
        };
        *outstanding -= 1;
        match failure {
            Some(failure) => Next::Respond(Err(failure)),
            None if *outstanding == 0 => self.sleep(env.cx),
            None => Next::Wait,
        }
    }

    pub(super) fn handle_timeout(&mut self, env: &Env<'_>) -> Next {
        match self.state {
            State::Sleeping if env.cx.now < self.caller.deadline => self.begin(env),
            State::Sleeping | State::Validating { .. } | State::Attempting(_) => {
                Next::Respond(Err(self.timeout(env)))
            }
            // Their requests have the same deadline, and know better what they wait for.
            State::PerGroup
            | State::Reading { .. }
            | State::Probing { .. }
            | State::Comparing { .. }
            | State::ReadingPin { .. } => Next::Wait,
        }
    }

    pub(super) fn note_round_trip(&mut self, round_trip: Option<Duration>) {
        self.round_trip = self.round_trip.into_iter().chain(round_trip).min();
    }

    fn read_live(&mut self, is_confirmed: bool) -> Next {
        #[cfg(feature = "mutants")]
        let is_confirmed = is_confirmed || mutants::validates_before_reading();
        self.state = State::Reading { is_confirmed };
        let basis = match self.groups[..] {
            [_] => Basis::Unlocked,
            _ if is_confirmed => Basis::Live,
            _ => Basis::Unconfirmed,
        };
        self.scan(self.call().scan.clone(), basis)
    }

    fn handle_live_page(&mut self, page: Page, is_confirmed: bool) -> Next {
        if self.must_pin(&page) {
            return self.attempt(Mode::Validated);
        }
        let is_valid = self.groups.len() == 1;
        #[cfg(feature = "mutants")]
        let is_valid = is_valid || mutants::skips_validation();
        if is_valid {
            return self.respond_unpinned(page);
        }
        let scan = &self.call().scan;
        let last = page
            .items
            .last()
            .filter(|_| page.more)
            .map(|item| &*item.key);
        let range = range_of_page(&scan.prefix, &scan.listing, scan.after.as_deref(), last);
        let check = Check {
            keys: KeySet::Range(range),
            since: page.cursor.clone(),
        };
        self.state = State::Validating { page, is_confirmed };
        Next::Validate(check)
    }

    fn attempt(&mut self, mode: Mode) -> Next {
        self.state = State::Attempting(mode);
        Next::Attempt(self.target(), mode)
    }

    fn pause(&mut self, cx: &Context) -> Next {
        let round_trip_ms = self.round_trip.unwrap_or_default().as_millis();
        let pause = PauseRequest {
            target: self.target(),
            round_trip_ms: u32::try_from(round_trip_ms).unwrap_or(u32::MAX),
        };
        let limit = pauses::limit_of(&pause);
        self.state = State::Attempting(Mode::Paused(limit));
        let deadline = if self.groups.contains(&pause.group()) {
            self.caller.deadline
        } else {
            // This read can do without group 0, and must not wait for an election there.
            self.caller
                .deadline
                .min(cx.now + round::TIMEOUT_MAX / 2 + limit * 2)
        };
        Next::Pause(pause, deadline)
    }

    fn sleep(&mut self, cx: &Context) -> Next {
        (self.state, self.single_views) = (State::Sleeping, 0);
        // Waiting for the cluster version is no try.
        self.sleeps += u32::from(self.obstacle.is_some());
        Next::Sleep(cx.now + BACKOFF_MIN * (1 << self.sleeps.min(BACKOFF_DOUBLINGS_MAX)))
    }

    fn target(&self) -> Target {
        let keys = match self.call.as_deref() {
            None => KeySet::Range(Bounds::default()),
            Some(SnapshotScan { keys, .. })
                if let [first, .., last] = &keys[..]
                    && leading_keys(keys).len() < keys.len() =>
            {
                // So many keys would not fit into the messages. Any superset will do.
                KeySet::Range(Bounds::new(
                    Some(first.clone()),
                    Some([&**last, &[0]].concat().into()),
                ))
            }
            Some(SnapshotScan { keys, .. }) if !keys.is_empty() => KeySet::Keys(keys.clone()),
            Some(SnapshotScan { scan, resume, .. }) => {
                let after = if let Some(Resume::FirstPage(first)) = resume {
                    &first.after
                } else {
                    &scan.after
                };
                let mut range = remaining_range(&scan.prefix, &scan.listing, after.as_deref());
                // A caller may pair the cursor with a key before its first page.
                let rest = remaining_range(&scan.prefix, &scan.listing, scan.after.as_deref());
                range.from = range.from.min(rest.from);
                range.to = range.to.zip(rest.to).map(|(one, other)| one.max(other));
                KeySet::Range(range)
            }
        };
        Target {
            tenant: self.caller.tenant(),
            groups: self.groups.clone(),
            keys,
            pins: self.call.is_some(),
            is_strict: self.call.as_ref().is_some_and(|call| call.is_strict),
        }
    }

    /// Whether a first page needs a pin. Most callers that get all that they asked for never continue.
    fn must_pin(&self, page: &Page) -> bool {
        let call = self.call();
        page.more && (call.is_strict || (page.items.len() as u64) < u64::from(call.scan.limit))
    }

    fn respond_unpinned(&self, page: Page) -> Next {
        let scan = &self.call().scan;
        let first_page = page.more.then(|| {
            let seen = digest::extend(digest::empty(None), scan, &page.items);
            let after = scan.after.clone();
            Resume::FirstPage(FirstPage { after, ..seen })
        });
        self.respond(page, first_page, Continuity::New)
    }

    fn respond(&self, mut page: Page, resume: Option<Resume>, continuity: Continuity) -> Next {
        lower(&mut page.cursor, &self.call().scan.cursor);
        if !self.call().keys.is_empty() {
            // It would cover only the groups that this page has read.
            page.cursor.clear();
        }
        let page = SnapshotPage {
            page,
            resume,
            continuity,
        };
        Next::Respond(Ok(Response::SnapshotPage(Box::new(page))))
    }

    fn scan(&self, scan: Scan, basis: Basis) -> Next {
        let options = ScanOptions {
            read: None,
            basis,
            bytes_max: self.call().bytes_max,
        };
        Next::Scan(Box::new(scan), options)
    }

    fn timeout(&self, env: &Env<'_>) -> Failure {
        let waited = env.cx.now.since(self.started).as_millis();
        let what = if self.call.is_some() {
            "snapshot"
        } else {
            "consistent cut"
        };
        let reason = match &self.obstacle {
            Some(Obstacle::Locked(failure)) => return failure.clone(),
            Some(Obstacle::Changed) if self.call.is_some() => {
                "its keys keep changing, and writes may be paused only for a share of the time; allow more time, \
                 read a narrower range, or scan, count or export with `consistency=per_group`"
            }
            Some(Obstacle::Changed) => {
                "the cluster is busy, and writes may be paused only for a share of the time"
            }
            None if matches!(self.state, State::Sleeping)
                && !env.routes.map.is_serving(env.cx, env.routes.bootstrap) =>
            {
                return env.routes.map.not_serving(env.cx, env.routes.bootstrap);
            }
            Some(Obstacle::Unconfirmed(_)) | None => "a group has not responded",
        };
        Failure::rejected(
            ErrorKind::TimedOut,
            format!("no {what} within {waited}ms: {reason}"),
        )
    }

    fn call(&self) -> &SnapshotScan {
        self.call.as_ref().expect("a cut has no pages")
    }
}

/// A group whose views are this often locked has a stream of transactions, which only a pause interrupts.
const SINGLE_VIEWS_MAX: u32 = 3;
const BACKOFF_MIN: Duration = Duration::from_millis(5);
const BACKOFF_DOUBLINGS_MAX: u32 = 6;
