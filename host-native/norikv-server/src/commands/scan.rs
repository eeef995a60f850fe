//! `scan`: lists or counts keys.

use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::process::ExitCode;

use anyhow::Result;
use bytes::Bytes;
use norikv_api::{ItemBody, KeyBody, WatchLine};
use norikv_client::{Client, KeyRange, Listing};
use serde_json::json;

use crate::cli::Scan;
use crate::key_syntax::KeySyntax;
use crate::output::{self, Output};
use crate::shell;

pub(super) async fn run(
    client: &Client,
    args: Scan,
    keys: KeySyntax,
    output: Output,
) -> Result<ExitCode> {
    if args.count {
        count(client, args, output).await?;
    } else {
        list(client, args, keys, output).await?;
    }
    Ok(ExitCode::SUCCESS)
}

async fn count(client: &Client, args: Scan, output: Output) -> Result<()> {
    let range = KeyRange::prefix(args.prefix.into_vec()).with_bounds(args.range.into());
    let keys = client.count(&range, args.consistency.into()).await?;
    match output {
        Output::Json => output::json(&json!({"keys": keys})),
        Output::Table => output::line(keys.to_string()),
    }
}

async fn list(client: &Client, args: Scan, keys: KeySyntax, output: Output) -> Result<()> {
    let prefix = args.prefix.as_bytes();
    let mut listing = Listing::default();
    listing.bounds = args.range.into();
    listing.reverse = args.reverse;
    listing.keys_only = args.keys_only;
    listing.delimiter = args.delimiter.map(|text| text.into_vec().into());
    let mut scan = client
        .scan_all(prefix, args.consistency.into())
        .with_listing(listing.clone());
    if let Some(after) = args.after {
        scan = scan.after(after.into_vec());
    }
    let mut left = args.limit;
    let mut last = None;
    let mut has_cut = false;
    let mut table = output::table(["KEY", "VALUE", "VERSION"]);
    while left > 0
        && let Some(items) = scan.next(left).await?
    {
        for item in &items {
            match output {
                Output::Json if listing.has_values() => output::json(&ItemBody::of(item))?,
                Output::Json => {
                    let is_folder = listing.folder(prefix, &item.key).is_some();
                    output::json(&KeyBody::of(item, is_folder))?;
                }
                Output::Table if listing.has_values() => {
                    has_cut |= output::is_cut(&item.value);
                    table.add_row([
                        keys.show(&item.key),
                        output::excerpt(&item.value),
                        item.version.to_string(),
                    ]);
                }
                Output::Table => output::line(keys.show(&item.key))?,
            }
        }
        left = left.saturating_sub(u32::try_from(items.len()).unwrap_or(u32::MAX));
        last = items.last().map(|item| item.key.clone()).or(last);
    }
    if output == Output::Table && listing.has_values() {
        output::line(table.to_string())?;
    }
    if args.cursor {
        let cursor = scan.cursor();
        match output {
            Output::Json => output::json(&WatchLine::Cursor { cursor })?,
            Output::Table => output::line(format!("cursor\t{cursor}"))?,
        }
    }
    if has_cut {
        output::note_cut_values();
    }
    if let Some(last) = last.filter(|_| scan.has_more()) {
        output::note(next_page(last, keys));
    }
    Ok(())
}

/// Says how to list the keys after `last`.
fn next_page(last: Bytes, keys: KeySyntax) -> String {
    let last = match keys {
        KeySyntax::Literal => last,
        KeySyntax::Escaped => keys.show(&last).into(),
    };
    match shell::word(&last) {
        Some(last) => format!(
            "there are more keys: add --after {last} to see the next ones, or --limit N to see more at once"
        ),
        // The last key cannot be written as an argument.
        None => "there are more keys: add --limit N to see more at once".to_owned(),
    }
}
