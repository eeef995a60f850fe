//! Tasks: short-lived clients that edit keys, walk ranges, list them, watch for expiries, read
//! snapshots, and run transactions across groups.
//!
//! **Invariant: each task draws from its own seed, and writes only keys that no other kind of client
//! writes.** Tasks overlap in time and share their keys. The model of the log judges their responses.

mod across;
mod draw;
mod pages;
mod reader;
mod rounds;
mod script;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::{Call, Failure, Response, Test};
use norikv_types::{Applied, ErrorKind, GroupId, LogIndex, Mono, Prng, Remedy, WallMs};

use self::draw::Draw;
use self::pages::Pages;
use self::script::Script;
use super::{ClientEvent, Workload};
use crate::Tally;
use crate::cluster::host::WALL_AT_START;
use crate::cluster::invariant::Floor;
use crate::cluster::invariant::serial::MARKER;
use crate::cluster::system::{CallResult, Caller, Cluster, Upcall};
use crate::cluster::{Mark, Task, TransactionState, Violation};

/// The tasks of a run.
#[derive(Debug, Default)]
pub(crate) struct Tasks {
    /// By the number of their entry in the plan.
    running: BTreeMap<usize, Running>,
    /// Where the next watch starts.
    cursor: Vec<(GroupId, LogIndex)>,
    successes: Tally<Task>,
    begun: Tally<Task>,
    /// How many tasks incidents have begun.
    unplanned: usize,
    pub(crate) have_begun: bool,
    /// The end of the last pause in which a task, after a response, waits for an upgrade.
    pub(super) paused_until: Mono,
    /// Whether a task goes on with its next write if one is rejected for the age of its idempotency key.
    pub(super) skips_expired_writes: bool,
}

#[derive(Debug)]
struct Running {
    script: Script,
    prng: Prng,
    call: Call,
    began_at: Mono,
    /// When the call was made, before its first attempt.
    made_at: Mono,
    /// Whether an earlier attempt of the call may have taken effect.
    maybe_applied: bool,
    /// What was acknowledged before the current attempt.
    floor: Floor,
    /// The step of the check `serial` before the current attempt.
    step: u64,
    /// The retries of all its calls so far, or only of the current one if the task is long.
    retries: u32,
    pages: Pages,
}

impl Tasks {
    /// Whether only watches are left.
    pub(crate) fn are_idle(&self) -> bool {
        (self.running.values())
            .all(|running| matches!(running.call, Call::Watch(_)) && !running.script.has_rounds())
    }
}

impl Workload {
    pub(crate) fn begin_task(&mut self, cluster: &mut Cluster, id: usize, task: Task, seed: u32) {
        let mut prng = Prng::new(seed.into());
        let wall = WallMs(WALL_AT_START + cluster.now().as_nanos() / 1_000_000);
        let draw = Draw::new(
            prng.fork(),
            self.accurate_wall_clocks.then_some(wall),
            self.leases,
        );
        let tasks = &mut self.tasks;
        let (script, call) = Script::begin(
            task,
            u32::try_from(tasks.begun.of(task)).expect("a plan is short"),
            draw,
            &tasks.cursor,
        );
        tasks.begun.count(task);
        let running = Running {
            script,
            prng,
            call,
            began_at: cluster.now(),
            made_at: cluster.now(),
            maybe_applied: false,
            floor: Floor::new(),
            step: 0,
            retries: 0,
            pages: Pages::default(),
        };
        tasks.running.insert(id, running);
        tasks.have_begun = true;
        self.send_task_call(cluster, id);
    }

    /// Begins a task that is not in the plan, and returns its id.
    pub(crate) fn begin_unplanned_task(
        &mut self,
        cluster: &mut Cluster,
        task: Task,
        seed: u32,
    ) -> usize {
        let id = cluster.config().plan.len() + self.tasks.unplanned;
        self.tasks.unplanned += 1;
        self.begin_task(cluster, id, task, seed);
        id
    }

    pub(crate) fn is_task_running(&self, id: usize) -> bool {
        self.tasks.running.contains_key(&id)
    }

