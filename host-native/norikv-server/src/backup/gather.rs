//! Reads the contents of a backup from the cluster.

use anyhow::{Result, anyhow, bail, ensure};
use norikv_api::cursor;
use norikv_client::{Client, Consistency, Error};
use norikv_types::ErrorKind;
use tokio::sync::oneshot;

use super::changes::{Changes, Positions};
use super::manifest::{Manifest, Object};
use super::names::ObjectNames;
use super::run::RunWriter;
use super::seen::Seen;
use super::{Progress, Store};
use crate::pacing::Pages;
use crate::records::Change;

/// Collects all changes since the backup `base`. Returns `None` if the cluster no longer has them.
pub(super) async fn changes_since(
    client: &Client,
    store: &Store,
    base: &Manifest,
) -> Result<Option<Changes>> {
    let seen = Seen::empty(positions(&base.cursor)?.len())?;
    let mut changes = Changes::since(client, store, &ObjectNames::draw()?, &base.cursor, seen);
    Ok(catch_up(client, &mut changes, base)
        .await?
        .then_some(changes))
}

/// Brings the changes since `base` up to the present. Returns whether the cluster still had them.
pub(super) async fn catch_up(
    client: &Client,
    changes: &mut Changes,
    base: &Manifest,
) -> Result<bool> {
    let target = read_position(client).await?;
    let base_at = positions(&base.cursor)?;
    if base_at.iter().zip(&target).any(|(base, now)| base > now) {
        // A group's log has shrunk, because the group was recovered after losing its majority.
        return Ok(false);
    }
    match changes.catch_up(&target).await {
        Err(error) if is_compacted(&error) => Ok(false),
        done => done.map(|()| true),
    }
}

/// Reads every key. Starts over if the changes that the watch needs are no longer available, for
/// example because a node restarted.
pub(super) async fn full_scan_with_retries(
    client: &Client,
    store: &Store,
    names: &ObjectNames,
    progress: &impl Progress,
) -> Result<Changes> {
    for _ in 1..ATTEMPTS {
        match full_scan(client, store, names, progress).await {
            Err(error) if is_compacted(&error) => progress.restarted(),
            done => return done,
        }
    }
    let last = full_scan(client, store, names, progress).await;
    match last {
        Err(error) if is_compacted(&error) => Err(error.context(
            "the nodes cannot retain all changes made during the backup; run the command again under a lower write load",
        )),
        done => done,
    }
}

/// Reads every key with a scan, and collects the changes made during the scan.
async fn full_scan(
    client: &Client,
    store: &Store,
    names: &ObjectNames,
    progress: &impl Progress,
) -> Result<Changes> {
    let begin = read_position(client).await?;
    let seen = Seen::empty(begin.len())?;
    let (scanned, mut until) = oneshot::channel::<Positions>();
    let mut changes = Changes::since(client, store, names, &cursor::format(&begin), seen.clone());
    let follow = async {
        let mut target: Option<Positions> = None;
        loop {
            if let Some(target) = &target
                && changes.has_reached(target)?
            {
                return Ok::<_, anyhow::Error>(changes);
            }
            tokio::select! {
                read_positions = &mut until, if target.is_none() => target = Some(read_positions?),
                received = changes.next() => {
                    received?;
                    changes.spill_if_full().await?;
                }
            }
        }
    };
    let scan = async {
        let (run, read_at, seen) = scan(client, store, names, begin, seen, progress).await?;
        let _follower_failed = scanned.send(read_at);
        Ok::<_, anyhow::Error>((run, seen))
    };
    let ((run, seen), mut changes) = tokio::try_join!(scan, follow)?;
    changes.prepend_run(run, seen);
    Ok(changes)
}

/// Writes a run of all keys; returns it with the highest position at which each group was read.
async fn scan(
    client: &Client,
    store: &Store,
    names: &ObjectNames,
    mut read_at: Positions,
    mut seen: Seen,
    progress: &impl Progress,
) -> Result<(Vec<Object>, Positions, Seen)> {
    let mut run = RunWriter::new(store, names);
    // A follower read takes load off the leader and is still up to date.
    let mut pages = Pages::new(client, b"", Consistency::Follower);
    loop {
        let page = pages.next().await?;
        for (own, (_, index)) in read_at.iter_mut().zip(&page.cursor) {
            own.1 = own.1.max(*index);
        }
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
            run.write(&change).await?;
        }
        if !page.more {
            return Ok((run.finish().await?, read_at, seen));
        }
    }
}

/// The current position of each group.
pub(super) async fn read_position(client: &Client) -> Result<Positions> {
    let page = match client.scan(b"", None, 1, Consistency::Linearizable).await {
        Err(Error::Refused(body)) if body.code == ErrorKind::Forbidden => {
            bail!(
                "this token may not read every key; use an admin token, or a read token without prefixes"
            )
        }
        page => page?,
    };
    ensure!(!page.cursor.is_empty(), "the cluster has no groups");
    Ok(page.cursor)
}

pub(super) fn positions(cursor: &str) -> Result<Positions> {
    cursor::parse(cursor).map_err(|why| anyhow!(why))
}

/// Whether the cluster no longer has the changes that a watch needs.
fn is_compacted(error: &anyhow::Error) -> bool {
    let refused = error.downcast_ref::<Error>();
    matches!(refused, Some(Error::Refused(body)) if body.code == ErrorKind::Compacted)
}

/// Maximum number of attempts at a full backup.
const ATTEMPTS: u32 = 3;
