//! The leaders on this node hold back the writes to a range while a [consistent read](crate::reads) pins it.
//!
//! **Invariant: no result depends on a pause.** It is only in memory, and ends by itself. If it is lost, the
//! validation finds a write, and the read tries again.

use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::{Expect, SnapshotId};
use norikv_types::{GroupId, Mono};

use super::pause::Verdict;
use crate::base::ids::PendingId;
use crate::command::{Command, Operation, Purpose};
use crate::ports::inspection::KeySet;
use crate::wire::Work;

#[derive(Debug, Default)]
pub(super) struct RangePauses {
    paused: Vec<Paused>,
    held: Vec<PendingId>,
}

#[derive(Debug)]
struct Paused {
    attempt: SnapshotId,
    keys: KeySet,
    until: Mono,
}

impl RangePauses {
    pub(super) fn begin(&mut self, attempt: SnapshotId, keys: &KeySet, until: Mono) {
        // A repeated order does not extend the pause.
        if self.paused.iter().all(|paused| paused.attempt != attempt) {
            let keys = keys.clone();
            self.paused.push(Paused {
                attempt,
                keys,
                until,
            });
        }
    }

    /// Returns the writes that must be checked again.
    pub(super) fn end(&mut self, attempt: SnapshotId) -> Vec<PendingId> {
        self.end_where(|paused| paused.attempt == attempt)
    }

    /// Like [`Self::end`], for the pauses that have reached their limit.
    pub(super) fn end_overdue(&mut self, now: Mono) -> Vec<PendingId> {
        self.end_where(|paused| paused.until <= now)
    }

    /// Holds back a write or a new transaction that touches a paused key.
    pub(super) fn check(&mut self, group: GroupId, id: PendingId, work: &Work) -> Verdict {
        let Some(command) = work
            .command()
            .filter(|_| !self.is_empty() && group != GroupId::MAP)
        else {
            return Verdict::Propose;
        };
        match Command::purpose(command) {
            // The read waits for locks to end, and for values to expire.
            Purpose::Unlock | Purpose::Upkeep => Verdict::Propose,
            _ if !self.is_touched_by(command) => Verdict::Propose,
            // Its attempt may hold locks in other groups, for which the read waits.
            Purpose::Lock { .. } => Verdict::Conflict,
            Purpose::Write => {
                self.held.push(id);
                Verdict::Held
            }
        }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.paused.is_empty()
    }

    pub(super) fn poll_timeout(&self) -> Option<Mono> {
        self.paused.iter().map(|paused| paused.until).min()
    }

    fn is_touched_by(&self, command: &[u8]) -> bool {
        let sets = || self.paused.iter().map(|paused| &paused.keys);
        let prefix = Command::prefix_of(command);
        let mut is_touched = prefix.is_some_and(|prefix| sets().any(|keys| keys.overlaps(prefix)));
        Command::for_each_key(command, |key| {
            is_touched |= sets().any(|keys| keys.contains(key));
        });
        is_touched
    }

    fn end_where(&mut self, has_ended: impl Fn(&Paused) -> bool) -> Vec<PendingId> {
        let count = self.paused.len();
        self.paused.retain(|paused| !has_ended(paused));
        if self.paused.len() == count {
            return Vec::new();
        }
        core::mem::take(&mut self.held)
    }
}

/// How long a pause may hold `work` back, if that renews a short lock. Over slow links a whole pause would cost its
/// holder the lock, whereas the read only has to try again.
pub(super) fn hold_timeout(work: &Work) -> Option<Duration> {
    let Operation::Put {
        expect: Expect::Version(_),
        ttl_ms: Some(ttl_ms),
        ..
    } = Command::decode(work.command()?).ok()?.operation
    else {
        return None;
    };
    let timeout = Duration::from_millis(ttl_ms / 8).max(HOLD_TIMEOUT_MIN);
    (timeout < HOLD_TIMEOUT_MAX).then_some(timeout)
}

/// Pauses within one data centre are shorter, so that no stream of such writes can starve a read there.
const HOLD_TIMEOUT_MIN: Duration = Duration::from_millis(250);
/// No pause is longer.
const HOLD_TIMEOUT_MAX: Duration = Duration::from_secs(5);
