//! The keys of a prefix at one moment, gathered like a full backup. Only clusters below version 7
//! need this: later ones serve a scan from one snapshot.
//!
//! The runs are temporary files without a name, so nothing stays behind however the process ends.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use norikv_client::Client;
use norikv_placement::{Placement, shard_of};
use norikv_types::{GroupId, WallMs};

use super::cut::cut;
use super::gather::full_scan_with_retries;
use super::merge::{Stack, take_next};
use super::positions::read_position;
use super::seen::placement;
use super::spool::{Spool, SpoolWriter};
use crate::output::Progress;
use crate::records::{Change, Record};

/// A gathered snapshot.
#[derive(Debug)]
pub(crate) struct Snapshot {
    /// The oldest run. It has most of the keys, so it is merged only while it is read.
    first: Spool,
    later: Spool,
    /// The time of each group at the moment.
    times: BTreeMap<GroupId, WallMs>,
    placement: Placement,
}

impl Snapshot {
    /// Reads the keys with `prefix`.
    ///
    /// # Errors
    /// When the cluster gives no cut, the token has prefixes, or the temporary
    /// directory is full.
    pub(crate) async fn gather(
        client: &Client,
        prefix: &[u8],
        progress: &impl Progress,
    ) -> Result<Self> {
        // This names the command if the token is rejected.
        read_position(client).await.context("taking a snapshot")?;
        let sink = SpoolWriter::new();
        let mut changes = full_scan_with_retries(client, &sink, prefix, progress).await?;
        let (runs, end) = cut(client, &mut changes).await?;
        Self::of(runs, end.times)
    }

    fn of(runs: Vec<Spool>, times: BTreeMap<GroupId, WallMs>) -> Result<Self> {
        let (mut runs, mut later) = (runs.into_iter(), Stack::default());
        let first = runs.next().map_or_else(Spool::empty, Ok)?;
        runs.try_for_each(|run| later.push(run))?;
        Ok(Self {
            first,
            later: later.merge()?,
            placement: placement(times.len())?,
            times,
        })
    }

    /// The records, in key order.
    pub(crate) fn records(&mut self) -> Result<impl Iterator<Item = Result<Record>>> {
        let (mut first, mut later) = (self.first.read()?, self.later.read()?);
        let (times, placement) = (&self.times, &self.placement);
        // A value expires without an event. Only the time of its own group decides.
        let alive = move |change: Change| {
            let time = times.get(&placement.group_of(shard_of(&change.key)));
            let end_and_time = change.expires_at_ms.zip(time);
            let is_alive = end_and_time.is_none_or(|(end, time)| end > time.0);
            Some(Record {
                value: change.value.filter(|_| is_alive)?,
                key: change.key,
                expires_at_ms: change.expires_at_ms,
            })
        };
        let changes = std::iter::from_fn(move || take_next(&mut first, &mut later).transpose());
        Ok(changes.filter_map(move |change| change.map(alive).transpose()))
    }
}

#[cfg(test)]
mod tests;
