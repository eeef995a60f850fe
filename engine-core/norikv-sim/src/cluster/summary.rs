//! Summarises many simulator runs as one Markdown page.
//!
//! **Invariant: a summary only accumulates counts**, so the order of the runs does not matter.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use norikv_testkit::{DiskCounters, NetworkCounters};

use crate::Tally;
use crate::cluster::{
    ClientCounters, Coverage, FaultKind, OperatorCounters, Phase, Report, Salvaged,
};

/// The combined results of many runs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Summary {
    /// The number of runs.
    pub runs: u64,
    /// Runs that violated an invariant.
    pub broken: u64,
    /// Runs in which the linearizability checker hit its search limit for some key.
    pub undecided: u64,
    /// The number of steps.
    pub steps: u64,
    /// The number of trace records, which are mostly node inputs and outputs.
    pub trace_events: u64,
    /// Virtual time in milliseconds.
    pub virtual_ms: u64,
    /// Client operations by outcome.
    pub clients: ClientCounters,
    /// The injected faults and the states in which they occurred.
    pub coverage: Coverage,
    /// Faults that were skipped because they would have left too few intact replicas.
    pub held_back: u64,
    /// Nodes that found permanent damage.
    pub detected: u64,
    /// Counts of detected and repaired log damage.
    pub salvaged: Salvaged,
    /// A histogram of the milliseconds from the end of the faults until every group had a leader.
    pub leader_after_ms: Tally<u64>,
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
    /// Disk operations and faults.
    pub disks: DiskCounters,
}

impl Summary {
    /// Adds a run.
    pub fn add(&mut self, report: &Report) {
        self.runs += 1;
        self.broken += u64::from(report.violation.is_some());
        self.undecided += u64::from(report.undecided_key.is_some());
        self.steps += report.steps;
        self.trace_events += report.trace_events;
        self.virtual_ms += report.at.as_nanos() / 1_000_000;
        self.clients.add(&report.clients);
        self.coverage.add(&report.coverage);
        self.held_back += report.held_back;
        self.detected += report.detected;
        self.salvaged.add(&report.salvaged);
        if let Some(after_ms) = report.leader_after_ms {
            self.leader_after_ms.count(after_ms);
        }
        self.slept += report.slept;
        self.woke += report.woke;
        self.snapshots_installed += report.snapshots_installed;
        self.snapshots_resumed += report.snapshots_resumed;
        self.operator.add(&report.operator);
        self.network += report.network;
        self.disks += report.disks;
    }

    /// The `percent` percentile of the time from the end of the faults until every group had a
    /// leader, in milliseconds.
    #[must_use]
    pub fn leaders_within_ms(&self, percent: u64) -> u64 {
        let enough = (self.leader_after_ms.total() * percent).div_ceil(100);
        let mut runs = 0;
        let mut times = self.leader_after_ms.iter().skip_while(|(_, count)| {
            runs += count;
            runs < enough
        });
        times.next().map_or(0, |(after_ms, _)| after_ms)
    }

    /// Returns labelled event counts. A zero shows that the runs never exercised that event.
    #[must_use]
    pub fn counts(&self) -> Vec<(&'static str, u64)> {
        let mut counts = alloc::vec![
            ("operations started", self.clients.invoked),
            ("operations completed", self.clients.answered),
            ("operations rejected", self.clients.refused),
            ("operations with an unknown outcome", self.clients.unknown),
            ("operations skipped by busy clients", self.clients.let_be),
            ("reads of an expired or absent TTL key", self.clients.ended),
            ("counter increments", self.clients.added),
            ("transactions", self.clients.transacted),
            (
                "retries with an expired idempotency key",
                self.clients.expired
            ),
            ("changes delivered to watchers", self.clients.watched),
            ("scan pages checked", self.clients.scanned),
            ("watches with a compacted cursor", self.clients.compacted),
            ("replicas that quiesced", self.slept),
            ("replicas that woke up", self.woke),
            ("snapshots installed", self.snapshots_installed),
            ("snapshot transfers resumed", self.snapshots_resumed),
            ("leadership transfers", self.operator.transferred),
            ("replica sets changed", self.operator.changed),
            ("replicas removed", self.operator.removed),
            ("replicas created empty", self.operator.begun),
            (
                "nodes that rejoined after losing a disk or a vote",
                self.operator.rejoined
            ),
            ("nodes that joined", self.operator.joined),
            (
                "lost nodes whose replicas were moved",
                self.operator.succeeded,
            ),
            ("faults skipped to keep enough replicas", self.held_back),
            ("nodes that detected permanent corruption", self.detected),
            ("starts with a corrupt log", self.salvaged.starts),
            ("corrupt entries found", self.salvaged.found),
            ("replicas that were repaired", self.salvaged.repaired),
            (
                "replicas that may have lost their vote",
                self.salvaged.doubted
            ),
        ];
        counts.extend(self.network.faults());
        let disk_faults = self.disks.faults();
        counts.extend(disk_faults.filter(|(what, _)| !IN_STORAGE_RUNS_ONLY.contains(what)));
        counts
    }
}

impl fmt::Display for Summary {
    /// Formats the summary as Markdown: the event counts, the faults by state, the election times,
    /// and the (fault, state) pairs that never occurred.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{} runs, {} broken, {} undecided; {} steps, {} trace events, {} s of virtual time.\n",
            self.runs,
            self.broken,
            self.undecided,
            self.steps,
            self.trace_events,
            self.virtual_ms / 1_000
        )?;
        writeln!(f, "| what | count |\n|---|--:|")?;
        for (what, count) in self.counts() {
            writeln!(f, "| {what} | {count} |")?;
        }
        write!(f, "\n| fault |")?;
        for phase in Phase::ALL {
            write!(f, " {} |", words(phase))?;
        }
        write!(
            f,
            " struck |\n|---|{}\n",
            "--:|".repeat(Phase::ALL.len() + 1)
        )?;
        for kind in FaultKind::ALL {
            write!(f, "| {} |", words(kind))?;
            for phase in Phase::ALL {
                let count = self.coverage.pairs.of((kind, phase));
                write!(f, " {count} |")?;
            }
            let struck = self.coverage.faults.of(kind);
            writeln!(f, " {struck} |")?;
        }
        writeln!(
            f,
            "\nTime from the end of the faults until every group had a leader that could commit:\n"
        )?;
        writeln!(f, "| share of runs | within ms |\n|--:|--:|")?;
        for percent in [50, 90, 99, 100] {
            let within = self.leaders_within_ms(percent);
            writeln!(f, "| {percent} % | {within} |")?;
        }
        let missing = self.coverage.missing();
        if missing.is_empty() {
            return writeln!(f, "\nEvery combination of fault and state occurred.");
        }
        write!(f, "\nNever hit:")?;
        for (kind, phase) in missing {
            write!(f, " ({}, {})", words(kind), words(phase))?;
        }
        writeln!(f)
    }
}

/// A node cannot detect these faults, so they would violate the cluster's invariants. Only storage
/// runs inject them.
const IN_STORAGE_RUNS_ONLY: [&str; 2] = ["syncs_lied", "writes_lost"];

/// Converts a name such as `CrashAtWrite` to `crash at write`.
fn words(name: impl fmt::Debug) -> String {
    let mut words = String::new();
    for letter in alloc::format!("{name:?}").chars() {
        if letter.is_ascii_uppercase() && !words.is_empty() {
            words.push(' ');
        }
        words.push(letter.to_ascii_lowercase());
    }
    words
}
