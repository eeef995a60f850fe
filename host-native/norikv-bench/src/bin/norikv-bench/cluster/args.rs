//! The command line of `cluster`, and the plan derived from it.

use std::env;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::{Args, ValueEnum, value_parser};
use norikv_bench::Times;
use serde::Serialize;

use super::systems::{Asked, Kind, Program, System};

/// The options of `cluster`.
#[derive(Debug, Args)]
pub(crate) struct ClusterArgs {
    /// The norikv binary [default: the one next to this program].
    #[arg(long, value_name = "PATH")]
    norikv: Option<PathBuf>,
    /// Another norikv binary, measured alternately with the first; may be repeated.
    #[arg(long, value_name = "NAME=PATH", value_parser = program)]
    also: Vec<Program>,
    /// Systems, separated by commas [default: all that are installed].
    #[arg(long, value_delimiter = ',')]
    systems: Vec<Kind>,
    /// Workloads, separated by commas [default: all but scan-per-group, the transfers and backup].
    #[arg(long, value_delimiter = ',')]
    workloads: Vec<Workload>,
    /// Numbers of clients, separated by commas [default: 1,16,64,256].
    #[arg(long, value_delimiter = ',', value_parser = value_parser!(u16).range(1..=4_096))]
    clients: Vec<u16>,
    /// Duration of each measurement in seconds. A warm-up of a fifth of that time precedes it
    /// [default: 1.5].
    #[arg(long, value_parser = seconds)]
    seconds: Option<f64>,
    /// How many times each system is measured; the tables show medians [default: 3].
    #[arg(long, value_parser = value_parser!(u32).range(1..=1_000))]
    rounds: Option<u32>,
    /// Keys to store before the first measurement; the gets and scans read these [default: 2000].
    #[arg(long, value_parser = value_parser!(u64).range(1..=1_000_000_000))]
    keys: Option<u64>,
    /// Kills in each round of `failover` [default: 4].
    #[arg(long, value_parser = value_parser!(u32).range(1..=1_000))]
    kills: Option<u32>,
    /// Number of NoriKV Raft groups, except in `idle` [default: as `norikv init` chooses].
    #[arg(long)]
    groups: Option<u32>,
    /// The nodes that clients send requests to.
    #[arg(long, default_value = "any")]
    at: Asked,
    /// Do not count syncs, which saves a sixth of the time.
    #[arg(long)]
    no_syncs: bool,
    /// Check that everything works, rather than measure speed. This changes the defaults to one
    /// round of 0.1 seconds, 1 and 16 clients, 100 keys and one kill.
    #[arg(long)]
    quick: bool,
    /// Also print CPU time and context switches by thread name.
    #[arg(long)]
    pub(super) threads: bool,
    /// Print one line of JSON instead of tables.
    #[arg(long)]
    pub(super) json: bool,
    /// Also write cluster.md, cluster.json and cluster.svg to this directory.
    #[arg(long, value_name = "DIR")]
    pub(super) out: Option<PathBuf>,
    /// Where to create the data directory, which is removed after the run [default: the system's
    /// temporary directory].
    #[arg(long)]
    pub(super) dir: Option<PathBuf>,
}

/// A workload of the benchmark.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Workload {
    /// Puts of new keys, durable on a majority.
    Put,
    /// Linearizable gets; NoriKV and etcd only.
    Get,
    /// Linearizable scans of the 10 keys after a stored one; NoriKV over HTTP and etcd only.
    Scan,
    /// Like scan, with `per_group` consistency; NoriKV over HTTP only.
    ScanPerGroup,
    /// Linearizable scans of a prefix with a few keys; NoriKV over HTTP and etcd only.
    Prefix,
    /// Transfers among 10,000 accounts; http, client and etcd only.
    Transfer,
    /// Transfers among 10 accounts; the same systems.
    #[value(name = "transfer-10")]
    #[serde(rename = "transfer-10")]
    Transfer10,
    /// Transfers between two accounts; the same systems.
    #[value(name = "transfer-2")]
    #[serde(rename = "transfer-2")]
    Transfer2,
    /// Puts during back-to-back backups; NoriKV over HTTP only.
    Backup,
    /// How long writes stall after `kill -9` of a leader; NoriKV only.
    Failover,
    /// The cost of 1,024 idle groups; NoriKV only.
    Idle,
}

