//! Listings, expiries and deletes over HTTP.

use std::sync::Arc;

use axum::body::Body;
use axum::http::Request;
use http_body_util::BodyExt;
use norikv_protocol::{Call, Change, Item, Page, Response, WatchEvent, WatchPage};
use norikv_types::GroupId;

use crate::{Recorder, VERSION, ask, error_of, recorder, written};

/// The lines in the first frame of the response.
async fn lines(service: &Arc<Recorder>, method: &str, uri: &str) -> Vec<String> {
    let request = Request::builder().method(method).uri(uri);
    let mut response = ask(service, request.body(Body::empty()).unwrap()).await;
    let frame = response.frame().await.unwrap().unwrap();
    let text = str::from_utf8(frame.data_ref().unwrap()).unwrap();
    text.replace(r#"{"term":3,"index":41}"#, "V")
        .lines()
        .map(str::to_owned)
        .collect()
}

/// A page with one expiry, and one deletion at the same index of another group.
pub(crate) fn expiry_and_deletion() -> Response {
    let event = |group| WatchEvent {
        group: GroupId(group),
        key: "k".into(),
        version: VERSION,
        change: Change::Delete,
    };
    let mut page = WatchPage::new(vec![event(0), event(1)], Vec::new());
    page.expiries.insert((GroupId(0), VERSION.index));
    Response::Watched(page)
}

#[tokio::test]
async fn listing_has_no_values_and_marks_directories() {
    let item = |key: &'static str| Item {
        key: key.into(),
        value: "".into(),
        version: VERSION,
        expires_at: None,
    };
    let service = recorder(crate::scanned(Page {
        items: vec![item("a/"), item("a/b/")],
        ..Page::default()
    }));
    assert_eq!(
        lines(&service, "GET", "/kv?prefix=a/&delimiter=/").await,
        [
            r#"{"key":"a/","version":V}"#,
            r#"{"key":"a/b/","version":V,"folder":true}"#
        ]
    );
}

#[tokio::test]
async fn watch_asks_for_expiries_by_default_and_marks_only_them() {
    let service = recorder(Ok(expiry_and_deletion()));
    assert_eq!(
        lines(&service, "GET", "/watch").await[..2],
        [
            r#"{"event":"delete","group":0,"key":"k","version":V,"expired":true}"#,
            r#"{"event":"delete","group":1,"key":"k","version":V}"#
        ]
    );
    lines(&service, "GET", "/watch?expiries=false").await;
    let asked = service.asked.lock().unwrap();
    assert!(
        matches!(&asked[..], [Call::Watch(plain), Call::Watch(without)] if plain.expiries && !without.expiries)
    );
}

