//! Incidents: scripts in which an operator acts, waits, and looks at the result.
//!
//! **Invariant: an incident begins in a cluster that has converged and has all its replicas.** So
//! the script knows exactly what the cluster must survive. The cluster has its history of faults,
//! its links still lose messages, and its clients go on.

mod commands;
mod delays;
mod disks;
mod last_copy;
mod links;
mod logs;
mod losses;
mod machines;
mod mixed;
mod recovery;
mod service;
mod space;
mod watches;

use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_protocol::{Answer, Call, Failure};
use norikv_types::{ErrorKind, NodeId};

use crate::cluster::client::{CallResult, Caller};
use crate::cluster::plan::{Action, Incident};
use crate::cluster::{Simulation, Violation};

impl Simulation {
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
                Incident::NarrowLanes => Self::narrow_lanes,
                Incident::LastLogSector => Self::break_last_log_sector,
                Incident::MissingLog => Self::delete_log_files,
                Incident::Recovery | Incident::MixedFaults | Incident::LastCopy => continue,
            };
            if self.prepare_incident(host) {
                self.start_random_operations();
                script(self, host);
                self.stop_random_operations();
                self.wait_for_convergence();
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
                _ => {}
            }
        }
    }

    fn incidents(&self) -> Vec<(Incident, usize)> {
        let incidents = self
            .config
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
        self.wait_while(|world| {
            world
                .operator
                .is_busy()
                .then(|| "the operator is busy".into())
        });
        self.wait_for_convergence();
        let is_intact = |host: usize| {
            !self.hosts[host].retired
                && !self.has_disk_damage(host)
                && !self.nemesis.damaged_disks.contains(&self.hosts[host].id)
        };
        let is_ready = self.violation.is_none()
            && self.config.spare_replicas() > 0
            && self.newest_map().is_some()
            && !self.hosts[host].gone
            && self.members().into_iter().all(is_intact);
        self.nemesis.held_back += u64::from(!is_ready);
        is_ready
    }

    /// The machines that are not gone.
    fn members(&self) -> Vec<usize> {
        (0..self.hosts.len())
            .filter(|host| !self.hosts[*host].gone)
            .collect()
    }

    /// A random member that is not among `hosts`.
    fn pick_other(&mut self, hosts: &[usize]) -> usize {
        let mut others = self.members();
        others.retain(|host| !hosts.contains(host));
        self.operator.prng.shuffle(&mut others);
        others[0]
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.operator.prng.below(bound)
    }

    fn run_for_ms(&mut self, ms: u64) {
        self.run_until(self.now + Duration::from_millis(ms));
    }

    /// Cuts `hosts` off from all other nodes.
    fn cut_off(&mut self, hosts: &[usize]) {
        let inside = Vec::from_iter(hosts.iter().map(|host| self.hosts[*host].id));
        let all = self.hosts.iter().map(|host| host.id);
        let outside = Vec::from_iter(all.filter(|node| !inside.contains(node)));
        self.partition(&[&inside, &outside]);
    }

    /// Sends a call, and runs until it has a result.
    fn call(&mut self, host: usize, call: Call) -> Result<Answer, Failure> {
        let request = self.send_call(Caller::Incident, host, call, None);
        while !self.operator.results.contains_key(&request) && self.step().is_some() {}
        match self.operator.results.remove(&request) {
            Some(CallResult::Answered(result)) => result,
            _ => Err(Failure::refused(ErrorKind::TimedOut, "no answer")),
        }
    }

    /// Repeats a call as a client does, while no leader answers it.
    fn call_with_retries(&mut self, host: usize, call: &Call) -> Result<Answer, Failure> {
        let deadline = self.now + RETRY_TIMEOUT;
        loop {
            let result = self.call(host, call.clone());
            let kind = result.as_ref().err().map(|failure| failure.kind);
            let may_pass = matches!(
                kind,
                Some(ErrorKind::NoLeader | ErrorKind::NotLeader | ErrorKind::TimedOut)
            );
            if !may_pass || self.now > deadline || self.violation.is_some() {
                return result;
            }
            self.run_for_ms(50);
        }
    }

    fn mishandled(&mut self, what: String) {
        self.record_violation(Violation::Mishandled { what });
    }
}

/// After this time the peers of a node that is cut off have closed their connections.
const CUT_NOTICED_MS: u64 = 3_100;
const RETRY_TIMEOUT: Duration = Duration::from_secs(10);
