//! Lingering close, which closes a connection safely while the client may still be sending.
//!
//! A request may be rejected before its body has been read, for example because it is too large. A
//! client that writes to a closed connection gets a TCP reset, which can discard the response (RFC
//! 9112 §9.6). The server therefore shuts down only its write side first. It then keeps reading
//! until the client closes the connection or a timeout expires.
//!
//! An HTTP/2 stream has the same problem, because it is reset when the server stops reading it.
//! Clients must keep the response in that case (RFC 9113 §8.1), but curl 7.88 discards it.

use std::future::Future;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::BoxError;
use axum::body::{Body, Bytes, HttpBody};
use axum::http::header::CONNECTION;
use axum::http::{HeaderValue, Request, Response, Version};
use http_body_util::BodyExt;
use hyper::body::{Frame, Incoming, SizeHint};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::Sleep;

use super::cutoff::Progress;

/// Whether the last request on a connection was answered before its body was read.
#[derive(Debug, Clone, Default)]
pub(super) struct Unread(Arc<AtomicBool>);

/// A request's body that records whether it was read to its end.
pub(super) struct TrackedBody {
    /// `Some` until this is dropped.
    body: Option<Incoming>,
    /// The rest of such a body is read in the background after a drop.
    is_http2: bool,
    unread: Unread,
}

/// A client's connection. Closing it lingers if a request body is still [`Unread`].
pub(super) struct Lingering {
    stream: TcpStream,
    unread: Unread,
    progress: Progress,
    deadline: Option<Pin<Box<Sleep>>>,
}

impl Unread {
    /// Creates a flag that is already set, so the connection always lingers on close.
    pub(super) fn always() -> Self {
        Self(Arc::new(AtomicBool::new(true)))
    }

    /// Wraps the body of `request`, so that reading it to its end is recorded here.
    pub(super) fn track(&self, request: Request<Incoming>) -> Request<TrackedBody> {
        let is_http2 = request.version() == Version::HTTP_2;
        request.map(|body| {
            self.0.store(!body.is_end_stream(), Ordering::Relaxed);
            TrackedBody {
                body: Some(body),
                is_http2,
                unread: self.clone(),
            }
        })
    }

    /// Adds `Connection: close` to an error response if the client may still be sending.
    pub(super) fn close_if_unread(&self, response: &mut Response<Body>) {
        if response.status().is_success() {
            self.0.store(false, Ordering::Relaxed);
        } else if self.0.load(Ordering::Relaxed) {
            let close = HeaderValue::from_static("close");
            response.headers_mut().insert(CONNECTION, close);
        }
    }
}

impl Lingering {
    pub(super) fn new(stream: TcpStream, unread: Unread, progress: Progress) -> Self {
        Self {
            stream,
            unread,
            progress,
            deadline: None,
        }
    }
}

impl HttpBody for TrackedBody {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let frame = match &mut self.body {
            Some(body) => ready!(Pin::new(body).poll_frame(cx)),
            None => None,
        };
        if frame.is_none() {
            // hyper reports a reset with the code NO_ERROR as the end of the body.
            if self.is_http2 && !self.is_end_stream() {
                return Poll::Ready(Some(Err("the client reset the stream".into())));
            }
            self.unread.0.store(false, Ordering::Relaxed);
        }
        Poll::Ready(frame.map(|frame| frame.map_err(BoxError::from)))
    }

    fn is_end_stream(&self) -> bool {
        self.body.as_ref().is_none_or(HttpBody::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        let hint = self.body.as_ref().map(HttpBody::size_hint);
        hint.unwrap_or_default()
    }
}

impl Drop for TrackedBody {
    fn drop(&mut self) {
        let body = self.body.take().filter(|body| !body.is_end_stream());
        let Some(mut body) = body.filter(|_| self.is_http2) else {
            return;
        };
        tokio::spawn(tokio::time::timeout(LINGER_TIMEOUT, async move {
            while let Some(Ok(_unread)) = body.frame().await {}
        }));
    }
}

impl AsyncRead for Lingering {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Lingering {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.stream).poll_write(cx, bytes));
        self.progress.note();
        Poll::Ready(written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.stream).poll_write_vectored(cx, slices));
        self.progress.note();
        Poll::Ready(written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.deadline.is_none() {
            ready!(Pin::new(&mut this.stream).poll_shutdown(cx))?;
            if !this.unread.0.load(Ordering::Relaxed) {
                return Poll::Ready(Ok(()));
            }
        }
        let deadline =
            (this.deadline).get_or_insert_with(|| Box::pin(tokio::time::sleep(LINGER_TIMEOUT)));
        let mut buffer = [0; 8 << 10];
        while deadline.as_mut().poll(cx).is_pending() {
            let mut unread = ReadBuf::new(&mut buffer);
            ready!(Pin::new(&mut this.stream).poll_read(cx, &mut unread))?;
            if unread.filled().is_empty() {
                break;
            }
        }
        Poll::Ready(Ok(()))
    }
}

/// How long to keep reading after the response.
const LINGER_TIMEOUT: Duration = Duration::from_secs(10);
