//! The HTTP routes of a node.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, HttpBody};
use axum::extract::{Request, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_RANGE, CONTENT_TYPE};
use axum::http::{HeaderMap, HeaderValue, Method, Response, StatusCode, Uri};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::IntoResponse;
use axum::routing::{get, post};
use bytes::Bytes;
use http_body_util::{BodyExt, Collected, LengthLimitError, Limited};
use norikv_api::{
    ClusterBody, IDEMPOTENCY_KEY, IDEMPOTENCY_KEY_AGE, ProcessBody, idempotency, path,
};
use norikv_node::{Call, Expect, KnownAccess, NodeStatus};
use norikv_types::ErrorKind;

use crate::connections::{Plaintext, Visitor};
use crate::preconditions::{self, Conditions};
use crate::query::Query;
use crate::transactions::{increment, transact};
use crate::watch::watch;
use crate::{Caller, Guarded, Service, access, admin, batch, grpc, openapi, origin, reply};

/// Maximum size of a request body, in bytes. The node's own limit on values is lower.
const REQUEST_BYTES_MAX: usize = 2 << 20;

/// An error response. Boxed, to keep the `Ok` case of a result small.
pub(crate) type Refused = Box<Response<Body>>;

/// The routes of a node.
pub fn router<S: Service>(service: Arc<S>) -> Router {
    let one_key = get(read::<S>).put(write::<S>).delete(write::<S>);
    Router::new()
        .route("/kv", get(scan::<S>))
        .route("/kv/", one_key.clone())
        .route("/kv/{*key}", one_key)
        .route("/incr/", post(increment::<S>))
        .route("/incr/{*key}", post(increment::<S>))
        .route("/txn", post(transact::<S>))
        .route("/batch", post(batch::post::<S>))
        .route("/watch", get(watch::<S>))
        .route("/admin/groups/{group}/replicas", post(admin::replicas::<S>))
        .route("/admin/groups/{group}/leader", post(admin::leader::<S>))
        .route("/admin/groups/{group}/recover", post(admin::recover::<S>))
        .route(
            "/admin/map",
            get(admin::map::<S>).post(admin::change_map::<S>),
        )
        .route("/meta/cluster", get(cluster::<S>))
        .route("/livez", get(|| async { "ok\n" }))
        .route("/readyz", get(ready::<S>))
        .route("/metrics", get(metrics::<S>))
        .route("/openapi.json", get(openapi::document))
        .merge(grpc::routes(&service))
        .fallback(unknown_path)
        .layer(from_fn_with_state(Arc::clone(&service), check_request::<S>))
        .with_state(service)
}

/// Restricts `routes` to client requests. Used when the node has a separate socket for operators.
pub fn for_clients_alone(routes: Router) -> Router {
    routes.layer(from_fn(refuse_operators))
}

async fn refuse_operators(request: Request, next: Next) -> Response<Body> {
    if !access::is_for_operators(&request) {
        return next.run(request).await;
    }
    let why =
        "this socket serves no operators; use the address of `operators` in the node's norikv.toml";
    let refused = reply::refused(ErrorKind::Forbidden, why);
    if grpc::is_grpc_request(request.headers()) {
        grpc::refusal(refused).await
    } else {
        refused
    }
}

