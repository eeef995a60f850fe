//! The calls that each task makes.

use alloc::collections::VecDeque;
use alloc::vec;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::{
    Action, Call, Condition, Count, DeleteRange, EditPlan, EditStatus, EditStep, Executed, Expiry,
    Response, Turn,
};
use norikv_types::{GroupId, LogIndex, Version};

use super::draw::{Draw, edit_call};
use super::reader::Reader;
use super::rounds::Rounds;
use crate::cluster::Task;

/// The progress of one task.
#[derive(Debug)]
pub(super) struct Script {
    pub(super) task: Task,
    draw: Draw,
    answers: u32,
    queued: VecDeque<Call>,
    rounds: Option<Rounds>,
    reader: Option<Reader>,
}

impl Script {
    /// The script of the `nth` task of its kind, and its first call. A watch starts at `cursor`.
    pub(super) fn begin(
        task: Task,
        nth: u32,
        mut draw: Draw,
        cursor: &[(GroupId, LogIndex)],
    ) -> (Self, Call) {
        let key = draw.own_key.clone();
        let edit = |action| edit_call(EditPlan::new(vec![EditStep::new(key, action)]));
        let (mut queued, mut rounds, mut reader) = (VecDeque::new(), None, None);
        let call = match task {
            Task::Fill | Task::Conditional | Task::DeleteRange | Task::RepeatDeleteRange => {
                draw.fill()
            }
            Task::Renew | Task::Persist | Task::Rename => edit(Action::Put {
                value: draw.value(),
                expiry: Some(draw.ttl()),
            }),
            Task::Append => edit(Action::Append(draw.value())),
            Task::AbsentSince => edit(Action::Delete),
            Task::Count => Call::Count(Count::new(draw.walk(), draw.consistency())),
            Task::ListKeys | Task::ListRange | Task::ListReverse | Task::ListFolders => {
                draw.listing(task)
            }
            Task::WatchExpiries => draw.watch(cursor),
            Task::Lock => draw.turn(),
            Task::Registry | Task::Queue | Task::Sessions | Task::HotKeys | Task::BulkLoad => {
                let (begun, call) = Rounds::begin(task, nth, &mut draw);
                rounds = Some(begun);
                call
            }
            Task::SnapshotScan | Task::SnapshotGet | Task::Export => {
                let (begun, call) = Reader::begin(task, &mut draw);
                reader = Some(begun);
                call
            }
            Task::Churn => {
                queued.extend(draw.churn());
                queued.pop_front().expect("it has writes")
            }
            Task::Transact | Task::Lease | Task::Transfer | Task::Audit | Task::Cut => {
                let mut calls = draw.across(task);
                queued.extend(calls.split_off(1));
                calls.remove(0)
            }
        };
        let script = Self {
            task,
            draw,
            answers: 0,
            queued,
            rounds,
            reader,
        };
        (script, call)
    }

    /// The call that follows `call` and its `response`.
    pub(super) fn next(&mut self, call: &Call, response: &Response) -> Option<Call> {
        self.answers += 1;
        if let Some(rounds) = &mut self.rounds {
            return rounds.next(response, &mut self.draw);
        }
        if let Some(reader) = &mut self.reader {
            return reader.next(response, &mut self.draw);
        }
        if let (Call::Turn(turn), Response::Turn { granted }) = (call, response)
            && !turn.is_leaving()
        {
            if !granted && self.answers < TURNS_MAX {
                return Some(call.clone());
            }
            // Some waiters die, and leave their place to expire.
            return (!self.draw.one_in(4))
                .then(|| Call::Turn(Turn::leave(turn.key.clone(), turn.waiter)));
        }
        if self.answers == 1
            && !self.is_across_groups()
            && let Some(executed) = Executed::from_answer(response.clone())
        {
            self.queued = self.after_first_edit(executed.version).into();
        }
        let may_page = self.answers < PAGES_MAX;
        self.queued
            .pop_front()
            .or_else(|| next_page(call, response).filter(|_| may_page))
    }