/// The resolved settings of a run.
#[derive(Debug)]
pub(super) struct Plan {
    /// The builds of NoriKV; the others are compared with the first.
    pub(super) builds: Vec<Program>,
    /// The systems that run the workloads of clients.
    pub(super) systems: Vec<System>,
    pub(super) workloads: Vec<Workload>,
    pub(super) clients: Vec<u16>,
    pub(super) times: Times,
    pub(super) rounds: u32,
    pub(super) keys: u64,
    pub(super) kills: u32,
    pub(super) groups: Option<u32>,
    pub(super) at: Asked,
    pub(super) counts_syncs: bool,
    /// Notes on skipped measurements, with the reasons.
    pub(super) notes: Vec<String>,
}

impl Workload {
    /// The workloads of clients, in the order in which they run: the reads come first, while all
    /// systems hold the same keys.
    pub(super) const OF_CLIENTS: [Self; 9] = [
        Self::Get,
        Self::Scan,
        Self::ScanPerGroup,
        Self::Prefix,
        Self::Put,
        Self::Backup,
        Self::Transfer,
        Self::Transfer10,
        Self::Transfer2,
    ];
    /// The others take long, and an older build that `--also` names may lack them.
    const DEFAULT: [Self; 6] = [
        Self::Put,
        Self::Get,
        Self::Scan,
        Self::Prefix,
        Self::Failover,
        Self::Idle,
    ];

    /// The number of accounts, if it makes transfers.
    pub(super) const fn accounts(self) -> Option<usize> {
        match self {
            Self::Transfer => Some(10_000),
            Self::Transfer10 => Some(10),
            Self::Transfer2 => Some(2),
            _ => None,
        }
    }

    pub(super) const fn is_scan(self) -> bool {
        matches!(self, Self::Scan | Self::ScanPerGroup | Self::Prefix)
    }

    /// The name of one operation in the tables.
    pub(super) const fn operation(self) -> &'static str {
        match self {
            Self::Put => "put",
            Self::Get => "get",
            Self::Scan => "10-key scan",
            Self::ScanPerGroup => "10-key per-group scan",
            Self::Prefix => "prefix scan",
            Self::Transfer => "10,000-account transfer",
            Self::Transfer10 => "10-account transfer",
            Self::Transfer2 => "2-account transfer",
            Self::Backup => "backup-time put",
            Self::Failover => "failover",
            Self::Idle => "idle second",
        }
    }
}

impl ClusterArgs {
    /// Applies the defaults and finds the programs.
    pub(super) fn plan(&self) -> Result<Plan> {
        let (clients, seconds, rounds, keys, kills): (&[u16], _, _, _, _) = if self.quick {
            (&[1, 16], 0.1, 1, 100, 1)
        } else {
            (&[1, 16, 64, 256], 1.5, 3, 2_000, 4)
        };
        let measured = Duration::from_secs_f64(self.seconds.unwrap_or(seconds));
        let warm_up = measured / 5;
        let workloads = distinct_or_default(&self.workloads, &Workload::DEFAULT);
        let mut plan = Plan {
            builds: Vec::new(),
            systems: Vec::new(),
            counts_syncs: !self.no_syncs && workloads.contains(&Workload::Put),
            workloads,
            clients: distinct_or_default(&self.clients, clients),
            times: Times { warm_up, measured },
            rounds: self.rounds.unwrap_or(rounds),
            keys: self.keys.unwrap_or(keys),
            kills: self.kills.unwrap_or(kills),
            groups: self.groups,
            at: self.at,
            notes: Vec::new(),
        };
        let mut default_kinds = Kind::value_variants().to_vec();
        default_kinds.retain(|kind| *kind != Kind::EtcdUnshared);
        let kinds = distinct_or_default(&self.systems, &default_kinds);
        if kinds.iter().any(|kind| kind.is_norikv()) {
            plan.builds = self.builds()?;
        }
        for kind in kinds {
            if plan.workloads.iter().any(|workload| kind.runs(*workload)) {
                plan.add(kind);
            }
        }
        ensure!(
            !plan.systems.is_empty() || !plan.builds.is_empty(),
            "none of --systems can run any of --workloads; `cluster --help` lists the valid combinations. {}",
            plan.notes.join(" ")
        );
        Ok(plan)
    }

