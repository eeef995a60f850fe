//! Lookups in the state of one group.

use core::cmp::Ordering;
use core::ops::Range;

use alloc::collections::BinaryHeap;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_placement::shard_for;
use norikv_protocol::{Answer, Item, Listing, Page};
use norikv_types::{GroupId, LogIndex, ShardId, WallMs};

#[cfg(feature = "mutants")]
use super::mutants;
use crate::PortError;

use super::keys::{data_key, group_key, shard_in, user_key};
use super::records::{GroupRecord, decode_group, decode_value};
use super::span::Span;
use super::view::{Cursor, StateView};

/// A scan of one group.
#[derive(Debug, Clone)]
pub(crate) struct ScanQuery<'a> {
    /// The group.
    pub(crate) group: GroupId,
    /// Its shards.
    pub(crate) shards: Range<ShardId>,
    /// Only keys that begin with it.
    pub(crate) prefix: &'a [u8],
    /// Bounds, order and form of the items.
    pub(crate) listing: &'a Listing,
    /// Only keys that come after it in that order.
    pub(crate) after: Option<&'a [u8]>,
    /// The maximum number of items. 0 is treated as 1, so that a page with `more` is never empty.
    pub(crate) limit: u32,
    /// Key and value bytes that a page does not exceed, unless its first item alone does.
    pub(crate) bytes_max: u32,
}

impl ScanQuery<'_> {
    /// The keys whose items come after the item `after`.
    fn span(&self, after: Option<&[u8]>) -> Span {
        let span = Span::new(self.prefix, &self.listing.bounds);
        match after.and_then(|after| self.listing.folder(self.prefix, after)) {
            _ if self.listing.reverse => span.below(after),
            Some(folder) => span.above_prefix(folder),
            None => span.above(after),
        }
    }

    /// Adds an item to a page that has `bytes`. If the page is full, sets `more` instead.
    fn add(&self, page: &mut Page, bytes: &mut u64, item: Item) {
        *bytes += (item.key.len() + item.value.len()) as u64;
        let is_full =
            page.items.len() as u64 >= u64::from(self.limit) || *bytes > u64::from(self.bytes_max);
        page.more = is_full && !page.items.is_empty();
        if !page.more {
            page.items.push(item);
        }
    }

    /// The next item that has not expired at `now`.
    fn take(&self, cursor: &mut impl Cursor, now: WallMs) -> Result<Option<Item>, PortError> {
        let advance = if self.listing.reverse {
            Cursor::prev
        } else {
            Cursor::next
        };
        while let Some((stored_key, stored)) = advance(cursor)? {
            let stored = decode_value(&stored_key, &stored)?;
            if stored.is_expired(now) {
                continue;
            }
            let (mut key, mut value) = (user_key(&stored_key), stored.value);
            if !self.listing.has_values() {
                // A copy, since the key may share its buffer with the value.
                key =
                    Bytes::copy_from_slice(self.listing.folder(self.prefix, &key).unwrap_or(&key));
                value = Bytes::new();
            }
            let (version, expires_at) = (stored.version, stored.expires_at);
            return Ok(Some(Item {
                key,
                value,
                version,
                expires_at,
            }));
        }
        Ok(None)
    }
}

/// The record of `group`; zero if it has applied nothing.
///
/// # Errors
/// Any error of the view; `Corrupt` if the stored bytes are not a valid group record.
pub(crate) fn group_record<V: StateView>(
    view: &V,
    group: GroupId,
) -> Result<GroupRecord, PortError> {
    let key = group_key(group);
    match view.get(&key)? {
        Some(stored) => decode_group(&key, &stored),
        None => Ok(GroupRecord::default()),
    }
}

/// The value of `key`, which `group` serves.
///
/// # Errors
/// Any error of the view; `Corrupt` if the stored bytes are not a valid value.
pub(crate) fn get<V: StateView>(view: &V, group: GroupId, key: &[u8]) -> Result<Answer, PortError> {
    let stored_key = data_key(shard_for(group, key), key);
    let Some(stored) = view.get(&stored_key)? else {
        return Ok(Answer::Absent);
    };
    let stored = decode_value(&stored_key, &stored)?;
    if stored.expires_at.is_some() && stored.is_expired(group_record(view, group)?.stamp) {
        return Ok(Answer::Absent);
    }
    Ok(Answer::Value {
        value: stored.value,
        version: stored.version,
        expires_at: stored.expires_at,
    })
}

