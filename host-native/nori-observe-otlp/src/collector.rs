//! Sends OTLP requests over HTTP.

use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::header::CONTENT_TYPE;
use hyper::{Request, Uri};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use opentelemetry_proto::tonic::collector::metrics::v1::ExportMetricsServiceResponse;
use prost::Message;

/// An HTTP client that keeps its connection to one collector open.
#[derive(Debug)]
pub(crate) struct Collector {
    base: String,
    connections: Client<HttpConnector, Full<Bytes>>,
}

impl Collector {
    /// Returns `None` unless `endpoint` has the form `http://HOST:PORT`, optionally with a path.
    pub(crate) fn at(endpoint: &str) -> Option<Self> {
        let uri: Uri = endpoint.parse().ok()?;
        let is_plain = uri.scheme_str() == Some("http") && uri.query().is_none();
        let has_host = uri.host().is_some_and(|host| !host.is_empty());
        (is_plain && has_host).then(|| Self {
            base: endpoint.trim_end_matches('/').to_owned(),
            connections: Client::builder(TokioExecutor::new()).build_http(),
        })
    }

    /// The collector's URL.
    pub(crate) fn endpoint(&self) -> &str {
        &self.base
    }

    /// Sends `message`.
    ///
    /// # Errors
    /// When the collector did not accept the whole message. The string gives the reason.
    pub(crate) async fn post(&self, path: &str, message: &impl Message) -> Result<(), String> {
        let request = Request::post(format!("{}{path}", self.base))
            .header(CONTENT_TYPE, "application/x-protobuf")
            .body(Full::from(message.encode_to_vec()))
            .map_err(|why| why.to_string())?;
        let exchange = async {
            let answer = self.connections.request(request).await;
            let (head, body) = answer.map_err(|why| cause(&why))?.into_parts();
            let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await;
            let body = body.map_err(|why| why.to_string())?.to_bytes();
            if !head.status.is_success() {
                let message_text = String::from_utf8_lossy(&body);
                return Err(format!("{path}: {} {}", head.status, message_text.trim()));
            }
            // The response for traces has the same fields.
            let answer = ExportMetricsServiceResponse::decode(body).unwrap_or_default();
            match answer.partial_success {
                Some(refused) if refused.rejected_data_points > 0 => Err(format!(
                    "{path}: {} refused: {}",
                    refused.rejected_data_points, refused.error_message
                )),
                _ => Ok(()),
            }
        };
        let outcome = tokio::time::timeout(REQUEST_TIMEOUT, exchange).await;
        outcome.unwrap_or_else(|_late| {
            Err(format!("no answer within {} s", REQUEST_TIMEOUT.as_secs()))
        })
    }
}

/// The root cause of an error. The outer errors add no information.
fn cause(error: &dyn std::error::Error) -> String {
    let mut cause = error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    cause.to_string()
}

/// Timeout of one request to the collector.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum size of a response body.
const RESPONSE_BYTES_MAX: usize = 64 << 10;
