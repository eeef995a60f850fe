//! An operation sees every write that was acknowledged before the operation started (Raft
//! dissertation §6.4). This applies to reads, to scan results and to the version that a write
//! condition is compared with.

use alloc::collections::BTreeMap;

use norikv_types::Version;

use crate::cluster::Violation;

/// Checks that the version `seen` is not older than the acknowledged version of `key`.
pub(crate) fn check(
    key: u32,
    seen: Version,
    acknowledged: &BTreeMap<u32, Version>,
) -> Result<(), Violation> {
    match acknowledged.get(&key) {
        Some(acknowledged) if seen < *acknowledged => Err(Violation::StaleRead {
            key,
            read: seen,
            acknowledged: *acknowledged,
        }),
        _ => Ok(()),
    }
}
