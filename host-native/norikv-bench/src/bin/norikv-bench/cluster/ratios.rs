//! The ratios between systems, and the goals that NoriKV has set for them.
//!
//! **Invariant: a ratio divides the medians of two systems at the same number of clients.** It exists
//! only if the run measured both.

use serde::Serialize;

use super::args::Workload::{self, Get, Put};
use super::load::Cell;
use super::report::Report;
use super::systems::Kind;

/// One comparison at each number of clients.
#[derive(Debug, Serialize)]
pub(super) struct Ratio {
    pub(super) name: String,
    pub(super) values: Vec<Value>,
}

/// A comparison at one number of clients.
#[derive(Debug, Serialize)]
pub(super) struct Value {
    pub(super) clients: u16,
    pub(super) value: f64,
    pub(super) goal: Option<Goal>,
}

/// A lower or upper bound for a result.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Goal {
    AtLeast(f64),
    AtMost(f64),
}

/// The name of a metric, and the function that reads it from a cell.
type Measure = (&'static str, fn(&Cell) -> f64);
/// The goal at a number of clients.
type Goals = fn(u16) -> Option<Goal>;

impl Goal {
    pub(super) fn is_met_by(self, value: f64) -> bool {
        match self {
            Self::AtLeast(bound) => value >= bound,
            Self::AtMost(bound) => value <= bound,
        }
    }
}

/// Compares the first NoriKV build with its goals and the other systems, then with each other
/// build.
pub(super) fn ratios(report: &Report) -> Vec<Ratio> {
    let Some((ours, others)) = report.builds.split_first() else {
        return Vec::new();
    };
    let name = |kind: Kind| kind.system_name(&ours.name);
    let mut ratios = Vec::new();
    for (workload, measure, kind, base, goals) in COMPARISONS {
        let systems = (name(kind), base.map(name));
        ratios.push(ratio(report, workload, measure, systems, goals));
    }
    for other in others {
        for kind in [Kind::Http, Kind::Grpc, Kind::Client, Kind::Tls] {
            for workload in [Put, Get] {
                for measure in [RATE, P99, CPU] {
                    let systems = (name(kind), Some(kind.system_name(&other.name)));
                    ratios.push(ratio(report, workload, measure, systems, NONE));
                }
            }
        }
    }
    ratios.retain(|ratio| !ratio.values.is_empty());
    ratios
}

/// A figure of `system` divided by that of `base`, or the figure itself if there is no base.
fn ratio(
    report: &Report,
    workload: Workload,
    (figure, of): Measure,
    (system, base): (String, Option<String>),
    goals: Goals,
) -> Ratio {
    let value = |clients: &u16| {
        let median = |system| Some(report.row(system, workload, *clients)?.spread(of)?.median);
        Some(Value {
            clients: *clients,
            value: median(&system)? / base.as_deref().map_or(Some(1.0), median)?,
            goal: goals(*clients),
        })
    };
    let values = report.clients.iter().filter_map(value).collect();
    let operation = if workload == Put { "puts" } else { "gets" };
    let base = base.map_or_else(String::new, |base| format!(" ÷ {base}"));
    Ratio {
        name: format!("{operation}, {figure}: {system}{base}"),
        values,
    }
}

const RATE: Measure = ("rate", Cell::per_second);
const P99: Measure = ("p99", |cell| cell.percentiles.p99_us);
const CPU: Measure = ("processor time", |cell| cell.used().cpu_us);
const SWITCHES: Measure = ("context switches", |cell| cell.used().switches());

const NONE: Goals = |_clients| None;
const PUTS_OF_ETCD: Goals = |clients| match clients {
    1 => Some(Goal::AtLeast(1.2)),
    16..256 => Some(Goal::AtLeast(2.5)),
    256.. => Some(Goal::AtLeast(3.0)),
    _ => None,
};
const GETS_OF_ETCD: Goals = |clients| Some(Goal::AtLeast(if clients < 64 { 2.0 } else { 3.0 }));
const NO_WORSE: Goals = |_clients| Some(Goal::AtMost(1.0));
const NEAR_THE_LIMIT: Goals = |clients| (clients >= 16).then_some(Goal::AtLeast(0.7));
const CPU_OF_THE_LIMIT: Goals = |clients| (clients >= 16).then_some(Goal::AtMost(2.0));
const WITH_TLS: Goals = |_clients| Some(Goal::AtLeast(0.8));
const FEW_SWITCHES: Goals = |clients| (clients == 1).then_some(Goal::AtMost(35.0));

/// Each entry lists the workload, the metric, the system, the baseline that it is divided by, and
/// the goals.
#[rustfmt::skip]
const COMPARISONS: [(Workload, Measure, Kind, Option<Kind>, Goals); 17] = [
    (Put, RATE, Kind::Http, Some(Kind::Etcd), PUTS_OF_ETCD),
    (Put, P99, Kind::Http, Some(Kind::Etcd), NO_WORSE),
    (Get, RATE, Kind::Http, Some(Kind::Etcd), GETS_OF_ETCD),
    (Get, P99, Kind::Http, Some(Kind::Etcd), NO_WORSE),
    (Put, RATE, Kind::Grpc, Some(Kind::Limit), NEAR_THE_LIMIT),
    (Put, RATE, Kind::Client, Some(Kind::Limit), NEAR_THE_LIMIT),
    (Put, RATE, Kind::Tls, Some(Kind::Http), WITH_TLS),
    (Get, RATE, Kind::Tls, Some(Kind::Http), WITH_TLS),
    (Put, SWITCHES, Kind::Http, None, FEW_SWITCHES),
    (Put, CPU, Kind::Http, Some(Kind::Limit), CPU_OF_THE_LIMIT),
    (Put, CPU, Kind::Grpc, Some(Kind::Limit), CPU_OF_THE_LIMIT),
    (Put, CPU, Kind::Client, Some(Kind::Limit), CPU_OF_THE_LIMIT),
    (Put, RATE, Kind::Http, Some(Kind::EtcdUnshared), NONE),
    (Get, RATE, Kind::Http, Some(Kind::EtcdUnshared), NONE),
    (Put, RATE, Kind::Http, Some(Kind::Limit), NONE),
    (Put, RATE, Kind::Http, Some(Kind::Redis), NONE),
    (Put, RATE, Kind::Grpc, Some(Kind::LimitShared), NONE),
];

/// The goal for the p99 of the pause after a kill, in milliseconds.
pub(super) const FAILOVER_P99_MS: Goal = Goal::AtMost(600.0);

#[cfg(test)]
mod tests;
