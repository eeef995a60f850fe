//! Backs up a running cluster, and restores a backup into a new cluster.
//!
//! **Invariant: a backup contains the state of each Raft group at its position in one cut.** A client
//! makes the backup. It starts a watch at the current position of each group and scans all keys
//! concurrently. Once the watch has passed every position at which the scan read, it asks for a cut
//! and keeps the changes up to there. The watch delivers every change made after the scan read a
//! key, so watched changes take precedence over scanned values.
//!
//! A backup consists of sorted runs and a manifest that lists their objects. Later runs take
//! precedence over earlier ones. The manifest is written last, and the backup exists only from then
//! on. An incremental backup holds only the changes since the previous backup.
//! `docs/formats/backup.md` describes the format.

mod branches;
mod bucket;
mod buffer;
mod catalog;
mod changes;
mod choice;
mod client_cas;
mod collector;
mod coverage;
mod create;
mod cut;
mod directory;
mod errors;
mod existing;
mod gather;
mod lead;
mod location;
mod manifest;
mod merge;
mod names;
mod namespaces;
mod namespaces_only;
mod positions;
mod prune;
mod publish;
mod restore;
mod retention;
mod run;
mod seen;
mod sink;
mod snapshot;
mod spool;
mod store;
mod tokens;
mod verify;
mod watch;
mod writers;

use std::time::{SystemTime, UNIX_EPOCH};

pub(crate) use catalog::Catalog;
pub(crate) use choice::Choice;
pub(crate) use client_cas::fetch as fetch_client_cas;
pub(crate) use create::{Created, Series};
pub(crate) use cut::CutKind;
pub(crate) use manifest::Manifest;
pub(crate) use namespaces::{ImportRequest, import};
pub(crate) use namespaces_only::rescue_namespaces;
pub(crate) use prune::{Pruned, prune};
pub(crate) use restore::{Keys, Request, Restored, restore};
pub(crate) use snapshot::Snapshot;
pub(crate) use store::Store;
pub(crate) use tokens::Tokens;
pub(crate) use verify::{Finding, Verified, verify};

/// The time of day, in milliseconds since 1970.
pub(crate) fn now_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    u64::try_from(since.unwrap_or_default().as_millis()).unwrap_or(u64::MAX)
}
