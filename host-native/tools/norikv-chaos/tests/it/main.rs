//! A short run of the harness itself against real processes.
//!
//! `NORIKV_BIN` names the `norikv` binary; unset, it is built in the profile of this test.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on should stop")]

use std::path::Path;
use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::Value;

use norikv_harness::binary;

/// Lets one test at a time run a cluster. An unoptimised cluster under load needs a core, and its
/// calls time out if it shares that core with another cluster.
fn lock_cluster() -> MutexGuard<'static, ()> {
    static RUNNING: Mutex<()> = Mutex::new(());
    RUNNING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs a plan against `binary` and returns its report. The scratch directory of a failed run stays.
fn run_plan(plan: &mut Command, binary: &Path) -> Value {
    let _guard = lock_cluster();
    let scratch = tempfile::tempdir().unwrap();
    plan.arg("--binary").arg(binary);
    let output = plan.arg("--dir").arg(scratch.path()).output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    let report: Value =
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{stderr}"));
    if !output.status.success() {
        // The scratch directory has the files to inspect after a failure.
        let kept = scratch.keep();
        panic!("{}\n{report:#}\n{stderr}", kept.display());
    }
    assert_eq!(std::fs::read_dir(scratch.path()).unwrap().count(), 0);
    report
}

fn assert_every_call_was_answered(report: &Value) {
    for kind in ["put", "delete", "get", "scan"] {
        let own = &report["operations"][kind];
        assert!(own["answered"].as_u64().unwrap() > 5, "{report:#}");
        assert_eq!(own["refused"], 0, "{report:#}");
    }
    assert_eq!(
        report["judged_at_last"]["yes"], report["epochs"],
        "{report:#}"
    );
}

#[test]
fn a_short_run_with_every_fault_has_no_violation() {
    let _guard = lock_cluster();
    let scratch = tempfile::tempdir().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_norikv-chaos"))
        .args(["--short", "--seed", "1", "--minutes", "0.4", "--json"])
        .arg("--binary")
        .arg(binary())
        .arg("--dir")
        .arg(scratch.path())
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    let report: Value =
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{stderr}"));
    if report["violations"] != Value::Array(Vec::new()) {
        // The scratch directory has the files to inspect after a failure.
        let kept = scratch.keep();
        panic!("{}\n{report:#}\n{stderr}", kept.display());
    }
    assert!(output.status.success(), "{stderr}");
    let count = |part: &str, field: &str| report[part][field].as_u64().unwrap();
    for kind in norikv_chaos::Kind::ALL {
        let name = serde_json::to_value(kind).unwrap();
        let tally = &report["faults"][name.as_str().unwrap()];
        let fired = tally["fired"].as_u64().unwrap_or(0);
        let skipped = tally["passed_over"].as_u64().unwrap_or(0);
        if kind == norikv_chaos::Kind::FillDisk && report["disks"]["Err"].is_string() {
            assert_eq!(fired, 0);
        } else {
            assert!(fired + skipped > 0, "{kind:?}: {report:#}");
        }
    }
    let acknowledged = report["operations"]["put"]["answered"].as_u64().unwrap();
    assert!(acknowledged > 20, "{acknowledged} puts were acknowledged");
    assert!(count("judged", "yes") > 0, "{report:#}");
    assert_eq!(
        report["judged_at_last"]["yes"], report["epochs"],
        "{report:#}"
    );
    assert!(count("packets", "dropped") > 0 && count("packets", "held") > 0);
    assert!(count("rest", "records") > 0 && count("rest", "read") > 0);
    assert_eq!(std::fs::read_dir(scratch.path()).unwrap().count(), 0);
}

#[test]
fn the_plan_of_a_seed_is_printed_and_always_the_same() {
    let plan = || {
        let output = Command::new(env!("CARGO_BIN_EXE_norikv-chaos"))
            .args([
                "--binary",
                "norikv",
                "--seed",
                "9",
                "--minutes",
                "5",
                "--plan",
            ])
            .output()
            .unwrap();
        assert!(output.status.success());
        String::from_utf8(output.stdout).unwrap()
    };
    let printed = plan();
    assert!(printed.lines().count() > 50, "{printed}");
    assert!(printed.contains("SIGKILL the leader of group"), "{printed}");
    assert_eq!(printed, plan());
}

