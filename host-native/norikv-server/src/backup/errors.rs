//! Explains a store's errors to an operator.

use std::io;

use anyhow::anyhow;
use object_store::Error;

/// Adds a remedy to an error of a store, if one is known. `what` names the failed operation.
pub(super) fn explain(error: Error, store: &str, what: &str) -> anyhow::Error {
    let text = error.to_string();
    // S3 returns errors as an XML document.
    let [code, message] = ["Code", "Message"].map(|name| element(&text, name));
    let denied = matches!(
        &error,
        Error::PermissionDenied { .. } | Error::Unauthenticated { .. }
    );
    let remedy = match code {
        Some("NoSuchBucket") => "; make the bucket first",
        _ if denied || text.contains("403 Forbidden") => {
            "; check that these credentials, or this user, may read and write there"
        }
        _ if is_full(&error) => {
            "; the disk is full: free some of it, for instance with `norikv backup prune`"
        }
        _ => "",
    };
    match message {
        Some(message) => anyhow!("{what} in {store} failed: {message}{remedy}"),
        None => anyhow::Error::from(error).context(format!("{what} in {store} failed{remedy}")),
    }
}

/// The text of an XML element that has no child elements.
fn element<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = text.split_once(&format!("<{name}>"))?;
    let (inner, _) = rest.split_once(&format!("</{name}>"))?;
    Some(inner)
}

fn is_full(error: &Error) -> bool {
    let mut cause: Option<&(dyn std::error::Error + 'static)> = Some(error);
    while let Some(error) = cause {
        let io = error.downcast_ref::<io::Error>();
        let kind = io.map(io::Error::kind);
        if matches!(
            kind,
            Some(io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
        ) {
            return true;
        }
        cause = error.source();
    }
    false
}

#[cfg(test)]
mod tests;
