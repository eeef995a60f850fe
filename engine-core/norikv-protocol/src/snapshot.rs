//! Reads of many keys that show one state of the whole cluster, over all their pages.

use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{Consistency, Page, Scan};

/// Reads a page of a scan. If the scan is linearizable, all its pages show one state that the cluster
/// had after the first request began. Otherwise, and below cluster version 7, this is a plain [`Scan`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapshotScan {
    /// The page. After the first, its `after` is the last key of the previous page.
    pub scan: Scan,
    /// If not empty, the scan lists only these keys, which ascend. See [`Self::of_keys`].
    pub keys: Vec<Bytes>,
    /// That of the previous page.
    pub resume: Option<Resume>,
    /// Whether the caller needs all pages from one snapshot. An incomplete first page then pins it,
    /// and a later page fails with `snapshot_lost` rather than continue on a new one.
    pub is_strict: bool,
    /// Lowers the node's limit for the keys and values of the page. The first item always fits.
    pub bytes_max: Option<u64>,
}

/// A page, and how it relates to the other pages of its scan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapshotPage {
    /// The items.
    pub page: Page,
    /// What the request for the next page passes on. `None` after the last page, and without a snapshot.
    pub resume: Option<Resume>,
    /// The state that it shows.
    pub continuity: Continuity,
}

/// How a scan finds its snapshot again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Resume {
    /// The nodes have pinned it.
    Pinned(SnapshotId),
    /// Nothing is pinned, since most callers want only one page. Any snapshot will do that has the same page.
    FirstPage(FirstPage),
}

/// Identifies a page by its contents.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstPage {
    /// The key after which it began.
    pub after: Option<Bytes>,
    /// The number of its items.
    pub item_count: u32,
    /// A hash of their keys and versions.
    pub digest: u64,
}

/// Names a pinned snapshot. It is never reused, and grants no rights.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SnapshotId(pub u128);

/// The state that a page shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Continuity {
    /// A new snapshot: this is the first page, or the previous page's snapshot no longer exists.
    New,
    /// The snapshot of the previous page.
    Same,
    /// No snapshot: each group was read at its own time.
    PerGroup,
}

/// Changes how long the nodes keep a snapshot of the caller's tenant. The response confirms nothing:
/// only the next page tells whether the snapshot still exists.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SnapshotLease {
    /// Keeps it for another minute, as a request for a page does.
    Renew(SnapshotId),
    /// Drops it.
    Release(SnapshotId),
}

impl SnapshotScan {
    /// The first page of `scan`.
    #[must_use]
    pub const fn new(scan: Scan) -> Self {
        Self {
            scan,
            keys: Vec::new(),
            resume: None,
            is_strict: false,
            bytes_max: None,
        }
    }

    /// The first page of those of `keys` that exist. It is strict, always pins, and needs cluster version 7.
    /// A later page names the keys above the last item. Its pages have no watch cursor.
    #[must_use]
    pub fn of_keys(mut keys: Vec<Bytes>, keys_only: bool) -> Self {
        keys.sort_unstable();
        keys.dedup();
        let mut scan = Scan::new(Bytes::new(), u32::MAX, Consistency::Linearizable);
        scan.listing.keys_only = keys_only;
        Self {
            keys,
            ..Self::new(scan).strict(true)
        }
    }

    /// Sets [`is_strict`](Self::is_strict).
    #[must_use]
    pub const fn strict(mut self, is_strict: bool) -> Self {
        self.is_strict = is_strict;
        self
    }

    /// Continues on the snapshot of the previous page.
    #[must_use]
    pub fn with_resume(mut self, resume: Option<Resume>) -> Self {
        self.resume = resume;
        self
    }
}

impl Continuity {
    /// Its name in responses.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Same => "same",
            Self::PerGroup => "none",
        }
    }
}
