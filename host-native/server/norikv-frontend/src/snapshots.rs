//! Scans that stay on one snapshot, for every protocol.

use std::time::Duration;

use norikv_protocol::{
    Consistency, Failure, Item, Resume, Scan, SnapshotId, SnapshotLease, SnapshotScan,
};
use norikv_types::ErrorKind;

use crate::Guarded;

/// The pages of a scan that a front end reads to its end, within one request of its client.
#[derive(Debug)]
pub struct SnapshotPages {
    /// `None` after the last page.
    next: Option<SnapshotScan>,
    pin: Option<SnapshotId>,
}

/// Counts how often a read that has delivered nothing has started again.
#[derive(Debug, Default)]
pub struct Restarts(u32);

impl SnapshotPages {
    /// The pages from `first` on. They show one snapshot, or fail with `snapshot_lost`.
    #[must_use]
    pub const fn new(first: SnapshotScan) -> Self {
        Self {
            next: Some(first.strict(true)),
            pin: None,
        }
    }

    /// The items of the next page; `None` after the last.
    ///
    /// # Errors
    /// The node's [`Failure`]. No page follows it.
    pub async fn next(
        &mut self,
        node: &Guarded,
        timeout: Duration,
    ) -> Result<Option<Vec<Item>>, Failure> {
        let Some(mut read) = self.next.take() else {
            return Ok(None);
        };
        let response = node.request(read.clone(), timeout).await?;
        if let Some(Resume::Pinned(id)) = response.resume {
            self.pin = Some(id);
        }
        let page = response.page;
        if page.more {
            let last = &page.items.last().ok_or_else(empty_page)?.key;
            let is_range = read.keys.is_empty();
            read.keys.retain(|key| key > last);
            read.scan.after = Some(last.clone());
            // Without keys, the request would list a range.
            if is_range || !read.keys.is_empty() {
                self.next = Some(read.with_resume(response.resume));
            }
        }
        Ok(Some(page.items))
    }

    /// Releases the snapshot. Otherwise the nodes keep it until its lease expires.
    pub async fn close(self, node: &Guarded) {
        if let Some(id) = self.pin {
            release(node, id).await;
        }
    }
}

impl Restarts {
    /// Whether to start again after `result`. If so, this counts the restart.
    pub fn allow<T>(&mut self, result: &Result<T, Failure>) -> bool {
        let is_lost = matches!(result, Err(failure) if failure.kind == ErrorKind::SnapshotLost);
        self.0 += u32::from(is_lost);
        is_lost && self.0 <= RESTARTS_MAX
    }
}

/// The request for a client's page, which continues on the snapshot in `resume`.
#[must_use]
pub fn page_request(mut scan: Scan, resume: Option<Resume>, is_strict: bool) -> SnapshotScan {
    // A scan without a key starts from the beginning, whichever cursor it passes.
    let resume = resume.filter(|_| scan.after.is_some());
    // This is a later page of a client that cannot name its snapshot, such as release 0.1.3's. A new
    // snapshot for each page could pause writers, and would give that client nothing.
    let has_dropped_snapshot = scan.after.is_some() && !scan.cursor.is_empty() && resume.is_none();
    if has_dropped_snapshot && scan.consistency == Consistency::Linearizable {
        scan.consistency = Consistency::PerGroup;
    }
    SnapshotScan::new(scan)
        .with_resume(resume)
        .strict(is_strict)
}

/// Releases a pin. A failure only means that it expires later.
pub(crate) async fn release(node: &Guarded, id: SnapshotId) {
    drop(
        node.request(SnapshotLease::Release(id), RELEASE_TIMEOUT)
            .await,
    );
}

pub(crate) fn empty_page() -> Failure {
    Failure::rejected(ErrorKind::Internal, "an empty page has a successor")
}

const RESTARTS_MAX: u32 = 3;
/// The client's response waits for the release.
const RELEASE_TIMEOUT: Duration = Duration::from_millis(250);
