//! `norikv-edge serve`: handles each HTTP request in a new instance. All instances share the
//! buckets.
//!
//! **Invariant: no instance can stop the server.** Each instance has limits, and its failure becomes
//! an error response and a line in the log.

use std::io::Write;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use axum::Router;
use axum::body::Body;
use axum::http::header::HOST;
use axum::http::{Request, Response, StatusCode};
use axum::response::IntoResponse;
use http_body_util::BodyExt;
use norikv_edge::Buckets;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::timeout;
use wasmtime::{Engine, InstanceAllocationStrategy, PoolingAllocationConfig};
use wasmtime_wasi::WasiCtx;
use wasmtime_wasi_http::p2::bindings::ProxyPre;
use wasmtime_wasi_http::p2::bindings::http::types::{ErrorCode, Scheme};
use wasmtime_wasi_http::p2::body::HyperOutgoingBody;
use wasmtime_wasi_http::{Error as HttpError, WasiHttpView};

use crate::application;
use crate::cli::Serve;
use crate::guest::{Failure, Guest, Limits, TABLE_ELEMENTS_MAX};

/// State shared by all requests.
struct Server {
    application: ProxyPre<Guest>,
    buckets: Buckets,
    limits: Limits,
    permits: Arc<Semaphore>,
}

type Answer = Result<Response<HyperOutgoingBody>, ErrorCode>;

/// Serves until SIGTERM or Ctrl-C.
pub(crate) async fn run(args: Serve) -> Result<ExitCode> {
    let listener = listen(args.http).await?;
    let pre = application::load(&args.component, &engine(args.instances)?)?;
    let file = args.component.display();
    let application = ProxyPre::new(pre).map_err(anyhow::Error::from);
    let application = application.with_context(|| {
        format!("{file} answers no HTTP requests; `norikv-edge run` runs commands")
    })?;
    let (buckets, location) = args.buckets.open()?;
    let server = Arc::new(Server {
        application,
        buckets,
        limits: args.limits.or(FUEL_DEFAULT, TIMEOUT_DEFAULT),
        permits: Arc::new(Semaphore::new(args.instances as usize)),
    });
    let (mut interrupt, mut terminate) = (
        signal(SignalKind::interrupt())?,
        signal(SignalKind::terminate())?,
    );
    let shutdown_signal = async move {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    };
    let address = listener.local_addr()?;
    let banner = format!("http://{address} serves {file}\nits buckets are {location}\n");
    // The output may be closed.
    let _stdout_closed = std::io::stdout().write_all(banner.as_bytes());
    let answers = Router::new().fallback(move |request| Arc::clone(&server).answer(request));
    let served = axum::serve(listener, answers).with_graceful_shutdown(shutdown_signal);
    served.await?;
    Ok(ExitCode::SUCCESS)
}

async fn listen(address: SocketAddr) -> Result<TcpListener> {
    TcpListener::bind(address)
        .await
        .map_err(|why| anyhow!("listening on {address}: {why}; --http ADDRESS chooses another one"))
}

/// Reserves address space for `instances` instances beforehand, so that starting one takes few
/// system calls.
fn engine(instances: u32) -> wasmtime::Result<Engine> {
    let mut pool = PoolingAllocationConfig::new();
    // A component consists of core modules. An interpreter's component has dozens, most of which
    // share one memory.
    pool.total_component_instances(instances)
        .total_stacks(instances)
        .total_core_instances(instances * 64)
        .total_memories(instances * 4)
        .total_tables(instances * 16)
        .table_elements(TABLE_ELEMENTS_MAX);
    let mut config = application::config();
    config.allocation_strategy(InstanceAllocationStrategy::Pooling(pool));
    // If address space is limited, each instance reserves its own when it starts.
    Engine::new(&config).or_else(|_no_address_space| Engine::new(&application::config()))
}

