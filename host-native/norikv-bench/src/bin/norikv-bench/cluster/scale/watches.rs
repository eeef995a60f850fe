//! The peer traffic of idle watches, and of backups, which read their changes from a watch.

use std::convert::Infallible;
use std::io::Write;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::Setup;
use super::load::Records;
use super::nodes::Nodes;
use crate::cluster::links::{self, Speed};
use crate::cluster::usage::{Sample, total};

pub(super) async fn idle(setup: &Setup, out: &mut dyn Write) -> Result<()> {
    writeln!(
        out,
        "| idle watches | seconds | ended | peer kB/s | CPU ms/s | MiB per node |\n|--:|--:|--:|--:|--:|--:|"
    )?;
    let nodes = start(setup).await?;
    let mut watches = JoinSet::new();
    for (count, duration) in [
        (0, setup.duration),
        (10, setup.duration),
        (10_000, setup.duration * 30),
    ] {
        for number in watches.len()..count {
            watches.spawn(follow(
                open(nodes.addresses[number % nodes.addresses.len()], number).await?,
            ));
        }
        sleep(SETTLING).await;
        let before = Sample::take(&nodes.processes.ids()).await?;
        let kilobytes = traffic_per_second(duration).await? / 1e3;
        let after = Sample::take(&nodes.processes.ids()).await?;
        let seconds = duration.as_secs_f64();
        let cpu_ms = total(&after.since(&before, seconds)).cpu_us / 1e3;
        let mib = (after.resident_bytes / u64::from(NODES)) >> 20;
        let ended = std::iter::from_fn(|| watches.try_join_next()).count();
        writeln!(
            out,
            "| {count} | {seconds:.0} | {ended} | {kilobytes:.0} | {cpu_ms:.0} | {mib} |"
        )?;
    }
    links::remove();
    Ok(())
}

pub(super) async fn backups(setup: &Setup, out: &mut dyn Write) -> Result<()> {
    writeln!(
        out,
        "| backup | data, MB | peer traffic beyond idle, MB |\n|---|--:|--:|"
    )?;
    let nodes = start(setup).await?;
    let idle_rate = traffic_per_second(setup.duration).await?;
    for (kind, count) in [("full", 64_000), ("incremental", 8_000)] {
        let records = Records {
            count,
            value_bytes: 1_000,
        };
        // The streams of the last backup must have closed, or they would fetch the changes in advance.
        sleep(Duration::from_secs(15)).await;
        records.import(&nodes).await?;
        sleep(SETTLING).await;
        let started = Instant::now();
        let before = links::bytes_sent()?;
        let report: serde_json::Value = serde_json::from_str(&nodes.back_up().await?)?;
        ensure!(
            report["keys"] == count,
            "the {kind} backup should have {count} keys: {report}"
        );
        let traffic =
            (links::bytes_sent()? - before) as f64 - idle_rate * started.elapsed().as_secs_f64();
        writeln!(
            out,
            "| {kind} | {:.1} | {:.1} |",
            records.bytes() as f64 / 1e6,
            traffic / 1e6
        )?;
    }
    links::remove();
    Ok(())
}

async fn start(setup: &Setup) -> Result<Nodes> {
    let nodes = Nodes::start(setup, NODES, &[]).await?;
    links::shape(&nodes.addresses, Speed::Unlimited)?;
    sleep(SETTLING).await;
    Ok(nodes)
}

async fn traffic_per_second(duration: Duration) -> Result<f64> {
    let before = links::bytes_sent()?;
    sleep(duration).await;
    Ok((links::bytes_sent()? - before) as f64 / duration.as_secs_f64())
}

/// Opens a watch of its own prefix. A client library would hide its end by reconnecting.
async fn open(node: SocketAddr, number: usize) -> Result<Lines<BufReader<TcpStream>>> {
    let mut socket = TcpStream::connect(node).await?;
    let request = format!("GET /watch?prefix=service{number}/ HTTP/1.1\r\nhost: {node}\r\n\r\n");
    socket.write_all(request.as_bytes()).await?;
    let mut lines = BufReader::new(socket).lines();
    let status = lines.next_line().await?.unwrap_or_default();
    ensure!(
        status.starts_with("HTTP/1.1 200"),
        "watch {number} got {status:?}"
    );
    Ok(lines)
}

/// Returns when the watch ends, or sends no cursor in time.
async fn follow(mut lines: Lines<BufReader<TcpStream>>) -> Result<Infallible> {
    loop {
        let line = timeout(Duration::from_secs(10), lines.next_line()).await??;
        ensure!(
            line.context("the connection was closed")? != "0",
            "the response stream ended"
        );
    }
}

const NODES: u8 = 9;
const SETTLING: Duration = Duration::from_secs(3);
