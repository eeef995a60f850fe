//! Remembers for a moment which transactions the node has rejected for overload.
//!
//! The next ones on the same keys would be rejected too. Doing that on the caller's thread spares the node's,
//! whose latency is all that limits the throughput of a hot key.

use std::collections::VecDeque;
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use norikv_protocol::{Call, Failure, Source};
use norikv_types::{Applied, ErrorKind, Mono};
use parking_lot::Mutex;

#[derive(Debug, Default)]
pub(crate) struct HotKeys {
    hasher: RandomState,
    /// The oldest first.
    rejections: Mutex<VecDeque<(Mono, Transaction, Failure)>>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Transaction {
    /// A hash of its tenant and its keys, in any order.
    keys: u64,
    deadline: Mono,
}

impl HotKeys {
    /// `None` for other calls.
    pub(crate) fn identify(
        &self,
        source: Source,
        call: &Call,
        deadline: Mono,
    ) -> Option<Transaction> {
        let Call::Execute(execute) = call else {
            return None;
        };
        let mut hashes = Vec::from_iter(execute.txn.keys().map(|key| self.hasher.hash_one(key)));
        hashes.sort_unstable();
        hashes.dedup();
        (hashes.len() > 1).then(|| Transaction {
            keys: self.hasher.hash_one((source.tenant, hashes)),
            deadline,
        })
    }

    pub(crate) fn note_failure(&self, now: Mono, transaction: Transaction, failure: &Failure) {
        if (failure.kind, failure.applied) == (ErrorKind::Overloaded, Applied::No) {
            let mut rejections = self.rejections.lock();
            if rejections.len() == REJECTIONS_MAX {
                rejections.pop_front();
            }
            rejections.push_back((now, transaction, failure.clone()));
        }
    }

    /// Fails if one like `transaction` was just rejected. One with more time may still get its turn.
    pub(crate) fn check(&self, now: Mono, transaction: Transaction) -> Result<(), Failure> {
        let mut rejections = self.rejections.lock();
        rejections.retain(|(at, ..)| now.since(*at) <= REMEMBERED_FOR);
        let similar = rejections.iter().find(|(_, known, _)| {
            known.keys == transaction.keys
                && transaction.deadline <= known.deadline + REMEMBERED_FOR
        });
        similar.map_or(Ok(()), |(.., failure)| Err(failure.clone()))
    }
}

/// Far shorter than the queue of a hot key lasts.
const REMEMBERED_FOR: Duration = Duration::from_millis(100);
const REJECTIONS_MAX: usize = 64;

#[test]
fn rejection_applies_briefly_to_the_same_keys_with_no_more_time() {
    let at = |ms| Mono::ZERO + Duration::from_millis(ms);
    let transaction = |keys, deadline_ms| Transaction {
        keys,
        deadline: at(deadline_ms),
    };
    let hot_keys = HotKeys::default();
    hot_keys.note_failure(
        at(0),
        transaction(1, 5_000),
        &Failure::refused(ErrorKind::Overloaded, ""),
    );
    hot_keys.note_failure(
        at(0),
        transaction(2, 5_000),
        &Failure::refused(ErrorKind::NoLeader, ""),
    );
    assert!(hot_keys.check(at(50), transaction(1, 5_050)).is_err());
    assert!(hot_keys.check(at(50), transaction(2, 5_050)).is_ok());
    assert!(hot_keys.check(at(50), transaction(1, 9_000)).is_ok());
    assert!(hot_keys.check(at(101), transaction(1, 5_000)).is_ok());
}
