//! Injects the faults of the plan.
//!
//! **Invariant: a fault is counted only if it had an effect.** Every fault ends by itself, except
//! for permanent damage. Writes that were lost in a power cut stay lost.

mod end;
mod links;
mod logs;
mod tables;

pub(crate) use self::end::heal_rest;

use alloc::collections::BTreeSet;
use core::time::Duration;

use nori_env::{IoErrorKind, IoOp};
use norikv_testkit::FailPoint;
use norikv_types::NodeId;

use crate::Tally;
use crate::cluster::TransactionState;
use crate::cluster::coverage::{Coverage, Phase};
use crate::cluster::operator::Operator;
use crate::cluster::plan::{Action, FaultKind};
use crate::cluster::system::{Cluster, Upcall};
use crate::cluster::view::Happened;

/// Injects faults, and counts them.
#[derive(Debug, Default)]
pub(crate) struct Nemesis {
    coverage: Coverage,
    in_transactions: Tally<TransactionState>,
    /// Faults that were skipped because they would have left too few intact replicas.
    held_back: u64,
}

/// A scheduled follow-up to a fault, usually its end.
#[derive(Debug, Clone, Copy)]
pub(crate) enum NemesisEvent {
    SlowDiskEnds {
        host: usize,
    },
    SlowCpuEnds {
        host: usize,
    },
    SlowReceiverEnds {
        host: usize,
    },
    DiskFullEnds {
        host: usize,
    },
    /// The configuration of a node is corrected.
    Correct {
        host: usize,
    },
    /// The last fault is over.
    End,
}

impl NemesisEvent {
    pub(crate) fn run(self, cluster: &mut Cluster) {
        match self {
            Self::SlowDiskEnds { host } => {
                if cluster.now() >= cluster.host(host).disk_slow_until {
                    cluster.host_mut(host).disk_slowness = 1;
                }
            }
            Self::SlowCpuEnds { host } => {
                if cluster.now() >= cluster.host(host).cpu_slow_until {
                    cluster.host_mut(host).input_cost = Duration::ZERO;
                }
            }
            Self::SlowReceiverEnds { host } => {
                if cluster.now() >= cluster.host(host).receiver_slow_until {
                    let node = cluster.host(host).id;
                    cluster.network_mut().slow_receiver(node, Duration::ZERO);
                }
            }
            Self::DiskFullEnds { host } => end_disk_full(cluster, host),
            Self::Correct { host } => correct(cluster, host),
            Self::End => end::end_faults(cluster),
        }
    }
}

impl Nemesis {
    /// Injects the fault of a plan entry. `pausing` names the reads in progress that may pause writes.
    pub(crate) fn inject(
        &mut self,
        cluster: &mut Cluster,
        operator: &mut Operator,
        action: &Action,
        pausing: BTreeSet<TransactionState>,
    ) {
        let Some(kind) = action.fault() else {
            return;
        };
        let host = match action.node() {
            Some(node) => match cluster.host_of(NodeId(u64::from(node))) {
                Some(host) => host,
                // The plan names a node that does not exist.
                None => return,
            },
            None => 0,
        };
        if action.node().is_some() && cluster.host(host).gone {
            return;
        }
        if kind.is_permanent() && !cluster.may_damage(cluster.host(host).id) {
            self.held_back += 1;
            return;
        }
        let phases = Phase::current(cluster, action.node().map(|_| host));
        if apply_fault(cluster, operator, host, action) {
            self.coverage.record_fault(kind, phases);
            for state in cluster.invariants().serial.states().chain(pausing) {
                self.in_transactions.count(state);
            }
            cluster.push_event(|| Happened::Fault { kind });
            cluster.push_for_playback(|| Happened::Injected(action.clone()));
        } else if kind == FaultKind::Gone {
            // Too few nodes would have been left.
            self.held_back += 1;
        }
    }

    /// Counts a fault that was skipped.
    pub(crate) const fn hold_back(&mut self) {
        self.held_back += 1;
    }

    pub(crate) const fn held_back(&self) -> u64 {
        self.held_back
    }

    pub(crate) const fn coverage(&self) -> &Coverage {
        &self.coverage
    }

    pub(crate) const fn in_transactions(&self) -> &Tally<TransactionState> {
        &self.in_transactions
    }
}

