//! Lists, counts and deletes ranges of keys.

use std::time::Duration;

use axum::body::Body;
use axum::http::header::ACCEPT;
use axum::http::{HeaderMap, Response, StatusCode, Uri};
use norikv_api::{ItemBody, KeyBody, KeyCountBody, RangeDeletedBody, items};
use norikv_frontend::{Deletion, Guarded, RangeWalk, Service};
use norikv_protocol::{Answer, Call, Consistency, Scan};

use crate::query::Query;
use crate::request::{Refused, idempotency, invalid};
use crate::{preconditions, reply};

/// `GET /kv`.
pub(crate) async fn scan<S: Service>(
    service: Guarded<S>,
    headers: HeaderMap,
    uri: Uri,
) -> Response<Body> {
    let (scan, timeout) = match parse_scan(&uri) {
        Ok(parsed) => parsed,
        Err(why) => return *invalid(why),
    };
    let (prefix, listing) = (scan.prefix.clone(), scan.listing.clone());
    let wants_binary = (headers.get(ACCEPT)).is_some_and(|accept| accept == items::MEDIA_TYPE);
    match service.call(Call::Scan(scan), timeout).await {
        Ok(Answer::Page(page)) if listing.has_values() && wants_binary => {
            reply::of_page(&page, items::MEDIA_TYPE, items::encode(&page.items))
        }
        Ok(Answer::Page(page)) if listing.has_values() => reply::of_lines(&page, ItemBody::of),
        Ok(Answer::Page(page)) => reply::of_lines(&page, |item| {
            KeyBody::of(item, listing.folder(&prefix, &item.key).is_some())
        }),
        other => reply::of_result(other),
    }
}

fn parse_scan(uri: &Uri) -> Result<(Scan, Duration), String> {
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
        .with_after(query.cursor())
        .with_cursor(query.scan_cursor()?)
        .with_listing(query.listing()?);
    Ok((scan, query.timeout()))
}

/// `GET /count`.
pub(crate) async fn count<S: Service>(service: Guarded<S>, uri: Uri) -> Response<Body> {
    let (walk, consistency) = match parse_count(&uri) {
        Ok(parsed) => parsed,
        Err(why) => return *invalid(why),
    };
    match walk.count(&service, consistency).await {
        Ok(done) => reply::json(
            StatusCode::OK,
            &KeyCountBody::new(done.keys, done.continuation),
        ),
        Err(failure) => reply::of_result(Err(failure)),
    }
}

fn parse_count(uri: &Uri) -> Result<(RangeWalk, Consistency), String> {
    let query = parse(uri, &["continuation", "consistency"])?;
    Ok((walk(&query)?, query.consistency()?))
}

/// `DELETE /kv`.
pub(crate) async fn delete<S: Service>(
    service: Guarded<S>,
    headers: HeaderMap,
    uri: Uri,
) -> Response<Body> {
    let (walk, deletion) = match parse_deletion(&headers, &uri) {
        Ok(parsed) => parsed,
        Err(refused) => return *refused,
    };
    match walk.delete(&service, deletion).await {
        Ok(done) => reply::json(
            StatusCode::OK,
            &RangeDeletedBody::new(done.keys, done.exact, done.continuation),
        ),
        Err(failure) => reply::of_result(Err(failure)),
    }
}

fn parse_deletion(headers: &HeaderMap, uri: &Uri) -> Result<(RangeWalk, Deletion), Refused> {
    if preconditions::refuse(headers).is_err() {
        let why = "a range has no version; leave out If-Match and If-None-Match";
        return Err(invalid(why.to_owned()));
    }
    let query = parse(uri, &["continuation", "all", "dry_run", "prepare"]).map_err(invalid)?;
    let mut deletion = Deletion::default();
    deletion.all = query.flag("all");
    deletion.dry_run = query.flag("dry_run");
    deletion.prepare = query.flag("prepare");
    deletion.idempotency = idempotency(headers)?;
    Ok((walk(&query).map_err(invalid)?, deletion))
}

/// Parses a query that has a range, a timeout and the parameters in `own`.
fn parse(uri: &Uri, own: &[&str]) -> Result<Query, String> {
    let allowed = [&["prefix", "from", "to"], own, &["timeout_ms"]].concat();
    Query::parse(uri.query(), &allowed)
}

fn walk(query: &Query) -> Result<RangeWalk, String> {
    Ok(RangeWalk::new(query.range()?, query.timeout()).with_continuation(query.continuation()))
}
