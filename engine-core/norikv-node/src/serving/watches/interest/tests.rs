use norikv_types::Prng;

use super::*;
use alloc::vec::Vec;

/// Keys and prefixes of few letters, so that many of them share prefixes.
fn draw(prng: &mut Prng) -> Bytes {
    let len = prng.below(6);
    (0..len)
        .map(|_| b'a' + u8::try_from(prng.below(3)).unwrap_or(0))
        .collect()
}

#[test]
fn key_matches_exactly_the_watches_of_its_prefixes() {
    let mut prng = Prng::new(7);
    for _ in 0..500 {
        let watched: Vec<Bytes> = (0..prng.below(12)).map(|_| draw(&mut prng)).collect();
        let mut prefixes = Prefixes::new();
        for (id, prefix) in (0..).zip(&watched) {
            prefixes
                .entry(prefix.clone())
                .or_default()
                .insert(WatchId(id));
        }
        for _ in 0..20 {
            let key = draw(&mut prng);
            let mut found = BTreeSet::new();
            collect(&prefixes, &key, &mut found);
            let watched = (0..).map(WatchId).zip(&watched);
            let expected = watched.filter(|(_, prefix)| key.starts_with(prefix));
            assert_eq!(found, expected.map(|(id, _)| id).collect(), "{key:?}");
        }
    }
}

#[test]
fn removed_watches_leave_no_state() {
    let mut interest = Interest::default();
    let prefix = Bytes::from_static(b"a");
    for group in [None, Some(GroupId(1))] {
        interest.add(group, &prefix, WatchId(1));
        interest.add(group, &prefix, WatchId(2));
        interest.remove(group, &prefix, WatchId(1));
        interest.remove(group, &prefix, WatchId(2));
    }
    assert!(interest.0.is_empty());
}
