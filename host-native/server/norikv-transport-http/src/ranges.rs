//! Lists, counts and deletes ranges of keys.

use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::http::header::ACCEPT;
use axum::http::{HeaderMap, Response, StatusCode, Uri};
use norikv_api::{
    CURSOR_IN_BODY, KeyBody, KeyCountBody, NDJSON, ONE_SNAPSHOT, RangeDeletedBody, items,
};
use norikv_frontend::{Deletion, Guarded, RangeWalk, snapshots};
use norikv_protocol::{Consistency, Item, Scan, SnapshotScan};

use crate::query::Query;
use crate::request::{Rejected, idempotency, invalid};
use crate::{preconditions, reply, unused_body};

/// `GET /kv`.
pub(crate) async fn scan(service: Guarded, headers: HeaderMap, uri: Uri) -> Response<Body> {
    let (read, timeout) = match parse_scan(&uri, &headers) {
        Ok(parsed) => parsed,
        Err(error) => return *invalid(error),
    };
    let (prefix, listing) = (read.scan.prefix.clone(), read.scan.listing.clone());
    let wants_binary = (headers.get(ACCEPT)).is_some_and(|accept| accept == items::MEDIA_TYPE);
    let response = match service.request(read, timeout).await {
        Ok(response) => response,
        Err(failure) => return reply::of_failure(&failure),
    };
    let page = &response.page;
    let (media_type, body) = if !listing.has_values() {
        let line = |item: &Item| KeyBody::of(item, listing.folder(&prefix, &item.key).is_some());
        (NDJSON, reply::lines(page, line))
    } else if wants_binary {
        (items::MEDIA_TYPE, items::encode(&page.items))
    } else {
        (NDJSON, items::encode_lines(&page.items))
    };
    reply::of_page(
        &response,
        (media_type, body),
        prefers(&headers, CURSOR_IN_BODY),
    )
}

fn parse_scan(uri: &Uri, headers: &HeaderMap) -> Result<(SnapshotScan, Duration), String> {
    let query = parse(
        uri,
        &[
            "limit",
            "cursor",
            "watch_cursor",
            "consistency",
            "keys_only",
            "reverse",
            "delimiter",
        ],
    )?;
    let scan = Scan::new(query.prefix(), query.limit(), query.consistency()?)
        .with_after(query.cursor()?)
        .with_cursor(query.scan_cursor()?)
        .with_listing(query.listing()?);
    let read = snapshots::page_request(scan, query.resume(), prefers(headers, ONE_SNAPSHOT));
    Ok((read, query.timeout()))
}

/// `GET /count`.
pub(crate) async fn count(service: Guarded, headers: HeaderMap, uri: Uri) -> Response<Body> {
    let (walk, consistency) = match parse_count(&uri, &headers) {
        Ok(parsed) => parsed,
        Err(error) => return *invalid(error),
    };
    match walk.count(&service, consistency).await {
        Ok(done) => {
            let body = KeyCountBody::new(done.keys, done.continuation);
            reply::with_continuity(reply::json(StatusCode::OK, &body), done.continuity)
        }
        Err(failure) => reply::of_failure(&failure),
    }
}

fn parse_count(uri: &Uri, headers: &HeaderMap) -> Result<(RangeWalk, Consistency), String> {
    let query = parse(uri, &["continuation", "consistency"])?;
    Ok((walk(&query, headers)?, query.consistency()?))
}

/// `DELETE /kv`.
pub(crate) async fn delete(service: Guarded, request: Request) -> Response<Body> {
    let (walk, deletion) = match parse_deletion(request).await {
        Ok(parsed) => parsed,
        Err(rejected) => return *rejected,
    };
    let is_dry_run = deletion.dry_run;
    let done = match walk.delete(&service, deletion).await {
        Ok(done) => done,
        Err(failure) => return reply::of_failure(&failure),
    };
    let body = RangeDeletedBody::new(done.keys, done.exact, done.continuation);
    let response = reply::json(StatusCode::OK, &body);
    if is_dry_run {
        reply::with_continuity(response, done.continuity)
    } else {
        response
    }
}

async fn parse_deletion(request: Request) -> Result<(RangeWalk, Deletion), Rejected> {
    let (head, body) = request.into_parts();
    if preconditions::reject(&head.headers).is_err() {
        let reason = "a range has no version; omit If-Match and If-None-Match";
        return Err(invalid(reason.to_owned()));
    }
    let known = with_range(&["continuation", "all", "dry_run", "prepare"]);
    let query = unused_body::query(&head.uri, body, &known).await?;
    let deletion = Deletion {
        all: query.flag("all"),
        dry_run: query.flag("dry_run"),
        prepare: query.flag("prepare"),
        idempotency: idempotency(&head.headers)?,
    };
    let walk = walk(&query, &head.headers).map_err(invalid)?;
    if !deletion.all && !deletion.dry_run {
        query.check_deletion_start().map_err(invalid)?;
    }
    Ok((walk, deletion))
}

/// Parses a query that has a range, a timeout and the parameters in `own`.
fn parse(uri: &Uri, own: &[&str]) -> Result<Query, String> {
    Query::parse(uri.query(), &with_range(own))
}

fn with_range<'a>(own: &[&'a str]) -> Vec<&'a str> {
    [&["prefix", "from", "to"], own, &["timeout_ms"]].concat()
}

fn prefers(headers: &HeaderMap, preference: &str) -> bool {
    (headers.get_all("prefer").iter())
        .flat_map(|list| list.to_str().unwrap_or_default().split(','))
        // A preference may have parameters (RFC 7240).
        .filter_map(|listed| listed.split(';').next())
        .any(|listed| listed.trim().eq_ignore_ascii_case(preference))
}

fn walk(query: &Query, headers: &HeaderMap) -> Result<RangeWalk, String> {
    let walk =
        RangeWalk::new(query.range()?, query.timeout()).strict(prefers(headers, ONE_SNAPSHOT));
    Ok(if query.asks_for_steps() {
        walk.in_steps(query.continuation())
    } else {
        walk
    })
}
