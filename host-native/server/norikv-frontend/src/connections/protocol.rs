//! Ports for protocols other than HTTP, with the same connection limits.

use std::fmt;
use std::future::Future;
use std::pin::pin;
use std::sync::Arc;

use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio_util::either::Either;

use super::cutoff::cutoff;
use super::lingering::Unread;
use super::operators::Operators;
use super::overflow::Overflow;
use super::rejection::LogThrottle;
use super::unauthenticated::{ClientConnection, UnauthenticatedSlots};
use super::{ConnectionLimits, Connections, accept, tls};

/// The protocol of a port.
pub trait Protocol: Send + Sync + 'static {
    /// Serves one client until its connection closes. Boxed, so that the protocol is compiled in its own crate.
    ///
    /// After a command that was not admitted, it checks [`ClientConnection::reject_if_excess`].
    fn serve(&self, client: Client) -> BoxFuture<'_, ()>;
}

/// A client that has connected.
pub struct Client {
    /// The connection. After a shutdown, the server keeps reading from it for a while so that a
    /// reset cannot discard the last response.
    pub stream: Box<dyn Duplex>,
    /// Records whether the client is allowed to make requests, and has its memory budget.
    pub connection: Arc<ClientConnection>,
    /// Whether the client connected without TLS although the node offers TLS.
    pub is_readable: bool,
    /// Timeouts of the connection.
    pub limits: ConnectionLimits,
    /// Becomes true when the server is shutting down.
    pub stopped: watch::Receiver<bool>,
}

/// A bidirectional byte stream.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

impl Connections {
    /// Serves `protocol` on `listener` until `stop` completes, then lets open connections finish.
    pub async fn serve_protocol(
        self,
        listener: TcpListener,
        protocol: impl Protocol,
        stop: impl Future<Output = ()> + Send + 'static,
    ) {
        let protocol = Arc::new(protocol);
        let (stopping, stopped) = watch::channel(false);
        let all_ended = watch::Sender::new(());
        let overflow = Overflow::new(self.limits, Operators::default());
        let mut failures = LogThrottle::default();
        let unauthenticated = UnauthenticatedSlots::default();
        let mut stop = pin!(stop);
        loop {
            let (stream, address) = tokio::select! {
                accepted = accept(&listener, &mut failures) => accepted,
                () = &mut stop => break,
            };
            let (connection, excess) = self
                .enter(&stream, address, &unauthenticated, &overflow)
                .await;
            let (limits, tls) = (self.limits, self.tls.clone());
            let (protocol, ended) = (Arc::clone(&protocol), all_ended.subscribe());
            let mut stopped = stopped.clone();
            tokio::spawn(async move {
                let cutoff = cutoff(&connection, excess.as_deref(), stopped.clone());
                let served = async {
                    let unread = Unread::always();
                    let opened = tls::open(stream, &unread, tls.as_ref(), &connection);
                    let opened = tokio::select! {
                        opened = tokio::time::timeout(limits.first_request, opened) => opened,
                        _ = stopped.wait_for(|stop| *stop) => return,
                    };
                    if let Ok(Ok(stream)) = opened {
                        let is_readable = tls.is_some() && matches!(stream, Either::Left(_));
                        let client = Client {
                            stream: Box::new(stream),
                            connection: Arc::clone(&connection),
                            is_readable,
                            limits,
                            stopped,
                        };
                        tokio::select! {
                            () = protocol.serve(client) => {}
                            () = tls::issuer_removed(tls.as_ref(), &connection) => {}
                        }
                    }
                };
                tokio::select! {
                    () = served => {}
                    () = cutoff => {}
                }
                connection.place.leave();
                drop(ended);
            });
        }
        drop(listener);
        stopping.send_replace(true);
        all_ended.closed().await;
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client")
            .field("is_readable", &self.is_readable)
            .finish_non_exhaustive()
    }
}
