//! `SCAN` and `KEYS`.
//!
//! **Invariant: a cursor is a shard number, and all keys of lower shards have already been
//! returned.** Any node can therefore resume from a cursor. A key that exists throughout the scan
//! is returned exactly once.
//!
//! `KEYS` has no cursor, and lists one snapshot.

use bytes::Bytes;
use norikv_frontend::snapshots::{Restarts, SnapshotPages};
use norikv_frontend::{Budget, Guarded};
use norikv_placement::{SHARD_COUNT, shard_of};
use norikv_protocol::{Consistency, Failure, Scan, ScanShards, SnapshotScan};
use norikv_types::{ErrorKind, ShardId};

use crate::calls::{COMMAND_TIMEOUT, REPLY_BYTES_MAX, shards_per_group};
use crate::command::Page;
use crate::glob::{self, Pattern};
use crate::reply::Reply;

/// Iterates over the keys that begin with a prefix, shard by shard.
struct Walk<'a> {
    node: &'a Guarded,
    shards_per_group: u16,
    prefix: Bytes,
    /// Maximum number of items per page.
    limit: u32,
    /// The current shard. The walk continues with its keys that are greater than `after`.
    shard: u16,
    after: Option<Bytes>,
}

impl Walk<'_> {
    /// The next page of keys; `None` after the last shard. A page may be empty.
    async fn next(&mut self) -> Result<Option<Vec<Bytes>>, Failure> {
        if self.shard >= SHARD_COUNT {
            return Ok(None);
        }
        let scan = ScanShards::new(
            ShardId(self.shard),
            self.prefix.clone(),
            self.limit,
            Consistency::Linearizable,
        );
        let scan = scan.with_after(self.after.take());
        let page = self.node.request(scan, COMMAND_TIMEOUT).await?;
        let keys: Vec<_> = page.items.into_iter().map(|item| item.key).collect();
        match keys.last().filter(|_| page.more) {
            Some(last) => (self.shard, self.after) = (shard_of(last).0, Some(last.clone())),
            None => self.shard = (self.shard / self.shards_per_group + 1) * self.shards_per_group,
        }
        Ok(Some(keys))
    }
}

fn walk<'a>(node: &'a Guarded, groups: u32, pattern: &Bytes, shard: u16, limit: u32) -> Walk<'a> {
    Walk {
        node,
        shards_per_group: shards_per_group(groups),
        prefix: pattern.slice_ref(glob::prefix(pattern)),
        limit,
        shard,
        after: None,
    }
}

/// The reply to `SCAN`. Collects whole shards until it has at least the requested number of keys.
pub(crate) async fn page(
    node: &Guarded,
    groups: u32,
    request: &Page,
    budget: Option<&Budget>,
) -> Result<Reply, Reply> {
    check(&request.pattern)?;
    let shard = u16::try_from(request.cursor)
        .ok()
        .filter(|shard| *shard < SHARD_COUNT);
    let shard = shard.ok_or_else(|| Reply::error("invalid cursor"))?;
    let limit = request.count.saturating_mul(2).clamp(PAGE_MIN, PAGE_MAX);
    let mut walk = walk(node, groups, &request.pattern, shard, limit);
    let (mut keys, mut size, mut pages) = (Vec::new(), 0, 0);
    let count = usize::try_from(request.count).unwrap_or(usize::MAX);
    let charge = budget.map(|budget| budget.charge_response(0));
    while let Some(found) = walk.next().await? {
        size += found.iter().map(Bytes::len).sum::<usize>();
        charge.iter().for_each(|charge| charge.set(size));
        if size > REPLY_BYTES_MAX {
            return Err(Reply::error(TOO_MANY));
        }
        keys.extend(found);
        pages += 1;
        // The keys of an unfinished shard are dropped below, so at least one shard has to be
        // complete.
        let has_complete_shard = walk.after.is_none() || walk.shard > shard;
        if has_complete_shard && (keys.len() >= count || pages >= PAGES_MAX) {
            break;
        }
    }
    if walk.after.is_some() {
        let last_complete = keys.iter().rposition(|key| shard_of(key).0 < walk.shard);
        keys.truncate(last_complete.map_or(0, |last| last + 1));
    }
    keys.retain(|_| request.strings);
    let keys = matching(&Pattern::new(&request.pattern), keys).await;
    let keys = keys.into_iter().map(Reply::Bulk).collect();
    let next = walk.shard % SHARD_COUNT;
    Ok(Reply::Array(vec![
        Reply::text(next.to_string()),
        Reply::Array(keys),
    ]))
}

/// The response to `KEYS`.
pub(crate) async fn keys(
    node: &Guarded,
    pattern: &Bytes,
    budget: Option<&Budget>,
) -> Result<Reply, Reply> {
    check(pattern)?;
    let prefix = pattern.slice_ref(glob::prefix(pattern));
    let mut scan = Scan::new(prefix, PAGE_MAX, Consistency::Linearizable);
    scan.listing.keys_only = true;
    let (pattern, mut restarts) = (Pattern::new(pattern), Restarts::default());
    loop {
        let mut pages = SnapshotPages::new(SnapshotScan::new(scan.clone()));
        let result = list(node, &mut pages, &pattern, budget).await;
        pages.close(node).await;
        if !restarts.allow(&result) {
            return Ok(Reply::Array(result?));
        }
    }
}

/// The keys of `pages` that match.
async fn list(
    node: &Guarded,
    pages: &mut SnapshotPages,
    pattern: &Pattern,
    budget: Option<&Budget>,
) -> Result<Vec<Reply>, Failure> {
    let (mut keys, mut size) = (Vec::new(), 0);
    let charge = budget.map(|budget| budget.charge_response(0));
    while let Some(items) = pages.next(node, COMMAND_TIMEOUT).await? {
        let found = matching(pattern, items.into_iter().map(|item| item.key).collect()).await;
        keys.extend(
            found
                .into_iter()
                .map(Reply::Bulk)
                .inspect(|key| size += key.size()),
        );
        charge.iter().for_each(|charge| charge.set(size));
        if size > REPLY_BYTES_MAX {
            let reason = "there are too many keys for one reply; use SCAN";
            return Err(Failure::rejected(ErrorKind::TooLarge, reason));
        }
    }
    Ok(keys)
}

/// The `keys` that match. Yields regularly, since this thread may also run the node.
async fn matching(pattern: &Pattern, keys: Vec<Bytes>) -> Vec<Bytes> {
    let (mut matching, mut bytes) = (Vec::new(), 0);
    for key in keys {
        bytes += key.len();
        if bytes > BYTES_PER_TURN {
            bytes = 0;
            tokio::task::yield_now().await;
        }
        if pattern.matches(&key) {
            matching.push(key);
        }
    }
    matching
}

fn check(pattern: &Bytes) -> Result<(), Reply> {
    if pattern.len() > PATTERN_BYTES_MAX {
        Err(Reply::error("the pattern is longer than any key"))
    } else {
        Ok(())
    }
}

const TOO_MANY: &str =
    "the keys of one hash tag do not fit in one reply; list them with `norikv scan`";
/// The minimum page size requested from the node, in items.
const PAGE_MIN: u32 = 250;
const PAGE_MAX: u32 = 10_000;
/// The bytes of keys that are matched before other tasks get a turn.
const BYTES_PER_TURN: usize = 64 << 10;
/// After this many pages `SCAN` answers even if it has found few keys.
const PAGES_MAX: u32 = 64;
/// Maximum length of a pattern. This leaves room to match the longest key with every byte escaped
/// or written as a character class.
const PATTERN_BYTES_MAX: usize = 8 << 10;

#[cfg(test)]
mod tests;
