//! The watches in progress, indexed by what wakes them.

use alloc::collections::{BTreeMap, BTreeSet};

use nori_raft::Entry;
use norikv_types::{GroupId, LogIndex, Mono};

use super::Watch;
use super::cursor::Feed;
use super::interest::Interest;
use super::streams::Update;
use crate::base::ids::WatchId;

#[derive(Debug, Default)]
pub(super) struct Table {
    pub(super) by_id: BTreeMap<WatchId, Watch>,
    pub(super) deadlines: BTreeSet<(Mono, WatchId)>,
    /// The watches that may be able to continue.
    pub(super) runnable: BTreeSet<WatchId>,
    pub(super) awaiting_stream: BTreeSet<WatchId>,
    interest: Interest,
}

impl Table {
    pub(super) fn insert(&mut self, id: WatchId, watch: Watch) {
        self.deadlines.insert((watch.deadline, id));
        self.runnable.insert(id);
        self.interest.add(watch.only_group(), &watch.prefix, id);
        self.by_id.insert(id, watch);
    }

    pub(super) fn remove(&mut self, id: WatchId) -> Watch {
        let watch = self.by_id.remove(&id).expect("a watch ends once");
        self.deadlines.remove(&(watch.deadline, id));
        self.runnable.remove(&id);
        self.awaiting_stream.remove(&id);
        self.interest.remove(watch.only_group(), &watch.prefix, id);
        watch
    }

    /// The watch that one of the indexes names.
    pub(super) fn watch(&mut self, id: WatchId) -> &mut Watch {
        self.by_id
            .get_mut(&id)
            .expect("`remove` clears every index")
    }

    pub(super) fn note_applied(&mut self, group: GroupId, entries: &[Entry]) {
        let quiet_up_to = entries.first().map(|entry| entry.index.prev());
        self.wake(
            self.interest.in_entries(group, entries),
            group,
            Feed::Replica,
            quiet_up_to,
        );
    }

    pub(super) fn note_reset(&mut self, group: GroupId, quiet_up_to: Option<LogIndex>) {
        self.wake(self.ids(), group, Feed::Replica, quiet_up_to);
    }

    pub(super) fn note_streamed(
        &mut self,
        group: GroupId,
        quiet_up_to: Option<LogIndex>,
        update: Update<'_>,
    ) {
        let ids = match update {
            Update::Append(events) => self.interest.in_events(group, events),
            Update::Clear => self.ids(),
        };
        self.wake(ids, group, Feed::Stream, quiet_up_to);
    }

    pub(super) fn ids(&self) -> BTreeSet<WatchId> {
        self.by_id.keys().copied().collect()
    }

    fn wake(
        &mut self,
        ids: BTreeSet<WatchId>,
        group: GroupId,
        feed: Feed,
        quiet_up_to: Option<LogIndex>,
    ) {
        for id in ids {
            self.watch(id).cursor.wake(group, feed, quiet_up_to);
            self.runnable.insert(id);
        }
    }
}
