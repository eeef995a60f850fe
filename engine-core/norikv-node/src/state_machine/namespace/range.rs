//! Evaluates a [`Range`].
//!
//! Values are read last, and only for the items that are returned. So a count reads none, and neither does
//! the part of a first page that describes the later ones, unless those keys have changed since its revision.

use alloc::vec::Vec;
use core::mem;
use core::ops::ControlFlow::{Break, Continue};

use bytes::Bytes;
use norikv_protocol::namespace::{
    KeyValue, Position, Range, RangePage, Rejection, SortTarget, limits,
};

use super::Namespace;
use super::counts::Counting;
use super::generations::Bookmark;
use super::records::item_bytes;
use super::store::{Abort, Direction};
use crate::state_machine::view::StateView;

/// How much of a range is wanted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Extent {
    /// All of it, for a transaction.
    Whole,
    /// This many bytes, and the totals of the whole range.
    FirstPage(u32),
    /// This many bytes. The range's limit is the number of items that are left.
    NextPage(u32),
}

/// What the steps of a range have found so far.
#[derive(Debug, Default)]
pub(super) struct RangeProgress {
    page: RangePage,
    bookmark: Bookmark,
    pub(super) known: Option<Counting>,
    /// The items of all pages, in a scan.
    selected: u64,
    /// The size of the selected items, or of the candidates.
    bytes: u64,
    /// The items of a sort that are not in the page yet.
    candidates: Vec<(KeyValue, Position)>,
    /// The candidates are final, and the first is at their end.
    is_sorted: bool,
}

