//! Collects the changes of a cluster since a position, as they happen.
//!
//! **Invariant: for each group, exactly the changes between the starting position and
//! [`cursor`](Changes::cursor) have been collected.** To bound memory, collected changes are
//! written out as sorted runs. Later runs take precedence over earlier ones. An error of the store
//! loses changes, so the collector must be dropped after one.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow};
use bytes::Bytes;
use norikv_api::cursor;
use norikv_client::{Change as EventChange, Client, Error, Watch, WatchEvent};
use norikv_types::{GroupId, LogIndex};
use tokio::time::Instant;

use super::Store;
use super::manifest::Object;
use super::names::ObjectNames;
use super::run::RunWriter;
use super::seen::Seen;
use crate::records::Change;

/// The log position at which each group was read, sorted by group.
pub(super) type Positions = Vec<(GroupId, LogIndex)>;

/// Collects changes.
#[derive(Debug)]
pub(super) struct Changes {
    store: Store,
    names: ObjectNames,
    watch: Watch,
    cursor: String,
    /// The latest change of each key; `bytes` is their total size.
    latest: BTreeMap<Bytes, Change>,
    bytes: usize,
    runs: Vec<Vec<Object>>,
    seen: Seen,
}

impl Changes {
    /// Collects the changes after `cursor`.
    pub(super) fn since(
        client: &Client,
        store: &Store,
        names: &ObjectNames,
        cursor: &str,
        seen: Seen,
    ) -> Self {
        Self {
            store: store.clone(),
            names: names.clone(),
            watch: client.watch(b"", cursor),
            cursor: cursor.to_owned(),
            latest: BTreeMap::new(),
            bytes: 0,
            runs: Vec::new(),
            seen,
        }
    }

    /// Continues through another `client`, from the same position.
    pub(super) fn watch_with(&mut self, client: &Client) {
        self.watch = client.watch(b"", &self.cursor);
    }

    /// Waits for the next changes and adds them. Cancel safe: dropping the future loses no changes.
    ///
    /// # Errors
    /// Those of [`Watch::next`].
    pub(super) async fn next(&mut self) -> Result<(), Error> {
        let watched = self.watch.next().await?;
        watched.events.into_iter().for_each(|event| self.add(event));
        self.cursor = watched.cursor;
        Ok(())
    }

    fn add(&mut self, event: WatchEvent) {
        self.seen.version(event.version);
        let (value, expires_at) = match event.change {
            EventChange::Put { value, expires_at } => (Some(value), expires_at),
            EventChange::Delete => (None, None),
        };
        if let Some(end) = expires_at {
            self.seen.end(&event.key, event.version, end);
        }
        let size = |change: &Change| change.key.len() + change.value.as_ref().map_or(0, Bytes::len);
        let change = Change {
            key: event.key.clone(),
            value,
            expires_at_ms: expires_at.map(|end| end.0),
        };
        self.bytes += size(&change) + CHANGE_BYTES;
        if let Some(before) = self.latest.insert(event.key, change) {
            self.bytes -= size(&before) + CHANGE_BYTES;
        }
    }

    /// Whether all changes up to `target` have been collected.
    pub(super) fn has_reached(&self, target: &[(GroupId, LogIndex)]) -> Result<bool> {
        let at = cursor::parse(&self.cursor).map_err(|why| anyhow!(why))?;
        let reached = |(group, index): &(GroupId, LogIndex)| {
            let own = at.binary_search_by_key(group, |(group, _)| *group);
            own.is_ok_and(|nth| at[nth].1 >= *index)
        };
        Ok(target.iter().all(reached))
    }

    /// Collects all changes up to `target`.
    pub(super) async fn catch_up(&mut self, target: &[(GroupId, LogIndex)]) -> Result<()> {
        while !self.has_reached(target)? {
            self.next().await?;
            self.spill_if_full().await?;
        }
        Ok(())
    }

    /// Collects changes until the time `end`. The watch resumes by itself after an outage of the
    /// cluster.
    pub(super) async fn follow(&mut self, end: Instant) -> Result<()> {
        loop {
            tokio::select! {
                () = tokio::time::sleep_until(end) => return Ok(()),
                received = self.next() => match received {
                    Ok(()) | Err(Error::Unreachable { .. }) => {}
                    Err(why) => return Err(why.into()),
                },
            }
            self.spill_if_full().await?;
        }
    }

    /// Goes on collecting during `work`, since a busy cluster soon forgets its changes.
    pub(super) async fn during<T>(&mut self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let mut work = std::pin::pin!(work);
        loop {
            tokio::select! {
                done = &mut work => return done,
                received = self.next() => received?,
            }
            self.spill_if_full().await?;
        }
    }

    /// Writes the collected changes as a run if they take too much memory.
    pub(super) async fn spill_if_full(&mut self) -> Result<()> {
        if self.bytes >= BUFFERED_BYTES_MAX {
            self.write().await
        } else {
            Ok(())
        }
    }

    async fn write(&mut self) -> Result<()> {
        let mut run = RunWriter::new(&self.store, &self.names);
        self.bytes = 0;
        for change in core::mem::take(&mut self.latest).into_values() {
            run.write(&change).await?;
        }
        let run = run.finish().await?;
        self.runs.extend(Some(run).filter(|run| !run.is_empty()));
        Ok(())
    }

    /// Inserts `run` before all others, so that it has the lowest precedence. `seen` describes the
    /// versions and expiry times in the run.
    pub(super) fn prepend_run(&mut self, run: Vec<Object>, seen: Seen) {
        self.runs
            .splice(0..0, Some(run).filter(|run| !run.is_empty()));
        self.seen.add(seen);
    }

    /// Writes the remaining changes. Returns all runs, the cursor up to which they are complete,
    /// and the versions and expiry times seen. Later changes are collected for the next backup.
    pub(super) async fn cut(&mut self) -> Result<(Vec<Vec<Object>>, String, Seen)> {
        self.write().await?;
        self.names = ObjectNames::draw()?;
        let runs = core::mem::take(&mut self.runs);
        Ok((runs, self.cursor.clone(), self.seen.clone()))
    }
}

/// Size in bytes at which the changes in memory are written as a run.
const BUFFERED_BYTES_MAX: usize = 64 << 20;
/// Approximate memory overhead of a change, excluding its key and value.
const CHANGE_BYTES: usize = 160;
