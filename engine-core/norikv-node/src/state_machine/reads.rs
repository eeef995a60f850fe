//! Predicts which stored records an entry reads, so that a host knows whether it needs the disk.
//!
//! **Invariant: no outcome depends on this file.** A wrong prediction only costs time.

use bytes::Bytes;
use nori_raft::{Entry, Payload};
use norikv_placement::shard_for;
use norikv_protocol::{Condition, Expect, Step};
use norikv_types::{GroupId, WallMs};

use super::keys::{data_key, timer_key};
use super::sessions::Sessions;
use crate::command::{Command, Operation};

/// Whether executing `entry` reads only keys for which `is_cached` holds.
pub(crate) fn reads_only_cached(
    group: GroupId,
    entry: &Entry,
    sessions: &Sessions,
    is_cached: impl Fn(&[u8]) -> bool,
) -> bool {
    let Payload::Command(bytes) = &entry.payload else {
        return true;
    };
    let Ok(command) = Command::decode_shared(bytes) else {
        return true;
    };
    if let Some(idempotency_key) = &command.idempotency {
        let since = Command::since_of(bytes).map(WallMs);
        if !sessions.is_known_new(command.tenant, idempotency_key, since, command.stamp) {
            return false;
        }
    }
    let reads_more = match &command.operation {
        Operation::DeleteRange { .. } | Operation::Expire { .. } => true,
        Operation::Edit { plan, .. } => plan
            .all_guards()
            .any(|guard| matches!(guard.condition, Condition::AbsentSince(_))),
        Operation::Put { .. }
        | Operation::Delete { .. }
        | Operation::Increment { .. }
        | Operation::Transaction(_)
        | Operation::Tick => false,
    };
    if reads_more {
        return false;
    }
    let operation = &command.operation;
    // An increment keeps the expiry of its value, and so its timer.
    let reads_timer = operation.may_remove() || matches!(operation, Operation::Increment { .. });
    let has_value = |key: &Bytes| is_cached(&data_key(shard_for(group, key), key));
    let has_timer = |key: &Bytes| is_cached(&timer_key(group, key));
    (is_blind(operation) || operation.keys().all(has_value))
        && (!reads_timer || operation.keys().all(has_timer))
}

/// Whether `operation` writes without reading a value.
fn is_blind(operation: &Operation) -> bool {
    match operation {
        Operation::Put { expect, .. } | Operation::Delete { expect, .. } => *expect == Expect::Any,
        Operation::Transaction(transaction) => {
            let reads = |step: &Step| matches!(step, Step::Get { .. });
            transaction.compares.is_empty() && !transaction.steps().any(reads)
        }
        Operation::Increment { .. }
        | Operation::Edit { .. }
        | Operation::DeleteRange { .. }
        | Operation::Expire { .. } => false,
        Operation::Tick => true,
    }
}

#[cfg(test)]
mod tests;
