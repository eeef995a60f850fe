//! Keeps the stale reads of namespaces from going back in time.
//!
//! etcd's members apply a write before they acknowledge it, so clients expect a serializable read to see the
//! writes that they made through the same node. Here the leader acknowledges them, and the local replica may
//! be behind. **Invariant: a read returns no revision below one that its node had reported when it began.**

use alloc::boxed::Box;
use alloc::collections::BTreeMap;

use norikv_protocol::namespace::{self, Name, Revision};
use norikv_protocol::{Consistency, Response};
use norikv_types::Version;

use super::{Action, Client, PendingRequest, Requests, Stage};
use crate::TrafficClass;
use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::response::WorkResult;
use crate::wire::{Committed, Item, Work};

/// The highest revision of each namespace that the host has been given.
#[derive(Debug, Default)]
pub(crate) struct ReportedRevisions(BTreeMap<Name, Revision>);

impl ReportedRevisions {
    pub(crate) fn of(&self, name: &Name) -> Revision {
        self.0.get(name).copied().unwrap_or(0)
    }

    /// Notes a response that is about to leave.
    pub(super) fn note_response(
        &mut self,
        cx: &mut Context,
        request: &PendingRequest,
        response: &namespace::Response,
    ) {
        if let Client::Host(..) = request.client {
            self.note(&request.work, response);
        } else if let (Client::Peer { node, .. }, Stage::Appended(Version { term, index })) =
            (request.client, request.stage)
        {
            // The peer can then apply the write as it responds, so its client's next read needs no round.
            let group = request.group;
            let committed = Item::Committed(Committed { group, term, index });
            cx.frames.push(node, TrafficClass::Forward, &committed);
        }
    }

    fn note(&mut self, work: &Work, response: &namespace::Response) {
        // Names that do not exist have revision 0, and so take no memory.
        let Some(name) = work.namespace().filter(|_| response.revision > 0) else {
            return;
        };
        match self.0.get_mut(name) {
            Some(highest) => *highest = response.revision.max(*highest),
            None => self
                .0
                .extend(name.parse().map(|name| (name, response.revision))),
        }
    }
}

impl Requests {
    /// Ends a read with what the local replica has found, unless that may be too old.
    pub(super) fn handle_namespace_lookup(
        &mut self,
        id: PendingId,
        response: Box<namespace::Response>,
    ) -> Action {
        if let Work::Namespace(read) = &mut self.table[id].work
            && read.doubts(&response)
        {
            read.consistency = Consistency::Follower;
            return Action::Resume;
        }
        Action::Finish(Ok(WorkResult::Client(Response::Namespace(response))))
    }
}