#[test]
fn writes_to_every_group_that_a_killed_node_led_resume() {
    let _guard = lock_cluster();
    let scratch = tempfile::tempdir().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_norikv-chaos"))
        .args(["failover", "--kills", "4", "--json"])
        .arg("--binary")
        .arg(binary())
        .arg("--dir")
        .arg(scratch.path())
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{stderr}");
    let report: Value =
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{stderr}"));
    let kills = report["kills"].as_array().unwrap();
    assert_eq!(kills.len(), 4);
    for kill in kills {
        let groups = kill["groups"].as_array().unwrap();
        assert!(
            !groups.is_empty(),
            "a node that leads nothing is not killed"
        );
        for group in groups {
            // No node votes while the dead leader's lease may hold. The upper bound allows for a
            // machine that is busy with other tests.
            let ms = group[1].as_u64().unwrap();
            assert!((100..5_000).contains(&ms), "{report}");
        }
    }
    assert_eq!(std::fs::read_dir(scratch.path()).unwrap().count(), 0);
}

/// Upgrades a build to itself, which tests the plan without an older release.
#[test]
fn an_upgrade_under_load_restarts_every_node_and_no_call_fails() {
    let mut plan = Command::new(env!("CARGO_BIN_EXE_norikv-chaos"));
    plan.args(["upgrade", "--minutes", "0.3", "--json", "--from"]);
    let report = run_plan(plan.arg(binary()), binary());
    let restarts = report["restarts"].as_array().unwrap();
    let upgraded = restarts.iter().filter(|own| own["upgraded"] == true);
    assert_eq!(upgraded.count(), 3, "{report:#}");
    assert!(restarts.len() >= 6, "{report:#}");
    assert_every_call_was_answered(&report);
    let checks = report["checks"].to_string();
    for expected in [
        "transfers across groups committed",
        "both releases restored",
    ] {
        assert!(checks.contains(expected), "{checks}");
    }
}

#[test]
fn under_faults_the_total_holds_and_the_lists_are_strictly_serializable() {
    let mut plan = Command::new(env!("CARGO_BIN_EXE_norikv-chaos"));
    plan.args("transactions --short --minutes 0.25 --clients 8 --json".split(' '));
    let report = run_plan(&mut plan, binary());
    assert_every_backup_was_restored(&report);
    for count in [
        &report["bank"]["reads"],
        &report["bank"]["snapshots"],
        &report["bank"]["script_transfers"],
        &report["bank"]["script_reads"],
        &report["lists"]["across_groups"],
        &report["lists"]["scripts"],
        &report["lists"]["mgets"],
        &report["packets"]["dropped"],
    ] {
        assert!(count.as_u64() > Some(0), "{report:#}");
    }
    assert!(
        report["lists"]["planted_anomalies"][0].is_string(),
        "{report:#}"
    );
    assert!(report["unlocked_ms"].is_u64(), "{report:#}");
}

#[test]
#[ignore = "needs etcdctl"]
fn under_faults_etcd_clients_see_one_history_and_locks_exclude() {
    let mut plan = Command::new(env!("CARGO_BIN_EXE_norikv-chaos"));
    plan.args("etcd --short --minutes 0.3 --clients 4 --json".split(' '));
    let report = run_plan(&mut plan, binary());
    for count in ["completed", "revisions", "resumed_watches", "locks"] {
        assert!(report["etcd"][count].as_u64() > Some(0), "{report:#}");
    }
}

#[test]
fn backups_succeed_over_slow_links() {
    let mut plan = Command::new(env!("CARGO_BIN_EXE_norikv-chaos"));
    plan.args("transactions --delay-ms 5 --minutes 0.05 --clients 4 --json".split(' '));
    let report = run_plan(&mut plan, binary());
    assert_every_backup_was_restored(&report);
    assert!(
        report["packets"]["delayed"].as_u64() > Some(0),
        "{report:#}"
    );
    assert_eq!(report["faults"], serde_json::json!({}));
}

