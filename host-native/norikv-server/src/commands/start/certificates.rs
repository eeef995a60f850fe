//! The certificates of a running node.
//!
//! **Invariant: new connections use a renewed certificate without a restart.** If the files do not
//! match each other because only some have been replaced, the old certificate stays in use.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use norikv_frontend::Certificate;
use norikv_runtime::RuntimeHandle;
use norikv_transport_quic::Credentials;
use tokio::sync::watch;

/// Returns the certificate for clients: [`CERTIFICATE_FILE`] if it exists, otherwise the node's
/// own. Also starts a task that reloads the client and peer certificates when their files change.
///
/// # Errors
/// When a file cannot be read or its certificate is unusable.
pub(super) fn keep_current(folder: PathBuf, node: RuntimeHandle) -> Result<Certificate> {
    let mut seen = read_files(&folder);
    let (sender, certificate) = watch::channel(Arc::new(for_clients(&folder)?));
    tokio::spawn(async move {
        loop {
            tokio::select! {
                () = sender.closed() => return,
                () = tokio::time::sleep(POLL_INTERVAL) => {}
            }
            let now = read_files(&folder);
            if now == seen {
                continue;
            }
            seen = now;
            let renewed = for_clients(&folder).and_then(|certificate| {
                node.renew(&Credentials::load_from(&folder)?)?;
                Ok(certificate)
            });
            match renewed {
                Ok(certificate) => {
                    sender.send_replace(Arc::new(certificate));
                    tracing::info!(folder = %folder.display(), "certificates renewed");
                }
                Err(why) => tracing::warn!("the certificates stay as they are: {why:#}"),
            }
        }
    });
    Ok(certificate)
}

fn for_clients(folder: &Path) -> Result<rustls::ServerConfig> {
    let certificate = folder.join(CERTIFICATE_FILE);
    let own = certificate.exists();
    let credentials = if own {
        Credentials::load(
            &folder.join(Credentials::AUTHORITY_FILE),
            &certificate,
            &folder.join(KEY_FILE),
        )
    } else {
        Credentials::load_from(folder)
    };
    let shown = credentials.and_then(|credentials| credentials.for_clients());
    shown.with_context(|| format!("the certificate for clients, in {}", folder.display()))
}

/// Reads the certificate and key files. Contents are compared because modification times could miss
/// a change within the same second.
fn read_files(folder: &Path) -> Vec<Option<Vec<u8>>> {
    let files = [
        Credentials::AUTHORITY_FILE,
        Credentials::CERTIFICATE_FILE,
        Credentials::KEY_FILE,
        CERTIFICATE_FILE,
        KEY_FILE,
    ];
    let read = |file| std::fs::read(folder.join(file)).ok();
    files.into_iter().map(read).collect()
}

/// The file of a separate certificate for clients, for example from a public authority. It includes
/// any intermediate certificates.
pub(in crate::commands) const CERTIFICATE_FILE: &str = "clients.crt";
/// Its key.
const KEY_FILE: &str = "clients.key";
/// Interval at which the files are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
