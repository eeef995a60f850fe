//! Incidents: scripts in which an operator acts, waits, and looks at the result.
//!
//! **Invariant: an incident begins in a cluster that has converged and has all its replicas.** So
//! the script knows exactly what the cluster must survive. The cluster has its history of faults,
//! its links still lose messages, and its clients go on.

mod commands;
mod contention;
mod cost;
mod delays;
mod disks;
mod divergence;
mod last_copy;
mod links;
mod logs;
mod losses;
mod machines;
mod mixed;
mod namespaces;
mod outages;
mod recovery;
mod service;
mod space;
mod watches;

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::{Deref, DerefMut};
use core::time::Duration;

use norikv_protocol::{Call, Failure, Response};
use norikv_types::{ErrorKind, NodeId, Prng};

use crate::cluster::plan::{Action, Incident, Task};
use crate::cluster::system::{CallResult, Caller, Cluster};
use crate::cluster::{Simulation, Violation};

/// Runs incidents. It dereferences to the cluster, and adds the means to let time pass.
#[derive(Debug)]
pub(super) struct Script<'a> {
    world: &'a mut Simulation,
}

impl<'a> Script<'a> {
    pub(super) const fn new(world: &'a mut Simulation) -> Self {
        Self { world }
    }

    /// Runs the incidents that must lose no write.
    pub(super) fn run_incidents(&mut self) {
        for (incident, host) in self.incidents() {
            let script = match incident {
                Incident::Commands => Self::command_at_a_bad_moment,
                Incident::RollingStop => Self::stop_all_in_turn,
                Incident::OldCopy => Self::put_back_old_copy,
                Incident::Clone => Self::start_clone,
                Incident::NewAddresses => Self::change_all_addresses,
                Incident::WrongClock => Self::set_clock_wrong,
                Incident::DelayedWrite => Self::delay_write,
                Incident::CutOffWatch => Self::watch_while_cut_off,
                Incident::LowSpace => Self::run_low_on_space,
                Incident::HungDisk => Self::hang_disk,
                Incident::RottenTables => Self::rot_tables,
                Incident::SmallVolume => Self::join_with_small_volume,
                Incident::CutLink => Self::cut_one_link,
                Incident::NarrowLanes => Self::narrow_classes,
                Incident::LastLogSector => Self::break_last_log_sector,
                Incident::MissingLog => Self::delete_log_files,
                Incident::Divergence => Self::diverge_and_rebuild,
                Incident::BusyRange => Self::scan_busy_range,
                Incident::Recovery
                | Incident::MixedFaults
                | Incident::LastCopy
                | Incident::Outages
                | Incident::SteadyState => continue,
            };
            if self.prepare_incident(host) {
                self.start_random_operations();
                script(self, host);
                self.world.workload.stop_random_operations();
                self.world.wait_for_convergence();
            }
        }
    }

    /// Runs the incident that may lose writes by design, or leave corrupt disks. So it follows all other checks.
    pub(super) fn run_last_incident(&mut self) {
        for (incident, host) in self.incidents() {
            match incident {
                Incident::Recovery if self.prepare_incident(host) => {
                    return self.lose_majority_and_recover(host);
                }
                Incident::MixedFaults if self.prepare_incident(host) => {
                    return self.mix_faults(host);
                }
                Incident::LastCopy if self.prepare_incident(host) => {
                    return self.leave_last_copy(host);
                }
                Incident::Outages if self.prepare_incident(host) => {
                    return self.suffer_outages();
                }
                Incident::SteadyState if self.prepare_incident(host) => self.check_steady_state(),
                _ => {}
            }
        }
    }

    fn incidents(&self) -> Vec<(Incident, usize)> {
        let incidents = self
            .config()
            .plan
            .iter()
            .filter_map(|entry| match entry.action {
                Action::Incident { incident, node } => {
                    Some((incident, self.host_of(NodeId(node.into()))?))
                }
                _ => None,
            });
        incidents.collect()
    }

