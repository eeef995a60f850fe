//! The read and reply loop of one client connection.

use core::time::Duration;

use bytes::Bytes;
use norikv_transport_grpc::{Client, Service};
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::{Instant, timeout, timeout_at};

use crate::reply::Reply;
use crate::request::{Decoder, Malformed};
use crate::session::Session;

/// Serves a client until it disconnects, is idle for too long, or the node stops. Complete requests
/// that have arrived are answered first.
pub(crate) async fn serve<S: Service>(mut session: Session<S>, client: Client) {
    let Client {
        mut stream,
        limits,
        mut stopped,
        ..
    } = client;
    let (mut decoder, mut out) = (Decoder::default(), Vec::new());
    let mut deadline = Instant::now() + limits.first_request;
    loop {
        let (requests, malformed) = arrived(&mut decoder);
        if requests.is_empty() && malformed.is_none() {
            let read = tokio::select! {
                read = timeout_at(deadline, stream.read_buf(decoder.buffer())) => read,
                _ = stopped.wait_for(|stop| *stop) => break,
            };
            match read {
                Ok(Ok(1..)) => continue,
                Ok(Err(_gone)) => return,
                Ok(Ok(_)) | Err(_) if !decoder.is_within_request() => break,
                Ok(Ok(_)) | Err(_) => {}
            }
            session.encode(
                &Reply::error("Protocol error: the request did not arrive whole"),
                &mut out,
            );
            let _gone = send(&mut stream, &mut out, limits.idle).await;
            break;
        }
        let mut is_done = session.answer(requests, &mut out).await;
        if let Some(malformed) = malformed.filter(|_| !is_done) {
            match malformed {
                Malformed::Http => out.extend_from_slice(NO_HTTP),
                Malformed::Protocol(_) => session.encode(&Reply::error(malformed), &mut out),
            }
            is_done = true;
        }
        if send(&mut stream, &mut out, limits.idle).await.is_none() {
            return;
        }
        if is_done {
            break;
        }
        deadline = Instant::now() + limits.idle;
    }
    let _gone = stream.shutdown().await;
}

/// The complete requests in the buffer, and the error if malformed bytes follow them.
fn arrived(decoder: &mut Decoder) -> (Vec<Vec<Bytes>>, Option<Malformed>) {
    let mut requests = Vec::new();
    while requests.len() < PIPELINE_MAX {
        match decoder.next_request() {
            Ok(Some(request)) => requests.push(request),
            Ok(None) => break,
            Err(malformed) => return (requests, Some(malformed)),
        }
    }
    (requests, None)
}

/// Sends `out` to the client and clears it. Returns `None` if sending fails or takes longer than
/// `patience`.
async fn send(
    stream: &mut (impl AsyncWrite + Unpin),
    out: &mut Vec<u8>,
    patience: Duration,
) -> Option<()> {
    let sent = async {
        stream.write_all(out).await?;
        stream.flush().await
    };
    timeout(patience, sent).await.ok()?.ok()?;
    // Free the memory of a long answer.
    out.clear();
    out.shrink_to(OUT_KEPT);
    Some(())
}

/// Maximum number of pipelined requests that are processed before their replies are sent.
const PIPELINE_MAX: usize = 256;
/// The capacity in bytes that the reply buffer retains after a send.
const OUT_KEPT: usize = 16 << 10;
/// The response to HTTP clients, such as browsers and `curl`, that connect to this port.
const NO_HTTP: &[u8] = b"HTTP/1.1 400 Bad Request\r\ncontent-type: text/plain\r\nconnection: close\r\n\r\n\
    this port speaks the Redis protocol; HTTP is served at the address of `http` in the node's norikv.toml";
