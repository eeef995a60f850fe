//! The subset of the messages and fields in `norikv/v1/kv.proto` that the client's stream uses.
//!
//! They are declared here because depending on the generated types would pull the whole server into
//! every client program. The server's tests send each field to a real node.

use bytes::Bytes;
use norikv_api::{ErrorBody, VersionBody};
use prost::{Message, Oneof};
use serde::Deserialize;
use serde::de::value::{self, StrDeserializer};

#[derive(Clone, PartialEq, Message)]
pub(super) struct Operation {
    #[prost(uint64, tag = "1")]
    pub(super) id: u64,
    #[prost(oneof = "Request", tags = "3, 4, 5")]
    pub(super) request: Option<Request>,
}

#[derive(Clone, PartialEq, Oneof)]
pub(crate) enum Request {
    #[prost(message, tag = "3")]
    Put(PutRequest),
    #[prost(message, tag = "4")]
    Get(GetRequest),
    #[prost(message, tag = "5")]
    Delete(DeleteRequest),
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct PutRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    pub(crate) value: Bytes,
    #[prost(uint64, tag = "3")]
    pub(crate) ttl_ms: u64,
    #[prost(string, tag = "4")]
    pub(crate) idempotency_key: String,
    #[prost(message, optional, tag = "5")]
    pub(crate) if_match: Option<Version>,
    #[prost(bool, tag = "6")]
    pub(crate) if_absent: bool,
    #[prost(uint64, tag = "7")]
    pub(crate) expires_at_ms: u64,
    #[prost(uint64, optional, tag = "8")]
    pub(crate) idempotency_key_age_ms: Option<u64>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct GetRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) key: Bytes,
    #[prost(string, tag = "2")]
    pub(crate) consistency: String,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct DeleteRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) key: Bytes,
    #[prost(string, tag = "2")]
    pub(crate) idempotency_key: String,
    #[prost(message, optional, tag = "3")]
    pub(crate) if_match: Option<Version>,
    #[prost(uint64, optional, tag = "4")]
    pub(crate) idempotency_key_age_ms: Option<u64>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Outcome {
    #[prost(uint64, tag = "1")]
    pub(super) id: u64,
    #[prost(oneof = "Answer", tags = "2, 3, 4, 5")]
    pub(super) answer: Option<Answer>,
}

#[derive(Clone, PartialEq, Oneof)]
pub(crate) enum Answer {
    #[prost(message, tag = "2")]
    Error(Error),
    #[prost(message, tag = "3")]
    Put(PutResponse),
    #[prost(message, tag = "4")]
    Get(GetResponse),
    #[prost(message, tag = "5")]
    Delete(DeleteResponse),
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Error {
    #[prost(string, tag = "2")]
    code: String,
    #[prost(string, tag = "3")]
    message: String,
    #[prost(string, tag = "4")]
    applied: String,
    #[prost(string, tag = "5")]
    next: String,
    #[prost(message, optional, tag = "6")]
    actual: Option<Version>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct PutResponse {
    #[prost(message, optional, tag = "1")]
    pub(crate) version: Option<Version>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct GetResponse {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) value: Bytes,
    #[prost(message, optional, tag = "2")]
    pub(crate) version: Option<Version>,
    #[prost(bool, tag = "4")]
    pub(crate) found: bool,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct DeleteResponse {
    #[prost(message, optional, tag = "2")]
    pub(crate) version: Option<Version>,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Version {
    #[prost(uint64, tag = "1")]
    term: u64,
    #[prost(uint64, tag = "2")]
    index: u64,
}

impl Error {
    /// Converts the error into the body that HTTP would return, except that it has no leader hint.
    ///
    /// # Errors
    /// Fails if this release does not recognise the value of `code` or `applied`.
    pub(crate) fn into_body(self) -> Result<ErrorBody, value::Error> {
        Ok(ErrorBody {
            code: Deserialize::deserialize(StrDeserializer::new(&self.code))?,
            applied: Deserialize::deserialize(StrDeserializer::new(&self.applied))?,
            message: self.message,
            next: self.next,
            leader: None,
            actual: (self.actual).map(|Version { term, index }| VersionBody { term, index }),
            oldest: None,
        })
    }
}

impl From<Version> for norikv_types::Version {
    fn from(Version { term, index }: Version) -> Self {
        VersionBody { term, index }.into()
    }
}

impl From<norikv_types::Version> for Version {
    fn from(version: norikv_types::Version) -> Self {
        Self {
            term: version.term.0,
            index: version.index.0,
        }
    }
}
