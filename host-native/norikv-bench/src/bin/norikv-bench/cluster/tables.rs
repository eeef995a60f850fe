//! Formats the report as Markdown.

use norikv_bench::cluster::{KEY_BYTES, VALUE_BYTES};
use norikv_bench::embedded::Spread;
use norikv_bench::short;

use super::args::Workload;
use super::idle::{self, Idle};
use super::load::Cell;
use super::ratios::ratios;
use super::report::{Build, Report, Row};
use super::systems::Asked;
use super::usage::{ByThread, total};

/// Formats all non-empty tables. `with_threads` adds a breakdown by thread.
pub(super) fn markdown(report: &Report, with_threads: bool) -> String {
    let mut parts = vec![head(report)];
    for workload in [
        Workload::Put,
        Workload::Get,
        Workload::Scan,
        Workload::ScanPerGroup,
        Workload::Prefix,
        Workload::Backup,
        Workload::Transfer,
        Workload::Transfer10,
        Workload::Transfer2,
    ] {
        let operation = workload.operation();
        let mut add = |title: String, cell: fn(&Row) -> Option<String>| {
            parts.push(by_system(report, workload, &title, cell));
        };
        add(format!("{operation}s/s (slowest–fastest round)"), rate);
        add(format!("{operation}: p50 / p99 ms"), latency);
        let title = format!("{operation}: CPU µs, all nodes (load generator)");
        add(title, processor_time);
        if report.at == Asked::Any {
            let title = format!("{operation}: CPU µs per node thread (saturation rate)");
            add(title, node_thread);
        }
        add(
            format!("{operation}: context switches (voluntary)"),
            switches,
        );
        add(format!("{operation}: syncs, all nodes"), syncs);
        add(
            format!("{operation}s by the slowest client (mean per client)"),
            fewest,
        );
        if report
            .rows
            .iter()
            .any(|row| row.workload == Workload::Backup)
            && matches!(workload, Workload::Put | Workload::Backup)
        {
            add(format!("{operation}: p99.9 / max ms"), tail);
        }
        add(format!("{operation}: backups in all rounds"), backups);
    }
    parts.extend([ratio_table(report), failover(report), idle(report)]);
    if with_threads {
        parts.push(threads(report));
    }
    let notes = report.notes.iter().chain(&report.failures);
    parts.push(notes.map(|note| format!("- {note}\n")).collect());
    parts.retain(|part| !part.is_empty());
    parts.join("\n")
}

fn head(report: &Report) -> String {
    let machine = &report.machine;
    let mut versions = vec![format!("NoriKV {}", report.version)];
    if !report.groups_led.is_empty() {
        let groups: u32 = report.groups_led.iter().sum();
        versions[0].push_str(&format!(" with {groups} groups"));
    }
    versions.extend_from_slice(&report.peers);
    let asked = match report.at {
        Asked::Any => "any node",
        Asked::Leader => "the leader",
    };
    let mut text = format!(
        "{}. {machine}, {}, load {:.1} before the run.\nThree processes per system and the load \
         generator share the machine. Requests to NoriKV and etcd go to {asked}.\nKeys of \
         {KEY_BYTES} B, values of {VALUE_BYTES} B. Reads are linearizable, over {} keys.\nRounds: \
         {}. The tables show medians. Each measurement takes {} s after {} s of warm-up.\n",
        versions.join(", "),
        machine.file_system,
        machine.load,
        short(report.keys as f64),
        report.rounds,
        report.seconds,
        report.warm_up_seconds,
    );
    if machine.debug_build {
        text.push_str(
            "The harness has debug assertions, which slow the load generator; use --release.\n",
        );
    }
    text
}

fn rate(row: &Row) -> Option<String> {
    row.spread(Cell::per_second).map(with_extremes)
}

fn latency(row: &Row) -> Option<String> {
    let p50 = median(row, |cell| cell.percentiles.p50_us / 1e3)?;
    let p99 = median(row, |cell| cell.percentiles.p99_us / 1e3)?;
    Some(format!("{p50} / {p99}"))
}

fn processor_time(row: &Row) -> Option<String> {
    let nodes = median(row, |cell| cell.used().cpu_us)?;
    let generator = median(row, |cell| cell.generator_cpu_us)?;
    Some(format!("{nodes} ({generator})"))
}

/// The nodes share the load equally, so each has a third of the time of these threads.
fn node_thread(row: &Row) -> Option<String> {
    let threads = row
        .rounds
        .iter()
        .filter_map(|cell| cell.by_thread.get(NODE_THREAD));
    let us = Spread::of(threads.map(|used| used.cpu_us / 3.0))?.median;
    Some(format!("{} ({})", short(us), short(1e6 / us)))
}

fn switches(row: &Row) -> Option<String> {
    let all = median(row, |cell| cell.used().switches())?;
    let voluntary = median(row, |cell| cell.used().voluntary)?;
    Some(format!("{all} ({voluntary})"))
}

fn syncs(row: &Row) -> Option<String> {
    let syncs = Spread::of(row.rounds.iter().filter_map(|cell| cell.syncs))?;
    Some(format!("{:.3}", syncs.median))
}

/// The round in which a client completed the fewest transfers. A median would hide starvation.
fn fewest(row: &Row) -> Option<String> {
    let cell = row
        .rounds
        .iter()
        .min_by_key(|cell| cell.fewest_of_a_client)?;
    let mean = cell.operations as f64 / f64::from(row.clients);
    Some(format!("{} ({})", cell.fewest_of_a_client?, short(mean)))
}

