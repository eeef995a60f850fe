//! Serves watches as long-lived response streams.
//!
//! **Invariant: the next page is requested from the node only after the client has taken the
//! previous one**, so a slow client costs one page of memory. A watch ends when the client
//! disconnects, when the server stops, or with an error line.

use std::convert::Infallible;
use std::time::Duration;

use axum::Extension;
use axum::body::Body;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::{HeaderMap, HeaderValue, Response, Uri};
use bytes::Bytes;
use futures::{Stream, StreamExt, stream};
use norikv_api::{ErrorBody, WatchLine, cursor};
use norikv_node::{Answer, Call, Failure, WatchPage};
use norikv_types::{ErrorKind, GroupId, LogIndex};
use tokio::sync::watch;

use crate::events::Format;
use crate::http::invalid;
use crate::query::Query;
use crate::{Guarded, Service, reply};

/// Becomes true when the server is shutting down.
#[derive(Debug, Clone)]
pub(crate) struct Stopping(pub(crate) watch::Receiver<bool>);

/// Requests the pages of one watch.
pub(crate) struct Pages<S> {
    service: Guarded<S>,
    stopping: Option<watch::Receiver<bool>>,
    prefix: Bytes,
    limit: u32,
    cursor: Vec<(GroupId, LogIndex)>,
    ended: bool,
}

pub(crate) async fn watch<S: Service>(
    service: Guarded<S>,
    stopping: Option<Extension<Stopping>>,
    headers: HeaderMap,
    uri: Uri,
) -> Response<Body> {
    let format = Format::of(&headers);
    let query = match Query::parse(uri.query(), &["prefix", "cursor", "limit"]) {
        Ok(query) => query,
        Err(why) => return *invalid(why),
    };
    // A browser reconnects to the same URL, whose cursor is outdated by then. The id of the last
    // event therefore takes precedence.
    let cursor = match format.last_event(&headers) {
        Some(cursor) => cursor::parse(&cursor),
        None => query.watch_cursor(),
    };
    let cursor = match cursor {
        Ok(cursor) => cursor,
        Err(why) => return *invalid(why),
    };
    let stopping = stopping.map(|Extension(Stopping(stopping))| stopping);
    let pages = Pages::new(service, stopping, &query.prefix(), query.limit(), cursor);
    // A watch that cannot begin is refused like any other call.
    let pages = match pages.begin().await {
        Ok(pages) => pages,
        Err(failure) => return reply::of_result(Err(failure)),
    };
    let lines = pages.map(move |page| Ok::<_, Infallible>(lines(format, page)));
    let mut response = Response::new(Body::from_stream(lines));
    let headers = response.headers_mut();
    let media_type = HeaderValue::from_static(format.media_type());
    headers.insert(CONTENT_TYPE, media_type);
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    // nginx would otherwise buffer the response.
    headers.insert("x-accel-buffering", HeaderValue::from_static("no"));
    response
}

impl<S: Service> Pages<S> {
    /// Creates a reader for the pages after `cursor`. It ends when `stopping` becomes true.
    pub(crate) fn new(
        service: Guarded<S>,
        stopping: Option<watch::Receiver<bool>>,
        prefix: &[u8],
        limit: u32,
        cursor: Vec<(GroupId, LogIndex)>,
    ) -> Self {
        // A watch outlives the charge of its request, so it keeps only a short copy.
        let prefix = Bytes::copy_from_slice(&prefix[..prefix.len().min(PREFIX_BYTES_MAX)]);
        Self {
            service,
            stopping,
            prefix,
            limit,
            cursor,
            ended: false,
        }
    }

    /// Starts the watch and returns its pages as a stream. The stream ends after its first error.
    ///
    /// # Errors
    /// Fails if the first page cannot be read.
    pub(crate) async fn begin(
        mut self,
    ) -> Result<impl Stream<Item = Result<WatchPage, Failure>> + Send + use<S>, Failure> {
        let Some(first) = self.next(Duration::ZERO).await else {
            return Err(Failure::refused(
                ErrorKind::Internal,
                "the node is stopping",
            ));
        };
        let first = first?;
        let has_progress = !first.events.is_empty() || self.cursor != first.cursor;
        self.cursor.clone_from(&first.cursor);
        self.cursor.shrink_to_fit();
        let first = has_progress.then_some(first);
        Ok(stream::unfold((self, first), |(mut pages, first)| async {
            if pages.ended {
                return None;
            }
            let page = match first {
                Some(page) => Ok(page),
                None => pages.next(POLL_TIMEOUT).await?,
            };
            match &page {
                Ok(page) => pages.cursor.clone_from(&page.cursor),
                Err(_) => pages.ended = true,
            }
            Some((page, (pages, None)))
        }))
    }

    /// Fetches the next page. Returns `None` if the server is shutting down.
    async fn next(&mut self, timeout: Duration) -> Option<Result<WatchPage, Failure>> {
        let call = Call::Watch {
            prefix: self.prefix.clone(),
            cursor: self.cursor.clone(),
            limit: self.limit,
        };
        let answer = async {
            // A zero timeout asks only for existing events, but the node still needs some time to
            // answer.
            match self.service.call(call, timeout.max(POLL_TIMEOUT_MIN)).await {
                Ok(Answer::Watched(page)) => Ok(page),
                Ok(_) => Err(Failure::refused(
                    ErrorKind::Internal,
                    "unexpected answer type",
                )),
                Err(failure) => Err(failure),
            }
        };
        let Some(stopping) = &mut self.stopping else {
            return Some(answer.await);
        };
        tokio::select! {
            page = answer => Some(page),
            _ = stopping.wait_for(|stop| *stop) => None,
        }
    }
}

/// Encodes a page or an error in `format`.
fn lines(format: Format, page: Result<WatchPage, Failure>) -> Bytes {
    let mut lines = Vec::new();
    match page {
        Ok(page) => {
            for event in &page.events {
                format.push(&mut lines, &WatchLine::of(event));
            }
            let cursor = cursor::format(&page.cursor);
            format.push(&mut lines, &WatchLine::Cursor { cursor });
        }
        Err(failure) => format.push(&mut lines, &WatchLine::Error(ErrorBody::from(&failure))),
    }
    Bytes::from(lines)
}

/// How long to wait for a page. A watch without events sends a cursor at least this often.
const POLL_TIMEOUT: Duration = Duration::from_secs(5);
/// The minimum timeout for fetching a page. The first page uses it.
const POLL_TIMEOUT_MIN: Duration = Duration::from_millis(500);
/// One byte more than the longest key: a prefix that is cut to this still matches nothing.
const PREFIX_BYTES_MAX: usize = 1_025;
