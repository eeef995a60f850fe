//! A get of many keys, for HTTP and gRPC.

use std::time::Duration;

use bytes::Bytes;
use norikv_protocol::{Consistency, Failure, StepAnswer, Txn};
use norikv_types::ErrorKind;
use tokio::time::Instant;

use crate::key_set::check_value_bytes;
use crate::{Guarded, KeySetRead};

/// A request for the values of 1 to 1,024 keys, which have at most 1 MiB together.
#[derive(Debug)]
pub struct GetMany {
    keys: Vec<Bytes>,
    consistency: Consistency,
    is_atomic: bool,
}

impl GetMany {
    /// A linearizable get reads all keys at one point in time. Any other reads each key by itself.
    #[must_use]
    pub const fn new(keys: Vec<Bytes>, consistency: Consistency) -> Self {
        Self {
            keys,
            consistency,
            is_atomic: false,
        }
    }

    /// Sets whether the caller insists on one point in time, which rules out the other levels.
    #[must_use]
    pub const fn with_atomic(mut self, is_atomic: bool) -> Self {
        self.is_atomic = is_atomic;
        self
    }

    /// Returns a value or an absence for each key, in their order.
    ///
    /// # Errors
    /// The first [`Failure`] of the node; `too_large` above the limits; `invalid` without keys, or
    /// for an atomic read that is not linearizable.
    pub async fn read(self, node: &Guarded, timeout: Duration) -> Result<Vec<StepAnswer>, Failure> {
        self.check()?;
        let read = KeySetRead::new(node, self.keys.clone(), timeout)
            .with_values(Txn::READ_BYTES_MAX)
            .with_deadline(Instant::now() + timeout);
        let items = match self.consistency {
            Consistency::Linearizable => read.atomically(node.service.group_count().await?).await?,
            consistency => read.key_by_key(consistency).await?,
        };
        let found = self.keys.iter().map(|key| items.get(key));
        // A key may be named many times.
        let lengths = found.clone().flatten().map(|item| item.value.len() as u64);
        check_value_bytes(lengths.sum(), Txn::READ_BYTES_MAX)?;
        let answers = found.map(|item| {
            item.map_or(StepAnswer::Absent, |item| StepAnswer::Value {
                value: item.value.clone(),
                version: item.version,
                expires_at: item.expires_at,
            })
        });
        Ok(answers.collect())
    }

    fn check(&self) -> Result<(), Failure> {
        let (count, max) = (self.keys.len(), Txn::STEPS_MAX);
        if count > max {
            let reason = format!("a get of {count} keys is over the limit of {max}");
            return Err(Failure::rejected(ErrorKind::TooLarge, reason));
        }
        let reason = if count == 0 {
            "the get has no keys"
        } else if self.is_atomic && self.consistency != Consistency::Linearizable {
            "an atomic get is linearizable; omit consistency"
        } else {
            return Ok(());
        };
        Err(Failure::rejected(ErrorKind::Invalid, reason))
    }
}
