//! A fake node that gives prepared answers, one for each connection, and records the requests.

use std::sync::{Arc, Mutex};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

/// The answer on one connection.
#[derive(Debug, Clone)]
pub(super) struct Says {
    pub(super) status: u16,
    pub(super) headers: Vec<(&'static str, String)>,
    /// The chunks of the body, which are written one at a time.
    pub(super) pieces: Vec<String>,
    /// Whether the connection stays open after the answer.
    pub(super) stays: bool,
}

/// The fake node. Holds its listen address and the first line of each request received so far.
pub(super) struct Fake {
    pub(super) address: String,
    asked: Arc<Mutex<Vec<String>>>,
}

impl Says {
    /// A 200 response, after which the connection is closed.
    pub(super) fn text(pieces: &[&str]) -> Self {
        Self {
            status: 200,
            headers: Vec::new(),
            pieces: pieces.iter().map(|piece| (*piece).to_owned()).collect(),
            stays: false,
        }
    }

    pub(super) fn and_stays(mut self) -> Self {
        self.stays = true;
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

impl Fake {
    /// Gives one answer for each connection, then stops listening.
    pub(super) async fn start(says: Vec<Says>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let asked = Arc::new(Mutex::new(Vec::new()));
        let own = Arc::clone(&asked);
        tokio::spawn(async move {
            let mut staying = Vec::new();
            for says in says {
                let (mut stream, _) = listener.accept().await.unwrap();
                let mut request = Vec::new();
                while !request.ends_with(b"\r\n\r\n")
                    && stream
                        .read_buf(&mut request)
                        .await
                        .is_ok_and(|read| read > 0)
                {}
                let request = String::from_utf8(request).unwrap();
                let first = request.lines().next().unwrap_or_default().to_owned();
                own.lock().unwrap().push(first);
                // The client may have closed the connection.
                let head = says.head();
                for piece in [&head].into_iter().chain(&says.pieces) {
                    let _ = stream.write_all(piece.as_bytes()).await;
                    tokio::task::yield_now().await;
                }
                if says.stays {
                    staying.push(stream);
                }
            }
            drop(listener);
            if !staying.is_empty() {
                std::future::pending::<()>().await;
            }
        });
        Self { address, asked }
    }

    /// Returns the path and query of each request received so far.
    pub(super) fn asked(&self) -> Vec<String> {
        let asked = self.asked.lock().unwrap();
        let path = |line: &String| line.split(' ').nth(1).unwrap_or_default().to_owned();
        asked.iter().map(path).collect()
    }
}
