//! The position of a watch or a scan, as text.
//!
//! **Invariant: a cursor in an unknown format is rejected**, never misread.
//!
//! With 1,024 groups a cursor takes at most 17 KiB. It takes at most 8 KiB as long as no group has
//! more than 2^28 log entries.
//!
//! A cursor is encoded in base64url without padding. It starts with the format byte (1) and the
//! number of groups as a varint. For each group, in ascending order, the group id and the log index
//! follow as varints. A varint holds seven bits per byte, least significant bits first.
//!
//! gRPC has one cursor for a scan's positions and its snapshot. If there is a snapshot, the format byte
//! is 2, and a [`Resume`] precedes the number of groups. That adds up to 1.4 KiB.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use norikv_protocol::Resume;
use norikv_types::{GroupId, LogIndex, varint};

use crate::resume;

type Positions = Vec<(GroupId, LogIndex)>;

/// Encodes one log position per group as a cursor.
#[must_use]
pub fn format(positions: &[(GroupId, LogIndex)]) -> String {
    format_with_resume(positions, None)
}

/// Like [`format()`], with the snapshot of a scan if it has one.
#[must_use]
pub fn format_with_resume(positions: &[(GroupId, LogIndex)], resume: Option<&Resume>) -> String {
    let mut bytes = Vec::with_capacity(4 + 6 * positions.len());
    match resume {
        Some(resume) => {
            bytes.push(FORMAT_WITH_RESUME);
            resume::put(&mut bytes, resume);
        }
        None => bytes.push(FORMAT),
    }
    varint::put(&mut bytes, positions.len() as u64);
    for (group, index) in positions {
        varint::put(&mut bytes, u64::from(group.0));
        varint::put(&mut bytes, index.0);
    }
    URL_SAFE_NO_PAD.encode(bytes)
}

/// The position of `group` among `positions`, which are sorted by group.
#[must_use]
pub fn index_of(positions: &[(GroupId, LogIndex)], group: GroupId) -> Option<LogIndex> {
    let nth = positions.binary_search_by_key(&group, |(group, _)| *group);
    nth.ok().map(|nth| positions[nth].1)
}

/// Parses a cursor into log positions. An empty string yields no positions.
///
/// # Errors
/// Returns an error message if `text` is not a valid cursor.
pub fn parse(text: &str) -> Result<Vec<(GroupId, LogIndex)>, String> {
    parse_with_resume(text).map(|(positions, _resume)| positions)
}

/// Like [`parse`], but also returns the snapshot of a scan.
///
/// # Errors
/// The same.
pub fn parse_with_resume(text: &str) -> Result<(Positions, Option<Resume>), String> {
    if text.is_empty() {
        return Ok((Vec::new(), None));
    }
    let bytes = URL_SAFE_NO_PAD.decode(text);
    bytes.ok().and_then(|bytes| read(&bytes)).ok_or_else(|| {
        let quoted: String = text.chars().take(QUOTED_CHARS_MAX).collect();
        let rest = if quoted.len() < text.len() { "…" } else { "" };
        format!("{quoted}{rest} is not a valid watch or scan cursor")
    })
}

fn read(mut rest: &[u8]) -> Option<(Positions, Option<Resume>)> {
    let resume = match *rest.split_off_first()? {
        FORMAT => None,
        FORMAT_WITH_RESUME => Some(resume::take(&mut rest)?),
        _ => return None,
    };
    let count = take(&mut rest)?;
    let mut positions = Positions::new();
    for _ in 0..count {
        let group = GroupId(u32::try_from(take(&mut rest)?).ok()?);
        let index = LogIndex(take(&mut rest)?);
        if positions.last().is_some_and(|(last, _)| *last >= group) {
            return None;
        }
        positions.push((group, index));
    }
    rest.is_empty().then_some((positions, resume))
}

/// Reads a varint from the front of `rest`.
pub(crate) fn take(rest: &mut &[u8]) -> Option<u64> {
    let (number, next) = varint::read_u64(rest, 0)?;
    *rest = &rest[next..];
    Some(number)
}

const FORMAT: u8 = 1;
const FORMAT_WITH_RESUME: u8 = 2;
/// Maximum number of characters that an error message quotes.
const QUOTED_CHARS_MAX: usize = 60;

#[cfg(test)]
mod tests;
