//! `del`: removes a key, or the keys of a prefix or a range.

use std::process::ExitCode;

use anyhow::{Error, Result, anyhow, bail};
use bytes::Bytes;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use norikv_client::{Client, Consistency, DeleteOptions, DeleteRangeOptions, Deleted, KeyRange};
use serde_json::json;

use super::kv::{no_such_key, written};
use super::signals::StopSignals;
use crate::cli::{Del, Script};
use crate::exit::Status;
use crate::output::{self, Output};
use crate::pattern;

pub(super) async fn run(
    client: &Client,
    args: Del,
    script: Script,
    output: Output,
) -> Result<ExitCode> {
    match &args.key {
        Some(key) => delete_key(client, key.as_encoded_bytes(), script, output).await,
        None => delete_range(client, args, output).await,
    }
}

async fn delete_key(
    client: &Client,
    key: &[u8],
    script: Script,
    output: Output,
) -> Result<ExitCode> {
    let removed = client.remove(key, DeleteOptions::default()).await?;
    let success = written(removed.version, output)?;
    if !removed.existed {
        let hint = match key.last() {
            Some(b'*' | b'/' | b':') => {
                "; `del --prefix PREFIX` removes the keys that begin with PREFIX"
            }
            _ => "",
        };
        output::note(format!("{}{hint}", no_such_key(key)));
        if script.detailed_exit_codes {
            return Ok(Status::NoSuchKey.into());
        }
    }
    Ok(success)
}

async fn delete_range(client: &Client, args: Del, output: Output) -> Result<ExitCode> {
    let Del { dry_run, yes, .. } = args;
    let has_prefix = args.prefix.is_some();
    let prefix = args.prefix.unwrap_or_default().into_encoded_bytes();
    let range = KeyRange::prefix(prefix).with_bounds(args.range.into());
    if let Some(doubt) = doubt(&range, has_prefix).filter(|_| !yes && !dry_run) {
        bail!("{doubt}; add --yes to confirm, or --dry-run to count them");
    }
    // The client cannot tell that both options were left out, and are not unset variables.
    let has_only_end = !has_prefix && range.bounds.from.is_none();
    let options = DeleteRangeOptions::default()
        .with_all(yes || has_only_end)
        .with_dry_run(dry_run);
    let mut deletion = client.range_deletion(&range, options);
    let bar = ProgressBar::new_spinner()
        .with_style(ProgressStyle::with_template("{spinner} {pos} keys")?)
        .with_finish(ProgressFinish::AndClear);
    let mut signals = StopSignals::install()?;
    while tokio::select! {
        is_unfinished = deletion.advance() => is_unfinished?,
        () = signals.received() => return Err(interrupted(deletion.deleted(), dry_run)),
    } {
        bar.set_position(deletion.deleted().keys);
    }
    drop(bar);
    let Deleted { keys, exact, .. } = deletion.deleted();
    let counted = output::counted(keys, "key");
    match output {
        Output::Json => output::json(&json!({"keys": keys, "exact": exact, "dry_run": dry_run}))?,
        Output::Table if dry_run => output::line(format!("would remove {counted}"))?,
        Output::Table if exact => output::line(format!("removed {counted}"))?,
        Output::Table => output::line(format!("removed at least {counted}"))?,
    }
    if keys == 0 {
        pattern::note_wildcards(&range.prefix);
    }
    if !dry_run {
        tokio::select! {
            () = note_remaining(client, &range) => {}
            () = signals.received() => {}
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Why `range` may hold more than its user meant, as after an unset variable in a script.
fn doubt(range: &KeyRange, has_prefix: bool) -> Option<&'static str> {
    let KeyRange { prefix, bounds, .. } = range;
    let (from, to) = (bounds.from.as_ref(), bounds.to.as_ref());
    // The node rejects an empty `to` in its own words.
    if to.is_some_and(|to| to.is_empty()) {
        return None;
    }
    if range.is_everything() {
        return Some("this would remove every key in the cluster");
    }
    if has_prefix && prefix.is_empty() {
        return Some("--prefix is empty, so this would remove every key within the bounds");
    }
    let has_empty_start = from.is_some_and(|from| from.is_empty());
    if !has_prefix {
        let doubt = "--from is empty, so this would remove every key below --to";
        return has_empty_start.then_some(doubt);
    }
    if has_empty_start {
        return Some(
            "--from is empty, so this would remove every key from the start of the prefix",
        );
    }
    let is_outside = |bound: &Bytes| !bound.starts_with(prefix);
    let takes_all =
        from.is_none_or(|from| from <= prefix) && to.is_none_or(|to| to > prefix && is_outside(to));
    (takes_all && from.into_iter().chain(to).any(is_outside)).then_some(
        "--from and --to are full keys, and one is outside the prefix, \
         so this would remove every key with the prefix",
    )
}

/// A deletion spares the keys that are written after its start.
async fn note_remaining(client: &Client, range: &KeyRange) {
    // The deletion has succeeded, so a failed count must not fail the command.
    if let Ok(left @ 1..) = client.count(range, Consistency::PerGroup).await {
        let left = output::counted(left, "key");
        output::note(format!(
            "the range still has {left}, written since the deletion began"
        ));
    }
}

fn interrupted(deleted: Deleted, dry_run: bool) -> Error {
    if dry_run {
        return anyhow!("interrupted; nothing was removed");
    }
    let counted = output::counted(deleted.keys, "key");
    anyhow!(
        "interrupted after removing at least {counted}; run the command again to remove the rest"
    )
}
