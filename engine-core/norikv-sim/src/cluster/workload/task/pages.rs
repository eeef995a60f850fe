//! Hands each page of a snapshot scan to the check for what it claims to show.
//!
//! **Invariant: a linearizable scan gets a snapshot once all nodes serve cluster version 7.**

use alloc::format;

use norikv_protocol::{
    Call, Consistency, Continuity, Response, Resume, SnapshotPage, SnapshotScan, cluster_version,
};

use crate::cluster::invariant::Floor;
use crate::cluster::invariant::serial::Snapshot;
use crate::cluster::system::Cluster;
use crate::cluster::{Mark, Violation};

/// What the checks remember of a task's scan.
#[derive(Debug, Default)]
pub(super) struct Pages {
    snapshot: Option<Snapshot>,
    /// The host of the current attempt and the generation of its process, if all nodes served snapshots then.
    upgraded_process: Option<(usize, u64)>,
}

impl Pages {
    /// Notes that the task sends a request to `host`.
    pub(super) fn note_attempt(&mut self, cluster: &Cluster, host: usize) {
        let machine = cluster.host(host);
        let is_upgraded =
            machine.process.is_some() && cluster.serves_version(cluster_version::SNAPSHOT_READS);
        self.upgraded_process = is_upgraded.then_some((host, machine.generation));
    }

    /// Checks the `response` to a `request` that was sent at the step `sent_at`, when `floor` had been
    /// acknowledged.
    pub(super) fn check(
        &mut self,
        cluster: &mut Cluster,
        (request, sent_at): (&SnapshotScan, u64),
        floor: &Floor,
        response: &SnapshotPage,
    ) -> Result<(), Violation> {
        match (response.continuity, &request.resume) {
            (Continuity::PerGroup, _) => {
                return self.check_per_group(cluster, (request, sent_at), floor, response);
            }
            (Continuity::Same, Some(Resume::Pinned(_))) => cluster.mark(Mark::PinRead),
            (Continuity::Same, Some(Resume::FirstPage(_))) => {
                cluster.mark(Mark::FirstPageConfirmed);
            }
            (Continuity::New, Some(_)) => cluster.mark(Mark::SnapshotReplaced),
            (Continuity::New | Continuity::Same, None) => {}
        }
        (cluster.invariants()).check_snapshot_page(&mut self.snapshot, (request, sent_at), response)
    }

    fn check_per_group(
        &mut self,
        cluster: &Cluster,
        (request, sent_at): (&SnapshotScan, u64),
        floor: &Floor,
        response: &SnapshotPage,
    ) -> Result<(), Violation> {
        self.snapshot = None;
        // A process that has started since may not have learned the version yet.
        let is_upgraded = (self.upgraded_process)
            .is_some_and(|(host, generation)| cluster.host(host).generation == generation);
        let is_linearizable = request.scan.consistency == Consistency::Linearizable;
        if (is_upgraded && is_linearizable) || !request.keys.is_empty() {
            return Err(Violation::AnsweredWrong {
                call: format!("{request:?}: it needs a snapshot"),
                answer: format!("{response:?}"),
            });
        }
        // The cursor of an earlier page hides where the groups were read.
        if !request.scan.cursor.is_empty() {
            return Ok(());
        }
        let (scan, mut floor) = (Call::Scan(request.scan.clone()), floor.clone());
        cluster.invariants().raise_floor(&mut floor, sent_at, &scan);
        (cluster.invariants()).answered(&scan, &floor, &Response::Page(response.page.clone()))
    }
}

/// Whether `call` may fail with `snapshot_lost`.
pub(super) fn may_lose_snapshot(call: &Call) -> bool {
    matches!(call, Call::SnapshotScan(request) if request.is_strict && request.resume.is_some())
}
