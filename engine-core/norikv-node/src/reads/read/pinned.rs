//! Reads a page from a snapshot that has been taken. [The parent module](super) has the states.

use alloc::boxed::Box;
use alloc::vec::Vec;

use bytes::Bytes;
use norikv_placement::Tenant;
use norikv_protocol::{Continuity, Failure, FirstPage, Page, Resume, Scan, SnapshotId};
use norikv_types::{ErrorKind, Threshold};

use super::{Next, Read, State, digest};
use crate::base::context::Context;
use crate::reads::Env;
use crate::reads::leases::{self, Leases};
use crate::reads::round::Obstacle;
use crate::serving::scans::{Basis, PinSearch};

impl Read {
    /// Reads the part of the first page that follows `seen`.
    pub(super) fn read_first_page(&mut self, snapshot: SnapshotId, seen: FirstPage) -> Next {
        let mut scan = self.call().scan.clone();
        scan.after.clone_from(&seen.after);
        scan.limit = self
            .first_page()
            .item_count
            .saturating_sub(seen.item_count)
            .max(1);
        scan.listing.keys_only = true;
        self.state = State::Comparing { snapshot, seen };
        self.scan_pin(scan, snapshot, Vec::new())
    }

    pub(super) fn compare(
        &mut self,
        env: &mut Env<'_>,
        snapshot: SnapshotId,
        seen: FirstPage,
        page: &Page,
    ) -> Next {
        let seen = digest::extend(seen, &self.call().scan, &page.items);
        let first = self.first_page();
        if seen.item_count < first.item_count && page.more {
            return self.read_first_page(snapshot, seen);
        }
        if (seen.item_count, seen.digest) == (first.item_count, first.digest) {
            self.read_pin(env.cx, snapshot, Continuity::Same)
        } else if self.call().is_strict {
            leases::release(env, snapshot, self.caller.tenant());
            let message = "the first page of this scan has changed, and had no snapshot; start the scan again";
            Next::Respond(Err(Failure::rejected(ErrorKind::SnapshotLost, message)))
        } else {
            self.read_pin(env.cx, snapshot, Continuity::New)
        }
    }

    pub(super) fn read_pin(
        &mut self,
        cx: &Context,
        snapshot: SnapshotId,
        continuity: Continuity,
    ) -> Next {
        if cx.now >= self.caller.deadline {
            return self.sleep(cx);
        }
        self.state = State::ReadingPin {
            snapshot,
            continuity,
        };
        let call = self.call();
        self.scan_pin(
            call.scan.clone(),
            snapshot,
            leading_keys(&call.keys[self.absent_keys..]).to_vec(),
        )
    }

    pub(super) fn handle_pinned_page(
        &mut self,
        env: &mut Env<'_>,
        leases: &mut Leases,
        (snapshot, continuity): (SnapshotId, Continuity),
        mut page: Page,
    ) -> Next {
        let call = self.call();
        let read_count = self.absent_keys + leading_keys(&call.keys[self.absent_keys..]).len();
        if read_count < call.keys.len() {
            if page.items.is_empty() {
                self.absent_keys = read_count;
                return self.read_pin(env.cx, snapshot, continuity);
            }
            page.more = true;
        }
        let tenant = self.caller.tenant();
        if call.resume.is_some() {
            leases.note_page(env, snapshot, tenant, !page.more);
        } else if !self.must_pin(&page) {
            leases::release(env, snapshot, tenant);
            return self.respond_unpinned(page);
        }
        let resume = page.more.then_some(Resume::Pinned(snapshot));
        self.respond(page, resume, continuity)
    }

    pub(super) fn handle_pin_failure(&mut self, env: &Env<'_>, failure: Failure) -> Next {
        let call = self.call.as_mut().expect("a cut has no pages");
        let is_gone = matches!(failure.kind, ErrorKind::SnapshotLost | ErrorKind::NoLeader);
        match call.resume {
            Some(Resume::Pinned(_))
                if failure.kind == ErrorKind::SnapshotLost && !call.is_strict =>
            {
                call.resume = None;
                self.begin(env)
            }
            // Nothing was delivered from this snapshot, so another will do.
            Some(Resume::FirstPage(_)) | None if is_gone && env.cx.now < self.caller.deadline => {
                env.cx.metrics.read_retries.add(1);
                self.obstacle = Some(Obstacle::Unconfirmed(Vec::new()));
                self.sleep(env.cx)
            }
            Some(Resume::FirstPage(_)) | None if is_gone => Next::Respond(Err(self.timeout(env))),
            Some(_) | None => Next::Respond(Err(failure)),
        }
    }

    fn scan_pin(&self, scan: Scan, snapshot: SnapshotId, keys: Vec<Bytes>) -> Next {
        let search = PinSearch::new(snapshot, Tenant::from_bytes(self.caller.tenant()), keys);
        self.scan(scan, Basis::Pinned(Box::new(search)))
    }

    fn first_page(&self) -> &FirstPage {
        let Some(Resume::FirstPage(first)) = &self.call().resume else {
            unreachable!("only a second page is compared");
        };
        first
    }
}

/// As many of `keys` as one message may list; at least one.
pub(super) fn leading_keys(keys: &[Bytes]) -> &[Bytes] {
    let mut bytes = 0;
    let fitting = keys.iter().take_while(|key| {
        let fits = bytes < LISTED_KEY_BYTES_MAX.get();
        bytes += key.len();
        fits
    });
    &keys[..fitting.count()]
}

const LISTED_KEY_BYTES_MAX: Threshold<usize> = Threshold::new("node_listed_key_bytes", 256 << 10);