/// Checks every request: origin, token, TLS and rate.
async fn check_request<S: Service>(
    State(service): State<Arc<S>>,
    mut request: Request,
    next: Next,
) -> Response<Body> {
    let refused = origin::refusal(request.method(), request.headers(), service.names());
    let is_grpc = grpc::is_grpc_request(request.headers());
    let caller = Caller::of(request.headers());
    let is_open = access::is_open(request.uri().path());
    let known = if is_open {
        Ok(())
    } else {
        let (access, plaintext) = (service.access(), request.extensions().get::<Plaintext>());
        (access::check_tls(&access, plaintext))
            .and_then(|()| caller.token(&access, reply::now()).map(|_limit| ()))
    };
    if let Some(visitor) = request.extensions().get::<Arc<Visitor>>().cloned() {
        match &known {
            Err(failure) if failure.kind == ErrorKind::Unauthenticated => visitor.refused().await,
            Ok(()) if !is_open => visitor.welcome(),
            _ => {}
        }
    }
    request.extensions_mut().insert(caller);
    let is_counted = service.rate_limit().is_some() && !is_open && refused.is_none();
    let known = known.and_then(|()| {
        if is_counted {
            Guarded::for_request(service, request.extensions()).count_request()
        } else {
            Ok(())
        }
    });
    let mut response = match (refused, known) {
        (Some(refused), _) => *refused,
        (None, Err(failure)) => reply::of_result(Err(failure)),
        (None, Ok(())) => next.run(request).await,
    };
    if is_grpc && response.status() != StatusCode::OK {
        response = grpc::refusal(response).await;
    }
    // Without this header, a cache may serve a stored response for as long as it likes (RFC 9111
    // §4.2.2). With the header, a cache may store a value but must revalidate it on each use. If
    // the value is unchanged, the cache gets a 304 without a body.
    let cached = response.headers_mut().entry(CACHE_CONTROL);
    cached.or_insert(HeaderValue::from_static("no-cache"));
    response
}

async fn write<S: Service>(service: Guarded<S>, request: Request) -> Response<Body> {
    let conditions = match conditions(request.headers()) {
        Ok(conditions) => conditions,
        Err(refused) => return *refused,
    };
    let (call, timeout) = match write_call(request, &conditions).await {
        Ok(parsed) => parsed,
        Err(refused) => return *refused,
    };
    reply::of_result(preconditions::write(&service, call, &conditions, timeout).await)
}

async fn write_call(
    request: Request,
    conditions: &Conditions,
) -> Result<(Call, Duration), Refused> {
    let (head, body) = request.into_parts();
    let known: &[&str] = match head.method {
        Method::DELETE => &["key", "timeout_ms"],
        _ => &["key", "ttl", "expires_at_ms", "timeout_ms"],
    };
    let query = Query::parse(head.uri.query(), known).map_err(invalid)?;
    let key = key(&head.uri, "/kv/", &query)?;
    let expect = conditions.expect().unwrap_or(Expect::Any);
    let idempotency = name(&head.headers);
    if head.method == Method::DELETE {
        let call = Call::Delete {
            key,
            expect,
            idempotency,
        };
        return Ok((with_key_age(call, &head.headers)?, query.timeout()));
    }
    // RFC 9110 §14.5: a part of a value must not be stored as the whole value.
    if head.headers.contains_key(CONTENT_RANGE) {
        let why = "a PUT carries the whole value; leave out Content-Range";
        return Err(invalid(why.to_owned()));
    }
    let expires_at = query.expires_at().map_err(invalid)?;
    let value = read_body(body).await?;
    let call = match expires_at {
        Some(expires_at) => Call::PutUntil {
            key,
            value,
            expect,
            idempotency,
            expires_at,
        },
        None => Call::Put {
            key,
            value,
            expect,
            idempotency,
            ttl_ms: query.ttl_ms(),
        },
    };
    Ok((with_key_age(call, &head.headers)?, query.timeout()))
}

/// Returns the request's idempotency key, if it has one.
pub(crate) fn name(headers: &HeaderMap) -> Option<Bytes> {
    headers
        .get(IDEMPOTENCY_KEY)
        .map(|name| idempotency::name(name.as_bytes()))
}

/// Adds the age of the idempotency key to `write`, if the request has one. An age without a key is
/// ignored.
pub(crate) fn with_key_age(write: Call, headers: &HeaderMap) -> Result<Call, Refused> {
    Ok(match age_ms(headers)? {
        Some(age_ms) if headers.contains_key(IDEMPOTENCY_KEY) => Call::Aged {
            write: Box::new(write),
            age_ms,
        },
        _ => write,
    })
}

/// The age of the idempotency key, if the request has one.
pub(crate) fn age_ms(headers: &HeaderMap) -> Result<Option<u64>, Refused> {
    let Some(age) = headers.get(IDEMPOTENCY_KEY_AGE) else {
        return Ok(None);
    };
    let age = String::from_utf8_lossy(age.as_bytes());
    age.parse().map(Some).map_err(|_why| {
        invalid(format!(
            "{IDEMPOTENCY_KEY_AGE}: {age:?} is not a number of milliseconds"
        ))
    })
}

