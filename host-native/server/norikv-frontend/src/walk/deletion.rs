//! Range deletions.
//!
//! **Invariant: a deletion removes no key that was written after it began.** Its first request
//! reads each group's log index, the continuation carries these, and every step spares later
//! writes. So any step may be repeated; idempotency keys only keep the count right.

use std::collections::BTreeSet;

use norikv_api::batch::group_of;
use norikv_api::{Continuation, idempotency};
use norikv_placement::{SHARD_COUNT, shard_of, shard_of_prefix};
use norikv_protocol::{
    Call, Consistency, DeleteRange, Failure, Idempotency, Page, Position, Walked,
};
use norikv_types::{Applied, ErrorKind, LogIndex, ShardId, WallMs};

use super::{PROBED_KEYS_MAX, Progress, RangeWalk, Share};
use crate::Guarded;

/// The options of a range deletion.
#[derive(Debug, Clone, Default)]
pub struct Deletion {
    /// Confirms a range that has every key.
    pub all: bool,
    /// Only counts the keys. It needs the rights of a deletion, but no confirmation.
    pub dry_run: bool,
    /// Only returns the first continuation. A late duplicate of a request with a continuation is
    /// harmless, while one without would begin a new deletion.
    pub prepare: bool,
    /// The key is the same in all requests of a deletion. The age is that of this request.
    pub idempotency: Idempotency,
}

impl RangeWalk {
    /// Deletes keys. Each step is atomic, and the whole is not.
    ///
    /// # Errors
    /// The node's [`Failure`], or `invalid` for a missing confirmation or a wrong continuation. If
    /// earlier steps removed keys, `applied` is unknown and the message has their number.
    pub async fn delete(self, node: &Guarded, deletion: Deletion) -> Result<Progress, Failure> {
        // A request may end without a step, and the verdict must not depend on that.
        let first = DeleteRange::new(self.step(&Continuation::default()), NOTHING);
        node.authorize(&Call::DeleteRange(first))?;
        if let Some(key) = &deletion.idempotency.key {
            idempotency::check(key)?;
        }
        if deletion.dry_run {
            return self.count(node, Consistency::Linearizable).await;
        }
        if self.range.is_everything() && !deletion.all {
            let reason =
                "this would delete every key; specify a prefix or a range, or confirm with `all`";
            return Err(Failure::rejected(ErrorKind::Invalid, reason));
        }
        let mut at = match self.resume(|at| !at.up_to.is_empty())? {
            Some(at) => at,
            None => self.begin(node, &deletion).await?,
        };
        let mut progress = Progress::new(0);
        if !skip_empty_groups(&mut at) {
            return Ok(progress);
        }
        if deletion.prepare {
            progress.continuation = Some(at.format(&self.range));
            return Ok(progress);
        }
        let line = node.audit_deletion(&self.range);
        let result = match self
            .run(node, at, &deletion.idempotency, &mut progress)
            .await
        {
            Ok(()) => Ok(progress),
            Err(failure) => Err(interrupted(failure, progress.keys)),
        };
        line.end(&result);
        result
    }

    /// Lists the first keys of the range. A scan asks all groups at once, so a small range does not
    /// cost a round trip for each.
    async fn probe(&self, node: &Guarded) -> Result<Page, Failure> {
        let scan = self.scan(Consistency::Linearizable, None, PROBED_KEYS_MAX);
        node.request(scan, self.remaining()).await
    }

    /// Reads the index of each group that may have keys of the range.
    async fn begin(&self, node: &Guarded, deletion: &Deletion) -> Result<Continuation, Failure> {
        let page = self.probe(node).await?;
        if page.cursor.is_empty() {
            return Err(Failure::rejected(
                ErrorKind::Internal,
                "a scan has read no group",
            ));
        }
        let group = |key: &[u8]| group_of(shard_of(key), page.cursor.len());
        // An earlier attempt may have emptied a group. Only that group knows how many keys it had.
        let may_be_repeated = deletion.idempotency.key.is_some() && !deletion.prepare;
        let groups: BTreeSet<usize> = if !page.more && !may_be_repeated {
            page.items.iter().map(|item| group(&item.key)).collect()
        } else if shard_of_prefix(&self.range.prefix).is_some() {
            [group(&self.range.prefix)].into()
        } else {
            (0..page.cursor.len()).collect()
        };
        let mut at = Continuation {
            up_to: vec![NOTHING; page.cursor.len()],
            ..Continuation::default()
        };
        for group in groups {
            at.up_to[group] = page.cursor[group].1;
        }
        Ok(at)
    }

