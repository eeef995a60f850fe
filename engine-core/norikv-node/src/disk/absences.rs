//! Keeps a group's log while a member is absent, so that the member catches up without a snapshot.
//!
//! ```text
//! none ── a member is absent ──► Retaining ── the log is too large ──► GaveUp
//!   ▲                               │ all have caught up                 │ all are back
//!   └───────────────────────────────┴────────────────────────────────────┘
//! ```
//!
//! Followers keep their log too, since any of them may lead when the member returns. They do not
//! see its progress, so they allow it a fixed time to catch up.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::{GroupId, Mono, Threshold};

use super::snapshots::Snapshots;
use crate::base::context::Context;
use crate::membership::liveness::Liveness;
use crate::replicas::{LocalReplica, LocalReplicas};

#[derive(Debug, Default)]
pub(crate) struct Absences {
    by_group: BTreeMap<GroupId, Absence>,
    /// The size of the log's segments. One retained entry keeps a whole segment, so this is what counts.
    pub(crate) log_bytes: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Absence {
    Retaining {
        last_absent: Mono,
    },
    /// The member needs a snapshot now, so later entries are of no use to it.
    GaveUp,
}

impl Absences {
    /// Releases the entries that neither a follower nor a snapshot transfer needs.
    pub(crate) fn release_log(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        liveness: &Liveness,
        snapshots: &Snapshots,
        group: GroupId,
    ) {
        if !self.retains(cx, replicas, liveness, group) {
            replicas.release(cx, group, snapshots.oldest_needed(group, cx.now));
        }
    }

    /// Updates the state of `group`, and returns whether it must release no entry.
    pub(crate) fn retains(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
        liveness: &Liveness,
        group: GroupId,
    ) -> bool {
        let before = self.by_group.remove(&group);
        if cx.config.absence_log_bytes_max == 0
            || replicas.has_log_from_before_discard(group)
            || (before.is_none() && liveness.absent().next().is_none())
        {
            return false;
        }
        let Some(replica) = replicas.get(group) else {
            return false;
        };
        let last_absent = match before {
            _ if liveness.absent().any(|node| replica.has_member(node)) => cx.now,
            Some(Absence::Retaining { last_absent })
                if is_catching_up(replica, cx.now.since(last_absent)) =>
            {
                last_absent
            }
            _ => return false,
        };
        // Beyond the group's size, a snapshot is cheaper than the log.
        let bytes_max = match cx.volumes.bytes_of(group) {
            // It is not measured yet, as after a restart.
            0 => u64::MAX,
            bytes => bytes.max(cx.config.keep_log_bytes),
        };
        let retains = before != Some(Absence::GaveUp)
            && replica.retention.flushed_bytes_since_start() <= bytes_max
            && self.has_room(cx);
        self.by_group.insert(
            group,
            if retains {
                Absence::Retaining { last_absent }
            } else {
                Absence::GaveUp
            },
        );
        retains
    }

    /// The groups to check again from time to time, since they may get no further write.
    pub(crate) fn groups(&self) -> Vec<GroupId> {
        self.by_group.keys().copied().collect()
    }

    fn has_room(&self, cx: &Context) -> bool {
        let fits_volume = cx.volumes.by_node.get(&cx.config.id).is_none_or(|volume| {
            let report = volume.report;
            // Writes are rejected below one reserve, and the segments must be gone by then.
            self.log_bytes <= report.free_bytes / 10
                && report.free_bytes / 2 >= report.reserve_bytes
        });
        fits_volume && self.log_bytes <= cx.config.absence_log_bytes_max
    }
}

fn is_catching_up(replica: &LocalReplica, since_return: Duration) -> bool {
    if !replica.leads() {
        return since_return < CATCH_UP_TIME.get();
    }
    let flushed = replica.retention.flushed();
    replica
        .raft
        .status()
        .peers
        .iter()
        .any(|peer| peer.match_index < flushed)
}

const CATCH_UP_TIME: Threshold<Duration> =
    Threshold::new("node_absence_catch_up_ms", Duration::from_secs(60));
