//! Reads that meet the locks of transactions across groups.
//!
//! A transaction is acknowledged before all participants have stored its writes. So the value under a
//! lock may be stale, although the replica has applied its read index.
//!
//! ```text
//! Reading ── a lock blocks it ──► AwaitsApply(the next entry) ──► Reading, again
//!                     └─ at a follower ──► the leader
//! ```
//!
//! **Invariant: a read that must be fresh waits for the locks that its first lookup has met.** Only
//! their transactions can have been acknowledged before the read began. It ignores later locks, so
//! a stream of transactions cannot starve it. The exception is a lock whose value has expired: its
//! transaction saw the value alive, and may still commit.
//!
//! This makes the read of each key linearizable, but not that of a range as a whole. A repeated lookup
//! may return the old value under a later lock, together with another key that was written after that
//! lock's transaction had committed. Both writes are concurrent with the read. A
//! [consistent read](crate::reads) therefore rejects a view with any lock.

use core::ops::ControlFlow::{self, Break, Continue};

use norikv_protocol::{Consistency, Holder};

use super::pending::Stage;
use super::{Action, Requests};
use crate::base::context::Context;
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::replicas::LocalReplicas;
use crate::wire::Work;

impl Requests {
    /// Continues if a lookup's result is valid despite these `holders`, which are ascending by group.
    pub(super) fn wait_for_locks(
        &mut self,
        cx: &Context,
        replicas: &mut LocalReplicas,
        id: PendingId,
        holders: &[Holder],
    ) -> ControlFlow<Action> {
        let pending = &mut self.table[id];
        let consistency = if let Work::ReadGroups(scan) = &pending.work {
            // It is routed like a stale read, since it is confirmed already. But it must be as fresh
            // as its scan.
            Some(scan.consistency)
        } else {
            pending.work.consistency()
        };
        let is_stale_ok = consistency == Some(Consistency::StaleOk);
        #[cfg(feature = "mutants")]
        let is_stale_ok = is_stale_ok || mutants::reads_through_lock(&pending.work);
        if is_stale_ok {
            return Continue(());
        }
        let first_lookup = &mut pending.waits.first_lookup;
        if first_lookup.is_empty() {
            first_lookup.extend(holders.iter().map(|holder| (holder.group, holder.read_at)));
            first_lookup.dedup();
        }
        // A lock's index is that of its prepare, so it tells whether the first lookup saw the lock.
        let precedes_first_lookup = |holder: &Holder| {
            let position = first_lookup.binary_search_by_key(&holder.group, |(group, _)| *group);
            position.is_ok_and(|position| holder.index <= first_lookup[position].1)
        };
        let blocks = |holder: &&Holder| holder.has_expired || precedes_first_lookup(holder);
        let Some(holder) = holders.iter().find(blocks) else {
            return Continue(());
        };
        // A read of several groups waits in each of them in turn.
        pending.group = holder.group;
        pending.waits.coordinator_group = Some(holder.coordinator_group);
        let Some(replica) = replicas.get_mut(holder.group) else {
            return Break(Action::Retry);
        };
        // A follower may hear of the release only with the next heartbeat.
        if pending.work.is_read_of_any_replica()
            && consistency != Some(Consistency::Follower)
            && let Some(leader) = replica.leader().filter(|leader| *leader != cx.config.id)
        {
            return Break(Action::Forward(leader));
        }
        // Any entry after the lookup may be the one that releases the lock.
        let next_index = holder.read_at.next();
        if replica.applied.index >= next_index {
            return Break(Action::Read);
        }
        replica.reads.insert((next_index, id));
        self.table.set_stage(id, Stage::AwaitsApply(next_index));
        self.table.end_early(id);
        self.note_blocked([id]);
        Break(Action::Wait)
    }
}
