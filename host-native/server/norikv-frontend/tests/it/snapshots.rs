//! Scans and counts that stay on one snapshot.

use std::sync::Arc;

use axum::body::Body;
use axum::http::{Request, Response as HttpResponse, StatusCode};
use http_body_util::BodyExt;
use norikv_api::{CURSOR, SNAPSHOT, WATCH_CURSOR, cursor, scan_cursor};
use norikv_protocol::{
    Call, Consistency, Continuity, Failure, Item, Page, Response, Resume, SnapshotId,
    SnapshotLease, SnapshotPage, SnapshotScan,
};
use norikv_transport_grpc::v1::keys_client::KeysClient;
use norikv_transport_grpc::v1::kv_client::KvClient;
use norikv_transport_grpc::v1::{self, ScanRequest};
use norikv_types::{ErrorKind, GroupId, LogIndex};
use serde_json::Value;
use tower::ServiceExt;

use crate::walks::model::Model;
use crate::{Recorder, VERSION, accepting, ask, recorder, router};

const PINNED: Resume = Resume::Pinned(SnapshotId(7));
const POSITIONS: [(GroupId, LogIndex); 1] = [(GroupId(0), LogIndex(5))];

/// A node whose every page ends with the key `k`, on a pinned snapshot.
fn pinning() -> Arc<Recorder> {
    let item = Item {
        key: "k".into(),
        value: "v".into(),
        version: VERSION,
        expires_at: None,
    };
    let page = Page {
        items: vec![item],
        more: true,
        cursor: POSITIONS.to_vec(),
    };
    recorder(Ok(Response::SnapshotPage(Box::new(SnapshotPage {
        page,
        resume: Some(PINNED),
        continuity: Continuity::Same,
    }))))
}

fn last_read(service: &Recorder) -> SnapshotScan {
    match service.asked.lock().unwrap().pop() {
        Some(Call::SnapshotScan(read)) => *read,
        other => panic!("{other:?} is not a scan"),
    }
}

fn request(method: &str, uri: &str, prefer: &str) -> Request<Body> {
    let request = Request::builder().method(method).uri(uri);
    request
        .header("prefer", prefer)
        .body(Body::empty())
        .unwrap()
}

fn header<'a>(response: &'a HttpResponse<Body>, name: &str) -> &'a str {
    response.headers()[name].to_str().unwrap()
}

#[tokio::test]
async fn http_scan_passes_its_snapshot_in_the_token() {
    let service = pinning();
    let first = ask(&service, request("GET", "/kv", "")).await;
    assert_eq!(header(&first, SNAPSHOT), "same");
    assert_eq!(header(&first, WATCH_CURSOR), cursor::format(&POSITIONS));
    assert!(!last_read(&service).is_strict);
    let (token, positions) = (header(&first, CURSOR), header(&first, WATCH_CURSOR));
    let uri = format!("/kv?cursor={token}&watch_cursor={positions}");
    ask(
        &service,
        request("GET", &uri, "watch-cursor=body, Snapshot; x=1"),
    )
    .await;
    let read = last_read(&service);
    assert_eq!(
        (read.scan.after, read.resume),
        (Some("k".into()), Some(PINNED))
    );
    assert_eq!(
        (read.scan.consistency, read.is_strict),
        (Consistency::Linearizable, true)
    );
}

#[tokio::test]
async fn later_page_without_a_snapshot_is_read_per_group() {
    let (service, positions) = (pinning(), cursor::format(&POSITIONS));
    let token = scan_cursor::format(b"k");
    for (query, consistency) in [
        (
            format!("cursor=k&watch_cursor={positions}"),
            Consistency::PerGroup,
        ),
        (
            format!("cursor={token}&watch_cursor={positions}"),
            Consistency::PerGroup,
        ),
        ("consistency=per_group".to_owned(), Consistency::PerGroup),
        ("cursor=k".to_owned(), Consistency::Linearizable),
        (
            format!("watch_cursor={positions}"),
            Consistency::Linearizable,
        ),
    ] {
        ask(&service, request("GET", &format!("/kv?{query}"), "")).await;
        assert_eq!(last_read(&service).scan.consistency, consistency, "{query}");
    }
}

#[tokio::test]
async fn lease_is_accepted_whether_or_not_the_token_names_a_pin() {
    let pinned = scan_cursor::format_with_resume(b"k", Some(&PINNED));
    for (method, lease) in [
        ("PUT", SnapshotLease::Renew(SnapshotId(7))),
        ("DELETE", SnapshotLease::Release(SnapshotId(7))),
    ] {
        let service = accepting();
        for token in [&pinned, &scan_cursor::format(b"k"), "k"] {
            let uri = format!("/snapshot?cursor={token}");
            let response = ask(&service, request(method, &uri, "")).await;
            assert_eq!(response.status(), StatusCode::ACCEPTED);
            assert_eq!(response.into_body().collect().await.unwrap().to_bytes(), "");
        }
        let response = ask(&service, request(method, "/snapshot", "")).await;
        assert_eq!(response.status(), StatusCode::BAD_REQUEST);
        assert_eq!(*service.asked.lock().unwrap(), [Call::SnapshotLease(lease)]);
    }
}