/// Reads the complete body, up to the request size limit.
pub(crate) async fn read_body(body: Body) -> Result<Bytes, Refused> {
    let too_large = || {
        let limit = format!("the body is over the request limit of {REQUEST_BYTES_MAX} bytes");
        Box::new(reply::refused(ErrorKind::TooLarge, limit))
    };
    // Refused before reading, so a client that waits for `100 Continue` sends nothing.
    if body.size_hint().lower() > REQUEST_BYTES_MAX as u64 {
        return Err(too_large());
    }
    let read_body = Limited::new(body, REQUEST_BYTES_MAX).collect().await;
    read_body.map(Collected::to_bytes).map_err(|why| {
        if why.is::<LengthLimitError>() {
            too_large()
        } else {
            invalid(format!("the body did not arrive whole: {why}"))
        }
    })
}

async fn read<S: Service>(service: Guarded<S>, headers: HeaderMap, uri: Uri) -> Response<Body> {
    // A malformed condition does not prevent a read.
    let conditions = Conditions::of(&headers).unwrap_or_default();
    match read_call(&uri) {
        Ok((call, timeout)) => conditions.of_read(service.call(call, timeout).await),
        Err(refused) => *refused,
    }
}

fn read_call(uri: &Uri) -> Result<(Call, Duration), Refused> {
    let query =
        Query::parse(uri.query(), &["key", "consistency", "timeout_ms"]).map_err(invalid)?;
    let consistency = query.consistency().map_err(invalid)?;
    Ok((
        Call::Get {
            key: key(uri, "/kv/", &query)?,
            consistency,
        },
        query.timeout(),
    ))
}

async fn scan<S: Service>(service: Guarded<S>, uri: Uri) -> Response<Body> {
    match scan_call(&uri) {
        Ok((call, timeout)) => reply::of_result(service.call(call, timeout).await),
        Err(refused) => *refused,
    }
}

fn scan_call(uri: &Uri) -> Result<(Call, Duration), Refused> {
    let allowed = [
        "prefix",
        "limit",
        "cursor",
        "watch_cursor",
        "consistency",
        "timeout_ms",
    ];
    let query = Query::parse(uri.query(), &allowed).map_err(invalid)?;
    let consistency = query.consistency().map_err(invalid)?;
    let (prefix, after, limit) = (query.prefix(), query.cursor(), query.limit());
    let cursor = query.scan_cursor().map_err(invalid)?;
    Ok((
        Call::Scan {
            prefix,
            after,
            limit,
            consistency,
            cursor,
        },
        query.timeout(),
    ))
}

async fn cluster<S: Service>(State(service): State<Arc<S>>) -> Response<Body> {
    match service.status().await {
        Some(status) if was_removed(&status) => removed(&status),
        Some(status) => {
            let process = ProcessBody {
                version: env!("CARGO_PKG_VERSION").to_owned(),
                now_ms: reply::now().0,
            };
            let body = ClusterBody {
                process: Some(process),
                ..ClusterBody::of(&status, service.founders())
            };
            reply::json(StatusCode::OK, &body)
        }
        None => reply::refused(ErrorKind::Internal, "the node has stopped"),
    }
}

async fn ready<S: Service>(State(service): State<Arc<S>>) -> Response<Body> {
    match service.status().await {
        Some(status) if status.ready => "ok\n".into_response(),
        Some(status) if status.halted => reply::refused(
            ErrorKind::Internal,
            "the disk failed; this node answers nothing",
        )
        .with_status(StatusCode::SERVICE_UNAVAILABLE),
        Some(status) if was_removed(&status) => removed(&status),
        Some(status) if any_in_doubt(&status) => reply::refused(
            ErrorKind::NoLeader,
            "votes of this node may be lost because its log is damaged; it counts again once \
             its replicas are replaced by leaders that a majority of the other replicas follows",
        ),
        Some(_) if *service.access() == KnownAccess::Unknown => reply::refused(
            ErrorKind::NoLeader,
            "this node waits for its peers to found the cluster or to send its map; \
             start them, and see this node's log for those that it cannot reach",
        ),
        Some(status) if lacks_votes(&status) => reply::refused(
            ErrorKind::NoLeader,
            "this node does not vote in all of its groups yet; stop no other node until it does, \
             and see `norikv shard list` for the progress",
        ),
        Some(_) => reply::refused(
            ErrorKind::NoLeader,
            "a group of this node has no leader, or no majority of its replicas can be reached",
        ),
        None => reply::refused(ErrorKind::Internal, "the node has stopped")
            .with_status(StatusCode::SERVICE_UNAVAILABLE),
    }
}

