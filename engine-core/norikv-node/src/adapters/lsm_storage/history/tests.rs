use bytes::Bytes;
use norikv_protocol::Change;
use norikv_types::{GroupId, Mutant, Prng, Term, Version};
use std::string::ToString;
use std::vec;

use super::*;

fn event(index: u64, key: &str) -> WatchEvent {
    WatchEvent {
        group: GroupId(1),
        key: Bytes::copy_from_slice(key.as_bytes()),
        version: Version {
            term: Term(1),
            index: LogIndex(index),
        },
        change: Change::Delete,
    }
}

fn writes(prefix: &[u8]) -> Filter<'_> {
    Filter {
        keys: Keys::Prefix(prefix),
        expiries: false,
    }
}

fn indexes(seen: &EventPage) -> Vec<u64> {
    let events = seen.events.iter();
    events.map(|event| event.version.index.0).collect()
}

#[test]
fn events_come_once_and_in_order_for_any_page_size() {
    let mut history = History::new(LogIndex(4));
    for index in 5..105 {
        // Every third entry changes three keys at once.
        let keys = 1 + 2 * u64::from(index % 3 == 0);
        let events = (0..keys).map(|key| event(index, &key.to_string()));
        history.add(events, LogIndex(index));
    }
    for limit in [1, 2, 3, 7, 1_000] {
        let (mut after, mut all) = (LogIndex(4), Vec::new());
        while after < LogIndex(104) {
            let seen = history
                .events_after(after, writes(b""), limit, u64::MAX)
                .unwrap();
            assert!(seen.up_to > after, "a page goes on");
            assert!(seen.events.len() < limit + 3);
            all.extend(indexes(&seen));
            after = seen.up_to;
        }
        let expected: Vec<u64> = (5..105)
            .flat_map(|index| vec![index; if index % 3 == 0 { 3 } else { 1 }])
            .collect();
        assert_eq!(all, expected, "limit {limit}");
    }
}

#[test]
fn prefix_watch_skips_other_keys() {
    let mut history = History::new(LogIndex(0));
    history.add(
        vec![event(1, "a"), event(2, "b"), event(3, "ab")],
        LogIndex(9),
    );
    let seen = history
        .events_after(LogIndex(0), writes(b"a"), 10, u64::MAX)
        .unwrap();
    assert_eq!((indexes(&seen), seen.up_to), (vec![1, 3], LogIndex(9)));
    let seen = history
        .events_after(LogIndex(0), writes(b"a"), 1, u64::MAX)
        .unwrap();
    assert_eq!((indexes(&seen), seen.up_to), (vec![1], LogIndex(1)));
    let seen = history
        .events_after(LogIndex(0), writes(b"c"), 10, u64::MAX)
        .unwrap();
    assert_eq!((indexes(&seen), seen.up_to), (vec![], LogIndex(9)));
}

#[test]
fn compacted_cursor_gets_oldest_position() {
    let mut history = History::new(LogIndex(0));
    for index in 1..=100 {
        history.add(vec![event(index, "k")], LogIndex(index));
    }
    history.evict(90 * (EVENT_BYTES + 1));
    assert_eq!(
        history.events_after(LogIndex(89), writes(b""), 100, u64::MAX),
        Err(LogIndex(90))
    );
    let seen = history
        .events_after(LogIndex(90), writes(b""), 100, u64::MAX)
        .unwrap();
    assert_eq!(indexes(&seen), (91..=100).collect::<Vec<u64>>());
    let mut large = event(101, "k");
    large.change = Change::Put {
        value: vec![0; 100_000].into(),
        expires_at: None,
    };
    history.add(vec![large], LogIndex(101));
    history.evict(u64::MAX);
    let seen = history
        .events_after(LogIndex(100), writes(b""), 1, u64::MAX)
        .unwrap();
    assert_eq!(indexes(&seen), [101], "the newest one is always there");
    history.reset(LogIndex(200));
    assert_eq!(
        history.events_after(LogIndex(199), writes(b""), 1, u64::MAX),
        Err(LogIndex(200))
    );
}

#[test]
fn cursor_ahead_of_replica_gets_no_events_and_is_unchanged() {
    let history = History::new(LogIndex(5));
    let seen = history
        .events_after(LogIndex(8), writes(b""), 1, u64::MAX)
        .unwrap();
    assert_eq!((indexes(&seen), seen.up_to), (vec![], LogIndex(8)));
}

/// The first test must detect this mutant.
#[test]
fn the_mutant_leaves_the_last_event_of_a_page_out() {
    let mut history = History::new(LogIndex(0));
    history.add(vec![event(1, "a"), event(2, "b")], LogIndex(2));
    let _planted = Mutant::WatchSkipsAVersion.plant();
    let seen = history
        .events_after(LogIndex(0), writes(b""), 9, u64::MAX)
        .unwrap();
    assert_eq!((indexes(&seen), seen.up_to), (vec![1], LogIndex(2)));
}

#[test]
fn summary_hides_no_evicted_event() {
    let mut prng = Prng::new(1);
    let mut evicted = Evicted::new(LogIndex(0));
    let mut keys = Vec::new();
    for index in (1..=300).map(|nth| LogIndex(nth * 4_000)) {
        let len = 2 + prng.below(5);
        let key = Vec::from_iter((0..len).map(|_| prng.below(6).to_le_bytes()[0]));
        evicted.add(&key, index);
        keys.push((key, index));
        for (key, index) in &keys {
            let len = usize::try_from(prng.below(8)).unwrap().min(key.len());
            assert!(evicted.last_of(Keys::Prefix(&key[..len])) >= *index);
        }
    }
}

#[test]
fn evicted_expiries_end_only_the_watches_that_ask_for_them() {
    let mut history = History::new(LogIndex(0));
    history.add(vec![event(1, "a"), event(2, "a")], LogIndex(2));
    history.mark_expiries([LogIndex(1)].into());
    history.evict(u64::MAX);
    let watch = |expiries| {
        history.events_after(
            LogIndex(0),
            Filter {
                keys: Keys::Prefix(b""),
                expiries,
            },
            9,
            u64::MAX,
        )
    };
    assert_eq!(indexes(&watch(false).unwrap()), [2]);
    assert_eq!(watch(true), Err(LogIndex(1)));
}
