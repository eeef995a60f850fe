//! The processor time, written bytes and memory of this process.
//!
//! **Invariant: the difference of two samples includes the processor time of every thread of this
//! process**, even of threads that exited in between. The breakdown by thread name covers only
//! threads that are alive at the second sample.

use std::collections::BTreeMap;
use std::fs;

use rustix::time::{ClockId, clock_gettime};

/// The cumulative resource usage of this process.
#[derive(Debug, Clone, Default)]
pub struct Sample {
    process_ns: u64,
    /// By thread id.
    threads: BTreeMap<u64, (String, u64)>,
    written_bytes: u64,
}

/// The resource usage between two samples.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Usage {
    /// Processor time of the whole process, in seconds.
    pub cpu_seconds: f64,
    /// Processor time of the threads of each name, in seconds.
    pub cpu_by_thread: BTreeMap<String, f64>,
    /// Bytes that the process passed to write calls, on both files and sockets; 0 if the system
    /// does not report them. The kernel's count of bytes that reach a disk is not used, because it
    /// charges a whole folio (up to several MiB) for each byte written into it.
    pub written_bytes: u64,
}

impl Sample {
    /// Takes a sample. The threads' times are empty if the system does not report them.
    #[must_use]
    pub fn take() -> Self {
        let threads = fs::read_dir("/proc/self/task")
            .map(|tasks| {
                tasks
                    .filter_map(|task| {
                        let path = task.ok()?.path();
                        let id = path.file_name()?.to_str()?.parse().ok()?;
                        let name = fs::read_to_string(path.join("comm")).ok()?;
                        let times = fs::read_to_string(path.join("schedstat")).ok()?;
                        let on_cpu = times.split(' ').next()?.parse().ok()?;
                        Some((id, (role(name.trim_end()).to_owned(), on_cpu)))
                    })
                    .collect()
            })
            .unwrap_or_default();
        let time = clock_gettime(ClockId::ProcessCPUTime);
        let seconds = u64::try_from(time.tv_sec).unwrap_or(0);
        let nanos = u64::try_from(time.tv_nsec).unwrap_or(0);
        Self {
            process_ns: seconds * 1_000_000_000 + nanos,
            threads,
            written_bytes: written_bytes(),
        }
    }

    /// The resource usage between `before` and this sample.
    #[must_use]
    pub fn since(&self, before: &Self) -> Usage {
        let mut by_thread = BTreeMap::new();
        for (id, (role, now_ns)) in &self.threads {
            let then_ns = before.threads.get(id).map_or(0, |(_, then_ns)| *then_ns);
            *by_thread.entry(role.clone()).or_insert(0.0) +=
                now_ns.saturating_sub(then_ns) as f64 / 1e9;
        }
        Usage {
            cpu_seconds: self.process_ns.saturating_sub(before.process_ns) as f64 / 1e9,
            cpu_by_thread: by_thread,
            written_bytes: self.written_bytes.saturating_sub(before.written_bytes),
        }
    }
}

fn written_bytes() -> u64 {
    let io = fs::read_to_string("/proc/self/io").unwrap_or_default();
    let line = io.lines().find_map(|line| line.strip_prefix("wchar: "));
    line.and_then(|bytes| bytes.parse().ok()).unwrap_or(0)
}

/// The peak resident memory of this process in bytes; 0 if the system does not report it.
#[must_use]
pub fn peak_memory_bytes() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kib = line.and_then(|line| line.trim().trim_end_matches(" kB").parse().ok());
    kib.unwrap_or(0_u64) * 1024
}

/// The name of a thread without its number: `norikv-read-2` becomes `norikv-read`.
fn role(name: &str) -> &str {
    match name.rsplit_once('-') {
        Some((role, number)) if number.bytes().all(|digit| digit.is_ascii_digit()) => role,
        _ => name,
    }
}

#[cfg(test)]
mod tests;
