//! Maps a key to its shard. The key, or its `{tag}`, is hashed by xxh64 with seed 0. Jump
//! consistent hash then selects the shard.
//!
//! **Invariant: the shard of a key never changes.** Stored keys are prefixed with their shard.

use norikv_types::{GroupId, ShardId};
use xxhash_rust::xxh64::xxh64;

/// Number of virtual shards. Fixed for all time: it is part of the stored format.
pub const SHARD_COUNT: u16 = 1_024;

/// The shard reserved for the group that stores the cluster map.
pub(crate) const MAP_SHARD: ShardId = ShardId(SHARD_COUNT);

/// The shard in which `group` stores `key`. The map's group always uses its reserved shard.
#[must_use]
pub fn shard_for(group: GroupId, key: &[u8]) -> ShardId {
    match group {
        GroupId::MAP => MAP_SHARD,
        _ => shard_of(key),
    }
}

/// The shard that `key` belongs to, below [`SHARD_COUNT`].
#[must_use]
pub fn shard_of(key: &[u8]) -> ShardId {
    ShardId(jump(xxh64(tag(key).unwrap_or(key), 0), SHARD_COUNT))
}

/// The shard of all keys that begin with `prefix`, if the prefix has a whole tag. Otherwise the keys
/// may be in any shard.
#[must_use]
pub fn shard_of_prefix(prefix: &[u8]) -> Option<ShardId> {
    tag(prefix).map(|_| shard_of(prefix))
}

/// The text between the first `{` and the next `}`, unless it is missing or empty. It determines the
/// shard in place of the whole key, so a transaction can span keys with the same tag.
fn tag(key: &[u8]) -> Option<&[u8]> {
    // Most keys have no tag, and this searches a word at a time.
    if !key.contains(&b'{') {
        return None;
    }
    let open = key.iter().position(|byte| *byte == b'{');
    let tagged = open.and_then(|open| key.get(open + 1..));
    let tag = tagged.and_then(|rest| {
        let close = rest.iter().position(|byte| *byte == b'}')?;
        rest.get(..close)
    });
    tag.filter(|tag| !tag.is_empty())
}

/// Jump consistent hash, as published ("A Fast, Minimal Memory, Consistent Hash Algorithm", Lamping
/// & Veach, 2014, figure 1). Selects one of `buckets` in about ln(buckets) rounds.
///
/// The arithmetic is finite f64 division and multiplication, which every host rounds alike.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the cast is the paper's floor; the operand is positive and below 2^52"
)]
fn jump(mut key: u64, buckets: u16) -> u16 {
    let mut bucket = 0_u16;
    let mut next = 0_u64;
    while next < u64::from(buckets) {
        bucket = next as u16;
        key = key.wrapping_mul(2_862_933_555_777_941_757).wrapping_add(1);
        let draw = f64::from((key >> 33) as u32 + 1);
        next = (f64::from(u32::from(bucket) + 1) * (TWO_TO_31 / draw)) as u64;
    }
    bucket
}

const TWO_TO_31: f64 = 2_147_483_648.0;

#[cfg(test)]
mod tests;
