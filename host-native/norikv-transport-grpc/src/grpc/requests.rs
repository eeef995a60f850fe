//! Converts protobuf requests into calls to the node.
//!
//! **Invariant: an empty field means the same as an absent one**, since clients in some languages
//! cannot leave a field out.

use std::time::Duration;

use bytes::Bytes;
use norikv_api::batch::Write;
use norikv_api::{cursor, idempotency};
use norikv_node::{Answer, Call, Check, Compare, Consistency, Expect, Failure, Step, Transaction};
use norikv_types::{ErrorKind, LogIndex, Term, Version, WallMs};

use crate::batch::Batch;
use crate::v1::{
    self, DeleteRequest, GetRequest, IncrementRequest, PutRequest, ScanRequest, TransactRequest,
};
use crate::{Guarded, Service, query};

/// A request that maps to a single call to the node.
pub(super) trait UnaryRequest {
    /// The response message.
    type Response;

    /// Converts the request into a call.
    ///
    /// # Errors
    /// Returns an error message if the request is malformed.
    fn into_call(self) -> Result<Call, String>;

    /// The response that carries `answer`; `None` if the answer belongs to another kind of call.
    fn response(answer: Answer) -> Option<Self::Response>;
}

/// Carries out `request`.
///
/// # Errors
/// Returns the node's [`Failure`], or an `invalid` failure if the request is malformed.
pub(super) async fn ask<S: Service, A: UnaryRequest>(
    node: &Guarded<S>,
    request: A,
    timeout: Duration,
) -> Result<A::Response, Failure> {
    let call = request.into_call();
    let call = call.map_err(|why| Failure::refused(ErrorKind::Invalid, why))?;
    let answer = node.call(call, timeout).await?;
    A::response(answer).ok_or_else(|| {
        let why = "unexpected answer type";
        Failure::refused(ErrorKind::Internal, why)
    })
}

pub(super) fn put(request: PutRequest) -> Result<Call, String> {
    let expect = match (request.if_match, request.if_absent) {
        (Some(_), true) => return Err("if_match and if_absent exclude each other".to_owned()),
        (None, true) => Expect::Absent,
        (version, false) => expect(version),
    };
    let (key, value) = (request.key, request.value);
    let idempotency = name(&request.idempotency_key);
    let call = match (request.expires_at_ms, nonzero(request.ttl_ms)) {
        (0, ttl_ms) => Call::Put {
            key,
            value,
            expect,
            idempotency,
            ttl_ms,
        },
        (at, None) => Call::PutUntil {
            key,
            value,
            expect,
            idempotency,
            expires_at: WallMs(at),
        },
        _ => {
            let why = "ttl_ms and expires_at_ms both set the expiry; give only one";
            return Err(why.to_owned());
        }
    };
    Ok(with_key_age(call, request.idempotency_key_age_ms))
}

pub(super) fn get(request: GetRequest) -> Result<Call, String> {
    Ok(Call::Get {
        key: request.key,
        consistency: consistency(&request.consistency)?,
    })
}

pub(super) fn delete(request: DeleteRequest) -> Call {
    let call = Call::Delete {
        key: request.key,
        expect: expect(request.if_match),
        idempotency: name(&request.idempotency_key),
    };
    with_key_age(call, request.idempotency_key_age_ms)
}

pub(super) fn increment(request: IncrementRequest) -> Call {
    let call = Call::Increment {
        key: request.key,
        by: request.by.unwrap_or(1),
        idempotency: name(&request.idempotency_key),
    };
    with_key_age(call, request.idempotency_key_age_ms)
}

pub(super) fn transact(request: TransactRequest) -> Result<Call, String> {
    let steps = |name: &str, steps: Vec<v1::Step>| {
        let step = |(nth, step): (usize, v1::Step)| {
            let step = step.step.map(self::step);
            step.ok_or_else(|| format!("{name}[{nth}]: one of put, delete and get is needed"))
        };
        let steps = steps.into_iter().enumerate().map(step);
        steps.collect::<Result<Vec<_>, String>>()
    };
    let compares = request
        .compare
        .into_iter()
        .enumerate()
        .map(|(nth, compare)| {
            let check = compare.check.map(check).ok_or_else(|| {
                format!("compare[{nth}]: one of exists, version and value is needed")
            })?;
            let key = compare.key;
            Ok(Compare { key, check })
        });
    let transaction = Transaction {
        compares: compares.collect::<Result<_, String>>()?,
        then: steps("then", request.then)?,
        otherwise: steps("otherwise", request.otherwise)?,
    };
    let call = Call::Transaction {
        transaction,
        idempotency: name(&request.idempotency_key),
    };
    Ok(with_key_age(call, request.idempotency_key_age_ms))
}

pub(super) fn batch(request: v1::BatchRequest, timeout: Duration) -> Result<Batch, String> {
    let write = |(nth, write): (usize, v1::Step)| {
        let step = write.step.map(step);
        let step = step.ok_or_else(|| "one of put and delete is needed".to_owned());
        (step.and_then(Write::of_step)).map_err(|why| format!("writes[{nth}]: {why}"))
    };
    let writes = request.writes.into_iter().enumerate().map(write);
    Ok(Batch {
        writes: writes.collect::<Result<_, _>>()?,
        name: name(&request.idempotency_key),
        age_ms: request.idempotency_key_age_ms,
        timeout,
    })
}

pub(super) fn scan(request: ScanRequest) -> Result<Call, String> {
    Ok(Call::Scan {
        prefix: request.prefix,
        after: Some(request.after).filter(|key| !key.is_empty()),
        limit: match request.limit {
            0 => query::LIMIT,
            limit => limit,
        },
        consistency: consistency(&request.consistency)?,
        cursor: cursor::parse(&request.cursor)?,
    })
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

fn check(check: v1::compare::Check) -> Check {
    match check {
        v1::compare::Check::Exists(true) => Check::Exists,
        v1::compare::Check::Exists(false) => Check::Absent,
        v1::compare::Check::Version(version) => Check::Version(version.into()),
        v1::compare::Check::Value(value) => Check::Value(value),
    }
}

fn consistency(word: &str) -> Result<Consistency, String> {
    query::consistency(Some(word).filter(|word| !word.is_empty()))
}

fn expect(version: Option<v1::Version>) -> Expect {
    version.map_or(Expect::Any, |version| Expect::Version(version.into()))
}

/// Parses an idempotency key in the same way as the HTTP header `Idempotency-Key`.
fn name(text: &str) -> Option<Bytes> {
    (!text.is_empty()).then(|| idempotency::name(text.as_bytes()))
}

fn with_key_age(write: Call, age_ms: Option<u64>) -> Call {
    let Some(age_ms) = age_ms else { return write };
    let write = Box::new(write);
    Call::Aged { write, age_ms }
}

fn nonzero(number: u64) -> Option<u64> {
    (number > 0).then_some(number)
}

impl From<v1::Version> for Version {
    fn from(version: v1::Version) -> Self {
        Self {
            term: Term(version.term),
            index: LogIndex(version.index),
        }
    }
}
