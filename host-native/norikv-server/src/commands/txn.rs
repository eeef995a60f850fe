//! `incr`, `txn` and `watch`.

use std::ffi::OsStr;
use std::io::Read as _;
use std::os::unix::ffi::OsStrExt;
use std::process::ExitCode;

use anyhow::{Context, Result, anyhow, bail};
use bytes::Bytes;
use norikv_api::{
    CountedBody, MarkedLine, ResultBody, TransactedBody, TransactionBody, WatchLine, etag, ttl,
};
use norikv_client::{Change, Check, Client, Compare, Step, StepAnswer, Transaction};

use crate::cli::{Script, Txn, Watch};
use crate::exit::Status;
use crate::key_syntax::KeySyntax;
use crate::output::{self, Output};

pub(super) async fn incr(
    client: &Client,
    key: &OsStr,
    by: i64,
    output: Output,
) -> Result<ExitCode> {
    let (value, version) = client.increment(key.as_bytes(), by).await?;
    match output {
        Output::Table => output::line(value.to_string())?,
        Output::Json => output::json(&CountedBody {
            value,
            version: version.into(),
        })?,
    }
    Ok(ExitCode::SUCCESS)
}

/// Carries out a transaction. The command fails if the steps of `--else` were carried out.
pub(super) async fn txn(
    client: &Client,
    args: Txn,
    script: Script,
    output: Output,
) -> Result<ExitCode> {
    let keys = script.keys();
    let transaction = match &args.file {
        Some(path) => {
            let mut text = String::new();
            if path.as_os_str() == "-" {
                std::io::stdin()
                    .read_to_string(&mut text)
                    .context("reading standard input")?;
            } else {
                text = std::fs::read_to_string(path)
                    .with_context(|| format!("reading {}", path.display()))?;
            }
            let body: TransactionBody =
                serde_json::from_str(&text).context("this is not a transaction")?;
            body.into_transaction().map_err(|why| anyhow!(why))?
        }
        None => Transaction {
            compares: all(&args.compares, |text| compare(text, keys))?,
            then: all(&args.then, |text| step(text, keys))?,
            otherwise: all(&args.otherwise, |text| step(text, keys))?,
        },
    };
    let transacted = client.transact(&transaction).await?;
    match output {
        Output::Json => output::json(&TransactedBody {
            succeeded: transacted.succeeded,
            version: transacted.version.into(),
            results: transacted.answers.iter().map(ResultBody::of).collect(),
        })?,
        Output::Table => {
            let (branch, steps) = if transacted.succeeded {
                ("then", &transaction.then)
            } else {
                ("else", &transaction.otherwise)
            };
            output::line(format!("{branch} {}", transacted.version))?;
            for (step, answer) in steps.iter().zip(&transacted.answers) {
                let key = keys.show(step.key());
                match answer {
                    StepAnswer::Done => {}
                    StepAnswer::Absent => output::line(format!("{key}: absent"))?,
                    StepAnswer::Value { value, .. } => {
                        let value = output::text(value);
                        output::line(format!("{key}: {value}"))?;
                    }
                }
            }
        }
    }
    Ok(if transacted.succeeded {
        ExitCode::SUCCESS
    } else {
        script.failure(Some(Status::CompareFailed))
    })
}

pub(super) async fn watch(
    client: &Client,
    args: Watch,
    keys: KeySyntax,
    output: Output,
) -> Result<ExitCode> {
    let mut watch = client.watch(args.prefix.as_bytes(), args.cursor.as_deref().unwrap_or(""));
    if args.expiries {
        watch = watch.with_expiries();
    }
    let mut left = args.limit.unwrap_or(u64::MAX);
    let mut has_cut = false;
    while left > 0 {
        let watched = watch.next().await?;
        for event in &watched.events {
            let expired = watch.is_expiry(event);
            if output == Output::Json {
                output::json(&MarkedLine::new(WatchLine::of(event), expired))?;
                continue;
            }
            let key = keys.show(&event.key);
            let version = event.version;
            match &event.change {
                Change::Put { value, .. } => {
                    let shown = output::excerpt(value);
                    output::line(format!("put\t{version}\t{key}\t{shown}"))?;
                    if !has_cut && output::is_cut(value) {
                        has_cut = true;
                        output::note_cut_values();
                    }
                }
                Change::Delete if expired => output::line(format!("expired\t{version}\t{key}"))?,
                Change::Delete => output::line(format!("del\t{version}\t{key}"))?,
            }
        }
        left = left.saturating_sub(watched.events.len() as u64);
        let cursor = watched.cursor;
        match output {
            Output::Json => output::json(&WatchLine::Cursor { cursor })?,
            Output::Table if args.cursors => output::line(format!("cursor\t{cursor}"))?,
            Output::Table => {}
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn all<T>(texts: &[String], parse: impl Fn(&str) -> Result<T>) -> Result<Vec<T>> {
    let named = |text: &String| parse(text).with_context(|| format!("in `{text}`"));
    texts.iter().map(named).collect()
}

/// `KEY exists`, `KEY absent`, `KEY version 3-41`, `KEY is VALUE`.
fn compare(text: &str, keys: KeySyntax) -> Result<Compare> {
    let (key, rest) = text.split_once(' ').context(CONDITIONS)?;
    let check = match rest.split_once(' ').unwrap_or((rest, "")) {
        ("exists", "") => Check::Exists,
        ("absent", "") => Check::Absent,
        ("version", version) => {
            let tag = format!("\"{version}\"");
            Check::Version(
                etag::parse(&tag)
                    .map_err(|_bad| anyhow!("{version} is not a version such as 3-41"))?,
            )
        }
        ("is", value) => Check::Value(Bytes::copy_from_slice(value.as_bytes())),
        _ => bail!(CONDITIONS),
    };
    let key = keys.parse(key.as_bytes())?.into();
    Ok(Compare { key, check })
}

/// `put KEY VALUE`, `put KEY --ttl 30s VALUE`, `del KEY`, `get KEY`.
fn step(text: &str, keys: KeySyntax) -> Result<Step> {
    let (op, rest) = text.split_once(' ').context(STEPS)?;
    let parse = |key: &str| keys.parse(key.as_bytes()).map(Bytes::from);
    Ok(match op {
        "put" => {
            let (key, rest) = rest.split_once(' ').context(STEPS)?;
            let (ttl_ms, value) = match rest.strip_prefix("--ttl ") {
                Some(rest) => {
                    let (time, value) = rest.split_once(' ').context(STEPS)?;
                    (Some(ttl::parse(time).map_err(|why| anyhow!(why))?), value)
                }
                None => (None, rest),
            };
            Step::Put {
                key: parse(key)?,
                value: Bytes::copy_from_slice(value.as_bytes()),
                ttl_ms,
            }
        }
        "del" => Step::Delete { key: parse(rest)? },
        "get" => Step::Get { key: parse(rest)? },
        _ => bail!(STEPS),
    })
}

const CONDITIONS: &str =
    "write `KEY exists`, `KEY absent`, `KEY version TERM-INDEX` or `KEY is VALUE`";
const STEPS: &str = "write `put KEY VALUE`, `put KEY --ttl 30s VALUE`, `del KEY` or `get KEY`";
