//! Scans page by page, and watches that continue from a scan.
//!
//! **Invariant: a scan that began on a snapshot returns no page from another state.**
//!
//! **Invariant: a scan and the watch after it show every change exactly once.** Without a snapshot,
//! the pages are read at different times. The watch therefore starts at the first page's log position
//! in each group, and skips events that later pages already include. To do so, it keeps the positions
//! of all pages until it has advanced past them.

mod pin;

use bytes::Bytes;
use norikv_api::{
    CURSOR, CURSOR_IN_BODY, ErrorBody, ItemBody, KeyBody, ONE_SNAPSHOT, SNAPSHOT, WatchLine,
    cursor, items, scan_cursor,
};
use norikv_protocol::{Consistency, Continuity, Item, Listing, Page, WatchEvent};
use norikv_types::{ErrorKind, GroupId, LogIndex};
use serde::de::DeserializeOwned;

use self::pin::Pin;
use super::query::{flag, parameter, range_query};
use super::range_read::{RangeRead, Restarts, consistency_word};
use super::{Call, Client, Watch, foreign};
use crate::Error;
use crate::exchange::Answer;

/// A paginated scan of the keys that begin with a prefix.
///
/// All pages of a linearizable scan show one snapshot. A task renews it for as long as the scan
/// exists, and releases it when the scan is dropped. That task needs a running Tokio runtime: a
/// single-threaded one that is blocked for a minute loses the snapshot.
#[derive(Debug)]
pub struct Scan {
    client: Client,
    prefix: Vec<u8>,
    consistency: Consistency,
    listing: Listing,
    /// The `cursor` of the next request, ready for a query string.
    cursor: Option<String>,
    more: bool,
    /// How many more items the caller wants.
    wanted: u64,
    /// Whether the first page was read from a snapshot; `None` before it.
    is_snapshot: Option<bool>,
    pin: Option<Pin>,
    scanned: ScannedRanges,
}

/// The key ranges that a scan has read, with their positions.
#[derive(Debug, Default)]
pub(super) struct ScannedRanges {
    /// The scan began after this key.
    start_after: Option<Bytes>,
    /// Ascending by key.
    pages: Vec<KeyRange>,
}

/// A key range that was read at the same positions. It begins after the previous range.
#[derive(Debug)]
struct KeyRange {
    /// The last key of the range; `None` if it is unbounded.
    last: Option<Bytes>,
    /// Ascending by group.
    read_at: Vec<(GroupId, LogIndex)>,
}

impl Client {
    /// Scans the keys that begin with `prefix`, in byte order. Sends no request before the first
    /// [`next`](Scan::next).
    #[must_use]
    pub fn scan_all(&self, prefix: &[u8], consistency: Consistency) -> Scan {
        Scan {
            client: self.clone(),
            prefix: prefix.to_vec(),
            consistency,
            listing: Listing::default(),
            cursor: None,
            more: true,
            wanted: u64::MAX,
            is_snapshot: None,
            pin: None,
            scanned: ScannedRanges::default(),
        }
    }
}

/// The items and positions in a response to a scan.
fn parse_page(mut answer: Answer, listing: &Listing) -> Result<Page, String> {
    let cursor = take_cursor(&mut answer);
    let media_type = answer.headers.get("content-type");
    let items = if media_type.is_some_and(|media_type| media_type == items::MEDIA_TYPE) {
        items::decode(answer.body)
    } else if listing.has_values() {
        parse_lines(&answer.body, ItemBody::into_item)
    } else {
        parse_lines(&answer.body, KeyBody::into_item)
    };
    Ok(Page {
        items: items?,
        more: answer.headers.contains_key(CURSOR),
        cursor: cursor::parse(&cursor.ok_or("a scan page without a watch cursor")?)?,
    })
}

/// Removes the watch cursor from the first line of a page.
fn take_cursor(answer: &mut Answer) -> Option<String> {
    let end = answer.body.iter().position(|byte| *byte == b'\n')?;
    match serde_json::from_slice(&answer.body.split_to(end + 1)).ok()? {
        WatchLine::Cursor { cursor } => Some(cursor),
        _ => None,
    }
}

fn parse_lines<L: DeserializeOwned>(
    body: &[u8],
    into_item: fn(L) -> Result<Item, String>,
) -> Result<Vec<Item>, String> {
    let lines = serde_json::Deserializer::from_slice(body).into_iter();
    lines
        .map(|line| into_item(line.map_err(|why| why.to_string())?))
        .collect()
}

