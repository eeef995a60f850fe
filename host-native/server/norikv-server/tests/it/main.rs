//! The real binary: clusters of processes on loopback, killed, corrupted, starved and asked for
//! nonsense.
//!
//! Every test has a directory and ports of its own, ends what it started by process id, and waits for
//! what it expects, never for time to pass.
//!
//! Plain `cargo test` runs about thirty of them, which together touch every protocol and tool. Mark a
//! new test as ignored, like its neighbours, unless it covers something that those do not.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on should stop")]

mod access;
mod addresses;
mod backup;
mod bad_input;
mod client;
mod client_threads;
#[path = "../../../../libs/nori-observe-otlp/tests/it/collector.rs"]
mod collector;
mod command_line;
mod corruption;
mod damage;
mod deploy;
mod dev;
mod doctor;
mod etcd;
mod everyday;
mod failures;
mod founding;
mod full_disk;
mod groups;
mod grpc;
mod guesses;
mod import_export;
mod inspect;
mod key_value;
mod limits;
mod lock;
mod manual;
mod members;
mod moves;
mod open_files;
mod operations;
mod operators;
mod partial;
mod rate;
mod recover;
mod redis;
mod released;
mod scan_cursor;
mod scripts;
mod seven_nodes;
mod sim;
mod snapshot;
mod snapshot_reads;
mod sockets;
mod space;
mod stalled_output;
mod status;
mod stopping;
mod telemetry;
mod tls;
mod transactions;
mod verify;
mod warnings;

use std::sync::atomic::{AtomicBool, Ordering};

use norikv_harness::{binary, cluster, http, norikv, output_text, wait_for};

/// Tells a scoped thread to stop, also when the test fails. Otherwise the scope would never end.
struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Where the first frame of a segment of the log starts, as its header states.
fn first_frame(segment: &[u8]) -> usize {
    let stated = segment[72..].first_chunk().expect("a segment has a header");
    u32::from_le_bytes(*stated) as usize
}
