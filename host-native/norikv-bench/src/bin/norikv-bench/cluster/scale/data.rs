//! Time and memory with much data.

use std::io::Write;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{fs, iter};

use anyhow::{Context, Result, ensure};

use super::Setup;
use super::load::{Operation, Records};
use super::nodes::{Nodes, output_of};

/// A table with a row for each phase.
struct Phases<'a> {
    out: &'a mut dyn Write,
    started: Instant,
}

pub(super) async fn beyond_memory(
    setup: &Setup,
    records: Records,
    out: &mut dyn Write,
) -> Result<()> {
    let mut nodes = Nodes::start(setup, 1, &[("NORIKV_TUNING_MEMORY", "512MiB")]).await?;
    let mut phases = Phases::new(records, out)?;
    let per_second = |count: f64| format!("{:.0} per second", count / setup.duration.as_secs_f64());

    records.import(&nodes).await?;
    phases.end(
        &nodes,
        "import",
        &format!("{} MiB of tables", nodes.stored_mib("data")?),
    )?;
    let mixed = [
        Operation::Get,
        Operation::Put,
        Operation::Get,
        Operation::Scan,
    ];
    let count = records
        .run(
            &nodes,
            mixed.into_iter().cycle().take(64),
            setup.duration * 3,
        )
        .await?;
    phases.end(&nodes, "64 clients", &per_second(count / 3.0))?;
    let report: serde_json::Value = serde_json::from_str(&nodes.back_up().await?)?;
    ensure!(
        report["keys"] == records.count,
        "the backup is missing keys: {report}"
    );
    phases.end(&nodes, "backup", "")?;
    kill_and_restart(&mut nodes).await?;
    phases.end(&nodes, "kill and restart", "")?;

    let library = nodes.path("slow_reads.so");
    fs::write(library.with_extension("c"), include_str!("slow_reads.c"))?;
    let compiled = Command::new("cc")
        .args(["-shared", "-fPIC", "-o"])
        .args([&library, &library.with_extension("c")])
        .output();
    output_of(compiled.context("starting `cc`; the slow disk needs a C compiler")?)?;
    nodes.processes.command(0).env("LD_PRELOAD", library);
    kill_and_restart(&mut nodes).await?;
    phases.end(&nodes, "restart with 1 ms per read", "")?;
    for (name, operation) in [
        ("gets, 128 clients", Operation::Get),
        ("conditional puts, 128 clients", Operation::Create),
    ] {
        let count = records
            .run(&nodes, iter::repeat_n(operation, 128), setup.duration)
            .await?;
        phases.end(&nodes, name, &per_second(count))?;
    }
    Ok(())
}

pub(super) async fn absence(setup: &Setup, records: Records, out: &mut dyn Write) -> Result<()> {
    let mut nodes = Nodes::start(setup, 3, &[]).await?;
    let mut phases = Phases::new(records, out)?;
    records.import(&nodes).await?;
    phases.end(&nodes, "import", "")?;
    until_caught_up(&mut nodes).await?;
    let snapshots_before = snapshots_installed(&nodes)?;
    nodes.processes.kill(2)?;
    let missed = Records {
        count: records.count / 4 * 3,
        ..records
    };
    missed.import(&nodes).await?;
    let name = format!("node 3 misses {} MiB", missed.bytes() >> 20);
    phases.end(
        &nodes,
        &name,
        &format!("{} MiB of log", nodes.stored_mib("log")?),
    )?;
    kill_and_restart(&mut nodes).await?;
    phases.end(&nodes, "kill and restart node 1", "")?;
    nodes.processes.restart(2)?;
    until_caught_up(&mut nodes).await?;
    let snapshots = snapshots_installed(&nodes)? - snapshots_before;
    phases.end(
        &nodes,
        "node 3 catches up",
        &format!("{snapshots} snapshots"),
    )
}

/// Waits until the third node has applied what the first one has now.
async fn until_caught_up(nodes: &mut Nodes) -> Result<()> {
    let client = nodes.client();
    let applied = async |index: usize| {
        let groups = client
            .status_of(&client.endpoints()[index])
            .await?
            .groups
            .into_iter();
        anyhow::Ok(Vec::from_iter(
            groups.map(|group| Some(group.replica?.applied_index)),
        ))
    };
    let target = applied(0).await?;
    while !applied(2)
        .await
        .is_ok_and(|now| now.iter().zip(&target).all(|(now, target)| now >= target))
    {
        nodes.processes.check()?;
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    Ok(())
}

/// By the third node, over all of its starts.
fn snapshots_installed(nodes: &Nodes) -> Result<usize> {
    let log = fs::read_to_string(nodes.path("cluster/node-3/log/norikv.log"))?;
    Ok(log.matches("snapshot installed").count())
}

async fn kill_and_restart(nodes: &mut Nodes) -> Result<()> {
    nodes.processes.kill(0)?;
    nodes.processes.restart(0)?;
    nodes.until_ready(0).await
}

impl<'a> Phases<'a> {
    fn new(records: Records, out: &'a mut dyn Write) -> Result<Self> {
        let Records { count, value_bytes } = records;
        writeln!(
            out,
            "| {count} values of {value_bytes} B | seconds | peak MiB of node 1 since its start | result |\n|---|--:|--:|---|"
        )?;
        Ok(Self {
            out,
            started: Instant::now(),
        })
    }

    fn end(&mut self, nodes: &Nodes, name: &str, result: &str) -> Result<()> {
        let seconds = self.started.elapsed().as_secs_f64();
        let peak_mib = nodes.processes.peak_memory_bytes(0)? >> 20;
        self.started = Instant::now();
        Ok(writeln!(
            self.out,
            "| {name} | {seconds:.1} | {peak_mib} | {result} |"
        )?)
    }
}
