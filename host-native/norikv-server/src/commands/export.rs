//! `export`: writes every record of the cluster, in byte order of the keys.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::process::ExitCode;

use anyhow::{Context, Result, anyhow, bail};
use bytes::Bytes;
use indicatif::{ProgressBar, ProgressStyle};
use norikv_client::{Client, Consistency};

use crate::cli::{ExportArgs, FileFormat};
use crate::output;
use crate::records::{Format, Record};

/// Number of keys requested per scan page.
const PAGE: u32 = 2_000;

pub(super) async fn run(client: &Client, args: ExportArgs) -> Result<ExitCode> {
    let format = format(&args)?;
    let bar = ProgressBar::new_spinner();
    bar.set_style(ProgressStyle::with_template(
        "{spinner} {pos} records {per_sec}",
    )?);
    let omitted_expiries = write_all(client, &args, &format, &bar).await;
    bar.finish_and_clear();
    let omitted_expiries = omitted_expiries?;
    if omitted_expiries > 0 {
        output::note(format!(
            "values whose expiry time is left out: {omitted_expiries}; \
             --format ndjson without --key keeps it"
        ));
    }
    Ok(ExitCode::SUCCESS)
}

/// The format that the flags select.
fn format(args: &ExportArgs) -> Result<Format> {
    match (args.format, &args.key) {
        (FileFormat::Ndjson, None) => Ok(Format::Ndjson),
        (FileFormat::Ndjson, Some(_)) if args.strip_prefix => {
            bail!("with --key the values are written as they are; omit --strip-prefix")
        }
        (FileFormat::Ndjson, Some(name)) => Ok(Format::Field {
            name: name.clone(),
            prefix: args.prefix.clone(),
        }),
        (FileFormat::Tsv, None) => Ok(Format::Tsv),
        (FileFormat::Tsv, Some(_)) => bail!("--key names a JSON field; tsv has none"),
    }
}

/// Writes every record. Returns the number of values whose expiry the format cannot hold.
async fn write_all(
    client: &Client,
    args: &ExportArgs,
    format: &Format,
    bar: &ProgressBar,
) -> Result<u64> {
    let prefix = args.prefix.as_bytes();
    let mut out: Option<Box<dyn Write + Send>> = None;
    let mut after: Option<Bytes> = None;
    let mut lines = Vec::new();
    let mut omitted_expiries = 0;
    loop {
        let page = client
            .scan(prefix, after.as_deref(), PAGE, Consistency::Linearizable)
            .await?;
        lines.clear();
        let count = page.items.len() as u64;
        for item in page.items {
            omitted_expiries += u64::from(item.expires_at.is_some() && !format.supports_expiry());
            after = Some(item.key.clone());
            let record = Record {
                key: if args.strip_prefix {
                    without_prefix(prefix, &item.key)?
                } else {
                    item.key
                },
                value: item.value,
                expires_at_ms: item.expires_at.map(|at| at.0),
            };
            format
                .write(&record, &mut lines)
                .map_err(|why| anyhow!(why))?;
        }
        // An existing file is only replaced after the cluster has answered.
        let out = match &mut out {
            Some(out) => out,
            None => out.insert(open(args)?),
        };
        let mut writer = BufWriter::new(out);
        writer
            .write_all(&lines)
            .and_then(|()| writer.flush())
            .context("writing the export")?;
        bar.inc(count);
        if !page.more {
            return Ok(omitted_expiries);
        }
    }
}

fn open(args: &ExportArgs) -> Result<Box<dyn Write + Send>> {
    Ok(match &args.file {
        Some(path) if path.as_os_str() != "-" => {
            Box::new(File::create(path).with_context(|| format!("creating {}", path.display()))?)
        }
        _ => Box::new(io::stdout()),
    })
}

/// The key without the prefix.
fn without_prefix(prefix: &[u8], key: &Bytes) -> Result<Bytes> {
    if key.len() <= prefix.len() {
        bail!(
            "nothing is left of the key {} without the prefix; export without --strip-prefix",
            String::from_utf8_lossy(key)
        );
    }
    Ok(key.slice(prefix.len()..))
}