impl Scan {
    /// Sets bounds, order and form of the items, before the first page. Without values, each item's
    /// value is empty. [`Listing::folder`] tells a folder from a key.
    #[must_use]
    pub fn with_listing(mut self, listing: Listing) -> Self {
        self.listing = listing;
        self
    }

    /// Limits the scan to keys above `key`, or below it in reverse, to continue an earlier scan.
    #[must_use]
    pub fn after(mut self, key: impl Into<Bytes>) -> Self {
        let key = key.into();
        self.cursor = Some(scan_cursor::plain(&key));
        self.scanned.start_after = Some(key);
        self
    }

    /// Ends the scan after `count` items. If the first page asks for them all, the cluster does not
    /// have to keep a snapshot.
    #[must_use]
    pub const fn with_limit(mut self, count: u64) -> Self {
        self.wanted = count;
        self
    }

    /// Whether all pages show one point in time. This is false before the first page, for a
    /// scan that is not linearizable, and below cluster version 7.
    #[must_use]
    pub const fn is_snapshot(&self) -> bool {
        matches!(self.is_snapshot, Some(true))
    }

    /// Whether there are keys after the last page; true before the first.
    #[must_use]
    pub const fn has_more(&self) -> bool {
        self.more
    }

    /// The next page, of at most `limit` items; `None` when there is none. After an error the same
    /// page may be asked for again.
    ///
    /// # Errors
    /// See [`Error`]. After `snapshot_lost`, discard the earlier pages and start a new scan.
    pub async fn next(&mut self, limit: u32) -> Result<Option<Vec<Item>>, Error> {
        if !self.more || self.wanted == 0 {
            return Ok(None);
        }
        let limit = u32::try_from(self.wanted).map_or(limit, |wanted| wanted.min(limit));
        let page = self.read_page(limit).await?;
        // A page that is followed by more is never empty.
        let end = page.items.last().filter(|_| page.more);
        self.scanned
            .add(end.map(|item| item.key.clone()), page.cursor);
        Ok(Some(page.items))
    }

    /// Like dropping the scan, but waits up to 200 ms for the release of its snapshot. Use it if the
    /// runtime is about to end.
    pub async fn close(self) {
        if let Some(pin) = self.pin {
            pin.release().await;
        }
    }

    /// Returns a cursor from which another client can watch. It is empty before the first page is
    /// read.
    ///
    /// Such a watch repeats some changes that later pages already include. An event is a repeat if
    /// its version is not higher than the version of the scanned item.
    #[must_use]
    pub fn cursor(&self) -> String {
        match self.scanned.lowest() {
            lowest if lowest.is_empty() => String::new(),
            lowest => cursor::format(&lowest),
        }
    }

    /// Watches for changes that the scan did not include. For keys after the last page, these are
    /// all changes since the first page was read.
    ///
    /// After a scan with bounds, with a delimiter or in reverse, the watch reports all changes of
    /// the prefix since the first page was read.
    ///
    /// # Panics
    /// Panics if no page has been read yet, because the watch has no start position.
    #[must_use]
    pub fn watch(self) -> Watch {
        let cursor = self.cursor();
        assert!(!cursor.is_empty(), "a page was read");
        let mut watch = self.client.watch(&self.prefix, &cursor);
        let mut listing = self.listing;
        listing.keys_only = false;
        // Other listings leave out keys between the ends of their pages, or descend.
        if listing.is_plain() {
            watch.scanned = self.scanned;
        }
        watch
    }

    /// Reads the next page, and moves past it. The scan is unchanged after an error.
    pub(super) async fn read_page(&mut self, limit: u32) -> Result<Page, Error> {
        let (request, mut restarts) = (self.request(limit), Restarts::default());
        let (endpoint, answer) = loop {
            match self.client.call(&request).await {
                Err(error) if self.is_snapshot.is_none() && restarts.allow(&error) => {}
                response => break response?,
            }
        };
        let header = |name| answer.headers.get(name).and_then(|text| text.to_str().ok());
        let is_same = header(SNAPSHOT) == Some(Continuity::Same.word());
        let has_snapshot = is_same || header(SNAPSHOT) == Some(Continuity::New.word());
        if self.is_snapshot() && !is_same {
            // The node continues on another snapshot if a proxy has removed `Prefer`.
            let reason = "the page is not from the snapshot on which the scan began";
            return Err(ErrorBody::rejected(ErrorKind::SnapshotLost, reason).into());
        }
        let cursor = header(CURSOR).map(str::to_owned);
        let page = parse_page(answer, &self.listing).map_err(|error| foreign(&endpoint, error))?;
        if page.more && cursor.is_none() {
            return Err(foreign(&endpoint, "a scan cursor that is not ASCII"));
        }

        // A full first page is pinned only if the request asks for that.
        let is_pinned =
            has_snapshot && (self.is_strict(limit) || page.items.len() < limit as usize);
        match (self.pin.take(), cursor.clone()) {
            (Some(pin), Some(cursor)) => self.pin.insert(pin).advance(cursor),
            (Some(pin), None) => pin.finish(),
            (None, Some(cursor)) if is_pinned => self.pin = Some(Pin::new(&self.client, cursor)),
            (None, _) => {}
        }
        self.wanted = self.wanted.saturating_sub(page.items.len() as u64);
        self.is_snapshot.get_or_insert(has_snapshot);
        (self.cursor, self.more) = (cursor, page.more);
        Ok(page)
    }

