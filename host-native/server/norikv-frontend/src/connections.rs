//! Accepts client connections and enforces the connection limit and the idle timeout.
//!
//! **Invariant: a connection is served only if enough file descriptors remain for the node's own
//! files.** Excess connections get a 503 response and are closed, unless they are an operator's or
//! [displace](places) those of a tenant that has more.
//!
//! A connection ends when the client closes it, when it has been idle for too long, when the client
//! needs a new handshake, or when the server stops. In-flight requests are answered first. A connection
//! that holds too much memory, or whose certificate's CA was removed, is closed at once.
//!
//! HTTP/1.1, HTTP/2 and TLS share one port. The protocol is detected from the first bytes of a
//! connection.

mod authority;
mod corked;
mod cutoff;
mod framing;
mod host;
mod http;
mod limits;
mod lingering;
mod operators;
mod overflow;
mod places;
mod protocol;
mod rate;
mod reconnect;
mod rejection;
mod settings;
mod tls;
mod unauthenticated;
mod upload;

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::os::fd::AsRawFd;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use hyper_util::service::TowerToHyperService;
use nori_observe::{Counter, Gauge, Meter};
use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::watch;

use crate::budget::NodeBudget;
use crate::responses::Responses;
use crate::{Budget, DirectApi, ServiceHandle};
use http::HttpConnection;
pub use limits::ConnectionLimits;
use lingering::Unread;
use operators::Operators;
use overflow::{Excess, Overflow};
use places::Places;
pub use protocol::{Client, Duplex, Protocol};
pub use rate::RateLimit;
pub(crate) use rate::{Account, Allowance};
pub(crate) use rejection::LogThrottle;
pub use tls::{ClientCa, Tls, TlsSettings};
pub(crate) use tls::{ClientCertificate, Plaintext};
pub use unauthenticated::ClientConnection;
use unauthenticated::UnauthenticatedSlots;
pub use upload::Stalled;

/// Serves `router` on `listener` until `stop` completes, then lets in-flight requests finish. The
/// number of connections is unlimited. Use [`Connections`] to set a limit.
///
/// # Errors
/// As [`Connections::serve`].
pub async fn serve(
    listener: TcpListener,
    router: Router,
    stop: impl Future<Output = ()> + Send + 'static,
) -> io::Result<()> {
    let limits = ConnectionLimits::of_open_files(u64::MAX);
    let connections = Connections {
        limits,
        budget: NodeBudget::new(limits, Gauge::default(), Counter::default()),
        tls: None,
        operators: Operators::default(),
        direct: Vec::new(),
        second_runtime: None,
        places: Arc::default(),
        responses: Arc::default(),
    };
    connections.serve(listener, router, stop).await
}

/// The connections of one server. Clones share the count, the memory and the limits.
#[derive(Debug, Clone)]
pub struct Connections {
    limits: ConnectionLimits,
    budget: Arc<NodeBudget>,
    tls: Option<Tls>,
    operators: Operators,
    direct: Vec<Arc<dyn DirectApi>>,
    second_runtime: Option<Handle>,
    places: Arc<Places>,
    responses: Arc<Responses>,
}

type Boxed<T> = Pin<Box<dyn Future<Output = T> + Send>>;

impl Connections {
    /// Creates a connection manager that enforces `limits` and registers its metrics in `meter`.
    ///
    /// # Errors
    /// When `meter` already counts the connections of another server.
    pub fn new(limits: ConnectionLimits, meter: &Meter) -> Result<Self, nori_observe::Error> {
        let held = meter.gauge(
            "norikv_client_memory_bytes",
            "Bytes of client requests and unsent responses held in memory.",
            &[],
        )?;
        let evictions = meter.counter(
            "norikv_connections_evicted",
            "Client connections closed because they or their tenant held too much memory or too many connections.",
            &[],
        )?;
        Ok(Self {
            limits,
            budget: NodeBudget::new(limits, held, evictions),
            tls: None,
            operators: Operators::default(),
            direct: Vec::new(),
            second_runtime: None,
            responses: Arc::new(Responses::register(meter)?),
            places: Places::new(
                meter.gauge("norikv_connections", "Open client connections.", &[])?,
                meter.counter(
                    "norikv_connections_refused",
                    "Client connections refused because the node was at its limit of connections or open files.",
                    &[],
                )?,
            ),
        })
    }

    /// Also accepts TLS connections.
    #[must_use]
    pub fn with_tls(self, tls: Tls) -> Self {
        let tls = Some(tls);
        Self { tls, ..self }
    }

    /// Gives `api` the requests that it takes. Layers around the router do not see them.
    #[must_use]
    pub fn with_direct(mut self, api: Arc<dyn DirectApi>) -> Self {
        self.direct.push(api);
        self
    }

    /// Serves a new connection on `runtime` if 128 are open already. For a listener that shares its thread
    /// with more urgent work.
    #[must_use]
    pub fn with_second_runtime(self, runtime: Option<Handle>) -> Self {
        Self {
            second_runtime: runtime,
            ..self
        }
    }

    /// Keeps a few connections above the limit for the admins of `service`, to observe and change
    /// the cluster.
    #[must_use]
    pub fn with_reserve(mut self, service: ServiceHandle) -> Self {
        self.operators.service = Some(service);
        self
    }