/// Applies a fault. Returns `false` if it had no effect.
fn apply_fault(
    cluster: &mut Cluster,
    operator: &mut Operator,
    host: usize,
    action: &Action,
) -> bool {
    let runs = cluster.host(host).process.is_some();
    match action {
        Action::Kill { for_ms, .. } => {
            cluster.take_down(host, false, *for_ms);
            return runs;
        }
        // A power cut also loses the unsynced writes of a process that had already died.
        Action::PowerCut { for_ms, .. } => cluster.take_down(host, true, *for_ms),
        Action::Blackout { for_ms } => {
            for host in 0..cluster.hosts().len() {
                cluster.take_down(host, true, *for_ms);
            }
        }
        Action::CrashAtWrite {
            disk,
            writes,
            for_ms,
            ..
        } => {
            if runs {
                cluster.host_mut(host).disk_failing = true;
                cluster
                    .host(host)
                    .disk(*disk)
                    .power_off_after(u64::from(*writes));
                cluster.restart_after(host, *for_ms);
            }
            return runs;
        }
        Action::Pause { for_ms, .. } => {
            if runs {
                cluster.pause(host, *for_ms);
            }
            return runs;
        }
        Action::SlowCpu {
            input_us, for_ms, ..
        } => {
            let until = cluster.now() + ms(*for_ms);
            let machine = cluster.host_mut(host);
            machine.input_cost = Duration::from_micros(u64::from(*input_us));
            machine.cpu_slow_until = until;
            cluster.set_timer_after(*for_ms, Upcall::Nemesis(NemesisEvent::SlowCpuEnds { host }));
        }
        Action::JumpWall { by_ms, .. } => cluster.jump_wall(host, *by_ms),
        Action::JumpClock { by_ms, .. } => {
            cluster.host_mut(host).jump_clock(ms(*by_ms));
            cluster
                .invariants_mut()
                .jumps
                .unchecked(i64::try_from(*by_ms).unwrap_or(i64::MAX));
        }
        Action::SlowDisk { times, for_ms, .. } => {
            let until = cluster.now() + ms(*for_ms);
            let machine = cluster.host_mut(host);
            machine.disk_slowness = (*times).max(1);
            machine.disk_slow_until = until;
            cluster.set_timer_after(
                *for_ms,
                Upcall::Nemesis(NemesisEvent::SlowDiskEnds { host }),
            );
        }
        Action::SyncFailure {
            disk,
            syncs,
            for_ms,
            ..
        } => {
            let machine = cluster.host_mut(host);
            if runs {
                machine.disk_failing = true;
                let nth = u64::from(*syncs);
                let point = FailPoint::nth(IoOp::Sync, nth, IoErrorKind::SyncFailed);
                machine.disk(*disk).fail(point);
                cluster.restart_after(host, *for_ms);
            }
            return runs;
        }
        Action::DiskFull { disk, for_ms, .. } => {
            let until = cluster.now() + ms(*for_ms);
            let machine = cluster.host_mut(host);
            machine.full_until = machine.full_until.max(until);
            let full = machine.disk(*disk).used();
            machine.disk(*disk).set_capacity(Some(full));
            cluster.set_timer_after(
                *for_ms,
                Upcall::Nemesis(NemesisEvent::DiskFullEnds { host }),
            );
        }
        Action::BitRot { .. } | Action::LatentSector { .. } | Action::Misdirect { .. } => {
            return tables::damage(cluster, host, action);
        }
        Action::Wipe { .. } => return cluster.wipe(host),
        Action::Replace { for_ms, .. } => cluster.replace(host, *for_ms),
        Action::Misconfigure { for_ms, .. } => {
            cluster.replace(host, 0);
            cluster.host_mut(host).misconfigured = true;
            cluster.set_timer_after(*for_ms, Upcall::Nemesis(NemesisEvent::Correct { host }));
        }
        Action::Transfer { .. } | Action::ChangeReplicas { .. } | Action::Drain { .. } => {
            return operator.operate(cluster, action);
        }
        Action::Join => return operator.invite(cluster),
        Action::Gone { removed, .. } => return operator.lose(cluster, host, *removed),
        Action::Rename { for_ms, .. } => {
            cluster.host_mut(host).renamed += 1;
            cluster.take_down(host, false, *for_ms);
        }
        _ => return links::inject_link_fault(cluster, action),
    }
    true
}

/// Ends a disk-full fault. A running node simply continues, and a halted node is restarted.
fn end_disk_full(cluster: &mut Cluster, host: usize) {
    let machine = cluster.host(host);
    if cluster.now() < machine.full_until {
        return;
    }
    machine.log_disk.set_capacity(None);
    machine.data_disk.set_capacity(None);
    if machine.halted || machine.process.is_none() {
        cluster.restart_host(host);
    }
}

/// Restarts a misconfigured node with the correct configuration.
fn correct(cluster: &mut Cluster, host: usize) {
    if core::mem::take(&mut cluster.host_mut(host).misconfigured) {
        cluster.stop(host, false);
        cluster.restart_host(host);
    }
}

impl FaultKind {
    /// Whether the fault causes damage that a restart cannot repair.
    const fn is_permanent(self) -> bool {
        matches!(
            self,
            Self::BitRot
                | Self::LatentSector
                | Self::Misdirect
                | Self::Wipe
                | Self::Replace
                | Self::Misconfigure
                | Self::Gone
        )
    }
}

fn id(node: u32) -> NodeId {
    NodeId(u64::from(node))
}

const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}
