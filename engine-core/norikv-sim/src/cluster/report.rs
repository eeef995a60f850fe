//! The result of a run.

use core::fmt;

use norikv_testkit::{DiskCounters, NetworkCounters};
use norikv_types::Mono;
use serde::Serialize;

use crate::cluster::operator::OperatorCounters;
use crate::cluster::workload::ClientCounters;
use crate::cluster::{Coverage, Salvaged, SimConfig, Simulation, Violation};

/// The result of a run.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Report {
    /// The seed of the run.
    pub seed: u64,
    /// The trace hash, which is the same on every host.
    pub hash: u64,
    /// The number of steps.
    pub steps: u64,
    /// The number of trace records, which are mostly node inputs and outputs.
    pub trace_events: u64,
    /// Virtual time, in nanoseconds.
    pub at: Mono,
    /// Client operations by outcome.
    pub clients: ClientCounters,
    /// The injected faults and the states in which they occurred.
    pub coverage: Coverage,
    /// Faults that were skipped because they would have left too few intact replicas.
    pub held_back: u64,
    /// Nodes that found that their disks had permanently lost data.
    pub detected: u64,
    /// Counts of detected and repaired log damage.
    pub salvaged: Salvaged,
    /// Milliseconds from the end of the faults until every group had a leader that commits. If the
    /// run healed in two stages, this is the longer time. `None` if nothing was healed.
    pub leader_after_ms: Option<u64>,
    /// How often replicas quiesced.
    pub slept: u64,
    /// How often quiesced replicas woke up.
    pub woke: u64,
    /// How often snapshots were installed.
    pub snapshots_installed: u64,
    /// How often an interrupted transfer of a snapshot was resumed.
    pub snapshots_resumed: u64,
    /// Completed operator actions.
    pub operator: OperatorCounters,
    /// Network traffic and faults.
    pub network: NetworkCounters,
    /// Disk operations and faults, summed over all nodes.
    pub disks: DiskCounters,
    /// A key for which the linearizability checker hit its search limit without a verdict.
    pub undecided_key: Option<u32>,
    /// The invariant violation, if any.
    pub violation: Option<Violation>,
}

/// Runs the standard random configuration of a seed to its end. Every host calls this function.
#[must_use]
pub fn run_seed(seed: u64) -> Report {
    run(SimConfig::standard(seed))
}

/// Runs the plan of a configuration, waits until the cluster converges, and checks the result.
/// Clients run random operations only until the plan ends.
#[must_use]
pub fn run(config: SimConfig) -> Report {
    let mut world = Simulation::new(config);
    world.run_to_the_end();
    world.report()
}

impl Simulation {
    /// The result of the run so far.
    #[must_use]
    pub fn report(&self) -> Report {
        let mut disks = DiskCounters::default();
        for host in self.cluster.hosts() {
            disks += host.log_disk.counters();
            disks += host.data_disk.counters();
        }
        let counters = self.cluster.counters();
        Report {
            seed: self.cluster.config().seed,
            hash: self.trace_hash(),
            steps: self.cluster.steps(),
            trace_events: self.cluster.trace().events(),
            at: self.cluster.now(),
            clients: self.workload.counters(&self.cluster),
            coverage: self.nemesis.coverage().clone(),
            held_back: self.nemesis.held_back(),
            detected: counters.detected,
            salvaged: counters.salvaged,
            leader_after_ms: self
                .cluster
                .checkers()
                .convergence
                .after_ms
                .iter()
                .copied()
                .max(),
            slept: counters.quiesced,
            woke: counters.woke,
            snapshots_installed: counters.snapshots_installed,
            snapshots_resumed: counters.snapshots_resumed,
            operator: counters.operator,
            network: self.cluster.network().counters(),
            disks,
            undecided_key: self.workload.undecided_key(),
            violation: self.cluster.violation().cloned(),
        }
    }
}

impl fmt::Display for Report {
    /// Formats the report as one line, followed by the violation if there is one.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "seed {} hash {:016x}: {} steps in {} s, {} operations ({} refused, {} unknown)",
            self.seed,
            self.hash,
            self.steps,
            self.at,
            self.clients.invoked,
            self.clients.refused,
            self.clients.unknown
        )?;
        for (kind, count) in self.coverage.faults.iter() {
            write!(f, ", {count} {kind:?}")?;
        }
        if let Some(after_ms) = self.leader_after_ms {
            write!(f, ", leaders in {after_ms} ms")?;
        }
        if let Some(key) = self.undecided_key {
            write!(f, "; key {key} undecided")?;
        }
        if let Some(violation) = &self.violation {
            write!(f, "\nVIOLATION: {violation}")?;
        }
        Ok(())
    }
}
