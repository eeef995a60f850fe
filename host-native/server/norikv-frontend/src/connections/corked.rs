//! Sends the responses that one poll of a connection produces in one system call.
//!
//! h2 writes and flushes after each DATA frame above 256 bytes, so a plain `BufWriter` would change nothing. This
//! stream ignores the server's flushes, and the connection's task flushes once the server has nothing more to do.
//!
//! HTTP/1 is not corked. hyper gathers its writes itself, and after a flush it times the wait for the next request,
//! so a slow reader would lose the end of its response.
//!
//! **Invariant: the task never waits with buffered bytes, unless the socket is full.**

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::BytesMut;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_util::io::poll_write_buf;

/// A client's connection. The server and its task each have a handle, so the lock is never contended.
pub(super) struct Corked<T>(Arc<Mutex<Buffered<T>>>);

struct Buffered<T> {
    stream: T,
    /// Until then, writes and flushes pass through.
    is_corked: bool,
    /// It holds no memory while it is empty.
    buffer: BytesMut,
}

impl<T: AsyncWrite + Unpin> Corked<T> {
    pub(super) fn new(stream: T) -> Self {
        Self(Arc::new(Mutex::new(Buffered {
            stream,
            is_corked: false,
            buffer: BytesMut::new(),
        })))
    }

    /// Call this once the connection is known to speak HTTP/2.
    pub(super) fn cork(&self) {
        self.0.lock().is_corked = true;
    }

    pub(super) fn handle(&self) -> Self {
        Self(Arc::clone(&self.0))
    }

    /// Runs a `server` that writes to another handle, until it has ended or a write has failed.
    pub(super) async fn drive(&self, mut server: Pin<&mut impl Future>) {
        poll_fn(|cx| {
            // A server that ends cleanly has shut the stream down, which flushes it.
            let has_ended = server.as_mut().poll(cx).is_ready();
            match self.0.lock().poll_flush(cx) {
                Poll::Ready(Err(_)) => Poll::Ready(()),
                _ if has_ended => Poll::Ready(()),
                _ => Poll::Pending,
            }
        })
        .await;
    }
}

impl<T: AsyncWrite + Unpin> Buffered<T> {
    fn poll_drain(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.buffer.is_empty() {
            if ready!(poll_write_buf(
                Pin::new(&mut self.stream),
                cx,
                &mut self.buffer
            ))? == 0
            {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
        }
        Poll::Ready(Ok(()))
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_drain(cx))?;
        self.buffer = BytesMut::new();
        Pin::new(&mut self.stream).poll_flush(cx)
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for Corked<T> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0.lock().stream).poll_read(cx, buffer)
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for Corked<T> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let mut this = self.0.lock();
        let bytes = slices.iter().map(|slice| slice.len()).sum();
        if !this.is_corked || bytes > COPY_BYTES_MAX {
            ready!(this.poll_drain(cx))?;
            return Pin::new(&mut this.stream).poll_write_vectored(cx, slices);
        }
        if this.buffer.len() + bytes > BUFFER_BYTES_MAX {
            ready!(this.poll_drain(cx))?;
        }
        this.buffer.reserve(bytes);
        (slices.iter()).for_each(|slice| this.buffer.extend_from_slice(slice));
        Poll::Ready(Ok(bytes))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut this = self.0.lock();
        if this.is_corked {
            Poll::Ready(Ok(()))
        } else {
            this.poll_flush(cx)
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut this = self.0.lock();
        ready!(this.poll_drain(cx))?;
        Pin::new(&mut this.stream).poll_shutdown(cx)
    }
}

/// For a larger write, a system call costs less than the copy.
const COPY_BYTES_MAX: usize = 8 << 10;
const BUFFER_BYTES_MAX: usize = 32 << 10;

#[cfg(test)]
mod tests;
