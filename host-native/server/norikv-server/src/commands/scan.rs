//! `scan`: lists or counts keys.

mod printer;

use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::process::ExitCode;

use anyhow::Result;
use bytes::Bytes;
use norikv_client::{Client, Consistency, Item, KeyRange, Listing};
use serde_json::json;

pub(super) use self::printer::Printer;
use crate::cli::Scan;
use crate::key_syntax::KeySyntax;
use crate::output::{self, Output};
use crate::{pattern, shell};

pub(super) async fn run(
    client: &Client,
    args: Scan,
    keys: KeySyntax,
    output: Output,
) -> Result<ExitCode> {
    if args.limit == Some(0) {
        output::note(
            "--limit 0 lists no keys: raise the limit, or omit it and use a pipe for all keys",
        );
    }
    if args.count {
        count(client, args, keys, output).await?;
    } else {
        list(client, args, keys, output).await?;
    }
    Ok(ExitCode::SUCCESS)
}

/// `--snapshot` below cluster version 7, where the client has to gather all keys of the prefix.
async fn gather(client: &Client, args: Scan, keys: KeySyntax, output: Output) -> Result<()> {
    let prefix = args.prefix.as_bytes();
    let listing = listing(&args);
    let mut items = client.snapshot(prefix).await?;
    if items.is_empty() {
        pattern::note_wildcards(prefix);
    }
    items.retain(|item| listing.bounds.contains(&item.key));
    if args.count {
        return print_count(items.len() as u64, output);
    }
    if args.reverse {
        items.reverse();
    }
    let limit = args.limit.map_or(usize::MAX, |limit| limit as usize);
    let (shown, rest) = items.split_at(items.len().min(limit));
    let mut printer = Printer::new(prefix, listing, keys, output);
    shown.iter().try_for_each(|item| printer.add(item))?;
    printer.finish(None)?;
    if !rest.is_empty() {
        output::note(MORE_IN_SNAPSHOT);
    }
    Ok(())
}

async fn count(client: &Client, args: Scan, keys: KeySyntax, output: Output) -> Result<()> {
    if args.snapshot {
        // A count does not say whether it had a snapshot, but a page does.
        let mut listing = listing(&args);
        listing.keys_only = true;
        let probe = client.scan_all(args.prefix.as_bytes(), Consistency::Linearizable);
        let mut probe = probe.with_listing(listing).with_limit(1);
        probe.next(1).await?;
        if !probe.is_snapshot() {
            return gather(client, args, keys, output).await;
        }
    }
    let range = KeyRange::prefix(args.prefix.into_vec()).with_bounds(args.range.into());
    let keys = client.count(&range, args.consistency.into()).await?;
    if keys == 0 {
        pattern::note_wildcards(&range.prefix);
    }
    print_count(keys, output)
}

fn print_count(keys: u64, output: Output) -> Result<()> {
    match output {
        Output::Json => output::json(&json!({"keys": keys})),
        Output::Table => output::line(keys.to_string()),
    }
}

fn listing(args: &Scan) -> Listing {
    let mut listing = Listing::default();
    listing.bounds = args.range.clone().into();
    listing.reverse = args.reverse;
    listing.keys_only = args.keys_only;
    listing.delimiter = args.delimiter.clone().map(|text| text.into_vec().into());
    listing
}

async fn list(client: &Client, args: Scan, keys: KeySyntax, output: Output) -> Result<()> {
    let is_shortened = output::is_terminal() && !args.snapshot;
    let limit = (args.limit).or_else(|| is_shortened.then_some(TERMINAL_KEYS_MAX));
    let mut scan = client
        .scan_all(args.prefix.as_bytes(), args.consistency.into())
        .with_listing(listing(&args))
        .with_limit(limit.map_or(u64::MAX, u64::from));
    if let Some(after) = args.after.clone() {
        scan = scan.after(after.into_vec());
    }
    let first = scan.next(PAGE_KEYS_MAX).await?;
    if args.snapshot && first.is_some() && !scan.is_snapshot() {
        return gather(client, args, keys, output).await;
    }
    let printed = print_pages(&mut scan, first, &args, keys, output).await;
    scan.close().await;
    printed
}

/// Prints `page` and the rest of `scan`. A write that blocks holds only the main thread, so the
/// runtime's workers keep renewing the snapshot.
async fn print_pages(
    scan: &mut norikv_client::Scan,
    mut page: Option<Vec<Item>>,
    args: &Scan,
    keys: KeySyntax,
    output: Output,
) -> Result<()> {
    let prefix = args.prefix.as_bytes();
    let mut last = None;
    let mut printer = Printer::new(prefix, listing(args), keys, output);
    while let Some(items) = page {
        items.iter().try_for_each(|item| printer.add(item))?;
        last = items.last().map(|item| item.key.clone()).or(last);
        page = scan.next(PAGE_KEYS_MAX).await?;
    }
    printer.finish(args.cursor.then(|| scan.cursor()))?;
    if last.is_none() {
        pattern::note_wildcards(prefix);
        if prefix == b"0" {
            output::note("`scan` takes a prefix, not a cursor: omit the 0 to list all keys");
        }
    }
    if let Some(last) = last.filter(|_| scan.has_more()) {
        output::note(if args.snapshot {
            MORE_IN_SNAPSHOT.to_owned()
        } else {
            next_page(last, keys)
        });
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

const MORE_IN_SNAPSHOT: &str = "there are more keys: omit --limit to see the whole snapshot";
/// How many keys a terminal gets without `--limit`.
const TERMINAL_KEYS_MAX: u32 = 100;
const PAGE_KEYS_MAX: u32 = 10_000;