#[tokio::test]
async fn delete_tells_on_request_whether_the_key_existed() {
    for succeeded in [true, false] {
        let service = recorder(Ok(Response::Transacted {
            version: VERSION,
            succeeded,
            answers: Vec::new(),
        }));
        assert_eq!(
            lines(&service, "DELETE", "/kv/k?existed=true").await,
            [format!(r#"{{"version":V,"existed":{succeeded}}}"#)]
        );
    }
    assert_eq!(
        lines(&recorder(written()), "DELETE", "/kv/k").await,
        [r#"{"version":V}"#]
    );
}

#[tokio::test]
async fn doubtful_request_is_rejected_in_words_before_it_reaches_the_node() {
    let service = recorder(written());
    let any = || Request::delete("/").header("if-match", "*");
    for (request, words) in [
        (Request::delete("/kv"), "every key"),
        (Request::delete("/kv?prefix=&from=&all=false"), "every key"),
        (Request::delete("/kv?from=%00"), "every key"),
        (Request::delete("/kv?from=&to=log/2026"), "all=true"),
        (Request::delete("/kv?prefix=&from=&to=m"), "`from` is empty"),
        (
            Request::delete("/kv?prefix=a&from=&to=am"),
            "`from` is empty",
        ),
        (Request::delete("/kv?prefix=&to=m"), "`prefix` is empty"),
        (
            Request::delete("/kv?prefix=&to=m&prepare=true"),
            "`prefix` is empty",
        ),
        (
            Request::delete("/kv?prefix=&from=&to=m&timeout_ms=9&prepare=true"),
            "`from` is empty",
        ),
        (
            Request::delete("/kv?prefix=&to=m&timeout_ms=9&continuation="),
            "`prefix` is empty",
        ),
        (Request::put("/kv/k").header("if-match", "\"0-0\""), "0-0"),
        (
            Request::put("/kv/k").header("if-none-match", "\"0-0\""),
            "0-0",
        ),
        (Request::delete("/kv?key=a"), "unknown parameter"),
        (Request::delete("/kv?from=a&to="), "`to` is empty"),
        (Request::delete("/kv?prefix=a&dry_run"), "dry_run=true"),
        (Request::delete("/kv?to=a&continuation=AQ"), "continuation"),
        (Request::get("/kv?from=b&to=a&reverse=true"), "lower bound"),
        (Request::put("/ttl/k"), "expiry is missing"),
        (any().uri("/kv?prefix=a"), "no version"),
        (any().uri("/kv/k?existed=true"), "one entity tag"),
        (any().uri("/ttl/k"), "one version"),
    ] {
        let error = error_of(ask(&service, request.body(Body::empty()).unwrap()).await).await;
        assert!(error.message.contains(words), "{words}: {error}");
    }
    assert_eq!(*service.asked.lock().unwrap(), []);
}

#[tokio::test]
async fn range_without_a_prefix_is_deleted_if_its_start_is_deliberate() {
    for query in [
        "to=m",
        "from=&to=m&all=true",
        "from=&to=m&dry_run=true",
        "prefix=&from=a&to=m",
        // What 0.1.3 sends for `del --to m`.
        "prefix=&to=m&timeout_ms=2000&prepare=true",
    ] {
        let service = recorder(written());
        let request = Request::delete(format!("/kv?{query}")).body(Body::empty());
        ask(&service, request.unwrap()).await;
        assert!(!service.asked.lock().unwrap().is_empty(), "{query}");
    }
}

#[tokio::test]
async fn parameter_in_the_body_is_rejected_before_it_reaches_the_node() {
    let multipart = "--x\r\nContent-Disposition: form-data; name=\"dry_run\"\r\n\r\ntrue\r\n--x--";
    let service = recorder(written());
    for (method, uri, body, name) in [
        ("DELETE", "/kv?prefix=a", "dry_run=true", "dry_run"),
        ("DELETE", "/kv?prefix=a", "x=1&dry-run", "dry_run"),
        ("DELETE", "/kv?prefix=a", r#"{"dryRun" : true}"#, "dry_run"),
        ("DELETE", "/kv?prefix=a", multipart, "dry_run"),
        ("DELETE", "/kv?prefix=a", "é=ü&to=ab", "to"),
        ("DELETE", "/kv?prefix=a", "dry%5Frun=true", "dry_run"),
        ("DELETE", "/kv/k", "existed=true", "existed"),
        ("POST", "/incr/k", r#"{"by":5}"#, "by"),
        ("PUT", "/ttl/k?ttl=1s", "ttl=1h", "ttl"),
        ("DELETE", "/ttl/k", "key=other", "key"),
        ("POST", "/admin/compaction", "timeout_ms=5", "timeout_ms"),
    ] {
        let request = Request::builder().method(method).uri(uri);
        let response = ask(&service, request.body(Body::from(body)).unwrap()).await;
        assert_eq!(response.status(), 400, "{body}");
        let message = error_of(response).await.message;
        assert!(message.contains(&format!("?{name}=")), "{message}");
    }
    let request = Request::delete("/kv/k").body(Body::from("dry_run=true"));
    let error = error_of(ask(&service, request.unwrap()).await).await;
    assert!(error.message.contains("dry run"), "{error}");
    assert!(service.asked.lock().unwrap().is_empty());
}

#[tokio::test]
async fn body_that_names_no_parameter_is_ignored() {
    for body in ["{}", "null", r#"{"note":"by"}"#, "monkey=1"] {
        let request = Request::delete("/kv/k").body(Body::from(body)).unwrap();
        let response = ask(&recorder(written()), request).await;
        assert_eq!(response.status(), 200, "{body}");
    }
}