    fn request(&self, limit: u32) -> RangeRead {
        let mut query = format!(
            "/kv?{}&limit={limit}&consistency={}",
            range_query(&self.prefix, &self.listing.bounds),
            consistency_word(self.consistency)
        );
        if let Some(cursor) = &self.cursor {
            query += &format!("&cursor={cursor}");
        }
        query += &parameter("delimiter", self.listing.delimiter.as_deref());
        query += &flag("keys_only", self.listing.keys_only);
        query += &flag("reverse", self.listing.reverse);
        let preferences = if self.is_strict(limit) {
            format!("{CURSOR_IN_BODY}, {ONE_SNAPSHOT}")
        } else {
            CURSOR_IN_BODY.to_owned()
        };
        let mut call = Call::get(query);
        call.headers.push(("accept", items::MEDIA_TYPE.to_owned()));
        call.headers.push(("prefer", preferences));
        RangeRead {
            call,
            takes_snapshot: self.consistency == Consistency::Linearizable && !self.is_snapshot(),
        }
    }

    /// Whether the request for a page of `limit` items asks for one snapshot over all pages.
    fn is_strict(&self, limit: u32) -> bool {
        let is_only_page = self.is_snapshot.is_none() && u64::from(limit) >= self.wanted;
        self.consistency == Consistency::Linearizable && !is_only_page
    }
}

impl ScannedRanges {
    /// Adds a page up to the key `last`, which was read at `read_at`.
    fn add(&mut self, last: Option<Bytes>, read_at: Vec<(GroupId, LogIndex)>) {
        match self.pages.last_mut() {
            Some(before) if before.read_at == read_at => before.last = last,
            _ => self.pages.push(KeyRange { last, read_at }),
        }
    }

    /// The lowest position of each group.
    fn lowest(&self) -> Vec<(GroupId, LogIndex)> {
        self.fold_positions(LogIndex::min)
    }

    fn fold_positions(&self, pick: fn(LogIndex, LogIndex) -> LogIndex) -> Vec<(GroupId, LogIndex)> {
        let Some((first, rest)) = self.pages.split_first() else {
            return Vec::new();
        };
        let over_pages = |(group, index): &(GroupId, LogIndex)| {
            let others = rest.iter().filter_map(|page| page.position(*group));
            (*group, others.fold(*index, pick))
        };
        first.read_at.iter().map(over_pages).collect()
    }

    /// Whether a page already includes the event or a later change of its key.
    pub(super) fn includes(&self, event: &WatchEvent) -> bool {
        if (self.start_after.as_ref()).is_some_and(|start_after| event.key <= *start_after) {
            return false;
        }
        let ends_before =
            |page: &KeyRange| page.last.as_ref().is_some_and(|last| *last < event.key);
        let page = self.pages.get(self.pages.partition_point(ends_before));
        let read_at = page.and_then(|page| page.position(event.group));
        read_at.is_some_and(|read_at| event.version.index <= read_at)
    }

    /// Drops the pages once the watch, which is now at `cursor`, has passed all their positions.
    pub(super) fn passed(&mut self, cursor: &str) {
        if self.pages.is_empty() {
            return;
        }
        let at = cursor::parse(cursor).unwrap_or_default();
        let passed = |(group, highest): &(GroupId, LogIndex)| {
            let own = at.binary_search_by_key(group, |(group, _)| *group);
            own.is_ok_and(|nth| at[nth].1 >= *highest)
        };
        if self.fold_positions(LogIndex::max).iter().all(passed) {
            self.pages.clear();
        }
    }
}

impl KeyRange {
    fn position(&self, group: GroupId) -> Option<LogIndex> {
        let nth = self
            .read_at
            .binary_search_by_key(&group, |(group, _)| *group);
        nth.ok().map(|nth| self.read_at[nth].1)
    }
}

#[cfg(test)]
mod tests;
