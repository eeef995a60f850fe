//! Counts the sync calls of running processes with `perf`.
//!
//! Tracing slows every system call of the machine, so syncs are never counted while a rate is
//! measured.

use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::{Child, Command};

use super::processes::comma_separated;

/// A `perf stat` that is attached to some processes.
#[derive(Debug)]
pub(super) struct SyncCounter(Child);

impl SyncCounter {
    /// Whether `perf` is installed and may trace system calls.
    pub(super) async fn works() -> bool {
        let count = async {
            let mut counter = Self::start(&[std::process::id()]).await?;
            counter.stop().await?;
            counter.count().await
        };
        count.await.is_ok()
    }

    /// Attaches `perf` to `processes` and returns once counting has started.
    pub(super) async fn start(processes: &[u32]) -> Result<Self> {
        let mut command = Command::new("perf");
        command.args([
            "stat",
            "-x",
            ",",
            "-e",
            SYNC_CALLS,
            "-p",
            &comma_separated(processes),
        ]);
        // `perf` starts disabled. It reads commands from stdin and acknowledges them on stdout.
        command.args(["--delay", "-1", "--control", "fd:0,1"]);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        command.stderr(Stdio::piped()).kill_on_drop(true);
        let mut counter = Self(command.spawn().context("starting perf")?);
        counter.control(b"enable\n").await?;
        Ok(counter)
    }

    /// Stops counting and waits for the acknowledgement.
    pub(super) async fn stop(&mut self) -> Result<()> {
        self.control(b"disable\n").await
    }

    /// Terminates `perf` and returns its count.
    pub(super) async fn count(mut self) -> Result<u64> {
        let id = self
            .0
            .id()
            .and_then(|id| Pid::from_raw(id.try_into().ok()?));
        kill_process(id.context("perf has exited")?, Signal::INT)?;
        // perf misses a signal that arrives just before it waits. Closing its stdin wakes it.
        drop(self.0.stdin.take());
        let output = self.0.wait_with_output().await?;
        let text = String::from_utf8_lossy(&output.stderr);
        sum(&text).with_context(|| format!("perf returned no counts: {text}"))
    }

    async fn control(&mut self, control: &[u8]) -> Result<()> {
        let pipes = self.0.stdin.as_mut().zip(self.0.stdout.as_mut());
        let (commands, acks) = pipes.context("perf has no pipes")?;
        commands
            .write_all(control)
            .await
            .context("perf has exited")?;
        let read = acks.read(&mut [0; 16]).await?;
        ensure!(
            read > 0,
            "perf has exited; use --no-syncs to run without it"
        );
        Ok(())
    }
}

/// The sum of the counts in the output of `perf stat -x ,`; `None` if it has none.
fn sum(text: &str) -> Option<u64> {
    let lines = text.lines().filter(|line| line.contains(",syscalls:"));
    let count = |line: &str| match line.split(',').next()? {
        // The processes never ran while the counter was on.
        "<not counted>" => Some(0),
        digits => digits.parse().ok(),
    };
    let counts: Vec<u64> = lines.map(count).collect::<Option<_>>()?;
    counts.into_iter().reduce(u64::saturating_add)
}

const SYNC_CALLS: &str = "syscalls:sys_enter_fsync,syscalls:sys_enter_fdatasync";

#[cfg(test)]
mod tests;
