//! A table records the state of all groups at one moment. Each segment starts with one, and more
//! are written periodically.
//!
//! Version u8 (2), flags u8 (1: groups that are not listed may have been written to), then for each
//! group in order: group u32 · hard state (term, vote, commit: u64 each) · start (term, index: u64
//! each) · last (term, index: u64 each; term 0: not known) · flags u8 (1: the hard state may be an
//! old one). Little-endian. Version 1 has no flags, and the last index without its term.
//!
//! Version 3 is written only if a group has an origin. That follows its row's flags, which then have
//! the bit 2.

use alloc::vec::Vec;

use nori_raft::HardState;
use norikv_types::{GroupId, LogIndex, Term, Version};

use super::record::{
    put_hard_state, put_origin, put_version, take_hard_state, take_origin, take_u8, take_u32,
    take_u64, take_version,
};
use crate::ReplicaOrigin;

const VERSION: u8 = 2;
const VERSION_WITH_ORIGINS: u8 = 3;
const UNPROVEN: u8 = 1;
const HAS_ORIGIN: u8 = 2;

/// The state of all groups at one moment.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Table {
    pub(super) rows: Vec<Row>,
    /// Records of groups that are not listed may have been lost to damage.
    pub(super) is_partial: bool,
}

/// A group in a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Row {
    pub(super) group: GroupId,
    pub(super) hard_state: HardState,
    /// Entries at or below this position are no longer needed.
    pub(super) start: Version,
    /// The last entry; term 0 where that is not known.
    pub(super) last: Version,
    /// Damage may have destroyed a newer hard state, and newer entries.
    pub(super) is_doubtful: bool,
    pub(super) origin: Option<ReplicaOrigin>,
}

pub(super) fn encode(rows: impl Iterator<Item = Row>, is_partial: bool) -> Vec<u8> {
    let mut out = alloc::vec![VERSION, u8::from(is_partial)];
    for row in rows {
        out.extend_from_slice(&row.group.0.to_le_bytes());
        put_hard_state(&mut out, &row.hard_state);
        put_version(&mut out, row.start);
        put_version(&mut out, row.last);
        let flags = u8::from(row.is_doubtful);
        if let Some(origin) = row.origin {
            out[0] = VERSION_WITH_ORIGINS;
            out.push(flags | HAS_ORIGIN);
            put_origin(&mut out, origin);
        } else {
            out.push(flags);
        }
    }
    out
}

/// The table in `bytes`; `None` if they are malformed, although their checksum was right.
pub(super) fn decode(bytes: &[u8]) -> Option<Table> {
    let mut rest = bytes;
    let version = take_u8(&mut rest)?;
    let flags = match version {
        1 => 0,
        VERSION | VERSION_WITH_ORIGINS => take_u8(&mut rest)?,
        _ => return None,
    };
    let mut rows = Vec::new();
    while !rest.is_empty() {
        let (group, hard_state) = (GroupId(take_u32(&mut rest)?), take_hard_state(&mut rest)?);
        let start = take_version(&mut rest)?;
        let (last, row_flags) = match version {
            1 => {
                let index = LogIndex(take_u64(&mut rest)?);
                (
                    Version {
                        term: Term(0),
                        index,
                    },
                    0,
                )
            }
            _ => (take_version(&mut rest)?, take_u8(&mut rest)?),
        };
        let origin = if version == VERSION_WITH_ORIGINS && row_flags & HAS_ORIGIN != 0 {
            Some(take_origin(&mut rest)?)
        } else {
            None
        };
        rows.push(Row {
            group,
            hard_state,
            start,
            last,
            is_doubtful: row_flags & UNPROVEN != 0,
            origin,
        });
    }
    let is_partial = flags & UNPROVEN != 0;
    Some(Table { rows, is_partial })
}