    fn builds(&self) -> Result<Vec<Program>> {
        let harness = env::current_exe().context("locating the current executable")?;
        let beside = || harness.with_file_name("norikv");
        let mut builds = vec![Program {
            name: "norikv".to_owned(),
            path: self.norikv.clone().unwrap_or_else(beside),
        }];
        for other in &self.also {
            ensure!(
                builds.iter().all(|build| build.name != other.name),
                "--also: the name {} is taken; choose another",
                other.name
            );
            builds.push(other.clone());
        }
        for Program { path, .. } in &mut builds {
            ensure!(
                path.is_file(),
                "there is no norikv binary at {}; build it with `cargo build --release`, or correct the path in --norikv or --also",
                path.display()
            );
            // A bare name would be looked up in PATH.
            *path = std::path::absolute(&path)?;
        }
        Ok(builds)
    }
}

impl Plan {
    pub(super) fn has(&self, workload: Workload) -> bool {
        self.workloads.contains(&workload)
    }

    fn add(&mut self, kind: Kind) {
        let name = kind.name();
        let mut peer = |program: &str, package: &str| {
            let path = find_in_path(program);
            if path.is_none() {
                self.notes.push(format!(
                    "{name} was skipped: {program} is not in PATH (`apt-get install {package}`)."
                ));
            }
            path
        };
        let path = match kind {
            Kind::Etcd | Kind::EtcdUnshared => peer("etcd", "etcd-server"),
            Kind::Redis => peer("redis-server", "redis-server"),
            Kind::Http | Kind::Grpc | Kind::Client | Kind::Tls => {
                let builds = self.builds.iter().cloned();
                (self.systems).extend(builds.map(|program| System { kind, program }));
                return;
            }
        };
        let program = path.map(|path| Program { name, path });
        (self.systems).extend(program.map(|program| System { kind, program }));
    }
}

/// Returns `given` without duplicates, or `default` if nothing is given.
fn distinct_or_default<T: Copy + PartialEq>(given: &[T], default: &[T]) -> Vec<T> {
    let mut distinct = Vec::new();
    for item in if given.is_empty() { default } else { given } {
        if !distinct.contains(item) {
            distinct.push(*item);
        }
    }
    distinct
}

pub(super) fn find_in_path(program: &str) -> Option<PathBuf> {
    let directories = env::var_os("PATH")?;
    let mut paths = env::split_paths(&directories).map(|directory| directory.join(program));
    paths.find(|path| path.is_file())
}

fn program(text: &str) -> Result<Program, &'static str> {
    let is_plain = |letter: char| letter.is_alphanumeric() || "-_.".contains(letter);
    match text.split_once('=') {
        Some((name, path)) if !name.is_empty() && name.chars().all(is_plain) => Ok(Program {
            name: name.to_owned(),
            path: path.into(),
        }),
        _ => Err("expected an alphanumeric name, `=` and a path, such as old=target/old/norikv"),
    }
}

/// Parses the length of a measurement.
pub(crate) fn seconds(text: &str) -> Result<f64, &'static str> {
    let seconds = text.parse().ok();
    let seconds = seconds.filter(|seconds| (0.01..=3_600.0).contains(seconds));
    seconds.ok_or("expected a number between 0.01 and 3600")
}