    /// Opens [the reserve](Self::with_reserve) to all requests of admins, for a socket that clients
    /// do not use.
    #[must_use]
    pub const fn for_operators(mut self) -> Self {
        self.operators.own_socket = true;
        self
    }

    /// Serves `router` on `listener` until `stop` completes, then lets in-flight requests finish.
    ///
    /// # Errors
    /// None at present: a failed connection affects no other, and a failed accept is retried.
    pub async fn serve(
        self,
        listener: TcpListener,
        router: Router,
        stop: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<()> {
        self.serve_boxed(listener, router, Box::pin(stop)).await
    }

    /// Not generic, so that hyper's server is compiled once, in this crate.
    fn serve_boxed(
        self,
        listener: TcpListener,
        router: Router,
        stop: Boxed<()>,
    ) -> Boxed<io::Result<()>> {
        Box::pin(self.accept_until(listener, router, stop))
    }

    async fn accept_until(
        self,
        listener: TcpListener,
        router: Router,
        mut stop: Boxed<()>,
    ) -> io::Result<()> {
        // Watches never end by themselves, so they are told to stop.
        let (stopping, stopped) = watch::channel(false);
        let all_ended = watch::Sender::new(());
        let overflow = Overflow::new(self.limits, self.operators.clone());
        let mut failures = LogThrottle::default();
        let unauthenticated = UnauthenticatedSlots::default();
        loop {
            let (stream, address) = tokio::select! {
                accepted = accept(&listener, &mut failures) => accepted,
                () = &mut stop => break,
            };
            let open = self.places.open();
            let (client, excess) = self
                .enter(&stream, address, &unauthenticated, &overflow)
                .await;
            let connection = HttpConnection {
                routes: TowerToHyperService::new(router.clone()),
                direct: self.direct.clone(),
                limits: self.limits,
                tls: self.tls.clone(),
                stopped: stopped.clone(),
                connection: Arc::clone(&client),
                excess,
                unread: Unread::default(),
            };
            let ended = all_ended.subscribe();
            let second_runtime = self
                .second_runtime
                .clone()
                .filter(|_| open >= FIRST_RUNTIME_CONNECTIONS);
            let stream = match &second_runtime {
                Some(runtime) => move_to(runtime, stream),
                None => Ok(stream),
            };
            second_runtime
                .unwrap_or_else(Handle::current)
                .spawn(async move {
                    match stream {
                        Ok(stream) => connection.serve(stream).await,
                        Err(error) => {
                            tracing::warn!(%error, "cannot move a connection to another thread");
                        }
                    }
                    client.place.leave();
                    drop(ended);
                });
        }
        drop(listener);
        stopping.send_replace(true);
        all_ended.closed().await;
        Ok(())
    }

    /// Gives a new connection a place, or else lets it into the lobby.
    async fn enter(
        &self,
        stream: &TcpStream,
        address: SocketAddr,
        unauthenticated: &UnauthenticatedSlots,
        overflow: &Arc<Overflow>,
    ) -> (Arc<ClientConnection>, Option<Arc<Excess>>) {
        let exceeded = (self.limits).exceeded_by(self.places.open(), stream.as_raw_fd());
        let place = self.places.enter(Budget::new(&self.budget), exceeded);
        let client = unauthenticated.connection(address.ip(), place, Arc::clone(&self.responses));
        let excess = match exceeded {
            Some(exceeded) => Some(overflow.enter(exceeded, &client).await),
            None => None,
        };
        (client, excess)
    }
}

/// Accepts the next connection. Failures are logged and retried.
async fn accept(listener: &TcpListener, failures: &mut LogThrottle) -> (TcpStream, SocketAddr) {
    loop {
        let error = match listener.accept().await {
            Ok((stream, address)) => {
                // A TLS handshake and the responses on a stream take several writes. Nagle's
                // algorithm would hold each write back until the client's delayed ACK arrives.
                let _slower = stream.set_nodelay(true);
                // A Redis connection may be idle for ever, so only probes find a client that is gone.
                let _unprobed = SockRef::from(&stream).set_tcp_keepalive(&KEEPALIVE);
                return (stream, address);
            }
            Err(error) => error,
        };
        // When the process is out of descriptors, the client waits in the listener's queue.
        if !is_connection_error(&error) {
            failures.emit(|times| tracing::error!(%error, times, "cannot accept connections"));
            tokio::time::sleep(ACCEPT_BACKOFF).await;
        }
    }
}

/// Registers `stream` with `runtime`, so that its events no longer wake the accepting thread.
fn move_to(runtime: &Handle, stream: TcpStream) -> io::Result<TcpStream> {
    let _entered = runtime.enter();
    TcpStream::from_std(stream.into_std()?)
}

/// Whether accepting failed for one client only.
fn is_connection_error(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::ConnectionRefused
            | io::ErrorKind::ConnectionAborted
            | io::ErrorKind::ConnectionReset
    )
}

/// The system decides the number of probes: nine on Linux.
const KEEPALIVE: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_secs(120))
    .with_interval(Duration::from_secs(20));
const FIRST_RUNTIME_CONNECTIONS: i64 = 128;
/// Pause after a failed accept.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests;
