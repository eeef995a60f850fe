//! Reads a page of keys in byte order. Values are stored by shard, so this merges sorted sources: the
//! node's key index (`index.rs`), and each shard of the groups that are not indexed yet.
//!
//! With a delimiter, keys that share a common prefix are listed once. The API calls that a *folder*.
//!
//! **Invariant: a page's keys, values and cursor come from one view.**

use core::cmp::Ordering;
use core::ops::Range;

use alloc::collections::BinaryHeap;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_placement::{shard_of, shard_of_prefix};
use norikv_protocol::{Bounds, Item, Listing, Page, Response};
use norikv_types::{GroupId, ShardId, WallMs};

#[cfg(feature = "mutants")]
use super::mutants;
use crate::PortError;

use super::index::{IndexedGroups, needs_index, value_length};
use super::keys::{INDEX_PREFIX, data_key, data_prefix, shard_in, successor};
use super::lock_table::Covered;
use super::lookup::get;
use super::records::{corrupt, decode_value};
use super::span::Span;
use super::view::{Cursor, GroupState, StateView};

/// The keys that a page may have, and its size.
#[derive(Debug, Clone)]
pub(crate) struct ScanQuery<'a> {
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

/// The page that `query` asks for among the keys of `groups`, which ascend and come with their shards.
///
/// Costs one seek in the key index, and a lookup for each value in the page. A group that the index lacks
/// costs a seek for each shard, or for each run of empty shards. So do all groups if the index has
/// mostly keys of others. A folder costs a seek in each source that has keys in it.
///
/// # Errors
/// Any error of the view; `Corrupt` if the stored bytes are not a valid value.
pub(crate) fn scan<V: StateView>(
    view: &V,
    groups: impl IntoIterator<Item = (GroupId, Range<ShardId>), IntoIter: Clone>,
    query: &ScanQuery<'_>,
) -> Result<Page, PortError> {
    let groups = groups.into_iter();
    let mut uses_index = true;
    // A second pass reads the shards instead, if the key index had mostly keys of other groups.
    loop {
        let mut merge = Merge {
            view,
            query,
            span: query.span(query.after),
            indexed: IndexedGroups::with_capacity(groups.size_hint().0),
            sources: Vec::new(),
            heads: BinaryHeap::new(),
        };
        let mut page = Page::default();
        page.cursor.reserve(groups.size_hint().0);
        let only_shard = shard_of_prefix(query.prefix);
        for (group, mut shards) in groups.clone() {
            let GroupState { record, is_indexed } = add_to_cursor(view, group, &mut page)?;
            // If the prefix lies in one shard, that is the cheaper source of values. The key index is
            // cheaper for keys alone.
            if is_indexed && uses_index && (only_shard.is_none() || !query.listing.has_values()) {
                merge.indexed.add(shards, record.timestamp);
                continue;
            }
            if let Some(only) = only_shard.filter(|_| needs_index(&shards)) {
                shards = shards.start.max(only)..shards.end.min(ShardId(only.0 + 1));
            }
            merge.open_shards(shards, record.timestamp)?;
        }
        if !merge.indexed.is_empty() {
            merge.open(Place::Index)?;
        }
        merge.fill(&mut page)?;
        if !merge.indexed.has_given_up() {
            return Ok(page);
        }
        uses_index = false;
    }
}

/// Like [`scan`] for one group, but returns the items shard by shard. `query.after` applies only to
/// the first shard.
///
/// Costs a seek for each shard that it reaches, and one step per item.
///
/// # Errors
/// As [`scan`].
pub(crate) fn scan_shards<V: StateView>(
    view: &V,
    group: GroupId,
    shards: &Range<ShardId>,
    query: &ScanQuery<'_>,
) -> Result<Page, PortError> {
    let mut page = Page::default();
    let now = add_to_cursor(view, group, &mut page)?.record.timestamp;
    let mut bytes = 0;
    let mut next = shards.start.0;
    let mut after = query.after;
    while next < shards.end.0 {
        let place = Place::Shard(ShardId(next), now);
        next += 1;
        let Some(mut source) = Source::open(view, place, &query.span(after.take())) else {
            continue;
        };
        while let Some((item, size)) = source.next(query, &mut IndexedGroups::default())? {
            if !query.try_reserve(&mut page, &mut bytes, size) {
                return Ok(page);
            }
            page.items.push(item);
        }
        match source.next_shard() {
            Some(shard) => next = next.max(shard.0),
            None => break,
        }
    }
    Ok(page)
}

