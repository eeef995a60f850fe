use std::collections::BTreeMap;
use std::format;

use super::*;

#[test]
fn shards_of_known_keys_never_change() {
    assert_eq!(shard_of(b"hello"), ShardId(309));
    assert_eq!(shard_of(b"world"), ShardId(752));
    assert_eq!(shard_of(b"user:123"), ShardId(928));
}

#[test]
fn jump_with_one_more_bucket_moves_keys_only_into_the_new_bucket() {
    for buckets in [1_u16, 2, 7, 100, 1_023] {
        let mut moved = 0_u32;
        for key in 0..20_000_u64 {
            let hashed = xxh64(&key.to_le_bytes(), 0);
            let (before, after) = (jump(hashed, buckets), jump(hashed, buckets + 1));
            if before != after {
                assert_eq!(after, buckets, "key {key} moved between old buckets");
                moved += 1;
            }
        }
        let fair = 20_000 / (u32::from(buckets) + 1);
        assert!(
            moved < fair * 2 + 30,
            "{moved} of 20000 moved at {buckets} buckets"
        );
    }
}

#[test]
fn keys_spread_evenly_over_the_shards() {
    let mut counts = BTreeMap::<ShardId, u32>::new();
    for i in 0..1_024_000_u32 {
        *counts
            .entry(shard_of(format!("user:{i}").as_bytes()))
            .or_default() += 1;
    }
    assert_eq!(counts.len(), usize::from(SHARD_COUNT));
    // The mean is 1,000, the standard deviation 31.6. No count should be six deviations away.
    for (shard, count) in counts {
        assert!((810..=1_190).contains(&count), "{shard} got {count} keys");
    }
}

#[test]
fn keys_with_one_hash_tag_share_a_shard_and_invalid_tags_are_ignored() {
    for key in [b"{user7}.name".as_slice(), b"{user7}", b"a{user7}b{other}"] {
        assert_eq!(shard_of(key), shard_of(b"user7"), "{key:?}");
    }
    // Without a pair of braces, or with nothing between them, the whole key counts.
    let shard_of_full_key = |key: &[u8]| ShardId(jump(xxh64(key, 0), SHARD_COUNT));
    for key in [b"{}x".as_slice(), b"}x{", b"{x", b"x}", b"{}{user7}"] {
        assert_eq!(shard_of(key), shard_of_full_key(key), "{key:?}");
    }
}

#[test]
fn prefix_has_a_shard_only_if_it_has_a_whole_tag() {
    let shard = shard_of(b"cart:{user7}:apples");
    assert_eq!(shard_of_prefix(b"cart:{user7}"), Some(shard));
    assert_eq!(shard_of_prefix(b"cart:{user7}:{"), Some(shard));
    for prefix in ["", "cart:", "cart:{user7", "{}", "{}{user7}", "}user7{"] {
        assert_eq!(shard_of_prefix(prefix.as_bytes()), None, "{prefix}");
    }
}
