//! Makes sure that a peer can read a whole group, before a recovering replica erases its own copy.
//!
//! That is needed only on a node without space for two copies. Any other recovering replica keeps its tables.
//! The peer is the leader, which repeats its invitation until the check has passed. A leader that finds
//! corruption repairs itself meanwhile, if necessary from this replica.
//!
//! ```text
//! Running ─┬─ intact ──► Passed ──► used once, or expired
//!    ▲     └─► Failed
//!    └────────────┘ after a pause
//! ```
//!
//! **Invariant: a check permits one erasure, shortly after it has passed.** The peer's disk may decay later.

use alloc::collections::BTreeMap;
use core::time::Duration;

use norikv_types::{GroupId, Mono, NodeId};

use super::calls::{CallResult, Caller, Calls};
use crate::base::context::Context;
use crate::ports::repair::Step;
use crate::wire::Activity;

#[derive(Debug, Default)]
pub(super) struct PeerChecks(BTreeMap<GroupId, Check>);

#[derive(Debug, Clone, Copy)]
enum Check {
    Running { failures: u32 },
    Failed { failures: u32, retry_at: Mono },
    Passed { valid_until: Mono },
}

impl PeerChecks {
    /// Whether a peer has just read all of `group`. If not, has `peer` do that when a check is due.
    pub(super) fn poll(
        &mut self,
        cx: &mut Context,
        calls: &mut Calls,
        group: GroupId,
        peer: NodeId,
    ) -> bool {
        let failures = match self.0.get(&group).copied() {
            Some(Check::Passed { valid_until }) if cx.now < valid_until => {
                self.0.remove(&group);
                return true;
            }
            Some(Check::Running { .. }) => return false,
            Some(Check::Failed { retry_at, .. }) if cx.now < retry_at => return false,
            Some(Check::Failed { failures, .. }) => failures,
            Some(Check::Passed { .. }) | None => 0,
        };
        if self.running_count() < RUNNING_MAX {
            // The peer's disk may be slower than expected, so each attempt waits longer.
            let reading = Duration::from_secs(cx.volumes.bytes_of(group) / BYTES_PER_SECOND);
            let timeout = (TIMEOUT_MIN + reading) * backoff(failures);
            calls.call(
                cx,
                Caller::PeerCheck { group, timeout },
                peer,
                group,
                Step::Verify,
            );
            self.0.insert(group, Check::Running { failures });
        }
        false
    }

    pub(super) fn handle_result(&mut self, now: Mono, group: GroupId, result: CallResult) {
        let Some(Check::Running { failures }) = self.0.get(&group).copied() else {
            unreachable!("a check waits for its call");
        };
        // A blocked peer may be frozen or recovering itself, so its copy may not last.
        let is_intact = result.is_ok_and(|report| {
            report.activity == Activity::Applying && report.stored.state.is_intact()
        });
        let check = if is_intact {
            Check::Passed {
                valid_until: now + VALID_FOR,
            }
        } else {
            Check::Failed {
                failures: failures.saturating_add(1),
                retry_at: now + PAUSE_MIN * backoff(failures),
            }
        };
        self.0.insert(group, check);
    }

    pub(super) fn running_count(&self) -> usize {
        let checks = self.0.values();
        checks
            .filter(|check| matches!(check, Check::Running { .. }))
            .count()
    }
}

fn backoff(failures: u32) -> u32 {
    1 << failures.min(DOUBLINGS_MAX)
}

/// Each check reads a whole group at a peer.
const RUNNING_MAX: usize = 2;
const BYTES_PER_SECOND: u64 = 16 << 20;
const TIMEOUT_MIN: Duration = Duration::from_secs(3);
const PAUSE_MIN: Duration = Duration::from_secs(1);
const DOUBLINGS_MAX: u32 = 6;
/// Long enough for the leader's next invitation.
const VALID_FOR: Duration = Duration::from_secs(5);
