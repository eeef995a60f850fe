//! The service `Keys`.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use norikv_protocol::{Call, Failure};
use norikv_transport_grpc::v1;
use norikv_transport_grpc::v1::keys_client::KeysClient;
use tonic::Code;

use super::V1_VERSION;
use crate::keys::expiry_and_deletion;
use crate::walks::model::Model;
use crate::{ask, recorder, router};

#[tokio::test]
async fn requests_make_the_same_calls_as_over_http() {
    let [grpc, http] = [(); 2].map(|()| recorder(Err(Failure::upgrade_needed("it", 7))));
    let mut client = KeysClient::new(router(Arc::clone(&grpc)));
    let mut list = v1::ListRequest::default();
    let range = list.range.insert(v1::KeyRange::default());
    (range.prefix, range.from_key, range.to_key) =
        ("a".into(), Some("ab".into()), Some("ac".into()));
    (list.reverse, list.keys_only, list.delimiter) = (true, true, "/".into());
    client.list(list).await.unwrap_err();
    let mut set = v1::SetExpiryRequest::default();
    (set.key, set.if_match) = ("k".into(), Some(V1_VERSION));
    // The last two are malformed.
    for expiry in [(5, false), (0, true), (0, false), (5, true)] {
        (set.ttl_ms, set.persist) = expiry;
        client.set_expiry(set.clone()).await.unwrap_err();
    }
    let remove = v1::DeleteRequest {
        key: "k".into(),
        ..v1::DeleteRequest::default()
    };
    client.remove(remove).await.unwrap_err();
    let mut watch = v1::WatchKeysRequest::default();
    for expiries in [None, Some(false)] {
        watch.expiries = expiries;
        client.watch(watch.clone()).await.unwrap_err();
    }

    for request in [
        Request::get("/kv?prefix=a&from=ab&to=ac&reverse=true&keys_only=true&delimiter=/"),
        Request::put("/ttl/k?ttl=5ms").header("if-match", "\"3-41\""),
        Request::delete("/ttl/k").header("if-match", "\"3-41\""),
        Request::delete("/kv/k?existed=true"),
        Request::get("/watch?expiries=true"),
        Request::get("/watch?expiries=false"),
    ] {
        ask(&http, request.body(Body::empty()).unwrap()).await;
    }
    // Only gRPC limits the size of a message.
    for call in grpc.asked.lock().unwrap().iter_mut() {
        if let Call::SnapshotScan(read) = call {
            assert!(read.bytes_max.take().is_some());
        }
    }
    assert_eq!(*grpc.asked.lock().unwrap(), *http.asked.lock().unwrap());
    assert_eq!(grpc.asked.lock().unwrap().len(), 6);
}

#[tokio::test]
async fn every_key_is_deleted_only_with_a_confirmation() {
    let mut client = KeysClient::new(router(Model::with_keys("a", 3)));
    let mut request = v1::DeleteRangeRequest::default();
    let rejected = client.delete_range(request.clone()).await.unwrap_err();
    assert_eq!(rejected.code(), Code::InvalidArgument);
    request.all = true;
    for (dry_run, prepare, deleted, left) in [
        (true, false, 3, 3),
        (false, true, 0, 3),
        (false, false, 3, 0),
    ] {
        (request.dry_run, request.prepare) = (dry_run, prepare);
        let done = client
            .delete_range(request.clone())
            .await
            .unwrap()
            .into_inner();
        assert_eq!((done.deleted, done.exact), (deleted, true));
        assert_eq!(done.continuation.is_empty(), !prepare);
        request.continuation = done.continuation;
        let counted = client.count(v1::CountRequest::default()).await.unwrap();
        assert_eq!(counted.get_ref().count, left);
    }
}

#[tokio::test]
async fn empty_bound_widens_no_deletion_without_a_confirmation() {
    for (prefix, from, to, is_deliberate) in [
        ("", None, Some("m"), false),
        ("a", Some(""), Some("am"), false),
        ("", Some("a"), Some(""), false),
        ("", Some("a"), None, true),
        ("a", None, Some("am"), true),
    ] {
        let mut client = KeysClient::new(router(Model::with_keys("a", 3)));
        let mut request = v1::DeleteRangeRequest::default();
        let range = request.range.insert(v1::KeyRange::default());
        range.prefix = prefix.into();
        (range.from_key, range.to_key) = (from.map(Into::into), to.map(Into::into));
        let unconfirmed = client.delete_range(request.clone()).await;
        assert_eq!(unconfirmed.is_ok(), is_deliberate, "{request:?}");
        request.all = true;
        let confirmed = client.delete_range(request).await.unwrap().into_inner();
        assert_eq!(confirmed.deleted, if is_deliberate { 0 } else { 3 });
    }
}

#[tokio::test]
async fn deadline_does_not_ask_for_steps() {
    let mut client = KeysClient::new(router(Model::with_keys("{a}", 5_000)));
    let mut request = tonic::Request::new(v1::DeleteRangeRequest::default());
    request.get_mut().range.get_or_insert_default().prefix = "{a}".into();
    request.set_timeout(Duration::from_secs(60));
    let done = client.delete_range(request).await.unwrap().into_inner();
    assert_eq!((done.deleted, &*done.continuation), (5_000, ""));
}

#[tokio::test]
async fn count_returns_a_part_only_on_request() {
    for in_steps in [false, true] {
        let model = Model::with_keys("a", 2_000);
        model.state().scanned_groups = Some(64);
        model.state().late_scan = Some(2);
        let mut request = v1::CountRequest::default();
        request.in_steps = in_steps;
        let counted = KeysClient::new(router(model)).count(request).await;
        let part = counted.ok().map(|part| part.get_ref().count);
        assert_eq!(part, in_steps.then_some(1_000));
    }
}

#[tokio::test]
async fn watch_marks_expiries() {
    let mut client = KeysClient::new(router(recorder(Ok(expiry_and_deletion()))));
    let request = v1::WatchKeysRequest::default();
    let mut pages = client.watch(request).await.unwrap().into_inner();
    let events = pages.message().await.unwrap().unwrap().events;
    assert_eq!(
        Vec::from_iter(events.iter().map(|event| event.expired)),
        [true, false]
    );
}