/// A pause delays one call of each client, which may be too few for the p99.
fn tail(row: &Row) -> Option<String> {
    let p999 = median(row, |cell| cell.percentiles.p999_us / 1e3)?;
    let longest = row.spread(|cell| cell.percentiles.max_us / 1e3)?.max;
    Some(format!("{p999} / {}", short(longest)))
}

fn backups(row: &Row) -> Option<String> {
    let count: Option<u64> = row.rounds.iter().map(|cell| cell.backups).sum();
    count.map(|count| count.to_string())
}

fn median(row: &Row, of: fn(&Cell) -> f64) -> Option<String> {
    row.spread(of).map(|spread| short(spread.median))
}

/// A line for each system, and a column for each number of clients.
fn by_system(
    report: &Report,
    workload: Workload,
    title: &str,
    cell: fn(&Row) -> Option<String>,
) -> String {
    let lines = report.systems.iter().map(|system| {
        let cell = |clients: &u16| cell(report.row(system, workload, *clients)?);
        (system.clone(), report.clients.iter().map(cell).collect())
    });
    table(title, &client_columns(report), lines)
}

fn ratio_table(report: &Report) -> String {
    let lines = ratios(report).into_iter().map(|ratio| {
        let cell = |clients: &u16| {
            let at = ratio.values.iter().find(|at| at.clients == *clients)?;
            Some(short(at.value))
        };
        let cells = report.clients.iter().map(cell).collect();
        (ratio.name, cells)
    });
    table("ratio", &client_columns(report), lines)
}

fn failover(report: &Report) -> String {
    let killed = report.builds.iter();
    let lines = killed
        .filter(|build| !build.kills_ms.is_empty())
        .map(|build| {
            let cells = vec![
                Some(build.kills_ms.len().to_string()),
                Some(build.kills_ms.concat().len().to_string()),
                build.pause_ms(50).map(short),
                build.pause_ms(99).map(short),
                build.pause_ms(100).map(short),
            ];
            (build.name.clone(), cells)
        });
    let title = "ms until a group accepts writes after `kill -9` of its leader";
    table(title, &["kills", "groups", "p50", "p99", "max"], lines)
}

fn idle(report: &Report) -> String {
    let figures: [fn(&Idle) -> f64; 3] = [
        |idle| total(&idle.by_thread).cpu_us / 1e4,
        |idle| total(&idle.by_thread).switches(),
        |idle| idle.resident_bytes as f64 / f64::from(1 << 20),
    ];
    let lines = report.builds.iter().map(|Build { name, idle, .. }| {
        let cells = figures.map(|of| Spread::of(idle.iter().map(of)).map(with_extremes));
        (name.clone(), cells.to_vec())
    });
    let groups = short(f64::from(idle::GROUPS));
    let title = format!("{groups} idle groups, all three nodes (lowest–highest round)");
    let columns = ["% of a core", "context switches/s", "resident MiB"];
    table(&title, &columns, lines)
}

/// Per-thread usage in the round with the median rate, and in the last round of the idle cluster.
fn threads(report: &Report) -> String {
    let loaded = report.rows.iter().filter_map(|row| {
        let name = format!("{}, {:?} at {}", row.system, row.workload, row.clients);
        Some((name.to_lowercase(), &row.median_round()?.by_thread))
    });
    let idle = report.builds.iter().filter_map(|build| {
        let name = format!("{}, per idle second", build.name);
        Some((name, &build.idle.last()?.by_thread))
    });
    let lines = loaded.chain(idle);
    let lines = lines.map(|(name, threads)| (name, vec![Some(busiest_first(threads))]));
    let column = "CPU µs / voluntary / involuntary switches";
    table("by thread", &[column], lines)
}

fn busiest_first(threads: &ByThread) -> String {
    let mut threads: Vec<_> = threads.iter().collect();
    threads.retain(|(_, used)| used.cpu_us >= 0.05);
    threads.sort_by(|a, b| b.1.cpu_us.total_cmp(&a.1.cpu_us));
    let threads = threads.iter().map(|(name, used)| {
        let figures = [used.cpu_us, used.voluntary, used.involuntary];
        format!("{name} {}", figures.map(short).join(" / "))
    });
    threads.collect::<Vec<_>>().join(" · ")
}

fn client_columns(report: &Report) -> Vec<String> {
    let column = |clients: &u16| match clients {
        1 => "1 client".to_owned(),
        _ => format!("{clients} clients"),
    };
    report.clients.iter().map(column).collect()
}

fn with_extremes(Spread { median, min, max }: Spread) -> String {
    if min < max {
        format!("{} ({}–{})", short(median), short(min), short(max))
    } else {
        short(median)
    }
}

/// Formats the lines that have a result as a table. Returns an empty string if there are none.
fn table(
    title: &str,
    columns: &[impl AsRef<str>],
    lines: impl Iterator<Item = (String, Vec<Option<String>>)>,
) -> String {
    let mut body = String::new();
    for (name, cells) in lines.filter(|(_, cells)| cells.iter().any(Option::is_some)) {
        let cells: Vec<String> = cells.into_iter().map(Option::unwrap_or_default).collect();
        body.push_str(&format!("| {name} | {} |\n", cells.join(" | ")));
    }
    if body.is_empty() {
        return body;
    }
    let columns: Vec<&str> = columns.iter().map(AsRef::as_ref).collect();
    let rule = "--:|".repeat(columns.len());
    format!("| {title} | {} |\n|---|{rule}\n{body}", columns.join(" | "))
}

/// The thread that runs a node's Rafts.
const NODE_THREAD: &str = "norikv-node";
