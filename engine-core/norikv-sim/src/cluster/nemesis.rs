//! Injects the faults of the plan.
//!
//! **Invariant: a fault is counted only if it had an effect.** Every fault ends by itself, except
//! for permanent damage. Writes that were lost in a power cut stay lost.

mod end;
mod harm;
mod links;
mod salvage;

pub use self::salvage::Salvaged;

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::time::Duration;

use nori_env::{IoErrorKind, IoOp};
use norikv_testkit::{FailPoint, LinkFaults};
use norikv_types::{GroupId, Mono, NodeId, Prng};

use crate::cluster::Simulation;
use crate::cluster::coverage::Coverage;
use crate::cluster::plan::{Action, FaultKind};
use crate::cluster::simulation::SimEvent;
use crate::cluster::view::Happened;

/// The fault injector's state: the active faults and the counts of past faults.
#[derive(Debug)]
pub(crate) struct Nemesis {
    prng: Prng,
    pub(crate) coverage: Coverage,
    pub(crate) in_transactions: crate::Tally<crate::cluster::TransactionState>,
    /// The cut link directions, as (end time, from, to).
    cuts: Vec<(Mono, NodeId, NodeId)>,
    /// The flapping link directions, as (end time, from, to, period).
    flaps: Vec<(Mono, NodeId, NodeId, Duration)>,
    /// Network-wide faults and their end times. Only the last active one applies.
    storms: Vec<(Mono, LinkFaults)>,
    /// Nodes whose disks lost data that a restart cannot recover.
    pub(crate) damaged_disks: BTreeSet<NodeId>,
    /// Nodes whose logs lost entries that their peers can restore.
    pub(crate) damaged_logs: BTreeSet<NodeId>,
    /// Replicas that have reported damaged log entries and are not repaired yet.
    pub(crate) in_repair: BTreeSet<(NodeId, GroupId)>,
    /// Counts of detected and repaired log damage.
    pub(crate) salvaged: Salvaged,
    /// Nodes that stay broken while the healed majority must serve requests.
    pub(crate) left_broken: BTreeSet<NodeId>,
    /// Faults that were skipped because they would have left too few intact replicas.
    pub(crate) held_back: u64,
    /// Nodes that detected permanent damage and stopped.
    pub(crate) detected: u64,
}

/// A scheduled follow-up to a fault, usually its end.
#[derive(Debug, Clone, Copy)]
pub(crate) enum NemesisEvent {
    /// A link fault may have ended.
    Links,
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
    Restart {
        host: usize,
    },
    /// The configuration of a node is corrected.
    Correct {
        host: usize,
    },
    /// The operator restores a drained node, so that it takes replicas again.
    Restore {
        host: usize,
    },
    /// The operator checks that an invitation took effect: the cluster should have `count`
    /// machines.
    Invited {
        count: usize,
    },
    /// The operator removes a lost node from the members.
    Remove {
        host: usize,
    },
    /// The operator checks the nodes.
    Operator,
    /// The last fault is over.
    End,
}

impl Nemesis {
    pub(crate) fn new(prng: Prng) -> Self {
        Self {
            prng,
            coverage: Coverage::new(),
            in_transactions: crate::Tally::new(),
            cuts: Vec::new(),
            flaps: Vec::new(),
            storms: Vec::new(),
            damaged_disks: BTreeSet::new(),
            damaged_logs: BTreeSet::new(),
            in_repair: BTreeSet::new(),
            salvaged: Salvaged::default(),
            left_broken: BTreeSet::new(),
            held_back: 0,
            detected: 0,
        }
    }
}

impl Simulation {
    /// Schedules the entries of the plan.
    pub(crate) fn begin_plan(&mut self) {
        for (nth, entry) in self.config.plan.iter().enumerate() {
            let at = Mono::ZERO + Duration::from_millis(entry.at_ms);
            self.schedule.push(at, SimEvent::Entry(nth));
        }
        let end = self.config.faults_end_ms();
        if end > 0 {
            self.nemesis_at(Duration::from_millis(end), NemesisEvent::End);
        }
        if self.operator.enabled {
            self.nemesis_after(0, NemesisEvent::Operator);
        }
    }

