//! Checks that the certificates of a node fit together, and when they expire.

use std::fs;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use norikv_transport_quic::Credentials;
use x509_parser::pem::Pem;

use super::Finding;
use crate::commands::start::certificates::CERTIFICATE_FILE;
use crate::health::certificates::{describe, ends_soon};

/// Checks every certificate in a node's `tls` folder.
pub(super) fn check(folder: &Path) -> Vec<Finding> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = now.map_or(0, |since| since.as_secs().cast_signed());
    let authority = "replace the authority, as docs/operate/certificates.md describes";
    let own = "replace the certificate; a running node reloads it automatically";
    let files = [
        (Credentials::AUTHORITY_FILE, authority),
        (Credentials::CERTIFICATE_FILE, own),
    ];
    let for_clients = folder.join(CERTIFICATE_FILE).exists();
    let for_clients = for_clients.then_some((CERTIFICATE_FILE, own));
    (files.into_iter().chain(for_clients))
        .map(|(name, remedy)| {
            let path = folder.join(name);
            match earliest_expiry(&path) {
                Ok(end) => evaluate(&path, end, now, remedy),
                Err(why) => {
                    let remedy = "put the file back from the cluster's authority";
                    Finding::problem("certificates", path.display(), why, remedy)
                }
            }
        })
        .chain(mismatch(folder))
        .collect()
}

/// Files that cannot be read are no mismatch. The key may be closed to this user.
fn mismatch(folder: &Path) -> Option<Finding> {
    let why = Credentials::load_from(folder).ok()?.verify().err()?;
    let remedy = "issue the node's files again with `norikv cert node`";
    Some(Finding::problem(
        "certificates",
        folder.display(),
        why.to_string(),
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

/// Returns the earliest expiry time of the certificates in a file, in seconds since 1970.
pub(in crate::commands) fn earliest_expiry(path: &Path) -> Result<i64, String> {
    let text = fs::read(path).map_err(|why| why.to_string())?;
    let ends = Pem::iter_from_buffer(&text).map(|pem| {
        let pem = pem.map_err(|why| why.to_string())?;
        let certificate = pem.parse_x509().map_err(|why| why.to_string())?;
        Ok(certificate.validity().not_after.timestamp())
    });
    let ends: Vec<i64> = ends.collect::<Result<_, String>>()?;
    let first = ends.into_iter().min();
    first.ok_or_else(|| "there is no certificate in it".to_owned())
}

#[cfg(test)]
mod tests;