/// The page that `query` asks for: a merge of its shards, each in order already.
///
/// Costs one seek per shard and one step per item. A run of empty shards costs one seek. A folder
/// costs a seek in each shard that has keys in it.
///
/// # Errors
/// As [`get`].
pub(crate) fn scan<V: StateView>(view: &V, query: &ScanQuery<'_>) -> Result<Page, PortError> {
    let record = group_record(view, query.group)?;
    let now = record.stamp;
    let mut page = empty_page(query.group, record.applied.index);
    let (span, reverse) = (query.span(query.after), query.listing.reverse);
    let mut cursors = Vec::new();
    let mut heads = BinaryHeap::new();
    let mut next = query.shards.start.0;
    while next < query.shards.end.0
        && let Some((from, to)) = span.in_shard(next)
    {
        let shard = next;
        next += 1;
        let mut cursor = view.range(from, to);
        if let Some(item) = query.take(&mut cursor, now)? {
            heads.push(Head {
                item,
                cursor: cursors.len(),
                reverse,
            });
            cursors.push((shard, cursor));
        } else if !reverse {
            match cursor.key_after_range().as_deref().and_then(shard_in) {
                Some(next_shard) => next = next.max(next_shard.0),
                None => break,
            }
        }
    }

    let mut bytes = 0;
    while let Some(head) = heads.pop() {
        let folder = query.listing.folder(query.prefix, &head.item.key);
        let rest = folder.map(|folder| query.span(Some(folder)));
        if page
            .items
            .last()
            .is_none_or(|last| last.key != head.item.key)
        {
            query.add(&mut page, &mut bytes, head.item);
        }
        if page.more {
            break;
        }
        let (shard, cursor) = &mut cursors[head.cursor];
        if let Some(rest) = rest {
            let Some((from, to)) = rest.in_shard(*shard) else {
                break;
            };
            *cursor = view.range(from, to);
        }
        if let Some(item) = query.take(cursor, now)? {
            heads.push(Head { item, ..head });
        }
    }
    Ok(page)
}

/// Like [`scan`], but returns the items shard by shard. `query.after` applies only to the first
/// shard.
///
/// Costs a seek for each shard that it reaches, and one step per item.
///
/// # Errors
/// As [`get`].
pub(crate) fn scan_shards<V: StateView>(
    view: &V,
    query: &ScanQuery<'_>,
) -> Result<Page, PortError> {
    let record = group_record(view, query.group)?;
    let mut page = empty_page(query.group, record.applied.index);
    let (mut bytes, mut next, mut after) = (0, query.shards.start.0, query.after);
    while next < query.shards.end.0 {
        let shard = next;
        next += 1;
        let Some((from, to)) = query.span(after.take()).in_shard(shard) else {
            continue;
        };
        let mut cursor = view.range(from, to);
        while let Some(item) = query.take(&mut cursor, record.stamp)? {
            query.add(&mut page, &mut bytes, item);
            if page.more {
                return Ok(page);
            }
        }
        match cursor.key_after_range().as_deref().and_then(shard_in) {
            Some(next_shard) => next = next.max(next_shard.0),
            None => break,
        }
    }
    Ok(page)
}

/// A page without items, read when `group` had applied everything up to `applied`.
fn empty_page(group: GroupId, applied: LogIndex) -> Page {
    #[cfg(feature = "mutants")]
    let applied = mutants::cursor_ahead(applied).unwrap_or(applied);
    Page {
        cursor: alloc::vec![(group, applied)],
        ..Page::default()
    }
}

/// The next item of a shard.
struct Head {
    item: Item,
    cursor: usize,
    reverse: bool,
}

impl Ord for Head {
    /// The item that comes first in the page is the greatest.
    fn cmp(&self, other: &Self) -> Ordering {
        let ascending = self.item.key.cmp(&other.item.key);
        if self.reverse {
            ascending
        } else {
            ascending.reverse()
        }
    }
}

impl PartialOrd for Head {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Head {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Head {}

#[cfg(test)]
mod tests;
