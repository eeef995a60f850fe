//! Puts, deletes and gets. These calls can use the gRPC stream of a link (a connection to one
//! node).
//!
//! **Invariant: a call has the same meaning on a stream and over HTTP.** The stream's schema cannot
//! distinguish an empty field from an absent one. A call with an empty idempotency key or an expiry
//! of 0 therefore uses HTTP.

use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use hyper::Method;
use norikv_api::{WrittenBody, etag};
use norikv_placement::shard_of;
use norikv_protocol::{Consistency, Expect};
use norikv_types::Version;

use super::attempts::Rpc;
use super::idempotency::IdempotencyKey;
use super::key_url::key_url;
use super::query::expiry_parameter;
use super::{Call, Expiry};
use crate::exchange::Answer;
use crate::link::wire;
use crate::routes::Target;

/// A put, or a delete.
#[derive(Debug)]
pub(super) struct Put<'a> {
    pub(super) key: &'a [u8],
    /// `None` removes the key.
    pub(super) value: Option<Bytes>,
    pub(super) expect: Expect,
    pub(super) expiry: Expiry,
    pub(super) idempotency_key: IdempotencyKey,
}

/// A read of a value and its version.
#[derive(Debug)]
pub(super) struct Get<'a> {
    pub(super) key: &'a [u8],
    pub(super) consistency: Consistency,
}

impl Rpc for Put<'_> {
    type Output = Version;

    fn target(&self) -> Target {
        Target::Leader(shard_of(self.key))
    }

    fn is_write(&self) -> bool {
        true
    }

    fn body_bytes(&self) -> usize {
        self.value.as_ref().map_or(0, Bytes::len)
    }

    fn http(&self) -> Call {
        let condition = match self.expect {
            Expect::Any => None,
            Expect::Absent => Some(("if-none-match", "*".to_owned())),
            Expect::Version(version) => Some(("if-match", etag::format(version))),
        };
        Call {
            method: (self.value.as_ref()).map_or(Method::DELETE, |_| Method::PUT),
            path_and_query: key_url("/kv/", self.key) + &expiry_parameter(self.expiry),
            idempotency_key: Some(self.idempotency_key.clone()),
            headers: condition.into_iter().collect(),
            body: self.value.clone().unwrap_or_default(),
            target: self.target(),
        }
    }

    fn of_http(_endpoint: &str, answer: Answer) -> Result<Version, String> {
        serde_json::from_slice::<WrittenBody>(&answer.body)
            .map(|written| written.version.into())
            .map_err(|why| why.to_string())
    }

    fn streamed(&self, maybe_applied: bool, timeout: Duration) -> Option<wire::Request> {
        let idempotency_key = &self.idempotency_key.text;
        // HTTP trims header values and rejects some bytes in them. Idempotency keys that could be
        // affected use HTTP, so they are always treated the same way.
        let is_plain = !idempotency_key.is_empty()
            && idempotency_key.bytes().all(|byte| byte.is_ascii_graphic());
        let bytes =
            self.key.len() + idempotency_key.len() + self.value.as_ref().map_or(0, Bytes::len);
        if !is_plain || bytes > STREAMED_BYTES_MAX {
            return None;
        }
        let (key, idempotency_key) = (Bytes::copy_from_slice(self.key), idempotency_key.clone());
        let age_ms = self.idempotency_key.age_ms(maybe_applied, timeout);
        let idempotency_key_age_ms = age_ms.map(u64::try_from).transpose().ok()?;
        let if_absent = self.expect == Expect::Absent;
        let if_match = match self.expect {
            Expect::Version(version) => Some(version.into()),
            Expect::Any | Expect::Absent => None,
        };
        let Some(value) = self.value.clone() else {
            return (!if_absent).then_some(wire::Request::Delete(wire::DeleteRequest {
                key,
                idempotency_key,
                if_match,
                idempotency_key_age_ms,
            }));
        };
        let ms = |time: Duration| u64::try_from(time.as_millis()).ok().filter(|ms| *ms > 0);
        let (ttl_ms, expires_at_ms) = match self.expiry {
            Expiry::Never => (0, 0),
            Expiry::After(ttl) => (ms(ttl)?, 0),
            Expiry::At(at) => (0, ms(at.duration_since(UNIX_EPOCH).ok()?)?),
        };
        Some(wire::Request::Put(wire::PutRequest {
            key,
            value,
            ttl_ms,
            idempotency_key,
            if_match,
            if_absent,
            expires_at_ms,
            idempotency_key_age_ms,
        }))
    }

    fn of_stream(answer: wire::Answer) -> Option<Version> {
        match answer {
            wire::Answer::Put(put) => put.version.map(Into::into),
            wire::Answer::Delete(delete) => delete.version.map(Into::into),
            _ => None,
        }
    }
}

impl Get<'_> {
    /// Release 0.1.3 rejects `per_group`, which for one key is the same as `linearizable`.
    const fn consistency_word(&self) -> &'static str {
        match self.consistency {
            Consistency::PerGroup => Consistency::Linearizable.word(),
            other => other.word(),
        }
    }
}

impl Rpc for Get<'_> {
    type Output = Option<(Bytes, Version)>;

    fn target(&self) -> Target {
        match self.consistency {
            Consistency::Linearizable | Consistency::PerGroup | Consistency::Lease => {
                Target::Leader(shard_of(self.key))
            }
            Consistency::Follower | Consistency::StaleOk => Target::Nearest,
        }
    }

    fn is_write(&self) -> bool {
        false
    }

    fn http(&self) -> Call {
        let (url, consistency) = (key_url("/kv/", self.key), self.consistency_word());
        Call {
            target: self.target(),
            ..Call::get(format!("{url}&consistency={consistency}"))
        }
    }

    fn of_http(_endpoint: &str, answer: Answer) -> Result<Self::Output, String> {
        let version = version_of(&answer)?;
        Ok(Some((answer.body, version)))
    }

    fn streamed(&self, _maybe_applied: bool, _timeout: Duration) -> Option<wire::Request> {
        (self.key.len() <= STREAMED_BYTES_MAX).then(|| {
            wire::Request::Get(wire::GetRequest {
                key: Bytes::copy_from_slice(self.key),
                consistency: self.consistency_word().to_owned(),
            })
        })
    }

    fn of_stream(answer: wire::Answer) -> Option<Self::Output> {
        match answer {
            wire::Answer::Get(got) if got.found => Some(Some((got.value, got.version?.into()))),
            wire::Answer::Get(_) => Some(None),
            _ => None,
        }
    }
}

/// The version of the value in `answer`.
pub(super) fn version_of(answer: &Answer) -> Result<Version, String> {
    let tag = answer.headers.get("etag").and_then(|tag| tag.to_str().ok());
    let version = tag.and_then(|tag| etag::parse(tag).ok());
    version.ok_or_else(|| "a value without a version".to_owned())
}

/// Maximum size of a request on a stream, in bytes. A larger request would delay the requests
/// queued after it.
const STREAMED_BYTES_MAX: usize = 64 << 10;
