//! Clients that do not read their responses, or do not finish their requests.

use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use norikv_frontend::ConnectionLimits;
use norikv_protocol::{Call, Item, Page, Response, Watch, WatchPage};
use norikv_transport_grpc::v1::kv_client::KvClient;
use norikv_transport_grpc::v1::{GetRequest, Operation, WatchRequest, operation, outcome};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use crate::connections::Server;
use crate::{Recorder, VERSION, recorder, router};

const MIB: usize = 1 << 20;

/// A node whose values have 1 MiB. A connection may hold 4 of them, and all connections 8.
async fn server() -> (Server, Arc<Recorder>) {
    let service = recorder(Ok(Response::Value {
        value: vec![b'v'; MIB].into(),
        version: VERSION,
        expires_at: None,
    }));
    let mut limits = ConnectionLimits::of_open_files(u64::MAX);
    (limits.connection_bytes, limits.node_bytes) = (4 * MIB, 16 * MIB);
    let server = Server::start(limits, router(Arc::clone(&service))).await;
    (server, service)
}

#[tokio::test]
async fn gets_on_a_stream_wait_until_the_client_reads_and_others_are_served() {
    let (server, service) = server().await;
    let mut channel = Client::builder(TokioExecutor::new());
    let channel = channel.http2_only(true).build_http();
    let origin = format!("http://{}", server.address).parse().unwrap();
    let gets = stream::iter(0..100).map(|id| Operation {
        id,
        timeout_ms: 0,
        request: Some(operation::Request::Get(GetRequest::default())),
    });
    let mut client = KvClient::with_origin(channel, origin);
    let mut outcomes = client.stream(gets).await.unwrap().into_inner();
    let get = "GET /kv/k HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
    for _ in 0..10 {
        assert!(server.ask(get).await.len() > MIB);
    }
    let started = service.asked.lock().unwrap().len() - 10;
    // The client's window takes a few answers, too.
    assert!(started < 16, "{started} gets have started");
    for _ in 0..100 {
        let response = outcomes.message().await.unwrap().unwrap().answer;
        assert!(matches!(response, Some(outcome::Answer::Get(_))));
    }
}

#[tokio::test]
async fn get_of_many_keys_does_not_wait_for_its_own_values() {
    let value = Response::Value {
        value: "v".into(),
        version: VERSION,
        expires_at: None,
    };
    let items = ["a", "b", "c"].map(|key| Item {
        key: key.into(),
        value: "v".into(),
        version: VERSION,
        expires_at: None,
    });
    let page = Response::Page(Page {
        items: items.into(),
        ..Page::default()
    });
    for (path, response) in [("/get?consistency=per_group", value), ("/get", page)] {
        // One get reserves all room of the connection.
        let mut limits = ConnectionLimits::of_open_files(u64::MAX);
        (limits.connection_bytes, limits.node_bytes) = (MIB, 16 * MIB);
        let server = Server::start(limits, router(recorder(Ok(response)))).await;
        let body = r#"{"keys":["a","b","c"]}"#;
        let head =
            format!("POST {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length");
        let response = server
            .ask(&format!("{head}: {}\r\n\r\n{body}", body.len()))
            .await;
        assert_eq!(response.matches(r#""value":"v""#).count(), 3, "{response}");
    }
}

#[tokio::test]
async fn a_full_node_closes_the_connection_with_the_largest_unfinished_request() {
    let (server, _service) = server().await;
    let head = "PUT /kv/k HTTP/1.1\r\nhost: x\r\ncontent-length: 2097152\r\n\r\n";
    let mut streams = Vec::new();
    // Seven of these do not fit beside a whole request, and six do.
    let part = MIB / 16 * 15;
    for bytes in [2 * MIB - 1].into_iter().chain([part; 7]) {
        let mut stream = server.connect().await;
        stream.write_all(head.as_bytes()).await.unwrap();
        stream.write_all(&vec![0; bytes]).await.unwrap();
        streams.push(stream);
        // Uploads take turns, so the first is the largest only once the server has read it.
        server.wait_until_holding(2 * MIB - 1).await;
    }
    let mut byte = [0];
    let read = tokio::time::timeout(Duration::from_secs(60), streams[0].read(&mut byte));
    assert!(!matches!(read.await.unwrap(), Ok(1)));
    for stream in &mut streams[1..] {
        stream.write_all(&vec![0; 2 * MIB - part]).await.unwrap();
        assert_eq!(stream.read(&mut byte).await.unwrap(), 1);
    }
}

#[tokio::test]
async fn watch_truncates_a_prefix_longer_than_any_key() {
    let service = recorder(Ok(Response::Watched(WatchPage::default())));
    let request = WatchRequest {
        prefix: vec![b'p'; MIB].into(),
        ..WatchRequest::default()
    };
    let mut client = KvClient::new(router(Arc::clone(&service)));
    client.watch(request).await.unwrap();
    let asked = service.asked.lock().unwrap();
    assert!(matches!(&asked[0], Call::Watch(Watch { prefix, .. }) if prefix.len() == 1_025));
}

#[tokio::test]
async fn oversized_health_check_is_rejected() {
    let mut client = HealthClient::new(router(recorder(Ok(Response::Absent))));
    let service = "s".repeat(MIB);
    let rejected = client.check(HealthCheckRequest { service }).await;
    assert_eq!(rejected.unwrap_err().code(), tonic::Code::OutOfRange);
}
