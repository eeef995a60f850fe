//! The key after which a scan continues, in the header `norikv-cursor` and the parameter `cursor`.
//!
//! A cursor has one of two forms:
//!
//! - A *token* is `nkc1.`, then unpadded base64url of the key and an 8-byte checksum. URL encoding
//!   leaves it unchanged, so it does not matter whether a client encodes it. If the scan has a snapshot,
//!   its [`Resume`] precedes the key, and the checksum has another domain.
//! - A *plain key* is percent-encoded exactly once.  A client sends it to start after a key of its choice.
//!
//! The checksum tells a token from a key that merely begins with the marker. A key can also be a
//! copy of a whole token, so [`plain`] escapes the marker's first letter, which rules out a token.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use norikv_protocol::{Bounds, Resume};

use crate::continuation::hash;
use crate::{path, resume};

/// Formats `key` as a token.
#[must_use]
pub fn format(key: &[u8]) -> String {
    format_with_resume(key, None)
}

/// Formats `key` and the scan's snapshot, if it has one, as a token.
#[must_use]
pub fn format_with_resume(key: &[u8], resume: Option<&Resume>) -> String {
    let mut bytes = Vec::new();
    if let Some(resume) = resume {
        resume::put(&mut bytes, resume);
    }
    bytes.extend_from_slice(key);
    bytes.extend(match resume {
        Some(_) => checksum_with_resume(&bytes),
        None => checksum(&bytes),
    });
    format!("{MARKER}{}", URL_SAFE_NO_PAD.encode(bytes))
}

/// Formats `key` as a plain key, ready for a query string.
#[must_use]
pub fn plain(key: &[u8]) -> String {
    match key.strip_prefix(MARKER.as_bytes()) {
        Some(rest) => format!("{ESCAPED_MARKER}{}", path::encode(rest)),
        None => path::encode(key),
    }
}

/// Returns the key in `encoded`, the still percent-encoded cursor of a scan of `prefix` and `bounds`.
///
/// # Errors
/// Returns an error message for invalid percent-encoding, and for a corrupt token that cannot be a
/// key of this scan.
pub fn parse(encoded: &str, prefix: &[u8], bounds: &Bounds) -> Result<Bytes, String> {
    let decoded = path::decode(encoded)?;
    if encoded.starts_with(ESCAPED_MARKER) {
        return Ok(decoded);
    }
    let Some(payload) = decoded.strip_prefix(MARKER.as_bytes()) else {
        return Ok(decoded);
    };
    // With a delimiter, a page may end at a common prefix, which can sort before the lower bound.
    let begins_lower_bound = bounds
        .from
        .as_ref()
        .is_some_and(|from| from.starts_with(&decoded));
    let may_end_a_page =
        decoded.starts_with(prefix) && (bounds.contains(&decoded) || begins_lower_bound);
    match verify(payload) {
        Some((key, _resume)) => Ok(key),
        // Released clients send the last key of a page without escaping the marker.
        None if may_end_a_page => Ok(decoded),
        None => Err(
            "cursor is truncated or corrupt; pass the norikv-cursor header from the previous page"
                .to_owned(),
        ),
    }
}

/// Returns the snapshot in `encoded`, a still percent-encoded cursor. Only a token can have one.
#[must_use]
pub fn resume(encoded: &str) -> Option<Resume> {
    if encoded.starts_with(ESCAPED_MARKER) {
        return None;
    }
    let decoded = path::decode(encoded).ok()?;
    verify(decoded.strip_prefix(MARKER.as_bytes())?)?.1
}

fn verify(payload: &[u8]) -> Option<(Bytes, Option<Resume>)> {
    let bytes = URL_SAFE_NO_PAD.decode(payload).ok()?;
    let (mut fields, stated) = bytes.split_last_chunk()?;
    let resume = if *stated == checksum(fields) {
        None
    } else if *stated == checksum_with_resume(fields) {
        Some(resume::take(&mut fields)?)
    } else {
        return None;
    };
    Some((Bytes::copy_from_slice(fields), resume))
}

fn checksum(key: &[u8]) -> [u8; 8] {
    hash(&[key])
}

/// A key may begin with any bytes, so only the checksum can tell that a token has a [`Resume`].
fn checksum_with_resume(fields: &[u8]) -> [u8; 8] {
    hash(&[b"resume", fields])
}

const MARKER: &str = "nkc1.";
/// Decodes to [`MARKER`], but no URL encoder produces it.
const ESCAPED_MARKER: &str = "%6Ekc1.";

#[cfg(test)]
mod tests;
