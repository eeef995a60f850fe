//! HTTP and gRPC on one port, against a service that records what it was asked and answers as told.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on should stop")]

mod access;
mod batch;
mod budget;
mod channel;
mod connections;
mod error_reference;
mod events;
mod framing;
mod grpc;
mod http2;
mod keys;
mod long_queries;
mod openapi;
mod operations;
mod origin;
mod preconditions;
mod snapshots;
mod transactions;
mod uploads;
mod walks;
mod watches;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::{Request, Response as HttpResponse, StatusCode};
use bytes::Bytes;
use http_body_util::BodyExt;
use norikv_api::{CURSOR, ErrorBody, WATCH_CURSOR, cursor, scan_cursor};
use norikv_frontend::Port;
use norikv_frontend::fake::{self, FakeNode};
use norikv_protocol::{
    Call, Consistency, Continuity, Expect, Failure, Get, Item, NodeStatus, Page, Put, Response,
    Scan, SnapshotPage, SnapshotScan,
};
use norikv_transport_grpc::Grpc;
use norikv_transport_http::Http;
use norikv_types::{Applied, ErrorKind, GroupId, LogIndex, NodeId, Term, Version};
use tower::ServiceExt;

const VERSION: Version = Version {
    term: Term(3),
    index: LogIndex(41),
};

struct Recorder {
    /// `None` for [`success`].
    response: Option<Result<Response, Failure>>,
    asked: Mutex<Vec<Call>>,
    ready: bool,
    names: Vec<String>,
}

impl FakeNode for Recorder {
    async fn call(&self, call: Call, _timeout: Duration) -> Result<Response, Failure> {
        let response = self.response.clone().unwrap_or_else(|| success(&call));
        self.asked.lock().unwrap().push(call);
        response
    }

    async fn status(&self) -> Option<NodeStatus> {
        let mut status = NodeStatus::new(NodeId(2), 7);
        status.ready = self.ready;
        Some(status)
    }

    fn names(&self) -> &[String] {
        &self.names
    }
}

fn recorder(response: Result<Response, Failure>) -> Arc<Recorder> {
    recorder_of(Some(response))
}

/// A node at which every call on keys succeeds.
fn accepting() -> Arc<Recorder> {
    recorder_of(None)
}

fn success(call: &Call) -> Result<Response, Failure> {
    let (version, expires_at) = (VERSION, None);
    match call {
        Call::Get(_) => Ok(Response::Value {
            value: "v".into(),
            version,
            expires_at,
        }),
        Call::Increment(_) => Ok(Response::Counted { version, value: 1 }),
        Call::Scan(_) => Ok(Response::Page(Page::default())),
        Call::SnapshotScan(_) => scanned(Page::default()),
        Call::SnapshotLease(_) => Ok(Response::Absent),
        Call::Execute(_) => transacted(),
        _ => written(),
    }
}

fn recorder_of(response: Option<Result<Response, Failure>>) -> Arc<Recorder> {
    Arc::new(Recorder {
        response,
        asked: Mutex::default(),
        ready: true,
        names: vec!["db1.example".to_owned()],
    })
}

fn router(service: Arc<impl FakeNode>) -> Router {
    Port::new(fake::handle(service))
        .with(Http)
        .with(Grpc)
        .router()
}

async fn ask(service: &Arc<Recorder>, request: Request<Body>) -> HttpResponse<Body> {
    router(Arc::clone(service)).oneshot(request).await.unwrap()
}

async fn error_of(response: HttpResponse<Body>) -> ErrorBody {
    let body = response.into_body().collect().await.unwrap().to_bytes();
    serde_json::from_slice(&body).unwrap()
}

fn written() -> Result<Response, Failure> {
    Ok(Response::Written { version: VERSION })
}

/// The response to a scan that has no snapshot.
fn scanned(page: Page) -> Result<Response, Failure> {
    Ok(Response::SnapshotPage(Box::new(SnapshotPage {
        page,
        resume: None,
        continuity: Continuity::PerGroup,
    })))
}

/// The response to a transaction whose comparisons held.
fn transacted() -> Result<Response, Failure> {
    Ok(Response::Transacted {
        version: VERSION,
        succeeded: true,
        answers: Vec::new(),
    })
}

