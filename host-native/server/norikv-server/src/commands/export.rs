//! `export`: writes every native record of the cluster, in byte order of the keys.

mod namespaces;

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use indicatif::{ProgressBar, ProgressStyle};
use nix::sys::signal::Signal;
use norikv_client::Client;
use signal_hook::low_level::emulate_default_handler;

use self::namespaces::Outcome;
use super::signals::FatalSignals;
use crate::backup::{Snapshot, Store};
use crate::cli::{ExportArgs, FileFormat};
use crate::destination::{Destination, INCOMPLETE};
use crate::export::{Export, ExportProgress};
use crate::output::Progress;
use crate::records::Format;
use crate::{exit, output};

/// The signals after which the temporary file is removed. `ulimit -f` causes the last one.
const SIGNALS: [Signal; 8] = [
    Signal::SIGALRM,
    Signal::SIGHUP,
    Signal::SIGINT,
    Signal::SIGQUIT,
    Signal::SIGTERM,
    Signal::SIGUSR1,
    Signal::SIGUSR2,
    Signal::SIGXFSZ,
];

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
        // A user who names a format without expiry times has chosen to drop them. A rescue saves all
        // that it can, and its exit code says what it lacks.
        may_omit_expiries: args.format.is_some() || args.skip_corrupt,
        consistency: args.consistency.into(),
        requires_snapshot: args.snapshot,
    };
    let rescue_store = match &args.namespaces_to {
        Some(location) => Some(Store::open(location, true).await?),
        None => None,
    };
    let file = Destination::file_of(args.file.as_deref());
    // A stream may block, and then only a signal's default action can end the process.
    let is_stream = file.is_none_or(|path| path.metadata().is_ok_and(|it| !it.is_file()));
    let mut signals = FatalSignals::catch(if is_stream { &[] } else { &SIGNALS })?;
    let mut out = Destination::create(file)?;
    let mut has_skipped = false;
    let exported = async {
        if args.skip_corrupt {
            let warn = |warning| {
                has_skipped = true;
                bar.suspend(|| output::note(warning));
            };
            return export
                .salvage(client, &mut out, |count| bar.inc(count), warn)
                .await;
        }
        if let Some(omitted_expiries) = export.run(client, &mut out, &Spinner(&bar)).await? {
            return Ok(omitted_expiries);
        }
        // Below cluster version 7, a snapshot is gathered as a backup is.
        let mut snapshot = Snapshot::gather(client, export.prefix, &Spinner(&bar)).await?;
        bar.reset();
        let records = snapshot.records()?;
        export
            .write(records, &mut out, |count| bar.inc(count))
            .await
    };
    let exported = async {
        let omitted_expiries = exported.await?;
        let namespaces = match &rescue_store {
            Some(store) => namespaces::rescue(client, store, &Spinner(&bar)).await,
            None if args.native_only || !export.prefix.is_empty() => Outcome::default(),
            None => namespaces::find_omitted(client, args.skip_corrupt).await,
        };
        anyhow::Ok((omitted_expiries, namespaces))
    };
    let ended = tokio::select! {
        biased;
        signal = signals.received() => Err(signal),
        exported = exported => Ok(exported),
    };
    bar.finish_and_clear();
    let name = file.unwrap_or_else(|| Path::new("the export")).display();
    let (omitted_expiries, namespaces) = match ended {
        Ok(Ok(exported)) => exported,
        Ok(Err(error)) if out.has_overwritten() => {
            return Err(error.context(format!("{name}: {INCOMPLETE}")));
        }
        Ok(Err(error)) => return Err(error),
        Err(signal) => {
            if out.has_overwritten() {
                output::note(format!("norikv: {name}: {INCOMPLETE}"));
            }
            drop(out);
            // A shell stops its script only if the command died of the signal.
            emulate_default_handler(signal as i32)?;
            bail!("interrupted");
        }
    };
    out.finish().with_context(|| format!("writing {name}"))?;
    if omitted_expiries > 0 {
        output::note(format!(
            "values exported without their expiry time: {omitted_expiries}; use --format ndjson \
             without --key to keep it"
        ));
    }
    namespaces.notes.iter().for_each(output::note);
    let lacks_expiries = omitted_expiries > 0 && args.format.is_none();
    Ok(if has_skipped || namespaces.has_failed {
        ExitCode::FAILURE
    } else {
        exit::success_if_complete(!lacks_expiries && !namespaces.are_omitted)
    })
}

/// Shows how far an export is.
struct Spinner<'a>(&'a ProgressBar);

impl Progress for Spinner<'_> {
    fn keys(&self, more: u64) {
        self.0.inc(more);
    }

    fn restarted(&self) {
        self.0.reset();
        let reason =
            "the cluster no longer has the changes made during the scan; restarting the export";
        self.0.suspend(|| output::note(reason));
    }
}

impl ExportProgress for Spinner<'_> {
    fn lost_snapshot(&self) {
        self.0.reset();
        let reason = "the cluster no longer has the export's snapshot; restarting the export";
        self.0.suspend(|| output::note(reason));
    }
}

/// The format that the flags select.
fn format(args: &ExportArgs) -> Result<Format> {
    match (args.format.unwrap_or(FileFormat::Tsv), &args.key) {
        (FileFormat::Ndjson, None) => Ok(Format::Ndjson),
        (FileFormat::Ndjson, Some(_)) if args.strip_prefix => {
            bail!("with --key, values are written unchanged; omit --strip-prefix")
        }
        (FileFormat::Ndjson, Some(name)) => Ok(Format::Field {
            name: name.clone(),
            prefix: args.prefix.as_encoded_bytes().to_vec(),
        }),
        (FileFormat::Tsv, None) => Ok(Format::Tsv),
        (FileFormat::Tsv, Some(_)) => bail!("--key names a JSON field; it cannot be used with tsv"),
    }
}
