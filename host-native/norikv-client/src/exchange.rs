//! Sends one HTTP request to a node and reads the complete response.

use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::{Request, Response, StatusCode};
use hyper_rustls::HttpsConnector;
use hyper_util::client::legacy::Client as Pool;
use hyper_util::client::legacy::connect::HttpConnector;

/// Connections to all nodes, kept between calls.
pub(crate) type Connections = Pool<HttpsConnector<HttpConnector>, Full<Bytes>>;

/// A node's answer.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: StatusCode,
    pub(crate) headers: hyper::HeaderMap,
    pub(crate) body: Bytes,
}

/// Why there is no answer.
#[derive(Debug)]
pub(crate) enum Failed {
    /// The node never saw the request.
    NotSent(String),
    /// The node may have received the request.
    Lost(String),
}

impl Failed {
    /// No answer came within `timeout`.
    pub(crate) fn after(timeout: Duration) -> Self {
        Self::Lost(format!("nothing within {} ms", timeout.as_millis()))
    }
}

/// Sends `request` and reads the complete response. Times out after `timeout`.
pub(crate) async fn exchange(
    connections: &Connections,
    request: Request<Full<Bytes>>,
    timeout: Duration,
) -> Result<Answer, Failed> {
    let round_trip = async {
        let response: Response<Incoming> = connections.request(request).await.map_err(|why| {
            if why.is_connect() {
                Failed::NotSent(cause(&why))
            } else {
                Failed::Lost(cause(&why))
            }
        })?;
        let (head, body) = response.into_parts();
        let body = body
            .collect()
            .await
            .map_err(|why| Failed::Lost(cause(&why)))?
            .to_bytes();
        Ok(Answer {
            status: head.status,
            headers: head.headers,
            body,
        })
    };
    match tokio::time::timeout(timeout, round_trip).await {
        Ok(outcome) => outcome,
        Err(_elapsed) => Err(Failed::after(timeout)),
    }
}

/// The root cause of an error. The HTTP client's outer errors add no information.
fn cause(error: &dyn std::error::Error) -> String {
    let mut cause = error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    cause.to_string()
}