#[tokio::test]
async fn put_carries_raw_key_value_condition_and_idempotency_key() {
    let service = recorder(written());
    let request = Request::put("/kv/a%2Fb%FF")
        .header("If-Match", "\"3-40\"")
        .header("Idempotency-Key", "once")
        .body(Body::from("raw\0value"))
        .unwrap();
    let response = ask(&service, request).await;
    assert_eq!(response.status(), StatusCode::OK);
    let body = response.into_body().collect().await.unwrap().to_bytes();
    assert_eq!(&body[..], br#"{"version":{"term":3,"index":41}}"#);
    let expect = Expect::Version(Version {
        term: Term(3),
        index: LogIndex(40),
    });
    assert_eq!(
        *service.asked.lock().unwrap(),
        [Call::Put(
            Put::new(
                Bytes::from_static(b"a/b\xff"),
                Bytes::from_static(b"raw\0value")
            )
            .with_expect(expect)
            .with_idempotency(Bytes::from_static(b"once"))
        )]
    );
}

#[tokio::test]
async fn get_returns_the_raw_value_with_its_version_as_etag() {
    let service = recorder(Ok(Response::Value {
        value: Bytes::from_static(b"v"),
        version: VERSION,
        expires_at: None,
    }));
    let request = Request::get("/kv/k?consistency=lease")
        .body(Body::empty())
        .unwrap();
    let response = ask(&service, request).await;
    assert_eq!(response.headers()["etag"], "\"3-41\"");
    assert_eq!(
        &response.into_body().collect().await.unwrap().to_bytes()[..],
        b"v"
    );
    let asked = service.asked.lock().unwrap();
    assert!(matches!(
        asked[..],
        [Call::Get(Get {
            consistency: Consistency::Lease,
            ..
        })]
    ));
}

#[tokio::test]
async fn an_absent_key_is_404_and_a_failed_condition_412() {
    let request = || Request::get("/kv/k").body(Body::empty()).unwrap();
    let response = ask(&recorder(Ok(Response::Absent)), request()).await;
    assert_eq!(response.status(), StatusCode::NOT_FOUND);
    let failure = Failure::rejected(ErrorKind::PreconditionFailed, "version 3-41");
    let response = ask(&recorder(Err(failure)), request()).await;
    assert_eq!(response.status(), StatusCode::PRECONDITION_FAILED);
}

#[tokio::test]
async fn response_to_another_kind_of_call_is_an_internal_error() {
    let request = Request::get("/kv/k").body(Body::empty()).unwrap();
    let error = error_of(ask(&recorder(written()), request).await).await;
    assert_eq!(error.code, ErrorKind::Internal);
}

#[tokio::test]
async fn a_time_out_says_that_the_write_may_have_been_applied() {
    let failure = Failure::new(ErrorKind::TimedOut, Applied::Unknown, "5000 ms passed");
    let request = Request::put("/kv/k").body(Body::from("v")).unwrap();
    let response = ask(&recorder(Err(failure)), request).await;
    assert_eq!(response.status(), StatusCode::GATEWAY_TIMEOUT);
    let error = error_of(response).await;
    assert_eq!(
        (error.code, error.applied),
        (ErrorKind::TimedOut, Applied::Unknown)
    );
    assert!(error.next.contains("Idempotency-Key"));
}

#[tokio::test]
async fn a_body_over_the_request_limit_never_reaches_the_node() {
    let service = recorder(written());
    let request = Request::put("/kv/k")
        .body(Body::from(vec![0; (2 << 20) + 1]))
        .unwrap();
    let response = ask(&service, request).await;
    assert_eq!(response.status(), StatusCode::PAYLOAD_TOO_LARGE);
    assert!(error_of(response).await.message.contains("2097152"));
    assert!(service.asked.lock().unwrap().is_empty());
}

#[tokio::test]
async fn scan_returns_one_line_per_item_and_the_next_cursor() {
    let item = |key: &'static [u8]| Item {
        key: Bytes::from_static(key),
        value: Bytes::from_static(b"\xff"),
        version: VERSION,
        expires_at: None,
    };
    let page = Page {
        items: vec![item(b"a"), item(b"b\xfe")],
        more: true,
        cursor: vec![(GroupId(0), LogIndex(5)), (GroupId(1), LogIndex(300))],
    };
    let service = recorder(scanned(page.clone()));
    let binary = Request::get("/kv").header("accept", norikv_api::items::MEDIA_TYPE);
    let response = ask(&service, binary.body(Body::empty()).unwrap()).await;
    assert_eq!(response.headers()[CURSOR], scan_cursor::format(b"b\xfe"));
    assert_eq!(response.headers()["vary"], "accept");
    let body = response.into_body().collect().await.unwrap().to_bytes();
    assert_eq!(norikv_api::items::decode(body), Ok(page.items));

    let request = Request::get("/kv?prefix=&limit=2")
        .body(Body::empty())
        .unwrap();
    let response = ask(&service, request).await;
    assert_eq!(response.headers()[CURSOR], scan_cursor::format(b"b\xfe"));
    assert_eq!(response.headers()[WATCH_CURSOR], "AQIABQGsAg");
    let body = response.into_body().collect().await.unwrap().to_bytes();
    let text = String::from_utf8(body.to_vec()).unwrap();
    assert_eq!(
        text.lines().next(),
        Some(r#"{"key":"a","value_b64":"/w==","version":{"term":3,"index":41}}"#)
    );
    assert_eq!(text.lines().count(), 2);
}

#[tokio::test]
async fn scan_resumes_from_the_cursors_of_the_previous_page() {
    let service = recorder(scanned(Page::default()));
    let request = |uri: &str| Request::get(uri).body(Body::empty()).unwrap();
    let uri = "/kv?prefix=b&cursor=b%FE&watch_cursor=AQIABQGsAg&consistency=follower";
    let response = ask(&service, request(uri)).await;
    assert!(!response.headers().contains_key(CURSOR));
    let expected = Call::SnapshotScan(Box::new(SnapshotScan::new(
        Scan::new(Bytes::from_static(b"b"), 1_000, Consistency::Follower)
            .with_after(Some(Bytes::from_static(b"b\xfe")))
            .with_cursor(vec![(GroupId(0), LogIndex(5)), (GroupId(1), LogIndex(300))]),
    )));
    assert_eq!(service.asked.lock().unwrap().pop(), Some(expected));
    let response = ask(&service, request("/kv?watch_cursor=AQIABQ")).await;
    assert_eq!(response.status(), StatusCode::BAD_REQUEST);
    let message = error_of(response).await.message;
    assert!(
        message.contains("watch_cursor: AQIABQ is not a valid watch or scan cursor"),
        "{message}"
    );
    assert!(service.asked.lock().unwrap().is_empty());
}

/// The longest possible cursor: 1,024 groups, each at the end of its log.
#[tokio::test]
async fn the_longest_cursor_fits_into_a_request_and_into_a_header() {
    let positions: Vec<_> = (0..1_024)
        .map(|group| (GroupId(group), LogIndex(u64::MAX)))
        .collect();
    let page = Page {
        cursor: positions.clone(),
        ..Page::default()
    };
    let service = recorder(scanned(page));
    let text = cursor::format(&positions);
    assert!(text.len() < 17 << 10, "{}", text.len());
    let key = "%FF".repeat(1_024);
    let uri = format!("/kv?prefix={key}&cursor={key}&watch_cursor={text}");
    let response = ask(&service, Request::get(uri).body(Body::empty()).unwrap()).await;
    assert_eq!(response.headers()[WATCH_CURSOR], text);
    let asked = service.asked.lock().unwrap().pop();
    assert!(matches!(asked, Some(Call::SnapshotScan(read)) if read.scan.cursor == positions));
}

#[tokio::test]
async fn invalid_request_is_400_and_never_reaches_the_node() {
    let service = recorder(written());
    let bad = [
        Request::put("/kv/%zz").body(Body::empty()).unwrap(),
        Request::put("/kv/").body(Body::empty()).unwrap(),
        Request::put("/kv/k")
            .header("If-Match", "3-41")
            .body(Body::empty())
            .unwrap(),
        Request::get("/kv/k?consistency=eventual")
            .body(Body::empty())
            .unwrap(),
        Request::get("/kv?limit=-1").body(Body::empty()).unwrap(),
        Request::post("/admin/groups/%FF/leader")
            .body(Body::from(r#"{"node":1}"#))
            .unwrap(),
    ];
    for request in bad {
        let uri = request.uri().clone();
        let response = ask(&service, request).await;
        assert_eq!(response.status(), StatusCode::BAD_REQUEST, "{uri}");
        assert_eq!(error_of(response).await.applied, Applied::No);
    }
    assert!(service.asked.lock().unwrap().is_empty());
}

#[tokio::test]
async fn readiness_follows_the_node() {
    let request = || Request::get("/readyz").body(Body::empty()).unwrap();
    assert_eq!(
        ask(&recorder(written()), request()).await.status(),
        StatusCode::OK
    );
    let away = Arc::new(Recorder {
        response: None,
        asked: Mutex::default(),
        ready: false,
        names: Vec::new(),
    });
    assert_eq!(
        ask(&away, request()).await.status(),
        StatusCode::SERVICE_UNAVAILABLE
    );
}
