//! The items of a scan's page in binary. JSON would have to escape and check every byte.
//!
//! An item is five varints, then its key and its value. The varints are the lengths of the key and
//! the value, the term and the index of the version, and the expiry time, or 0 if there is none.

use bytes::{Buf as _, Bytes};
use norikv_protocol::Item;
use norikv_types::{LogIndex, Term, Version, WallMs, varint};

/// A client asks for this encoding in `Accept`. A node of an earlier release answers in NDJSON.
pub const MEDIA_TYPE: &str = "application/vnd.norikv.items";

/// Encodes `items`.
#[must_use]
pub fn encode(items: &[Item]) -> Vec<u8> {
    let bytes = |item: &Item| HEAD_BYTES + item.key.len() + item.value.len();
    let mut body = Vec::with_capacity(items.iter().map(bytes).sum());
    for item in items {
        let head = [
            item.key.len() as u64,
            item.value.len() as u64,
            item.version.term.0,
            item.version.index.0,
            item.expires_at.map_or(0, |at| at.0.max(1)),
        ];
        for number in head {
            varint::put(&mut body, number);
        }
        body.extend_from_slice(&item.key);
        body.extend_from_slice(&item.value);
    }
    body
}

/// Decodes the items in `body`. Their values share its buffer.
///
/// # Errors
/// Returns an error message if `body` ends within an item.
pub fn decode(mut body: Bytes) -> Result<Vec<Item>, String> {
    let mut items = Vec::new();
    while !body.is_empty() {
        let item = take_item(&mut body);
        items.push(
            item.ok_or_else(|| format!("item {} of the page is truncated", items.len() + 1))?,
        );
    }
    Ok(items)
}

fn take_item(body: &mut Bytes) -> Option<Item> {
    let mut head = [0; 5];
    for number in &mut head {
        let (value, end) = varint::read_u64(body, 0)?;
        *number = value;
        body.advance(end);
    }
    let [key_len, value_len, term, index, expires_at] = head;
    let mut take = |len| {
        let len = usize::try_from(len).ok().filter(|len| *len <= body.len())?;
        Some(body.split_to(len))
    };
    Some(Item {
        // A copy, since callers keep a key as a cursor long after its page.
        key: Bytes::copy_from_slice(&take(key_len)?),
        value: take(value_len)?,
        version: Version {
            term: Term(term),
            index: LogIndex(index),
        },
        expires_at: (expires_at > 0).then_some(WallMs(expires_at)),
    })
}

/// The usual size of an item's varints.
const HEAD_BYTES: usize = 24;

#[cfg(test)]
mod tests;