    pub(crate) fn send_task_call(&mut self, cluster: &mut Cluster, id: usize) {
        let Some(running) = self.tasks.running.get_mut(&id) else {
            return;
        };
        let name = format!("task-{id}/{}", running.made_at.as_nanos());
        if let Call::Execute(own) = &mut running.call
            && own.across_groups
            && own.idempotency.key.is_none()
            && !own.txn.keys().any(|key| key.starts_with(MARKER))
            && running.prng.below(3) == 0
        {
            // It goes without an idempotency key. Its marker adds a group in which it only reads.
            let marker = [MARKER, name.as_bytes()].concat();
            own.txn = core::mem::take(&mut own.txn).when(marker, Test::Absent);
        }
        if !running.is_once()
            && let Some(idempotency) = running.call.idempotency_mut()
        {
            let age_ms = (cluster.now().as_nanos() - running.made_at.as_nanos()) / 1_000_000
                + cluster.config().clients.patience_ms;
            idempotency.key = Some(name.into());
            idempotency.age_ms = Some(if running.maybe_applied { age_ms } else { 0 });
        }
        (running.floor, running.step) = (
            cluster.invariants().floor(),
            cluster.invariants().serial.step,
        );
        cluster
            .invariants_mut()
            .serial
            .note_request(&running.call, false);
        let host = usize::try_from(running.prng.below(cluster.hosts().len() as u64)).unwrap_or(0);
        running.pages.note_attempt(cluster, host);
        let call = running.call.clone();
        let writes = cluster
            .invariants()
            .group_of(&call)
            .filter(|_| call.is_write());
        cluster.send_call(Caller::Task(id), host, call, writes);
    }

    pub(crate) fn on_task_result(&mut self, cluster: &mut Cluster, id: usize, result: CallResult) {
        let Some(mut running) = self.tasks.running.remove(&id) else {
            return;
        };
        let was_in_subset =
            matches!(&result, CallResult::Answered(Ok(response)) if is_subset_response(response));
        let goes_on = match result {
            CallResult::Answered(Ok(response)) => {
                self.task_answered(cluster, &mut running, &response)
            }
            CallResult::Answered(Err(failure)) => self.task_failed(cluster, &mut running, &failure),
            CallResult::NotConnected => running.retry(false),
            CallResult::NoResponse => running.retry(true),
        };
        if goes_on {
            // A long pause lets a short TTL end, and its expiry be decided.
            let pause_ms_max = match running.prng.below(4) {
                _ if running.script.is_long() && running.retries == 0 => 2,
                // Its retry may follow the upgrade, and so have another format.
                _ if was_in_subset && running.maybe_applied => UPGRADE_MS,
                0 => 500,
                _ => 30,
            };
            let pause = Duration::from_millis(1 + running.prng.below(pause_ms_max));
            let at = cluster.now() + pause + running.script.take_delay();
            if pause_ms_max == UPGRADE_MS {
                self.tasks.paused_until = self.tasks.paused_until.max(at);
            }
            self.tasks.running.insert(id, running);
            cluster.set_timer(at, Upcall::Client(ClientEvent::Task { id }));
        }
    }

    /// Returns whether the task goes on.
    fn task_answered(
        &mut self,
        cluster: &mut Cluster,
        running: &mut Running,
        response: &Response,
    ) -> bool {
        cluster
            .invariants()
            .raise_floor(&mut running.floor, running.step, &running.call);
        let checked = match (&running.call, response) {
            (Call::SnapshotScan(request), Response::SnapshotPage(page)) => {
                (running.pages).check(cluster, (request, running.step), &running.floor, page)
            }
            (call, _) => cluster
                .invariants()
                .answered(call, &running.floor, response),
        };
        let group = cluster
            .invariants()
            .group_of_response(&running.call, &running.floor, response);
        self.check_response(cluster, group, checked);
        if running.script.task == Task::Audit && across::total(response) != Some(0) {
            let (call, response) = ("an audit".into(), format!("{response:?}"));
            cluster.record_violation(Violation::AnsweredWrong {
                call,
                answer: response,
            });
        }
        if let (Call::Turn(turn), Response::Turn { granted: false }) = (&running.call, response)
            && !turn.is_leaving()
        {
            cluster.mark(Mark::LockQueued);
        }
        // Some clients act as if the response was lost.
        let one_in = if is_subset_response(response) { 2 } else { 10 };
        if running.call.is_write()
            && !running.script.is_long()
            && !running.is_once()
            && running.prng.below(one_in) == 0
        {
            if let Call::DeleteRange(step) = &mut running.call {
                step.up_to.0 += 1_000;
            }
            return running.retry(true);
        }
        let tasks = &mut self.tasks;
        // If the cursor stays, the next watch reads the same events at another replica.
        if let Response::Watched(page) = response
            && (tasks.cursor.is_empty() || running.prng.below(2) == 0)
        {
            tasks.cursor.clone_from(&page.cursor);
        }
        let next = running.script.next(&running.call, response);
        if let Some(task) = running.script.success(response, next.is_none()) {
            tasks.successes.count(task);
        }
        running.advance(next, cluster.now())
    }

