//! `put`, `get`, `del`, `scan` and `cas`.

use std::ffi::{OsStr, OsString};
use std::io::Read;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::process::ExitCode;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, anyhow, bail};
use bytes::Bytes;
use norikv_api::{ItemBody, WatchLine, WrittenBody, etag};
use norikv_client::{Client, Consistency, Expect, Expiry, Item, PutOptions, StoredValue};
use norikv_types::{Version, WallMs};

use crate::cli::{Put, Scan};
use crate::exit::Status;
use crate::key_syntax::KeySyntax;
use crate::output::{self, Output};
use crate::shell;

pub(super) async fn put(client: &Client, args: Put, output: Output) -> Result<ExitCode> {
    let value = match (args.value, args.file) {
        (Some(value), _) => Bytes::from(value.into_vec()),
        (None, Some(path)) if path.as_os_str() == "-" => {
            let mut value = Vec::new();
            std::io::stdin()
                .read_to_end(&mut value)
                .context("reading standard input")?;
            Bytes::from(value)
        }
        (None, Some(path)) => Bytes::from(
            std::fs::read(&path).with_context(|| format!("reading {}", path.display()))?,
        ),
        (None, None) => bail!("there is no value"),
    };
    let key = args.key.as_bytes();
    let version = match args.ttl {
        Some(ttl_ms) => {
            let ttl = Duration::from_millis(ttl_ms);
            client
                .put_with(
                    key,
                    value,
                    PutOptions::from(Expect::Any).with_expiry(Expiry::After(ttl)),
                )
                .await?
        }
        None => client.put(key, value, Expect::Any).await?,
    };
    written(version, output)
}

pub(super) async fn get(
    client: &Client,
    key: &OsStr,
    consistency: Consistency,
    output: Output,
) -> Result<ExitCode> {
    let key = key.as_bytes();
    let Some(held) = client.read(key, consistency).await? else {
        return Err(no_such_key(key));
    };
    let StoredValue {
        value,
        version,
        ttl,
    } = held;
    match output {
        Output::Table => output::value(&value)?,
        Output::Json => {
            let key = Bytes::copy_from_slice(key);
            output::json(&ItemBody::of(&Item {
                key,
                value,
                version,
                expires_at: ttl.map(expiry_from_ttl),
            }))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

pub(super) async fn del(client: &Client, key: &OsStr, output: Output) -> Result<ExitCode> {
    written(client.delete(key.as_bytes(), Expect::Any).await?, output)
}

pub(super) async fn cas(
    client: &Client,
    key: &OsStr,
    expect: &str,
    value: OsString,
    output: Output,
) -> Result<ExitCode> {
    let expect = if expect == "absent" {
        Expect::Absent
    } else {
        let tag = format!("\"{expect}\"");
        let version = etag::parse(&tag)
            .map_err(|_bad| anyhow!("{expect:?} is not a version; write one such as 3-41, which `put` and `scan` print, or `absent`"))?;
        Expect::Version(version)
    };
    written(
        client.put(key.as_bytes(), value.into_vec(), expect).await?,
        output,
    )
}

pub(super) async fn scan(
    client: &Client,
    args: Scan,
    keys: KeySyntax,
    output: Output,
) -> Result<ExitCode> {
    let mut left = args.limit;
    let mut scan = client.scan_all(args.prefix.as_bytes(), args.consistency.into());
    if let Some(after) = args.after {
        scan = scan.after(after.into_vec());
    }
    let mut last = None;
    let mut table = output::table(["KEY", "VALUE", "VERSION"]);
    while left > 0
        && let Some(items) = scan.next(left).await?
    {
        for item in &items {
            match output {
                Output::Json => output::json(&ItemBody::of(item))?,
                Output::Table => {
                    table.add_row([
                        keys.show(&item.key),
                        output::excerpt(&item.value),
                        item.version.to_string(),
                    ]);
                }
            }
        }
        left = left.saturating_sub(u32::try_from(items.len()).unwrap_or(u32::MAX));
        last = items.last().map(|item| item.key.clone()).or(last);
    }
    if output == Output::Table {
        output::line(table.to_string())?;
    }
    if args.cursor {
        let cursor = scan.cursor();
        match output {
            Output::Json => output::json(&WatchLine::Cursor { cursor })?,
            Output::Table => output::line(format!("cursor\t{cursor}"))?,
        }
    }
    if let Some(last) = last.filter(|_| scan.has_more()) {
        let last = match keys {
            KeySyntax::Literal => last,
            KeySyntax::Escaped => keys.show(&last).into(),
        };
        output::note(match shell::word(&last) {
            Some(last) => format!(
                "there are more keys: add --after {last} to see the next ones, or --limit N to see more at once"
            ),
            // The last key cannot be written as an argument.
            None => "there are more keys: add --limit N to see more at once".to_owned(),
        });
    }
    Ok(ExitCode::SUCCESS)
}

/// When a value with the remaining time `ttl` expires, by this machine's clock.
fn expiry_from_ttl(ttl: Duration) -> WallMs {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    let at = since.unwrap_or_default() + ttl;
    WallMs(u64::try_from(at.as_millis()).unwrap_or(u64::MAX))
}

fn no_such_key(key: &[u8]) -> anyhow::Error {
    Status::NoSuchKey.error(format!("there is no key {}", output::text(key)))
}

fn written(version: Version, output: Output) -> Result<ExitCode> {
    match output {
        Output::Table => output::line(version.to_string())?,
        Output::Json => output::json(&WrittenBody {
            version: version.into(),
        })?,
    }
    Ok(ExitCode::SUCCESS)
}
