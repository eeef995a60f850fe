use std::time::Duration;

use norikv_protocol::{Bounds, Failure};

use super::super::fake::{FakeNode, Reply};
use super::*;
use crate::Config;

fn deleted(keys: u64, exact: bool, continuation: Option<&str>) -> Reply {
    let body = RangeDeletedBody::new(keys, exact, continuation.map(str::to_owned));
    Reply::text(&[&serde_json::to_string(&body).unwrap()])
}

async fn start(replies: Vec<Reply>) -> (FakeNode, Client) {
    let node = FakeNode::start(replies).await;
    let client = Client::new(Config::new([node.address.clone()]));
    (node, client)
}

#[tokio::test]
async fn deletion_gets_a_continuation_before_it_removes_anything() {
    let (node, client) = start(vec![
        deleted(0, true, Some("A")),
        deleted(5, false, Some("B")),
        deleted(2, true, None),
    ])
    .await;
    let done = client
        .delete_range(&KeyRange::prefix("a"), DeleteRangeOptions::default())
        .await
        .unwrap();
    assert_eq!((done.keys, done.exact), (7, false));
    let ends = ["prepare=true", "continuation=A", "continuation=B"];
    assert_eq!(
        node.requests(),
        ends.map(|end| format!("/kv?prefix=a&timeout_ms=2700&{end}"))
    );
    let ages = [1, 2].map(|nth| node.header(nth, "idempotency-key-age"));
    assert_eq!(ages, [Some("0".to_owned()), Some("0".to_owned())]);
}

#[tokio::test]
async fn deletion_from_an_empty_start_needs_a_confirmation() {
    for (prefix, from) in [("", None), ("", Some("")), ("a", Some(""))] {
        let (node, client) = start(vec![deleted(0, true, None)]).await;
        let bounds = Bounds::new(from.map(Into::into), Some("am".into()));
        let range = KeyRange::prefix(prefix).with_bounds(bounds);
        let options = DeleteRangeOptions::default();
        let error = client.delete_range(&range, options.clone()).await;
        assert!(error.unwrap_err().to_string().contains("is empty"));
        assert!(node.requests().is_empty());
        let confirmed = client.delete_range(&range, options.with_all(true)).await;
        assert_eq!(confirmed.unwrap().keys, 0);
    }
}

#[tokio::test]
async fn interrupted_deletion_names_its_keys_and_goes_on_as_a_retry() {
    let revoked = Reply::failure(&Failure::rejected(ErrorKind::Unauthenticated, "revoked"));
    let (_node, client) = start(vec![
        deleted(0, true, Some("A")),
        deleted(5, true, Some("B")),
        revoked,
        deleted(2, true, None),
    ])
    .await;
    let mut deletion = client.range_deletion(&KeyRange::prefix("a"), DeleteRangeOptions::default());
    assert!(deletion.advance().await.unwrap() && deletion.advance().await.unwrap());
    let error = deletion.advance().await.unwrap_err();
    assert_eq!(error.applied(), Applied::Unknown);
    assert!(error.to_string().contains("removed 5 keys"), "{error}");
    assert!(!deletion.deleted().exact);
    let key = deletion.next_request().call.idempotency_key.unwrap();
    assert!(key.age_ms(false, Duration::from_secs(1)) > Some(0));
    assert!(!deletion.advance().await.unwrap());
    assert_eq!(
        deletion.deleted(),
        Deleted {
            keys: 7,
            exact: true
        }
    );
}

#[tokio::test]
async fn count_adds_up_its_requests() {
    let bodies = [r#"{"count":5,"continuation":"A"}"#, r#"{"count":2}"#];
    let (node, client) = start(bodies.map(|body| Reply::text(&[body])).into()).await;
    let count = client.count(&KeyRange::default(), Consistency::Lease).await;
    assert_eq!(count.unwrap(), 7);
    assert!(node.requests()[1].contains("&continuation=A"));
}

#[tokio::test]
async fn count_and_dry_run_start_again_after_losing_their_snapshot() {
    let lost = Reply::failure(&Failure::rejected(ErrorKind::SnapshotLost, "gone"));
    let (node, client) = start(vec![
        Reply::text(&[r#"{"count":5,"continuation":"A"}"#]),
        lost.clone(),
        Reply::text(&[r#"{"count":2}"#]),
        deleted(5, true, Some("A")),
        lost,
        deleted(3, true, None),
    ])
    .await;
    let (range, dry_run) = (
        KeyRange::prefix("a"),
        DeleteRangeOptions::default().with_dry_run(true),
    );
    assert_eq!(
        client
            .count(&range, Consistency::Linearizable)
            .await
            .unwrap(),
        2
    );
    assert_eq!(client.delete_range(&range, dry_run).await.unwrap().keys, 3);
    for (nth, request) in node.requests().iter().enumerate() {
        assert_eq!(node.header(nth, "prefer").as_deref(), Some(ONE_SNAPSHOT));
        assert_eq!(request.contains("continuation"), nth % 3 == 1, "{request}");
        assert!(request.contains("&timeout_ms="), "{request}");
    }
}

#[tokio::test]
async fn count_that_keeps_losing_its_snapshot_fails() {
    let lost = Reply::failure(&Failure::rejected(ErrorKind::SnapshotLost, "gone"));
    let (node, client) = start(vec![lost; 9]).await;
    let count = client
        .count(&KeyRange::default(), Consistency::Linearizable)
        .await;
    assert!(matches!(count, Err(Error::Refused(body)) if body.code == ErrorKind::SnapshotLost));
    assert_eq!(node.requests().len(), 4);
}
