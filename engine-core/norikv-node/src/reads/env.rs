//! The parts of the node that reads use.

use norikv_protocol::{Scan, Source};
use norikv_types::Mono;

use crate::RequestId;
use crate::base::context::Context;
use crate::base::ids::{PendingId, ScanId};
use crate::serving::requests::{Finished, Requests};
use crate::serving::scans::{Routes, ScanEffect, ScanOptions, Scans};

pub(crate) struct Env<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) routes: Routes<'a>,
    pub(super) requests: &'a mut Requests,
    pub(super) scans: &'a mut Scans,
}

impl<'a> Env<'a> {
    pub(crate) const fn new(
        cx: &'a mut Context,
        routes: Routes<'a>,
        requests: &'a mut Requests,
        scans: &'a mut Scans,
    ) -> Self {
        Self {
            cx,
            routes,
            requests,
            scans,
        }
    }

    /// Starts a client's scan that needs no snapshot.
    pub(crate) fn start_scan(
        &mut self,
        (request, source, deadline): (RequestId, Option<Source>, Mono),
        scan: Scan,
    ) -> ScanEffect {
        let (caller, scan) = ((request, source), (scan, ScanOptions::default()));
        ScanEffect::Start((self.scans).start(
            self.cx,
            self.routes,
            self.requests,
            caller,
            scan,
            deadline,
        ))
    }

    pub(crate) fn start_scan_for_peer(&mut self, id: PendingId) -> ScanEffect {
        (self.scans).start_for_peer(self.cx, self.routes, self.requests, id)
    }

    pub(crate) fn continue_scan(&mut self, id: ScanId, finished: Finished) -> ScanEffect {
        (self.scans).handle_response(self.cx, self.routes, self.requests, id, finished)
    }
}
