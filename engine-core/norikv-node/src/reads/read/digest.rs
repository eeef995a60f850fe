//! Describes a first page by its contents, so that a later snapshot can prove that it has the same page.

use bytes::Bytes;
use norikv_protocol::{FirstPage, Item, Scan};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A page without items that begins `after` a key.
pub(super) const fn empty(after: Option<Bytes>) -> FirstPage {
    FirstPage {
        after,
        item_count: 0,
        digest: 0,
    }
}

/// Adds `items` to the page. Its `after` becomes the last of them.
pub(super) fn extend(mut page: FirstPage, scan: &Scan, items: &[Item]) -> FirstPage {
    for item in items {
        page.item_count = page.item_count.saturating_add(1);
        page.digest = xxh3_64_with_seed(&item.key, page.digest);
        // A common prefix has the version of any one of its keys.
        if scan.listing.folder(&scan.prefix, &item.key).is_none() {
            page.digest = xxh3_64_with_seed(&item.version.index.0.to_le_bytes(), page.digest);
        }
    }
    if let Some(last) = items.last() {
        page.after = Some(last.key.clone());
    }
    page
}