    /// The task, if `response` shows its effect. Only the last edit counts: the others prepare it.
    pub(super) fn success(&self, response: &Response, is_last: bool) -> Option<Task> {
        let has_effect = match response {
            Response::SnapshotPage(response) => !response.page.more,
            _ if self.reader.is_some() => false,
            _ if self.is_long() => is_last,
            Response::Turn { granted } => *granted,
            Response::Executed(_) | Response::Edited { .. } | Response::Transacted { .. } => {
                let executed = Executed::from_answer(response.clone())?;
                if self.is_across_groups() {
                    executed.succeeded && executed.version == Version::default()
                } else {
                    is_last && (executed.results.iter()).any(|step| step.status == EditStatus::Done)
                }
            }
            Response::RangeDeleted { .. } if self.task == Task::RepeatDeleteRange => is_last,
            Response::RangeDeleted { walked, .. } | Response::RangeCounted { walked, .. } => {
                walked.keys > 0
            }
            Response::Cut(_) => true,
            Response::Page(page) => !page.items.is_empty(),
            Response::Watched(page) => page.events.iter().any(|event| page.is_expiry(event)),
            _ => false,
        };
        has_effect.then_some(self.task)
    }

    pub(super) const fn has_rounds(&self) -> bool {
        self.rounds.is_some()
    }

    /// Whether it sends many requests in quick succession.
    pub(super) const fn is_long(&self) -> bool {
        self.has_rounds() || self.reader.is_some() || matches!(self.task, Task::Churn)
    }

    /// How long it waits before its next request, on top of the usual pause.
    pub(super) fn take_delay(&mut self) -> Duration {
        (self.reader.as_mut()).map_or_default(|reader| core::mem::take(&mut reader.delay))
    }

    const fn is_across_groups(&self) -> bool {
        matches!(
            self.task,
            Task::Transact | Task::Lease | Task::Transfer | Task::Audit | Task::Cut | Task::Churn
        )
    }

    /// The calls that follow the task's first edit, which made `version`.
    fn after_first_edit(&mut self, version: Version) -> Vec<Call> {
        let draw = &mut self.draw;
        let step = Call::DeleteRange(DeleteRange::new(draw.walk(), version.index));
        let key = draw.own_key.clone();
        let edit = |action| edit_call(EditPlan::new(vec![EditStep::new(key, action)]));
        match self.task {
            Task::Renew => vec![edit(Action::SetExpiry(draw.ttl()))],
            Task::Persist => vec![edit(Action::SetExpiry(Expiry::Never))],
            Task::Rename => vec![edit(Action::Rename(draw.key()))],
            Task::Conditional => vec![draw.conditional(version)],
            Task::DeleteRange => vec![step],
            Task::RepeatDeleteRange => vec![step.clone(), draw.fill(), step],
            Task::AbsentSince => put_if_absent_since(draw, version.index),
            _ => Vec::new(),
        }
    }
}

/// The key stays absent, or comes and is removed, or comes and expires. Then the guard is tried.
fn put_if_absent_since(draw: &mut Draw, index: LogIndex) -> Vec<Call> {
    let (key, value) = (draw.own_key.clone(), draw.value());
    let edit = |action| EditPlan::new(vec![EditStep::new(key.clone(), action)]);
    let put = |expiry| {
        edit(Action::Put {
            value: value.clone(),
            expiry,
        })
    };
    let mut edits = match draw.below(3) {
        0 => Vec::new(),
        1 => vec![put(None), edit(Action::Delete)],
        _ => vec![put(Some(Expiry::AfterMs(1)))],
    };
    edits.push(put(None).with_guard(key.clone(), Condition::AbsentSince(index)));
    edits.into_iter().map(edit_call).collect()
}

/// The call that continues a walk, a listing or a watch.
fn next_page(call: &Call, response: &Response) -> Option<Call> {
    let mut next = call.clone();
    match (&mut next, response) {
        (Call::Count(Count { walk, .. }), Response::RangeCounted { walked, .. })
        | (Call::DeleteRange(DeleteRange { walk, .. }), Response::RangeDeleted { walked, .. }) => {
            walk.start = walked.next.clone()?;
        }
        (Call::Scan(scan), Response::Page(page)) if page.more => {
            scan.after = Some(page.items.last()?.key.clone());
        }
        (Call::Watch(watch), Response::Watched(page)) => watch.cursor.clone_from(&page.cursor),
        _ => return None,
    }
    Some(next)
}

/// A whole walk takes 64 steps or more, and nearly all of them would find no key.
const PAGES_MAX: u32 = 3;
const TURNS_MAX: u32 = 5;
