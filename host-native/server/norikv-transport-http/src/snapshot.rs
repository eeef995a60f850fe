//! Renews and releases the snapshot of a scan.

use axum::body::Body;
use axum::extract::Request;
use axum::http::{Method, Response, StatusCode};
use norikv_frontend::Guarded;
use norikv_protocol::{Call, Resume, SnapshotId, SnapshotLease};

use crate::request::invalid;
use crate::{reply, unused_body};

/// `PUT /snapshot` and `DELETE /snapshot`. Only the next page tells whether the snapshot still exists.
pub(crate) async fn lease(service: Guarded, request: Request) -> Response<Body> {
    let (head, body) = request.into_parts();
    let query = match unused_body::query(&head.uri, body, &["cursor", "timeout_ms"]).await {
        Ok(query) if query.has_cursor() => query,
        Ok(_) => {
            let reason = "cursor is required; pass the norikv-cursor header from the latest page";
            return *invalid(reason.to_owned());
        }
        Err(rejected) => return *rejected,
    };
    let lease = match head.method {
        Method::PUT => SnapshotLease::Renew,
        _ => SnapshotLease::Release,
    };
    let result = match query.resume() {
        Some(Resume::Pinned(id)) => service.request(lease(id), query.timeout()).await,
        // Nothing is pinned. The route needs the same rights for every token.
        Some(Resume::FirstPage(_)) | None => {
            service.authorize(&Call::SnapshotLease(lease(SnapshotId(0))))
        }
    };
    match result {
        Ok(()) => reply::with_status(Response::new(Body::empty()), StatusCode::ACCEPTED),
        Err(failure) => reply::of_failure(&failure),
    }
}
