//! Charges a scan for the pages that it holds. `admission/memory.rs` has the rules.
//!
//! **Invariant: a scan that has reserved its largest size is never restarted.** So a scan of several
//! groups runs at most twice for lack of memory.

use super::gather::Progress;
use super::{Basis, ScanClient, Scans, ScatterGather, Shares};
use crate::base::context::Context;
use crate::base::ids::ScanId;
use crate::reservation::Reservation;
use crate::response::page_memory_bytes;
use crate::serving::admission::memory::{charged_bytes, item_bytes_max};
use crate::serving::requests::{PendingRequest, Requests};
use crate::wire::Work;

impl Scans {
    /// Drops the pages of a scan. Returns the request that waits until it can run again.
    pub(super) fn restart(
        &mut self,
        cx: &Context,
        requests: &mut Requests,
        id: ScanId,
    ) -> PendingRequest {
        let mut old = self.by_id.remove(&id).expect("it has not ended");
        requests.release(cx, old.memory);
        if let Basis::Pinned(search) = &mut old.basis {
            search.restart();
        }
        // Under a new id, it ignores the results that are still on their way.
        let scan = self.insert(
            old.client,
            (old.query, old.basis),
            old.deadline,
            old.bytes_max,
        );
        if old.shares == Shares::Tight {
            scan.shares = Shares::Tight;
        }
        scan.request_memory(cx, u64::MAX)
    }
}

impl ScatterGather {
    /// Charges for what the scan holds after `progress`. Returns false if there is no room for that.
    pub(super) fn try_charge(
        &mut self,
        cx: &Context,
        requests: &mut Requests,
        progress: &Progress,
    ) -> bool {
        let bytes = match (progress, &self.client) {
            (Progress::Waiting | Progress::Start(_), _) => self.held_bytes.max(self.memory.bytes),
            (Progress::Done(Ok(page)), ScanClient::Host { .. }) => {
                charged_bytes(cx, page_memory_bytes(page))
            }
            (Progress::Done(_), _) => 0,
        };
        if bytes > self.memory.bytes
            && self.memory.bytes < self.memory_bytes_max(cx)
            && requests.is_full(cx, self.memory.pool)
        {
            return false;
        }
        if bytes != self.memory.bytes {
            requests.resize(cx, &mut self.memory, bytes);
        }
        true
    }

    /// A request for `bytes`, or for the scan's largest size if that is less.
    pub(super) fn request_memory(&self, cx: &Context, bytes: u64) -> PendingRequest {
        let wanted = Reservation::new(self.memory.pool, bytes.min(self.memory_bytes_max(cx)));
        self.request(self.query.groups[0], Work::Reserve)
            .reserving(Some(wanted))
    }

    fn memory_bytes_max(&self, cx: &Context) -> u64 {
        let limits = &cx.config.limits;
        let bytes = match self.query.groups.len() {
            1 => limits.scan_bytes_max.into(),
            // Beyond this, its partial pages are merged.
            _ => 2 * self.bytes_max,
        };
        item_bytes_max(limits).max(bytes)
    }
}
