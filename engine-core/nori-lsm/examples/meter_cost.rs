//! Counts the instructions of an unsynced put and of a cached get, without and with a meter.
//!
//! ```text
//! cargo run --release -p nori-lsm --example meter_cost
//! ```
//!
//! It needs valgrind. The program runs itself under callgrind, which counts only `measured`.
#![expect(clippy::print_stdout, reason = "it prints its results")]

use std::env;
use std::error::Error;
use std::hint::black_box;
use std::process::Command;
use std::sync::Arc;

use nori_env::DirStore;
use nori_lsm::nori_observe::Meter;
use nori_lsm::{Lsm, Options, SyncPolicy, WallMs};
use norikv_testkit::{SimEntropy, VirtualClock};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

fn main() -> Result<()> {
    if let [_, operation, mode] = &env::args().collect::<Vec<_>>()[..] {
        return run(operation, mode == "meter");
    }
    println!("| operation | without a meter | with a meter | increase |\n|---|--:|--:|--:|");
    for operation in ["put", "get"] {
        let (plain, metered) = (count(operation, "plain")?, count(operation, "meter")?);
        let percent = (metered / plain - 1.0) * 100.0;
        println!("| {operation} | {plain:.0} | {metered:.0} | {percent:.1} % |");
    }
    Ok(())
}

/// Returns the instructions per operation.
fn count(operation: &str, mode: &str) -> Result<f64> {
    let directory = tempfile::tempdir()?;
    let output = Command::new("valgrind")
        .args(["--tool=callgrind", "--toggle-collect=meter_cost::measured"])
        .arg(env::current_exe()?)
        .args([operation, mode])
        .current_dir(&directory)
        .output()
        .map_err(|error| format!("cannot run valgrind: {error}"))?;
    let report = String::from_utf8(output.stderr)?;
    let collected = report
        .lines()
        .find_map(|line| line.split_once("Collected :"));
    match collected {
        Some((_, count)) if output.status.success() => {
            Ok(count.trim().parse::<f64>()? / f64::from(KEYS))
        }
        _ => Err(report.into()),
    }
}

fn run(operation: &str, has_meter: bool) -> Result<()> {
    let directory = tempfile::tempdir()?;
    let options = Options {
        sync: SyncPolicy::Never,
        ..Options::default()
    };
    let store = Arc::new(DirStore::open(directory.path())?);
    // A fixed clock and seed give every run the same work.
    let clock = Arc::new(VirtualClock::new(WallMs(0)));
    let lsm = Lsm::open_in(store, clock, Arc::new(SimEntropy::new(1)), options)?;
    let put = |key: &[u8]| Ok(lsm.put(key, &[7; 100]).map(drop)?);
    let get = |key: &[u8]| Ok(lsm.get(key)?.map(drop).ok_or("a key is missing")?);
    if operation == "get" {
        // Read from a table, since the memtable does not use the cache.
        for_each_key(&put)?;
        lsm.flush()?;
        for_each_key(&get)?;
    }
    if has_meter {
        lsm.set_meter(&Meter::new())?;
    }
    measured(if operation == "get" { &get } else { &put })
}

#[inline(never)]
fn measured(operation: &dyn Fn(&[u8]) -> Result<()>) -> Result<()> {
    // Prevents a tail call, which would remove this function from the stack.
    black_box(for_each_key(operation))
}

fn for_each_key(operation: &dyn Fn(&[u8]) -> Result<()>) -> Result<()> {
    // An odd multiplier visits distinct keys in a scattered order.
    (0..KEYS).try_for_each(|number| operation(&number.wrapping_mul(0x9e37_79b1).to_be_bytes()))
}

const KEYS: u32 = 20_000;
