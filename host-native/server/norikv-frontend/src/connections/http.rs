//! Serves one connection of the HTTP port.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::Router;
use axum::body::Body;
use futures::FutureExt as _;
use hyper::body::{Body as _, Incoming};
use hyper::service::{Service as _, service_fn};
use hyper::{Request, Response, Version};
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::either::Either;

use super::authority::AuthorityRepair;
use super::corked::Corked;
use super::cutoff::{cutoff, or_never};
use super::framing::Framing;
use super::lingering::Unread;
use super::overflow::Excess;
use super::tls::{self, Plaintext, Stream, Tls};
use super::upload::Upload;
use super::{ClientConnection, ConnectionLimits, host, reconnect, settings};
use crate::budget::ChargedBody;
use crate::watch::Stopping;
use crate::{Arrival, ClientProtocol, DirectApi, RequestKind};

/// A connection that was accepted.
pub(super) struct HttpConnection {
    pub(super) routes: TowerToHyperService<Router>,
    pub(super) direct: Vec<Arc<dyn DirectApi>>,
    pub(super) limits: ConnectionLimits,
    pub(super) tls: Option<Tls>,
    pub(super) stopped: watch::Receiver<bool>,
    pub(super) connection: Arc<ClientConnection>,
    /// Set if the connection was accepted above the limit.
    pub(super) excess: Option<Arc<Excess>>,
    pub(super) unread: Unread,
}

impl HttpConnection {
    /// Serves the connection until it closes.
    pub(super) async fn serve(self, stream: TcpStream) {
        let served = async {
            if let Some(stream) = self.open(stream).await {
                tokio::select! {
                    () = self.serve_requests(stream) => {}
                    () = tls::issuer_removed(self.tls.as_ref(), &self.connection) => {}
                }
            }
        };
        tokio::select! {
            () = served => {}
            () = cutoff(&self.connection, self.excess.as_deref(), self.stopped.clone()) => {}
        }
    }

    async fn open(&self, stream: TcpStream) -> Option<Stream> {
        let opened = tls::open(stream, &self.unread, self.tls.as_ref(), &self.connection);
        tokio::select! {
            opened = timeout(self.limits.first_request, opened) => opened.ok()?.ok(),
            () = self.closing() => None,
        }
    }

    /// Completes when the connection is to take no further requests.
    async fn closing(&self) {
        let mut stopped = self.stopped.clone();
        tokio::select! {
            _ = stopped.wait_for(|stop| *stop) => {}
            () = or_never(self.excess.as_deref().map(Excess::closing)) => {}
        }
    }

    async fn serve_requests(&self, stream: Stream) {
        let is_plaintext = self.tls.is_some() && matches!(stream, Either::Left(_));
        let arrival = Arc::new(Arrival {
            connection: Arc::clone(&self.connection),
            plaintext: is_plaintext.then_some(Plaintext),
            stopping: self.stopped.clone(),
        });
        let requests = AtomicU64::new(0);
        let stream = Corked::new(AuthorityRepair::new(stream));
        let service = service_fn(|request: Request<Incoming>| {
            if request.version() == Version::HTTP_2 {
                stream.cork();
            }
            requests.fetch_add(1, Ordering::Relaxed);
            self.respond(request, &arrival)
        });
        let server = settings::server(self.limits);
        let mut connection = pin!(server.serve_connection(TokioIo::new(stream.handle()), service));
        let mut idle_timer = pin!(sleep(self.limits.first_request));
        let mut closing = pin!(self.closing());
        let certificate = self.connection.certificate.get();
        let renewal_due = certificate.map(reconnect::renewal_due);
        let mut renewal_due = pin!(or_never(renewal_due).fuse());
        let mut rejected = pin!(self.connection.reconnect.requested().fuse());
        let (mut requests_seen, mut is_closing) = (0, false);
        loop {
            tokio::select! {
                // An error affects only this client, which sees it too, so it is not logged.
                () = stream.drive(connection.as_mut()) => return,
                () = &mut idle_timer => {
                    idle_timer.as_mut().reset(Instant::now() + self.limits.idle);
                    let now = requests.load(Ordering::Relaxed);
                    if self.connection.is_persistent() {
                        continue;
                    }
                    if now == requests_seen && !self.connection.budget().has_open_streams() {
                        connection.as_mut().graceful_shutdown();
                    }
                    requests_seen = now;
                }
                () = &mut closing, if !is_closing => {
                    is_closing = true;
                    connection.as_mut().graceful_shutdown();
                }
                () = &mut rejected => connection.as_mut().graceful_shutdown(),
                () = &mut renewal_due => {
                    connection.as_mut().graceful_shutdown();
                    self.connection.reconnect.end_streams();
                    // The client's first request may be on its way.
                    continue;
                }
            }
            // A connection without any request has nothing to finish.
            if requests.load(Ordering::Relaxed) == 0 {
                return;
            }
        }
    }

