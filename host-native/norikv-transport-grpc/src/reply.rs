//! Converts the node's answers and failures into HTTP responses.

use std::time::{SystemTime, UNIX_EPOCH};

use axum::body::Body;
use axum::http::header::{CONTENT_TYPE, ETAG, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, Response, StatusCode};
use norikv_api::{
    CURSOR, CountedBody, ErrorBody, ItemBody, NDJSON, ReplicasBody, ResultBody, TTL_MS,
    TransactedBody, WATCH_CURSOR, WrittenBody, cursor, etag, http_status, path,
};
use norikv_node::{Answer, Failure, Page};
use norikv_types::{ErrorKind, WallMs};

use crate::budget::Charged;

/// The response to a call.
pub(crate) fn of_result(result: Result<Answer, Failure>) -> Response<Body> {
    match result {
        Ok(Answer::Written { version }) => json(
            StatusCode::OK,
            &WrittenBody {
                version: version.into(),
            },
        ),
        Ok(Answer::Value {
            value,
            version,
            expires_at,
        }) => {
            let mut response = Response::new(Body::from(value));
            response.extensions_mut().insert(Charged);
            let headers = response.headers_mut();
            headers.insert(
                CONTENT_TYPE,
                HeaderValue::from_static("application/octet-stream"),
            );
            if let Ok(tag) = HeaderValue::from_str(&etag::format(version)) {
                headers.insert(ETAG, tag);
            }
            if let Some(at) = expires_at {
                headers.insert(TTL_MS, HeaderValue::from(remaining_ms(at)));
            }
            response
        }
        Ok(Answer::Absent) => refused(ErrorKind::NotFound, "no such key"),
        Ok(Answer::Page(page)) => of_page(&page),
        Ok(Answer::Replicas(replicas)) => json(StatusCode::OK, &ReplicasBody::from(&replicas)),
        Ok(Answer::Counted { version, value }) => json(
            StatusCode::OK,
            &CountedBody {
                value,
                version: version.into(),
            },
        ),
        Ok(Answer::Transacted {
            version,
            succeeded,
            answers,
        }) => json(
            StatusCode::OK,
            &TransactedBody {
                succeeded,
                version: version.into(),
                results: answers.iter().map(ResultBody::of).collect(),
            },
        ),
        Ok(Answer::Watched(_) | Answer::Compacted { .. } | Answer::Map(_)) => {
            refused(ErrorKind::Internal, "unexpected answer type")
        }
        Err(failure) => of_error(&ErrorBody::from(&failure)),
    }
}

/// The milliseconds remaining until `at`, by this machine's clock.
fn remaining_ms(at: WallMs) -> u64 {
    at.0.saturating_sub(now().0)
}

/// The current wall-clock time of this machine.
pub(crate) fn now() -> WallMs {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now_ms = now.map_or(0, |since| since.as_millis());
    WallMs(u64::try_from(now_ms).unwrap_or(u64::MAX))
}

/// Builds the error response for a request that is rejected before it reaches the node.
pub(crate) fn refused(kind: ErrorKind, message: impl Into<String>) -> Response<Body> {
    of_error(&ErrorBody::refused(kind, message))
}

/// `body` as JSON.
pub(crate) fn json(status: StatusCode, body: &impl serde::Serialize) -> Response<Body> {
    let bytes = serde_json::to_vec(body).unwrap_or_default();
    let mut response = Response::new(Body::from(bytes));
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// The response that carries an error.
pub(crate) fn of_error(body: &ErrorBody) -> Response<Body> {
    let status =
        StatusCode::from_u16(http_status(body.code)).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let mut response = json(status, body);
    if status == StatusCode::UNAUTHORIZED {
        let scheme = HeaderValue::from_static("Bearer");
        response.headers_mut().insert(WWW_AUTHENTICATE, scheme);
    }
    if status == StatusCode::TOO_MANY_REQUESTS {
        // A client's rate limit allowance is fully replenished after one second.
        let seconds = HeaderValue::from_static("1");
        response.headers_mut().insert(RETRY_AFTER, seconds);
    }
    response
}

fn of_page(page: &Page) -> Response<Body> {
    let mut lines = Vec::new();
    for item in &page.items {
        let line = ItemBody::of(item);
        if serde_json::to_writer(&mut lines, &line).is_ok() {
            lines.push(b'\n');
        }
    }
    let mut response = Response::new(Body::from(lines));
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(NDJSON));
    let next = page.items.last().filter(|_| page.more);
    if let Some(cursor) = next.and_then(|item| HeaderValue::from_str(&path::encode(&item.key)).ok())
    {
        headers.insert(CURSOR, cursor);
    }
    if let Ok(cursor) = HeaderValue::from_str(&cursor::format(&page.cursor)) {
        headers.insert(WATCH_CURSOR, cursor);
    }
    response
}