    pub(crate) fn nemesis(&mut self, event: NemesisEvent) {
        match event {
            NemesisEvent::Links => self.links_expire(),
            NemesisEvent::SlowDiskEnds { host } => {
                if self.now >= self.hosts[host].disk_slow_until {
                    self.hosts[host].disk_slowness = 1;
                }
            }
            NemesisEvent::SlowCpuEnds { host } => {
                if self.now >= self.hosts[host].cpu_slow_until {
                    self.hosts[host].input_cost = Duration::ZERO;
                }
            }
            NemesisEvent::SlowReceiverEnds { host } => {
                if self.now >= self.hosts[host].receiver_slow_until {
                    self.network
                        .slow_receiver(self.hosts[host].id, Duration::ZERO);
                }
            }
            NemesisEvent::DiskFullEnds { host } => self.end_disk_full(host),
            NemesisEvent::Restart { host } => self.restart_host(host),
            NemesisEvent::Correct { host } => self.correct(host),
            NemesisEvent::Restore { host } => self.restore(host),
            NemesisEvent::Invited { count } => self.invite_again(count),
            NemesisEvent::Remove { host } => self.remove(host),
            NemesisEvent::Operator => self.operator_tick(),
            NemesisEvent::End => self.end_faults(),
        }
    }

    /// Injects the fault of a plan entry.
    pub(crate) fn inject(&mut self, action: &Action) {
        let Some(kind) = action.fault() else {
            return;
        };
        let host = match action.node() {
            Some(node) => match self.host_of(NodeId(u64::from(node))) {
                Some(host) => host,
                // The plan names a node that does not exist.
                None => return,
            },
            None => 0,
        };
        if action.node().is_some() && self.hosts[host].gone {
            return;
        }
        if kind.is_permanent() && !self.may_damage(self.hosts[host].id) {
            self.nemesis.held_back += 1;
            return;
        }
        let phases = self.phases(action.node().map(|_| host));
        if self.apply_fault(host, action) {
            self.nemesis.coverage.record_fault(kind, phases);
            self.count_transaction_states();
            self.events.push(self.now, || Happened::Fault { kind });
            self.events
                .push_for_playback(self.now, || Happened::Injected(action.clone()));
        }
    }

