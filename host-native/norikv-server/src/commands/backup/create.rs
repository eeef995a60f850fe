//! `backup create`: one backup, or one at every interval.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use tokio::time::Instant;

use super::bar::Bar;
use super::{metrics, report};
use crate::backup::{Created, Manifest, Series};
use crate::output::{self, Output};

/// Only a failure of the first backup ends the command, since its cause may be a typing error.
pub(super) async fn run(
    mut series: Series<'_>,
    full: bool,
    every: Option<Duration>,
    metrics_file: Option<&Path>,
    output: Output,
) -> Result<()> {
    let write_metrics = |last: &Manifest, failures| {
        metrics_file.map_or(Ok(()), |path| metrics::write(path, last, failures))
    };
    if every.is_some() {
        // A report that nobody reads must not delay the next backup.
        output::queue_stdout()?;
    }
    let mut began = Instant::now();
    let first = series.back_up(full, &Bar::new()?).await?;
    announce(&series, &first, true, output)?;
    write_metrics(&first.manifest, 0)?;
    let Some(every) = every else {
        return Ok(());
    };
    let (mut last, mut failures) = (first.manifest, 0);
    loop {
        let pause = if failures == 0 {
            every
        } else {
            every.min(RETRY_AFTER)
        };
        began = Instant::now().max(began + pause);
        series.wait(began).await;
        let made = series.back_up(false, &Bar::new()?).await;
        match made {
            Ok(created) => {
                if failures > 0 {
                    let failures = output::counted(failures, "failure");
                    output::note(format!("backups resumed after {failures}"));
                }
                announce(&series, &created, last.has_tokens(), output)?;
                (last, failures) = (created.manifest, 0);
            }
            Err(why) => {
                failures += 1;
                output::note(format!(
                    "no backup since backup {}, retrying: {}",
                    last.number,
                    output::sentence(&why)
                ));
            }
        }
        if let Err(why) = write_metrics(&last, failures) {
            output::note(output::sentence(&why));
        }
    }
}

/// A lasting problem is repeated once for each chain.
fn announce(
    series: &Series<'_>,
    created: &Created,
    had_tokens: bool,
    output: Output,
) -> Result<()> {
    let is_full = created.manifest.since.is_none();
    if is_full {
        report::unusable(series.catalog());
    }
    if let Some(why) = created.full_because {
        output::note(format!("{why}, so this is a full backup"));
    }
    if let Some(why) = &created.no_tokens_because
        && (had_tokens || is_full)
    {
        output::note(format!("this backup has no tokens: {why}"));
    }
    if created.manifest.without_namespaces && (had_tokens || is_full) {
        output::note("this backup has no namespaces: only an admin token can read them");
    }
    for name in &created.manifest.omitted_namespaces {
        output::warn(format!(
            "this backup lacks the namespace {name}, which is being imported or has just been dropped; if its import was interrupted, run that again"
        ));
    }
    report::created(&created.manifest, output)
}

/// The longest time from the start of a failed backup to the next attempt.
const RETRY_AFTER: Duration = Duration::from_secs(600);
