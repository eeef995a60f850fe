//! `--metrics-file`: the state of a series, for the textfile collector of Prometheus.

use std::path::Path;

use anyhow::{Context, Result};
use norikv_host::atomic_file;

use crate::backup::Manifest;

/// Replaces the file. `last` is the newest backup, and `failures` have followed it.
pub(super) fn write(path: &Path, last: &Manifest, failures: u64) -> Result<()> {
    let seconds = |ms: u64| format!("{}.{:03}", ms / 1_000, ms % 1_000);
    let gauges = [
        (
            "norikv_backup_timestamp_seconds",
            "Time at which the latest backup completed.",
            Some(seconds(last.made_at_ms)),
        ),
        (
            "norikv_backup_interval_seconds",
            "Configured interval between backups.",
            last.every_ms.map(seconds),
        ),
        (
            "norikv_backup_failures",
            "Number of failed attempts since the latest backup.",
            Some(failures.to_string()),
        ),
    ];
    let cluster = &last.cluster;
    let lines = gauges.into_iter().filter_map(|(name, help, value)| {
        let sample = format!("{name}{{cluster=\"{cluster}\"}} {}", value?);
        Some(format!(
            "# HELP {name} {help}\n# TYPE {name} gauge\n{sample}\n"
        ))
    });
    // The collector runs as another user.
    atomic_file::replace_public(path, &String::from_iter(lines))
        .with_context(|| format!("writing the metrics to {}", path.display()))
}
