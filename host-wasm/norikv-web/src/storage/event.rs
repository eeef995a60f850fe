//! What happened in a run.

use serde::Serialize;
use tsify::Tsify;

#[derive(Debug, Serialize, Tsify)]
pub(super) struct StoreEvent {
    /// When the job or the outage began that ended with this event.
    pub(super) since: u32,
    pub(super) at: u32,
    pub(super) what: StoreChange,
}

#[derive(Debug, Serialize, Tsify)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(super) enum StoreChange {
    Acknowledged,
    Flushed {
        bytes: u64,
        tables: u32,
    },
    Compacted {
        to: u8,
        read: u64,
        written: u64,
    },
    /// Tables changed their level without being rewritten.
    Moved {
        to: u8,
    },
    Failed {
        error: String,
    },
    Read {
        read: StoreRead,
    },
    Flipped {
        table: bool,
        number: u32,
    },
    Cut {
        cause: StoreCut,
    },
    /// Recovery has ended, perhaps with a refusal.
    Recovered {
        cause: StoreCut,
        decisions: Vec<StoreDecision>,
    },
}

/// How the power went.
#[derive(Debug, Clone, Copy, Serialize, Tsify)]
#[serde(rename_all = "snake_case")]
pub(super) enum StoreCut {
    Plug,
    Tear,
    Lie,
}

/// A step of recovery.
#[derive(Debug, Serialize, Tsify)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(super) enum StoreDecision {
    /// `orphans` are tables on the disk that the manifest does not name.
    Manifest {
        tables: usize,
        orphans: usize,
    },
    Verified {
        records: u32,
        last: u32,
    },
    /// The log ends in `bytes` that do not verify.
    Torn {
        record: Option<u32>,
        bytes: u64,
    },
    /// The log ends after a whole record.
    Whole,
    Replayed {
        records: u64,
    },
    /// `synced`: the log has bad bytes below its watermark.
    Refused {
        synced: bool,
        error: String,
    },
    /// The page's own check: every key was read back.
    Checked {
        keys: usize,
        lost: usize,
        unreadable: usize,
    },
}

/// A visitor's read.
#[derive(Debug, Serialize, Tsify)]
pub(super) struct StoreRead {
    pub(super) key: String,
    pub(super) rank: usize,
    pub(super) path: Vec<StoreProbe>,
    /// The record that wrote the value.
    pub(super) record: Option<u32>,
    pub(super) error: Option<String>,
}

#[derive(Debug, Serialize, Tsify)]
pub(super) struct StoreProbe {
    /// `None`: a memtable.
    pub(super) table: Option<u64>,
    pub(super) block: Option<u64>,
    pub(super) answer: StoreAnswer,
}

#[derive(Debug, Serialize, Tsify)]
#[serde(rename_all = "snake_case")]
pub(super) enum StoreAnswer {
    Filtered,
    Absent,
    Found,
    Damaged,
}

impl StoreEvent {
    pub(super) fn is(&self, name: &str) -> bool {
        let own = match self.what {
            StoreChange::Acknowledged => return name == "acknowledged",
            StoreChange::Flushed { .. } => "flushed",
            StoreChange::Compacted { .. } => "compacted",
            StoreChange::Moved { .. } => "moved",
            StoreChange::Failed { .. } => "failed",
            StoreChange::Read { .. } => "read",
            StoreChange::Flipped { .. } => "flipped",
            StoreChange::Cut { .. } => "cut",
            StoreChange::Recovered { .. } => "recovered",
        };
        name == own || name == "any"
    }
}

pub(super) fn check_name(name: &str) -> Result<(), String> {
    const NAMES: &str =
        "acknowledged, flushed, compacted, moved, failed, read, flipped, cut, recovered, any";
    if name.is_empty() || NAMES.split(", ").any(|known| known == name) {
        return Ok(());
    }
    Err(format!(
        "There is no event \"{name}\". Choose from: {NAMES}."
    ))
}
