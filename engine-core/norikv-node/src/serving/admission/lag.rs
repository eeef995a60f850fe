//! Finds the local followers whose applier does not keep up with their log.
//!
//! The leader bounds only its own backlog. A follower that gets less CPU time would fall ever further behind, and
//! so would every read and watch of the group on this node.
//!
//! ```text
//! keeps up ── a batch ends, and the backlog of LAG_MAX ago is not applied ──► lags
//!     ▲                                                                        │
//!     └──── it has applied all, or a whole backlog within LAG_MAX ─────────────┘
//! ```
//!
//! Only entries in its own log count, and only the end of a batch starts a lag. So neither a slow link nor a hung
//! applier slows the other replicas down.

use alloc::collections::BTreeMap;
use core::time::Duration;

use norikv_types::{GroupId, LogIndex, Mono};

use crate::replicas::{LocalReplica, LocalReplicas};

/// The followers that have had committed entries waiting after their last batch.
#[derive(Debug, Default)]
pub(super) struct Lags(BTreeMap<GroupId, Backlog>);

#[derive(Debug)]
struct Backlog {
    /// The replica's commit index at `since`.
    end: LogIndex,
    since: Mono,
    is_lagging: bool,
}

impl Lags {
    /// Notes that `replica` has applied a batch.
    pub(super) fn note_applied(&mut self, now: Mono, replica: &LocalReplica) {
        if !has_backlog(replica) {
            self.0.remove(&replica.id);
            return;
        }
        let beginning = |is_lagging| Backlog {
            end: replica.raft.commit_index(),
            since: now,
            is_lagging,
        };
        let backlog = self.0.entry(replica.id).or_insert_with(|| beginning(false));
        let is_late = now.since(backlog.since) >= LAG_MAX;
        if replica.applied.index >= backlog.end {
            *backlog = beginning(is_late);
        } else {
            backlog.is_lagging |= is_late;
        }
    }

    /// Forgets the replicas that have lost their backlog without a batch, as by a snapshot or a removal.
    pub(super) fn prune(&mut self, replicas: &LocalReplicas) {
        (self.0).retain(|group, _| replicas.get(*group).is_some_and(has_backlog));
    }

    pub(super) fn any(&self) -> bool {
        self.0.values().any(|backlog| backlog.is_lagging)
    }

    /// Whether `replica` follows a leader, and a read would wait long for its applier, its log or its link.
    pub(super) fn delays_reads(&self, now: Mono, replica: &LocalReplica) -> bool {
        let lags = (replica.lagging_since()).is_some_and(|since| now.since(since) >= LAG_MAX)
            || (self.0.get(&replica.id)).is_some_and(|backlog| backlog.is_lagging);
        lags && replica.follows()
    }
}

fn has_backlog(replica: &LocalReplica) -> bool {
    !replica.leads() && replica.raft.commit_index() > replica.applied.index
}

/// Far above a sync or a batch, and below what a client notices.
const LAG_MAX: Duration = Duration::from_millis(100);
