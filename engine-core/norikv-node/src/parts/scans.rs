//! Scans by scatter-gather: asks every group for a page, and merges the pages into one.
//!
//! **Invariant: a page never skips a key.** Each group sends about its share of the page. If a
//! group has more keys than it sent, the page ends at the last key that it sent; if several have,
//! at the first of these. **The cursor never skips a change**: all changes that the page does
//! not show come after it.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_protocol::{Answer, Failure, Item, Page, Scan};
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono};

use super::context::Context;
use super::context::metrics::CallKind;
use super::ids::ScanId;
use super::limits::PARTS_PER_PAGE;
use super::requests::{Client, NewRequest};
use crate::RequestId;
use crate::wire::Work;

/// The scans in progress.
#[derive(Debug, Default)]
pub(crate) struct Scans {
    next: u64,
    by_id: BTreeMap<ScanId, ScatterGather>,
}

/// A scan that waits for its groups.
#[derive(Debug)]
struct ScatterGather {
    request: RequestId,
    started: Mono,
    limit: u32,
    reverse: bool,
    missing: u32,
    /// The cursor of the previous page.
    cursor: Vec<(GroupId, LogIndex)>,
    parts: Vec<Page>,
    /// The bytes of the items in `parts`.
    bytes: u64,
}

impl Scans {
    /// Registers a scan. Returns the request for each group.
    pub(crate) fn start(
        &mut self,
        cx: &Context,
        request: RequestId,
        call: Scan,
        deadline: Mono,
    ) -> impl Iterator<Item = NewRequest> + use<> {
        let limit = call.limit.min(cx.config.limits.scan_items_max);
        let groups = cx.router.groups();
        let scan = ScatterGather {
            request,
            started: cx.now,
            limit,
            reverse: call.listing.reverse,
            missing: groups,
            cursor: call.cursor,
            parts: Vec::new(),
            bytes: 0,
        };
        self.next += 1;
        let id = ScanId(self.next);
        self.by_id.insert(id, scan);
        let Scan {
            prefix,
            after,
            consistency,
            listing,
            ..
        } = call;
        // Every group may have keys in every folder.
        let limit = match listing.delimiter {
            Some(_) => share(limit, groups).max(limit.min(FOLDERS_PER_GROUP)),
            None => share(limit, groups),
        };
        let work = if listing.is_plain() {
            Work::Scan {
                prefix,
                after,
                limit,
                consistency,
            }
        } else {
            Work::List {
                prefix,
                listing: Box::new(listing),
                after,
                limit,
                consistency,
            }
        };
        cx.data_groups()
            .map(move |group| NewRequest::new(group, work.clone(), Client::Scan(id), deadline))
    }

    /// Collects a group's page, and answers the scan after the last one. The first failure fails
    /// the scan.
    pub(crate) fn gather(&mut self, cx: &mut Context, id: ScanId, result: Result<Answer, Failure>) {
        let bytes_max = u64::from(cx.config.limits.scan_bytes_max) * u64::from(PARTS_PER_PAGE);
        let Some(scan) = self.by_id.get_mut(&id) else {
            return;
        };
        let result = match result {
            Ok(Answer::Page(page)) => {
                scan.bytes += page.items.iter().map(size).sum::<u64>();
                scan.parts.push(page);
                scan.missing -= 1;
                if scan.missing > 0 && scan.bytes <= 2 * bytes_max {
                    return;
                }
                let mut page = merge(scan.parts.drain(..), scan.limit, bytes_max, scan.reverse);
                if scan.missing > 0 {
                    // Merging early frees the items that cannot be in the page.
                    scan.bytes = page.items.iter().map(size).sum();
                    return scan.parts.push(page);
                }
                lower(&mut page.cursor, &scan.cursor);
                Ok(Answer::Page(page))
            }
            Ok(_) => Err(Failure::refused(
                ErrorKind::Internal,
                "a scan was answered with something else",
            )),
            Err(failure) => Err(failure),
        };
        if let Some(scan) = self.by_id.remove(&id) {
            cx.reply_to_host(scan.request, CallKind::Scan, scan.started, result);
        }
    }
}

/// How many items each of `groups` is asked for. Keys are spread evenly, so a page rarely needs
/// more than twice a group's share plus 16. If it does, the page ends early and the next page
/// continues.
const fn share(limit: u32, groups: u32) -> u32 {
    let fair = limit / groups * 2 + 16;
    if fair < limit { fair } else { limit }
}

/// Merges the pages and returns the first `limit` items, up to `bytes_max`; the first item always
/// fits. Stops at the point beyond which a group's page may be missing keys.
fn merge(pages: impl Iterator<Item = Page>, limit: u32, bytes_max: u64, reverse: bool) -> Page {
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
    // Several groups may list the same folder.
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

/// Takes the lower position of each group.
fn lower(cursor: &mut [(GroupId, LogIndex)], before: &[(GroupId, LogIndex)]) {
    let before: BTreeMap<GroupId, LogIndex> = before.iter().copied().collect();
    for (group, index) in cursor {
        if let Some(earlier) = before.get(group) {
            *index = (*index).min(*earlier);
        }
    }
}

/// Bounds the seeks of one page of a tree.
const FOLDERS_PER_GROUP: u32 = 100;

#[cfg(test)]
mod tests;