fn assert_every_backup_was_restored(report: &Value) {
    let count = |name: &str| report["bank"][name].as_u64().unwrap();
    let (full, incremental) = (count("full_backups"), count("incremental_backups"));
    assert!(full > 0 && incremental > 0, "{report:#}");
    assert_eq!(count("restored"), full + incremental, "{report:#}");
    assert!(count("restored_states") > 1, "{report:#}");
}

#[test]
fn a_cut_link_a_corrupt_table_and_a_hung_disk_cause_no_violation() {
    let mut plan = Command::new(env!("CARGO_BIN_EXE_norikv-chaos"));
    plan.args(["partial", "--minutes", "0.5", "--json"]);
    let report = run_plan(&mut plan, binary());
    assert_eq!(report["faults"].as_array().unwrap().len(), 3, "{report:#}");
    assert_eq!(
        report["judged_at_last"]["yes"], report["epochs"],
        "{report:#}"
    );
}

#[test]
#[ignore = "`cargo xtask nightly` runs the plan, and for longer"]
fn no_call_fails_while_members_join_get_lost_leave_and_restart() {
    let mut plan = Command::new(env!("CARGO_BIN_EXE_norikv-chaos"));
    plan.args(["cluster", "--minutes", "0.1", "--json"]);
    let report = run_plan(&mut plan, binary());
    let changes = report["changes"].as_array().unwrap();
    for (what, least) in [
        ("joins by invitation", 4),
        ("is killed permanently, then removed", 1),
        ("is drained, removed and stopped", 1),
        // One restart for each of the four that joined, and at least two of the five members:
        // SIGTERM and SIGKILL alternate.
        ("is restarted by SIGTERM", 4 + 2),
        ("is restarted by SIGKILL", 2),
        ("is killed and starts without its data", 5),
    ] {
        let count = changes.iter().filter(|own| own["change"] == what).count();
        assert!(count >= least, "{what}: {report:#}");
    }
    assert_every_call_was_answered(&report);
}

#[test]
fn short_soak_injects_every_fault_and_plots_every_resource() {
    let _guard = lock_cluster();
    let scratch = tempfile::tempdir().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_norikv-chaos"))
        .args("soak --minutes 0.1 --data-mib 8 --json --dir .".split(' '))
        .arg("--binary")
        .arg(std::path::absolute(binary()).unwrap())
        .current_dir(scratch.path())
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    let report: Value =
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{stderr}"));
    // Latency depends on the machine's other work, so only the nightly run is held to its bound.
    let violations = report["violations"].as_array().unwrap();
    let is_latency = |violation: &Value| violation.to_string().contains("slowest request, ms");
    if !violations.iter().all(is_latency) {
        panic!("{}\n{report:#}\n{stderr}", scratch.keep().display());
    }
    assert_eq!(output.status.success(), violations.is_empty(), "{stderr}");
    let steps = report["steps"].to_string();
    for (step, times) in [
        ("was killed", 5),
        ("was rebuilt", 2),
        ("joined and replaced", 1),
        ("repaired a corrupt table", 1),
        ("backup was restored", 1),
        ("every node's replicas matched", 2),
    ] {
        assert!(steps.matches(step).count() >= times, "{step}: {report:#}");
    }
    for kind in [
        "puts",
        "deletes",
        "range delete steps",
        "gets",
        "watch events",
        "watch checks",
        "long scans",
    ] {
        assert!(
            report["counts"][kind].as_u64() > Some(0),
            "{kind}: {report:#}"
        );
    }
    // The latency, and three resources of four nodes.
    let resources = report["resources"].as_array().unwrap();
    assert_eq!(resources.len(), 13, "{report:#}");
    for resource in resources {
        assert!(resource["worst"].as_u64() > Some(0), "{resource}");
        assert!(resource["growth"]["level"].is_null(), "{resource}");
    }
    let svg = std::fs::read_to_string(scratch.path().join("soak.svg")).unwrap();
    for label in [
        "slowest request",
        "memory",
        "open files",
        "disk space",
        "node 4",
    ] {
        assert!(svg.contains(label), "{label}");
    }
}