    fn respond(
        &self,
        request: Request<Incoming>,
        arrival: &Arc<Arrival>,
    ) -> impl Future<Output = Result<Response<ChargedBody<Body>>, Infallible>> + Send + use<> {
        // An HTTP/2 stream can end while its connection stays open.
        let unread = (request.version() != Version::HTTP_2).then(|| self.unread.clone());
        let request = unread.clone().unwrap_or_default().track(request);
        let budget = self.connection.budget().clone();
        let head = budget.charge_request(head_bytes(&request));
        let (mut request, upload) = if request.body().is_end_stream() {
            (request.map(|_| Body::empty()), None)
        } else {
            let (request, turn) = Upload::pace(request, &budget, self.limits.stalled_upload);
            let (request, charge) = ChargedBody::request(request, &budget);
            (request.map(Body::new), Some((charge, turn)))
        };
        let attempt = self.excess.as_ref().and_then(|it| it.begin(&request));
        let rejection = self.excess.as_ref().and_then(|it| it.rejection(&request));
        let rejection = rejection.or_else(|| host::rejection(&mut request));
        if let Some(rejection) = &rejection {
            // It never reaches the port's checks, which count all other responses.
            let protocol = Framing::of(request.headers())
                .map_or(ClientProtocol::Http, |_| ClientProtocol::Grpc);
            let counted = self
                .connection
                .responses
                .begin(protocol, RequestKind::Other);
            counted.end(rejection.extensions().get().copied());
        }
        let (method, path) = (request.method(), request.uri().path());
        let direct = self.direct.iter().find(|api| api.takes(method, path));
        let response = match (rejection, direct) {
            (Some(rejection), _) => Either::Left(std::future::ready(rejection).boxed().map(Ok)),
            (None, Some(api)) => {
                let upload = upload.as_ref().map(|(charge, _)| charge);
                Either::Left(
                    Arc::clone(api)
                        .serve(request, Arc::clone(arrival), upload)
                        .map(Ok),
                )
            }
            (None, None) => {
                let extensions = request.extensions_mut();
                extensions.insert(Arc::clone(&self.connection));
                extensions.insert(Stopping(self.stopped.clone()));
                if let Some(plaintext) = arrival.plaintext {
                    extensions.insert(plaintext);
                }
                if let Some((charge, _)) = &upload {
                    extensions.insert(Arc::clone(charge));
                }
                // Boxed, so that the other requests do not move a future of this size.
                Either::Right(Box::pin(self.routes.call(request)))
            }
        };
        async move {
            let mut response = response.await?;
            drop((head, upload));
            if let Some(attempt) = attempt {
                attempt.end(&mut response);
            }
            if let Some(unread) = unread {
                unread.close_if_unread(&mut response);
            }
            Ok(ChargedBody::response(response, budget))
        }
    }
}

fn head_bytes<B>(request: &Request<B>) -> usize {
    let target = request.uri().path_and_query();
    let headers = request.headers().iter();
    let headers = headers.map(|(name, value)| name.as_str().len() + value.len());
    target.map_or(0, |target| target.as_str().len()) + headers.sum::<usize>()
}
