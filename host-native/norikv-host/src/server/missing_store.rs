//! Detects that the store of a cluster's only initial node is gone, as after a failed mount.
//!
//! A node with an empty store asks the other initial nodes whether the cluster exists. Without any, it would
//! bootstrap a new cluster and serve no keys. So it relies on evidence outside the store: a marker file, or
//! its log if it last ran a release that wrote no marker.
//!
//! **Invariant: the marker is written only after the store has its identity.** A crash during the first
//! start therefore never blocks the second.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};

/// Fails if `store` is empty, although the node in `directory` has run before. Changes nothing.
pub(super) fn check(directory: &Path, store: &Path) -> Result<()> {
    let Some(evidence) = find_lost_store(directory, store) else {
        return Ok(());
    };
    bail!(
        "{} is empty or missing, but {} shows that this node has run before. Mount the volume that holds \
         the store, or move the store back. If its data is lost, start once with `norikv start --found` \
         to begin again without any data. Only if other nodes have joined, use `norikv start --replace` \
         instead, which waits for them. To change that choice, empty the store again. A new data \
         directory also starts empty",
        store.display(),
        evidence.display()
    )
}

/// If `store` is empty, returns the file that shows that the node in `directory` has run before.
#[must_use]
pub fn find_lost_store(directory: &Path, store: &Path) -> Option<PathBuf> {
    is_empty(store).then(|| find_evidence(directory))?
}

/// Records in `directory` that the node's store exists.
pub(super) fn write_marker(directory: &Path) {
    let path = directory.join(MARKER);
    if path.exists() {
        return;
    }
    // Only the file's existence matters, so a crash cannot leave it half written.
    let written =
        File::create(&path).and_then(|_| File::open(path.with_file_name("."))?.sync_all());
    // The directory may be read-only, or the disk full.
    if let Err(error) = written {
        tracing::warn!(path = %path.display(), %error, "cannot record that the store exists; a missing store may go unnoticed");
    }
}

/// Whether `store` has neither an identity nor data. The runtime reports any other problem with it.
fn is_empty(store: &Path) -> bool {
    let has_no_files = |name| match fs::read_dir(store.join(name)) {
        Ok(mut entries) => entries.next().is_none(),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    };
    matches!(store.join("identity").try_exists(), Ok(false))
        && ["log", "data"].into_iter().all(has_no_files)
}

fn find_evidence(directory: &Path) -> Option<PathBuf> {
    let marker = directory.join(MARKER);
    if marker.exists() {
        return Some(marker);
    }
    let mut logs = LOGS.into_iter().map(|name| directory.join(name));
    logs.find(|log| records_a_run(log))
}

/// The log's existence proves nothing, since a start that fails also writes to it.
fn records_a_run(log: &Path) -> bool {
    // The log may be a link to a terminal or a pipe, where a read would block.
    let Some(Ok(file)) = log.is_file().then(|| File::open(log)) else {
        return false;
    };
    let mut lines = BufReader::new(file).split(b'\n').map_while(Result::ok);
    lines.any(|line| String::from_utf8_lossy(&line).contains(READY_MESSAGE))
}

const MARKER: &str = "store.created";
/// The node's log, and its names after a rotation by the node and by logrotate.
const LOGS: [&str; 3] = ["log/norikv.log", "log/norikv.log.old", "log/norikv.log.1"];
/// What earlier releases log once they serve requests.
const READY_MESSAGE: &str = "ready to serve";
