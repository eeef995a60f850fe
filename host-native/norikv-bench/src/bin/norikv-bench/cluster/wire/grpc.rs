//! gRPC on a bare HTTP/2 connection.

use std::net::SocketAddr;

use anyhow::{Result, ensure};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use h2::client::{ResponseFuture, SendRequest};
use h2::{RecvStream, SendStream};
use http::{HeaderMap, HeaderValue, Method, Request, Uri, header};
use prost::Message;

use super::connect;

/// A connection shared by all clones. It closes once the last clone is dropped and the last call
/// has ended.
#[derive(Clone)]
pub(super) struct Channel(SendRequest<Bytes>);

/// The messages of a response.
pub(super) struct Messages {
    body: RecvStream,
    received: BytesMut,
}

impl Channel {
    pub(super) async fn connect(node: SocketAddr) -> Result<Self> {
        let (sender, connection) = h2::client::Builder::new()
            .initial_window_size(WINDOW_BYTES)
            .initial_connection_window_size(WINDOW_BYTES)
            .handshake(connect(node).await?)
            .await?;
        // The result is ignored, because a connection failure also fails the calls.
        tokio::spawn(connection);
        Ok(Self(sender))
    }

    /// Begins a call of `method`.
    pub(super) async fn begin(
        &mut self,
        method: &Uri,
    ) -> Result<(ResponseFuture, SendStream<Bytes>)> {
        let mut request = Request::new(());
        *request.method_mut() = Method::POST;
        *request.uri_mut() = method.clone();
        let headers = request.headers_mut();
        let grpc = HeaderValue::from_static("application/grpc");
        headers.insert(header::CONTENT_TYPE, grpc);
        headers.insert(header::TE, HeaderValue::from_static("trailers"));
        std::future::poll_fn(|context| self.0.poll_ready(context)).await?;
        Ok(self.0.send_request(request, false)?)
    }

    /// A call with one request and one response. The inner error is the server's.
    pub(super) async fn unary<R: Message + Default>(
        &mut self,
        method: &Uri,
        request: &impl Message,
    ) -> Result<Result<R, String>> {
        let mut encoded = BytesMut::new();
        encode(request, &mut encoded)?;
        let (response, mut body) = self.begin(method).await?;
        body.send_data(encoded.freeze(), true)?;
        let (head, body) = response.await?.into_parts();
        let mut messages = Messages::new(body);
        let response = messages.next().await?;
        ensure!(
            messages.next::<R>().await?.is_none(),
            "{method} returned two responses"
        );
        // A call that fails at once has its status in the headers.
        let trailers = messages.body.trailers().await?.unwrap_or(head.headers);
        let is_ok = trailers.get("grpc-status").is_some_and(|code| code == "0");
        Ok(response.filter(|_| is_ok).ok_or_else(|| status(&trailers)))
    }
}

impl Messages {
    pub(super) fn new(body: RecvStream) -> Self {
        Self {
            body,
            received: BytesMut::new(),
        }
    }

    /// The next message; `None` after the last one.
    pub(super) async fn next<M: Message + Default>(&mut self) -> Result<Option<M>> {
        loop {
            if let Some([_compressed, length @ ..]) = self.received.first_chunk::<HEADER_BYTES>() {
                let length = usize::try_from(u32::from_be_bytes(*length))?;
                if self.received.len() >= HEADER_BYTES + length {
                    self.received.advance(HEADER_BYTES);
                    return Ok(Some(M::decode(self.received.split_to(length).freeze())?));
                }
            }
            let Some(data) = self.body.data().await.transpose()? else {
                return Ok(None);
            };
            self.body.flow_control().release_capacity(data.len())?;
            self.received.extend_from_slice(&data);
        }
    }
}

/// The address of the method `path` at `node`.
pub(super) fn method(node: SocketAddr, path: &str) -> Result<Uri> {
    Ok(format!("http://{node}/{path}").parse()?)
}

/// Appends `message`, uncompressed and with its length.
pub(super) fn encode(message: &impl Message, out: &mut BytesMut) -> Result<()> {
    let length = message.encoded_len();
    out.reserve(HEADER_BYTES + length);
    out.put_u8(0);
    out.put_u32(u32::try_from(length)?);
    Ok(message.encode(out)?)
}

fn status(trailers: &HeaderMap) -> String {
    let text = |name| trailers.get(name).and_then(|value| value.to_str().ok());
    let code = text("grpc-status").unwrap_or("missing");
    format!("status {code} {}", text("grpc-message").unwrap_or(""))
}

const HEADER_BYTES: usize = 5;
/// Large enough that flow control never delays a response.
const WINDOW_BYTES: u32 = 16 << 20;
