//! Writes the records of a cluster, in byte order of their keys.

mod salvage;

use std::io::Write;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use bytes::Bytes;
use norikv_client::{Client, Consistency, Error, Item};
use norikv_types::ErrorKind;
use tokio::time::timeout;

use crate::destination::Destination;
use crate::output::Progress;
use crate::pacing::SnapshotPages;
use crate::records::{Format, Record};
pub(crate) use salvage::describe_lost;

/// What to export, and how.
pub(crate) struct Export<'a> {
    pub(crate) prefix: &'a [u8],
    /// Whether keys are written without the prefix.
    pub(crate) strips_prefix: bool,
    pub(crate) format: &'a Format,
    /// Whether a value may be written without an expiry time that the format cannot hold.
    pub(crate) may_omit_expiries: bool,
    pub(crate) consistency: Consistency,
    /// Whether to write nothing if the cluster is too old to serve a snapshot.
    pub(crate) requires_snapshot: bool,
}

/// The progress of an export. Its keys are the records that were written.
pub(crate) trait ExportProgress: Progress {
    /// The export starts again on a new snapshot.
    fn lost_snapshot(&self);
}

impl Export<'_> {
    /// Writes every record of one snapshot to `out`. If the snapshot is lost, a file starts again.
    /// Returns the number of values whose expiry the format cannot hold, or `None` if it lacks the
    /// snapshot that it requires.
    pub(crate) async fn run(
        &self,
        client: &Client,
        out: &mut Destination,
        progress: &impl ExportProgress,
    ) -> Result<Option<u64>> {
        let mut restarts = 0;
        loop {
            let error = match self.run_once(client, out, progress).await {
                Err(error) if is_snapshot_lost(&error) => error,
                result => return result,
            };
            if restarts == RESTARTS_MAX {
                return Err(error.context("the export lost its snapshot several times"));
            }
            if !out.restart().context("writing the export")? {
                return Err(error.context(
                    "the output is incomplete; only an export that names a file can start again by itself",
                ));
            }
            restarts += 1;
            progress.lost_snapshot();
        }
    }

    async fn run_once(
        &self,
        client: &Client,
        out: &mut impl Write,
        progress: &impl ExportProgress,
    ) -> Result<Option<u64>> {
        let count = |records| progress.keys(records);
        let mut pages = SnapshotPages::new(client, self.prefix, self.consistency);
        let mut items = pages.next().await?;
        if self.requires_snapshot && !pages.scan.is_snapshot() {
            return Ok(None);
        }
        let mut omitted_expiries = 0;
        loop {
            let is_last = !pages.scan.has_more();
            // The cluster reads the next page while this one is written.
            let next = tokio::spawn(async move { (pages.next().await, pages) });
            match self
                .write(items.into_iter().map(|item| Ok(record(item))), out, count)
                .await
            {
                Ok(omitted) => omitted_expiries += omitted,
                Err(error) => {
                    // The process may exit before a dropped scan has released its snapshot.
                    if let Ok(Ok((_, pages))) = timeout(PAGE_WAIT, next).await {
                        pages.scan.close().await;
                    }
                    return Err(error);
                }
            }
            if is_last {
                return Ok(Some(omitted_expiries));
            }
            let page;
            (page, pages) = next.await?;
            items = page?;
        }
    }

    /// Writes `records`, which have the prefix, and reports their number to `progress`. Returns the
    /// number of values whose expiry the format cannot hold.
    pub(crate) async fn write(
        &self,
        records: impl Iterator<Item = Result<Record>>,
        out: &mut impl Write,
        progress: impl Fn(u64),
    ) -> Result<u64> {
        let mut records = records.peekable();
        let (mut lines, mut omitted_expiries) = (Vec::new(), 0);
        while records.peek().is_some() {
            let mut count = 0;
            lines.clear();
            while lines.len() < WRITE_BYTES
                && let Some(record) = records.next()
            {
                let mut record = record?;
                if record.expires_at_ms.is_some() && !self.format.supports_expiry() {
                    ensure!(
                        self.may_omit_expiries,
                        "the export stopped at the key {}, whose expiry time tsv cannot hold; use \
                         --format ndjson to keep expiry times, or --format tsv to drop them",
                        crate::output::text(&record.key)
                    );
                    omitted_expiries += 1;
                }
                if self.strips_prefix {
                    record.key = without_prefix(self.prefix, &record.key)?;
                }
                let written = self.format.write(&record, &mut lines);
                written.map_err(|error| anyhow!(error))?;
                count += 1;
            }
            out.write_all(&lines)
                .and_then(|()| out.flush())
                .context("writing the export")?;
            progress(count);
            // On a slow disk the next records are always ready, and the caller would see no signal.
            tokio::task::yield_now().await;
        }
        Ok(omitted_expiries)
    }
}

fn record(item: Item) -> Record {
    Record {
        key: item.key,
        value: item.value,
        expires_at_ms: item.expires_at.map(|at| at.0),
    }
}

fn is_snapshot_lost(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(Error::Refused(body)) if body.code == ErrorKind::SnapshotLost)
}

/// The key without the prefix.
fn without_prefix(prefix: &[u8], key: &Bytes) -> Result<Bytes> {
    if key.len() <= prefix.len() {
        bail!(
            "the key {} would be empty without the prefix; export without --strip-prefix",
            crate::output::text(key)
        );
    }
    Ok(key.slice(prefix.len()..))
}

const RESTARTS_MAX: u32 = 3;
/// How long a failed export waits for the page in flight, to release its snapshot.
const PAGE_WAIT: Duration = Duration::from_millis(200);
/// The size at which lines are written. It exceeds that of most pages.
const WRITE_BYTES: usize = 4 << 20;
