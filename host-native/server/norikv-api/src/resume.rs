//! A [`Resume`] as bytes, within a scan's token, a gRPC cursor or a count's continuation.
//!
//! `docs/formats/cursors.md` has the layout.

use bytes::Bytes;
use norikv_protocol::{FirstPage, Resume, SnapshotId};
use norikv_types::varint;

use crate::cursor;

/// Appends `resume` to `bytes`.
pub(crate) fn put(bytes: &mut Vec<u8>, resume: &Resume) {
    match resume {
        Resume::Pinned(id) => {
            bytes.push(PINNED);
            bytes.extend(id.0.to_be_bytes());
        }
        Resume::FirstPage(page) => {
            bytes.push(FIRST_PAGE);
            bytes.extend(page.digest.to_be_bytes());
            varint::put(bytes, page.item_count.into());
            let after = page.after.as_deref();
            varint::put(bytes, after.map_or(0, |key| key.len() as u64 + 1));
            bytes.extend_from_slice(after.unwrap_or_default());
        }
    }
}

/// Reads a [`Resume`] from the front of `rest`.
pub(crate) fn take(rest: &mut &[u8]) -> Option<Resume> {
    match *rest.split_off_first()? {
        PINNED => {
            let id = u128::from_be_bytes(take_array(rest)?);
            Some(Resume::Pinned(SnapshotId(id)))
        }
        FIRST_PAGE => {
            let digest = u64::from_be_bytes(take_array(rest)?);
            let item_count = u32::try_from(cursor::take(rest)?).ok()?;
            let after = match usize::try_from(cursor::take(rest)?).ok()?.checked_sub(1) {
                Some(len) => Some(Bytes::copy_from_slice(rest.split_off(..len)?)),
                None => None,
            };
            Some(Resume::FirstPage(FirstPage {
                after,
                item_count,
                digest,
            }))
        }
        _ => None,
    }
}

fn take_array<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    rest.split_off(..N)?.try_into().ok()
}

const PINNED: u8 = 1;
const FIRST_PAGE: u8 = 2;

#[cfg(test)]
mod tests;
