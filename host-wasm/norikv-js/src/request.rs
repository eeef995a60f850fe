//! The requests that `js/api/` encodes. A message is several of them in postcard, without a count.
//!
//! Tabs with different versions of the package share a store, so variants are only ever added.

use std::ops::Bound;

use serde::Deserialize;

/// One part of a message that reads.
#[derive(Debug, Deserialize)]
pub(crate) enum Read<'a> {
    Get {
        keyspace: &'a str,
        snapshot: Option<u64>,
        key: &'a [u8],
    },
    Scan(#[serde(borrow)] Scan<'a>),
    /// Takes a snapshot under the client's number.
    Snapshot(u64),
    Release(u64),
    Keyspaces,
}

/// One page of a scan.
#[derive(Debug, Deserialize)]
pub(crate) struct Scan<'a> {
    pub(crate) keyspace: &'a str,
    pub(crate) snapshot: Option<u64>,
    /// The scan's own snapshot has this number, for as long as more pages follow.
    pub(crate) retain: Option<u64>,
    pub(crate) range: Range<'a>,
    pub(crate) reverse: bool,
    pub(crate) keys_only: bool,
    /// The entries that the scan still wants, on all pages.
    pub(crate) limit: u64,
}

/// One part of a message that writes. The whole message is one batch.
#[derive(Debug, Deserialize)]
pub(crate) enum Change<'a> {
    Put {
        keyspace: &'a str,
        key: &'a [u8],
        value: &'a [u8],
        ttl_ms: Option<u64>,
    },
    Delete {
        keyspace: &'a str,
        key: &'a [u8],
    },
    Clear {
        keyspace: &'a str,
        range: Range<'a>,
    },
    /// Nothing is written unless the key has this value.
    Expect {
        keyspace: &'a str,
        key: &'a [u8],
        value: Option<&'a [u8]>,
    },
    /// The batch is durable before it is acknowledged.
    Sync,
    /// Requests a compaction under the client's number, and writes nothing. The client repeats this
    /// message until it counts as written.
    Compact(u64),
}

#[derive(Debug, Deserialize)]
pub(crate) struct Range<'a> {
    from: &'a [u8],
    to: Option<&'a [u8]>,
}

impl Range<'_> {
    pub(crate) fn bounds(&self) -> (Bound<&[u8]>, Bound<&[u8]>) {
        let to = self.to.map_or(Bound::Unbounded, Bound::Excluded);
        (Bound::Included(self.from), to)
    }
}
