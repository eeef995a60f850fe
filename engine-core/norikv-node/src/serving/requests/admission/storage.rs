//! Keeps writes within what the storage of each replica can absorb.
//!
//! | storage | small writes | large writes |
//! |---|---|---|
//! | keeps up on all replicas | go on | go on |
//! | is behind with flushes or compactions on any replica | go on | are paced, and rejected if they wait too long |
//! | has been stalled for [`STALL_MAX`] on the leader | are rejected | are rejected |
//!
//! A node applies all groups in one queue, so a stalled storage delays every request. Large writes
//! cause such stalls, so they slow down first, and before they are in a log. They are paced and not
//! stopped, because small writes alone may keep the storage behind.
//!
//! A follower acknowledges an entry before it applies it, so its leader cannot see that it is behind. It
//! therefore tells its peers. **Invariant: it slows them down for at most [`REPORTED_FOR_MAX`] at a
//! time.** A node that is behind for longer has a full or broken disk, and a majority does not need it.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;
use core::ops::ControlFlow::{self, Break, Continue};
use core::time::Duration;

use norikv_protocol::cluster_version;
use norikv_types::{ErrorKind, Mono, NodeId};

use super::gate::{Class, request_bytes};
use crate::base::context::Context;
use crate::base::ids::PendingId;
use crate::command::Purpose;
use crate::membership::map::MapCopy;
use crate::replicas::{LocalReplica, LocalReplicas};
use crate::serving::requests::{Action, Requests};
use crate::wire::Item;
use crate::{Lane, Pressure};

#[derive(Debug, Default)]
pub(super) struct StorageLoad {
    /// Since when the local storage has been behind.
    behind_since: Option<Mono>,
    /// Since when it has not been able to apply writes.
    stalled_since: Option<Mono>,
    /// The peers that were last told that it is behind.
    told: Vec<NodeId>,
    /// The peers whose storage is behind, and when their reports expire.
    behind_peers: BTreeMap<NodeId, Mono>,
    /// When the large writes that were paced are paid for.
    paced_until: Mono,
}

impl StorageLoad {
    /// A short stall is only latency, to which the gates adapt.
    fn is_stalled(&self, now: Mono) -> bool {
        self.stalled_since
            .is_some_and(|since| now.since(since) >= STALL_MAX)
    }

    /// Whether a large write of `bytes` to the group that `leader` leads may go on now.
    fn try_pass(&mut self, now: Mono, leader: &LocalReplica, bytes: u64) -> bool {
        self.behind_peers.retain(|_, expires| now < *expires);
        let is_behind = self.behind_since.is_some()
            || (self.behind_peers.keys()).any(|peer| leader.has_member(*peer));
        if !is_behind {
            return true;
        }
        if now + PACE_BURST < self.paced_until {
            return false;
        }
        let cost = Duration::from_micros(bytes * 1_000_000 / PACED_BYTES_PER_SECOND);
        self.paced_until = self.paced_until.max(now) + cost;
        true
    }
}

impl Requests {
    pub(crate) fn set_pressure(&mut self, cx: &mut Context, pressure: Pressure) {
        let storage = &mut self.admission.storage;
        let since = |known: Option<Mono>, holds: bool| holds.then(|| known.unwrap_or(cx.now));
        storage.behind_since = since(storage.behind_since, pressure != Pressure::None);
        storage.stalled_since = since(storage.stalled_since, pressure == Pressure::Stop);
        if pressure == Pressure::None {
            for peer in storage.told.drain(..) {
                cx.frames.push(peer, Lane::Control, &Item::Behind(false));
            }
        }
    }

    /// Tells the peers if the storage is behind. Call it with each sample of the disk, twice per second.
    pub(crate) fn report_pressure(&mut self, cx: &mut Context, map: &MapCopy) {
        let storage = &mut self.admission.storage;
        let is_recent = |since| cx.now.since(since) < REPORTED_FOR_MAX;
        if storage.behind_since.is_some_and(is_recent)
            && map.version() >= cluster_version::PRESSURE_REPORTS
        {
            let peers = map.nodes().iter().filter(|node| **node != cx.config.id);
            storage.told = peers.copied().collect();
            for peer in &storage.told {
                cx.frames.push(*peer, Lane::Control, &Item::Behind(true));
            }
        }
    }

    /// Handles a peer's [`Item::Behind`].
    pub(crate) fn handle_behind(&mut self, now: Mono, peer: NodeId, is_behind: bool) {
        let behind_peers = &mut self.admission.storage.behind_peers;
        if is_behind {
            behind_peers.insert(peer, now + REPORT_LIFETIME);
        } else {
            behind_peers.remove(&peer);
        }
    }

    /// Continues if the leader may propose a write.
    pub(in crate::serving::requests) fn admit_to_log(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
        id: PendingId,
    ) -> ControlFlow<Action> {
        let pending = &self.table[id];
        let group = pending.group;
        let unapplied = replicas.get(group).map_or(0, LocalReplica::unapplied_bytes);
        let message = if self.admission.storage.is_stalled(cx.now) {
            "the leader's storage is overloaded; slow down".into()
        } else if unapplied > cx.config.raft.uncommitted_bytes_max {
            format!(
                "{} MiB of writes to {group} are waiting for the leader's storage; slow down",
                unapplied >> 20
            )
        } else {
            return self.pace_large_write(cx, replicas, id);
        };
        if pending.work.is_essential(group) {
            return Continue(());
        }
        Break(Action::reject(ErrorKind::Overloaded, message))
    }

    /// Continues unless the request is a large write that must wait for the storage. Such a write keeps
    /// its slot, so the gates hold back those behind it.
    pub(in crate::serving::requests) fn pace_large_write(
        &mut self,
        cx: &Context,
        replicas: &LocalReplicas,
        id: PendingId,
    ) -> ControlFlow<Action> {
        let pending = &self.table[id];
        let work = &pending.work;
        let leader = || replicas.get(pending.group).expect("it leads");
        // A transaction across groups is paced before it begins. Its prepares would wait with locks held.
        if Class::of(work) != Class::LargeWrite
            || work.is_essential(pending.group)
            || matches!(work.purpose(), Some(Purpose::Lock { .. }))
            || self
                .admission
                .storage
                .try_pass(cx.now, leader(), request_bytes(work))
        {
            return Continue(());
        }
        // The last quarter of the timeout is left for replication, or for the rejection to arrive.
        let until = pending.started + pending.deadline.since(pending.started) / 4 * 3;
        if cx.now >= until {
            cx.metrics.admission_rejected.add(1);
            let message = format!(
                "compaction is behind on a replica of {}; send fewer large writes",
                pending.group
            );
            return Break(Action::reject(ErrorKind::Overloaded, message));
        }
        // The interval grows with the wait, so thousands of waiters cost little.
        let interval = (cx.now.since(pending.started) / 8).max(CHECK_INTERVAL_MIN);
        Break(self.sleep_until(id, until.min(cx.now + interval)))
    }
}

/// How long the storage may stall before writes are rejected.
const STALL_MAX: Duration = Duration::from_secs(2);
/// For each leader. On three nodes, level 0 then takes 40 s from the onset of pressure to its limit.
const PACED_BYTES_PER_SECOND: u64 = 2 << 20;
const REPORTED_FOR_MAX: Duration = Duration::from_secs(40);
/// Outlasts a few late reports.
const REPORT_LIFETIME: Duration = Duration::from_secs(2);
/// Waiters check only now and then, so several must be able to pass at once.
const PACE_BURST: Duration = Duration::from_millis(100);
const CHECK_INTERVAL_MIN: Duration = Duration::from_millis(10);
