//! The cost of puts, gets and scans, summed over all nodes.

use std::io::Write;
use std::path::Path;
use std::time::Duration;
use std::{fs, iter};

use anyhow::{Context, Result};
use plotters::prelude::*;
use tokio::time::sleep;

use super::Setup;
use super::load::{Operation, Records};
use super::nodes::Nodes;
use crate::cluster::usage::{ByThread, Sample, total};

/// Per operation.
struct Cost {
    threads: ByThread,
    udp_sends: f64,
}

pub(super) async fn by_size(
    setup: &Setup,
    sizes: &[u8],
    plots: Option<&Path>,
    out: &mut dyn Write,
) -> Result<()> {
    writeln!(
        out,
        "| nodes | idle: sends/s | put: µs | sends | get: µs | sends | scan of 10: µs | sends |\n|--:|--:|--:|--:|--:|--:|--:|--:|"
    )?;
    let mut curves = OPERATIONS.map(|_| Vec::new());
    for &size in sizes {
        let nodes = Nodes::start(setup, size, &[]).await?;
        RECORDS.import(&nodes).await?;
        // The groups quiesce meanwhile.
        sleep(IDLE).await;
        let before = udp_sends()?;
        sleep(IDLE).await;
        write!(
            out,
            "| {size} | {:.0} |",
            (udp_sends()? - before) / IDLE.as_secs_f64()
        )?;
        for ((_, operation), curve) in OPERATIONS.into_iter().zip(&mut curves) {
            let cost = measure(setup, &nodes, operation, CLIENTS_PER_NODE).await?;
            let cpu_us = total(&cost.threads).cpu_us;
            write!(out, " {cpu_us:.0} | {:.1} |", cost.udp_sends)?;
            curve.push((i32::from(size), cpu_us));
        }
        writeln!(out)?;
    }
    plots.map_or(Ok(()), |directory| {
        plot(&directory.join("capacity.svg"), &curves)
    })
}

pub(super) async fn on_node_thread(setup: &Setup, out: &mut dyn Write) -> Result<()> {
    writeln!(
        out,
        "| three nodes | µs of their node threads | computed ceiling per second |\n|---|--:|--:|"
    )?;
    let nodes = Nodes::start(setup, 3, &[("NORIKV_TUNING_CLIENT_THREADS", "1")]).await?;
    RECORDS.import(&nodes).await?;
    for (name, operation) in OPERATIONS {
        let cost = measure(setup, &nodes, operation, 4 * CLIENTS_PER_NODE).await?;
        let cpu_us = cost
            .threads
            .get("norikv-node")
            .context("the node thread was not found by name")?
            .cpu_us;
        writeln!(out, "| {name} | {cpu_us:.0} | {:.0} |", 3e6 / cpu_us)?;
    }
    Ok(())
}

async fn measure(
    setup: &Setup,
    nodes: &Nodes,
    operation: Operation,
    clients_per_node: usize,
) -> Result<Cost> {
    let clients = || iter::repeat_n(operation, clients_per_node * nodes.addresses.len());
    RECORDS.run(nodes, clients(), setup.duration / 10).await?;
    let usage_before = Sample::take(&nodes.processes.ids()).await?;
    let sends_before = udp_sends()?;
    let count = RECORDS.run(nodes, clients(), setup.duration).await?;
    Ok(Cost {
        udp_sends: (udp_sends()? - sends_before) / count,
        threads: Sample::take(&nodes.processes.ids())
            .await?
            .since(&usage_before, count),
    })
}

/// The `OutDatagrams` of this network namespace.
fn udp_sends() -> Result<f64> {
    let counters = fs::read_to_string("/proc/self/net/snmp")?;
    let mut lines = counters.lines();
    let sends = lines.find_map(|line| line.strip_prefix("Udp: ")?.split(' ').nth(3)?.parse().ok());
    sends.context("the kernel reports no UDP datagram count")
}

fn plot(path: &Path, curves: &[Vec<(i32, f64)>]) -> Result<()> {
    let page = SVGBackend::new(path, (900, 240)).into_drawing_area();
    page.fill(&WHITE)?;
    let colour = RGBColor(0, 114, 178);
    for ((area, curve), (name, _)) in page
        .split_evenly((1, curves.len()))
        .iter()
        .zip(curves)
        .zip(OPERATIONS)
    {
        let right = curve.iter().map(|(nodes, _)| *nodes).max().unwrap_or(0) + 1;
        let top = curve.iter().map(|(_, cpu_us)| *cpu_us).fold(1.0, f64::max);
        let mut chart = ChartBuilder::on(area)
            .caption(format!("CPU µs per {name}"), ("sans-serif", 16))
            .margin(8)
            .x_label_area_size(32)
            .y_label_area_size(48)
            .build_cartesian_2d(0..right, 0.0..top * 1.1)?;
        chart
            .configure_mesh()
            .disable_mesh()
            .x_desc("nodes")
            .y_labels(5)
            .y_label_formatter(&|value| format!("{value:.0}"))
            .draw()?;
        chart.draw_series(
            curve
                .iter()
                .map(|point| Circle::new(*point, 3, colour.filled())),
        )?;
        chart.draw_series([PathElement::new(curve.clone(), colour.stroke_width(2))])?;
    }
    Ok(page.present()?)
}

const OPERATIONS: [(&str, Operation); 3] = [
    ("put", Operation::Put),
    ("get", Operation::Get),
    ("scan of 10", Operation::Scan),
];
const RECORDS: Records = Records {
    count: 20_000,
    value_bytes: 256,
};
const CLIENTS_PER_NODE: usize = 16;
const IDLE: Duration = Duration::from_secs(3);
