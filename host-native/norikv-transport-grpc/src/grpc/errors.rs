//! Failures in gRPC: a status with `google.rpc.ErrorInfo`, or an [`Error`] on a stream.

use std::collections::HashMap;

use norikv_api::ErrorBody;
use norikv_node::Failure;
use norikv_types::ErrorKind;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

use crate::v1::{Error, Version};

/// The status of a call that failed.
pub(super) fn status(failure: &Failure) -> Status {
    with_details(code(failure.kind), ErrorBody::from(failure))
}

/// A status with this `code` and the contents of `body` as details.
pub(super) fn with_details(code: Code, body: ErrorBody) -> Status {
    let actual = body.actual.map(norikv_types::Version::from);
    let known = [
        ("applied", Some(body.applied.to_string())),
        ("next", Some(body.next)),
        ("leader", body.leader.map(|node| node.to_string())),
        ("actual", actual.map(|version| version.to_string())),
        (
            "oldest_group",
            body.oldest.map(|oldest| oldest.group.to_string()),
        ),
        (
            "oldest_index",
            body.oldest.map(|oldest| oldest.index.to_string()),
        ),
    ];
    let known = known.into_iter();
    let known: HashMap<_, _> = known
        .filter_map(|(name, text)| Some((name.to_owned(), text?)))
        .collect();
    let reason = body.code.code().to_uppercase();
    let details = ErrorDetails::with_error_info(reason, DOMAIN, known);
    Status::with_error_details(code, body.message, details)
}

/// The error that terminates a long-lived stream when the server stops.
pub(super) fn stopping() -> Failure {
    Failure::refused(ErrorKind::NoLeader, "the node is stopping")
}

impl From<&Failure> for Error {
    fn from(failure: &Failure) -> Self {
        Self::from(ErrorBody::from(failure))
    }
}

impl From<ErrorBody> for Error {
    fn from(body: ErrorBody) -> Self {
        let actual = body.actual.map(norikv_types::Version::from);
        Self {
            status: code(body.code).into(),
            code: body.code.code().to_owned(),
            message: body.message,
            applied: body.applied.to_string(),
            next: body.next,
            actual: actual.map(Version::from),
        }
    }
}

/// The status code of a kind of failure. Clients retry only `UNAVAILABLE` automatically.
pub(super) const fn code(kind: ErrorKind) -> Code {
    match kind {
        ErrorKind::Invalid
        | ErrorKind::TooLarge
        | ErrorKind::SeveralGroups
        | ErrorKind::IdempotencyMismatch => Code::InvalidArgument,
        ErrorKind::NotFound => Code::NotFound,
        ErrorKind::PreconditionFailed | ErrorKind::NotANumber | ErrorKind::IdempotencyExpired => {
            Code::FailedPrecondition
        }
        ErrorKind::Overflow | ErrorKind::Compacted => Code::OutOfRange,
        ErrorKind::NotLeader | ErrorKind::NoLeader => Code::Unavailable,
        ErrorKind::Overloaded | ErrorKind::NoSpace => Code::ResourceExhausted,
        ErrorKind::TimedOut => Code::DeadlineExceeded,
        ErrorKind::Unauthenticated => Code::Unauthenticated,
        ErrorKind::Forbidden => Code::PermissionDenied,
        ErrorKind::Corrupt => Code::DataLoss,
        _ => Code::Internal,
    }
}

/// The domain of the reasons in `google.rpc.ErrorInfo`.
const DOMAIN: &str = "norikv";