/// Like [`scan`], for those of `keys` that exist. They ascend, and each comes with its group, one of `groups`.
///
/// # Errors
/// As [`scan`].
pub(crate) fn scan_keys<'k, V: StateView>(
    view: &V,
    groups: &[GroupId],
    keys: impl Iterator<Item = (GroupId, &'k Bytes)>,
    query: &ScanQuery<'_>,
) -> Result<Page, PortError> {
    let mut page = Page::default();
    for &group in groups {
        add_to_cursor(view, group, &mut page)?;
    }
    let mut bytes = 0;
    for (group, key) in keys {
        let Response::Value {
            value,
            version,
            expires_at,
        } = get(view, group, key)?
        else {
            continue;
        };
        let value = if query.listing.has_values() {
            value
        } else {
            Bytes::new()
        };
        if !query.try_reserve(&mut page, &mut bytes, (key.len() + value.len()) as u64) {
            break;
        }
        let key = key.clone();
        page.items.push(Item {
            key,
            value,
            version,
            expires_at,
        });
    }
    Ok(page)
}

/// The keys that a scan has yet to list after the item `after`.
pub(crate) fn remaining_range(prefix: &[u8], listing: &Listing, after: Option<&[u8]>) -> Bounds {
    span_after(prefix, listing, after).into_bounds()
}

/// The keys that decide the page after the item `after`. If it has more, it ends with the item `last`.
pub(crate) fn range_of_page(
    prefix: &[u8],
    listing: &Listing,
    after: Option<&[u8]>,
    last: Option<&[u8]>,
) -> Bounds {
    let mut range = remaining_range(prefix, listing, after);
    let Some(last) = last else { return range };
    if listing.reverse {
        range.from = range.from.max(Some(Bytes::copy_from_slice(last)));
    } else {
        let end = listing
            .folder(prefix, last)
            .map_or_else(|| Some([last, &[0]].concat()), successor);
        range.to = range.to.into_iter().chain(end.map(Bytes::from)).min();
    }
    range
}

fn span_after(prefix: &[u8], listing: &Listing, after: Option<&[u8]>) -> Span {
    let span = Span::new(prefix, &listing.bounds);
    match after.and_then(|after| listing.folder(prefix, after)) {
        _ if listing.reverse => span.below(after),
        Some(folder) => span.above_prefix(folder),
        None => span.above(after),
    }
}

/// Reads the state of `group`, and adds its applied index to the page's cursor.
fn add_to_cursor<V: StateView>(
    view: &V,
    group: GroupId,
    page: &mut Page,
) -> Result<GroupState, PortError> {
    let state = view.group(group)?;
    let applied = state.record.applied.index;
    #[cfg(feature = "mutants")]
    let applied = mutants::cursor_ahead(applied).unwrap_or(applied);
    page.cursor.push((group, applied));
    Ok(state)
}

impl ScanQuery<'_> {
    /// The keys whose locks the scan waits for: its whole range, not only the page. A range deletion
    /// and a backup take the page's cursor for all of them.
    pub(crate) const fn covered(&self) -> Covered<'_> {
        Covered::Range(self.prefix, Some(&self.listing.bounds))
    }

    /// The keys whose items come after the item `after`.
    fn span(&self, after: Option<&[u8]>) -> Span {
        span_after(self.prefix, self.listing, after)
    }

    /// Counts an item of `size` in a page that has `bytes`. If the page is full, sets `more` and
    /// returns false.
    fn try_reserve(&self, page: &mut Page, bytes: &mut u64, size: u64) -> bool {
        *bytes = bytes.saturating_add(size);
        let is_full =
            page.items.len() as u64 >= u64::from(self.limit) || *bytes > u64::from(self.bytes_max);
        page.more = is_full && !page.items.is_empty();
        !page.more
    }
}

/// The sources of a page, and the next item of each.
struct Merge<'a, V: StateView> {
    view: &'a V,
    query: &'a ScanQuery<'a>,
    span: Span,
    indexed: IndexedGroups,
    sources: Vec<Source<V::Cursor>>,
    heads: BinaryHeap<Head>,
}

