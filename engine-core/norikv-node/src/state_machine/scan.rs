//! Lookups in the state of one group.

use core::cmp::{Ordering, Reverse};
use core::ops::Range;

use alloc::collections::BinaryHeap;
use alloc::vec::Vec;

use norikv_placement::shard_for;
use norikv_protocol::{Answer, Item, Page};
use norikv_types::{GroupId, LogIndex, ShardId, WallMs};

#[cfg(feature = "mutants")]
use super::mutants;
use crate::PortError;

use super::keys::{data_key, group_key, shard_in, successor, user_key};
use super::records::{GroupRecord, decode_group, decode_value};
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
    /// Only keys above it.
    pub(crate) after: Option<&'a [u8]>,
    /// The maximum number of items. 0 is treated as 1, so that a page with `more` is never empty.
    pub(crate) limit: u32,
    /// Key and value bytes that a page does not exceed, unless its first item alone does.
    pub(crate) bytes_max: u32,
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
/// Costs one seek per shard and one step per item. A run of empty shards costs one seek.
///
/// # Errors
/// As [`get`].
pub(crate) fn scan<V: StateView>(view: &V, query: &ScanQuery<'_>) -> Result<Page, PortError> {
    let record = group_record(view, query.group)?;
    let now = record.stamp;
    let mut page = empty_page(query.group, record.applied.index);
    let Some((from, to)) = bounds(query.prefix, query.after) else {
        return Ok(page);
    };
    let mut cursors = Vec::new();
    let mut heads = BinaryHeap::new();
    let mut next = query.shards.start.0;
    while next < query.shards.end.0 {
        let shard = next;
        next += 1;
        let mut cursor = range(view, shard, &from, to.as_deref());
        if let Some(head) = Head::take(&mut cursor, cursors.len(), now)? {
            heads.push(Reverse(head));
            cursors.push(cursor);
        } else {
            match cursor.key_after_range().as_deref().and_then(shard_in) {
                Some(next_shard) => next = next.max(next_shard.0),
                None => break,
            }
        }
    }

    let limit = usize::try_from(query.limit.max(1)).unwrap_or(usize::MAX);
    let mut bytes = 0;
    while let Some(Reverse(head)) = heads.pop() {
        bytes += (head.item.key.len() + head.item.value.len()) as u64;
        let full = page.items.len() >= limit || bytes > u64::from(query.bytes_max);
        if full && !page.items.is_empty() {
            page.more = true;
            break;
        }
        page.items.push(head.item);
        if let Some(cursor) = cursors.get_mut(head.cursor)
            && let Some(next) = Head::take(cursor, head.cursor, now)?
        {
            heads.push(Reverse(next));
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
    let limit = usize::try_from(query.limit.max(1)).unwrap_or(usize::MAX);
    let (mut bytes, mut next, mut after) = (0, query.shards.start.0, query.after);
    while next < query.shards.end.0 {
        let shard = next;
        next += 1;
        let Some((from, to)) = bounds(query.prefix, after.take()) else {
            continue;
        };
        let mut cursor = range(view, shard, &from, to.as_deref());
        while let Some(head) = Head::take(&mut cursor, 0, record.stamp)? {
            bytes += (head.item.key.len() + head.item.value.len()) as u64;
            let full = page.items.len() >= limit || bytes > u64::from(query.bytes_max);
            if full && !page.items.is_empty() {
                page.more = true;
                return Ok(page);
            }
            page.items.push(head.item);
        }
        match cursor.key_after_range().as_deref().and_then(shard_in) {
            Some(next_shard) => next = next.max(next_shard.0),
            None => break,
        }
    }
    Ok(page)
}

/// The keys of a shard from `from` on, below `to`.
fn range<V: StateView>(view: &V, shard: u16, from: &[u8], to: Option<&[u8]>) -> V::Cursor {
    let end = match to {
        Some(to) => data_key(ShardId(shard), to),
        None => data_key(ShardId(shard + 1), &[]),
    };
    view.range(data_key(ShardId(shard), from), end)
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

/// The inclusive lower bound and the exclusive upper bound of a scan. The upper bound is `None` if
/// the scan has none. Returns `None` if no key can match.
fn bounds(prefix: &[u8], after: Option<&[u8]>) -> Option<(Vec<u8>, Option<Vec<u8>>)> {
    let to = successor(prefix);
    let from = match after {
        Some(after) if after >= prefix => {
            let mut from = Vec::with_capacity(after.len() + 1);
            from.extend_from_slice(after);
            from.push(0);
            from
        }
        _ => prefix.to_vec(),
    };
    let empty = to.as_ref().is_some_and(|to| from >= *to);
    (!empty).then_some((from, to))
}

/// The next item of a shard.
struct Head {
    item: Item,
    cursor: usize,
}

impl Head {
    /// The next item that has not expired at `now`.
    fn take<C: Cursor>(
        cursor: &mut C,
        number: usize,
        now: WallMs,
    ) -> Result<Option<Self>, PortError> {
        while let Some((stored_key, stored)) = cursor.next()? {
            let stored = decode_value(&stored_key, &stored)?;
            if stored.is_expired(now) {
                continue;
            }
            let item = Item {
                key: user_key(&stored_key),
                value: stored.value,
                version: stored.version,
                expires_at: stored.expires_at,
            };
            return Ok(Some(Self {
                item,
                cursor: number,
            }));
        }
        Ok(None)
    }
}

impl Ord for Head {
    /// Orders by key; no two shards have a key in common.
    fn cmp(&self, other: &Self) -> Ordering {
        self.item.key.cmp(&other.item.key)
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
