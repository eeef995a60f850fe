//! Formats the results of the in-process cluster benchmarks as text.

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use serde::Serialize;

use crate::cluster::{self, moves};
use crate::digits::short;
use crate::embedded::Spread;
use crate::machine::Machine;
use crate::measure::Figure;

/// The output of a run with a cluster: the version, the machine and the figures.
#[derive(Debug, Clone, Serialize)]
pub struct Run<R = cluster::Report> {
    /// The version of NoriKV.
    pub version: &'static str,
    /// The machine that it ran on.
    pub machine: Machine,
    /// How long each timed workload was measured, in seconds.
    pub seconds: f64,
    /// How long it warmed up before that, in seconds.
    pub warm_up_seconds: f64,
    /// The cluster.
    pub cluster: R,
}

impl Run {
    /// Formats the results as human-readable tables.
    #[must_use]
    pub fn text(&self) -> String {
        let mut text = self.head();
        text.push_str(&cluster_text(&self.cluster));
        text
    }
}

impl Run<moves::Report> {
    /// Formats the results as human-readable tables.
    #[must_use]
    pub fn text(&self) -> String {
        let mut text = self.head();
        text.push_str(&moves_text(&self.cluster));
        text
    }
}

impl<R> Run<R> {
    fn head(&self) -> String {
        let machine = &self.machine;
        let mut text = format!(
            "NoriKV {}, {machine}\ndata on {}; background load {:.1}; {} s per measurement after \
             {} s of warm-up\n",
            self.version, machine.file_system, machine.load, self.seconds, self.warm_up_seconds,
        );
        if machine.debug_build {
            text.push_str("DEBUG BUILD: these results are not meaningful; use --release\n");
        }
        text
    }
}

fn cluster_text(report: &cluster::Report) -> String {
    let sizes = &report.sizes;
    let mut text = format!(
        "\nCluster: {} nodes in this process over QUIC, {} groups on every node (led: {}), keys \
         of {} B, half-compressible values of {} B, log segment {} MiB, memtable {} MiB, cache {} \
         MiB; clients over HTTP, spread over the nodes\n\n{}\n\nRandom gets over {} \
         keys:\n\n{}\n\n",
        report.nodes,
        report.groups,
        (report.groups_led.iter())
            .map(u32::to_string)
            .collect::<Vec<_>>()
            .join(", "),
        report.key_bytes,
        report.value_bytes,
        sizes.segment_bytes >> 20,
        sizes.memtable_bytes >> 20,
        sizes.cache_bytes >> 20,
        table("clients", &report.puts),
        report.keys,
        table("clients", &report.gets),
    );
    for figure in report.puts.iter().chain(&report.gets) {
        text.push_str(&format!(
            "CPU µs per {} with {} clients, by thread: {}\n",
            figure.name,
            figure.clients,
            roles(figure)
        ));
    }
    text
}

fn moves_text(report: &moves::Report) -> String {
    let stored = report.stored_bytes >> 20;
    let mut text = format!(
        "\nCluster: 4 nodes in this process, {stored} MiB in three replicas; {} replicas moved in \
         {:.1} s\n\nWithout replica moves:\n\n{}\n\nDuring replica moves:\n\n{}\n\n",
        report.moved,
        report.moving_seconds,
        table("clients", &report.rest),
        table("clients", &report.moving),
    );
    for name in ["put", "get, linearizable"] {
        let p99 = |figures: &[Figure]| {
            let figures = figures.iter().filter(|figure| figure.name == name);
            Spread::of(figures.map(|figure| figure.percentiles.p99_us))
        };
        if let (Some(rest), Some(moving)) = (p99(&report.rest), p99(&report.moving)) {
            let factor = moving.median / rest.median;
            text.push_str(&format!(
                "{name} p99 relative to no moves, median over rounds: {factor:.1} times\n"
            ));
        }
    }
    text
}

/// Processor time by thread name, the busiest first.
fn roles(figure: &Figure) -> String {
    let mut roles: Vec<_> = figure.cpu_us_by_thread.iter().collect();
    roles.sort_by(|a, b| b.1.total_cmp(a.1));
    let roles = roles.iter().filter(|(_, micros)| **micros >= 0.05);
    let roles = roles.map(|(role, micros)| format!("{role} {}", short(**micros)));
    roles.collect::<Vec<_>>().join(", ")
}

/// A table with a line for each figure; `clients` is the heading of the column of clients or
/// threads.
fn table(clients: &str, figures: &[Figure]) -> String {
    let has_written = figures.iter().any(|figure| figure.written_bytes.is_some());
    let mut table = Table::new();
    table.load_style(NOTHING);
    let mut header = vec![
        "workload",
        clients,
        "ops/s",
        "p50 µs",
        "p99 µs",
        "p99.9 µs",
        "max µs",
        "CPU µs/op",
        "failed",
    ];
    if has_written {
        header.push("written B/op");
    }
    table.set_header(header);
    for figure in figures {
        let percentiles = &figure.percentiles;
        let mut row = vec![
            figure.name.clone(),
            figure.clients.to_string(),
            short(figure.per_second),
            short(percentiles.p50_us),
            short(percentiles.p99_us),
            short(percentiles.p999_us),
            short(percentiles.max_us),
            short(figure.cpu_us),
            figure.failed.to_string(),
        ];
        if has_written {
            row.push(figure.written_bytes.map_or_else(String::new, short));
        }
        table.add_row(row);
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table.to_string()
}
