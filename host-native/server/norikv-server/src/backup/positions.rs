//! One log position for each group.

use anyhow::{Result, anyhow, bail, ensure};
use norikv_api::cursor::{self, index_of};
use norikv_client::{Client, Consistency, Error};
use norikv_types::{ErrorKind, GroupId, LogIndex};

/// The log position at which each group was read, sorted by group.
pub(super) type Positions = Vec<(GroupId, LogIndex)>;

/// The current position of each group.
pub(super) async fn read_position(client: &Client) -> Result<Positions> {
    let page = match client.scan(b"", None, 1, Consistency::PerGroup).await {
        Err(Error::Refused(body)) if body.code == ErrorKind::Forbidden => bail!(FORBIDDEN),
        page => page?,
    };
    ensure!(!page.cursor.is_empty(), "the cluster has no groups");
    Ok(page.cursor)
}

pub(super) fn positions(cursor: &str) -> Result<Positions> {
    cursor::parse(cursor).map_err(|error| anyhow!(error))
}

/// Whether `at` has reached `target` in each of its groups.
pub(super) fn covers(at: &[(GroupId, LogIndex)], target: &[(GroupId, LogIndex)]) -> bool {
    (target.iter()).all(|(group, index)| index_of(at, *group) >= Some(*index))
}

/// Moves each position of `at` up to that of `other`, if it is lower.
pub(super) fn raise(at: &mut [(GroupId, LogIndex)], other: &[(GroupId, LogIndex)]) {
    for (group, index) in at {
        *index = index_of(other, *group).map_or(*index, |other| other.max(*index));
    }
}

/// Why a token with prefixes is rejected.
const FORBIDDEN: &str = "this token does not have permission to read all keys; use an admin token, or a read token without prefixes";
