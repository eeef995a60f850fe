use std::collections::BTreeSet;

use super::*;

#[test]
fn metadata_ranges_are_disjoint_and_cover_their_groups_keys() {
    let groups = [GroupId(0), GroupId(1), GroupId(255), GroupId(u32::MAX)];
    let mut keys = BTreeSet::new();
    for group in groups {
        let own = [
            group_key(group).to_vec().into(),
            slot_key(group, None, 0),
            slot_key(group, None, u32::MAX),
        ];
        assert!(own.is_sorted(), "{group}");
        for key in own {
            for other in groups {
                let range = metadata_range(other);
                assert_eq!(range.contains(&key), other == group, "{key:?} in {other}");
            }
            assert!(!data_range(&(ShardId(0)..ShardId(1024))).contains(&key));
            assert!(keys.insert(key));
        }
    }
}

#[test]
fn data_key_lies_only_in_the_range_of_its_shard() {
    for key in [b"".as_slice(), b"\0", b"\xff\xff\xff\xff", b"hello"] {
        let stored = data_key(ShardId(1023), key);
        assert_eq!(user_key(&stored), key);
        assert_eq!(shard_in(&stored), Some(ShardId(1023)));
        assert!(data_range(&(ShardId(1023)..ShardId(1024))).contains(&stored));
        assert!(!data_range(&(ShardId(0)..ShardId(1023))).contains(&stored));
    }
}

#[test]
fn metadata_keys_belong_to_no_shard() {
    for stored in [
        &group_key(GroupId(2))[..],
        &slot_key(GroupId(0), None, 9),
        INDEX_PREFIX,
    ] {
        assert_eq!(shard_in(stored), None);
    }
    assert_eq!(shard_in(&[2, 1]), None);
}

#[test]
fn the_layout_is_as_written() {
    assert_eq!(group_key(GroupId(7)), [1, 0, 0, 0, 7, 0].as_slice());
    let slot = slot_key(GroupId(0x0102_0304), None, 0x102);
    assert_eq!(slot, [1, 1, 2, 3, 4, 1, 0, 0, 1, 2].as_slice());
    assert!(slot_ranges(GroupId(0x0102_0304))[0].contains(&slot));
    assert!(!slot_ranges(GroupId(0x0102_0304))[0].contains(&group_key(GroupId(0x0102_0304))[..]));
    let data = data_key(ShardId(0x102), b"k");
    assert_eq!(data, [2, 1, 2, b'k'].as_slice());
    assert_eq!(
        index_mark_key(GroupId(7)),
        [3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 7]
    );
    assert_eq!(INDEX_PREFIX, [3, 0, 0, 0, 0, 0, 1]);
}

#[test]
fn the_successor_is_the_lowest_key_above_the_prefix() {
    assert_eq!(successor(b""), None);
    assert_eq!(successor(b"\xff\xff"), None);
    assert_eq!(successor(b"a").as_deref(), Some(b"b".as_slice()));
    assert_eq!(successor(b"a\xff\xff").as_deref(), Some(b"b".as_slice()));
    let next = successor(b"\xff\xfe\xff");
    assert_eq!(next.as_deref(), Some(b"\xff\xff".as_slice()));
}
