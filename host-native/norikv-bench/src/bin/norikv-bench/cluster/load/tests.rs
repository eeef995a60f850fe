use std::time::Duration;

use norikv_bench::Times;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use super::{Cell, Load};
use crate::cluster::args::Workload;
use crate::cluster::wire::Connection;
use crate::cluster::wire::http::Http;

/// Measures reads of a server that gives `response` to each.
async fn answered_with(workload: Workload, response: &'static str) -> anyhow::Result<Cell> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let http = Http::connect(listener.local_addr()?, None).await?;
    let mut socket = BufReader::new(listener.accept().await?.0).lines();
    tokio::spawn(async move {
        while let Ok(Some(line)) = socket.next_line().await {
            if line.is_empty() {
                let _client_left = socket.get_mut().write_all(response.as_bytes()).await;
            }
        }
    });
    let times = Times {
        warm_up: Duration::ZERO,
        measured: Duration::from_millis(10),
    };
    let mut load = Load::new(Vec::new(), times, false);
    load.stored_count = 1;
    load.measure(workload, vec![Connection::Http(http)]).await
}

#[tokio::test]
async fn wrong_or_missing_value_fails_measurement() {
    let cases = [
        (
            "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nno",
            "never written",
        ),
        (
            "HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n",
            "was not found",
        ),
        ("HTTP/1.1 200 OK\r\n\r\n", "no Content-Length"),
    ];
    for (response, expected) in cases {
        let error = answered_with(Workload::Get, response).await.unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
}

#[tokio::test]
async fn scan_that_leaves_out_a_key_fails_measurement() {
    let empty = "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";
    let error = answered_with(Workload::Prefix, empty).await.unwrap_err();
    assert!(error.to_string().contains("0 of 1 keys"), "{error}");
}