    /// Applies a fault. Returns `false` if it had no effect.
    fn apply_fault(&mut self, host: usize, action: &Action) -> bool {
        let runs = self.hosts[host].process.is_some();
        match action {
            Action::Kill { for_ms, .. } => {
                self.take_down(host, false, *for_ms);
                return runs;
            }
            // A power cut also loses the unsynced writes of a process that had already died.
            Action::PowerCut { for_ms, .. } => self.take_down(host, true, *for_ms),
            Action::Blackout { for_ms } => {
                for host in 0..self.hosts.len() {
                    self.take_down(host, true, *for_ms);
                }
            }
            Action::CrashAtWrite {
                disk,
                writes,
                for_ms,
                ..
            } => {
                if runs {
                    self.hosts[host].disk_failing = true;
                    self.hosts[host]
                        .disk(*disk)
                        .power_off_after(u64::from(*writes));
                    self.restart_after(host, *for_ms);
                }
                return runs;
            }
            Action::Pause { for_ms, .. } => {
                if runs {
                    self.pause(host, *for_ms);
                }
                return runs;
            }
            Action::SlowCpu {
                input_us, for_ms, ..
            } => {
                let until = self.now + ms(*for_ms);
                let machine = &mut self.hosts[host];
                machine.input_cost = Duration::from_micros(u64::from(*input_us));
                machine.cpu_slow_until = until;
                self.nemesis_after(*for_ms, NemesisEvent::SlowCpuEnds { host });
            }
            Action::JumpWall { by_ms, .. } => self.jump_wall(host, *by_ms),
            Action::JumpClock { by_ms, .. } => {
                self.hosts[host].jump_clock(ms(*by_ms));
                self.invariants
                    .jumps
                    .unchecked(i64::try_from(*by_ms).unwrap_or(i64::MAX));
            }
            Action::SlowDisk { times, for_ms, .. } => {
                let until = self.now + ms(*for_ms);
                let machine = &mut self.hosts[host];
                machine.disk_slowness = (*times).max(1);
                machine.disk_slow_until = until;
                self.nemesis_after(*for_ms, NemesisEvent::SlowDiskEnds { host });
            }
            Action::SyncFailure {
                disk,
                syncs,
                for_ms,
                ..
            } => {
                let machine = &mut self.hosts[host];
                if runs {
                    machine.disk_failing = true;
                    let nth = u64::from(*syncs);
                    let point = FailPoint::nth(IoOp::Sync, nth, IoErrorKind::SyncFailed);
                    machine.disk(*disk).fail(point);
                    self.restart_after(host, *for_ms);
                }
                return runs;
            }
            Action::DiskFull { disk, for_ms, .. } => {
                let machine = &mut self.hosts[host];
                machine.full_until = machine.full_until.max(self.now + ms(*for_ms));
                let full = machine.disk(*disk).used();
                machine.disk(*disk).set_capacity(Some(full));
                self.nemesis_after(*for_ms, NemesisEvent::DiskFullEnds { host });
            }
            Action::BitRot { .. } | Action::LatentSector { .. } | Action::Misdirect { .. } => {
                return self.damage(host, action);
            }
            Action::Wipe { .. } => return self.wipe(host),
            Action::Replace { for_ms, .. } => self.replace(host, *for_ms),
            Action::Misconfigure { for_ms, .. } => {
                self.replace(host, 0);
                self.hosts[host].misconfigured = true;
                self.nemesis_after(*for_ms, NemesisEvent::Correct { host });
            }
            Action::Transfer { .. } | Action::ChangeReplicas { .. } | Action::Drain { .. } => {
                return self.operate(action);
            }
            Action::Join => return self.invite(),
            Action::Gone { removed, .. } => return self.lose(host, *removed),
            Action::Rename { for_ms, .. } => {
                self.hosts[host].renamed += 1;
                self.take_down(host, false, *for_ms);
            }
            _ => return self.inject_link_fault(action),
        }
        true
    }

    pub(super) fn pause(&mut self, host: usize, for_ms: u64) {
        let machine = &mut self.hosts[host];
        machine.paused_until = machine.paused_until.max(self.now + ms(for_ms));
    }

    pub(super) fn jump_wall(&mut self, host: usize, by_ms: i64) {
        self.hosts[host].jump_wall(by_ms);
        if self.config.upgraded || self.config.nodes < 3 {
            self.invariants.jumps.unchecked(by_ms);
        } else {
            self.invariants.jumps.wall(host, by_ms);
        }
    }

    /// Ends a disk-full fault. A running node simply continues, and a halted node is restarted.
    fn end_disk_full(&mut self, host: usize) {
        let machine = &mut self.hosts[host];
        if self.now < machine.full_until {
            return;
        }
        machine.log_disk.set_capacity(None);
        machine.data_disk.set_capacity(None);
        if machine.halted || machine.process.is_none() {
            self.restart_host(host);
        }
    }

    /// Schedules the restart of a node after `for_ms`.
    pub(crate) fn restart_after(&mut self, host: usize, for_ms: u64) {
        self.nemesis_after(for_ms, NemesisEvent::Restart { host });
    }

    /// Restarts a misconfigured node with the correct configuration.
    fn correct(&mut self, host: usize) {
        if core::mem::take(&mut self.hosts[host].misconfigured) {
            self.stop(host, false);
            self.restart_host(host);
        }
    }

    fn take_down(&mut self, host: usize, power_cut: bool, for_ms: u64) {
        self.stop(host, power_cut);
        self.restart_after(host, for_ms);
    }

    pub(crate) fn others(&self, node: NodeId) -> Vec<NodeId> {
        let ids = self.hosts.iter().map(|host| host.id);
        ids.filter(|id| *id != node).collect()
    }

    pub(crate) fn nemesis_after(&mut self, for_ms: u64, event: NemesisEvent) {
        let at = self.now + ms(for_ms);
        self.schedule.push(at, SimEvent::Nemesis(event));
    }

    fn nemesis_at(&mut self, at: Duration, event: NemesisEvent) {
        self.schedule
            .push(Mono::ZERO + at, SimEvent::Nemesis(event));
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
