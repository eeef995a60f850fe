//! Tells every node to keep or drop its pin of a snapshot. Nobody waits for these messages: a lost renewal is
//! repeated with a later page, and a lost release only leaves a pin until its lease ends.

use alloc::collections::{BTreeSet, VecDeque};
use core::time::Duration;

use norikv_protocol::{SnapshotId, SnapshotLease, cluster_version};
use norikv_types::Mono;

use super::{Env, round};
use crate::serving::requests::Client;
use crate::wire::{LeaseChange, Step};

/// The snapshots that this node has renewed recently.
#[derive(Debug, Default)]
pub(super) struct Leases {
    renewed: BTreeSet<SnapshotId>,
    /// The same, with the time of each renewal, ascending.
    order: VecDeque<(Mono, SnapshotId)>,
}

impl Leases {
    /// Notes a later page of a snapshot. A page renews only the pins that it reads, and the others must last too.
    pub(super) fn note_page(
        &mut self,
        env: &mut Env<'_>,
        id: SnapshotId,
        tenant: [u8; 8],
        is_last: bool,
    ) {
        let now = env.cx.now;
        while let Some((_, old)) = self
            .order
            .pop_front_if(|(at, _)| now.since(*at) >= RENEWAL_INTERVAL)
        {
            self.renewed.remove(&old);
        }
        if is_last {
            broadcast(env, id, tenant, LeaseChange::Finish);
        } else if self.renewed.insert(id) {
            self.order.push_back((now, id));
            broadcast(env, id, tenant, LeaseChange::Renew);
        }
    }
}

pub(super) fn handle_call(env: &mut Env<'_>, tenant: [u8; 8], lease: SnapshotLease) {
    match lease {
        _ if env.routes.cluster_version(env.cx) < cluster_version::SNAPSHOT_READS => {}
        SnapshotLease::Renew(id) => broadcast(env, id, tenant, LeaseChange::Renew),
        SnapshotLease::Release(id) => release(env, id, tenant),
    }
}

pub(super) fn release(env: &mut Env<'_>, id: SnapshotId, tenant: [u8; 8]) {
    broadcast(env, id, tenant, LeaseChange::Release);
}

fn broadcast(env: &mut Env<'_>, id: SnapshotId, tenant: [u8; 8], change: LeaseChange) {
    let step = |_| Step::Lease { id, tenant, change };
    round::visit_all(env, Client::Internal, &[], round::TIMEOUT_MAX, step);
}

const RENEWAL_INTERVAL: Duration = Duration::from_secs(5);