impl<V: StateView> Namespace<'_, V> {
    /// Leaves `progress` ready for another range, unless it pauses.
    pub(super) fn read_range(
        &self,
        range: &Range,
        extent: Extent,
        progress: &mut RangeProgress,
    ) -> Result<RangePage, Abort> {
        progress.page.revision = range.revision.unwrap_or_else(|| self.revision());
        match (range.revision, extent) {
            (None, _) => {}
            (Some(revision), Extent::NextPage(_)) => self.head.check_continued(revision)?,
            (Some(revision), _) => self.head.check_readable(revision)?,
        }
        match (range.sort.target, range.sort.is_descending, extent) {
            (SortTarget::Key, false, _) => self.scan(range, extent, Direction::Ascending, progress),
            _ if range.count_only => self.scan(range, extent, Direction::Ascending, progress),
            (SortTarget::Key, true, Extent::FirstPage(_) | Extent::NextPage(_)) => {
                self.scan(range, extent, Direction::Descending, progress)
            }
            (SortTarget::Key, true, Extent::Whole)
            | (
                SortTarget::Version
                | SortTarget::CreateRevision
                | SortTarget::ModRevision
                | SortTarget::Value,
                ..,
            ) => self.sort(range, progress),
        }?;
        Ok(mem::take(progress).page)
    }

    /// Fills the page from a scan that has the wanted order.
    fn scan(
        &self,
        range: &Range,
        extent: Extent,
        direction: Direction,
        progress: &mut RangeProgress,
    ) -> Result<(), Abort> {
        let limit = range.limit.unwrap_or(u64::MAX);
        let bytes_max = match extent {
            Extent::Whole => u64::MAX,
            Extent::FirstPage(bytes) | Extent::NextPage(bytes) => {
                bytes.min(limits::PAGE_BYTES).into()
            }
        };
        let RangeProgress {
            page,
            bookmark,
            known,
            selected,
            bytes,
            ..
        } = progress;
        let keys = (&range.keys, page.revision, direction);
        // With a known count the scan ends at the first key after the page, so a later step only counts.
        let is_known = known.is_some();
        if !(is_known && page.has_more) {
            self.visit_keys(keys, bookmark, |generation| {
                // Past the limit, the version of a key matters only if a filter may leave it out.
                page.has_more |= !range.count_only && *selected == limit && !range.has_filters();
                if is_known && page.has_more {
                    return Ok(Break(()));
                }
                if range.count_only || page.has_more {
                    page.count += 1;
                    return Ok(Continue(()));
                }
                // This may pause, and the key then comes again. So it is counted afterwards.
                self.rewind(generation, page.revision)?;
                page.count += 1;
                let record = &generation.record;
                let item = record.describe(mem::take(&mut generation.key));
                if !range.accepts(&item) {
                    return Ok(Continue(()));
                }
                if *selected == limit {
                    page.has_more = true;
                    return Ok(Continue(()));
                }
                *selected += 1;
                let value_bytes = if range.keys_only {
                    0
                } else {
                    record.value_bytes
                };
                page.protobuf_bytes += item.protobuf_bytes(value_bytes);
                *bytes += item_bytes(&item.key, value_bytes);
                if *bytes <= bytes_max || page.items.is_empty() {
                    page.items
                        .push(self.returned(range, item, record.position)?);
                }
                // The first page has given the totals, so a later one costs only its own items.
                if matches!(extent, Extent::NextPage(_))
                    && (*bytes >= bytes_max || *selected == limit)
                {
                    *selected = limit;
                    return Ok(Break(()));
                }
                Ok(Continue(()))
            })?;
        }
        if let Some(known) = known.as_mut().filter(|_| page.has_more) {
            page.count = self.count_with(known, range, page.revision)?;
        }
        assert!(*selected <= limit, "a range returns no more than its limit");
        page.remaining = *selected - page.items.len() as u64;
        if matches!(extent, Extent::NextPage(_)) {
            (page.count, page.protobuf_bytes) = (0, 0);
        }
        Ok(())
    }

    /// Fills the page with the first items in any other order. Its memory does not grow with the range.
    fn sort(&self, range: &Range, progress: &mut RangeProgress) -> Result<(), Abort> {
        if !progress.is_sorted {
            self.find_candidates(range, progress)?;
            progress.page.has_more |= keep_first(range, &mut progress.candidates);
            progress.candidates.reverse();
            progress.is_sorted = true;
        }
        while let Some((item, position)) = progress.candidates.pop() {
            let item = self.returned(range, item, position)?;
            progress.page.protobuf_bytes += item.protobuf_bytes(item.value.len() as u64);
            progress.page.items.push(item);
            self.store.meter.check()?;
        }
        Ok(())
    }

    fn find_candidates(&self, range: &Range, progress: &mut RangeProgress) -> Result<(), Abort> {
        let RangeProgress {
            page,
            bookmark,
            bytes,
            candidates,
            ..
        } = progress;
        let keys = (&range.keys, page.revision, Direction::Ascending);
        self.visit_keys(keys, bookmark, |generation| {
            self.rewind(generation, page.revision)?;
            page.count += 1;
            let record = &generation.record;
            let mut item = record.describe(Bytes::copy_from_slice(&generation.key));
            if !range.accepts(&item) {
                return Ok(Continue(()));
            }
            if range.sort.target == SortTarget::Value {
                item = self.item_at(record.position)?;
            }
            *bytes += item.bytes();
            candidates.push((item, record.position));
            if *bytes > 2 * limits::RESPONSE_BYTES {
                page.has_more |= keep_first(range, candidates);
                *bytes = candidates.iter().map(|(item, _)| item.bytes()).sum();
                if *bytes > limits::RESPONSE_BYTES {
                    return Err(Rejection::ResponseTooLarge.into());
                }
            }
            Ok(Continue(()))
        })
    }

    /// Completes an item for the response. The result shares no memory with the storage.
    fn returned(&self, range: &Range, mut item: KeyValue, at: Position) -> Result<KeyValue, Abort> {
        if range.keys_only {
            (item.key, item.value) = (Bytes::copy_from_slice(&item.key), Bytes::new());
        } else {
            item = self.item_at(at)?;
        }
        self.store.budget.respond(item.bytes())?;
        Ok(item)
    }
}

/// Sorts `candidates`, and cuts them to the range's limit. Returns whether there were more.
fn keep_first(range: &Range, candidates: &mut Vec<(KeyValue, Position)>) -> bool {
    candidates.sort_unstable_by(|(left, _), (right, _)| range.sort.compare(left, right));
    let limit = range.limit.and_then(|limit| usize::try_from(limit).ok());
    let limit = limit.unwrap_or(usize::MAX);
    let has_more = candidates.len() > limit;
    candidates.truncate(limit);
    has_more
}
