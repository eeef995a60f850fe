//! Turns two scrapes of a real node into a rule test of promtool.

use std::fs;
use std::process::Command;
use std::time::UNIX_EPOCH;

use serde_json::json;

use super::nodes::Scrape;
use super::{doc, succeed};

/// The minute of the first scrape that shows the fault.
const FAULT: u32 = 70;

/// How the series go on after the fault.
#[derive(Clone, Copy)]
pub(super) enum Then {
    /// They keep their values.
    Stays,
    /// The counters rise as much again in each minute.
    Repeats,
    /// The node is gone.
    Ends,
}

/// Asserts that `alert` is silent for an hour of `before`, and fires within 70 minutes of `after`.
pub(super) fn assert_fires(alert: &str, before: &Scrape, after: &Scrape, then: Then) {
    let rules = doc("deploy/alerts.yml");
    let now = UNIX_EPOCH.elapsed().unwrap().as_secs_f64().floor();
    let series = after.iter().filter_map(|(series, after)| {
        let (name, labels) = series.split_once('{').unwrap_or((series, "}"));
        let suffixes = ["_total", "_bucket", "_sum", "_count"];
        let is_counter = suffixes.iter().any(|suffix| name.ends_with(suffix));
        // Some counters appear with their first event.
        let before = before.get(series).or_else(|| is_counter.then_some(&0.0));
        let before = before.filter(|_| rules.contains(name))?;
        // The clock of promtool begins at 0.
        let epoch = if name.contains("_timestamp_") {
            now
        } else {
            0.0
        };
        let (before, after) = (before - epoch, after - epoch);
        let rest = match then {
            Then::Repeats if is_counter => format!("{after}+{}x{FAULT}", after - before),
            Then::Repeats | Then::Stays => format!("{after}+0x{FAULT}"),
            Then::Ends => format!("{after} stale"),
        };
        Some(json!({
            "series": format!("{name}{{job=\"norikv\",instance=\"db\",{labels}"),
            "values": format!("{before}+0x{} {rest}", FAULT - 1),
        }))
    });
    let firing = format!("ALERTS{{alertname=\"{alert}\",alertstate=\"firing\"}}");
    // Alertmanager may never send an alert that lasts only a moment.
    let lasted = format!("group(count_over_time({firing}[3h]) >= 5)");
    let test = json!({
        "rule_files": ["alerts.yml"],
        "tests": [{
            "interval": "1m",
            "input_series": Vec::from_iter(series),
            "promql_expr_test": [
                {"expr": firing, "eval_time": format!("{}m", FAULT - 1), "exp_samples": []},
                {"expr": lasted, "eval_time": format!("{}m", FAULT * 2), "exp_samples": [{"labels": "{}", "value": 1}]},
            ],
        }],
    });
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("alerts.yml"), rules).unwrap();
    fs::write(folder.path().join("test.yml"), test.to_string()).unwrap();
    succeed(
        Command::new("promtool")
            .args(["test", "rules", "test.yml"])
            .current_dir(&folder),
    );
}
