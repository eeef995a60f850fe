//! Converts between the protocol's types and messages.

use std::collections::HashMap;

use norikv_api::{ErrorBody, cursor};
use norikv_protocol::{Change, Failure, Item, StepAnswer, WatchEvent, WatchPage};
use norikv_types::{ErrorKind, LogIndex, Term, Version, WallMs};

use crate::v1::{self, GetResponse, WatchResponse};

impl From<StepAnswer> for GetResponse {
    fn from(response: StepAnswer) -> Self {
        match response {
            StepAnswer::Done | StepAnswer::Absent => Self::default(),
            StepAnswer::Value {
                value,
                version,
                expires_at,
            } => Self {
                value,
                version: Some(version.into()),
                meta: HashMap::new(),
                found: true,
                expires_at_ms: ms(expires_at),
            },
        }
    }
}

impl From<Result<Version, ErrorBody>> for v1::WriteResult {
    fn from(response: Result<Version, ErrorBody>) -> Self {
        let result = match response {
            Ok(version) => v1::write_result::Result::Version(version.into()),
            Err(error) => v1::write_result::Result::Error(error.into()),
        };
        Self {
            result: Some(result),
        }
    }
}

impl From<Item> for v1::Item {
    fn from(item: Item) -> Self {
        Self {
            key: item.key,
            value: item.value,
            version: Some(item.version.into()),
            expires_at_ms: ms(item.expires_at),
        }
    }
}

impl From<WatchPage> for WatchResponse {
    fn from(page: WatchPage) -> Self {
        Self {
            events: page.events.into_iter().map(v1::Event::from).collect(),
            cursor: cursor::format(&page.cursor),
        }
    }
}

impl From<WatchPage> for v1::WatchKeysResponse {
    fn from(mut page: WatchPage) -> Self {
        let events = std::mem::take(&mut page.events).into_iter();
        let events = events.map(|event| v1::KeyEvent {
            expired: page.is_expiry(&event),
            event: Some(event.into()),
        });
        Self {
            events: events.collect(),
            cursor: cursor::format(&page.cursor),
        }
    }
}

impl From<WatchEvent> for v1::Event {
    fn from(event: WatchEvent) -> Self {
        let mut own = Self {
            key: event.key,
            version: Some(event.version.into()),
            ..Self::default()
        };
        match event.change {
            Change::Put { value, expires_at } => {
                own.value = value;
                own.expires_at_ms = ms(expires_at);
            }
            Change::Delete => own.deleted = true,
        }
        own
    }
}

impl From<Version> for v1::Version {
    fn from(version: Version) -> Self {
        Self {
            term: version.term.0,
            index: version.index.0,
        }
    }
}

impl From<v1::Version> for Version {
    fn from(version: v1::Version) -> Self {
        Self {
            term: Term(version.term),
            index: LogIndex(version.index),
        }
    }
}

impl From<&Failure> for v1::Error {
    fn from(failure: &Failure) -> Self {
        Self::from(ErrorBody::from(failure))
    }
}

impl From<ErrorBody> for v1::Error {
    fn from(body: ErrorBody) -> Self {
        let actual = body.actual.map(Version::from);
        Self {
            status: status_code(body.code),
            code: body.code.code().to_owned(),
            message: body.message,
            applied: body.applied.to_string(),
            next: body.next,
            actual: actual.map(v1::Version::from),
        }
    }
}

/// The gRPC status code of a kind of failure. Clients retry only `UNAVAILABLE` automatically.
#[must_use]
pub const fn status_code(kind: ErrorKind) -> i32 {
    match kind {
        ErrorKind::Invalid
        | ErrorKind::TooLarge
        | ErrorKind::SeveralGroups
        | ErrorKind::IdempotencyMismatch => INVALID_ARGUMENT,
        ErrorKind::NotFound => NOT_FOUND,
        ErrorKind::PreconditionFailed | ErrorKind::NotANumber | ErrorKind::IdempotencyExpired => {
            FAILED_PRECONDITION
        }
        ErrorKind::Overflow | ErrorKind::Compacted => OUT_OF_RANGE,
        ErrorKind::NotLeader | ErrorKind::NoLeader => UNAVAILABLE,
        ErrorKind::Overloaded | ErrorKind::NoSpace => RESOURCE_EXHAUSTED,
        ErrorKind::SnapshotLost => ABORTED,
        ErrorKind::TimedOut => DEADLINE_EXCEEDED,
        ErrorKind::Unauthenticated => UNAUTHENTICATED,
        ErrorKind::Forbidden => PERMISSION_DENIED,
        ErrorKind::Corrupt => DATA_LOSS,
        _ => INTERNAL,
    }
}

fn ms(expires_at: Option<WallMs>) -> u64 {
    expires_at.map_or(0, |at| at.0)
}

// The numbers of `google.rpc.Code`.
const INVALID_ARGUMENT: i32 = 3;
const DEADLINE_EXCEEDED: i32 = 4;
const NOT_FOUND: i32 = 5;
const PERMISSION_DENIED: i32 = 7;
const RESOURCE_EXHAUSTED: i32 = 8;
const FAILED_PRECONDITION: i32 = 9;
const ABORTED: i32 = 10;
const OUT_OF_RANGE: i32 = 11;
const INTERNAL: i32 = 13;
const UNAVAILABLE: i32 = 14;
const DATA_LOSS: i32 = 15;
const UNAUTHENTICATED: i32 = 16;
