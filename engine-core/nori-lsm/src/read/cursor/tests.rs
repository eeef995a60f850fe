//! What reads cost, counted in moves of the merge.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use nori_env::{MemStore, OsEntropy, SystemClock};

use super::Cursor;
use crate::{Error, Log, Lsm, Options};

fn store() -> Lsm {
    let options = Options {
        log: Log::External,
        ..Options::default()
    };
    let store = Arc::new(MemStore::new());
    Lsm::open_in(store, Arc::new(SystemClock), Arc::new(OsEntropy), options).unwrap()
}

fn key(number: u32) -> [u8; 4] {
    number.to_be_bytes()
}

fn moves(cursor: &Cursor) -> u64 {
    cursor.merge().moves
}

#[test]
fn a_key_with_many_versions_is_found_in_few_moves() {
    let lsm = store();
    for key in [b"a", b"b", b"c"] {
        lsm.put(key, b"old").unwrap();
    }
    let old = lsm.snapshot();
    for version in 0..5_000 {
        lsm.put(b"b", &key(version)).unwrap();
    }
    for (snapshot, value) in [(old, &b"old"[..]), (lsm.snapshot(), &key(4_999))] {
        let mut cursor = lsm.cursor(&snapshot);
        assert!(cursor.seek(b"b").unwrap());
        assert_eq!(cursor.value().unwrap(), value);
        assert!(cursor.next().unwrap() && cursor.prev().unwrap());
        assert_eq!(cursor.value().unwrap(), value);
        assert!(cursor.prev().unwrap() && cursor.key() == b"a");
        assert!(moves(&cursor) < 60, "{}", moves(&cursor));
    }
}

#[test]
fn transaction_cursor_skips_later_writes_in_few_moves() {
    let lsm = store();
    let mut transaction = lsm.transaction();
    transaction.put(b"a", b"seen");
    let mut cursor = transaction.cursor(..);
    for version in 0..1_000 {
        transaction.put(b"a", &key(version));
    }
    for to_end in [Cursor::first, Cursor::last] {
        assert!(to_end(&mut cursor).unwrap());
        assert_eq!(cursor.value().unwrap(), b"seen");
    }
    assert!(moves(&cursor) < 60, "{}", moves(&cursor));
}

#[test]
fn queue_head_is_found_in_few_moves_after_point_or_range_deletes() {
    let removals: [fn(&Lsm, u32); 3] = [
        |lsm, head| _ = lsm.delete(&key(head)).unwrap(),
        |lsm, head| _ = lsm.delete_range(b"", &key(head + 1)).unwrap(),
        |lsm, head| _ = lsm.delete_range(&key(head), &key(head + 1)).unwrap(),
    ];
    for remove in removals {
        let lsm = store();
        let mut all = 0;
        for tail in 0..3_000 {
            lsm.put(&key(tail), b"job").unwrap();
            let Some(head) = tail.checked_sub(10) else {
                continue;
            };
            remove(&lsm, head);
            if tail % 1_000 == 0 {
                lsm.flush().unwrap();
            }
            let mut cursor = lsm.cursor(&lsm.snapshot());
            assert!(cursor.first().unwrap() && cursor.key() == key(head + 1));
            all += moves(&cursor);
        }
        assert!(all < 3_000 * 50, "{all}");
    }
}

#[test]
fn last_key_is_found_in_few_moves_despite_trailing_tombstones() {
    let lsm = store();
    for number in 0..2_000 {
        lsm.put(&key(number), b"job").unwrap();
    }
    let mut all = 0;
    for last in (0..2_000).rev() {
        let mut cursor = lsm.cursor(&lsm.snapshot());
        assert!(cursor.last().unwrap() && cursor.key() == key(last));
        all += moves(&cursor);
        lsm.delete(&key(last)).unwrap();
    }
    assert!(all < 2_000 * 50, "{all}");
}

