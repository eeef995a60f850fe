//! Replies and their encoding.

use std::io::Write as _;

use bytes::Bytes;
use norikv_protocol::Failure;
use norikv_types::{Applied, ErrorKind};

/// The version of the protocol that a client speaks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Protocol {
    #[default]
    Resp2,
    Resp3,
}

/// The response to one command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Reply {
    /// A word, such as `OK`.
    Simple(&'static str),
    /// A status that a script has returned.
    Status(String),
    /// The kind is for the metrics. Clients read it from the first word of the text.
    Error(ErrorKind, String),
    Integer(i64),
    Bulk(Bytes),
    Null,
    /// The response to `EXEC` when a watched key has changed. RESP2 has a separate null for arrays.
    NullArray,
    Array(Vec<Self>),
    /// A map. RESP2 encodes it as an array of alternating keys and values.
    Map(Vec<(&'static str, Self)>),
}

impl Reply {
    pub(crate) const OK: Self = Self::Simple("OK");

    /// An error of the general kind `ERR`.
    pub(crate) fn error(reason: impl core::fmt::Display) -> Self {
        Self::Error(ErrorKind::Invalid, format!("ERR {reason}"))
    }

    /// The error of a command that had changed some keys when it met `failure`.
    pub(crate) fn partly_done(failure: Failure) -> Self {
        if failure.applied != Applied::No {
            return failure.into();
        }
        let is_full = failure.kind == ErrorKind::NoSpace;
        let (word, reason) = (if is_full { "OOM" } else { "ERR" }, failure.message);
        Self::Error(
            failure.kind,
            format!("{word} this was done for only some keys: {reason}; repeat it for the others"),
        )
    }

    pub(crate) fn text(text: impl Into<String>) -> Self {
        Self::Bulk(Bytes::from(text.into()))
    }

    /// An integer reply for a length or count.
    pub(crate) fn count(count: impl TryInto<i64>) -> Self {
        Self::Integer(count.try_into().unwrap_or(i64::MAX))
    }

    pub(crate) const fn error_kind(&self) -> Option<ErrorKind> {
        match self {
            Self::Error(kind, _) => Some(*kind),
            _ => None,
        }
    }

    /// Whether the command may have taken effect, or may still do so.
    pub(crate) fn is_unknown_outcome(&self) -> bool {
        matches!(self, Self::Error(_, text) if text.starts_with(UNKNOWN_OUTCOME))
    }

    /// The approximate size in bytes.
    pub(crate) fn size(&self) -> usize {
        match self {
            Self::Bulk(bytes) => bytes.len() + 16,
            Self::Array(replies) => 16 + replies.iter().map(Self::size).sum::<usize>(),
            Self::Status(text) | Self::Error(_, text) => text.len() + 16,
            _ => 64,
        }
    }

    /// Appends the reply to `out`, encoded for `protocol`.
    pub(crate) fn encode(&self, protocol: Protocol, out: &mut Vec<u8>) {
        let resp3 = protocol == Protocol::Resp3;
        match self {
            Self::Simple(word) => line(out, '+', word),
            // A line break would end the error early.
            Self::Error(_, reason) => line(out, '-', reason.replace(['\r', '\n'], " ")),
            Self::Status(text) => line(out, '+', text.replace(['\r', '\n'], " ")),
            Self::Integer(number) => line(out, ':', number),
            Self::Bulk(bytes) => {
                line(out, '$', bytes.len());
                out.extend_from_slice(bytes);
                out.extend_from_slice(b"\r\n");
            }
            Self::Null | Self::NullArray if resp3 => line(out, '_', ""),
            Self::Null => line(out, '$', -1),
            Self::NullArray => line(out, '*', -1),
            Self::Array(replies) => {
                line(out, '*', replies.len());
                for reply in replies {
                    reply.encode(protocol, out);
                }
            }
            Self::Map(pairs) => {
                if resp3 {
                    line(out, '%', pairs.len());
                } else {
                    line(out, '*', pairs.len() * 2);
                }
                for (key, value) in pairs {
                    Self::text(*key).encode(protocol, out);
                    value.encode(protocol, out);
                }
            }
        }
    }
}

fn line(out: &mut Vec<u8>, kind: char, rest: impl core::fmt::Display) {
    // Writing to memory does not fail.
    let _ = write!(out, "{kind}{rest}\r\n");
}

/// Converts a failure into an error reply that has a standard Redis error prefix and the node's
/// message.
impl From<Failure> for Reply {
    fn from(failure: Failure) -> Self {
        let Failure {
            kind,
            applied,
            message,
            ..
        } = failure;
        if applied != Applied::No {
            return Self::Error(
                kind,
                format!("{UNKNOWN_OUTCOME}: {message}; read the key before you repeat it"),
            );
        }
        let word = match kind {
            ErrorKind::NotANumber => return Self::Error(kind, format!("ERR {NOT_AN_INTEGER}")),
            ErrorKind::Overflow => return Self::Error(kind, format!("ERR {OVERFLOW}")),
            // Redis answers so at `maxmemory`, where reads and deletes pass too.
            ErrorKind::NoSpace => {
                return Self::Error(
                    kind,
                    format!("OOM {message}; delete keys, or enlarge the disk"),
                );
            }
            ErrorKind::Unauthenticated => "NOAUTH Authentication required; send a token with AUTH:",
            ErrorKind::Forbidden => "NOPERM",
            ErrorKind::NotLeader
            | ErrorKind::NoLeader
            | ErrorKind::Overloaded
            | ErrorKind::SnapshotLost
            | ErrorKind::TimedOut => "TRYAGAIN",
            _ => "ERR",
        };
        Self::Error(kind, format!("{word} {message}"))
    }
}

const UNKNOWN_OUTCOME: &str = "ERR it is unknown whether this was done";
pub(crate) const NOT_AN_INTEGER: &str = "value is not an integer or out of range";
pub(crate) const OVERFLOW: &str = "increment or decrement would overflow";

#[cfg(test)]
mod tests;
