use std::time::Duration;

use norikv_protocol::{Change, Failure};
use norikv_types::{Term, Version};

use super::super::fake::{FakeNode, Reply};
use super::*;
use crate::Config;

fn at(positions: &[u64]) -> Vec<(GroupId, LogIndex)> {
    let position = |(group, index): (u32, &u64)| (GroupId(group), LogIndex(*index));
    (0..).zip(positions).map(position).collect()
}

fn event(group: u32, key: &'static str, index: u64) -> WatchEvent {
    WatchEvent {
        group: GroupId(group),
        key: Bytes::from_static(key.as_bytes()),
        version: Version {
            term: Term(1),
            index: LogIndex(index),
        },
        change: Change::Delete,
    }
}

fn scanned(pages: &[(Option<&'static str>, &[u64])]) -> ScannedRanges {
    let mut scanned = ScannedRanges::default();
    for (last, positions) in pages {
        let last = last.map(|last| Bytes::from_static(last.as_bytes()));
        scanned.add(last, at(positions));
    }
    scanned
}

#[test]
fn watch_starts_at_lowest_position_of_each_group() {
    assert_eq!(scanned(&[]).lowest(), at(&[]));
    // A stale page may have been read at an earlier one than the page before.
    let pages = scanned(&[(Some("c"), &[4, 9]), (Some("f"), &[6, 8]), (None, &[7, 10])]);
    assert_eq!(pages.lowest(), at(&[4, 8]));
}

#[test]
fn scan_includes_event_if_its_page_was_read_after_it() {
    let pages = scanned(&[(Some("c"), &[4, 9]), (Some("f"), &[6, 8]), (None, &[7, 10])]);
    let cases = [
        (event(0, "a", 4), true),
        (event(0, "a", 5), false),
        (event(0, "c", 5), false),
        (event(0, "ca", 6), true),
        (event(1, "f", 9), false),
        (event(1, "z", 10), true),
        (event(1, "z", 11), false),
        (event(2, "z", 1), false),
    ];
    for (event, is) in cases {
        assert_eq!(pages.includes(&event), is, "{event:?}");
    }
    // Nobody read behind the last page.
    let part = scanned(&[(Some("c"), &[4, 9])]);
    assert!(part.includes(&event(0, "c", 4)) && !part.includes(&event(0, "d", 4)));
}

#[test]
fn pages_are_forgotten_once_the_watch_has_passed_them_all() {
    let mut pages = scanned(&[(Some("c"), &[4, 9]), (None, &[6, 8])]);
    for (positions, left) in [([5, 20], 2), ([6, 8], 2), ([6, 9], 0)] {
        pages.passed(&cursor::format(&at(&positions)));
        assert_eq!(pages.pages.len(), left, "{positions:?}");
    }
}

#[test]
fn pages_read_at_same_positions_are_merged() {
    let pages = scanned(&[(Some("c"), &[4, 9]), (Some("f"), &[4, 9]), (None, &[4, 9])]);
    assert_eq!(pages.pages.len(), 1);
    assert!(pages.includes(&event(0, "z", 4)));
}

fn page(keys: &[&str], positions: &[u64], more: bool) -> Reply {
    let item = |key: &&str| {
        format!(r#"{{"key":"{key}","value":"v","version":{{"term":1,"index":1}}}}"#) + "\n"
    };
    let text: String = keys.iter().map(item).collect();
    let reply = Reply::page(&cursor::format(&at(positions)), &text);
    match (more, keys.last()) {
        (true, Some(last)) => reply.with(CURSOR, *last),
        _ => reply,
    }
}

#[tokio::test]
async fn scan_then_watch_shows_each_change_once() {
    let delete = |key: &str, index: u64| {
        format!(
            r#"{{"event":"delete","group":0,"key":"{key}","version":{{"term":1,"index":{index}}}}}"#
        ) + "\n"
    };
    let last = cursor::format(&at(&[9, 3]));
    let line = format!(r#"{{"event":"cursor","cursor":"{last}"}}"#) + "\n";
    let events: String = ["a", "c", "a", "c"]
        .iter()
        .zip([5, 6, 7, 8])
        .map(|(key, index)| delete(key, index))
        .collect();
    let node = FakeNode::start(vec![
        page(&["a", "b"], &[4, 3], true),
        page(&["c"], &[6, 3], false),
        Reply::text(&[&events, &line]).and_keep_open(),
    ])
    .await;
    let client = Client::new(Config::new([node.address.clone()]));
    let mut scan = client.scan_all(b"", Consistency::Follower);
    assert_eq!(scan.cursor(), "");
    let mut keys = Vec::new();
    while let Some(items) = scan.next(2).await.unwrap() {
        keys.extend(items.into_iter().map(|item| item.key));
    }
    assert_eq!(keys, ["a", "b", "c"]);
    let lowest = cursor::format(&at(&[4, 3]));
    assert_eq!(scan.cursor(), lowest);
    let mut watch = scan.watch();
    let watched = watch.next().await.unwrap();
    let indexes: Vec<_> = watched
        .events
        .iter()
        .map(|event| event.version.index.0)
        .collect();
    assert_eq!(indexes, [5, 7, 8], "6 was shown by the second page");
    assert_eq!(watched.cursor, last);
    assert_eq!(
        node.requests(),
        [
            "/kv?prefix=&limit=2&consistency=follower".to_owned(),
            "/kv?prefix=&limit=2&consistency=follower&cursor=b".to_owned(),
            format!("/watch?prefix=&cursor={lowest}&expiries=true"),
        ]
    );
}

#[tokio::test]
async fn page_without_valid_watch_cursor_is_refused() {
    let without_cursor = Reply::text(&[
        r#"{"key":"a","value":"v","version":{"term":1,"index":1}}"#,
        "\n",
    ]);
    let bad_cursor = Reply::page("nonsense!", "");
    for reply in [without_cursor, bad_cursor] {
        let node = FakeNode::start(vec![reply]).await;
        let client = Client::new(Config::new([node.address.clone()]));
        let error = client.scan_all(b"", Consistency::Lease).next(9).await;
        assert!(matches!(error, Err(Error::Foreign { .. })), "{error:?}");
    }
}

#[tokio::test]
async fn scan_resumes_after_key_and_reports_whether_more_follow() {
    let node = FakeNode::start(vec![page(&["c"], &[4], true), page(&["d"], &[4], false)]).await;
    let client = Client::new(Config::new([node.address.clone()]));
    let mut scan = client.scan_all(b"", Consistency::Lease).after("b");
    for (key, more) in [("c", true), ("d", false)] {
        let items = scan.next(1).await.unwrap().unwrap();
        assert_eq!((&items[0].key[..], scan.has_more()), (key.as_bytes(), more));
    }
    assert_eq!(
        node.requests(),
        [
            "/kv?prefix=&limit=1&consistency=lease&cursor=b",
            "/kv?prefix=&limit=1&consistency=lease&cursor=c",
        ]
    );
    // Nothing was read of what lies before it.
    assert!(scan.scanned.includes(&event(0, "c", 4)) && !scan.scanned.includes(&event(0, "b", 4)));
}

/// A page of one key from a snapshot, with the cursor `next`.
fn snapshot_page(key: &str, continuity: &str, next: Option<&str>) -> Reply {
    let reply = page(&[key], &[4], false).with(SNAPSHOT, continuity);
    next.into_iter()
        .fold(reply, |reply, next| reply.with(CURSOR, next))
}

fn accepted() -> Reply {
    Reply::text(&[]).with_status(202)
}

fn lost() -> Reply {
    Reply::failure(&Failure::rejected(ErrorKind::SnapshotLost, "gone"))
}

async fn start(replies: Vec<Reply>) -> (FakeNode, Client) {
    let node = FakeNode::start(replies).await;
    let client = Client::new(Config::new([node.address.clone()]));
    (node, client)
}

fn is_strict(node: &FakeNode, nth: usize) -> bool {
    node.header(nth, "prefer").unwrap().contains(ONE_SNAPSHOT)
}

#[tokio::test]
async fn idle_scan_renews_its_latest_cursor_and_releases_it_when_dropped() {
    let (node, client) = start(vec![
        snapshot_page("a", "new", Some("A")),
        snapshot_page("b", "same", Some("B")),
        accepted(),
        accepted(),
        accepted(),
    ])
    .await;
    let mut scan = client.scan_all(b"", Consistency::Linearizable);
    scan.next(1).await.unwrap();
    scan.next(1).await.unwrap();
    assert!(scan.is_snapshot() && is_strict(&node, 0) && is_strict(&node, 1));
    assert!(node.requests()[1].ends_with("&cursor=A"));
    assert_eq!(node.request_line(2).await, "PUT /snapshot?cursor=B");
    assert_eq!(node.request_line(3).await, "PUT /snapshot?cursor=B");
    drop(scan);
    assert_eq!(node.request_line(4).await, "DELETE /snapshot?cursor=B");
}

#[tokio::test]
async fn scan_of_an_older_cluster_has_nothing_to_renew() {
    let (_node, client) = start(vec![page(&["a"], &[4], true)]).await;
    let mut scan = client.scan_all(b"", Consistency::Linearizable);
    scan.next(1).await.unwrap();
    assert!(!scan.is_snapshot() && scan.pin.is_none());
}

#[tokio::test]
async fn page_that_covers_the_limit_pins_nothing() {
    let (node, client) = start(vec![snapshot_page("a", "new", Some("A")); 2]).await;
    let mut scan = client
        .scan_all(b"", Consistency::Linearizable)
        .with_limit(1);
    assert!(scan.next(9).await.unwrap().is_some() && scan.next(9).await.unwrap().is_none());
    assert!(scan.has_more() && scan.pin.is_none());
    client
        .scan(b"", None, 1, Consistency::Linearizable)
        .await
        .unwrap();
    assert!(!is_strict(&node, 0) && !is_strict(&node, 1));
}

#[tokio::test]
async fn scan_fails_rather_than_continue_on_another_state() {
    for second in [
        lost(),
        snapshot_page("b", "new", None),
        page(&["b"], &[4], false),
    ] {
        let (_node, client) = start(vec![snapshot_page("a", "new", Some("A")), second]).await;
        let mut scan = client.scan_all(b"", Consistency::Linearizable);
        scan.next(1).await.unwrap();
        let error = scan.next(1).await.unwrap_err();
        assert!(
            matches!(&error, Error::Refused(body) if body.code == ErrorKind::SnapshotLost),
            "{error}"
        );
    }
}

#[tokio::test]
async fn per_group_is_sent_as_follower() {
    let (node, client) = start(vec![page(&["a"], &[4], false)]).await;
    client
        .scan_all(b"", Consistency::PerGroup)
        .next(1)
        .await
        .unwrap();
    assert_eq!(
        node.requests(),
        ["/kv?prefix=&limit=1&consistency=follower"]
    );
    assert!(!is_strict(&node, 0));
}

#[tokio::test]
async fn snapshot_is_a_plain_scan_that_starts_again_if_it_is_lost() {
    // The lost scan's release and the new scan arrive in either order, so both get the last page.
    let last = snapshot_page("z", "new", None);
    let (_node, client) = start(vec![
        snapshot_page("a", "new", Some("A")),
        lost(),
        last.clone(),
        last,
    ])
    .await;
    let items = client.snapshot(b"").await.unwrap();
    assert_eq!(
        Vec::from_iter(items.into_iter().map(|item| item.key)),
        ["z"]
    );
}

#[tokio::test]
async fn first_page_may_outlast_an_attempt_while_its_node_responds_to_probes() {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut config = Config::new([listener.local_addr().unwrap().to_string()]);
    // Attempts of 0.5, 1 and 1.5 s would all be cut off.
    (config.attempt_timeout, config.timeout) = (Duration::from_millis(500), Duration::from_secs(3));
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::spawn(async move {
                // Closing with unread bytes would reset the connection.
                let mut request = Vec::with_capacity(4_096);
                stream.read_buf(&mut request).await?;
                if request.starts_with(b"GET /kv") {
                    tokio::time::sleep(Duration::from_secs(2)).await;
                }
                let body = page(&[], &[4], false).chunks.concat();
                let response = format!("HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n{body}");
                stream.write_all(response.as_bytes()).await
            });
        }
    });
    let client = Client::new(config);
    client
        .scan(b"", None, 1, Consistency::Linearizable)
        .await
        .unwrap();
}
