use super::*;

fn range(range: impl KeyBounds) -> (Bytes, Bytes) {
    tree_range(3, &range)
}

#[test]
fn tree_range_stays_inside_keyspace() {
    let (a, b) = (Bytes::from("a"), Bytes::from("b"));
    assert_eq!(range(..), (Bytes::from("\0\x03"), Bytes::from("\0\x04")));
    assert_eq!(
        range(a.clone()..b.clone()),
        (Bytes::from("\0\x03a"), Bytes::from("\0\x03b"))
    );
    assert_eq!(
        range((Bound::Excluded(a), Bound::Included(b))),
        (Bytes::from("\0\x03a\0"), Bytes::from("\0\x03b\0"))
    );
}

#[test]
fn prefix_of_0xff_bytes_ends_at_keyspace_end() {
    let of = |prefix: &[u8]| tree_range_of_prefix(3, prefix).1;
    assert_eq!(of(b"ab"), Bytes::from("\0\x03ac"));
    assert_eq!(of(b"a\xff"), Bytes::from("\0\x03b"));
    assert_eq!(of(b"\xff\xff"), Bytes::from("\0\x04"));
    assert_eq!(of(b""), Bytes::from("\0\x04"));
    let last = tree_range_of_prefix(255, b"\xff").1;
    assert_eq!(
        last,
        Bytes::from("\x01"),
        "which is behind all of keyspace 255"
    );
}

#[test]
fn stack_and_heap_tree_keys_are_equal() {
    for len in [0, 1, SHORT_BYTES - ID_BYTES, SHORT_BYTES - 1, 300] {
        let key = alloc::vec![7; len];
        with_tree_key(0x0102, &key, |tree| {
            assert_eq!(*tree, tree_key(0x0102, &key));
            assert_eq!((id_of(tree), user_key(tree)), (0x0102, &key[..]));
        });
    }
}
