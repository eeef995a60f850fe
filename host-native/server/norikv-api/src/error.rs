//! Errors as clients see them. Each has a code, a message, whether the write was applied, and a
//! suggested next step.

use norikv_protocol::Failure;
use norikv_types::{Applied, ErrorKind};
use serde::{Deserialize, Serialize};

use crate::VersionBody;

/// The JSON body of every error response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorBody {
    /// A stable code that identifies the kind of failure.
    pub code: ErrorKind,
    /// A description of the failure, with the relevant numbers.
    pub message: String,
    /// Whether the write took effect: `yes`, `no` or `unknown`.
    pub applied: Applied,
    /// What to do next.
    pub next: String,
    /// The group's leader, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<u64>,
    /// The actual version, after a failed compare-and-set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub actual: Option<VersionBody>,
    /// If a watch was rejected, the oldest position from which the affected group can be watched.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oldest: Option<PositionBody>,
}

/// A position in a group's log: `{"group":3,"index":41}`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PositionBody {
    /// The group.
    pub group: u32,
    /// The index in its log.
    pub index: u64,
}

impl ErrorBody {
    /// A failure that changed nothing.
    #[must_use]
    pub fn rejected(code: ErrorKind, message: impl Into<String>) -> Self {
        Self::from(&Failure::rejected(code, message))
    }

    /// Whether the request was rejected because a node or the cluster is too old for it.
    #[must_use]
    pub fn needs_upgrade(&self) -> bool {
        self.next == AFTER_UPGRADE
    }
}

impl From<&Failure> for ErrorBody {
    fn from(failure: &Failure) -> Self {
        let next = if failure.needs_upgrade {
            AFTER_UPGRADE
        } else {
            next_step(failure.kind, failure.applied)
        };
        Self {
            code: failure.kind,
            message: failure.message.clone(),
            applied: failure.applied,
            next: next.to_owned(),
            leader: failure.leader.map(|node| node.0),
            actual: failure.actual.map(VersionBody::from),
            oldest: failure.oldest.map(|(group, index)| PositionBody {
                group: group.0,
                index: index.0,
            }),
        }
    }
}

impl std::fmt::Display for ErrorBody {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{}: {} (applied: {}); {}",
            self.code, self.message, self.applied, self.next
        )
    }
}

impl std::error::Error for ErrorBody {}

/// The HTTP status of a kind of failure.
#[must_use]
pub const fn http_status(kind: ErrorKind) -> u16 {
    match kind {
        ErrorKind::Invalid | ErrorKind::SeveralGroups => 400,
        ErrorKind::Unauthenticated => 401,
        ErrorKind::Forbidden => 403,
        ErrorKind::NotFound => 404,
        ErrorKind::NotANumber | ErrorKind::Overflow => 409,
        ErrorKind::Compacted | ErrorKind::IdempotencyExpired | ErrorKind::SnapshotLost => 410,
        ErrorKind::PreconditionFailed => 412,
        ErrorKind::TooLarge => 413,
        ErrorKind::IdempotencyMismatch => 422,
        ErrorKind::Overloaded => 429,
        ErrorKind::NotLeader | ErrorKind::NoLeader => 503,
        ErrorKind::TimedOut => 504,
        ErrorKind::NoSpace => 507,
        _ => 500,
    }
}

/// What the caller should do next, in a sentence.
#[must_use]
pub const fn next_step(kind: ErrorKind, applied: Applied) -> &'static str {
    match (kind, applied) {
        (ErrorKind::TimedOut, Applied::Unknown) => {
            "read the key to check, or retry the write with the same Idempotency-Key"
        }
        (ErrorKind::TimedOut, _) => "try again",
        (ErrorKind::NotLeader | ErrorKind::NoLeader, _) => {
            "try another node, or wait for an election (about a second) and retry; `norikv cluster status` shows which nodes are alive"
        }
        (ErrorKind::Overloaded, _) => "try again at a lower rate",
        (ErrorKind::PreconditionFailed, _) => "read the key's version and decide whether to retry",
        (ErrorKind::IdempotencyMismatch, _) => "use a new Idempotency-Key for a different request",
        (ErrorKind::IdempotencyExpired, _) => {
            "read the key to see whether an earlier attempt was applied; a new write needs a new Idempotency-Key"
        }
        (ErrorKind::NotFound, _) => "nothing to do: there is no such key",
        (ErrorKind::NotANumber, _) => "read the value; `put` a decimal number, or use another key",
        (ErrorKind::Overflow, _) => "read the number, and use a smaller increment",
        (ErrorKind::SeveralGroups, _) => {
            "give the keys a common tag in braces, like {user7}.name, or allow several groups with `across_groups=true` or `--across-groups`"
        }
        (ErrorKind::Compacted, _) => {
            "start a new watch from now and scan for the missed changes; the response contains the oldest position"
        }
        (ErrorKind::SnapshotLost, _) => {
            "discard the pages that you have read, and start again; `per_group` consistency needs no snapshot"
        }
        (ErrorKind::Unauthenticated, _) => {
            "send a token: `Authorization: Bearer TOKEN` over HTTP; `norikv` reads it from --token-file FILE, from NORIKV_TOKEN, or from the file `token` in --data-dir; if every admin token is lost, `norikv token recover` creates one"
        }
        (ErrorKind::Forbidden, _) => {
            "use TLS, the correct port, and a token that permits the request"
        }
        (ErrorKind::TooLarge, _) => "make it smaller, or split it",
        (ErrorKind::Invalid, _) => "correct the request",
        (ErrorKind::NoSpace, _) => {
            "delete keys, or enlarge the node's disk; writes resume when there is enough free space"
        }
        (ErrorKind::Corrupt, _) => {
            "keep the data directory, and run `norikv doctor`, which reports the corruption and how to repair it"
        }
        _ => "check the node's log",
    }
}

/// The next step if the cluster is too old. Clients compare this text, so it must not change.
const AFTER_UPGRADE: &str = "try again after the upgrade";
