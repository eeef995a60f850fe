//! The client, and its calls for single keys.

mod attempts;
mod backoff;
mod batch;
mod execute;
mod expiry;
mod failures;
#[cfg(test)]
mod fake;
mod get_many;
mod idempotency;
mod key_url;
mod keyed;
mod lock;
mod options;
mod proxy;
mod query;
mod range_read;
mod ranges;
mod routing;
mod run;
mod scan;
mod snapshot;
mod transactions;
mod uploads;
mod watch;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use http_body_util::Full;
use hyper::header::ACCEPT_ENCODING;
use hyper::{Method, Request};
use hyper_rustls::HttpsConnectorBuilder;
use hyper_util::client::legacy::Client as Pool;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use norikv_api::{ClusterBody, ErrorBody, IDEMPOTENCY_KEY, IDEMPOTENCY_KEY_AGE, ReportBody};
use norikv_protocol::{Consistency, Expect, Page};
use norikv_types::{ErrorKind, Version};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;

use self::attempts::Rpc;
pub(crate) use self::attempts::timeout_ms_within;
pub use self::execute::Transacted;
use self::idempotency::IdempotencyKey;
use self::keyed::{Get, Put};
pub use self::lock::Lock;
pub use self::options::{
    DeleteOptions, DeleteRangeOptions, Expiry, ExpiryOptions, PutOptions, WriteOptions,
};
pub use self::ranges::{Deleted, RangeDeletion};
pub use self::run::Tx;
pub use self::scan::Scan;
pub use self::transactions::{Removed, StoredValue};
pub use self::watch::{Watch, Watched};
use crate::config::{Scheme, split};
use crate::exchange::{Answer, Connections, Failed, Timeouts, exchange};
use crate::routes::{Routes, Target};
use crate::{Config, Error, Security};

/// A client of one cluster. Cheap to clone; clones share their connections, so let all tasks use
/// clones of one client.
#[derive(Debug, Clone)]
pub struct Client {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    config: Config,
    security: Security,
    connections: Connections,
    /// Index of the endpoint to try first. Advances after a failed attempt.
    preferred: AtomicUsize,
    /// Caches whether at least one endpoint is a valid address. The first call sets it.
    usable: OnceLock<Result<(), Error>>,
    /// `None` if routing is disabled, so that the client uses only its endpoints.
    routes: Option<Mutex<Routes>>,
    /// The number of groups in the cluster, cached by the first call that needs it.
    group_count: OnceLock<usize>,
    overload_retries: backoff::OverloadRetries,
    probes: uploads::Probes,
}

/// One call, as it is sent over HTTP in every attempt.
#[derive(Clone)]
pub(crate) struct Call {
    pub(crate) method: Method,
    pub(crate) path_and_query: String,
    /// The idempotency key of a write.
    pub(crate) idempotency_key: Option<IdempotencyKey>,
    pub(crate) headers: Vec<(&'static str, String)>,
    pub(crate) body: Bytes,
    pub(crate) target: Target,
}

impl Call {
    /// Creates a GET request.
    fn get(path_and_query: impl Into<String>) -> Self {
        Self {
            method: Method::GET,
            path_and_query: path_and_query.into(),
            idempotency_key: None,
            headers: Vec::new(),
            body: Bytes::new(),
            target: Target::Endpoint,
        }
    }
}

impl Client {
    /// A client of the cluster at `config.endpoints`. Connects when it is first used.
    ///
    /// # Panics
    /// Panics if there is no endpoint. Writes panic if the system cannot supply random bytes for
    /// idempotency keys.
    #[must_use]
    pub fn new(config: Config) -> Self {
        Self::secured(config, Security::default())
    }

    /// A client that connects to the cluster with the TLS settings and token in `security`.
    ///
    /// # Panics
    /// As [`new`](Self::new).
    #[must_use]
    pub fn secured(config: Config, security: Security) -> Self {
        Self::of(config, security, Some(Routes::default()))
    }

