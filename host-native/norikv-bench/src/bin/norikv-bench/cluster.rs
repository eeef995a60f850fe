//! `cluster`: compares NoriKV with etcd and Redis. Each system runs as three processes and gets one
//! turn per round.
//!
//! **Invariant: one cluster runs at a time, and each turn begins with an empty cluster.** Each
//! round begins with a different system, so a change in the machine's speed affects all systems
//! alike.

pub(crate) mod allocations;
mod args;
mod backups;
pub(crate) mod busy_scans;
mod failover;
mod idle;
mod links;
mod load;
pub(crate) mod lockstep;
pub(crate) mod overload;
mod plot;
mod processes;
mod ratios;
mod report;
pub(crate) mod scale;
mod scans;
mod syncs;
mod systems;
mod tables;
mod transfers;
mod usage;
mod wire;

use std::fs;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use norikv_bench::{Machine, Scratch, short};
use tokio::signal::unix::{SignalKind, signal};

pub(crate) use args::{ClusterArgs, seconds};
use args::{Plan, Workload};
use load::{Cell, Load};
use report::Report;
use syncs::SyncCounter;
pub(crate) use systems::Asked;
use systems::norikv::Norikv;
use systems::{Program, Running, System};
use transfers::Accounts;

/// Runs the benchmark and prints the results. A failed turn produces no results, and the run
/// returns an error after all turns.
pub(crate) fn run(args: &ClusterArgs, out: &mut dyn Write) -> Result<()> {
    let plan = args.plan()?;
    if let Some(directory) = &args.out {
        let made = fs::create_dir_all(directory);
        made.with_context(|| format!("--out: creating {}", directory.display()))?;
    }
    let scratch = Scratch::make(args.dir.as_deref())?;
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().build()?;
    let report = runtime.block_on(unless_interrupted(rounds(plan, scratch.path())))?;
    scratch.remove()?;
    let (json, text) = (report.json()?, tables::markdown(&report, args.threads));
    write!(out, "{}", if args.json { &json } else { &text })?;
    if let Some(directory) = &args.out {
        let page = format!("# Cluster benchmarks\n\n{text}");
        let mut files = vec![("cluster.json", json), ("cluster.md", page)];
        files.extend(plot::svg(&report)?.map(|svg| ("cluster.svg", svg)));
        for (name, content) in files {
            let path = directory.join(name);
            fs::write(&path, content).with_context(|| format!("writing {}", path.display()))?;
        }
    }
    let failures = report.failures.join("\n");
    ensure!(
        failures.is_empty(),
        "some runs produced no results:\n{failures}"
    );
    Ok(())
}

/// Runs `work` until it completes or a signal arrives. Dropping `work` kills its processes.
pub(crate) async fn unless_interrupted<T>(work: impl Future<Output = T>) -> Result<T> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut hangup = signal(SignalKind::hangup())?;
    tokio::select! {
        biased;
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
        _ = hangup.recv() => {}
        done = work => return Ok(done),
    }
    bail!("interrupted; the nodes were stopped and their data was removed")
}

async fn rounds(mut plan: Plan, scratch: &Path) -> Report {
    if plan.counts_syncs && !SyncCounter::works().await {
        plan.counts_syncs = false;
        let note =
            "Syncs were not counted: this requires `perf` and permission to trace system calls.";
        plan.notes.push(note.to_owned());
    }
    let mut report = Report::new(&plan, Machine::of(scratch));
    for round in 0..plan.rounds {
        let turn = |name: &str| format!("round {} of {}, {name}", round + 1, plan.rounds);
        for system in rotated(&plan.systems, round) {
            let turn = turn(&system.name());
            let done = load_turn(&plan, system, scratch, &turn, &mut report).await;
            report.note_failure(&turn, done);
        }
        for build in rotated(&plan.builds, round) {
            if plan.has(Workload::Failover) {
                let turn = turn(&format!("{} failover", build.name));
                let done = failover_turn(&plan, build, scratch, &turn, &mut report).await;
                report.note_failure(&turn, done);
            }
            if plan.has(Workload::Idle) {
                let turn = turn(&format!("{} idle", build.name));
                let done = idle_turn(&plan, build, scratch, &turn, &mut report).await;
                report.note_failure(&turn, done);
            }
        }
    }
    report
}

fn rotated<T>(items: &[T], round: u32) -> impl Iterator<Item = &T> {
    items.iter().cycle().skip(round as usize).take(items.len())
}

