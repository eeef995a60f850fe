//! Replaces the groups that have records in a damaged table by copies from peers.
//!
//! **Invariant: a repair changes only the storage, and only by a complete snapshot at or above the
//! applied index.** Raft is not told. The replica holds its applies during the transfer, and installs
//! the snapshot once its own log has committed that far. The storage then skips the entries that the
//! snapshot covers. Nothing is erased first, so a crash at any step leaves the old state or the new.

use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::RepairState;
use norikv_types::{GroupId, Mono, NodeId};

use super::Snapshots;
use super::inbound::Phase;
use crate::PortError;
use crate::base::context::Context;
use crate::membership::liveness::Liveness;
use crate::ports::Damage;
use crate::replicas::{LocalReplica, LocalReplicas};

#[derive(Debug, Default)]
pub(super) struct Repairs {
    /// The storage's last report.
    error: Option<PortError>,
    /// Its groups, ascending.
    groups: Vec<Repair>,
    /// `None` while nothing is damaged or held.
    pub(super) poll_at: Option<Mono>,
    /// When the applies that have met damage are tried again.
    retry_applies_at: Mono,
}

#[derive(Debug, Clone, Copy)]
struct Repair {
    group: GroupId,
    start_at: Mono,
    failures: u32,
    /// The cause of the last failure.
    cause: RepairState,
}

impl Repairs {
    /// Notes the end of an attempt, with the cause if it has failed.
    pub(super) fn end_attempt(&mut self, now: Mono, group: GroupId, failure: Option<RepairState>) {
        self.poll_at = Some(now);
        let Some(repair) = self.groups.iter_mut().find(|it| it.group == group) else {
            return;
        };
        if let Some(cause) = failure {
            repair.start_at = now + POLL_INTERVAL * (1 << repair.failures.min(DOUBLINGS_MAX));
            (repair.failures, repair.cause) = (repair.failures.saturating_add(1), cause);
        } else {
            (repair.start_at, repair.failures) = (now + REPORT_DELAY, 0);
        }
    }
}

impl Snapshots {
    /// Takes the storage's report.
    pub(crate) fn handle_damage(&mut self, now: Mono, damage: Option<Damage>) {
        let before = core::mem::take(&mut self.repairs.groups);
        let (error, groups) = damage.map(|it| (it.error, it.groups)).unzip();
        for group in groups.unwrap_or_default() {
            let known = before.binary_search_by_key(&group, |it| it.group);
            let new = Repair {
                group,
                start_at: now + HANDOVER_TIME,
                failures: 0,
                cause: RepairState::Pending,
            };
            self.repairs
                .groups
                .push(known.map_or(new, |nth| before[nth]));
        }
        (self.repairs.error, self.repairs.poll_at) = (error, Some(now));
    }

    /// Notes that an apply of `group` has met damage.
    pub(crate) fn note_stuck(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        group: GroupId,
    ) {
        self.repairs.poll_at.get_or_insert(cx.now);
        self.install_if_drained(cx, replicas, group);
    }

    /// The groups that await their repair. One failure is not worth an operator's attention.
    pub(crate) fn repair_states(&self) -> Vec<(GroupId, RepairState)> {
        let state = |repair: &Repair| match repair.failures {
            ..FAILURES_REPORTED => (repair.group, RepairState::Pending),
            _ => (repair.group, repair.cause),
        };
        self.repairs.groups.iter().map(state).collect()
    }

    pub(super) fn tick_repairs(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        liveness: &mut Liveness,
    ) {
        if self.repairs.poll_at.is_none_or(|at| at > cx.now) {
            return;
        }
        let error = self.repairs.error.as_ref();
        liveness.set_damage(cx, error.or_else(|| replicas.any_stuck()));
        for nth in 0..self.repairs.groups.len() {
            self.start_repair(cx, replicas, liveness, self.repairs.groups[nth]);
        }
        self.install_repairs(cx, replicas);
        let retries = self.repairs.retry_applies_at <= cx.now;
        if retries {
            self.repairs.retry_applies_at = cx.now + RETRY_APPLIES_INTERVAL;
        }
        replicas.resume(cx, |replicas, group| {
            !self.inbound.contains_key(&group) && (retries || replicas.stuck_at(group).is_none())
        });
        let is_over = liveness.damage().is_none() && !replicas.has_holds();
        self.repairs.poll_at = (!is_over).then(|| cx.now + POLL_INTERVAL);
    }

    /// Starts the transfer of a group, if it is due. Only a group that is stuck starts beside other
    /// transfers: any other would hold its applies while it waits in the queue.
    fn start_repair(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        liveness: &Liveness,
        Repair {
            group,
            start_at,
            failures,
            ..
        }: Repair,
    ) {
        let is_stuck = replicas.stuck_at(group).is_some();
        let has_turn = self.inbound.is_empty() || is_stuck && !self.inbound.contains_key(&group);
        let Some(replica) = replicas
            .get(group)
            .filter(|_| has_turn && start_at <= cx.now)
        else {
            return;
        };
        let failure = if !cx
            .volumes
            .has_room(cx.config.id, cx.volumes.bytes_of(group))
        {
            RepairState::NoRoom
        } else if let Some(source) = choose_source(cx, liveness, replica, failures) {
            let at_least = replica.raft.status().handed_out_index;
            replicas.hold(group);
            return self.fetch_for_repair(cx, group, source, at_least);
        } else {
            RepairState::NoSource
        };
        self.repairs.end_attempt(cx.now, group, Some(failure));
    }

    /// Installs the complete snapshots that the log has caught up with.
    fn install_repairs(&mut self, cx: &mut Context, replicas: &LocalReplicas) {
        while let Some((&group, inbound)) = self.inbound.iter_mut().find(|(group, inbound)| {
            let is_in_log = |replica: &LocalReplica| {
                let log = replica.raft.status();
                let reached = log.commit_index.min(log.durable_index);
                reached >= inbound.at().index && !replica.raft.is_damaged()
            };
            inbound.is_repair
                && inbound.phase == Phase::Complete
                && replicas.get(**group).is_some_and(is_in_log)
        }) {
            inbound.phase = Phase::Accepted;
            self.install_if_drained(cx, replicas, group);
        }
    }
}

/// The live members take turns, the undamaged ones first. A damaged one may still have this group.
fn choose_source(
    cx: &Context,
    liveness: &Liveness,
    replica: &LocalReplica,
    failures: u32,
) -> Option<NodeId> {
    let mut peers = Vec::new();
    for node in replica.raft.configuration()?.members() {
        if liveness.is_undamaged_peer(cx, node) && !liveness.is_slow(cx.now, node) {
            peers.insert(0, node);
        } else if node != cx.config.id && liveness.is_live(cx, node) {
            peers.push(node);
        }
    }
    Some(peers[(failures as usize).checked_rem(peers.len())?])
}

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The pause after a failed attempt grows to 6.4 s.
const DOUBLINGS_MAX: u32 = 6;
/// These take over a second.
const FAILURES_REPORTED: u32 = 5;
/// A leader hands over first, so that no write waits for the transfer.
const HANDOVER_TIME: Duration = Duration::from_millis(300);
/// By then the storage has reported that a replaced group needs no repair.
const REPORT_DELAY: Duration = Duration::from_secs(2);
const RETRY_APPLIES_INTERVAL: Duration = Duration::from_millis(500);
