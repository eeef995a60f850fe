//! Snapshot transfers.
//!
//! **Invariant: a transfer holds a few chunks in memory, never a whole group, and never mixes
//! chunks of two exports.** There are three roles, each with its own state:
//!
//! | role | file | does |
//! |---|---|---|
//! | leader | `offers` | tells a follower that it needs a snapshot, and names the source |
//! | receiver | `inbound` | asks for as many chunks as it has room for, from the first missing one |
//! | | `installing` | offers complete snapshots to Raft, and installs them |
//! | | `repairs` | fetches a corrupt group without an offer |
//! | source | `outbound` | exports the group, and sends the chunks that it is asked for |
//!
//! The receiver drives the transfer. Its requests are credit, which grows as its storage saves
//! chunks, so its disk sets the pace. After silence or a lost connection it asks again from the
//! first missing chunk, so the transfer resumes the same export where it stopped. If the source
//! reports that it no longer has the export, the transfer starts over with another one. Any replica
//! can be the source: what it has applied is committed.
//!
//! In each direction a few transfers run at once and the others wait in a queue. A transfer that
//! stalls lets the next one go first. A receiver runs several only if its disk has room for all.

mod inbound;
mod installing;
mod offers;
mod outbound;
mod queue;
mod rate_limit;
mod repairs;

use alloc::collections::BTreeMap;

use norikv_protocol::RepairState;
use norikv_types::{GroupId, Mono, NodeId};

use self::inbound::Inbound;
pub(crate) use self::installing::Installed;
use self::offers::{EndedOffer, Offer};
use self::outbound::Outbound;
use self::queue::TransferQueue;
use self::rate_limit::RateLimiter;
use crate::SessionId;
use crate::base::context::Context;
use crate::config::SnapshotOptions;
use crate::replicas::LocalReplicas;

/// Every transfer of this node.
#[derive(Debug, Default)]
pub(crate) struct Snapshots {
    next: u64,
    /// By group and follower.
    offers: BTreeMap<(GroupId, NodeId), Offer>,
    /// Offers that ended recently, by group and follower.
    ended_offers: BTreeMap<(GroupId, NodeId), EndedOffer>,
    inbound: BTreeMap<GroupId, Inbound>,
    queue_in: TransferQueue<GroupId>,
    /// By export.
    outbound: BTreeMap<SessionId, Outbound>,
    queue_out: TransferQueue<SessionId>,
    rate_limiter: RateLimiter,
    failed_repairs: BTreeMap<GroupId, RepairState>,
}

impl Snapshots {
    fn next_session(&mut self) -> SessionId {
        self.next += 1;
        SessionId(self.next)
    }

    pub(crate) fn poll_timeout(&self, options: &SnapshotOptions) -> Option<Mono> {
        let offers = self.offers.values().map(|offer| offer.deadline(options));
        let inbound = self.inbound.iter().filter_map(|(group, inbound)| {
            inbound.deadline(options, self.queue_in.is_streaming(*group))
        });
        let outbound = self.outbound.iter().map(|(session, outbound)| {
            outbound.deadline(options, self.queue_out.is_streaming(*session))
        });
        let rate_limiter = self.rate_limiter.poll_timeout();
        offers
            .chain(inbound)
            .chain(outbound)
            .chain(rate_limiter)
            .min()
    }

    pub(crate) fn handle_timeout(&mut self, cx: &mut Context, replicas: &mut LocalReplicas) {
        self.tick_offers(cx, replicas);
        self.tick_inbound(cx);
        self.tick_outbound(cx);
    }

    /// The connection to a peer is lost.
    pub(crate) fn peer_down(
        &mut self,
        cx: &mut Context,
        replicas: &mut LocalReplicas,
        peer: NodeId,
    ) {
        self.peer_lost_for_offers(cx, replicas, peer);
        self.park_outbound(cx, peer);
    }

    /// Resumes the transfers from a peer that is connected again.
    pub(crate) fn peer_up(&mut self, cx: &mut Context, peer: NodeId) {
        self.fetch_again(cx, peer);
    }

    /// Ends the transfers of a removed replica. Returns whether the storage is installing one.
    pub(crate) fn abandon(&mut self, cx: &mut Context, group: GroupId) -> bool {
        let is_installing = self.abandon_inbound(cx, group);
        self.abandon_offers(group);
        self.abandon_exports(cx, group);
        is_installing
    }
}
