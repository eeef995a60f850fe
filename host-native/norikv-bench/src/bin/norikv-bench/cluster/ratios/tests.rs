use std::path::Path;

use norikv_bench::{Latencies, Machine};

use super::ratios;
use crate::cluster::Asked;
use crate::cluster::args::Workload;
use crate::cluster::load::Cell;
use crate::cluster::report::Report;
use crate::cluster::tables::markdown;
use crate::cluster::usage::{ByThread, Used};

/// A report of puts: a system, a number of clients, and the rates of its rounds.
fn report(rows: &[(&str, u16, &[u64])]) -> Report {
    let mut report = Report {
        version: "0",
        machine: Machine::of(Path::new("/")),
        seconds: 1.0,
        warm_up_seconds: 0.2,
        rounds: 3,
        clients: vec![1, 256],
        keys: 1,
        at: Asked::Any,
        groups_led: Vec::new(),
        peers: Vec::new(),
        systems: rows.iter().map(|row| row.0.to_owned()).collect(),
        rows: Vec::new(),
        builds: Vec::new(),
        notes: Vec::new(),
        failures: Vec::new(),
    };
    report.systems.dedup();
    report.build("norikv");
    let used = Used {
        cpu_us: 10.0,
        voluntary: 30.0,
        involuntary: 6.0,
    };
    for (system, clients, rates) in rows {
        for rate in *rates {
            let cell = Cell {
                operations: rate * 2,
                failed: 0,
                failure: None,
                seconds: 2.0,
                percentiles: Latencies::new().percentiles(),
                by_thread: ByThread::from([("main".to_owned(), used)]),
                generator_cpu_us: 1.0,
                syncs: None,
                fewest_of_a_client: None,
                backups: None,
            };
            report.add((*system).to_owned(), Workload::Put, *clients, cell);
        }
    }
    report
}

fn values(report: &Report, name: &str) -> Option<Vec<(u16, f64)>> {
    let ratio = ratios(report)
        .into_iter()
        .find(|ratio| ratio.name == name)?;
    let values = ratio.values.iter();
    Some(values.map(|at| (at.clients, at.value)).collect())
}

#[test]
fn ratio_divides_medians_at_each_client_count() {
    let report = report(&[
        ("norikv http", 1, &[900, 10, 600]),
        ("norikv http", 256, &[1_000]),
        ("etcd", 1, &[400, 5_000, 300]),
        ("etcd", 256, &[500]),
    ]);
    let expected = vec![(1, 1.5), (256, 2.0)];
    let name = "puts, rate: norikv http ÷ etcd";
    assert_eq!(values(&report, name), Some(expected));
    let text = markdown(&report, false);
    let line = format!("| {name} | 1.50 | 2.00 |");
    assert!(text.contains(&line), "{text}");
    assert!(text.contains("| norikv http | 600 (10.0–900) |"), "{text}");
    assert!(text.contains("| 36.0 (30.0) |"), "{text}");
}

#[test]
fn there_is_no_ratio_without_both_systems() {
    let report = report(&[("norikv http", 1, &[900]), ("etcd", 256, &[500])]);
    assert_eq!(values(&report, "puts, rate: norikv http ÷ etcd"), None);
}

#[test]
fn first_build_is_compared_with_other_builds() {
    let mut report = report(&[("norikv http", 1, &[900]), ("old http", 1, &[300])]);
    report.build("old");
    let found = values(&report, "puts, rate: norikv http ÷ old http");
    assert_eq!(found, Some(vec![(1, 3.0)]));
}

#[test]
fn transfers_are_compared_with_puts_and_show_the_worst_round_of_a_client() {
    let mut report = report(&[("norikv http", 1, &[900])]);
    let put = &mut report.rows[0].rounds[0];
    put.percentiles.p50_us = 500.0;
    let mut transfer = put.clone();
    transfer.percentiles.p50_us = 1_000.0;
    for fewest in [40, 0, 50] {
        transfer.fewest_of_a_client = Some(fewest);
        report.add(
            "norikv http".to_owned(),
            Workload::Transfer,
            1,
            transfer.clone(),
        );
    }
    let found = values(&report, "norikv http, p50: 10,000-account transfer ÷ put");
    assert_eq!(found, Some(vec![(1, 2.0)]));
    let text = markdown(&report, false);
    assert!(text.contains("| norikv http | 0 ("), "{text}");
}

#[test]
fn pause_percentiles_cover_all_kills() {
    let mut report = report(&[]);
    let build = report.build("norikv");
    assert_eq!(build.pause_ms(50), None);
    build.kills_ms = vec![vec![500.0, 300.0], vec![700.0, 400.0]];
    let pauses = [50, 99, 100].map(|percent| build.pause_ms(percent));
    assert_eq!(pauses, [400.0, 700.0, 700.0].map(Some));
}
