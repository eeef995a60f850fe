//! Reads of many keys while another client renames one of them.

use std::sync::Arc;

use bytes::Bytes;

use crate::store::{Store, apart_from_a, unknown};
use crate::tests::{ask, client};

#[tokio::test]
async fn read_sees_a_key_once_while_it_is_renamed_and_writes_only_after_a_conflict() {
    let b = apart_from_a();
    for (command, replies) in [
        ("MGET", &["*2 $1 1 $-1", "*2 $-1 $1 1"][..]),
        ("EXISTS", &[":1"]),
    ] {
        // Each bit says whether the key is renamed before one of the reads.
        for schedule in 0..16 {
            let store = Arc::new(Store::open());
            let mut client = client(&store);
            ask(&mut client, &["SET a 1"]).await;
            let mut renames = [("a", b), (b, "a")].into_iter().cycle();
            let before_each =
                (0..4).map(|bit| ((schedule >> bit) & 1 == 1).then(|| renames.next()));
            store.state().concurrent_renames = before_each.map(Option::flatten).collect();
            let reply = ask(&mut client, &[&format!("{command} a {b}")]).await;
            assert!(replies.contains(&&*reply), "{schedule:04b}: {reply}");
            let has_written = store.state().calls.contains(&"execute");
            assert_eq!(has_written, schedule > 1, "{schedule:04b}");
        }
    }
}

#[tokio::test]
async fn mget_never_reports_an_unknown_outcome() {
    let store = Arc::new(Store::open());
    let mut client = client(&store);
    ask(&mut client, &["SET {t}a 1"]).await;
    store.state().concurrent_renames = [None, Some(("{t}a", "{t}b"))].into();
    store.state().failure = Some(unknown());
    let reply = ask(&mut client, &["MGET {t}a {t}b"]).await;
    assert!(reply.starts_with("-TRYAGAIN"), "{reply}");
}

#[tokio::test]
async fn quiet_read_needs_no_log_entry_and_only_the_groups_of_its_keys() {
    let store = Arc::new(Store::open());
    let mut client = client(&store);
    ask(&mut client, &["MSET {t}a 1 {t}b 2"]).await;
    for (command, reply, calls) in [
        ("EXISTS {t}a {t}a".to_owned(), ":2", &["get"][..]),
        ("EXISTS x x".to_owned(), ":0", &["get"]),
        ("TOUCH {t}a {t}b".to_owned(), ":2", &["get group"; 2]),
        ("EXISTS {t}a {t}x {t}y".to_owned(), ":1", &["get group"; 2]),
        (
            format!("EXISTS {{t}}a{}", absent_keys(2_048)),
            ":1",
            &["get group"; 6],
        ),
    ] {
        store.state().calls.clear();
        assert_eq!(ask(&mut client, &[&command]).await, reply, "{command:.30}");
        assert_eq!(store.state().calls, calls, "{command:.30}");
    }
}

fn absent_keys(count: usize) -> String {
    (0..count).map(|nth| format!(" {{t}}absent{nth}")).collect()
}

/// Its values take three pages. One of them is renamed after the first page.
fn with_large_values() -> Arc<Store> {
    let store = Arc::new(Store::open());
    for key in ["{t}a", "{t}b", "{t}c"] {
        let value = Bytes::from(vec![b'x'; 1 << 20]);
        store.state().put(key.into(), value, None);
    }
    store.state().concurrent_renames = [None, Some(("{t}a", "{t}d"))].into();
    store
}

const LARGE_MGET: &str = "MGET {t}a {t}b {t}c {t}d";

/// For each value of an `MGET`, whether it exists.
fn presence(reply: &str) -> Vec<bool> {
    let lengths = reply.split(' ').filter(|word| word.starts_with('$'));
    lengths.map(|length| length != "$-1").collect()
}

#[tokio::test]
async fn quiet_mget_continues_incomplete_pages() {
    let store = with_large_values();
    store.state().concurrent_renames.clear();
    let reply = ask(&mut client(&store), &[LARGE_MGET]).await;
    assert_eq!(presence(&reply), [true, true, true, false]);
    assert_eq!(store.state().calls, ["get group"; 6]);
}

#[tokio::test]
async fn contended_read_above_the_limits_of_a_transaction_takes_a_snapshot() {
    for losses in [0, 3] {
        let store = with_large_values();
        store.state().snapshot_losses = losses;
        let reply = ask(&mut client(&store), &[LARGE_MGET]).await;
        assert_eq!(presence(&reply), [false, true, true, true]);
        let state = store.state();
        assert!(!state.calls.contains(&"execute") && !state.calls.contains(&"get"));
        assert_eq!(
            (state.calls.last(), state.pins.len()),
            (Some(&"release"), 0)
        );
    }
    let store = with_large_values();
    let command = format!("EXISTS {{t}}a {{t}}d{}", absent_keys(1_024));
    store.state().concurrent_renames.push_front(None);
    assert_eq!(ask(&mut client(&store), &[&command]).await, ":1");
    assert_eq!(store.state().calls.last(), Some(&"snapshot scan"));
}

#[tokio::test]
async fn read_that_keeps_losing_its_snapshot_fails() {
    let store = with_large_values();
    store.state().snapshot_losses = 4;
    let reply = ask(&mut client(&store), &[LARGE_MGET]).await;
    assert!(reply.starts_with("-TRYAGAIN"), "{reply:.99}");
}

#[tokio::test]
async fn contended_read_goes_key_by_key_in_a_cluster_without_snapshots() {
    let store = with_large_values();
    store.state().lacks_snapshots = true;
    let reply = ask(&mut client(&store), &[LARGE_MGET]).await;
    assert_eq!(presence(&reply), [false, true, true, true]);
    assert!(store.state().calls.ends_with(&["get"; 4]));
}

#[tokio::test]
async fn keys_and_dbsize_read_one_snapshot() {
    for (command, begins) in [("KEYS *", "*10501 "), ("DBSIZE", ":10501")] {
        for losses in [0, 3] {
            let store = Arc::new(Store::open());
            let keys = (0..10_500).map(|nth| format!("k{nth}"));
            for key in keys.chain(["a".to_owned()]) {
                store.state().put(key.into(), Bytes::new(), None);
            }
            // The key moves from the first page to the last.
            store.state().concurrent_renames = [None, Some(("a", "z"))].into();
            store.state().snapshot_losses = losses;
            let reply = ask(&mut client(&store), &[command]).await;
            assert!(reply.starts_with(begins), "{reply:.99}");
            assert!(store.state().pins.is_empty());
        }
    }
}
