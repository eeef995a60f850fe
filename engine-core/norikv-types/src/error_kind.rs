//! The kinds of error that callers see, each with what to do next.

use core::fmt;

use serde::{Deserialize, Serialize};

/// Whether the write that failed took effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Applied {
    /// The write took effect. Repeat it only with the same idempotency key, or it applies twice.
    Yes,
    /// The write did not take effect and never will.
    No,
    /// Not known here. Read the key, or repeat the write with the same idempotency key.
    Unknown,
}

/// What the caller should do next.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Remedy {
    /// The same call may succeed later.
    Retry,
    /// Send the same call to another node.
    Redirect,
    /// The call itself is wrong; change it.
    Fix,
    /// No retry helps; an operator must intervene.
    Stop,
}

/// The small set of failures that an API call can return.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ErrorKind {
    /// Malformed, or over a limit that the message names.
    Invalid,
    /// Over a limit that the message names.
    TooLarge,
    /// No such key.
    NotFound,
    /// A compare-and-set found a different version than it expected.
    PreconditionFailed,
    /// An idempotency key was used again for a different request.
    IdempotencyMismatch,
    /// This replica does not lead the group.
    NotLeader,
    /// The group has no leader now.
    NoLeader,
    /// Too much in flight; slow down.
    Overloaded,
    /// The deadline passed before the call was answered.
    TimedOut,
    /// Stored bytes fail their checks.
    Corrupt,
    /// The disk is full.
    NoSpace,
    /// Anything else that went wrong inside.
    Internal,
    /// An increment of a value that is not a decimal number.
    NotANumber,
    /// An increment whose result does not fit in 64 bits.
    Overflow,
    /// The keys of one transaction are in several groups, which the message names.
    SeveralGroups,
    /// A watch from a position whose events are no longer kept.
    Compacted,
    /// The group may have executed the write and forgotten its idempotency key since.
    IdempotencyExpired,
    /// The cluster requires a token, and the call had none or an unknown one.
    Unauthenticated,
    /// The token does not allow this.
    Forbidden,
    /// The snapshot of a scan or a count no longer exists; start it again.
    SnapshotLost,
}

impl ErrorKind {
    /// What the caller should do next.
    #[must_use]
    pub const fn remedy(self) -> Remedy {
        match self {
            Self::Invalid
            | Self::TooLarge
            | Self::NotFound
            | Self::PreconditionFailed
            | Self::IdempotencyMismatch
            | Self::NotANumber
            | Self::Overflow
            | Self::SeveralGroups
            | Self::Compacted
            | Self::SnapshotLost
            | Self::IdempotencyExpired
            | Self::Unauthenticated
            | Self::Forbidden => Remedy::Fix,
            Self::NotLeader => Remedy::Redirect,
            Self::NoLeader | Self::Overloaded | Self::TimedOut => Remedy::Retry,
            Self::Corrupt | Self::NoSpace | Self::Internal => Remedy::Stop,
        }
    }

    /// The stable code used in API answers and logs.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::Invalid => "invalid",
            Self::TooLarge => "too_large",
            Self::NotFound => "not_found",
            Self::PreconditionFailed => "precondition_failed",
            Self::IdempotencyMismatch => "idempotency_mismatch",
            Self::NotLeader => "not_leader",
            Self::NoLeader => "no_leader",
            Self::Overloaded => "overloaded",
            Self::TimedOut => "timed_out",
            Self::Corrupt => "corrupt",
            Self::NoSpace => "no_space",
            Self::Internal => "internal",
            Self::NotANumber => "not_a_number",
            Self::Overflow => "overflow",
            Self::SeveralGroups => "several_groups",
            Self::Compacted => "compacted",
            Self::IdempotencyExpired => "idempotency_expired",
            Self::Unauthenticated => "unauthenticated",
            Self::Forbidden => "forbidden",
            Self::SnapshotLost => "snapshot_lost",
        }
    }
}

impl fmt::Display for ErrorKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code())
    }
}

impl Applied {
    /// `yes`, `no` or `unknown`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Yes => "yes",
            Self::No => "no",
            Self::Unknown => "unknown",
        }
    }
}

impl fmt::Display for Applied {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
