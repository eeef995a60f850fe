//! Validates the `Host` header of a request (RFC 9112 §3.2, RFC 9113 §8.3.1).

use axum::body::Body;
use axum::extract::Request;
use axum::http::header::HOST;
use axum::http::{HeaderValue, Response, Version};
use axum::middleware::Next;
use norikv_types::ErrorKind;

use crate::reply;

/// Rejects a request whose host is ambiguous, because a proxy in front of the node may have read a
/// different host. HTTP/1.0 requests, such as health checks, may omit the host. HTTP/2 sends the
/// host in `:authority`, which this function copies into the `Host` header.
pub(super) async fn check(mut request: Request, next: Next) -> Response<Body> {
    let authority = request.uri().authority();
    let authority = authority.map(|authority| HeaderValue::from_str(authority.as_str()));
    if let (Version::HTTP_2, Some(Ok(authority))) = (request.version(), authority) {
        let also = request.headers_mut().insert(HOST, authority.clone());
        if also.is_some_and(|also| also != authority) {
            return reply::refused(
                ErrorKind::Invalid,
                "the Host header is not the request's :authority",
            );
        }
    }
    let count = request.headers().get_all(HOST).iter().count();
    if count == 1 || count == 0 && request.version() == Version::HTTP_10 {
        return next.run(request).await;
    }
    reply::refused(
        ErrorKind::Invalid,
        format!("a request has one Host header, not {count}"),
    )
}
