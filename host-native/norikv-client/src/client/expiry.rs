//! Values that expire, either after a time to live or at a wall-clock time.

use std::time::{Duration, SystemTime};

use bytes::Bytes;
use norikv_api::ClusterBody;
use norikv_node::Expect;
use norikv_types::Version;

use super::keyed::Put;
use super::name::IdempotencyKey;
use super::{Call, Client, foreign};
use crate::Error;

/// When a value expires.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Expiry {
    /// The value does not expire.
    #[default]
    Never,
    /// The value expires this long after it is stored. The minimum is one millisecond.
    After(Duration),
    /// The value expires at this time, with millisecond precision. If the time has already passed,
    /// the value is stored but reads as absent.
    At(SystemTime),
}

impl Client {
    /// Stores `value` under `key` when `expect` holds, with an expiry and the caller's idempotency
    /// key.
    ///
    /// # Errors
    /// See [`put_named`](Self::put_named).
    pub async fn put_expiring(
        &self,
        key: &[u8],
        value: impl Into<Bytes>,
        expect: Expect,
        expiry: Expiry,
        idempotency_key: &str,
    ) -> Result<Version, Error> {
        let idempotency_key = IdempotencyKey::from_caller(idempotency_key);
        self.send_put(key, value.into(), expect, expiry, idempotency_key)
            .await
    }

    pub(super) async fn send_put(
        &self,
        key: &[u8],
        value: Bytes,
        expect: Expect,
        expiry: Expiry,
        name: IdempotencyKey,
    ) -> Result<Version, Error> {
        let put = Put {
            key,
            value: Some(value),
            expect,
            expiry,
            name,
        };
        self.write(put).await
    }

    /// Fetches the status of the first node that answers, including its view of the cluster.
    ///
    /// # Errors
    /// See [`Error`].
    pub async fn status(&self) -> Result<ClusterBody, Error> {
        let (endpoint, answer) = self.call(&Call::get("/meta/cluster")).await?;
        serde_json::from_slice(&answer.body).map_err(|why| foreign(&endpoint, why.to_string()))
    }
}
