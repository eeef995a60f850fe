//! `backup`: backs up a running cluster, and restores a backup into a new cluster.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use indicatif::{ProgressBar, ProgressStyle};
use norikv_client::Client;
use serde::Serialize;
use tokio::time::Instant;

use crate::backup::{self, Created, Manifest, Progress, Pruned, Restored, Series, Store, Verified};
use crate::cli::Backup;
use crate::config::Begin;
use crate::output::{self, Output};

/// A backup as `list` and `create` show it.
#[derive(Serialize)]
struct Line {
    backup: u64,
    /// Milliseconds since 1970.
    made_at_ms: u64,
    cluster: String,
    /// The base of an incremental backup. Absent for a full backup.
    #[serde(skip_serializing_if = "Option::is_none")]
    changes_since: Option<u64>,
    keys: u64,
    bytes: u64,
}

/// Carries out the command. `client` is called only if the command needs the cluster.
pub(super) async fn run(
    client: impl FnOnce() -> Result<Client>,
    command: Backup,
    output: Output,
) -> Result<ExitCode> {
    match command {
        Backup::Create { store, full, every } => {
            let client = client()?;
            let store = Store::open(&store.store, true)?;
            let mut due = Instant::now();
            let mut series = begin(&client, &store, full, output).await?;
            while let Some(every) = every {
                due = Instant::now().max(due + Duration::from_millis(every));
                match series.next(due).await? {
                    Some(manifest) => created(&manifest, output)?,
                    None => series = begin(&client, &store, false, output).await?,
                }
            }
        }
        Backup::List { store } => {
            let backups = Store::open(&store.store, false)?.require_backups().await?;
            list(backups.values(), output)?;
        }
        Backup::Verify { store } => {
            let store = Store::open(&store.store, false)?;
            let bar = Bar::new()?;
            let verified = backup::verify(&store, &bar).await;
            bar.0.finish_and_clear();
            return verdict(&verified?, output);
        }
        Backup::Restore { store, backup } => {
            let store = Store::open(&store.store, false)?;
            let bar = Bar::new()?;
            let restored = backup::restore(&client()?, &store, backup, &bar).await;
            bar.0.finish_and_clear();
            finished(&restored?, output)?;
        }
        Backup::Prune { store, keep } => {
            let store = Store::open(&store.store, false)?;
            let keep = usize::try_from(keep)?;
            pruned(&backup::prune(&store, keep).await?, output)?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Returns the log position at which a new cluster's groups must start in order to restore a backup
/// from `store`. Returns `None` if no store is given.
pub(super) async fn begin_after(store: Option<&str>) -> Result<Option<Begin>> {
    let Some(store) = store else {
        return Ok(None);
    };
    let backups = Store::open(store, false)?.require_backups().await?;
    Ok(Some(Manifest::begin_after(backups.values())))
}

/// Creates a backup and reports it.
async fn begin(client: &Client, store: &Store, full: bool, output: Output) -> Result<Series> {
    let bar = Bar::new()?;
    let made = Series::begin(client, store, full, &bar).await;
    bar.0.finish_and_clear();
    let (
        series,
        Created {
            manifest,
            full_because,
        },
    ) = made?;
    if let Some(why) = full_because {
        output::note(format!("{why}: this one has every key"));
    }
    created(&manifest, output)?;
    Ok(series)
}

fn created(manifest: &Manifest, output: Output) -> Result<()> {
    let line = Line::of(manifest);
    match output {
        Output::Json => output::json(&line),
        Output::Table => output::line(format!(
            "backup {}: {}, {}, {}",
            line.backup,
            line.kind(),
            output::counted(line.keys, "key"),
            output::counted(line.bytes, "byte")
        )),
    }
}

fn list<'a>(backups: impl Iterator<Item = &'a Manifest>, output: Output) -> Result<()> {
    let mut table = output::table(["BACKUP", "TIME", "HOLDS", "KEYS", "BYTES"]);
    for line in backups.map(Line::of) {
        match output {
            Output::Json => output::json(&line)?,
            Output::Table => {
                table.add_row([
                    line.backup.to_string(),
                    time(line.made_at_ms),
                    line.kind(),
                    line.keys.to_string(),
                    line.bytes.to_string(),
                ]);
            }
        }
    }
    match output {
        Output::Json => Ok(()),
        Output::Table => output::line(table.to_string()),
    }
}

fn verdict(verified: &Verified, output: Output) -> Result<ExitCode> {
    match output {
        Output::Json => output::json(verified)?,
        Output::Table => {
            for finding in &verified.findings {
                let backups: Vec<String> = finding.backups.iter().map(u64::to_string).collect();
                output::line(format!(
                    "backup {} cannot be restored: {}",
                    backups.join(", "),
                    finding.what
                ))?;
            }
            let Verified {
                backups,
                objects,
                bytes,
                findings,
            } = verified;
            let verdict = match findings.len() {
                0 => "sound".to_owned(),
                count => output::counted(count as u64, "finding"),
            };
            output::line(format!(
                "{verdict}: {}, {}, {bytes} bytes read",
                output::counted(*backups, "backup"),
                output::counted(*objects, "object")
            ))?;
        }
    }
    Ok(if verified.findings.is_empty() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

fn finished(restored: &Restored, output: Output) -> Result<()> {
    let Restored {
        number,
        written,
        found,
    } = restored;
    match output {
        Output::Json => output::json(restored),
        Output::Table => {
            let found = match found {
                0 => String::new(),
                found => format!(", {found} were there already"),
            };
            output::line(format!(
                "backup {number} is restored: {written} keys written{found}"
            ))
        }
    }
}

fn pruned(pruned: &Pruned, output: Output) -> Result<()> {
    match output {
        Output::Json => output::json(pruned),
        Output::Table => output::line(format!(
            "{} backups removed, {} kept, {} bytes freed",
            pruned.removed.len(),
            pruned.kept.len(),
            pruned.bytes
        )),
    }
}

impl Line {
    fn of(manifest: &Manifest) -> Self {
        Self {
            backup: manifest.number,
            made_at_ms: manifest.made_at_ms,
            cluster: manifest.cluster.clone(),
            changes_since: manifest.since,
            keys: manifest.keys(),
            bytes: manifest.bytes(),
        }
    }

    fn kind(&self) -> String {
        match self.changes_since {
            None => "every key".to_owned(),
            Some(since) => format!("changes since {since}"),
        }
    }
}

/// Formats a timestamp as a UTC date and time, to the second.
fn time(ms: u64) -> String {
    let secs = i64::try_from(ms / 1_000).ok();
    let time = secs.and_then(|secs| chrono::DateTime::from_timestamp(secs, 0));
    time.map_or_else(
        || format!("{ms} ms"),
        |time| time.format("%Y-%m-%d %H:%M:%SZ").to_string(),
    )
}

/// A progress bar, which indicatif shows only on a terminal.
struct Bar(ProgressBar);

impl Bar {
    fn new() -> Result<Self> {
        let bar = ProgressBar::new_spinner();
        bar.set_style(ProgressStyle::with_template(
            "{spinner} {pos} keys {per_sec}",
        )?);
        Ok(Self(bar))
    }
}

impl Progress for Bar {
    fn keys(&self, more: u64) {
        self.0.inc(more);
    }

    fn restarted(&self) {
        self.0.set_position(0);
        self.0.suspend(|| {
            output::note("the cluster no longer has the changes made during the scan; the backup starts over");
        });
    }
}
