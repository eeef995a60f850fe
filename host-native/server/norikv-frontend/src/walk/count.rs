//! Counts the keys of a range.
//!
//! A linearizable count lists the keys of one snapshot. Any other count, and any below cluster version 7,
//! reads each group at its own time. It lists the keys from the nodes' indexes, which hold no values. Where
//! that is not possible or costs more, it steps through the shards. A count never changes its order on the way.

use norikv_api::Continuation;
use norikv_placement::SHARD_COUNT;
use norikv_protocol::{
    Consistency, Continuity, Count, Failure, Item, Page, Resume, SnapshotPage, SnapshotScan,
};
use norikv_types::ErrorKind;

use super::{PROBED_KEYS_MAX, Progress, RangeWalk, Share};
use crate::Guarded;
use crate::snapshots::{self, Restarts, empty_page};

impl RangeWalk {
    /// Counts keys. [`Progress::continuity`] says which state they are from.
    ///
    /// # Errors
    /// The node's [`Failure`], or `invalid` if the continuation belongs to another walk.
    pub async fn count(
        self,
        node: &Guarded,
        consistency: Consistency,
    ) -> Result<Progress, Failure> {
        if let Some(at) = self.resume(|at| at.up_to.is_empty())? {
            let mut progress = Progress::new(0);
            if at.resume.is_some() && consistency == Consistency::Linearizable {
                progress.continuity = Continuity::Same;
            }
            return self.count_from(node, consistency, at, progress).await;
        }
        let mut restarts = Restarts::default();
        loop {
            let result = self.begin_count(node, consistency).await;
            if !restarts.allow(&result) {
                return result;
            }
        }
    }

    async fn begin_count(
        &self,
        node: &Guarded,
        consistency: Consistency,
    ) -> Result<Progress, Failure> {
        let first = SnapshotScan::new(self.scan(consistency, None, PROBED_KEYS_MAX));
        let SnapshotPage {
            page,
            resume,
            continuity,
        } = node.request(first.strict(true), self.remaining()).await?;
        let mut progress = Progress::new(0);
        progress.continuity = continuity;
        let at = if continuity == Continuity::PerGroup && page.more && !can_list(node, &page) {
            Some(Continuation::default())
        } else {
            after_page(page, resume.clone(), &mut progress)?
        };
        let Some(at) = at else {
            return Ok(progress);
        };
        let result = self.count_from(node, consistency, at, progress).await;
        // Without a continuation, no later request or retry can name the pin.
        let continues = (result.as_ref()).is_ok_and(|progress| progress.continuation.is_some());
        if !continues && let Some(Resume::Pinned(id)) = resume {
            snapshots::release(node, id).await;
        }
        result
    }

    /// Runs this request's steps from `at`, and adds them to `progress`.
    async fn count_from(
        &self,
        node: &Guarded,
        consistency: Consistency,
        mut at: Continuation,
        mut progress: Progress,
    ) -> Result<Progress, Failure> {
        let mut share = Share {
            steps: 0,
            keys: progress.keys,
        };
        loop {
            let counted_before = progress.keys;
            match self.count_step(node, consistency, &at, &mut progress).await {
                Ok(Some(next)) => at = next,
                Ok(None) => return Ok(progress),
                // This step had only the rest of the timeout. The next request gives it all.
                Err(error)
                    if self.may_stop_early
                        && error.kind == ErrorKind::TimedOut
                        && (share.steps > 0 || progress.keys > 0) =>
                {
                    break;
                }
                Err(error) => return Err(error),
            }
            if share.add_step(progress.keys - counted_before, COUNTED_KEYS_MAX) {
                if self.may_stop_early {
                    break;
                }
                share.renew(node).await?;
            }
            if self.is_late() {
                break;
            }
        }
        progress.continuation = Some(at.format(&self.range));
        Ok(progress)
    }

    /// Adds the keys of the step `at` to `progress`, and returns the next step.
    async fn count_step(
        &self,
        node: &Guarded,
        consistency: Consistency,
        at: &Continuation,
        progress: &mut Progress,
    ) -> Result<Option<Continuation>, Failure> {
        if at.counted.is_some() {
            let scan = self.scan(consistency, at.counted.clone(), Count::KEYS_MAX);
            if progress.continuity == Continuity::PerGroup {
                return after_page(node.request(scan, self.remaining()).await?, None, progress);
            }
            // A first request has delivered nothing, so it can start again instead of mixing states.
            let is_strict = self.is_strict || self.continuation.is_none();
            let read = SnapshotScan::new(scan).with_resume(at.resume.clone());
            let response = node
                .request(read.strict(is_strict), self.remaining())
                .await?;
            if response.continuity != Continuity::Same {
                progress.continuity = response.continuity;
            }
            return after_page(response.page, response.resume, progress);
        }
        let step = Count::new(self.step(at), consistency);
        let walked = node.request(step, self.remaining()).await?;
        progress.keys += walked.keys;
        Ok(walked.next.map(|next| Continuation {
            position: next,
            ..Continuation::default()
        }))
    }
}

/// Whether a count that has this `first` page goes on in the order of keys.
fn can_list(node: &Guarded, first: &Page) -> bool {
    let has_index = first.cursor.len() < SHARD_COUNT.into();
    // A page with a key that has just expired is read again from each group, at many times the cost.
    let soon = node.cluster_time().0.saturating_add(EXPIRY_MARGIN_MS);
    let expires_soon = |item: &Item| item.expires_at.is_some_and(|at| at.0 < soon);
    has_index && !first.items.iter().any(expires_soon)
}

/// Adds the keys of `page` to `progress`, and returns the step after them.
fn after_page(
    mut page: Page,
    resume: Option<Resume>,
    progress: &mut Progress,
) -> Result<Option<Continuation>, Failure> {
    progress.keys += page.items.len() as u64;
    if !page.more {
        return Ok(None);
    }
    let at = Continuation {
        counted: Some(page.items.pop().ok_or_else(empty_page)?.key),
        resume,
        ..Continuation::default()
    };
    Ok(Some(at))
}

/// The keys of a [`Share`].
const COUNTED_KEYS_MAX: u64 = 1 << 18;
/// If none of a thousand keys expires within this time, few pages meet an expiry.
const EXPIRY_MARGIN_MS: u64 = 10_000;