    /// Returns a client with the same settings that does not route calls to leaders. It sends each
    /// call to one of its endpoints as an HTTP/1.1 request. Use it if all traffic must go through a
    /// proxy, or to test a single node.
    #[must_use]
    pub fn without_routing(&self) -> Self {
        Self::of(self.config().clone(), self.security().clone(), None)
    }

    fn of(config: Config, security: Security, routes: Option<Routes>) -> Self {
        assert!(!config.endpoints.is_empty(), "a client needs an endpoint");
        let connector = HttpsConnectorBuilder::new()
            .with_tls_config(security.tls())
            .https_or_http()
            .enable_http1()
            .wrap_connector(uploads::tcp_connector());
        let connections = Pool::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .build(connector);
        Self {
            inner: Arc::new(Inner {
                config,
                security,
                connections,
                preferred: AtomicUsize::new(0),
                usable: OnceLock::new(),
                routes: routes.map(Mutex::new),
                group_count: OnceLock::new(),
                overload_retries: backoff::OverloadRetries::new(),
                probes: uploads::Probes::default(),
            }),
        }
    }

    pub(crate) fn config(&self) -> &Config {
        &self.inner.config
    }

    /// The client's TLS settings and token.
    #[must_use]
    pub fn security(&self) -> &Security {
        &self.inner.security
    }

    /// The configured endpoints.
    #[must_use]
    pub fn endpoints(&self) -> &[String] {
        &self.inner.config.endpoints
    }

    /// Stores `value` under `key` when `expect` holds.
    ///
    /// # Errors
    /// See [`Error`]; [`Error::applied`] says whether the write was applied.
    pub async fn put(
        &self,
        key: &[u8],
        value: impl Into<Bytes>,
        expect: Expect,
    ) -> Result<Version, Error> {
        self.put_with(key, value, expect.into()).await
    }

    /// Like [`put`](Self::put), with options.
    ///
    /// # Errors
    /// See [`put`](Self::put); `idempotency_mismatch` when the caller's idempotency key was used
    /// for another write.
    pub async fn put_with(
        &self,
        key: &[u8],
        value: impl Into<Bytes>,
        options: PutOptions,
    ) -> Result<Version, Error> {
        let idempotency_key = IdempotencyKey::new(options.idempotency_key)?;
        self.send_put(
            key,
            value.into(),
            options.expect,
            options.expiry,
            idempotency_key,
        )
        .await
    }

    /// Removes `key` when `expect` holds. Removing an absent key is not an error.
    ///
    /// # Errors
    /// See [`put`](Self::put).
    pub async fn delete(&self, key: &[u8], expect: Expect) -> Result<Version, Error> {
        self.delete_with(key, expect.into()).await
    }

    /// Like [`delete`](Self::delete), with options.
    ///
    /// # Errors
    /// See [`put_with`](Self::put_with).
    pub async fn delete_with(&self, key: &[u8], options: DeleteOptions) -> Result<Version, Error> {
        let delete = Put {
            key,
            value: None,
            expect: options.expect,
            expiry: Expiry::Never,
            idempotency_key: IdempotencyKey::new(options.idempotency_key)?,
        };
        self.write(delete).await
    }

    /// The value of `key` and the version of the write that stored it.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn get(
        &self,
        key: &[u8],
        consistency: Consistency,
    ) -> Result<Option<(Bytes, Version)>, Error> {
        match self.call(&Get { key, consistency }).await {
            Err(Error::Refused(body)) if body.code == ErrorKind::NotFound => Ok(None),
            got => got,
        }
    }