impl<V: StateView> Merge<'_, V> {
    fn open_shards(&mut self, shards: Range<ShardId>, now: WallMs) -> Result<(), PortError> {
        let mut next = shards.start.0;
        while next < shards.end.0 {
            let empty = self.open(Place::Shard(ShardId(next), now))?;
            next += 1;
            if let Some(empty) = empty.filter(|_| !self.query.listing.reverse) {
                next = empty
                    .next_shard()
                    .map_or(shards.end.0, |shard| next.max(shard.0));
            }
        }
        Ok(())
    }

    /// Adds a source to the merge. Returns it instead if it has no item.
    fn open(&mut self, place: Place) -> Result<Option<Source<V::Cursor>>, PortError> {
        let Some(mut source) = Source::open(self.view, place, &self.span) else {
            return Ok(None);
        };
        let Some((item, size)) = source.next(self.query, &mut self.indexed)? else {
            return Ok(Some(source));
        };
        self.heads.push(Head {
            item,
            size,
            source: self.sources.len(),
            reverse: self.query.listing.reverse,
        });
        self.sources.push(source);
        Ok(None)
    }

    fn fill(&mut self, page: &mut Page) -> Result<(), PortError> {
        let query = self.query;
        let mut bytes = 0;
        while let Some(head) = self.heads.pop() {
            let source = &mut self.sources[head.source];
            let folder = query.listing.folder(query.prefix, &head.item.key);
            let rest = folder.map(|folder| query.span(Some(folder)));
            // Several sources may list the same folder.
            if (page.items.last()).is_none_or(|last| last.key != head.item.key) {
                if !query.try_reserve(page, &mut bytes, head.size) {
                    break;
                }
                page.items.push(match source.place {
                    Place::Index if query.listing.has_values() => with_value(self.view, head.item)?,
                    Place::Shard(..) | Place::Index => head.item,
                });
            }
            if let Some(rest) = rest {
                match Source::open(self.view, source.place, &rest) {
                    Some(after_folder) => *source = after_folder,
                    // The range ends with this folder, for every source.
                    None => break,
                }
            }
            if let Some((item, size)) = source.next(query, &mut self.indexed)? {
                self.heads.push(Head { item, size, ..head });
            }
        }
        Ok(())
    }
}

/// Completes an item from the index.
fn with_value<V: StateView>(view: &V, item: Item) -> Result<Item, PortError> {
    let key = data_key(shard_of(&item.key), &item.key);
    let record = view.get(&key)?.unwrap_or_default();
    let stored = decode_value(&key, record)?;
    if stored.version != item.version {
        return Err(corrupt(&key, &stored.value));
    }
    let value = stored.value;
    Ok(Item { value, ..item })
}

/// Where clients' keys are stored in byte order.
#[derive(Clone, Copy)]
enum Place {
    /// With the replicated time of its group.
    Shard(ShardId, WallMs),
    Index,
}

/// The keys of a span in one place.
struct Source<C> {
    place: Place,
    /// The length of the place's prefix in stored keys.
    prefix_len: usize,
    cursor: C,
}

impl<C: Cursor> Source<C> {
    /// `None` if no key can match.
    fn open<V>(view: &V, place: Place, span: &Span) -> Option<Self>
    where
        V: StateView<Cursor = C>,
    {
        let prefix: &[u8] = match place {
            Place::Shard(shard, _) => &data_prefix(shard),
            Place::Index => INDEX_PREFIX,
        };
        let (from, to) = span.after_prefix(prefix)?;
        Some(Self {
            place,
            prefix_len: prefix.len(),
            cursor: view.range(from, to),
        })
    }

    /// The next item that has not expired, and its size in a page. An item from the index is of
    /// one of the `indexed` groups, and still lacks its value.
    fn next(
        &mut self,
        query: &ScanQuery<'_>,
        indexed: &mut IndexedGroups,
    ) -> Result<Option<(Item, u64)>, PortError> {
        let listing = query.listing;
        let advance = if listing.reverse { C::prev } else { C::next };
        while let Some((stored_key, stored)) = advance(&mut self.cursor)? {
            let now = match self.place {
                Place::Shard(_, now) => now,
                Place::Index => match indexed.time_of(&stored_key[self.prefix_len..]) {
                    Some(now) => now,
                    None if indexed.has_given_up() => break,
                    None => continue,
                },
            };
            let stored = decode_value(&stored_key, stored)?;
            if stored.is_expired(now) {
                continue;
            }
            let mut item = Item {
                key: stored_key.slice(self.prefix_len..),
                value: Bytes::new(),
                version: stored.version,
                expires_at: stored.expires_at,
            };
            let value_bytes = match self.place {
                _ if !listing.has_values() => {
                    // A copy, since the key may share its buffer with the value.
                    let name = listing.folder(query.prefix, &item.key);
                    item.key = Bytes::copy_from_slice(name.unwrap_or(&item.key));
                    0
                }
                Place::Index => value_length(&stored_key, &stored.value)?,
                Place::Shard(..) => {
                    item.value = stored.value;
                    item.value.len() as u64
                }
            };
            let size = value_bytes.saturating_add(item.key.len() as u64);
            return Ok(Some((item, size)));
        }
        Ok(None)
    }

    /// After the last item of a shard, in ascending order: the next shard that may have keys.
    fn next_shard(&self) -> Option<ShardId> {
        self.cursor.key_after_range().as_deref().and_then(shard_in)
    }
}

/// The next item of a source.
struct Head {
    item: Item,
    size: u64,
    source: usize,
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