#[test]
fn ascending_seeks_move_only_the_sources_that_are_behind() {
    let lsm = store();
    lsm.put(&key(1_000), b"far").unwrap();
    lsm.flush().unwrap();
    for number in 0..100 {
        lsm.put(&key(2 * number), b"near").unwrap();
    }
    let mut cursor = lsm.cursor(&lsm.snapshot());
    for number in 0..50 {
        assert!(cursor.seek(&key(4 * number + 1)).unwrap());
        assert_eq!(cursor.key(), key(4 * number + 2));
    }
    assert_eq!((cursor.merge().seeks, moves(&cursor)), (1, 49));
    assert!(cursor.seek(&key(0)).unwrap() && cursor.key() == key(0));
}

#[test]
fn keys_with_a_long_common_prefix_are_returned_once_and_within_the_range() {
    let lsm = store();
    let long = |number| [&[7; 20][..], &key(number)].concat();
    for number in [0, 1, 1, 2, 3] {
        lsm.put(&long(number), b"value").unwrap();
    }
    let found = lsm.range(long(0)..long(3)).map(|entry| entry.unwrap().0);
    assert!(found.eq([0, 1, 2].map(long)));
}

/// Runs a service registry: each round puts three keys from `name`, deletes them and lists all
/// keys. Returns the moves of the scans, for each thousand rounds.
fn registry_moves(rounds: u32, live: u32, is_forward: bool, name: impl Fn(u32) -> u32) -> Vec<u64> {
    let lsm = store();
    for number in 0..400 {
        lsm.delete(&key(number)).unwrap();
    }
    for number in 0..live {
        let between = [&key(number * (u32::MAX / live))[..], b"live"].concat();
        lsm.put(&between, b"up").unwrap();
    }
    let mut thousands = vec![0; rounds as usize / 1_000];
    for round in 0..rounds {
        let keys = [0, 1, 2].map(|nth| key(name(3 * round + nth)));
        for key in &keys {
            lsm.put(key, b"up").unwrap();
        }
        for key in &keys {
            lsm.delete(key).unwrap();
        }
        let mut cursor = lsm.cursor(&lsm.snapshot());
        type Move = fn(&mut Cursor) -> Result<bool, Error>;
        let (begin, step): (Move, Move) = if is_forward {
            (Cursor::first, Cursor::next)
        } else {
            (Cursor::last, Cursor::prev)
        };
        let mut listed = u32::from(begin(&mut cursor).unwrap());
        while step(&mut cursor).unwrap() {
            listed += 1;
        }
        assert_eq!(listed, live, "round {round}");
        thousands[round as usize / 1_000] += moves(&cursor);
    }
    thousands
}

fn scattered(number: u32) -> u32 {
    number.wrapping_mul(0x9e37_79b9)
}

#[test]
fn registry_scans_do_not_get_slower() {
    let names: [fn(u32) -> u32; 4] = [
        |number| 100 * (1 + number % 3),
        |number| number,
        |number| u32::MAX - number,
        scattered,
    ];
    for (nth, name) in names.into_iter().enumerate() {
        for is_forward in [true, false] {
            let moves = registry_moves(5_000, 0, is_forward, name);
            let is_steady = moves.iter().all(|later| *later <= moves[0] * 5 / 4);
            assert!(is_steady, "names {nth}, forward {is_forward}: {moves:?}");
        }
    }
}

#[test]
fn registry_scans_cost_a_few_moves_for_each_live_key() {
    let live = 50;
    let moves = registry_moves(3_000, live, true, scattered);
    // By now, 180 keys have been deleted between each two live keys, with two entries each.
    assert!(moves[2] < 1_000 * u64::from(live) * 50, "{moves:?}");
}

#[test]
fn gap_is_not_checked_until_the_steps_have_cost_as_much() {
    let lsm = store();
    for number in 0..10_000 {
        lsm.delete(&key(number)).unwrap();
    }
    assert_eq!(lsm.range(..).count(), 0);
    for number in 10_000..14_000 {
        lsm.put(&key(number), b"elsewhere").unwrap();
    }
    let mut cursor = lsm.cursor(&lsm.snapshot());
    assert!(cursor.first().unwrap() && cursor.key() == key(10_000));
    assert!((980..1_020).contains(&moves(&cursor)), "{}", moves(&cursor));
}
