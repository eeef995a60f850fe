//! The gRPC services (`norikv.v1`, health and reflection). They share a router with the HTTP API.
//!
//! **Invariant: a request reaches the node only through [`Guarded`]**, as with HTTP.

mod admin;
mod answers;
mod changes;
mod deadline;
mod errors;
mod health;
mod kv;
mod meta;
mod operations;
mod requests;

use std::convert::Infallible;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::header::CONTENT_TYPE;
use axum::http::{Extensions, HeaderMap, Response, StatusCode};
use axum::response::IntoResponse;
use http_body_util::{BodyExt, Collected};
use norikv_api::ErrorBody;
use tonic::server::NamedService;
use tonic::{Code, Status};
use tonic_health::pb::health_server::HealthServer;
use tower::Service as Tower;

use crate::v1::admin_server::AdminServer;
use crate::v1::kv_server::KvServer;
use crate::v1::meta_server::MetaServer;
use crate::{Guarded, Service};

/// Implements every gRPC service on top of the node.
struct GrpcService<S>(Arc<S>);

impl<S: Service> GrpcService<S> {
    /// Returns the node, restricted to the permissions of the client that sent the request.
    fn node(&self, extensions: &Extensions) -> Guarded<S> {
        Guarded::for_request(Arc::clone(&self.0), extensions)
    }
}

/// The routes of every gRPC service.
pub(crate) fn routes<S: Service>(service: &Arc<S>) -> Router<Arc<S>> {
    let front = || GrpcService(Arc::clone(service));
    let router = Router::new();
    let router = add(router, KvServer::new(front()));
    let router = add(router, MetaServer::new(front()));
    let router = add(router, AdminServer::new(front()));
    // Health checks need no token, so their requests must not take the memory of other clients.
    let health = HealthServer::new(front()).max_decoding_message_size(HEALTH_REQUEST_BYTES_MAX);
    let router = add(router, health);
    // grpcurl and similar tools use v1; the Python package and older tools use v1alpha.
    let router = match reflection().build_v1() {
        Ok(reflection) => add(router, reflection),
        Err(why) => unreachable!("the build made the descriptors: {why}"),
    };
    match reflection().build_v1alpha() {
        Ok(reflection) => add(router, reflection),
        Err(why) => unreachable!("the build made the descriptors: {why}"),
    }
}

fn reflection() -> tonic_reflection::server::Builder<'static> {
    tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(crate::v1::DESCRIPTORS)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        // Descriptors for the error details.
        .register_encoded_file_descriptor_set(tonic_types::pb::FILE_DESCRIPTOR_SET)
}

fn add<T, G>(router: Router<T>, service: G) -> Router<T>
where
    T: Clone + Send + Sync + 'static,
    G: Tower<Request, Error = Infallible> + NamedService + Clone + Send + Sync + 'static,
    G::Response: IntoResponse,
    G::Future: Send + 'static,
{
    router.route_service(&format!("/{}/{{*method}}", G::NAME), service)
}

/// Whether a request with these `headers` is for gRPC.
pub(crate) fn is_grpc_request(headers: &HeaderMap) -> bool {
    let content_type = headers.get(CONTENT_TYPE);
    content_type.is_some_and(|name| name.as_bytes().starts_with(b"application/grpc"))
}

/// Converts an HTTP error response into a gRPC status, since gRPC clients ignore the body.
pub(crate) async fn refusal(refused: Response<Body>) -> Response<Body> {
    let (head, body) = refused.into_parts();
    let body = body.collect().await;
    let body = body.map(Collected::to_bytes).unwrap_or_default();
    let Ok(body) = serde_json::from_slice::<ErrorBody>(&body) else {
        return Status::unknown(head.status.to_string()).into_http();
    };
    let code = match head.status {
        StatusCode::FORBIDDEN => Code::PermissionDenied,
        StatusCode::NOT_FOUND => Code::Unimplemented,
        _ => errors::code(body.code),
    };
    errors::with_details(code, body).into_http()
}

/// A health check names one service.
const HEALTH_REQUEST_BYTES_MAX: usize = 1 << 10;
