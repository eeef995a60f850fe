//! Checks that the certificates of a node fit together, and when they expire.

use std::path::Path;

use norikv_api::ReportBody;
use norikv_host::certificates::{CERTIFICATE_FILE, earliest_expiry};
use norikv_host::client_cas;
use norikv_host::directories::AUTHORITY;
use norikv_host::health::certificates::{describe, ends_soon, now};
use norikv_transport_quic::{Authority, ClientAuthority, Credentials, TrustedClients};

use super::Finding;

/// Checks every certificate in a node's `tls` directory.
pub(super) fn check(directory: &Path) -> Vec<Finding> {
    let now = now();
    let authority = "replace the CA as described in docs/operate/certificates.md";
    let own = "replace the certificate; a running node reloads it automatically";
    let files = [
        (Credentials::AUTHORITY_FILE, authority),
        (Credentials::CERTIFICATE_FILE, own),
    ];
    let for_clients = directory.join(CERTIFICATE_FILE).exists();
    let for_clients = for_clients.then_some((CERTIFICATE_FILE, own));
    let clients_ca = match std::fs::read(directory.join(TrustedClients::FILE)) {
        Ok(pem) => !pem.trim_ascii().is_empty(),
        Err(error) => error.kind() != std::io::ErrorKind::NotFound,
    };
    let obsolete =
        "renew the CA in this file, or delete it there once `norikv client-ca` has replaced it";
    let clients_ca = clients_ca.then_some((TrustedClients::FILE, obsolete));
    (files.into_iter().chain(for_clients).chain(clients_ca))
        .map(|(name, remedy)| {
            let path = directory.join(name);
            match earliest_expiry(&path) {
                Ok(end) => evaluate(&path, end, now, remedy),
                Err(error) => {
                    let remedy = "restore the file from the cluster's CA directory";
                    Finding::problem("certificates", path.display(), error, remedy)
                }
            }
        })
        .chain(mismatch(directory))
        .chain(unusable_clients_ca(directory))
        .collect()
}

/// Checks that some node accepts the certificates that `cert client` issues from the operator's `data_dir`. The
/// cluster's own findings cover nodes that disagree.
pub(super) fn check_clients_ca(reports: &[ReportBody], data_dir: &Path) -> Option<Finding> {
    let directory = data_dir.join(AUTHORITY).join(ClientAuthority::DIRECTORY);
    let path = directory.join(Authority::CERTIFICATE_FILE);
    let cas = client_cas::parse(&std::fs::read(&path).ok()?).ok()?;
    let ca = cas.first()?;
    let accepts = |report: &ReportBody| {
        report
            .client_authorities
            .contains(&client_cas::fingerprint(ca))
            || report.client_cas.values().any(|it| it.id.0 == ca.id)
    };
    (!reports.is_empty() && !reports.iter().any(accepts)).then(|| {
        Finding::problem(
            "clients",
            path.display(),
            "no node accepts this CA, with which `cert client` signs",
            format!(
                "if it was removed on purpose, move {} away; otherwise pass it to `norikv client-ca add`",
                directory.display()
            ),
        )
    })
}

fn unusable_clients_ca(directory: &Path) -> Option<Finding> {
    let error =
        TrustedClients::load_from(directory, &Credentials::load_from(directory).ok()?).err()?;
    let remedy = "replace it with authority/clients/ca.crt; the node does not start with this file";
    Some(Finding::problem(
        "certificates",
        directory.display(),
        error.to_string(),
        remedy,
    ))
}

/// Files that cannot be read are no mismatch. The key may be closed to this user.
fn mismatch(directory: &Path) -> Option<Finding> {
    let reason = Credentials::load_from(directory).ok()?.verify().err()?;
    let remedy = "reissue the node's certificate with `norikv cert node`";
    Some(Finding::problem(
        "certificates",
        directory.display(),
        reason.to_string(),
        remedy,
    ))
}

fn evaluate(path: &Path, end: i64, now: i64, remedy: &str) -> Finding {
    let found = describe(end, now);
    if ends_soon(end, now) {
        Finding::expiry(path.display(), found, remedy)
    } else {
        Finding::healthy("certificates", path.display(), found)
    }
}

#[cfg(test)]
mod tests;
