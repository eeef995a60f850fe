//! Runs the steps of a lookup in a namespace.
//!
//! **Invariant: all steps of a read see one snapshot.** So no write, compaction or import between them changes
//! its result.

use alloc::vec::Vec;
use core::task::Poll;

use nori_lsm::Snapshot;
use norikv_types::GroupId;

use super::Inner;
use super::lsm_view::LsmView;
use crate::PortError;
use crate::ports::namespace::Continuation;
use crate::ports::{NamespaceQuery, QueryResult};
use crate::response::WorkResult;
use crate::state_machine::Covered;
use crate::state_machine::namespace::{self, Progress};

impl Inner {
    pub(super) fn read_namespace(
        &self,
        group: GroupId,
        query: &NamespaceQuery,
    ) -> Result<QueryResult, PortError> {
        let groups = [group];
        let paused = query.continuation.as_ref();
        let (view, holders, mut progress) =
            match paused.and_then(Continuation::take::<(Snapshot, Progress)>) {
                Some((snapshot, progress)) => {
                    self.replica(group).check_usable(group)?;
                    (LsmView::at(&self.lsm, snapshot), Vec::new(), progress)
                }
                None => {
                    let (view, holders, _) =
                        self.view_with_locks(&groups, Covered::Keys(&[]), false)?;
                    (view, holders, Progress::default())
                }
            };
        let step = namespace::query(&view, group, query, &self.counts, &mut progress)?;
        let step_records = progress.step_records;
        let response = match step {
            Poll::Ready(response) => response,
            Poll::Pending => {
                WorkResult::Unfinished(Continuation::new((view.into_snapshot(), progress)))
            }
        };
        Ok(QueryResult {
            response,
            holders,
            step_records,
        })
    }

    /// Runs a point read, unless it needs the disk.
    pub(super) fn read_namespace_in_memory(
        &self,
        group: GroupId,
        query: &NamespaceQuery,
    ) -> Option<QueryResult> {
        self.read_in_memory(group, Covered::Keys(&[]), |view| {
            match namespace::query(view, group, query, &self.counts, &mut Progress::default())? {
                Poll::Ready(response) => Ok(response),
                Poll::Pending => unreachable!("a point read never pauses"),
            }
        })
    }
}
