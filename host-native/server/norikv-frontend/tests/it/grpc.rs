//! gRPC against the service that records what it was asked.

mod cluster;
mod keys;
mod rejections;
mod sizes;
mod stream;

use axum::body::Body;
use axum::http::Request;
use bytes::Bytes;
use norikv_api::cursor;
use norikv_frontend::Port;
use norikv_frontend::fake;
use norikv_protocol::{
    Call, Change, Check, Compare, Consistency, Execute, Expect, Expiry, Get, Idempotency,
    Increment, Item, Page, Put, Response, Scan, Step, StepAnswer, Transaction, Watch, WatchEvent,
    WatchPage,
};
use norikv_transport_grpc::Grpc;
use norikv_transport_grpc::v1::kv_client::KvClient;
use norikv_transport_grpc::v1::{
    self, DeleteRequest, GetRequest, IncrementRequest, PutRequest, ScanRequest, TransactRequest,
    WatchRequest, compare, step,
};
use norikv_types::{GroupId, LogIndex, WallMs};
use prost::Message;
use tower::ServiceExt;

use crate::{Recorder, VERSION, recorder, router, written};

const V1_VERSION: v1::Version = v1::Version { term: 3, index: 41 };

fn client(service: &std::sync::Arc<Recorder>) -> KvClient<axum::Router> {
    KvClient::new(router(std::sync::Arc::clone(service)))
}

fn text(text: &'static str) -> Bytes {
    Bytes::from_static(text.as_bytes())
}

/// What clients of earlier servers send and read.
#[test]
fn the_fields_of_the_public_schema_keep_their_numbers() {
    let put = PutRequest {
        key: text("k"),
        value: text("v"),
        ttl_ms: 5,
        idempotency_key: "i".to_owned(),
        if_match: Some(V1_VERSION),
        ..PutRequest::default()
    };
    let bytes = b"\x0a\x01k\x12\x01v\x18\x05\x22\x01i\x2a\x04\x08\x03\x10\x29";
    assert_eq!(put.encode_to_vec(), bytes);
    let get = GetRequest {
        key: text("k"),
        consistency: "lease".to_owned(),
    };
    assert_eq!(get.encode_to_vec(), b"\x0a\x01k\x12\x05lease");
    let got = v1::GetResponse {
        value: text("v"),
        version: Some(V1_VERSION),
        meta: [("m".to_owned(), "n".to_owned())].into(),
        found: true,
        expires_at_ms: 0,
    };
    let bytes = b"\x0a\x01v\x12\x04\x08\x03\x10\x29\x1a\x06\x0a\x01m\x12\x01n\x20\x01";
    assert_eq!(got.encode_to_vec(), bytes);
    let delete = DeleteRequest {
        key: text("k"),
        idempotency_key: "i".to_owned(),
        if_match: Some(V1_VERSION),
        idempotency_key_age_ms: None,
    };
    let bytes = b"\x0a\x01k\x12\x01i\x1a\x04\x08\x03\x10\x29";
    assert_eq!(delete.encode_to_vec(), bytes);
    let deleted = v1::DeleteResponse {
        tombstoned: true,
        version: Some(V1_VERSION),
    };
    assert_eq!(deleted.encode_to_vec(), b"\x08\x01\x12\x04\x08\x03\x10\x29");
    let view = v1::ClusterView {
        epoch: 1,
        nodes: vec![v1::ClusterNode {
            id: "1".to_owned(),
            addr: "a".to_owned(),
            role: "r".to_owned(),
        }],
        shards: vec![v1::ShardInfo {
            id: 2,
            replicas: vec![v1::ShardReplica {
                node_id: "1".to_owned(),
                leader: true,
            }],
            group: 0,
        }],
    };
    let bytes =
        b"\x08\x01\x12\x09\x0a\x011\x12\x01a\x1a\x01r\x1a\x09\x08\x02\x12\x05\x0a\x011\x10\x01";
    assert_eq!(view.encode_to_vec(), bytes);
}

#[tokio::test]
async fn put_carries_value_condition_idempotency_key_and_expiry() {
    let service = recorder(written());
    let put = PutRequest {
        key: text("k"),
        value: text("v"),
        ..PutRequest::default()
    };
    let plain = Call::Put(Put::new(text("k"), text("v")));
    let idempotent = PutRequest {
        idempotency_key: "\"once\"".to_owned(),
        idempotency_key_age_ms: Some(7),
        if_match: Some(V1_VERSION),
        ttl_ms: 9,
        ..put.clone()
    };
    let with_key_age = Put::new(text("k"), text("v"))
        .with_expect(Expect::Version(VERSION))
        .with_expiry(Expiry::AfterMs(9))
        .with_idempotency(Idempotency::new(Some(text("once")), Some(7)));
    let with_key_age = Call::Put(with_key_age);
    let until = PutRequest {
        if_absent: true,
        expires_at_ms: 1_700_000_000_123,
        ..put.clone()
    };
    let put_until = Call::Put(
        Put::new(text("k"), text("v"))
            .with_expect(Expect::Absent)
            .with_expiry(Expiry::At(WallMs(1_700_000_000_123))),
    );
    for (request, call) in [(put, plain), (idempotent, with_key_age), (until, put_until)] {
        let response = client(&service).put(request).await.unwrap();
        assert_eq!(response.into_inner().version, Some(V1_VERSION));
        assert_eq!(service.asked.lock().unwrap().pop(), Some(call));
    }
}