#[tokio::test]
async fn grpc_scan_passes_its_snapshot_in_the_cursor() {
    let service = pinning();
    let mut client = KvClient::new(router(Arc::clone(&service)));
    let first = client
        .scan(ScanRequest::default())
        .await
        .unwrap()
        .into_inner();
    assert_eq!(first.snapshot, "same");
    assert_eq!(cursor::parse(&first.cursor).unwrap(), POSITIONS);

    let mut next = v1::ListRequest::default();
    (next.after, next.cursor, next.one_snapshot) = ("k".into(), first.cursor, true);
    let mut client = KeysClient::new(router(Arc::clone(&service)));
    client.list(next.clone()).await.unwrap();
    let read = last_read(&service);
    assert_eq!((read.resume, read.is_strict), (Some(PINNED), true));
    assert_eq!(read.scan.cursor, POSITIONS);

    next.after.clear();
    client.list(next).await.unwrap();
    assert_eq!(last_read(&service).resume, None);
}

#[tokio::test]
async fn lost_snapshot_has_a_status_in_both_protocols() {
    let service = recorder(Err(Failure::rejected(ErrorKind::SnapshotLost, "expired")));
    let response = ask(&service, request("GET", "/kv", "snapshot")).await;
    assert_eq!(response.status(), StatusCode::GONE);
    let mut client = KvClient::new(router(service));
    let status = client.scan(ScanRequest::default()).await.unwrap_err();
    assert_eq!(status.code(), tonic::Code::Aborted);
}

/// It has no index, so a count per group would step through the shards.
fn with_snapshots() -> Arc<Model> {
    let model = Model::with_keys("a", 20_000);
    model.state().has_snapshots = true;
    model
}

/// The body, and the header `norikv-snapshot` if there is one.
async fn count(model: &Arc<Model>, request: Request<Body>) -> (Value, String) {
    let response = router(Arc::clone(model)).oneshot(request).await.unwrap();
    let continuity = response.headers().get(SNAPSHOT);
    let continuity = continuity
        .map_or("", |word| word.to_str().unwrap())
        .to_owned();
    let body = response.into_body().collect().await.unwrap().to_bytes();
    (serde_json::from_slice(&body).unwrap(), continuity)
}

#[tokio::test]
async fn count_starts_again_three_times_and_releases_its_pin() {
    for (losses, code) in [(0, None), (3, None), (4, Some("snapshot_lost"))] {
        let model = with_snapshots();
        model.state().snapshot_losses = losses;
        let (body, continuity) = count(&model, request("GET", "/count", "")).await;
        assert_eq!(body["code"].as_str(), code, "{body}");
        if code.is_none() {
            assert_eq!(
                (body["count"].as_u64(), &*continuity),
                (Some(20_000), "new")
            );
        }
        assert_eq!(model.state().counted_steps, 0);
        assert!(model.state().pins.is_empty());
    }
}

#[tokio::test]
async fn count_at_another_level_takes_no_snapshot() {
    let model = with_snapshots();
    let (body, continuity) =
        count(&model, request("GET", "/count?consistency=per_group", "")).await;
    assert_eq!(
        (body["count"].as_u64(), &*continuity),
        (Some(20_000), "none")
    );
    assert_eq!(model.state().counted_steps, 1_024);
}

#[tokio::test]
async fn continuation_stays_on_its_snapshot_or_says_that_it_is_lost() {
    for (method, path, field) in [
        ("GET", "/count?prefix=a", "count"),
        ("DELETE", "/kv?prefix=a&dry_run=true", "deleted"),
    ] {
        let model = with_snapshots();
        model.state().late_scan = Some(2);
        let uri = format!("{path}&continuation=");
        let (first, continuity) = count(&model, request(method, &uri, "")).await;
        assert_eq!((first[field].as_u64(), &*continuity), (Some(1_000), "new"));
        model.put("az", 5);
        let uri = uri + first["continuation"].as_str().unwrap();
        let (rest, continuity) = count(&model, request(method, &uri, "snapshot")).await;
        assert_eq!((rest[field].as_u64(), &*continuity), (Some(19_000), "same"));

        model.state().pins.clear();
        let (error, _) = count(&model, request(method, &uri, "snapshot")).await;
        assert_eq!(error["code"], "snapshot_lost");
        let (rest, continuity) = count(&model, request(method, &uri, "")).await;
        assert_eq!((rest[field].as_u64(), &*continuity), (Some(19_005), "new"));
    }
}

#[tokio::test]
async fn grpc_count_is_strict_on_request() {
    let model = with_snapshots();
    model.state().late_scan = Some(2);
    let mut client = KeysClient::new(router(Arc::clone(&model)));
    let mut request = v1::CountRequest::default();
    (request.in_steps, request.one_snapshot) = (true, true);
    request.continuation = client
        .count(request.clone())
        .await
        .unwrap()
        .into_inner()
        .continuation;
    assert_eq!(
        client
            .count(request.clone())
            .await
            .unwrap()
            .get_ref()
            .snapshot,
        "same"
    );
    model.state().pins.clear();
    assert_eq!(
        client.count(request.clone()).await.unwrap_err().code(),
        tonic::Code::Aborted
    );
    request.one_snapshot = false;
    assert_eq!(
        client.count(request).await.unwrap().get_ref().snapshot,
        "new"
    );
}
