//! `norikv sim`: runs by seed and by file, reported in order, recorded and replayed.

use std::fs;
use std::path::{Path, PathBuf};

use crate::{norikv, output_text};

/// Runs `norikv sim` with `args`; returns its exit code and its output.
fn sim(args: &[&str]) -> (Option<i32>, String) {
    let output = norikv().arg("sim").args(args).output().unwrap();
    (output.status.code(), output_text(&output))
}

/// The lines about runs, without those about speed.
fn runs(text: &str) -> Vec<String> {
    let runs = text.lines().filter(|line| line.ends_with(" steps"));
    runs.map(str::to_owned).collect()
}

fn file(directory: &tempfile::TempDir, name: &str, text: &str) -> PathBuf {
    let path = directory.path().join(name);
    fs::write(&path, text).unwrap();
    path
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

#[test]
#[ignore = "simulates a dozen clusters; `cargo xtask test --all` runs it"]
fn seeds_are_reported_in_order_and_identically_for_any_job_count() {
    let (code, alone) = sim(&["--seeds", "3..6", "--jobs", "1"]);
    assert_eq!(code, Some(0), "{alone}");
    assert_eq!(runs(&alone).len(), 4, "{alone}");
    let (_, together) = sim(&["--seeds", "3..6", "--jobs", "4"]);
    assert_eq!(runs(&together), runs(&alone));
    for (seed, run) in (3..).zip(runs(&alone)) {
        let report = norikv_sim::run_seed(seed);
        let expected = format!("{seed} {:016x} {} steps", report.hash, report.steps);
        assert_eq!(run, expected);
    }
    assert!(alone.contains("4 runs, 0 broken") && alone.contains("seeds/s"));
    assert!(alone.contains("times real time") && alone.contains("events/s"));
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn summary_lists_the_injected_faults() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("summary.md");
    let (code, output_text) = sim(&["--seeds", "1..4", "--summary", text(&path)]);
    assert_eq!(code, Some(0), "{output_text}");
    let summary = fs::read_to_string(path).unwrap();
    assert!(summary.starts_with("4 runs, 0 broken"), "{summary}");
    assert!(summary.contains("| crash at write |"), "{summary}");
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn trace_replays_and_a_damaged_one_is_rejected() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.trace");
    let (code, output_text) = sim(&["--seed", "7", "--trace", text(&path)]);
    assert_eq!(code, Some(0), "{output_text}");
    let report = norikv_sim::run_seed(7);
    let (code, output_text) = sim(&["--replay", text(&path)]);
    assert_eq!(code, Some(0), "{output_text}");
    assert!(
        output_text.contains(&format!("{:016x}", report.hash)),
        "{output_text}"
    );
    assert!(
        output_text.contains("the replay matches the trace"),
        "{output_text}"
    );

    let mut bytes = fs::read(&path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&path, bytes).unwrap();
    let (code, output_text) = sim(&["--replay", text(&path)]);
    assert_eq!(code, Some(1), "{output_text}");
    assert!(output_text.contains("corrupt at"), "{output_text}");
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn web_demo_steps_can_be_recorded_and_replayed() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("page.trace");
    let args = ["--seed", "42", "--steps", "500", "--trace", text(&path)];
    let (code, output_text) = sim(&args);
    assert_eq!(code, Some(0), "{output_text}");
    let (code, output_text) = sim(&["--replay", text(&path), "--output", "json"]);
    assert_eq!(code, Some(0), "{output_text}");
    let replay: serde_json::Value = serde_json::from_str(&output_text).unwrap();
    assert_eq!(
        (replay["same"].as_bool(), replay["steps"].as_u64()),
        (Some(true), Some(500))
    );
}

const SCENARIO: &str = "norikv_scenario = 1
[cluster]
seed = 5
plan = [
    { at_ms = 1500, do = \"put\", client = 0, key = 3 },
    { at_ms = 1600, do = \"kill\", node = 2, for_ms = 300 },
]
[cluster.clients]
count = 1
judged = true
";

#[test]
fn a_scenario_runs_with_its_own_seed_or_with_others() {
    let directory = tempfile::tempdir().unwrap();
    let path = file(&directory, "scenario.toml", SCENARIO);
    let (code, own) = sim(&["--scenario", text(&path)]);
    assert_eq!(code, Some(0), "{own}");
    assert!(runs(&own)[0].starts_with("5 "), "{own}");
    let (_, others) = sim(&["--scenario", text(&path), "--seeds", "5..6"]);
    assert_eq!(runs(&others)[0], runs(&own)[0]);
    assert_eq!(runs(&others).len(), 2);
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn invalid_scenario_is_rejected_with_line_and_field() {
    let directory = tempfile::tempdir().unwrap();
    for (wrong, right, named) in [
        ("seeed = 5", "seed = 5", ["line 3", "seeed"]),
        ("count = \"many\"", "count = 1", ["line 9", "count"]),
        ("node = 2, how = 9", "node = 2", ["entry 2", "\"how\""]),
        ("client = 4", "client = 0", ["client 4", "of 1"]),
        (
            "= 2\n[cluster]",
            "= 1\n[cluster]",
            ["scenario format 2", "format 1"],
        ),
    ] {
        let path = file(&directory, "wrong.toml", &SCENARIO.replace(right, wrong));
        let (code, output_text) = sim(&["--scenario", text(&path)]);
        assert_eq!(code, Some(1), "{output_text}");
        assert!(output_text.contains("wrong.toml"), "{output_text}");
        for name in named {
            assert!(
                output_text.contains(name),
                "{name} is not named: {output_text}"
            );
        }
    }
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn storage_and_gossip_simulations_run_from_seed_or_file() {
    let (code, output_text) = sim(&["--world", "storage", "--seeds", "1..3"]);
    assert_eq!(code, Some(0), "{output_text}");
    assert_eq!(runs(&output_text).len(), 3, "{output_text}");
    let (code, output_text) = sim(&["--world", "storage", "--seed", "1", "--minimise"]);
    assert_eq!(code, Some(1), "{output_text}");
    assert!(
        output_text.contains("only cluster simulations"),
        "{output_text}"
    );
    let directory = tempfile::tempdir().unwrap();
    let scenario = "norikv_scenario = 1\n[gossip]\nseed = 12\nmembers = 5\n";
    let path = file(&directory, "gossip.toml", scenario);
    let (code, output_text) = sim(&["--scenario", text(&path)]);
    assert_eq!(code, Some(0), "{output_text}");
    assert!(runs(&output_text)[0].starts_with("12 "), "{output_text}");
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn unknown_invariant_is_rejected_with_the_valid_names() {
    let (code, output_text) = sim(&["--until", "two-kings"]);
    assert_eq!(code, Some(2), "{output_text}");
    for name in norikv_sim::Violation::NAMES {
        assert!(
            output_text.contains(name),
            "{name} is missing: {output_text}"
        );
    }
}

#[test]
#[ignore = "starts processes; `cargo xtask test` runs it"]
fn search_without_a_violation_stops_after_the_last_seed() {
    let args = ["--until", "two-leaders", "--seeds", "1..3", "--minimise"];
    let (code, output_text) = sim(&args);
    assert_eq!(code, Some(0), "{output_text}");
    assert_eq!(runs(&output_text).len(), 3, "{output_text}");
    assert!(output_text.contains("nothing to minimise"), "{output_text}");
}
