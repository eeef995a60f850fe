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

use super::limits::{ConnectionLimits, Met};
use super::lingering::Unread;
use super::strangers::Visitor;
use super::tls::{self, Certificate, Stream};
use crate::reply;

/// Rejects connections. Only a limited number of them get an error response at a time. The rest are
/// closed immediately, so that rejections do not use up the descriptors that the limit protects.
pub(super) struct Refusals {
    router: Router,
    tls: Option<Certificate>,
    answering: Arc<Semaphore>,
    refused: Counter,
    log: Rarely,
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
            answering: Arc::new(Semaphore::new(limits.answered_at_once())),
            refused,
            log: Rarely::default(),
        }
    }

    /// Rejects `stream`, which exceeds the limit `met`. Sends a response before closing if
    /// possible.
    pub(super) fn refuse(&mut self, stream: TcpStream, visitor: Arc<Visitor>, met: Met) {
        self.log.say(|times| {
            tracing::warn!(
                times,
                "no room for more connections: {met}; raise it with `ulimit -n`"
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
                    answer(stream, unread, router, &refused, met).await;
                }
            };
            let _late = tokio::time::timeout(PATIENCE, answered).await;
            drop(answering);
            visitor.leave().await;
        });
    }
}

/// Answers one request with 503. Health checks and metrics requests are served normally.
async fn answer(stream: Stream, unread: Unread, router: Router, refused: &Counter, met: Met) {
    let routes = TowerToHyperService::new(router);
    let refuse = service_fn(|request: hyper::Request<Incoming>| {
        let (routes, request) = (routes.clone(), unread.noting(request));
        async move {
            if ANSWERED_ALWAYS.contains(&request.uri().path()) {
                return routes.call(request).await;
            }
            refused.add(1);
            Ok(response(met))
        }
    });
    let mut server = http1::Builder::new();
    let connection = server
        .keep_alive(false)
        .serve_connection(TokioIo::new(stream), refuse);
    let _client_gone = connection.await;
}

fn response(met: Met) -> Response<Body> {
    let mut response = reply::refused(ErrorKind::Overloaded, met.to_string());
    *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
    (response.headers_mut()).insert(RETRY_AFTER, HeaderValue::from_static(RETRY_AFTER_S));
    response
}

/// Limits how often a message is logged: a flood of clients must not fill the log.
#[derive(Debug, Default)]
pub(crate) struct Rarely {
    said: Option<Instant>,
    /// Occurrences since the last message.
    times: u64,
}

impl Rarely {
    /// Counts one occurrence. If a message is due, calls `say` with the number of occurrences since
    /// the last message.
    pub(crate) fn say(&mut self, say: impl FnOnce(u64)) {
        self.times += 1;
        if self.said.is_none_or(|said| said.elapsed() >= SAY_EVERY) {
            say(self.times);
            *self = Self {
                said: Some(Instant::now()),
                times: 0,
            };
        }
    }
}

/// Paths that are answered even above the connection limit.
const ANSWERED_ALWAYS: [&str; 3] = ["/livez", "/readyz", "/metrics"];
/// How long a rejected client has to send its request and read the response.
const PATIENCE: Duration = Duration::from_secs(2);
/// Seconds after which a refused client may try again.
const RETRY_AFTER_S: &str = "1";
/// The minimum interval between two log messages of the same kind.
const SAY_EVERY: Duration = Duration::from_secs(10);
