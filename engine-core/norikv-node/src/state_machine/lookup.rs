//! Point lookups in the state of one group.

use norikv_placement::shard_for;
use norikv_protocol::Answer;
use norikv_types::GroupId;

use super::keys::{data_key, group_key};
use super::owned::detach;
use super::records::{GroupRecord, decode_group, decode_value};
use super::view::StateView;
use crate::PortError;

/// The record that is stored for `group`; zero if there is none.
///
/// # Errors
/// Any error of the view; `Corrupt` if the stored bytes are not a valid group record.
pub(crate) fn stored_record<V: StateView>(
    view: &V,
    group: GroupId,
) -> Result<GroupRecord, PortError> {
    let key = group_key(group);
    match view.get(&key)? {
        Some(stored) => decode_group(&key, &stored),
        None => Ok(GroupRecord::default()),
    }
}

/// The value of `key`, which `group` serves.
///
/// # Errors
/// Any error of the view; `Corrupt` if the stored bytes are not a valid value.
pub(crate) fn get<V: StateView>(view: &V, group: GroupId, key: &[u8]) -> Result<Answer, PortError> {
    let stored_key = data_key(shard_for(group, key), key);
    let Some(stored) = view.get(&stored_key)? else {
        return Ok(Answer::Absent);
    };
    let mut stored = decode_value(&stored_key, stored)?;
    if stored.expires_at.is_some() && stored.is_expired(view.group(group)?.record.stamp) {
        return Ok(Answer::Absent);
    }
    detach(&mut stored.value);
    Ok(Answer::Value {
        value: stored.value,
        version: stored.version,
        expires_at: stored.expires_at,
    })
}
