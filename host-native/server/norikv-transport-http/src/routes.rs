//! The routes of the HTTP API.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::header::IF_MATCH;
use axum::http::{Method, Response, StatusCode, Uri};
use axum::routing::{get, post, put};
use norikv_frontend::{Api, DirectApi, Guarded, Port, RequestKind, ServiceHandle};
use norikv_types::ErrorKind;

use crate::transactions::{increment, transact};
use crate::watch::watch;
use crate::{
    admin, batch, branches, client_cas, cut, get_many, health, keys, long_query, namespaces,
    openapi, ranges, reply, snapshot, status, tokens, ttl, turn,
};

/// The HTTP API, for a [`Port`](norikv_frontend::Port).
#[derive(Debug, Clone, Copy, Default)]
pub struct Http;

impl Http {
    /// Its busiest routes behind the checks of `port`, for
    /// [`Connections::with_direct`](norikv_frontend::Connections::with_direct).
    #[must_use]
    pub fn direct(port: &Port) -> Arc<dyn DirectApi> {
        port.direct(is_direct, serve_direct)
    }
}

impl Api for Http {
    fn routes(&self, _service: &ServiceHandle) -> Router<ServiceHandle> {
        let one_key = get(keys::read).put(keys::write).delete(keys::write);
        let expiry = put(ttl::set).delete(ttl::set);
        let queue = post(turn::serve).delete(turn::serve);
        let range = get(ranges::scan).delete(ranges::delete);
        Router::new()
            .route("/kv", range.fallback(long_query::range))
            .route("/kv/", one_key.clone())
            .route("/kv/{*key}", one_key)
            .route("/count", get(ranges::count))
            .route("/snapshot", put(snapshot::lease).delete(snapshot::lease))
            .route("/ttl/", expiry.clone())
            .route("/ttl/{*key}", expiry)
            .route("/incr/", post(increment))
            .route("/incr/{*key}", post(increment))
            .route("/turn/", queue.clone())
            .route("/turn/{*key}", queue)
            .route("/get", post(get_many::post))
            .route("/txn", post(transact))
            .route("/batch", post(batch::post))
            .route("/watch", get(watch).fallback(long_query::watch))
            .route("/branches", get(branches::get))
            .route("/cut", get(cut::get))
            .route("/admin/groups/{group}/replicas", post(admin::replicas))
            .route("/admin/groups/{group}/leader", post(admin::leader))
            .route("/admin/groups/{group}/corruption", post(admin::corruption))
            .route("/admin/groups/{group}/salvage", post(admin::salvage))
            .route("/admin/groups/{group}/compare", post(admin::compare))
            .route("/admin/groups/{group}/rebuild", post(admin::rebuild))
            .route("/admin/groups/{group}/recover", post(admin::recover))
            .route("/admin/map", get(admin::map).post(admin::change_map))
            .route(
                "/admin/leaders",
                get(admin::leaders).post(admin::set_leaders),
            )
            .route(
                "/admin/compaction",
                get(admin::compaction).post(admin::compaction),
            )
            .route(
                "/admin/namespaces",
                get(namespaces::list).post(namespaces::change),
            )
            .route("/admin/namespaces/{name}", get(namespaces::inventory))
            .route("/admin/namespaces/{name}/keys", get(namespaces::keys))
            .route("/admin/tokens", get(tokens::list))
            .route("/admin/tokens/retired", get(tokens::retired))
            .route(
                "/admin/client-cas",
                get(client_cas::list).post(client_cas::change),
            )
            .route("/admin/health", get(health::get))
            .route("/admin/health/namespaces", get(namespaces::census))
            .route("/admin/nodes/{node}/may-stop", get(health::may_stop))
            .route("/meta/cluster", get(status::cluster))
            .route("/meta/namespaces", get(namespaces::occupied))
            .route("/meta/token", get(tokens::own))
            .route("/livez", get(|| async { "ok\n" }))
            .route("/readyz", get(status::ready))
            .route("/metrics", get(status::metrics))
            .route("/metrics/cluster", get(health::metrics))
            .route("/openapi.json", get(openapi::document))
            .fallback(unknown_path)
    }

    fn request_kind(&self, method: &Method, path: &str) -> Option<RequestKind> {
        match path.split('/').nth(1)? {
            "kv" | "ttl" | "count" if method.is_safe() => Some(RequestKind::Read),
            // A long query, which may be a scan or a deletion.
            "kv" if method == Method::POST => None,
            "get" | "snapshot" => Some(RequestKind::Read),
            "kv" | "ttl" | "incr" | "txn" => Some(RequestKind::Write),
            "batch" => Some(RequestKind::Batch),
            _ => None,
        }
    }

    fn is_health_check(&self, path: &str) -> bool {
        matches!(path, "/livez" | "/readyz")
    }

    fn is_wait(&self, method: &Method, path: &str) -> bool {
        method == Method::POST && path.starts_with("/turn/")
    }

    fn is_renewal(&self, request: &Request) -> bool {
        let mut parameters = request.uri().query().unwrap_or_default().split('&');
        request.method() == Method::PUT
            && request.headers().contains_key(IF_MATCH)
            && parameters.any(|parameter| parameter.starts_with("ttl="))
    }

    fn is_for_joining(&self, path: &str) -> bool {
        path == "/admin/map"
    }

    fn is_for_operators(&self, request: &Request) -> bool {
        let path = request.uri().path();
        matches!(
            path,
            "/metrics" | "/metrics/cluster" | "/admin/tokens" | "/admin/tokens/retired"
        ) || path.starts_with("/admin/") && !request.method().is_safe()
    }
}

fn is_direct(method: &Method, path: &str) -> bool {
    match *method {
        Method::GET if path == "/kv" => true,
        Method::GET | Method::PUT | Method::DELETE => path.starts_with("/kv/"),
        _ => false,
    }
}

async fn serve_direct(service: Guarded, request: Request) -> Response<Body> {
    match *request.method() {
        Method::GET if request.uri().path() == "/kv" => {
            let (head, _) = request.into_parts();
            // Boxed, so that requests for one key do not move a future of this size.
            Box::pin(ranges::scan(service, head.headers, head.uri)).await
        }
        Method::GET => keys::read(service, request).await,
        _ => keys::write(service, request).await,
    }
}

async fn unknown_path(uri: Uri) -> Response<Body> {
    let path = uri.path();
    let message = format!(
        "{path} is not a known path; the console is at /ui, and the API at /kv, /count, /snapshot, /ttl, /incr, /turn, /get, /txn, /batch, /watch, /cut, /meta/cluster, /meta/namespaces, /meta/token, /admin/map, /livez, /readyz, /metrics, /openapi.json"
    );
    reply::with_status(
        reply::rejected(ErrorKind::Invalid, message),
        StatusCode::NOT_FOUND,
    )
}