    /// Reads one page of the keys that begin with `prefix` and sort after `after`, in byte order.
    /// The page includes the log positions at which it was read. It pins no snapshot, so two calls
    /// may show different states. Use [`scan_all`](Self::scan_all) to iterate over all pages.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn scan(
        &self,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: u32,
        consistency: Consistency,
    ) -> Result<Page, Error> {
        let mut scan = self.scan_all(prefix, consistency).with_limit(limit.into());
        if let Some(key) = after {
            scan = scan.after(Bytes::copy_from_slice(key));
        }
        scan.read_page(limit).await
    }

    /// Fetches the status of the first node that answers, including its view of the cluster.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn status(&self) -> Result<ClusterBody, Error> {
        Ok(self.report().await?.view)
    }

    /// Like [`status`](Self::status), with all that the node reports.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn report(&self) -> Result<ReportBody, Error> {
        self.call_json(&Call::get("/meta/cluster")).await
    }

    /// Fetches the status of the node at `endpoint`, including its view of the cluster. Does not
    /// retry.
    ///
    /// # Errors
    /// `Unreachable` if the node does not answer, `Refused` if it was removed from the cluster, and
    /// `Endpoint` if `endpoint` is invalid.
    pub async fn status_of(&self, endpoint: &str) -> Result<ClusterBody, Error> {
        Ok(self.report_of(endpoint).await?.view)
    }

    /// Like [`status_of`](Self::status_of), with the node's disk.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn report_of(&self, endpoint: &str) -> Result<ReportBody, Error> {
        self.uri(endpoint, "/meta/cluster")?;
        let timeout = self.config().attempt_timeout.min(self.config().timeout);
        let call = Call::get("/meta/cluster");
        let timeouts = Timeouts::within(timeout);
        match self.attempt(endpoint, &call, false, timeouts).await {
            Ok(answer) if answer.status.is_success() => serde_json::from_slice(&answer.body)
                .map_err(|why| foreign(endpoint, why.to_string())),
            Ok(answer) => Err(Error::Refused(Box::new(error_body(endpoint, &answer)?))),
            Err(failed) => Err(Error::Unreachable {
                endpoints: endpoint.to_owned(),
                seconds: timeout.as_secs(),
                last: failed.into_cause(),
            }),
        }
    }

    /// A client with the same settings whose only endpoint is `endpoint`.
    #[must_use]
    pub fn at(&self, endpoint: &str) -> Self {
        let mut config = self.config().clone();
        config.endpoints = vec![endpoint.to_owned()];
        Self::secured(config, self.security().clone())
    }

    /// A client with the same settings and other endpoints. It shares no connection with this one.
    ///
    /// # Panics
    /// Panics if there is no endpoint.
    #[must_use]
    pub fn with_endpoints(&self, endpoints: Vec<String>) -> Self {
        let config = Config {
            endpoints,
            ..self.config().clone()
        };
        let routes = self.inner.routes.as_ref().map(|_| Routes::default());
        Self::of(config, self.security().clone(), routes)
    }

    /// Whether the node at `endpoint` reports that it is ready. Does not retry and needs no token.
    pub async fn is_ready(&self, endpoint: &str) -> bool {
        let timeouts = Timeouts::within(self.inner.config.attempt_timeout);
        let call = Call::get("/readyz");
        let answer = self.attempt(endpoint, &call, false, timeouts).await;
        answer.is_ok_and(|answer| answer.status.is_success())
    }

    /// Makes `call`, and parses the JSON of its response.
    async fn call_json<T: DeserializeOwned>(&self, call: &Call) -> Result<T, Error> {
        let (endpoint, answer) = self.call(call).await?;
        serde_json::from_slice(&answer.body).map_err(|why| foreign(&endpoint, why.to_string()))
    }

    async fn send_put(
        &self,
        key: &[u8],
        value: Bytes,
        expect: Expect,
        expiry: Expiry,
        idempotency_key: IdempotencyKey,
    ) -> Result<Version, Error> {
        let put = Put {
            key,
            value: Some(value),
            expect,
            expiry,
            idempotency_key,
        };
        self.write(put).await
    }

    async fn write(&self, put: Put<'_>) -> Result<Version, Error> {
        let version = self.call(&put).await?;
        self.record_write(put.target(), version);
        Ok(version)
    }

    async fn attempt(
        &self,
        endpoint: &str,
        call: &Call,
        maybe_applied: bool,
        timeouts: Timeouts,
    ) -> Result<Answer, Failed> {
        let uri = self.uri(endpoint, &call.path_and_query);
        let uri = uri.map_err(|why| Failed::NotSent(why.to_string()))?;
        let mut request = Request::builder().method(call.method.clone()).uri(uri);
        request = self.inner.security.authorized(request);
        request = request.header(ACCEPT_ENCODING, "identity");
        for (header, value) in &call.headers {
            request = request.header(*header, value);
        }
        if let Some(idempotency_key) = &call.idempotency_key {
            request = request.header(IDEMPOTENCY_KEY, &idempotency_key.text);
            if let Some(age_ms) = idempotency_key.age_ms(maybe_applied, timeouts.silence) {
                request = request.header(IDEMPOTENCY_KEY_AGE, age_ms.to_string());
            }
        }
        let request = request
            .body(Full::new(call.body.clone()))
            .map_err(|why| Failed::NotSent(why.to_string()))?;
        let answer = exchange(&self.inner.connections, request, timeouts).await?;
        match proxy::transient_failure(answer.status, &answer.body) {
            Some(cause) => Err(Failed::Lost(cause)),
            None => Ok(answer),
        }
    }

    /// The endpoint to ask first, and its index.
    fn preferred(&self) -> (usize, &str) {
        let at = self.inner.preferred.load(Ordering::Relaxed) % self.endpoints().len();
        (at, &self.endpoints()[at])
    }

    /// Checks that at least one endpoint is valid, and that none would expose the token.
    fn check_endpoints(&self) -> Result<(), Error> {
        self.inner
            .usable
            .get_or_init(|| {
                self.security().check(self.endpoints())?;
                self.find_valid_endpoint()
            })
            .clone()
    }

    fn find_valid_endpoint(&self) -> Result<(), Error> {
        let mut endpoints = self.inner.config.endpoints.iter();
        let first = endpoints.next().map(|endpoint| self.uri(endpoint, "/"));
        match first {
            Some(Err(why)) if !endpoints.any(|endpoint| self.uri(endpoint, "/").is_ok()) => {
                Err(why)
            }
            _ => Ok(()),
        }
    }

    /// Builds the URL of a path on a node. An endpoint without a scheme uses TLS if the client
    /// trusts a certificate authority. Every request gets its URL here, so none can expose the token.
    fn uri(&self, endpoint: &str, path_and_query: &str) -> Result<String, Error> {
        let security = self.security();
        security.check(&[endpoint])?;
        let (scheme, authority) = match split(endpoint)? {
            (Some(Scheme::Https), _) if !security.uses_tls() => {
                return Err(Error::Endpoint {
                    endpoint: endpoint.to_owned(),
                    why: "https requires the cluster's CA certificate, `authority/ca.crt`",
                });
            }
            (Some(scheme), authority) => (scheme, authority),
            (None, authority) => (security.default_scheme(), authority),
        };
        Ok(format!("{scheme}://{authority}{path_and_query}"))
    }

    fn timeout_error(&self, maybe_applied: bool, last: String) -> Error {
        let seconds = self.inner.config.timeout.as_secs();
        if maybe_applied {
            Error::Unanswered { seconds, last }
        } else {
            Error::Unreachable {
                endpoints: self.inner.config.endpoints.join(", "),
                seconds,
                last,
            }
        }
    }
}

fn error_body(endpoint: &str, answer: &Answer) -> Result<ErrorBody, Error> {
    serde_json::from_slice(&answer.body)
        .map_err(|_not_json| foreign(endpoint, format!("{} without a reason", answer.status)))
}

pub(crate) fn foreign(endpoint: &str, what: impl Into<String>) -> Error {
    Error::Foreign {
        endpoint: endpoint.to_owned(),
        what: what.into(),
    }
}

#[cfg(test)]
mod tests;
