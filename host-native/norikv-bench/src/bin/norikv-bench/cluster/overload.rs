//! `overload`: goodput and latency against offered load, for NoriKV and etcd.
//!
//! Each curve first finds its system's capacity. Each point then runs on a new cluster, at a multiple
//! of that capacity.

mod generator;
mod plot;
mod report;
mod target;

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::{Args, ValueEnum};
use norikv_bench::{Machine, Scratch};
use tokio::time::{Instant, sleep};

use self::generator::{Offer, Period};
use self::report::{Curve, Point};
use self::target::Target;
use super::processes::raise_open_files_limit;
use super::{links, progress, seconds, unless_interrupted};

#[derive(Debug, Args)]
pub(crate) struct OverloadArgs {
    /// The systems to measure. etcd must be in the PATH.
    #[arg(long, value_delimiter = ',', default_value = "norikv,etcd")]
    systems: Vec<System>,
    /// The workloads to run.
    #[arg(long, value_delimiter = ',', default_value = "256B,200kB,transfers")]
    workloads: Vec<Workload>,
    /// The resource that limits the cluster.
    #[arg(long, value_delimiter = ',', default_value = "cpu,link")]
    limits: Vec<Limit>,
    /// The offered loads, as percentages of capacity.
    #[arg(long, value_delimiter = ',', default_value = "50,100,1000", value_parser = clap::value_parser!(u32).range(1..=10_000))]
    loads: Vec<u32>,
    /// Number of clients needed to reach capacity [default: the fewest that reach 90 % of peak
    /// throughput].
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1_024))]
    clients: Option<u32>,
    /// Duration of each point in seconds. A warm-up of a tenth of that time precedes it.
    #[arg(long, default_value_t = 30.0, value_parser = seconds)]
    seconds: f64,
    /// The build to measure [default: norikv next to this program].
    #[arg(long)]
    norikv: Option<PathBuf>,
    /// Also write overload.svg to this directory.
    #[arg(long)]
    out: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum System {
    Norikv,
    Etcd,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Workload {
    /// Puts of 256 bytes.
    #[value(name = "256B")]
    Small,
    /// Puts of 200,000 bytes.
    #[value(name = "200kB")]
    Large,
    /// Puts of 1,000,000 bytes.
    #[value(name = "1MB")]
    Huge,
    /// Transfers between two accounts in different groups.
    Transfers,
    /// The same, but each client reads both balances, and writes them if they are unchanged.
    CompareAndPut,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Limit {
    /// The machine. The load is a number of clients, which honour Retry-After.
    Cpu,
    /// Each node can send 50 Mbit/s to its peers. The load is a request rate.
    Link,
}

/// What one curve measures.
#[derive(Debug, Clone, Copy)]
struct Case {
    system: System,
    workload: Workload,
    limit: Limit,
}

impl OverloadArgs {
    pub(crate) fn run(&self, out: &mut dyn Write) -> Result<()> {
        links::enter_own_namespace()?;
        raise_open_files_limit()?;
        if let Some(directory) = &self.out {
            fs::create_dir_all(directory)
                .with_context(|| format!("--out: creating {}", directory.display()))?;
        }
        let scratch = Scratch::make(None)?;
        writeln!(out, "{}\n\n{}", Machine::of(scratch.path()), report::HEADER)?;
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let mut curves = Vec::new();
        for &workload in &self.workloads {
            for &limit in &self.limits {
                for &system in &self.systems {
                    let curve = self.curve(
                        Case {
                            system,
                            workload,
                            limit,
                        },
                        scratch.path(),
                    );
                    let curve = runtime.block_on(unless_interrupted(curve))??;
                    curve.write_rows(out)?;
                    curves.push(curve);
                }
            }
        }
        if let Some(directory) = &self.out {
            fs::write(directory.join("overload.svg"), plot::svg(&curves)?)?;
        }
        scratch.remove()
    }

    async fn curve(&self, case: Case, scratch: &Path) -> Result<Curve> {
        let norikv = match &self.norikv {
            Some(path) => path.clone(),
            None => std::env::current_exe()?.with_file_name("norikv"),
        };
        let start = || Target::start(case, &norikv, scratch);
        let (clients, capacity) = self.find_capacity(case, start().await?).await?;
        let name = format!("{}, {}", name_of(&case.system), case.title());
        progress(
            &name,
            &format!("{clients} clients reach {capacity:.0} per second"),
        );
        let mut points = Vec::new();
        for &percent in &self.loads {
            let offer = match case.limit {
                Limit::Cpu => Offer::Clients((clients * percent).div_ceil(100)),
                Limit::Link => Offer::PerSecond(capacity * f64::from(percent) / 100.0),
            };
            let point = self.measure(case, start().await?, percent, offer).await;
            points.push(point.with_context(|| format!("{name} at {percent} %"))?);
        }
        Ok(Curve { case, points })
    }

    /// Doubles the clients until goodput stops growing. Returns the fewest that get 90 % of the peak,
    /// and the peak.
    async fn find_capacity(&self, case: Case, target: Target) -> Result<(u32, f64)> {
        let mut steps = Vec::new();
        let mut clients = self.clients.unwrap_or(if case.workload == Workload::Small {
            32
        } else {
            2
        });
        loop {
            let period = Period::from_now(Duration::from_secs_f64(self.seconds / 12.0));
            let tally =
                generator::apply_load(&target, case.workload, Offer::Clients(clients), period)
                    .await;
            steps.push((clients, period.rate(tally.latencies.count())));
            let peak = steps.iter().map(|(_, rate)| *rate).fold(0.0, f64::max);
            ensure!(peak > 0.0, "no request succeeded with {clients} clients");
            let near_peak = steps.iter().find(|(_, rate)| *rate >= peak * 0.9);
            let fewest = near_peak.map_or(clients, |(clients, _)| *clients);
            if self.clients.is_some() || clients >= (fewest * 4).min(CLIENTS_MAX) {
                return Ok((fewest, peak));
            }
            clients *= 2;
        }
    }

    async fn measure(
        &self,
        case: Case,
        mut target: Target,
        percent: u32,
        offer: Offer,
    ) -> Result<Point> {
        let lock = target.take_lock().await?;
        let terms_before = target.sum_of_terms().await?;
        let period = Period::from_now(Duration::from_secs_f64(self.seconds));
        let peer_bytes = async {
            sleep(period.start - Instant::now()).await;
            let before = links::bytes_sent()?;
            sleep(period.end - Instant::now()).await;
            anyhow::Ok(links::bytes_sent()? - before)
        };
        let (load, small, peer_bytes) = tokio::join!(
            generator::apply_load(&target, case.workload, offer, period),
            generator::send_small_requests(&target, period),
            peer_bytes,
        );
        let start = period.end + RECOVERY;
        let afterwards = Period {
            start,
            end: start + Duration::from_millis(500),
        };
        let small_afterwards = generator::send_small_requests(&target, afterwards).await;
        Ok(Point {
            percent,
            offer,
            period,
            load,
            small,
            small_afterwards,
            peer_bytes: peer_bytes?,
            elections: target.sum_of_terms().await?.saturating_sub(terms_before),
            is_lock_held: lock.map(|lock| lock.expires_at().is_some()),
            memory_bytes: target.peak_memory_bytes()?,
        })
    }
}

impl Workload {
    /// `None` for transfers.
    const fn value_bytes(self) -> Option<usize> {
        match self {
            Self::Small => Some(256),
            Self::Large => Some(200_000),
            Self::Huge => Some(1_000_000),
            Self::Transfers | Self::CompareAndPut => None,
        }
    }
}

impl Case {
    fn title(self) -> String {
        format!("{}, {}", name_of(&self.workload), name_of(&self.limit))
    }
}

/// The name of `value` on the command line.
fn name_of(value: &impl ValueEnum) -> String {
    value
        .to_possible_value()
        .map_or_else(String::new, |value| value.get_name().to_owned())
}

const CLIENTS_MAX: u32 = 512;
/// Latency must be normal this long after the load has ended.
const RECOVERY: Duration = Duration::from_secs(3);
