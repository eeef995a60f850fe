//! The size of a call's response: at most, and as it arrives.
#![deny(clippy::wildcard_enum_match_arm)]

use bytes::Bytes;
use norikv_protocol::{Call, Change, Page, Response, StepAnswer};

use super::Budget;

/// The size of the largest response to `call`; 0 if it is always small.
pub(super) fn bytes_max(call: &Call) -> usize {
    match call {
        Call::Get(_) | Call::GetGroup(_) => VALUE_BYTES_MAX,
        Call::Scan(_) | Call::SnapshotScan(_) => PAGE_BYTES_MAX,
        Call::ScanShards(_) => 2 * VALUE_BYTES_MAX,
        Call::Namespace(request) => to_usize(request.response_bytes_max()),
        _ if call.is_write_with_reads() => VALUE_BYTES_MAX,
        // A watch reserves nothing; see `Budget::watch`.
        Call::Put(_)
        | Call::Delete(_)
        | Call::Increment(_)
        | Call::DeleteRange(_)
        | Call::Count(_)
        | Call::Watch(_)
        | Call::Admin(_)
        | Call::Map
        | Call::ChangeMap(_)
        | Call::Execute(_)
        | Call::Cut(_)
        | Call::SnapshotLease(_)
        | Call::Leaders
        | Call::SetLeaders(_)
        | Call::Turn(_)
        | Call::ListNamespaces(_)
        | Call::Branches(_)
        | Call::StartBranch(_) => 0,
    }
}

/// Counts `response` against `budget` for as long as its values live. One charge on the first value
/// covers all, since they are encoded and dropped together.
pub(super) fn charge(response: &mut Response, budget: &Budget) {
    if let Some((bytes, first)) = measure(response) {
        *first = budget.charge_response(bytes).attach(core::mem::take(first));
    }
}

/// The memory that `response` needs. A namespace's response is encoded at once, so [`charge`] leaves it to the
/// body to count that.
pub(super) fn size(reply: &mut Response) -> usize {
    if let Response::Namespace(response) = reply {
        return to_usize(response.bytes());
    }
    measure(reply).map_or(0, |(bytes, _)| bytes)
}

fn to_usize(bytes: u64) -> usize {
    usize::try_from(bytes).unwrap_or(usize::MAX)
}

/// The size of `response` and its first value; `None` if it has no value.
fn measure(response: &mut Response) -> Option<(usize, &mut Bytes)> {
    match response {
        Response::Value { value, .. } => Some((value.len(), value)),
        Response::Page(page) => measure_page(page),
        Response::SnapshotPage(read) => measure_page(&mut read.page),
        Response::Transacted { answers, .. } => {
            sum(answers.iter_mut().filter_map(|response| match response {
                StepAnswer::Value { value, .. } => Some((0, value)),
                StepAnswer::Done | StepAnswer::Absent => None,
            }))
        }
        Response::Edited { results, .. } => {
            let values = results
                .iter_mut()
                .filter_map(|result| result.value.as_mut());
            sum(values.map(|value| (0, value)))
        }
        Response::Executed(executed) => {
            let results = executed.results.iter_mut();
            sum(results.filter_map(|result| Some((0, result.value.as_mut()?))))
        }
        Response::Watched(page) => {
            sum(page.events.iter_mut().map(|event| match &mut event.change {
                Change::Put { value, .. } => (event.key.len() + ITEM_BYTES, value),
                Change::Delete => (ITEM_BYTES, &mut event.key),
            }))
        }
        Response::Written { .. }
        | Response::Absent
        | Response::Counted { .. }
        | Response::RangeCounted { .. }
        | Response::RangeDeleted { .. }
        | Response::Compacted { .. }
        | Response::Replicas(_)
        | Response::Map(_)
        | Response::Growth { .. }
        | Response::Timers { .. }
        | Response::Cut(_)
        | Response::Internal(_)
        | Response::Leaders(_)
        | Response::Corruption(_)
        | Response::Salvaged(_)
        | Response::Turn { .. }
        | Response::Compared(_)
        | Response::Rebuilding { .. }
        | Response::Namespace(_)
        | Response::Branches(_) => None,
    }
}

fn measure_page(page: &mut Page) -> Option<(usize, &mut Bytes)> {
    let items = page.items.iter_mut();
    sum(items.map(|item| (item.key.len() + ITEM_BYTES, &mut item.value)))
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
pub(super) const PAGE_BYTES_MAX: usize = 8 << 20;
/// The memory of an item or an event, besides its key and value.
const ITEM_BYTES: usize = 128;
