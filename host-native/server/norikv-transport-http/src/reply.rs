//! Converts the node's responses and failures into HTTP responses.

use std::io::{Cursor, Write as _};

use axum::body::Body;
use axum::http::header::{CONTENT_TYPE, ETAG, VARY, X_CONTENT_TYPE_OPTIONS};
use axum::http::{HeaderValue, Response, StatusCode};
use bytes::Bytes;
use norikv_api::{
    CURSOR, ErrorBody, SNAPSHOT, WATCH_CURSOR, WatchLine, WrittenBody, cursor, scan_cursor,
};
use norikv_frontend::Charged;
pub(crate) use norikv_frontend::reply::{json, of_error, rejected, with_status};
use norikv_protocol::{Continuity, Failure, Item, Page, SnapshotPage};
use norikv_types::{ErrorKind, Version};
use serde::Serialize;

/// The body as JSON, or the failure.
pub(crate) fn of_result(result: Result<impl Serialize, Failure>) -> Response<Body> {
    match result {
        Ok(body) => json(StatusCode::OK, &body),
        Err(failure) => of_failure(&failure),
    }
}

pub(crate) fn of_failure(failure: &Failure) -> Response<Body> {
    of_error(&ErrorBody::from(failure))
}

pub(crate) fn of_write(result: Result<Version, Failure>) -> Response<Body> {
    of_result(result.map(|version| WrittenBody {
        version: version.into(),
    }))
}

pub(crate) fn of_value(value: Bytes, version: Version) -> Response<Body> {
    let is_large = value.len() > COUNTED_TWICE_BYTES_MAX;
    let mut response = Response::new(Body::from(value));
    if is_large {
        response.extensions_mut().insert(Charged);
    }
    let headers = response.headers_mut();
    headers.insert(
        CONTENT_TYPE,
        HeaderValue::from_static("application/octet-stream"),
    );
    // A browser must not run a value as a script or a style sheet.
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.extend(entity_tag(version).map(|tag| (ETAG, tag)));
    response
}

pub(crate) fn absent() -> Response<Body> {
    rejected(ErrorKind::NotFound, "no such key")
}

/// As [`etag::format`](norikv_api::etag::format), with one allocation.
fn entity_tag(version: Version) -> Option<HeaderValue> {
    let mut tag = Cursor::new([0; 48]);
    write!(tag, "\"{version}\"").ok()?;
    let len = usize::try_from(tag.position()).ok()?;
    HeaderValue::from_bytes(&tag.get_ref()[..len]).ok()
}

/// A page of a scan in NDJSON. `encode` makes the line of an item.
pub(crate) fn lines<L: Serialize>(page: &Page, encode: impl Fn(&Item) -> L) -> Vec<u8> {
    let bytes = |item: &Item| item.key.len() + item.value.len() + LINE_BYTES;
    let mut lines = Vec::with_capacity(page.items.iter().map(bytes).sum());
    for item in &page.items {
        if serde_json::to_writer(&mut lines, &encode(item)).is_ok() {
            lines.push(b'\n');
        }
    }
    lines
}

/// The response with a page of a scan, whose items are encoded in `body`.
pub(crate) fn of_page(
    SnapshotPage {
        page,
        resume,
        continuity,
    }: &SnapshotPage,
    (media_type, mut body): (&'static str, Vec<u8>),
    is_cursor_in_body: bool,
) -> Response<Body> {
    let cursor = cursor::format(&page.cursor);
    if is_cursor_in_body {
        let line = WatchLine::Cursor {
            cursor: cursor.clone(),
        };
        let line = serde_json::to_vec(&line).unwrap_or_default();
        body.splice(..0, line.into_iter().chain(*b"\n"));
    }
    let mut response = Response::new(Body::from(body));
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    headers.insert(VARY, HeaderValue::from_static("accept"));
    let next = page.items.last().filter(|_| page.more);
    let next = next.map(|item| scan_cursor::format_with_resume(&item.key, resume.as_ref()));
    if let Some(Ok(cursor)) = next.map(HeaderValue::try_from) {
        headers.insert(CURSOR, cursor);
    }
    if !is_cursor_in_body && let Ok(cursor) = HeaderValue::try_from(cursor) {
        headers.insert(WATCH_CURSOR, cursor);
    }
    with_continuity(response, *continuity)
}

/// Says which state a page or a count shows. `Prefer` can change that.
pub(crate) fn with_continuity(
    mut response: Response<Body>,
    continuity: Continuity,
) -> Response<Body> {
    let headers = response.headers_mut();
    headers.insert(SNAPSHOT, HeaderValue::from_static(continuity.word()));
    headers.append(VARY, HeaderValue::from_static("prefer"));
    response
}

/// The usual size of a line, besides its key and value.
const LINE_BYTES: usize = 64;
/// A value up to this size counts twice against the budget. The mark that prevents it would take
/// three allocations.
const COUNTED_TWICE_BYTES_MAX: usize = 1 << 10;
