//! The real binary: clusters of processes on loopback, killed, corrupted, starved and asked for
//! nonsense.
//!
//! Every test has a folder and ports of its own, ends what it started by process id, and waits for
//! what it expects, never for time to pass.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on should stop")]

mod access;
mod addresses;
mod backup;
mod bad_input;
mod client;
mod client_threads;
mod cluster;
#[path = "../../../nori-observe-otlp/tests/it/collector.rs"]
mod collector;
mod command_line;
mod damage;
mod deploy;
mod dev;
mod doctor;
mod everyday;
mod failures;
mod founding;
mod full_disk;
mod groups;
mod grpc;
mod http;
mod import_export;
mod inspect;
mod key_value;
mod lock;
mod manual;
mod members;
mod moves;
mod open_files;
mod operations;
mod operators;
mod rate;
mod recover;
mod redis;
mod scripts;
mod sim;
mod snapshot;
mod sockets;
mod space;
mod status;
mod stopping;
mod telemetry;
mod tls;
mod verify;

use std::process::{Command, Output};
use std::time::{Duration, Instant};

/// The binary under test.
fn norikv() -> Command {
    Command::new(env!("CARGO_BIN_EXE_norikv"))
}

/// Waits until `happened` returns something.
///
/// # Panics
/// When it does not within a minute.
fn wait_for<T>(what: &str, mut happened: impl FnMut() -> Option<T>) -> T {
    const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
    const POLL_INTERVAL: Duration = Duration::from_millis(20);
    let start = Instant::now();
    loop {
        if let Some(found) = happened() {
            return found;
        }
        assert!(
            start.elapsed() < WAIT_TIMEOUT,
            "{what} did not happen within {WAIT_TIMEOUT:?}"
        );
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Where the first frame of a segment of the log starts, as its header states.
fn first_frame(segment: &[u8]) -> usize {
    let stated = segment[72..].first_chunk().expect("a segment has a header");
    u32::from_le_bytes(*stated) as usize
}

/// What a command printed on standard output and standard error.
fn output_text(output: &Output) -> String {
    format!(
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    )
}
