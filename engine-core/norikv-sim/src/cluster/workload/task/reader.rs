//! The tasks that read snapshots page by page, and the writer that disturbs them.

use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_protocol::{
    Bounds, Call, Consistency, Delete, Execute, Put, Response, Resume, Scan, SnapshotLease,
    SnapshotPage, SnapshotScan, Txn, TxnStep,
};

use super::across::{ACCOUNTS, account};
use super::draw::{Draw, TAGS};
use crate::cluster::Task;

/// The progress of one scan.
#[derive(Debug)]
pub(super) struct Reader {
    /// The request for the next page.
    request: SnapshotScan,
    /// It abandons the scan after this many more pages.
    pages_left: u32,
    /// Whether it may wait, renew its snapshot, or release it too early.
    is_erratic: bool,
    /// Whether it passes the watch cursor of each page on.
    passes_cursor: bool,
    /// How long it waits before its next request.
    pub(super) delay: Duration,
}

impl Reader {
    /// The scan of one of these tasks, and its first request.
    pub(super) fn begin(task: Task, draw: &mut Draw) -> (Self, Call) {
        let request = match task {
            Task::SnapshotScan => draw.snapshot_scan(),
            Task::SnapshotGet => draw.snapshot_get(),
            _ => {
                let scan = Scan::new(CHURNED.into(), 4, Consistency::Linearizable);
                SnapshotScan::new(scan).strict(true)
            }
        };
        let reader = Self {
            request,
            pages_left: if task == Task::Export { u32::MAX } else { 8 },
            is_erratic: task != Task::Export,
            passes_cursor: task == Task::SnapshotScan && draw.one_in(4),
            delay: Duration::ZERO,
        };
        let call = reader.call();
        (reader, call)
    }

    /// The request that follows the response to the last one.
    pub(super) fn next(&mut self, response: &Response, draw: &mut Draw) -> Option<Call> {
        if let Response::SnapshotPage(response) = response {
            self.continue_after(response)?;
            if self.is_erratic
                && let Some(lease) = self.misbehave(draw)
            {
                return Some(Call::SnapshotLease(lease));
            }
        }
        (self.pages_left > 0).then(|| self.call())
    }

    /// Prepares the request for the next page. Returns `None` after the last one.
    fn continue_after(&mut self, response: &SnapshotPage) -> Option<()> {
        let SnapshotPage { page, resume, .. } = response;
        let last = page.items.last().filter(|_| page.more)?;
        let request = &mut self.request;
        if !request.keys.is_empty() {
            request.keys.retain(|key| *key > last.key);
            // Without keys the request would list everything.
            request.keys.first()?;
        }
        request.scan.after = Some(last.key.clone());
        request.resume.clone_from(resume);
        request.scan.cursor.clear();
        if self.passes_cursor && resume.is_some() {
            request.scan.cursor.clone_from(&page.cursor);
        }
        self.pages_left -= 1;
        Some(())
    }

    fn misbehave(&mut self, draw: &mut Draw) -> Option<SnapshotLease> {
        match (draw.below(24), &self.request.resume) {
            // That is long enough for a node to restart, or a replica to move.
            (0 | 1, _) => self.delay = Duration::from_millis(draw.below(WAIT_MS_MAX).into()),
            (2 | 3, Some(Resume::Pinned(id))) => return Some(SnapshotLease::Renew(*id)),
            (4 | 5, Some(Resume::Pinned(id))) => return Some(SnapshotLease::Release(*id)),
            // A client does this if it expected a single page.
            (6..=9, Some(Resume::FirstPage(_))) => self.request.is_strict = true,
            _ => {}
        }
        None
    }

    fn call(&self) -> Call {
        Call::SnapshotScan(self.request.clone().into())
    }
}

impl Draw {
    /// The writes of [`Task::Churn`].
    pub(super) fn churn(&mut self) -> Vec<Call> {
        // A lock spoils nearly every read that meets it, and would hide the races with plain writes.
        let has_transactions = self.one_in(2);
        let write = |_| match self.below(8) {
            0..=2 if has_transactions => {
                let put = |_| TxnStep::put(self.churned_key(), self.value(), self.expiry());
                let mut steps = Vec::from_iter((0..2).map(put));
                steps.push(TxnStep::delete(self.churned_key()));
                Call::Execute(Execute::new(Txn::new(steps)))
            }
            3 => Call::Delete(Delete::new(self.churned_key())),
            _ => Call::Put(Put::new(self.churned_key(), self.value()).with_expiry(self.expiry())),
        };
        (0..CHURN_WRITES).map(write).collect()
    }

    fn snapshot_scan(&mut self) -> SnapshotScan {
        let prefix = match self.below(16) {
            0..=6 => CHURNED.into(),
            7 | 8 => format!("{CHURNED}{{{}}}/", self.pick(&TAGS)).into(),
            9 | 10 => "b/".into(),
            11 | 12 => "e/".into(),
            _ => Bytes::from(self.pick(&["", "k/", "m/", "t/", "a/"])),
        };
        let consistency = if self.one_in(12) {
            self.pick(&[
                Consistency::PerGroup,
                Consistency::Follower,
                Consistency::StaleOk,
            ])
        } else {
            Consistency::Linearizable
        };
        let mut scan = Scan::new(prefix, self.pick(&[1, 3, 5, 8, 100, 100]), consistency);
        (scan.listing.reverse, scan.listing.keys_only) = (self.one_in(3), self.one_in(4));
        scan.listing.delimiter = self.one_in(8).then(|| "/".into());
        if self.one_in(5) {
            let mut keys = [(); 2].map(|()| self.key_under(&scan.prefix));
            keys.sort();
            let [from, to] = keys.map(|key| (!self.one_in(4)).then_some(key));
            scan.listing.bounds = Bounds::new(from, to);
        }
        let mut request = SnapshotScan::new(scan).strict(self.one_in(2));
        request.bytes_max = self.one_in(6).then(|| self.below(200).into());
        request
    }

    fn snapshot_get(&mut self) -> SnapshotScan {
        let prefix = self.pick(&[CHURNED, CHURNED, "b/", "e/"]);
        let keys = (0..=self.below(24)).map(|_| self.key_under(prefix.as_bytes()));
        let mut request = SnapshotScan::of_keys(keys.collect(), self.one_in(4));
        request.bytes_max = self.one_in(2).then(|| self.below(100).into());
        request
    }

    /// A key that tasks write, if possible with this prefix.
    fn key_under(&mut self, prefix: &[u8]) -> Bytes {
        match prefix {
            b"b/" => account(self.below(ACCOUNTS)),
            b"e/" => self.key_anywhere(),
            _ => self.churned_key(),
        }
    }

    /// Half of these keys have a tag, so that some prefixes are in one group.
    fn churned_key(&mut self) -> Bytes {
        if self.one_in(2) {
            format!("{CHURNED}{{{}}}/{}", self.pick(&TAGS), self.below(3)).into()
        } else {
            format!("{CHURNED}{}{}", self.pick(&["", "a/"]), self.below(4)).into()
        }
    }
}

/// The prefix that [`Task::Churn`] writes.
const CHURNED: &str = "s/";
const CHURN_WRITES: u32 = 16;
const WAIT_MS_MAX: u32 = 4_000;