fn was_removed(status: &NodeStatus) -> bool {
    status.map.as_ref().is_some_and(|map| map.removed)
}

fn removed(status: &NodeStatus) -> Response<Body> {
    let message = format!("{} was removed from the cluster", status.node);
    reply::refused(ErrorKind::NoLeader, message)
}

fn any_in_doubt(status: &NodeStatus) -> bool {
    let mut replicas = status.groups.iter().filter_map(|own| own.replica.as_ref());
    replicas.any(|replica| replica.in_doubt)
}

/// Whether a group lists this node, but has no voting replica here.
fn lacks_votes(status: &NodeStatus) -> bool {
    let map = status.map.iter().map(|map| &map.group);
    let mut groups = status.groups.iter().chain(map);
    groups.any(|group| {
        let replica = group.replica.as_ref();
        let members = replica.and_then(|replica| replica.configuration.as_ref());
        group.replicas.contains(&status.node)
            && replica.is_none_or(|_| members.is_some_and(|all| !all.is_voter(status.node)))
    })
}

async fn metrics<S: Service>(State(service): State<Arc<S>>) -> Response<Body> {
    let mut response = Response::new(Body::from(service.metrics()));
    let openmetrics = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static(openmetrics));
    response
}

async fn unknown_path(uri: Uri) -> Response<Body> {
    let path = uri.path();
    let message = format!(
        "{path} is not a known path; see /kv, /incr, /txn, /batch, /watch, /meta/cluster, /admin/map, /livez, /readyz, /metrics, /openapi.json"
    );
    reply::refused(ErrorKind::Invalid, message).with_status(StatusCode::NOT_FOUND)
}

/// Extracts the key from the path after `prefix`, or else from the query parameter `key`. The query
/// form exists because browsers remove `.` and `..` from a path, even when they are escaped.
pub(crate) fn key(uri: &Uri, prefix: &str, query: &Query) -> Result<Bytes, Refused> {
    let in_path = uri.path().strip_prefix(prefix).unwrap_or_default();
    match (in_path, query.key()) {
        ("", None) => Err(invalid(
            "the key is empty; keys are 1 to 1024 bytes".to_owned(),
        )),
        ("", Some(key)) => Ok(key),
        (_, Some(_)) => Err(invalid(
            "there is a key in the path and one in the query".to_owned(),
        )),
        (path, None) => path::decode(path).map_err(invalid),
    }
}

/// Parses the conditions of a write. With an idempotency key, only conditions that the engine can
/// check itself are allowed. Other conditions are checked by reading the current version first, and
/// a retry would read a different version.
fn conditions(headers: &HeaderMap) -> Result<Conditions, Refused> {
    let conditions = Conditions::of(headers).map_err(invalid)?;
    if conditions.expect().is_none() && name(headers).is_some() {
        let why = "with an Idempotency-Key, a write takes one entity tag in If-Match, or * in If-None-Match, \
                   and no other condition";
        return Err(invalid(why.to_owned()));
    }
    Ok(conditions)
}

pub(crate) fn invalid(why: String) -> Refused {
    Box::new(reply::refused(ErrorKind::Invalid, why))
}

/// Replaces the status code of a response.
pub(crate) trait WithStatus {
    fn with_status(self, status: StatusCode) -> Self;
}

impl WithStatus for Response<Body> {
    fn with_status(mut self, status: StatusCode) -> Self {
        *self.status_mut() = status;
        self
    }
}
