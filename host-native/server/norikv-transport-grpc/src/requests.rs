//! Converts protobuf requests into calls to the node.
//!
//! **Invariant: an empty field means the same as an absent one**, since clients in some languages
//! cannot leave a field out. Fields that are declared `optional` are the exception.

use std::time::Duration;

use norikv_api::batch::Write;
use norikv_api::{KeyRange, check_deletion_start, cursor, expected_version};
use norikv_frontend::{Batch, Guarded, defaults, snapshots};
use norikv_protocol::request::Request;
use norikv_protocol::{
    Check, Compare, Consistency, Delete, Execute, Expect, Expiry, Failure, Get, Idempotency,
    Increment, Put, Scan, SnapshotScan, Step, Transaction,
};
use norikv_types::{ErrorKind, Version, WallMs};

use crate::sizes;
use crate::v1::{
    self, DeleteRequest, GetRequest, IncrementRequest, PutRequest, ScanRequest, TransactRequest,
};

/// A request that maps to a single call to the node.
pub(crate) trait UnaryRequest {
    /// The request to the node.
    type Call: Request;
    /// The response message.
    type Response;

    /// Fails with an error message if the request is malformed.
    fn parse(self) -> Result<Self::Call, String>;

    fn response(response: <Self::Call as Request>::Response) -> Self::Response;
}

/// Carries out `request`.
///
/// # Errors
/// Returns the node's [`Failure`], or an `invalid` failure if the request is malformed.
pub(crate) async fn ask<A: UnaryRequest>(
    node: &Guarded,
    request: A,
    timeout: Duration,
) -> Result<A::Response, Failure> {
    let call = request.parse();
    let call = call.map_err(|error| Failure::rejected(ErrorKind::Invalid, error))?;
    node.request(call, timeout).await.map(A::response)
}

pub(crate) fn put(request: PutRequest) -> Result<Put, String> {
    let expect = match (request.if_match, request.if_absent) {
        (Some(_), true) => return Err("if_match and if_absent are mutually exclusive".to_owned()),
        (None, true) => Expect::Absent,
        (version, false) => expect(version)?,
    };
    let expiry = match (request.expires_at_ms, nonzero(request.ttl_ms)) {
        (0, ttl_ms) => Expiry::from_ttl_ms(ttl_ms),
        (at, None) => Expiry::At(WallMs(at)),
        _ => {
            let reason = "ttl_ms and expires_at_ms both set the expiry; specify only one";
            return Err(reason.to_owned());
        }
    };
    let idempotency = idempotency(&request.idempotency_key, request.idempotency_key_age_ms);
    let put = Put::new(request.key, request.value)
        .with_expect(expect)
        .with_expiry(expiry);
    Ok(put.with_idempotency(idempotency))
}

pub(crate) fn get(request: GetRequest) -> Result<Get, String> {
    Ok(Get::new(request.key, consistency(&request.consistency)?))
}

pub(crate) fn delete(request: DeleteRequest) -> Result<Delete, String> {
    let idempotency = idempotency(&request.idempotency_key, request.idempotency_key_age_ms);
    let delete = Delete::new(request.key).with_expect(expect(request.if_match)?);
    Ok(delete.with_idempotency(idempotency))
}

pub(crate) fn increment(request: IncrementRequest) -> Increment {
    let idempotency = idempotency(&request.idempotency_key, request.idempotency_key_age_ms);
    let increment = Increment::new(request.key, request.by.unwrap_or(1));
    increment.with_idempotency(idempotency)
}

pub(crate) fn transact(request: TransactRequest) -> Result<Execute, String> {
    let steps = |name: &str, steps: Vec<v1::Step>| {
        let step = |(nth, step): (usize, v1::Step)| {
            let step = step.step.map(self::step);
            step.ok_or_else(|| format!("{name}[{nth}]: one of put, delete and get is required"))
        };
        let steps = steps.into_iter().enumerate().map(step);
        steps.collect::<Result<Vec<_>, String>>()
    };
    let compares = request
        .compare
        .into_iter()
        .enumerate()
        .map(|(nth, compare)| {
            let check = check(compare.check).map_err(|error| format!("compare[{nth}]: {error}"))?;
            let key = compare.key;
            Ok(Compare { key, check })
        });
    let transaction = Transaction {
        compares: compares.collect::<Result<_, String>>()?,
        then: steps("then", request.then)?,
        otherwise: steps("otherwise", request.otherwise)?,
    };
    let idempotency = idempotency(&request.idempotency_key, request.idempotency_key_age_ms);
    Ok(Execute::new(transaction.into()).with_idempotency(idempotency))
}

pub(crate) fn batch(request: v1::BatchRequest, timeout: Duration) -> Result<Batch, String> {
    let write = |(nth, write): (usize, v1::Step)| {
        let step = write.step.map(step);
        let step = step.ok_or_else(|| "one of put and delete is required".to_owned());
        (step.and_then(Write::of_step)).map_err(|error| format!("writes[{nth}]: {error}"))
    };
    let writes = request.writes.into_iter().enumerate().map(write);
    let writes = writes.collect::<Result<_, _>>()?;
    let idempotency = idempotency(&request.idempotency_key, request.idempotency_key_age_ms);
    Ok(Batch::new(writes, idempotency, timeout))
}

