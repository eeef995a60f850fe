//! Writes many keys with concurrent transactions, each for one group.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use anyhow::{Result, bail, ensure};
use norikv_client::{
    Check, Client, Compare, Consistency, Error, Expect, Expiry, PutOptions, Step, Transaction,
};
use norikv_placement::{Placement, shard_of};
use norikv_types::{ErrorKind, GroupId, Version};
use tokio::task::JoinSet;

use crate::config;
use crate::records::Record;

/// Writes records into the cluster without overwriting existing keys.
#[derive(Debug)]
pub(super) struct Writers {
    client: Client,
    placement: Placement,
    /// The versions of all writes must be above this.
    highest: Version,
    /// For each group, the records that are buffered for its next transaction.
    batches: BTreeMap<GroupId, Batch>,
    /// Bytes in `batches`.
    buffered_bytes: usize,
    in_flight: JoinSet<Result<Version>>,
}

#[derive(Debug, Default)]
struct Batch {
    records: Vec<Record>,
    bytes: usize,
}

impl Writers {
    pub(super) fn new(client: &Client, placement: Placement, highest: Version) -> Self {
        Self {
            client: client.clone(),
            placement,
            highest,
            batches: BTreeMap::new(),
            buffered_bytes: 0,
            in_flight: JoinSet::new(),
        }
    }

    /// Writes a record, either immediately or as part of a later batch.
    ///
    /// # Errors
    /// When an earlier write failed.
    pub(super) async fn write(&mut self, record: Record) -> Result<()> {
        // Each key is in the transaction twice: it is compared and written.
        let bytes = 2 * record.key.len() + record.value.len();
        // Transactions do not support an absolute expiry.
        if record.expires_at_ms.is_some() || bytes > BATCHED_RECORD_BYTES_MAX {
            self.wait_for_capacity().await?;
            let client = self.client.clone();
            self.in_flight.spawn(write_single(client, record));
            return Ok(());
        }
        let group = self.placement.group_of(shard_of(&record.key));
        let batch = self.batches.entry(group).or_default();
        batch.bytes += bytes;
        batch.records.push(record);
        self.buffered_bytes += bytes;
        if batch.records.len() >= KEYS_MAX || batch.bytes >= BYTES_MAX {
            let batch = core::mem::take(batch);
            self.send(batch).await?;
        }
        if self.buffered_bytes >= BUFFERED_BYTES_MAX {
            self.send_all().await
        } else {
            Ok(())
        }
    }

    /// Waits until everything is written.
    pub(super) async fn finish(mut self) -> Result<()> {
        self.send_all().await?;
        while !self.in_flight.is_empty() {
            self.wait().await?;
        }
        Ok(())
    }

    async fn send_all(&mut self) -> Result<()> {
        for batch in core::mem::take(&mut self.batches).into_values() {
            self.send(batch).await?;
        }
        Ok(())
    }

    async fn send(&mut self, batch: Batch) -> Result<()> {
        self.buffered_bytes -= batch.bytes;
        if batch.records.is_empty() {
            return Ok(());
        }
        self.wait_for_capacity().await?;
        let client = self.client.clone();
        self.in_flight.spawn(write_batch(client, batch.records));
        Ok(())
    }

    async fn wait_for_capacity(&mut self) -> Result<()> {
        while self.in_flight.len() >= IN_FLIGHT_MAX {
            self.wait().await?;
        }
        Ok(())
    }

    async fn wait(&mut self) -> Result<()> {
        if let Some(written) = self.in_flight.join_next().await {
            let version = written??;
            ensure!(
                version.term > self.highest.term && version.index > self.highest.index,
                "the version {version} is not above {}, the highest of the backup: this cluster was made for another backup",
                self.highest
            );
        }
        Ok(())
    }
}

/// Writes records of one group in one transaction.
async fn write_batch(client: Client, records: Vec<Record>) -> Result<Version> {
    let mut transaction = Transaction::default();
    for record in &records {
        transaction.compares.push(Compare {
            key: record.key.clone(),
            check: Check::Absent,
        });
        transaction.then.push(Step::Put {
            key: record.key.clone(),
            value: record.value.clone(),
            ttl_ms: None,
        });
    }
    let done = client.transact(&transaction).await?;
    let mut version = done.version;
    if !done.succeeded {
        for record in records {
            version = write_single(client.clone(), record).await?;
        }
    }
    Ok(version)
}

/// Writes a record unless it already exists. It may exist because the writes of an interrupted
/// restore can arrive late.
async fn write_single(client: Client, record: Record) -> Result<Version> {
    let Record { key, value, .. } = &record;
    let end = record.expires_at_ms.map(Duration::from_millis);
    let expiry = end.map_or(Expiry::Never, |end| {
        Expiry::At(SystemTime::UNIX_EPOCH + end)
    });
    let idempotency_key = format!("restore-{:016x}{:016x}", config::draw()?, config::draw()?);
    let put = client.put_with(
        key,
        value.clone(),
        PutOptions::from(Expect::Absent)
            .with_expiry(expiry)
            .with_idempotency_key(idempotency_key),
    );
    match put.await {
        Err(Error::Refused(body)) if body.code == ErrorKind::PreconditionFailed => {
            match client.get(key, Consistency::Linearizable).await? {
                Some((existing, version)) if existing == *value => Ok(version),
                _ => bail!(
                    "somebody else writes to this cluster; restore the backup before clients use it"
                ),
            }
        }
        written => Ok(written?),
    }
}

/// Records larger than this are written individually, because JSON escaping can make them six times
/// as large in a transaction.
const BATCHED_RECORD_BYTES_MAX: usize = 32 << 10;
/// Maximum number of keys in a transaction. A transaction allows 128 operations, and each key needs
/// a comparison and a write.
const KEYS_MAX: usize = 64;
/// Size at which a batch is sent. At this size, the transaction's JSON always fits into a request.
const BYTES_MAX: usize = 256 << 10;
/// Total size of the buffered records at which all batches are sent.
const BUFFERED_BYTES_MAX: usize = 64 << 20;
/// Maximum number of concurrent writes.
const IN_FLIGHT_MAX: usize = 64;
