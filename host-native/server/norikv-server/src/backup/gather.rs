//! Reads the contents of a backup from the cluster.

use anyhow::Result;
use norikv_api::cursor;
use norikv_client::{Client, Error};
use norikv_types::ErrorKind;
use tokio::sync::oneshot;

use super::Store;
use super::branches::{Lineage, RolledBack};
use super::changes::Changes;
use super::manifest::Manifest;
use super::names::ObjectNames;
use super::positions::{Positions, positions, raise, read_position};
use super::run::RunWriter;
use super::seen::Seen;
use super::sink::Sink;
use crate::output::Progress;
use crate::pacing::Pages;
use crate::records::Change;

/// Collects all changes since the backup `base`. Returns `None` if the cluster no longer has them.
pub(super) async fn changes_since(
    client: &Client,
    store: &Store,
    base: &Manifest,
) -> Result<Option<Changes>> {
    let seen = Seen::empty(positions(&base.cursor)?.len())?;
    let sink = RunWriter::new(store, &ObjectNames::draw()?);
    let start = (base.cursor.as_str(), base.branches.clone());
    let mut changes = Changes::since(client, sink, b"", start, seen);
    Ok(catch_up(client, &mut changes).await?.then_some(changes))
}

/// Brings `changes` up to the present. Returns whether the cluster still had them.
pub(super) async fn catch_up(client: &Client, changes: &mut Changes) -> Result<bool> {
    let target = read_position(client).await?;
    let caught_up = async {
        // After a rollback the watch may be past the target, and would then check nothing.
        changes.check_history().await?;
        changes.catch_up(&target).await
    };
    match caught_up.await {
        Err(error) if cannot_resume(&error) => Ok(false),
        done => done.map(|()| true),
    }
}

/// Reads every key with `prefix`. Starts over if the changes that the watch needs are no longer
/// available, for example because a node restarted.
pub(super) async fn full_scan_with_retries<S: Sink>(
    client: &Client,
    sink: &S,
    prefix: &[u8],
    progress: &impl Progress,
) -> Result<Changes<S>> {
    for _ in 1..ATTEMPTS {
        match full_scan(client, sink, prefix, progress).await {
            Err(error) if cannot_resume(&error) => progress.restarted(),
            done => return done,
        }
    }
    let last = full_scan(client, sink, prefix, progress).await;
    match last {
        Err(error) if is_compacted(&error) => Err(error.context(
            "the nodes cannot retain all changes made during the scan; run the command again under a lower write load",
        )),
        done => done,
    }
}

/// Reads every key with a scan, and collects the changes made during the scan.
async fn full_scan<S: Sink>(
    client: &Client,
    sink: &S,
    prefix: &[u8],
    progress: &impl Progress,
) -> Result<Changes<S>> {
    let position = read_position(client).await?;
    let (begin, branches) = match Lineage::of_cluster(client).await? {
        Some(current) => (current.ends(), current.ids()),
        None => (position, Vec::new()),
    };
    let (seen, cursor) = (Seen::empty(begin.len())?, cursor::format(&begin));
    let mut changes = Changes::since(
        client,
        sink.for_same_backup(),
        prefix,
        (&cursor, branches),
        seen.clone(),
    );
    // Both go on while the other one waits for the sink.
    let (scanned, until) = oneshot::channel::<Positions>();
    let follow = async {
        let read_at = changes.during(async { Ok(until.await?) }).await?;
        changes.catch_up(&read_at).await
    };
    let scan = async {
        // The watch makes the pages consistent, so the scan pins no disk space.
        let pages = Pages::new(client, prefix);
        let (run, read_at, seen) =
            scan(pages, sink.for_same_backup(), begin, seen, progress).await?;
        let _follower_failed = scanned.send(read_at);
        Ok::<_, anyhow::Error>((run, seen))
    };
    let ((run, seen), ()) = tokio::try_join!(scan, follow)?;
    changes.collector.add_scan(run, seen);
    Ok(changes)
}

/// Writes a run of all keys; returns it with the highest position at which each group was read.
async fn scan<S: Sink>(
    mut pages: Pages,
    mut sink: S,
    mut read_at: Positions,
    mut seen: Seen,
    progress: &impl Progress,
) -> Result<(Option<S::Run>, Positions, Seen)> {
    loop {
        let page = pages.next().await?;
        raise(&mut read_at, &page.cursor);
        progress.keys(page.items.len() as u64);
        for item in page.items {
            seen.version(item.version);
            if let Some(end) = item.expires_at {
                seen.end(&item.key, item.version, end);
            }
            let change = Change {
                key: item.key,
                value: Some(item.value),
                expires_at_ms: item.expires_at.map(|end| end.0),
            };
            sink.write(&change).await?;
        }
        if !page.more {
            return Ok((sink.end_run().await?, read_at, seen));
        }
    }
}

/// Whether a watch has lost its position, so that only a new scan can replace it.
fn cannot_resume(error: &anyhow::Error) -> bool {
    is_compacted(error) || error.is::<RolledBack>()
}

/// Whether the cluster no longer has the changes that a watch needs.
fn is_compacted(error: &anyhow::Error) -> bool {
    let rejected = error.downcast_ref::<Error>();
    matches!(rejected, Some(Error::Refused(body)) if body.code == ErrorKind::Compacted)
}

/// Maximum number of attempts at a full backup.
const ATTEMPTS: u32 = 3;