    /// Returns whether the task goes on.
    fn task_failed(
        &mut self,
        cluster: &mut Cluster,
        running: &mut Running,
        failure: &Failure,
    ) -> bool {
        let checked = cluster
            .invariants()
            .failed(&running.call, running.maybe_applied, failure);
        self.check_response(
            cluster,
            cluster.invariants().group_of(&running.call),
            checked,
        );
        if failure.applied == Applied::No && !running.maybe_applied {
            cluster
                .invariants_mut()
                .serial
                .note_request(&running.call, true);
        }
        match failure.kind {
            _ if failure.needs_upgrade => {}
            ErrorKind::IdempotencyExpired if self.tasks.skips_expired_writes => {
                let next = running.script.next(&running.call, &Response::Absent);
                return running.advance(next, cluster.now());
            }
            ErrorKind::PreconditionFailed
            | ErrorKind::IdempotencyExpired
            | ErrorKind::NotANumber
            | ErrorKind::Overflow => {}
            // Only the watch of this round is lost. If the task ended here, it would leave its keys behind.
            ErrorKind::Compacted if running.script.has_rounds() => {
                let next = running.script.next(&running.call, &Response::Absent);
                return running.advance(next, cluster.now());
            }
            ErrorKind::Compacted => self.tasks.cursor.clear(),
            ErrorKind::SnapshotLost if pages::may_lose_snapshot(&running.call) => {
                cluster.mark(Mark::SnapshotLost);
            }
            ErrorKind::Corrupt if cluster.any_damage() => {}
            kind if kind.remedy() == Remedy::Fix || kind == ErrorKind::Corrupt => {
                let message = failure.message.clone();
                cluster.record_violation(Violation::UnexpectedFailure { kind, message });
            }
            _ => return running.retry(failure.applied != Applied::No),
        }
        false
    }

    pub(crate) const fn successes(&self) -> &Tally<Task> {
        &self.tasks.successes
    }

    /// The kinds of reads for which tasks wait, and which may pause writes.
    pub(crate) fn pausing_reads(&self) -> BTreeSet<TransactionState> {
        let state_of = |running: &Running| match running.call {
            Call::Cut(_) => Some(TransactionState::Cutting),
            Call::SnapshotScan(_) => Some(TransactionState::Scanning),
            _ => None,
        };
        self.tasks.running.values().filter_map(state_of).collect()
    }
}

impl Running {
    /// Moves on to the `next` call. Returns whether there is one.
    fn advance(&mut self, next: Option<Call>, now: Mono) -> bool {
        let Some(call) = next else {
            return false;
        };
        (self.call, self.made_at, self.maybe_applied) = (call, now, false);
        if !self.script.is_long() {
            return true;
        }
        self.retries = 0;
        now.since(self.began_at) < LONG_TASK_TIME_MAX
    }

    /// Returns whether the call is sent again.
    fn retry(&mut self, maybe_applied: bool) -> bool {
        self.maybe_applied |= maybe_applied;
        self.retries += 1;
        self.retries <= RETRIES_MAX && !(self.maybe_applied && self.is_once())
    }

    /// Whether the call has no idempotency key, so that a retry could take effect again.
    fn is_once(&self) -> bool {
        self.call.keys().any(|key| key.starts_with(MARKER))
    }
}

/// Whether its transaction was logged as release 0.1.3 would.
const fn is_subset_response(response: &Response) -> bool {
    matches!(
        response,
        Response::Edited { .. } | Response::Transacted { .. }
    )
}

/// The time within which a rolling upgrade usually ends.
const UPGRADE_MS: u64 = 10_000;
const RETRIES_MAX: u32 = 4;
/// Each request to an unreachable node costs a timeout. A task with many would keep the run from settling.
const LONG_TASK_TIME_MAX: Duration = Duration::from_secs(15);