    /// Waits for the operator's earlier commands. Returns whether the cluster can then spare `host`.
    fn prepare_incident(&mut self, host: usize) -> bool {
        self.world.wait_while(|world| {
            world
                .operator
                .is_busy()
                .then(|| "the operator is busy".into())
        });
        self.world.wait_for_convergence();
        let is_intact = |host: usize| {
            !self.host(host).retired
                && !self.has_disk_damage(host)
                && !self.damage().damaged_disks.contains(&self.host(host).id)
        };
        let is_ready = self.violation().is_none()
            && self.config().spare_replicas() > 0
            && self.newest_map().is_some()
            && !self.host(host).gone
            && self.members().into_iter().all(is_intact);
        if !is_ready {
            self.world.nemesis.hold_back();
        }
        is_ready
    }

    fn shuffled_members(&mut self) -> Vec<usize> {
        let mut hosts = self.members();
        self.prng().shuffle(&mut hosts);
        hosts
    }

    /// Begins a task, and returns its id.
    fn begin_task(&mut self, task: Task) -> usize {
        let seed = u32::try_from(self.below(1_000_000)).expect("it is small");
        let world = &mut *self.world;
        world
            .workload
            .begin_unplanned_task(&mut world.cluster, task, seed)
    }

    /// Runs a task until it has ended.
    fn complete_task(&mut self, task: Task) {
        let id = self.begin_task(task);
        while self.world.workload.is_task_running(id) && self.world.step().is_some() {}
    }

    /// A random member that is not among `hosts`.
    fn pick_other(&mut self, hosts: &[usize]) -> usize {
        let mut others = self.members();
        others.retain(|host| !hosts.contains(host));
        self.prng().shuffle(&mut others);
        others[0]
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.prng().below(bound)
    }

    fn run_for_ms(&mut self, ms: u64) {
        self.world.run_until(self.now() + Duration::from_millis(ms));
    }

    /// Sends a call, and runs until it has a result.
    fn call(&mut self, host: usize, call: Call) -> Result<Response, Failure> {
        let request = self.send_call(Caller::Script, host, call, None);
        while self.result(request).is_none() && self.world.step().is_some() {}
        match self.take_result(request) {
            Some(CallResult::Answered(result)) => result,
            _ => Err(Failure::rejected(ErrorKind::TimedOut, "no answer")),
        }
    }

    /// Repeats a call as a client does, while no leader answers it.
    fn call_with_retries(&mut self, host: usize, call: &Call) -> Result<Response, Failure> {
        let deadline = self.now() + RETRY_TIMEOUT;
        loop {
            let result = self.call(host, call.clone());
            let kind = result.as_ref().err().map(|failure| failure.kind);
            let may_pass = matches!(
                kind,
                Some(
                    ErrorKind::NoLeader
                        | ErrorKind::NotLeader
                        | ErrorKind::TimedOut
                        | ErrorKind::Overloaded
                )
            );
            if !may_pass || self.now() > deadline || self.violation().is_some() {
                return result;
            }
            self.run_for_ms(50);
        }
    }

    fn mishandled(&mut self, what: String) {
        self.record_violation(Violation::Mishandled { what });
    }

    const fn prng(&mut self) -> &mut Prng {
        self.world.operator.prng()
    }

    fn wait_while(&mut self, reason: impl Fn(&Cluster) -> Option<String>) {
        self.world.wait_while(|world| reason(&world.cluster));
    }

    fn start_random_operations(&mut self) {
        self.world
            .workload
            .start_random_operations(&mut self.world.cluster);
    }

    fn start_invited(&mut self) {
        self.world.operator.start_invited(&mut self.world.cluster);
    }
}

impl Deref for Script<'_> {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.world.cluster
    }
}

impl DerefMut for Script<'_> {
    fn deref_mut(&mut self) -> &mut Cluster {
        // A script continues after a violation, so the scene is taken before it changes anything.
        self.world.capture_violation();
        &mut self.world.cluster
    }
}

/// After this time the peers of a node that is cut off have closed their connections.
const CUT_NOTICED_MS: u64 = 3_100;
const RETRY_TIMEOUT: Duration = Duration::from_secs(10);