pub(crate) fn scan(request: ScanRequest) -> Result<SnapshotScan, String> {
    let limit = match request.limit {
        0 => defaults::LIMIT,
        limit => limit,
    };
    let consistency = consistency(&request.consistency)?;
    let (positions, resume) = cursor::parse_with_resume(&request.cursor)?;
    let scan = Scan::new(request.prefix, limit, consistency)
        .with_after(Some(request.after).filter(|key| !key.is_empty()))
        .with_cursor(positions);
    let mut read = snapshots::page_request(scan, resume, request.one_snapshot);
    read.bytes_max = Some(sizes::PAGE_BYTES_MAX as u64);
    Ok(read)
}

pub(crate) fn list(request: v1::ListRequest) -> Result<SnapshotScan, String> {
    let range = range(request.range)?;
    let mut read = scan(ScanRequest {
        prefix: range.prefix,
        after: request.after,
        limit: request.limit,
        consistency: request.consistency,
        cursor: request.cursor,
        one_snapshot: request.one_snapshot,
    })?;
    let scan = &mut read.scan;
    scan.listing.bounds = range.bounds;
    scan.listing.reverse = request.reverse;
    scan.listing.keys_only = request.keys_only;
    scan.listing.delimiter = Some(request.delimiter).filter(|bytes| !bytes.is_empty());
    Ok(read)
}

pub(crate) fn range(range: Option<v1::KeyRange>) -> Result<KeyRange, String> {
    let range = range.unwrap_or_default();
    let to = range.to_key.filter(|key| !key.is_empty());
    let bounds = KeyRange::parse_bounds(range.from_key, to)?;
    Ok(KeyRange::prefix(range.prefix).with_bounds(bounds))
}

/// Rejects the range of a deletion if an unset variable may have widened it.
pub(crate) fn check_deletion(range: &v1::KeyRange) -> Result<(), String> {
    if range.to_key.as_ref().is_some_and(|key| key.is_empty()) {
        let reason = "`to_key` is empty, so this would delete every key up to the end of the \
                      range; specify a key, leave the field out, or confirm with all=true";
        return Err(reason.to_owned());
    }
    check_deletion_start(Some(&range.prefix), range.from_key.as_deref())
}

/// A time to live that was computed as 0 must not make a value permanent, so that takes a flag.
pub(crate) fn new_expiry(request: &v1::SetExpiryRequest) -> Result<Expiry, String> {
    match (request.ttl_ms, request.expires_at_ms, request.persist) {
        (ttl_ms @ 1.., 0, false) => Ok(Expiry::AfterMs(ttl_ms)),
        (0, at @ 1.., false) => Ok(Expiry::At(WallMs(at))),
        (0, 0, true) => Ok(Expiry::Never),
        _ => Err("specify exactly one of ttl_ms, expires_at_ms and persist".to_owned()),
    }
}

fn step(step: v1::step::Step) -> Step {
    match step {
        v1::step::Step::Put(put) => Step::Put {
            key: put.key,
            value: put.value,
            ttl_ms: nonzero(put.ttl_ms),
        },
        v1::step::Step::Delete(key) => Step::Delete { key },
        v1::step::Step::Get(key) => Step::Get { key },
    }
}

fn check(check: Option<v1::compare::Check>) -> Result<Check, String> {
    Ok(match check {
        Some(v1::compare::Check::Exists(true)) => Check::Exists,
        Some(v1::compare::Check::Exists(false)) => Check::Absent,
        Some(v1::compare::Check::Version(expected)) => Check::Version(version(expected)?),
        Some(v1::compare::Check::Value(value)) => Check::Value(value),
        None => return Err("one of exists, version and value is required".to_owned()),
    })
}

/// The version of a condition. An unset version of a response reads as 0-0 in most languages.
pub(crate) fn version(expected: v1::Version) -> Result<Version, String> {
    expected_version(expected.into())
}

pub(crate) fn consistency(word: &str) -> Result<Consistency, String> {
    defaults::consistency(Some(word).filter(|word| !word.is_empty()))
}

fn expect(if_match: Option<v1::Version>) -> Result<Expect, String> {
    let expected = if_match.map(version).transpose()?;
    Ok(expected.map_or(Expect::Any, Expect::Version))
}

/// Parses an idempotency key in the same way as the HTTP header `Idempotency-Key`.
pub(crate) fn idempotency(key: &str, age_ms: Option<u64>) -> Idempotency {
    let key = (!key.is_empty()).then(|| norikv_api::idempotency::name(key.as_bytes()));
    Idempotency::new(key, age_ms)
}

pub(crate) fn nonzero(number: u64) -> Option<u64> {
    (number > 0).then_some(number)
}