    /// Runs this request's steps from `at`, and records them in `progress`.
    async fn run(
        &self,
        node: &Guarded,
        mut at: Continuation,
        request: &Idempotency,
        progress: &mut Progress,
    ) -> Result<(), Failure> {
        let mut request = request.clone();
        request.add_wait(self.started.elapsed());
        if let Some(age_ms @ 1..) = request.age_ms {
            let sent = WallMs(node.cluster_time().0.saturating_sub(age_ms).max(1));
            at.retried_since = Some(at.retried_since.map_or(sent, |since| since.min(sent)));
        }
        let mut share = Share::default();
        loop {
            let walked = self
                .delete_step(node, &at, &request, &mut progress.exact)
                .await?;
            progress.keys += walked.keys;
            let Some(next) = walked.next else {
                return Ok(());
            };
            at.position = next;
            if !skip_empty_groups(&mut at) {
                return Ok(());
            }
            if share.add_step(walked.keys, DELETED_KEYS_MAX) {
                if self.may_stop_early {
                    // Earlier attempts had the same limits, so none came further.
                    at.retried_since = None;
                    break;
                }
                share.renew(node).await?;
            }
            if self.is_late() {
                break;
            }
        }
        progress.continuation = Some(at.format(&self.range));
        Ok(())
    }

    /// Runs the step at `at`. Clears `exact` if its group may have forgotten an earlier attempt.
    async fn delete_step(
        &self,
        node: &Guarded,
        at: &Continuation,
        request: &Idempotency,
        exact: &mut bool,
    ) -> Result<Walked, Failure> {
        let mut step = DeleteRange::new(self.step(at), up_to(at, at.position.shard));
        if let Some(key) = &request.key {
            let age_of = |since: WallMs| node.cluster_time().0.saturating_sub(since.0).max(1);
            let age_ms = at.retried_since.map(age_of).or(request.age_ms);
            step.idempotency = Idempotency::new(Some(at.step_key(key)), age_ms);
        }
        let send = |step| node.request(step, self.remaining());
        match send(step.clone()).await {
            Err(failure) if failure.kind == ErrorKind::IdempotencyExpired => {
                *exact = false;
                // Without a key, the group does not remember this count as the step's first.
                step.idempotency = Idempotency::default();
                send(step).await
            }
            walked => walked,
        }
    }
}

fn up_to(at: &Continuation, shard: ShardId) -> LogIndex {
    at.up_to[group_of(shard, at.up_to.len())]
}

/// Moves `at` past the groups that have nothing to delete. Returns whether a group is left.
fn skip_empty_groups(at: &mut Continuation) -> bool {
    let mut shards = (at.position.shard.0..SHARD_COUNT).map(ShardId);
    let Some(shard) = shards.find(|shard| up_to(at, *shard) != NOTHING) else {
        return false;
    };
    if shard != at.position.shard {
        at.position = Position::new(shard, None);
    }
    true
}

/// Turns the failure of a step into that of a request whose earlier steps removed `keys` keys.
fn interrupted(mut failure: Failure, keys: u64) -> Failure {
    if keys > 0 {
        failure.message = format!(
            "the request removed {keys} keys before a step failed: {}",
            failure.message
        );
        failure.applied = Applied::Unknown;
    }
    failure
}

/// No write has this index.
const NOTHING: LogIndex = LogIndex(0);
/// The keys of a [`Share`]. The rate limit counts requests, so this is the size of the largest batch.
const DELETED_KEYS_MAX: u64 = 4_096;
