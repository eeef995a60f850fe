//! A fake node that gives prepared answers, one for each connection, and records the requests.

use std::sync::{Arc, Mutex};

use norikv_api::{ErrorBody, http_status};
use norikv_protocol::Failure;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

/// The answer on one connection.
#[derive(Debug, Clone)]
pub(super) struct Reply {
    pub(super) status: u16,
    pub(super) headers: Vec<(&'static str, String)>,
    /// The chunks of the body, which are written one at a time.
    pub(super) chunks: Vec<String>,
    /// Whether the connection stays open after the answer.
    pub(super) keep_open: bool,
}

/// The fake node. Holds its listen address and each request received so far.
pub(super) struct FakeNode {
    pub(super) address: String,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Reply {
    /// A 200 response, after which the connection is closed.
    pub(super) fn text(chunks: &[&str]) -> Self {
        Self {
            status: 200,
            headers: Vec::new(),
            chunks: chunks.iter().map(|chunk| (*chunk).to_owned()).collect(),
            keep_open: false,
        }
    }

    /// A page of a scan: the line with its watch cursor, and the lines of its `items`.
    pub(super) fn page(cursor: &str, items: &str) -> Self {
        let first = format!("{{\"event\":\"cursor\",\"cursor\":\"{cursor}\"}}\n");
        Self::text(&[&first, items])
    }

    /// The response of a node to a call that failed.
    pub(super) fn failure(failure: &Failure) -> Self {
        let body = serde_json::to_string(&ErrorBody::from(failure)).unwrap();
        Self::text(&[&body]).with_status(http_status(failure.kind))
    }

    pub(super) fn and_keep_open(mut self) -> Self {
        self.keep_open = true;
        self
    }

    pub(super) fn with_status(mut self, status: u16) -> Self {
        self.status = status;
        self
    }

    pub(super) fn with(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    fn head(&self) -> String {
        let mut head = format!("HTTP/1.1 {} told\r\nconnection: close\r\n", self.status);
        for (name, value) in &self.headers {
            head.push_str(&format!("{name}: {value}\r\n"));
        }
        head + "\r\n"
    }
}

impl FakeNode {
    /// Gives one answer for each connection, then stops listening.
    pub(super) async fn start(canned: Vec<Reply>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let requests = Arc::new(Mutex::new(Vec::new()));
        let recorded = Arc::clone(&requests);
        tokio::spawn(async move {
            let mut open_streams = Vec::new();
            for canned in canned {
                let (mut stream, _) = listener.accept().await.unwrap();
                let mut request = Vec::new();
                while !is_complete(&request)
                    && stream
                        .read_buf(&mut request)
                        .await
                        .is_ok_and(|read| read > 0)
                {}
                let request = String::from_utf8(request).unwrap();
                recorded.lock().unwrap().push(request);
                // The client may have closed the connection.
                let head = canned.head();
                for chunk in [&head].into_iter().chain(&canned.chunks) {
                    let _ = stream.write_all(chunk.as_bytes()).await;
                    tokio::task::yield_now().await;
                }
                if canned.keep_open {
                    open_streams.push(stream);
                }
            }
            drop(listener);
            if !open_streams.is_empty() {
                std::future::pending::<()>().await;
            }
        });
        Self { address, requests }
    }

    /// Returns the path and query of each request received so far.
    pub(super) fn requests(&self) -> Vec<String> {
        let requests = self.requests.lock().unwrap();
        let path = |line: &String| line.split(' ').nth(1).unwrap_or_default().to_owned();
        requests.iter().map(path).collect()
    }

    /// Waits for the `nth` request, and returns its method and target.
    pub(super) async fn request_line(&self, nth: usize) -> String {
        for _ in 0..2_000 {
            if let Some(request) = self.requests.lock().unwrap().get(nth) {
                return request.split_once(" HTTP/").unwrap().0.to_owned();
            }
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
        panic!("no request after {:?}", self.requests());
    }

    /// A header of the `nth` request.
    pub(super) fn header(&self, nth: usize, name: &str) -> Option<String> {
        header(&self.requests.lock().unwrap()[nth], name).map(str::to_owned)
    }

    /// The body of the `nth` request.
    pub(super) fn body(&self, nth: usize) -> String {
        let requests = self.requests.lock().unwrap();
        requests[nth].split_once("\r\n\r\n").unwrap().1.to_owned()
    }
}

fn is_complete(request: &[u8]) -> bool {
    let request = String::from_utf8_lossy(request);
    request.split_once("\r\n\r\n").is_some_and(|(head, body)| {
        body.len() >= header(head, "content-length").map_or(0, |len| len.parse().unwrap())
    })
}

fn header<'a>(request: &'a str, name: &str) -> Option<&'a str> {
    let mut lines = request.lines();
    lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
}
