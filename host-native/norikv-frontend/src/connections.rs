//! Accepts client connections and enforces the connection limit and the idle timeout.
//!
//! **Invariant: a connection is served only if enough file descriptors remain for the node's own
//! files.** Excess connections get a 503 response and are closed.
//!
//! A connection ends when the client closes it, when it has been idle for too long, or when the
//! server stops. In-flight requests are answered first. A connection that holds too much memory is
//! closed at once.
//!
//! HTTP/1.1, HTTP/2 and TLS share one port. The protocol is detected from the first bytes of a
//! connection.

mod host;
mod limits;
mod lingering;
mod protocol;
mod rate;
mod refusal;
mod tls;
mod unauthenticated;

use std::convert::Infallible;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::os::fd::AsRawFd;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::middleware::from_fn;
use axum::{Extension, Router};
use hyper::Version;
use hyper::body::Incoming;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use hyper_util::service::TowerToHyperService;
use nori_observe::{Counter, Gauge, Meter};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::either::Either;

use crate::Budget;
use crate::budget::{ChargedBody, NodeBudget};
use crate::watch::Stopping;
pub use limits::ConnectionLimits;
use lingering::Unread;
pub use protocol::{Client, Duplex, Protocol};
pub(crate) use rate::Account;
pub use rate::RateLimit;
pub(crate) use refusal::LogThrottle;
use refusal::Refusals;
pub use tls::Certificate;
pub(crate) use tls::Plaintext;
use tls::Stream;
use unauthenticated::UnauthenticatedSlots;
pub use unauthenticated::Visitor;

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
        open: Gauge::default(),
        refused: Counter::default(),
    };
    connections.serve(listener, router, stop).await
}

/// The connections of one server. Clones share the count, the memory and the limits.
#[derive(Debug, Clone)]
pub struct Connections {
    limits: ConnectionLimits,
    budget: Arc<NodeBudget>,
    tls: Option<Certificate>,
    open: Gauge,
    refused: Counter,
}

type Boxed<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// A guard for one open connection. Dropping it decrements the connection count.
struct ConnectionGuard(Gauge);

impl Connections {
    /// Creates a connection manager that enforces `limits` and registers its metrics in `meter`.
    ///
    /// # Errors
    /// When `meter` already counts the connections of another server.
    pub fn new(limits: ConnectionLimits, meter: &Meter) -> Result<Self, nori_observe::Error> {
        let held = meter.gauge(
            "norikv_client_memory_bytes",
            "Bytes of requests and unsent answers that the node holds for clients.",
            &[],
        )?;
        let evictions = meter.counter(
            "norikv_connections_evicted",
            "Connections of clients that were closed, since they held too much memory.",
            &[],
        )?;
        Ok(Self {
            limits,
            budget: NodeBudget::new(limits, held, evictions),
            tls: None,
            open: meter.gauge(
                "norikv_connections",
                "Connections of clients that are open.",
                &[],
            )?,
            refused: meter.counter(
                "norikv_connections_refused",
                "Connections of clients that were refused, since too many files were open.",
                &[],
            )?,
        })
    }

