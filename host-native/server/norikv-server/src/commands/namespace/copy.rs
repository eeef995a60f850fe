//! `namespace import` and `namespace export`.

use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result};
use norikv_client::Client;

use crate::backup::{self, Choice, ImportRequest, Store};
use crate::cli::{ExportNamespace, ImportNamespace};
use crate::commands::backup::{Bar, report};
use crate::destination::Destination;
use crate::exit;
use crate::namespaces::etcd::{self, Etcd, Exported};
use crate::output::{self, Output};

pub(super) async fn import(
    client: &Client,
    args: ImportNamespace,
    format: Output,
) -> Result<ExitCode> {
    let (name, settings) = (args.name, args.limits.into());
    let mut is_complete = true;
    let request = etcd::Request {
        client,
        name: &name,
        settings,
        replace: args.replace,
        prefix: args.prefix.as_deref().unwrap_or_default().as_bytes(),
    };
    let imported = if let Some(url) = &args.from_etcd {
        etcd::from_etcd(&Etcd::new(url, &args.login)?, &request, &Bar::new()?).await?
    } else if let Some(path) = &args.from_snapshot {
        let (imported, revision) =
            etcd::from_snapshot(path, args.accept_no_hash, &request, &Bar::new()?).await?;
        output::note(format!("{} has etcd's revision {revision}", path.display()));
        imported
    } else {
        let store = args
            .from_backup
            .context("give --from-backup, --from-etcd or --from-snapshot")?;
        let store = Store::open(&store, false).await?;
        let newest = args.cluster.map_or(Choice::Newest, Choice::NewestOf);
        let request = ImportRequest {
            backup: args.backup.map_or(newest, Choice::Number),
            source: args.source.unwrap_or_else(|| name.clone()),
            name,
            settings,
            replace: args.replace,
        };
        let (imported, backup) = backup::import(client, &store, &request, &Bar::new()?).await?;
        output::note(format!(
            "backup {} was taken from cluster {} at {}",
            backup.number,
            backup.cluster,
            report::time(backup.made_at_ms)
        ));
        is_complete = backup.has_all_of(&request.source);
        if !is_complete {
            output::warn(
                "that is a rescue, which may lack keys of this namespace or its latest writes",
            );
        }
        imported
    };
    match format {
        Output::Json => output::json(&imported),
        Output::Table => output::line(format!(
            "imported and verified {} and {}; {} starts at revision {}",
            output::counted(imported.keys, "key"),
            output::counted(imported.leases, "lease"),
            imported.name,
            imported.revision
        )),
    }?;
    Ok(exit::success_if_complete(is_complete))
}

pub(super) async fn export(
    client: &Client,
    args: &ExportNamespace,
    format: Output,
) -> Result<ExitCode> {
    let name = &args.name;
    let snapshot = args.to_snapshot.as_deref();
    let file = Destination::file_of(snapshot);
    let is_piped = snapshot.is_some() && file.is_none_or(is_stdout);
    let exported = if snapshot.is_some() {
        etcd::to_snapshot(client, name, file, &Bar::new()?).await?
    } else {
        let url = args
            .to_etcd
            .as_ref()
            .context("give --to-snapshot or --to-etcd")?;
        let target = Etcd::new(url, &args.login)?;
        etcd::to_etcd(
            client,
            name,
            &target,
            args.accept_lower_revisions,
            &Bar::new()?,
        )
        .await?
    };
    let Exported {
        keys,
        leases,
        revision,
        current_revision,
    } = exported;
    let summary = format!(
        "exported {} and {}, as of revision {revision}",
        output::counted(keys, "key"),
        output::counted(leases, "lease")
    );
    match format {
        _ if is_piped => output::note(summary),
        Output::Json => output::json(&exported)?,
        Output::Table => output::line(summary)?,
    }
    if current_revision == revision {
        return Ok(ExitCode::SUCCESS);
    }
    output::warn(format!(
        "{name} changed during the export; the copy lacks the revisions after {revision}, up to {current_revision}"
    ));
    // A snapshot is also a backup, so it is complete at any revision.
    Ok(snapshot.map_or(ExitCode::FAILURE, |_| ExitCode::SUCCESS))
}

fn is_stdout(path: &Path) -> bool {
    let identity = |path: &Path| path.metadata().ok().map(|file| (file.dev(), file.ino()));
    identity(path).is_some_and(|file| identity(Path::new(STDOUT)) == Some(file))
}

const STDOUT: &str = "/dev/stdout";
