//! Cursors in bodies, which pass through proxies at any size.

use axum::http::Method;
use norikv_api::{CURSOR_IN_BODY, METHOD_OVERRIDE};

use super::*;

fn post(uri: &str, method: &str, query: &'static str) -> Request<Body> {
    let request = Request::post(uri).header(METHOD_OVERRIDE, method);
    request.body(Body::from(query)).unwrap()
}

#[tokio::test]
async fn scan_has_its_cursor_in_the_body_if_the_client_prefers() {
    let page = Page {
        cursor: vec![(GroupId(0), LogIndex(5)), (GroupId(1), LogIndex(300))],
        ..Page::default()
    };
    let request = Request::get("/kv").header("prefer", format!("wait=5, {CURSOR_IN_BODY}"));
    let response = ask(
        &recorder(scanned(page)),
        request.body(Body::empty()).unwrap(),
    )
    .await;
    assert!(!response.headers().contains_key(WATCH_CURSOR));
    let body = response.into_body().collect().await.unwrap().to_bytes();
    assert_eq!(body, "{\"event\":\"cursor\",\"cursor\":\"AQIABQGsAg\"}\n");
}

#[tokio::test]
async fn query_in_the_body_makes_the_same_call_as_in_the_url() {
    for (method, path, query) in [
        (Method::GET, "/kv", "watch_cursor=AQIABQGsAg&limit=2"),
        (Method::GET, "/watch", "cursor=AQIABQGsAg"),
        (Method::DELETE, "/kv", "to=b"),
    ] {
        let service = recorder(Err(Failure::rejected(ErrorKind::Internal, "any")));
        let direct = Request::builder()
            .method(&method)
            .uri(format!("{path}?prefix=a&{query}"));
        ask(&service, direct.body(Body::empty()).unwrap()).await;
        ask(
            &service,
            post(&format!("{path}?prefix=a"), method.as_str(), query),
        )
        .await;
        let asked = service.asked.lock().unwrap();
        assert!(
            matches!(&asked[..], [direct, posted] if direct == posted),
            "{asked:?}"
        );
    }
}

#[tokio::test]
async fn other_posts_are_rejected() {
    let service = recorder(written());
    for (request, status) in [
        (
            Request::post("/kv").body(Body::from("prefix=a")).unwrap(),
            405,
        ),
        (post("/watch", "DELETE", "prefix=a"), 405),
        (post("/kv", "DELETE", "prefix=a#&dry_run=true"), 400),
        (post("/kv", "GET", "prefix=a b"), 400),
    ] {
        let response = ask(&service, request).await;
        assert_eq!(response.status(), status);
        assert!(status != 405 || response.headers().contains_key("allow"));
    }
    assert!(service.asked.lock().unwrap().is_empty());
}

#[tokio::test]
async fn browser_is_told_not_to_run_a_value() {
    let value = Response::Value {
        value: "alert(1)".into(),
        version: VERSION,
        expires_at: None,
    };
    let request = Request::get("/kv/k").body(Body::empty()).unwrap();
    let response = ask(&recorder(Ok(value)), request).await;
    assert_eq!(response.headers()["x-content-type-options"], "nosniff");
}