    /// Also accepts TLS connections. Each new connection uses the latest certificate.
    #[must_use]
    pub fn with_tls(self, certificate: Certificate) -> Self {
        let tls = Some(certificate);
        Self { tls, ..self }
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
        let router = router
            .layer(Extension(Stopping(stopped.clone())))
            .layer(from_fn(host::check));
        let all_ended = watch::Sender::new(());
        let tls = self.tls;
        let mut refusals = Refusals::new(
            self.limits,
            router.clone(),
            tls.clone(),
            self.refused.clone(),
        );
        let mut failures = LogThrottle::default();
        let unauthenticated = UnauthenticatedSlots::default();
        loop {
            let (stream, address) = tokio::select! {
                accepted = accept(&listener, &mut failures) => accepted,
                () = &mut stop => break,
            };
            let visitor = unauthenticated.visitor(address.ip(), Budget::new(&self.budget));
            if let Some(exceeded) = self
                .limits
                .exceeded_by(self.open.value(), stream.as_raw_fd())
            {
                refusals.refuse(stream, visitor, exceeded);
                continue;
            }
            self.open.add(1);
            let guard = ConnectionGuard(self.open.clone());
            let (router, stopped) = (router.clone(), stopped.clone());
            let (limits, ended) = (self.limits, all_ended.subscribe());
            let tls = tls.clone();
            tokio::spawn(async move {
                let unread = Unread::default();
                let opened = tls::open(stream, &unread, tls.as_ref(), &visitor);
                let opened = tokio::time::timeout(limits.first_request, opened);
                let mut ends = stopped.clone();
                let opened = tokio::select! {
                    opened = opened => opened,
                    _ = ends.wait_for(|stop| *stop) => return,
                };
                // A failed or timed-out handshake is not logged, because the client sees the
                // failure.
                if let Ok(Ok(stream)) = opened {
                    let plaintext = tls.is_some() && matches!(stream, Either::Left(_));
                    let plaintext = plaintext.then_some(Plaintext);
                    let client = (Arc::clone(&visitor), plaintext);
                    tokio::select! {
                        () = serve_one(stream, unread, client, router, limits, stopped) => {}
                        () = visitor.budget().evicted() => {}
                    }
                }
                drop((guard, ended));
                visitor.leave().await;
            });
        }
        drop(listener);
        stopping.send_replace(true);
        all_ended.closed().await;
        Ok(())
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
                return (stream, address);
            }
            Err(error) => error,
        };
        // When the process is out of descriptors, the client waits in the listener's queue.
        if !is_connection_error(&error) {
            failures.emit(|times| tracing::error!(%error, times, "no connection can be accepted"));
            tokio::time::sleep(ACCEPT_BACKOFF).await;
        }
    }
}

/// Serves one connection until it closes.
async fn serve_one(
    stream: Stream,
    unread: Unread,
    (visitor, plaintext): (Arc<Visitor>, Option<Plaintext>),
    router: Router,
    limits: ConnectionLimits,
    mut stopped: watch::Receiver<bool>,
) {
    let requests = Arc::new(AtomicU64::new(0));
    let service = {
        let (requests, routes) = (Arc::clone(&requests), TowerToHyperService::new(router));
        service_fn(move |mut request: hyper::Request<Incoming>| {
            request.extensions_mut().insert(Arc::clone(&visitor));
            if let Some(plaintext) = plaintext {
                request.extensions_mut().insert(plaintext);
            }
            requests.fetch_add(1, Ordering::Relaxed);
            // An HTTP/2 stream can end while its connection stays open.
            let unread = match request.version() {
                Version::HTTP_2 => None,
                _ => Some(unread.clone()),
            };
            let track = unread.clone().unwrap_or_default();
            let budget = visitor.budget().clone();
            let (request, charge) = ChargedBody::request(track.track(request), &budget);
            let answer = routes.call(request);
            async move {
                let mut answer = answer.await?;
                drop(charge);
                if let Some(unread) = unread {
                    unread.close_if_unread(&mut answer);
                }
                Ok::<_, Infallible>(ChargedBody::response(answer, budget))
            }
        })
    };
    let protocols = protocols(limits);
    let mut connection = pin!(protocols.serve_connection(TokioIo::new(stream), service));
    let mut idle_timer = pin!(tokio::time::sleep(limits.first_request));
    let (mut requests_seen, mut stopping) = (0, false);
    loop {
        tokio::select! {
            // An error affects only this client, which sees it too, so it is not logged.
            _ended = connection.as_mut() => return,
            () = &mut idle_timer => {
                idle_timer.as_mut().reset(Instant::now() + limits.idle);
                let now = requests.load(Ordering::Relaxed);
                if now == requests_seen {
                    connection.as_mut().graceful_shutdown();
                }
                requests_seen = now;
            }
            _ = stopped.wait_for(|stop| *stop), if !stopping => {
                stopping = true;
                connection.as_mut().graceful_shutdown();
            }
        }
        // A connection without any request has nothing to finish.
        if requests.load(Ordering::Relaxed) == 0 {
            return;
        }
    }
}

/// Configures HTTP/1.1 and HTTP/2 with the timeouts in `limits`.
fn protocols(limits: ConnectionLimits) -> auto::Builder<TokioExecutor> {
    let mut protocols = auto::Builder::new(TokioExecutor::new());
    let mut http1 = protocols.http1();
    http1.timer(TokioTimer::new());
    http1.header_read_timeout(limits.idle);
    let mut http2 = protocols.http2();
    http2.timer(TokioTimer::new());
    // Detects clients that vanished without closing the connection.
    http2.keep_alive_interval(limits.idle);
    protocols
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

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        self.0.add(-1);
    }
}

/// Pause after a failed accept.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests;
