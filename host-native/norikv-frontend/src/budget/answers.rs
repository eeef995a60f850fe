//! The size of a call's answer: at most, and as it arrives.

use bytes::Bytes;
use norikv_placement::shard_of_prefix;
use norikv_protocol::{Answer, Call, Change, Step, StepAnswer};

use super::Budget;

/// The part of the node's budget in which a read reserves room. Scans have their own, since they
/// may queue for seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Pool {
    Values,
    Pages,
    /// Most of `Pages`. A scan of all groups keeps its room while it waits for an unavailable one.
    PagesOfAllGroups,
}

/// The room that `call` needs before it starts. A plain write and a step of a walk have small
/// answers.
pub(super) fn reservation_for(call: &Call) -> (Pool, usize) {
    let reads = |step: &Step| matches!(step, Step::Get { .. });
    match call {
        Call::Get(_) | Call::GetGroup(_) => (Pool::Values, VALUE_BYTES_MAX),
        Call::Transact(call) if call.transaction.steps().any(reads) => {
            (Pool::Values, VALUE_BYTES_MAX)
        }
        Call::Edit(call) if call.plan.steps.iter().any(|step| step.reads) => {
            (Pool::Values, VALUE_BYTES_MAX)
        }
        Call::Execute(call) if call.txn.steps().any(|step| step.reads) => {
            (Pool::Values, VALUE_BYTES_MAX)
        }
        Call::Scan(scan) if shard_of_prefix(&scan.prefix).is_none() => {
            (Pool::PagesOfAllGroups, 8 * VALUE_BYTES_MAX)
        }
        Call::Scan(_) => (Pool::Pages, 8 * VALUE_BYTES_MAX),
        Call::ScanShards(_) => (Pool::Pages, 2 * VALUE_BYTES_MAX),
        _ => (Pool::Values, 0),
    }
}

/// Counts `answer` against `budget` for as long as its values live. One charge on the first value
/// covers all, since they are encoded and dropped together.
pub(super) fn charge(answer: &mut Answer, budget: &Budget) {
    if let Some((bytes, first)) = measure(answer) {
        *first = budget.charge_answer(bytes).attach(core::mem::take(first));
    }
}

/// The bytes that [`charge`] would count.
pub(super) fn size(answer: &mut Answer) -> usize {
    measure(answer).map_or(0, |(bytes, _)| bytes)
}

/// The size of `answer` and its first value; `None` if it has no value.
fn measure(answer: &mut Answer) -> Option<(usize, &mut Bytes)> {
    match answer {
        Answer::Value { value, .. } => Some((value.len(), value)),
        Answer::Page(page) => {
            let items = page.items.iter_mut();
            sum(items.map(|item| (item.key.len() + ITEM_BYTES, &mut item.value)))
        }
        Answer::Transacted { answers, .. } => {
            sum(answers.iter_mut().filter_map(|answer| match answer {
                StepAnswer::Value { value, .. } => Some((0, value)),
                StepAnswer::Done | StepAnswer::Absent => None,
            }))
        }
        Answer::Edited { results, .. } => {
            let values = results
                .iter_mut()
                .filter_map(|result| result.value.as_mut());
            sum(values.map(|value| (0, value)))
        }
        Answer::Executed(executed) => {
            let results = executed.results.iter_mut();
            sum(results.filter_map(|result| Some((0, result.value.as_mut()?))))
        }
        Answer::Watched(page) => sum(page.events.iter_mut().map(|event| match &mut event.change {
            Change::Put { value, .. } => (event.key.len() + ITEM_BYTES, value),
            Change::Delete => (ITEM_BYTES, &mut event.key),
        })),
        _ => None,
    }
}

/// Adds up `values`, each with the size of what surrounds it, and returns the first.
fn sum<'a>(
    mut values: impl Iterator<Item = (usize, &'a mut Bytes)>,
) -> Option<(usize, &'a mut Bytes)> {
    let (overhead, first) = values.next()?;
    let rest: usize = values.map(|(overhead, value)| overhead + value.len()).sum();
    Some((overhead + first.len() + rest, first))
}

/// The node's limit for a value, and for all values that one transaction or edit reads.
const VALUE_BYTES_MAX: usize = 1 << 20;
/// The memory of an item or an event, besides its key and value.
const ITEM_BYTES: usize = 128;
