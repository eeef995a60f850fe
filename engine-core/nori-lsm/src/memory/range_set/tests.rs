use alloc::vec::Vec;

use bytes::Bytes;
use nori_sstable::{RangeTombstone, RangeTombstones, SeqNo};
use norikv_types::Prng;

use super::RangeSet;

fn tombstone(start: u64, end: u64, seqno: u64) -> RangeTombstone {
    let key = |number: u64| Bytes::copy_from_slice(&number.to_be_bytes());
    RangeTombstone {
        start: key(start),
        end: key(end),
        seqno: SeqNo(seqno),
    }
}

#[test]
fn lookup_returns_newest_tombstone_visible_at_seqno() {
    let (set, mut prng, mut all) = (RangeSet::default(), Prng::new(1), Vec::new());
    for seqno in (2..140).step_by(2) {
        let start = prng.below(40);
        all.push(tombstone(start, start + 1 + prng.below(8), seqno));
        set.add(all[all.len() - 1].clone());
    }
    let all = RangeTombstones::new(all);
    for at in (0..142).map(SeqNo) {
        for key in (0..50_u64).map(u64::to_be_bytes) {
            let expected = all.covering(&key, at);
            assert_eq!(set.covering(&key, at), expected);
            let sets = set.at(at);
            assert_eq!(sets.iter().find_map(|set| set.covering(&key, at)), expected);
        }
    }
}

#[test]
fn nested_tombstones_take_linear_space() {
    let set = RangeSet::default();
    (1..=1_000).for_each(|head| set.add(tombstone(0, head, head)));
    let nodes = set.nodes.read();
    let stored: u64 = nodes.iter().map(|node| node.newest.len()).sum();
    assert_eq!(stored, 1_000);
}
