//! Paged listing of keys.
//!
//! **Invariant: a listing only moves forward and always terminates.** A page begins after the last
//! key of the previous page. A numeric cursor cannot hold a key, so the store remembers the last
//! key of recent listings.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;
use core::str;

use nori_env::sync::Mutex;

use crate::bucket::Bucket;
use crate::error::Error;

/// One page of keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyPage<C> {
    /// Keys in order of their bytes.
    pub keys: Vec<String>,
    /// Where the next page begins; `None` after the last one.
    pub cursor: Option<C>,
}

/// The positions of listings with numeric cursors. A host whose buckets are not backed by a local
/// store keeps its own `Listings`.
#[derive(Debug, Default)]
pub struct Listings(Mutex<Positions>);

#[derive(Debug, Default)]
struct Positions {
    /// The oldest first.
    positions: VecDeque<Position>,
    /// The number of the latest listing.
    count: u64,
}

#[derive(Debug)]
struct Position {
    cursor: u64,
    bucket: u16,
    /// The last key that was returned.
    key: String,
}

/// The point from which a listing resumes.
#[derive(Debug)]
pub struct Resumed {
    cursor: Option<u64>,
    bucket: u16,
    /// The next page begins after this key, or at the first key if this is `None`.
    pub behind: Option<String>,
    /// How many keys to skip from there.
    pub skipped: u64,
}

/// At most `limit` keys after `cursor`, without the first `skipped`.
pub(crate) fn after(
    bucket: &Bucket,
    cursor: Option<&str>,
    mut skipped: u64,
    limit: usize,
) -> Result<KeyPage<String>, Error> {
    let limit = limit.max(1);
    let mut all = bucket.keyspace.cursor(&bucket.shared.lsm.snapshot());
    let mut is_valid = match cursor {
        None => all.first()?,
        Some(last) => all.seek(last.as_bytes())? && (all.key() != last.as_bytes() || all.next()?),
    };
    let mut keys = Vec::new();
    while is_valid {
        // Skip keys that are not UTF-8. A native program can write them, but a guest cannot name
        // them.
        if let Ok(key) = str::from_utf8(all.key()) {
            if skipped > 0 {
                skipped -= 1;
            } else if keys.len() == limit {
                let cursor = keys.last().cloned();
                return Ok(KeyPage { keys, cursor });
            } else {
                keys.push(key.into());
            }
        }
        is_valid = all.next()?;
    }
    Ok(KeyPage { keys, cursor: None })
}

/// Like [`after`], with a numeric cursor. The cursor encodes the listing's number and how many keys
/// the listing has returned.
pub(crate) fn after_number(
    bucket: &Bucket,
    cursor: Option<u64>,
    limit: usize,
) -> Result<KeyPage<u64>, Error> {
    let listings = &bucket.shared.listings;
    let from = listings.resume(cursor, bucket.keyspace.id());
    let page = after(bucket, from.behind.as_deref(), from.skipped, limit)?;
    Ok(listings.pause(&from, page))
}

impl Listings {
    /// Where the page at `cursor` begins, in the bucket with the number `bucket`.
    #[must_use]
    pub fn resume(&self, cursor: Option<u64>, bucket: u16) -> Resumed {
        let behind = cursor.and_then(|cursor| self.0.lock().key(cursor, bucket));
        let skipped = match behind {
            Some(_) => 0,
            None => returned_count(cursor),
        };
        Resumed {
            cursor,
            bucket,
            behind,
            skipped,
        }
    }

    /// Remembers where `page` ends, and returns the page with a numeric cursor. `from` is the point
    /// at which the page began.
    #[must_use]
    pub fn pause(&self, from: &Resumed, page: KeyPage<String>) -> KeyPage<u64> {
        let returned_count = returned_count(from.cursor) + page.keys.len() as u64;
        let next = |last| {
            let mut positions = self.0.lock();
            positions.remember(from.cursor, returned_count, from.bucket, last)
        };
        KeyPage {
            keys: page.keys,
            cursor: page.cursor.map(next),
        }
    }
}

/// How many keys a listing has returned before `cursor`.
fn returned_count(cursor: Option<u64>) -> u64 {
    cursor.unwrap_or(0) % LISTING_STRIDE
}

impl Positions {
    fn key(&self, cursor: u64, bucket: u16) -> Option<String> {
        let mut positions = self.positions.iter();
        let position = positions.find(|it| it.cursor == cursor && it.bucket == bucket)?;
        Some(position.key.clone())
    }

    /// Remembers a position and returns its cursor. The listing continued from the cursor `before`
    /// and has returned `returned_count` keys, the last of which is `key`.
    fn remember(
        &mut self,
        before: Option<u64>,
        returned_count: u64,
        bucket: u16,
        key: String,
    ) -> u64 {
        let listing = match before {
            Some(cursor) => cursor / LISTING_STRIDE,
            None => {
                self.count = self.count % LISTINGS_MAX + 1;
                self.count
            }
        };
        let cursor = listing * LISTING_STRIDE + returned_count;
        // A page that is requested again gets the same cursor.
        self.positions
            .retain(|it| it.cursor != cursor || it.bucket != bucket);
        if self.positions.len() == POSITIONS_MAX {
            self.positions.pop_front();
        }
        self.positions.push_back(Position {
            cursor,
            bucket,
            key,
        });
        cursor
    }
}

/// A cursor is `listing * LISTING_STRIDE + count`, where `listing` is the listing's number and
/// `count` is the number of keys returned so far. `count` is below 2⁴⁰.
const LISTING_STRIDE: u64 = 1 << 40;
/// The highest listing number. After it, numbering wraps around to 1.
const LISTINGS_MAX: u64 = (1 << 24) - 1;
/// How many positions are remembered.
const POSITIONS_MAX: usize = 64;
