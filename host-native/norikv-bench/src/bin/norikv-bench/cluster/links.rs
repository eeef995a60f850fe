//! Limits and counts the traffic between the nodes, with `tc`.
//!
//! **Invariant: this changes only the loopback device of a network namespace that the benchmark has
//! created.** Traffic with clients is neither limited nor counted.

use std::env;
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::process::Command;

use anyhow::{Context, Result, ensure};

#[derive(Debug, Clone, Copy)]
pub(super) enum Speed {
    Unlimited,
    Mbit50,
}

/// Replaces this process with a copy in a new namespace, unless it is that copy.
pub(super) fn enter_own_namespace() -> Result<()> {
    // `exec` keeps the process id, so an inherited variable does not match.
    let id = std::process::id().to_string();
    if env::var(NAMESPACE_OWNER).is_ok_and(|owner| owner == id) {
        return run("ip", "link set lo up mtu 1500").map(drop);
    }
    let error = Command::new("unshare")
        .args(["--map-root-user", "--net"])
        .arg(env::current_exe()?)
        .args(env::args_os().skip(1))
        .env(NAMESPACE_OWNER, id)
        .exec();
    Err(error)
        .context("starting `unshare`; this benchmark needs Linux with util-linux and iproute2")
}

/// Gives each node one link for all of its peers. `nodes` are their addresses for clients.
pub(super) fn shape(nodes: &[SocketAddr], speed: Speed) -> Result<()> {
    remove();
    run("tc", "qdisc add dev lo root handle 1: htb")?;
    let (rate, burst, buffer) = match speed {
        Speed::Unlimited => ("30gbit", "16m", 16_000_000),
        Speed::Mbit50 => ("50mbit", "128k", 250_000),
    };
    for (class, node) in (1..).zip(nodes) {
        let filter = "filter add dev lo parent 1: protocol ip";
        for command in [
            format!(
                "class add dev lo parent 1: classid 1:{class} htb rate {rate} burst {burst} cburst {burst} quantum 60000"
            ),
            format!("qdisc add dev lo parent 1:{class} bfifo limit {buffer}"),
            format!(
                "{filter} prio 1 u32 match ip protocol 6 0xff match ip sport {} 0xffff flowid 1:0",
                node.port()
            ),
            format!(
                "{filter} prio 2 u32 match ip src {} flowid 1:{class}",
                node.ip()
            ),
        ] {
            run("tc", &command)?;
        }
    }
    Ok(())
}

/// Removes the links, if there are any.
pub(super) fn remove() {
    let _absent = run("tc", "qdisc del dev lo root");
}

/// The bytes that all links have carried.
pub(super) fn bytes_sent() -> Result<u64> {
    let statistics = run("tc", "-s class show dev lo")?;
    let counts = statistics
        .lines()
        .filter_map(|line| line.trim().strip_prefix("Sent ")?.split(' ').next());
    counts.map(|count| Ok(count.parse::<u64>()?)).sum()
}

fn run(program: &str, arguments: &str) -> Result<String> {
    let output = Command::new(program).args(arguments.split(' ')).output();
    let output = output.with_context(|| format!("starting `{program}`; install iproute2"))?;
    let error = String::from_utf8_lossy(&output.stderr);
    ensure!(
        output.status.success(),
        "`{program} {arguments}` failed: {}",
        error.trim()
    );
    Ok(String::from_utf8(output.stdout)?)
}

const NAMESPACE_OWNER: &str = "BENCH_NAMESPACE_OWNER";
