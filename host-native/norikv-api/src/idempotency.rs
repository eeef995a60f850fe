//! Parses the `Idempotency-Key` header.

use bytes::Bytes;

/// Extracts the idempotency key from the header's `value`.
///
/// The quoted form `"k1"`, which the IETF draft specifies, is the same key as `k1`. A value is
/// taken literally if it is not a valid string under RFC 9651 §3.3.3, or if it is the empty string
/// `""`.
#[must_use]
pub fn name(value: &[u8]) -> Bytes {
    let unquoted = unquote(value).filter(|name| !name.is_empty());
    unquoted.map_or_else(|| Bytes::copy_from_slice(value), Bytes::from)
}

fn unquote(value: &[u8]) -> Option<Vec<u8>> {
    let mut inner = value.strip_prefix(b"\"")?.strip_suffix(b"\"")?.iter();
    let mut key = Vec::new();
    while let Some(&byte) = inner.next() {
        key.push(match byte {
            b'\\' => *inner.next().filter(|byte| matches!(byte, b'"' | b'\\'))?,
            b'"' => return None,
            b' '..=b'~' => byte,
            _ => return None,
        });
    }
    Some(key)
}

#[cfg(test)]
mod tests;
