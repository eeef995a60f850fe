//! The processes of one cluster.
//!
//! **Invariant: a process is killed when its owner is dropped**, including after an error or a
//! signal. Processes are killed by their id, never by their name.

use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use rustix::process::{Resource, getrlimit, setrlimit};

/// The nodes of a cluster, in the order of their numbers.
#[derive(Debug, Default)]
pub(super) struct Processes(Vec<Process>);

#[derive(Debug)]
struct Process {
    child: Child,
    command: Command,
    log: PathBuf,
    is_killed: bool,
}

impl Processes {
    /// Starts the next node. Its output goes to a file in `directory`.
    pub(super) fn start(&mut self, mut command: Command, directory: &Path) -> Result<()> {
        let log = directory.join(format!("node-{}.out", self.0.len() + 1));
        let file = File::create(&log).with_context(|| format!("creating {}", log.display()))?;
        command.stdin(Stdio::null());
        command.stdout(file.try_clone()?).stderr(file);
        let child = spawn(&mut command)?;
        self.0.push(Process {
            child,
            command,
            log,
            is_killed: false,
        });
        Ok(())
    }

    /// Sends SIGKILL to the node at `index` and waits for it to exit.
    pub(super) fn kill(&mut self, index: usize) -> Result<()> {
        let process = &mut self.0[index];
        process.child.kill()?;
        process.child.wait()?;
        process.is_killed = true;
        Ok(())
    }

    /// Starts a killed node again.
    pub(super) fn restart(&mut self, index: usize) -> Result<()> {
        let process = &mut self.0[index];
        process.child = spawn(&mut process.command)?;
        process.is_killed = false;
        Ok(())
    }

    /// Repeats `probe` until it succeeds. Fails when a node has exited, or after [`READY_TIMEOUT`].
    pub(super) async fn until<T, F>(&mut self, mut probe: impl FnMut() -> F) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        let begin = Instant::now();
        loop {
            self.check()?;
            let error = match tokio::time::timeout(PROBE_TIMEOUT, probe()).await {
                Ok(Ok(found)) => return Ok(found),
                Ok(Err(error)) => error,
                Err(elapsed) => elapsed.into(),
            };
            if begin.elapsed() > READY_TIMEOUT {
                let seconds = READY_TIMEOUT.as_secs();
                return Err(error.context(format!("the cluster was not ready in {seconds} s")));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Fails if a node has exited by itself. The error includes the node's last output.
    pub(super) fn check(&mut self) -> Result<()> {
        for (number, process) in (1..).zip(&mut self.0) {
            if !process.is_killed
                && let Some(status) = process.child.try_wait()?
            {
                let output = fs::read(&process.log).unwrap_or_default();
                let output = String::from_utf8_lossy(&output);
                let lines: Vec<&str> = output.lines().collect();
                let last = lines[lines.len().saturating_sub(TAIL_LINES)..].join("\n");
                bail!("node {number} exited ({status}); its last output:\n{last}");
            }
        }
        Ok(())
    }

    /// The command with which the node at `index` restarts.
    pub(super) fn command(&mut self, index: usize) -> &mut Command {
        &mut self.0[index].command
    }

    /// The highest resident memory of the node at `index` since its start.
    pub(super) fn peak_memory_bytes(&self, index: usize) -> Result<u64> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.0[index].child.id()))?;
        let kib = status
            .lines()
            .find_map(|line| line.strip_prefix("VmHWM:")?.split_whitespace().next());
        Ok(kib.context("the kernel reports no VmHWM")?.parse::<u64>()? << 10)
    }

    pub(super) fn ids(&self) -> Vec<u32> {
        self.0.iter().map(|process| process.child.id()).collect()
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        // Kill all nodes before waiting, so that none starts reacting to the loss of another.
        for process in &mut self.0 {
            let _ended_already = process.child.kill();
        }
        for process in &mut self.0 {
            let _reaped_already = process.child.wait();
        }
    }
}

fn spawn(command: &mut Command) -> Result<Child> {
    let child = command.spawn();
    child.with_context(|| format!("starting {}", command.get_program().display()))
}

/// An address for each of three nodes, with a port that is free for TCP and UDP.
///
/// The IP addresses are in 127.0.0.0/8 and are derived from this process's id. Other runs and
/// outgoing connections therefore cannot take a port before its node binds it, or while the node is
/// down.
pub(super) fn free_addresses() -> Result<[SocketAddr; 3]> {
    let first = u32::from(Ipv4Addr::new(127, 1, 0, 0)) + ((std::process::id() % (1 << 21)) << 2);
    let free = |node: u32| {
        let host = Ipv4Addr::from(first + node);
        let draw = || {
            let address = TcpListener::bind((host, 0))?.local_addr()?;
            UdpSocket::bind(address).map(|_free| address)
        };
        let drawn = (0..100).find_map(|_| draw().ok()).map_or_else(draw, Ok);
        drawn.with_context(|| format!("looking for a free port on {host}; this needs Linux"))
    };
    Ok([free(1)?, free(2)?, free(3)?])
}

/// Like [`free_addresses`], for any number. From the fourth on, they share the hosts of the first three.
pub(super) fn distinct_free_addresses(count: usize) -> Result<Vec<SocketAddr>> {
    let mut addresses = Vec::new();
    while addresses.len() < count {
        let drawn = free_addresses()?;
        if !drawn.iter().any(|address| addresses.contains(address)) {
            addresses.extend(drawn);
        }
    }
    addresses.truncate(count);
    Ok(addresses)
}

/// Each client has a socket.
pub(super) fn raise_open_files_limit() -> Result<()> {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    Ok(setrlimit(Resource::Nofile, limit)?)
}

/// Joins `words` with commas, for a list argument on a command line.
pub(super) fn comma_separated(words: impl IntoIterator<Item = impl ToString>) -> String {
    let words = words.into_iter().map(|word| word.to_string());
    words.collect::<Vec<_>>().join(",")
}

/// How long a cluster may take to start.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// How long one probe may take.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(25);
const TAIL_LINES: usize = 10;
