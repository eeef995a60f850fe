//! The processor time, context switches and memory of processes, from Linux's `/proc`.
//!
//! **Invariant: the processor time between two samples includes threads that ended in between.**
//! Their context switches are lost: Linux reports them only for live threads.

use std::collections::BTreeMap;
use std::fs;

use anyhow::{Context, Result};
use serde::Serialize;

/// The cumulative resource usage of a set of processes.
#[derive(Debug, Clone, Default)]
pub(super) struct Sample {
    /// Names and counters by thread id.
    threads: BTreeMap<u32, (String, Used)>,
    /// Clock ticks of each process, ended threads included.
    ticks: Vec<u64>,
    pub(super) resident_bytes: u64,
}

/// The resource usage of one or more threads.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
pub(super) struct Used {
    pub(super) cpu_us: f64,
    /// Context switches because the thread waited.
    pub(super) voluntary: f64,
    /// Context switches because the thread was preempted.
    pub(super) involuntary: f64,
}

/// Resource usage by thread name.
pub(super) type ByThread = BTreeMap<String, Used>;

impl Sample {
    /// Reads the counters on another thread, so that the clients keep running.
    pub(super) async fn take(processes: &[u32]) -> Result<Self> {
        let processes = processes.to_vec();
        tokio::task::spawn_blocking(move || Self::read(&processes)).await?
    }

    fn read(processes: &[u32]) -> Result<Self> {
        let mut sample = Self::default();
        for process in processes {
            let added = sample.add(*process);
            added.with_context(|| format!("reading the counters in /proc/{process}"))?;
        }
        Ok(sample)
    }

    fn add(&mut self, process: u32) -> Result<()> {
        let stat = fs::read_to_string(format!("/proc/{process}/stat"))?;
        self.ticks.push(ticks(&stat).context("stat has no times")?);
        let status = fs::read_to_string(format!("/proc/{process}/status"))?;
        self.resident_bytes += number(&status, "VmRSS").context("the process has exited")? << 10;
        for task in fs::read_dir(format!("/proc/{process}/task"))? {
            let task = task?;
            let read = |name| fs::read_to_string(task.path().join(name));
            // A thread may end while it is read.
            if let (Ok(status), Ok(schedstat)) = (read("status"), read("schedstat")) {
                let id = task.file_name().to_string_lossy().parse()?;
                let counters = thread(&status, &schedstat).context("a thread has no counters")?;
                self.threads.insert(id, counters);
            }
        }
        Ok(())
    }

    /// The resource usage since `before`, divided by `count`.
    pub(super) fn since(&self, before: &Self, count: f64) -> ByThread {
        let mut by_name = ByThread::new();
        for (id, (name, now)) in &self.threads {
            let then = before.threads.get(id).map(|(_, then)| *then);
            let (sum, then) = (
                by_name.entry(name.clone()).or_default(),
                then.unwrap_or_default(),
            );
            sum.cpu_us += (now.cpu_us - then.cpu_us) / count;
            sum.voluntary += (now.voluntary - then.voluntary) / count;
            sum.involuntary += (now.involuntary - then.involuntary) / count;
        }
        // Ticks are coarse: user and system time may each be rounded up by one.
        let ticks = self.ticks.iter().zip(&before.ticks);
        let ticks: u64 = ticks.map(|(now, then)| now.saturating_sub(then + 2)).sum();
        let missing_us = ticks as f64 * TICK_US / count - total(&by_name).cpu_us;
        if missing_us > 0.0 {
            by_name.entry("ended".to_owned()).or_default().cpu_us += missing_us;
        }
        by_name
    }
}

impl Used {
    pub(super) fn switches(&self) -> f64 {
        self.voluntary + self.involuntary
    }
}

/// The sum over all threads.
pub(super) fn total(by_thread: &ByThread) -> Used {
    let sum = |of: fn(&Used) -> f64| by_thread.values().map(of).sum();
    Used {
        cpu_us: sum(|used| used.cpu_us),
        voluntary: sum(|used| used.voluntary),
        involuntary: sum(|used| used.involuntary),
    }
}

/// The name of a thread without its number, and its counters.
fn thread(status: &str, schedstat: &str) -> Option<(String, Used)> {
    let name = field(status, "Name")?.trim_end_matches(|last: char| last.is_ascii_digit());
    let cpu_ns: u64 = schedstat.split(' ').next()?.parse().ok()?;
    let used = Used {
        cpu_us: cpu_ns as f64 / 1e3,
        voluntary: number(status, "voluntary_ctxt_switches")? as f64,
        involuntary: number(status, "nonvoluntary_ctxt_switches")? as f64,
    };
    Some((name.trim_end_matches('-').to_owned(), used))
}

/// User and system time in a process's `stat`. The process name, which precedes them, may contain
/// any character.
fn ticks(stat: &str) -> Option<u64> {
    let mut fields = stat.rsplit_once(") ")?.1.split(' ').skip(11);
    let mut next = || fields.next()?.parse::<u64>().ok();
    Some(next()? + next()?)
}

fn number(status: &str, name: &str) -> Option<u64> {
    field(status, name)?.split(' ').next()?.parse().ok()
}

fn field<'a>(status: &'a str, name: &str) -> Option<&'a str> {
    let value = |line: &'a str| line.strip_prefix(name)?.strip_prefix(':');
    status.lines().find_map(value).map(str::trim)
}

/// A tick in `/proc`: Linux's `USER_HZ` is 100.
const TICK_US: f64 = 10_000.0;

#[cfg(test)]
mod tests;