async fn load_turn(
    plan: &Plan,
    system: &System,
    scratch: &Path,
    turn: &str,
    report: &mut Report,
) -> Result<()> {
    let directory = Scratch::make(Some(scratch))?;
    let mut running = system.start(directory.path(), plan.groups, plan.at).await?;
    if let Running::Norikv(_, cluster) = &mut running
        && report.groups_led.is_empty()
    {
        let led = cluster.groups_led().await?.map(|led| led.len().try_into());
        report.groups_led = led.into_iter().collect::<Result<_, _>>()?;
    }
    let load = Load::new(running.processes().ids(), plan.times, plan.counts_syncs);
    let cells = cells(plan, system, &running, directory.path(), load, turn).await;
    // Check for crashed nodes first: their last output explains more than a connection error.
    running.processes().check()?;
    for (workload, clients, cell) in cells? {
        report.add(system.name(), workload, clients, cell);
    }
    Ok(())
}

async fn cells(
    plan: &Plan,
    system: &System,
    running: &Running,
    directory: &Path,
    mut load: Load,
    turn: &str,
) -> Result<Vec<(Workload, u16, Cell)>> {
    if let Running::Norikv(_, cluster) = running {
        load.store_in_batches(&cluster.client(), plan.keys).await?;
    } else {
        let connections = running.connect(PRELOAD_CLIENTS).await?;
        load.store(connections, plan.keys).await?;
    }
    load.wait_until_idle().await?;
    let mut cells = Vec::new();
    for workload in Workload::OF_CLIENTS {
        if !plan.has(workload) || !system.kind.runs(workload) {
            continue;
        }
        let name = format!("{}s", workload.operation());
        let accounts = match workload.accounts() {
            Some(count) => Some(open_accounts(plan, running, count).await?),
            None => None,
        };
        for clients in plan.clients.iter().copied() {
            let connections = running.connect(clients.into()).await?;
            let cell = match (&accounts, running) {
                (Some(accounts), _) => {
                    let cell = load
                        .measure_transfers(workload, accounts, connections)
                        .await;
                    if cell.is_ok() {
                        accounts
                            .check_total(running.connect(PRELOAD_CLIENTS).await?)
                            .await?;
                    }
                    cell
                }
                (None, Running::Norikv(_, cluster)) if workload == Workload::Backup => {
                    let (program, count) = (&system.program.path, || load.count_backup());
                    tokio::select! {
                        cell = load.measure(workload, connections) => cell,
                        Err(error) = backups::repeat(program, cluster, directory, count) => Err(error),
                    }
                }
                (None, _) => load.measure(workload, connections).await,
            };
            let cell = cell.with_context(|| format!("{name} at {clients}"))?;
            let (rate, cpu) = (short(cell.per_second()), short(cell.used().cpu_us));
            progress(turn, &format!("{name} at {clients}: {rate}/s, {cpu} µs"));
            cells.push((workload, clients, cell));
        }
    }
    Ok(cells)
}

async fn open_accounts(plan: &Plan, running: &Running, count: usize) -> Result<Arc<Accounts>> {
    let accounts = Accounts::new(count, plan.groups.unwrap_or(GROUPS_DEFAULT))?;
    accounts
        .open(running.connect(PRELOAD_CLIENTS).await?)
        .await?;
    Ok(Arc::new(accounts))
}

async fn failover_turn(
    plan: &Plan,
    build: &Program,
    scratch: &Path,
    turn: &str,
    report: &mut Report,
) -> Result<()> {
    let directory = Scratch::make(Some(scratch))?;
    let mut cluster = Norikv::start(&build.path, directory.path(), plan.groups, false).await?;
    for _ in 0..plan.kills {
        let kills = &mut report.build(&build.name).kills_ms;
        let pauses = failover::kill(&mut cluster, kills.len() as u64).await?;
        let longest = pauses.iter().copied().fold(0.0, f64::max);
        progress(turn, &format!("writes resumed after {} ms", short(longest)));
        kills.push(pauses);
    }
    Ok(())
}

async fn idle_turn(
    plan: &Plan,
    build: &Program,
    scratch: &Path,
    turn: &str,
    report: &mut Report,
) -> Result<()> {
    let directory = Scratch::make(Some(scratch))?;
    let mut cluster =
        Norikv::start(&build.path, directory.path(), Some(idle::GROUPS), false).await?;
    let idle = idle::measure(&cluster.processes.ids(), plan.times.measured).await;
    cluster.processes.check()?;
    let idle = idle?;
    let cpu = short(usage::total(&idle.by_thread).cpu_us);
    progress(turn, &format!("{cpu} µs per second"));
    report.build(&build.name).idle.push(idle);
    Ok(())
}

pub(crate) fn progress(turn: &str, what: &str) {
    // The run continues if the progress cannot be written.
    let _unread = writeln!(std::io::stderr(), "{turn}: {what}");
}

/// The groups that `norikv init` chooses.
const GROUPS_DEFAULT: u32 = 64;
/// Number of clients that load the initial keys.
const PRELOAD_CLIENTS: usize = 64;
