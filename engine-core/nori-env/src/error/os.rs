//! The operating system's own number for recent failures.
//!
//! **Invariant: an [`IoError`] stays a plain value of four public fields**, because programs build
//! it with a struct literal and compare it. So the `errno` cannot be a field. This module keeps it,
//! keyed by the failure. Equal failures share the latest number; the oldest entries are dropped.

use super::IoError;
use crate::sync::Mutex;

/// Recent failures and their numbers.
struct Recent {
    entries: [Option<(IoError, i32)>; ENTRIES],
    /// Where the next failure goes.
    next: usize,
}

/// Failures that are remembered. A few suffice: an error is formatted soon after it happened.
const ENTRIES: usize = 64;

static RECENT: Mutex<Recent> = Mutex::new(Recent {
    entries: [const { None }; ENTRIES],
    next: 0,
});

/// Keeps `code` as the system's number for `failure`.
pub(super) fn remember(failure: &IoError, code: i32) {
    let mut recent = RECENT.lock();
    let known = (recent.entries.iter_mut().flatten()).find(|(known, _)| known == failure);
    if let Some((_, known)) = known {
        *known = code;
        return;
    }
    let next = recent.next;
    if let Some(entry) = recent.entries.get_mut(next) {
        *entry = Some((failure.clone(), code));
    }
    recent.next = (next + 1) % ENTRIES;
}

/// The system's number for `failure`, where it is known.
pub(super) fn recall(failure: &IoError) -> Option<i32> {
    let recent = RECENT.lock();
    let mut known = recent.entries.iter().flatten();
    known.find_map(|(known, code)| (known == failure).then_some(*code))
}
