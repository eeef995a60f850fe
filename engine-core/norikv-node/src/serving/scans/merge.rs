//! Merges partial pages into one.
//!
//! **Invariant: a page never skips a key.** If a partial page is truncated, nothing is known about its
//! groups beyond its last key. So the merged page ends at the first such key.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_protocol::{Item, Page};
use norikv_types::{GroupId, LogIndex};

/// How many of `limit` items `count` of `groups` groups are asked for. Keys are spread evenly, so
/// this is at least four standard deviations above their share. If a page needs more, it ends early
/// and the next page continues.
pub(super) fn share(limit: u32, count: usize, groups: usize) -> u32 {
    let even = u64::from(limit) * count as u64 / groups as u64;
    u32::try_from(even + even / 4 + 16).map_or(limit, |share| share.min(limit))
}

/// Like [`share`], but only three standard deviations above the mean. For a small `limit` this is far
/// less, and is too little about once in a hundred scans.
pub(super) fn tight_share(limit: u32, count: usize, groups: usize) -> u32 {
    // The count of items is binomial. Both are multiplied by `groups`, to stay in integers.
    let mean = u64::from(limit) * count as u64;
    let deviation = (mean * (groups - count) as u64).isqrt();
    let tight = ((mean + 3 * deviation) / groups as u64 + 1).max(3);
    u32::try_from(tight)
        .unwrap_or(u32::MAX)
        .min(share(limit, count, groups))
}

/// Merges the pages and returns the first `limit` items, up to `bytes_max`; the first item always
/// fits. Stops at the point beyond which a group's page may be missing keys.
pub(super) fn merge(
    pages: impl Iterator<Item = Page>,
    limit: u32,
    bytes_max: u64,
    reverse: bool,
) -> Page {
    let order = |a: &Bytes, b: &Bytes| if reverse { b.cmp(a) } else { a.cmp(b) };
    let mut items: Vec<Item> = Vec::new();
    let mut more = false;
    let mut end: Option<Bytes> = None;
    let mut cursor = Vec::new();
    for page in pages {
        cursor.extend(page.cursor);
        if page.more {
            more = true;
            let last = page.items.last().map(|item| item.key.clone());
            end = end.into_iter().chain(last).min_by(order);
        }
        items.extend(page.items);
    }
    items.sort_by(|a, b| order(&a.key, &b.key));
    // Several groups may list the same common prefix.
    items.dedup_by(|a, b| a.key == b.key);
    if let Some(end) = end {
        items.retain(|item| order(&item.key, &end).is_le());
    }
    cursor.sort_unstable();
    let mut bytes = 0;
    let fitting = items.iter().take_while(|item| {
        bytes += size(item);
        bytes <= bytes_max
    });
    let limit = fitting.count().max(1).min(limit as usize);
    if items.len() > limit {
        items.truncate(limit);
        more = true;
    }
    Page {
        items,
        more,
        cursor,
    }
}

const fn size(item: &Item) -> u64 {
    (item.key.len() + item.value.len()) as u64
}

/// Takes the lower position of each group. A watch from the last page's cursor must also get the changes to the keys
/// of earlier pages.
pub(crate) fn lower(cursor: &mut [(GroupId, LogIndex)], before: &[(GroupId, LogIndex)]) {
    let before: BTreeMap<GroupId, LogIndex> = before.iter().copied().collect();
    for (group, index) in cursor {
        if let Some(earlier) = before.get(group) {
            *index = (*index).min(*earlier);
        }
    }
}

#[cfg(test)]
mod tests;
