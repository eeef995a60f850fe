//! Refuses connections above the limit.
//!
//! Health checks and metrics are still served, so that a node with too many clients does not look
//! dead.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Router;
use axum::body::Body;
use axum::http::header::RETRY_AFTER;
use axum::http::{HeaderValue, Response, StatusCode};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use nori_observe::Counter;
use norikv_types::ErrorKind;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

use super::limits::{ConnectionLimits, LimitExceeded};
use super::lingering::Unread;
use super::tls::{self, Certificate, Stream};
use super::unauthenticated::Visitor;
use crate::reply;

/// Rejects connections. Only a limited number of them get an error response at a time. The rest are
/// closed immediately, so that rejections do not use up the descriptors that the limit protects.
pub(super) struct Refusals {
    router: Router,
    tls: Option<Certificate>,
    answering: Arc<Semaphore>,
    refused: Counter,
    log: LogThrottle,
}

impl Refusals {
    pub(super) fn new(
        limits: ConnectionLimits,
        router: Router,
        tls: Option<Certificate>,
        refused: Counter,
    ) -> Self {
        Self {
            router,
            tls,
            answering: Arc::new(Semaphore::new(limits.concurrent_refusals_max())),
            refused,
            log: LogThrottle::default(),
        }
    }

    /// Rejects `stream`, which exceeds the limit `exceeded`. Sends a response before closing if
    /// possible.
    pub(super) fn refuse(
        &mut self,
        stream: TcpStream,
        visitor: Arc<Visitor>,
        exceeded: LimitExceeded,
    ) {
        self.log.emit(|times| {
            tracing::warn!(
                times,
                "no room for more connections: {exceeded}; raise it with `ulimit -n`"
            );
        });
        let Ok(answering) = Arc::clone(&self.answering).try_acquire_owned() else {
            self.refused.add(1);
            return;
        };
        let (router, refused) = (self.router.clone(), self.refused.clone());
        let tls = self.tls.clone();
        tokio::spawn(async move {
            let answered = async {
                let unread = Unread::default();
                let stream = tls::open(stream, &unread, tls.as_ref(), &visitor).await;
                if let Ok(stream) = stream {
                    answer(stream, unread, router, &refused, exceeded).await;
                }
            };
            let _late = tokio::time::timeout(REFUSAL_TIMEOUT, answered).await;
            drop(answering);
            visitor.leave().await;
        });
    }
}

/// Answers one request with 503. Health checks and metrics requests are served normally.
async fn answer(
    stream: Stream,
    unread: Unread,
    router: Router,
    refused: &Counter,
    exceeded: LimitExceeded,
) {
    let routes = TowerToHyperService::new(router);
    let refuse = service_fn(|request: hyper::Request<Incoming>| {
        let (routes, request) = (routes.clone(), unread.track(request));
        async move {
            if EXEMPT_PATHS.contains(&request.uri().path()) {
                return routes.call(request).await;
            }
            refused.add(1);
            Ok(response(exceeded))
        }
    });
    let mut server = http1::Builder::new();
    let connection = server
        .keep_alive(false)
        .serve_connection(TokioIo::new(stream), refuse);
    let _client_gone = connection.await;
}

fn response(exceeded: LimitExceeded) -> Response<Body> {
    let mut response = reply::refused(ErrorKind::Overloaded, exceeded.to_string());
    *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
    (response.headers_mut()).insert(RETRY_AFTER, HeaderValue::from_static(RETRY_AFTER_S));
    response
}

/// Limits how often a message is logged: a flood of clients must not fill the log.
#[derive(Debug, Default)]
pub(crate) struct LogThrottle {
    last_emitted: Option<Instant>,
    /// Occurrences since the last message.
    times: u64,
}

impl LogThrottle {
    /// Counts one occurrence. If a message is due, calls `emit` with the number of occurrences since
    /// the last message.
    pub(crate) fn emit(&mut self, emit: impl FnOnce(u64)) {
        self.times += 1;
        if self
            .last_emitted
            .is_none_or(|last_emitted| last_emitted.elapsed() >= LOG_INTERVAL)
        {
            emit(self.times);
            *self = Self {
                last_emitted: Some(Instant::now()),
                times: 0,
            };
        }
    }
}

/// Paths that are answered even above the connection limit.
const EXEMPT_PATHS: [&str; 3] = ["/livez", "/readyz", "/metrics"];
/// How long a rejected client has to send its request and read the response.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(2);
/// Seconds after which a refused client may try again.
const RETRY_AFTER_S: &str = "1";
/// The minimum interval between two log messages of the same kind.
const LOG_INTERVAL: Duration = Duration::from_secs(10);