#[tokio::test]
async fn get_distinguishes_absent_key_from_empty_value() {
    let get = |consistency: &str| GetRequest {
        key: text("k"),
        consistency: consistency.to_owned(),
    };
    let service = recorder(Ok(Response::Absent));
    let response = client(&service).get(get("")).await.unwrap();
    assert_eq!(response.into_inner(), v1::GetResponse::default());
    let service = recorder(Ok(Response::Value {
        value: Bytes::new(),
        version: VERSION,
        expires_at: Some(WallMs(5)),
    }));
    let response = client(&service).get(get("follower")).await.unwrap();
    let response = response.into_inner();
    assert!(response.found && response.value.is_empty());
    assert_eq!(response.version, Some(V1_VERSION));
    assert_eq!(response.expires_at_ms, 5);
    let call = Call::Get(Get::new(text("k"), Consistency::Follower));
    assert_eq!(service.asked.lock().unwrap().pop(), Some(call));
}

#[tokio::test]
async fn increment_defaults_to_one() {
    let service = recorder(Ok(Response::Counted {
        version: VERSION,
        value: -4,
    }));
    for (asked, added) in [(None, 1), (Some(0), 0), (Some(-5), -5)] {
        let request = IncrementRequest {
            key: text("k"),
            by: asked,
            ..IncrementRequest::default()
        };
        let response = client(&service).increment(request).await.unwrap();
        assert_eq!(response.into_inner().value, -4);
        let call = service.asked.lock().unwrap().pop();
        assert!(matches!(call, Some(Call::Increment(Increment { by, .. })) if by == added));
    }
}

#[tokio::test]
async fn transaction_is_parsed_and_returns_a_result_per_step() {
    let value = StepAnswer::Value {
        value: text("v"),
        version: VERSION,
        expires_at: None,
    };
    let service = recorder(Ok(Response::Transacted {
        version: VERSION,
        succeeded: true,
        answers: vec![StepAnswer::Done, value],
    }));
    let then = |step| v1::Step { step: Some(step) };
    let request = TransactRequest {
        compare: vec![v1::Compare {
            key: text("k"),
            check: Some(compare::Check::Value(Bytes::new())),
        }],
        then: vec![
            then(step::Step::Delete(text("a"))),
            then(step::Step::Get(text("k"))),
        ],
        ..TransactRequest::default()
    };
    let response = client(&service).transact(request).await.unwrap();
    let response = response.into_inner();
    let found: Vec<_> = response.results.iter().map(|result| result.found).collect();
    assert!(response.succeeded);
    assert_eq!(found, [false, true]);
    let transaction = Transaction {
        compares: vec![Compare {
            key: text("k"),
            check: Check::Value(Bytes::new()),
        }],
        then: vec![
            Step::Delete { key: text("a") },
            Step::Get { key: text("k") },
        ],
        otherwise: Vec::new(),
    };
    let call = Call::Execute(Execute::new(transaction.into()));
    assert_eq!(service.asked.lock().unwrap().pop(), Some(call));
}

#[tokio::test]
async fn scan_passes_its_cursors_in_both_directions() {
    let positions = vec![(GroupId(0), LogIndex(5))];
    let service = recorder(crate::scanned(Page {
        items: vec![Item {
            key: text("ab"),
            value: text("v"),
            version: VERSION,
            expires_at: None,
        }],
        more: true,
        cursor: positions.clone(),
    }));
    let request = ScanRequest {
        prefix: text("a"),
        after: text("aa"),
        cursor: cursor::format(&positions),
        ..ScanRequest::default()
    };
    let page = client(&service).scan(request).await.unwrap().into_inner();
    assert!(page.more);
    assert_eq!(page.items[0].key, "ab");
    assert_eq!(page.cursor, cursor::format(&positions));
    // This cursor names no snapshot.
    let scan = Scan::new(text("a"), 1_000, Consistency::PerGroup)
        .with_after(Some(text("aa")))
        .with_cursor(positions);
    let call = service.asked.lock().unwrap().pop();
    assert!(matches!(call, Some(Call::SnapshotScan(read)) if read.scan == scan));
}

#[tokio::test]
async fn watch_streams_events_and_resumes_from_its_cursor() {
    let position = vec![(GroupId(1), LogIndex(300))];
    let service = recorder(Ok(Response::Watched(WatchPage::new(
        vec![WatchEvent {
            group: GroupId(1),
            key: text("k"),
            version: VERSION,
            change: Change::Delete,
        }],
        position.clone(),
    ))));
    let request = WatchRequest {
        prefix: text("k"),
        cursor: String::new(),
    };
    let mut pages = client(&service).watch(request).await.unwrap().into_inner();
    for _ in 0..3 {
        let page = pages.message().await.unwrap().unwrap();
        assert!(page.events[0].deleted);
        assert_eq!(page.cursor, cursor::format(&position));
    }
    drop(pages);
    let asked = service.asked.lock().unwrap();
    assert!(matches!(&asked[0], Call::Watch(first) if first.cursor.is_empty() && first.expiries));
    assert!(matches!(&asked[1], Call::Watch(Watch { cursor, .. }) if *cursor == position));
}

#[tokio::test]
async fn port_with_grpc_alone_answers_an_unknown_service_with_unimplemented() {
    let routes = Port::new(fake::handle(recorder(written())))
        .with(Grpc)
        .router();
    let request = Request::post("/other.Service/Call").header("content-type", "application/grpc");
    let response = routes.oneshot(request.body(Body::empty()).unwrap()).await;
    assert_eq!(response.unwrap().headers()["grpc-status"], "12");
}
