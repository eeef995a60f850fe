//! The model of one step of a walk. The workload stays below a step's limit of bytes.

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_placement::{SHARD_COUNT, shard_of};
use norikv_protocol::{Position, Walk};
use norikv_types::{LogIndex, ShardId};

use super::{History, Stored};

/// The keys that a step visits at the index `at`, and where the next step starts. Each group has
/// `shard_count` shards.
pub(crate) fn step<'a>(
    history: &'a History,
    at: LogIndex,
    walk: &Walk,
    shard_count: u16,
) -> (Vec<(&'a Bytes, Stored)>, Option<Position>) {
    let position = |key: &Bytes| Position::new(shard_of(key), Some(key.clone()));
    let first = walk.start.shard.0;
    let end = (first + 1)
        .next_multiple_of(shard_count)
        .min(first + SHARDS_MAX);
    let mut keys = history.live_at(at, &walk.prefix, &walk.bounds);
    keys.retain(|(key, _)| position(key) > walk.start && shard_of(key).0 < end);
    keys.sort_by_key(|(key, _)| position(key));
    keys.truncate(walk.limit as usize);
    let next = match keys.last() {
        Some((last, _)) if keys.len() == walk.limit as usize => Some(position(last)),
        _ => (end < SHARD_COUNT).then(|| Position::new(ShardId(end), None)),
    };
    (keys, next)
}

const SHARDS_MAX: u16 = 16;