impl Server {
    async fn answer(self: Arc<Self>, request: Request<Body>) -> Response<Body> {
        if request.uri().authority().is_none() && !request.headers().contains_key(HOST) {
            return (StatusCode::BAD_REQUEST, "a request names its host\n").into_response();
        }
        let permit = Arc::clone(&self.permits).acquire_owned();
        let Ok(Ok(permit)) = timeout(self.limits.time, permit).await else {
            let busy = "too many requests are waiting for an answer\n";
            return (StatusCode::SERVICE_UNAVAILABLE, busy).into_response();
        };
        let request_line = format!("{} {}", request.method(), request.uri());
        let (sender, answer) = oneshot::channel();
        // The instance may continue after the answer has begun and after the client has
        // disconnected.
        let instance = Arc::clone(&self).instance(permit, request_line.clone(), request, sender);
        let instance = tokio::spawn(instance);
        match answer.await {
            Ok(Ok(response)) => response.map(Body::new),
            Ok(Err(code)) => {
                tracing::warn!("{request_line}: the application answered with an error: {code:?}");
                failed(StatusCode::BAD_GATEWAY, "answered with an error")
            }
            // The instance ended without an answer.
            Err(_gone) => match instance.await {
                Ok(Ok(())) => {
                    tracing::warn!("{request_line}: the application gave no answer");
                    failed(StatusCode::INTERNAL_SERVER_ERROR, "gave no answer")
                }
                Ok(Err(failure)) => failure.response(),
                Err(_panicked) => failed(StatusCode::INTERNAL_SERVER_ERROR, "failed"),
            },
        }
    }

    /// Handles `request` in a new instance, and releases `permit` when the instance has ended.
    async fn instance(
        self: Arc<Self>,
        permit: OwnedSemaphorePermit,
        request_line: String,
        request: Request<Body>,
        answer: oneshot::Sender<Answer>,
    ) -> Result<(), Failure> {
        let outcome = self.handle(request, answer).await;
        drop(permit);
        if let Err(failure) = &outcome {
            tracing::warn!("{request_line}: the application failed: {failure}");
        }
        outcome
    }

    async fn handle(
        &self,
        request: Request<Body>,
        answer: oneshot::Sender<Answer>,
    ) -> Result<(), Failure> {
        let limits = self.limits;
        let mut wasi = WasiCtx::builder();
        let wasi = wasi.inherit_stdout().inherit_stderr().build();
        let store = Guest::store(self.application.engine(), &self.buckets, wasi, limits);
        let mut store = store.map_err(Failure::Trap)?;
        let handled = timeout(limits.time, async {
            let request = request
                .map(|body| body.map_err(|why| HttpError::InternalError(Some(why.to_string()))));
            let request = store
                .data_mut()
                .http()
                .new_incoming_request(Scheme::Http, request)?;
            let out = store.data_mut().http().new_response_outparam(answer)?;
            let instance = self.application.instantiate_async(&mut store).await?;
            let handler = instance.wasi_http_incoming_handler();
            handler.call_handle(&mut store, request, out).await
        });
        match handled.await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(error)) => Err(Failure::of(error, &store, limits)),
            Err(_elapsed) => Err(Failure::Time(limits.time)),
        }
    }
}

impl Failure {
    /// The response for the client. Details go only to the log.
    fn response(&self) -> Response<Body> {
        match self {
            Self::Fuel(_) => failed(StatusCode::INTERNAL_SERVER_ERROR, "used up its fuel"),
            Self::Memory(_) => failed(StatusCode::INTERNAL_SERVER_ERROR, "wanted too much memory"),
            Self::Time(_) => failed(StatusCode::GATEWAY_TIMEOUT, "took too long"),
            Self::Trap(_) => failed(StatusCode::INTERNAL_SERVER_ERROR, "failed"),
        }
    }
}

fn failed(status: StatusCode, how: &str) -> Response<Body> {
    (status, format!("the application {how}\n")).into_response()
}

/// Enough for some seconds of computing.
const FUEL_DEFAULT: u64 = 10_000_000_000;
const TIMEOUT_DEFAULT: Duration = Duration::from_secs(30);
