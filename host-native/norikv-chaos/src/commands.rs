//! The subcommands, one per file, and their shared functions.
//!
//! **Invariant: no process outlives a run, and the run's folder is kept only if there was a
//! violation.**

pub(crate) mod cluster;
pub(crate) mod common;
pub(crate) mod failover;
pub(crate) mod faults;
pub(crate) mod partial;
pub(crate) mod transactions;
pub(crate) mod upgrade;

use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use indicatif::{ProgressBar, ProgressStyle};
use tempfile::TempDir;
use tokio::signal::unix::{SignalKind, signal};

/// Runs a plan to completion, or until Ctrl-C or SIGTERM. All processes have been killed when this
/// returns. If the run fails, the nodes' standard error is shown.
fn run_until_signal<T>(folder: &Path, plan: impl Future<Output = Result<T>>) -> Result<T> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()?;
    let outcome = runtime.block_on(async {
        let mut interrupt = signal(SignalKind::interrupt())?;
        let mut terminate = signal(SignalKind::terminate())?;
        tokio::select! {
            outcome = plan => outcome,
            _ = interrupt.recv() => bail!("interrupted"),
            _ = terminate.recv() => bail!("interrupted by a signal"),
        }
    });
    runtime.shutdown_timeout(Duration::from_secs(10));
    outcome.inspect_err(|_| show_errors(folder))
}

fn existing_binary(binary: &Path) -> Result<PathBuf> {
    let binary = std::path::absolute(binary)?;
    if !binary.is_file() {
        bail!("there is no binary {}", binary.display());
    }
    Ok(binary)
}

fn fresh_folder(parent: Option<&Path>) -> Result<TempDir> {
    let mut builder = tempfile::Builder::new();
    builder.prefix("norikv-chaos-");
    let folder = match parent {
        None => builder.tempdir(),
        Some(parent) => std::fs::create_dir_all(parent).and_then(|()| builder.tempdir_in(parent)),
    };
    folder.context("creating a directory")
}

fn progress_bar(length: u64, template: &str) -> Result<ProgressBar> {
    let bar = ProgressBar::new(length);
    bar.set_style(ProgressStyle::with_template(template)?);
    Ok(bar)
}

/// Prints the nodes' standard error after a failed run.
fn show_errors(folder: &Path) {
    for node in 1..=9 {
        let path = folder.join(format!("node-{node}/log/stderr.log"));
        if let Ok(text) = std::fs::read_to_string(&path)
            && !text.is_empty()
        {
            let _gone = writeln!(std::io::stderr(), "node {node}: {text}");
        }
    }
}
