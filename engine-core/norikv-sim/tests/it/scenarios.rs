//! Tests the scenario files: each can be read, runs without a violation, answers clients, and has
//! every fault that it plans.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use norikv_sim::{FaultKind, Scenario, SimConfig, World, gossip, run};
use norikv_test_support::budget;

/// The names and texts of all scenario files.
fn files() -> Vec<(String, String)> {
    let directory = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("scenarios");
    let mut files: Vec<(String, String)> = fs::read_dir(directory)
        .expect("the folder is there")
        .map(|file| file.expect("it can be listed").path())
        .map(|path| {
            let text = fs::read_to_string(&path).expect("it is text");
            (path.display().to_string(), text)
        })
        .collect();
    files.sort();
    files
}

fn clusters() -> Vec<(String, SimConfig)> {
    let mut clusters = Vec::new();
    for (name, text) in files() {
        let scenario = Scenario::parse(&text).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert!(!scenario.note.is_empty(), "{name} says what it is about");
        if let World::Cluster(config) = scenario.world {
            clusters.push((name, config));
        }
    }
    assert!(clusters.len() >= 8, "{} files of clusters", clusters.len());
    clusters
}

#[test]
fn cluster_scenarios_pass_answer_clients_and_inject_every_planned_fault() {
    for (name, config) in clusters() {
        let faults = config.plan.iter().map(|entry| entry.action.fault());
        let planned: BTreeSet<FaultKind> = faults
            .map(|fault| fault.expect("files hold faults only"))
            .collect();
        let report = run(config);
        println!("{name}\n{report}");
        assert_eq!(report.violation, None, "{name}");
        assert_eq!(report.undecided_key, None, "{name}");
        let fired: BTreeSet<FaultKind> = report
            .coverage
            .faults
            .iter()
            .map(|(kind, _)| kind)
            .collect();
        assert_eq!(fired, planned, "{name}");
        let clients = report.clients;
        assert!(clients.answered > 200, "{name}: {clients:?}");
    }
}

/// Runs a quarter of the members, to be quick; `norikv sim --scenario` runs all thousand.
#[test]
fn gossip_scenario_passes_and_injects_every_planned_fault() {
    let mut runs = 0;
    for (name, text) in files() {
        let scenario = Scenario::parse(&text).expect("it was understood before");
        if let World::Gossip(mut config) = scenario.world {
            assert_eq!(config.members, 1_000, "{name}");
            config.members = 250;
            let report = gossip::run(&config);
            println!("{name}\n{report}");
            assert_eq!(report.violation, None, "{name}");
            let fired = report.counters.faults.total();
            assert_eq!(fired, config.faults.len() as u64, "{name}");
            runs += 1;
        }
    }
    assert_eq!(runs, 1);
}

/// A scenario must pass with any seed, not only with its own.
#[test]
#[ignore = "five seeds for each scenario; `cargo xtask test --all` runs it"]
fn cluster_scenarios_pass_with_other_seeds() {
    for (name, config) in clusters() {
        for seed in budget::sample(100..105) {
            let report = run(SimConfig {
                seed,
                ..config.clone()
            });
            assert_eq!(report.violation, None, "{name} with seed {seed}");
        }
    }
}

#[test]
fn scenario_files_round_trip() {
    for (name, text) in files() {
        let scenario = Scenario::parse(&text).expect("it was understood before");
        let again = Scenario::parse(&scenario.to_text());
        assert_eq!(again.as_ref(), Ok(&scenario), "{name}");
    }
}
