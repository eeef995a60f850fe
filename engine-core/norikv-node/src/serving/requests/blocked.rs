//! Keeps requests that wait for a leader or a lock from slowing the others down.
//!
//! Such a request is *blocked*. It causes no load, but may wait until its deadline. **Invariant: it
//! holds no slot and no memory meanwhile**, neither here nor at the node or host that sent it. The news travels back
//! along the request's path, once.

use norikv_protocol::cluster_version;

use super::Requests;
use super::pending::Client;
use crate::Lane;
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::io::Output;
use crate::wire::Item;

impl Requests {
    /// Schedules [`Self::report_blocked`].
    pub(crate) fn note_blocked(&mut self, ids: impl IntoIterator<Item = PendingId>) {
        #[cfg(feature = "mutants")]
        if mutants::blocked_request_keeps_slot() {
            return;
        }
        self.newly_blocked.extend(ids);
    }

    /// Handles a peer's [`Item::Blocked`].
    pub(crate) fn handle_blocked(&mut self, cx: &Context, boot: u64, token: u64) {
        self.note_blocked(
            self.table
                .by_token(token)
                .filter(|_| boot == cx.config.boot),
        );
    }

    pub(crate) fn pop_blocked(&mut self) -> Option<PendingId> {
        self.newly_blocked.pop_front()
    }

    /// Frees the request's slot and memory, and tells the host or peer that sent it. Returns any other client.
    pub(crate) fn report_blocked(
        &mut self,
        cx: &mut Context,
        cluster_version: u16,
        id: PendingId,
    ) -> Option<Client> {
        let client = self.table.get(id)?.client;
        self.release_slot(cx, id, None);
        self.release_while_blocked(cx, id);
        if !core::mem::take(&mut self.table[id].reports_block) {
            return None;
        }
        match client {
            Client::Host(request, _) => cx.outbox.push_back(Output::Blocked(request)),
            Client::Peer { node, boot, token }
                if cluster_version >= cluster_version::BLOCKED_REPORTS =>
            {
                cx.frames
                    .push(node, Lane::Forward, &Item::Blocked { boot, token });
            }
            client => return Some(client),
        }
        None
    }
}
