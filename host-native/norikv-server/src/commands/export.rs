//! `export`: writes every record of the cluster, in byte order of the keys.

use std::fs::File;
use std::io::{self, Write};
use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use indicatif::{ProgressBar, ProgressStyle};
use norikv_client::Client;

use crate::cli::{ExportArgs, FileFormat};
use crate::export::Export;
use crate::output;
use crate::records::Format;

pub(super) async fn run(client: &Client, args: ExportArgs) -> Result<ExitCode> {
    let format = format(&args)?;
    let bar = ProgressBar::new_spinner();
    bar.set_style(ProgressStyle::with_template(
        "{spinner} {pos} records {per_sec}",
    )?);
    let export = Export {
        prefix: args.prefix.as_encoded_bytes(),
        strips_prefix: args.strip_prefix,
        format: &format,
    };
    let omitted_expiries = export
        .run(client, || open(&args), |count| bar.inc(count))
        .await;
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
            prefix: args.prefix.as_encoded_bytes().to_vec(),
        }),
        (FileFormat::Tsv, None) => Ok(Format::Tsv),
        (FileFormat::Tsv, Some(_)) => bail!("--key names a JSON field; tsv has none"),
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
