//! Reads that meet locks.
//!
//! **Invariant: a fresh read waits for the locks that its first lookup has met.** Only their
//! transactions can have been acknowledged before the read began. It ignores later locks, so it
//! waits for one holder of a key at most. It also waits for any lock whose value has expired.

use norikv_protocol::{Answer, Consistency, Failure, Holder};

use super::pending::Stage;
use super::{Action, Requests};
use crate::base::ids::PendingId;
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::replicas::LocalReplicas;
use crate::wire::Work;

impl Requests {
    /// Takes the result of a lookup out of its locks. `Err` if the read waits for them.
    pub(super) fn pass_locks(
        &mut self,
        replicas: &mut LocalReplicas,
        id: PendingId,
        result: Result<Answer, Failure>,
    ) -> Result<Result<Answer, Failure>, Option<Action>> {
        let Ok(Answer::Locked { holders, answer }) = result else {
            return Ok(result);
        };
        let pending = self.table.get_mut(id).ok_or(None)?;
        let consistency = match &pending.work {
            Work::ReadGroups(scan) => Some(scan.consistency),
            work => work.consistency(),
        };
        let is_stale_ok = consistency == Some(Consistency::StaleOk);
        #[cfg(feature = "mutants")]
        let is_stale_ok = is_stale_ok || mutants::reads_through_lock(&pending.work);
        if is_stale_ok {
            return Ok(Ok(*answer));
        }
        let first_met = &mut pending.waits.first_lookup;
        if first_met.is_empty() {
            first_met.extend(holders.iter().map(|holder| (holder.group, holder.read_at)));
            first_met.dedup();
        }
        let was_met = |holder: &Holder| {
            let place = first_met.binary_search_by_key(&holder.group, |(group, _)| *group);
            place.is_ok_and(|place| holder.index <= first_met[place].1)
        };
        let blocks = |holder: &&Holder| holder.has_expired || was_met(holder);
        let Some(holder) = holders.iter().find(blocks) else {
            return Ok(Ok(*answer));
        };
        // A read of several groups waits in each of them in turn.
        (pending.group, pending.waits.home) = (holder.group, Some(holder.home));
        let replica = replicas.get_mut(holder.group).ok_or(Some(Action::Retry))?;
        let next = holder.read_at.next();
        if replica.applied.index >= next {
            return Err(Some(Action::Read));
        }
        replica.reads.insert((next, id));
        self.table.set_stage(id, Stage::AwaitsApply(next));
        self.table.end_early(id);
        Err(None)
    }
}
