//! Watches: calls that wait for changes of keys.
//!
//! **Invariant: a watch answers with all events of a log index or none, and its cursor covers
//! exactly the events answered so far**, so a caller that resumes from the cursor sees every event
//! once. A watch holds one page at most. Further events wait in the storage, which reports when it
//! no longer has them.
//!
//! Groups with a replica here are read together once one of them has applied something that the
//! watch may see. So a write costs nothing for watches of other prefixes, however many there are.
//! For every other group, this node long-polls a node with a replica, for a second at a time. **In
//! a group without events for the watch, the cursor moves to the applied index** when the watch
//! answers. A watch fails while one of its groups has no leader here, so a page without events says
//! that nothing has changed, not only that this node has heard nothing.

mod freshness;
mod interest;

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use nori_raft::Entries;
use norikv_protocol::{Answer, Failure, WatchPage};
use norikv_types::{ErrorKind, GroupId, LogIndex, Mono};

use self::freshness::Freshness;
use self::interest::Interest;
use super::limits::group_of_prefix;
use super::requests::{Client, NewRequest, PendingRequest};
use crate::RequestId;
use crate::base::context::Context;
use crate::base::context::metrics::CallKind;
use crate::base::ids::{PendingId, WatchId};
#[cfg(feature = "mutants")]
use crate::base::mutants;
use crate::io::Output;
use crate::ports::Query;
use crate::replicas::LocalReplicas;
use crate::wire::Work;

/// Watches under way.
#[derive(Debug, Default)]
pub(crate) struct Watches {
    next: u64,
    by_id: BTreeMap<WatchId, Watch>,
    deadlines: BTreeSet<(Mono, WatchId)>,
    interest: Interest,
    pub(crate) freshness: Freshness,
    /// Entries that the storage is applying. Their keys wake watches once they are applied.
    applying: VecDeque<(GroupId, Entries)>,
}

/// What a watch needs from the other parts.
#[derive(Debug)]
#[must_use]
pub(crate) enum WatchEffect {
    /// Ask other nodes about these groups.
    AskRemotely(Vec<GroupId>),
    /// A peer's watch has ended: finish its request.
    Finish(PendingId, Result<Answer, Failure>),
}

/// A call or a peer's request that waits for events.
#[derive(Debug)]
pub(crate) struct Watch {
    client: WatchClient,
    started: Mono,
    deadline: Mono,
    prefix: Bytes,
    limit: u32,
    /// Whether it asks for expiries.
    expiries: bool,
    /// The last index seen in each group; `None` until a remote replica has reported its position.
    cursor: BTreeMap<GroupId, Option<LogIndex>>,
    /// Local groups that may have unread events.
    stale: BTreeSet<GroupId>,
    /// Groups that the storage is reading for it.
    reading: BTreeSet<GroupId>,
    /// Groups that another node watches for it.
    remote: BTreeSet<GroupId>,
    /// It is answered as soon as every group's position is known.
    at_once: bool,
}

/// The receiver of a watch's answer.
#[derive(Debug, Clone, Copy)]
enum WatchClient {
    Host(RequestId),
    /// Another node's forwarded request.
    Peer(PendingId),
}

impl Watches {
    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(crate) fn poll_timeout(&self) -> Option<Mono> {
        self.deadlines.first().map(|(at, _)| *at)
    }

    /// A watch whose deadline has come.
    pub(crate) fn expired(&self, now: Mono) -> Option<WatchId> {
        let (deadline, id) = self.deadlines.first()?;
        (*deadline <= now).then_some(*id)
    }

    pub(crate) fn ids(&self) -> Vec<WatchId> {
        self.by_id.keys().copied().collect()
    }

    /// The watches that may see a key of the entries that were applied to a group.
    /// Their cursors move up to these entries, since the storage may have evicted the events before.
    pub(crate) fn note_applied(&mut self, group: GroupId, entries: &Entries) -> BTreeSet<WatchId> {
        let ids = self.interest.in_entries(group, entries);
        let before = entries.first().map(|entry| entry.index.prev());
        for id in &ids {
            if let Some(watch) = self.by_id.get_mut(id) {
                watch.skip_to(group, before);
            }
        }
        ids
    }

    fn insert(&mut self, watch: Watch) -> WatchId {
        self.next += 1;
        let id = WatchId(self.next);
        self.deadlines.insert((watch.deadline, id));
        self.interest.add(watch.only_group(), &watch.prefix, id);
        self.by_id.insert(id, watch);
        id
    }

    fn remove(&mut self, id: WatchId) -> Option<Watch> {
        let watch = self.by_id.remove(&id)?;
        self.deadlines.remove(&(watch.deadline, id));
        self.interest.remove(watch.only_group(), &watch.prefix, id);
        Some(watch)
    }

    /// Keeps entries while the storage applies them.
    pub(crate) fn begin_apply(&mut self, group: GroupId, entries: &Entries) {
        self.applying.push_back((group, entries.clone()));
    }

    /// Removes and returns the group's oldest batch of entries, which the storage has applied.
    pub(crate) fn end_apply(&mut self, group: GroupId) -> Entries {
        let first = self
            .applying
            .iter()
            .position(|(applying, _)| *applying == group);
        let taken = first.and_then(|first| self.applying.remove(first));
        if self.applying.is_empty() {
            // The queue grows at startup, when all groups apply entries at once.
            self.applying.shrink_to(APPLYING_IDLE_CAPACITY);
        }
        taken.map(|(_, entries)| entries).unwrap_or_default()
    }

    /// Drops the group's entries that the storage will not apply.
    pub(crate) fn abandon_applies(&mut self, group: GroupId) {
        self.applying.retain(|(applying, _)| *applying != group);
    }

    /// Registers a watch, which then asks about its groups that have no replica here, or fails.
    pub(crate) fn register(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        mut watch: Watch,
    ) -> (WatchId, Option<WatchEffect>) {
        let freshness = self
            .freshness
            .check(cx, replicas, watch.cursor.keys().copied());
        let mut remote = Vec::new();
        for (group, seen) in &mut watch.cursor {
            match replicas.get(*group) {
                Some(replica) => {
                    seen.get_or_insert(replica.applied.index);
                    watch.stale.insert(*group);
                }
                None => remote.push(*group),
            }
        }
        let id = self.insert(watch);
        match freshness {
            Ok(()) => (id, Some(WatchEffect::AskRemotely(remote))),
            Err(failure) => (id, self.end(cx, id, Err(failure))),
        }
    }

    /// The request that asks a node with a replica of the group.
    pub(crate) fn ask_remotely(
        &mut self,
        cx: &Context,
        id: WatchId,
        group: GroupId,
    ) -> Option<NewRequest> {
        let watch = self.by_id.get_mut(&id)?;
        watch.remote.insert(group);
        if watch.deadline <= cx.now {
            return None;
        }
        let (prefix, limit) = (watch.prefix.clone(), watch.limit);
        let after = watch.cursor.get(&group).copied().flatten();
        let work = if watch.expiries {
            Work::WatchWithExpiries {
                prefix,
                after,
                limit,
            }
        } else {
            Work::Watch {
                prefix,
                after,
                limit,
            }
        };
        let deadline = watch.deadline.min(cx.now + REMOTE_WAIT);
        Some(NewRequest::new(group, work, Client::Watch(id), deadline))
    }

    /// Answers a watch that only asks for positions, or reads the groups that may have new events.
    pub(crate) fn poll(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        id: WatchId,
    ) -> Option<WatchEffect> {
        let watch = self.by_id.get_mut(&id)?;
        if watch.at_once && watch.has_all_positions() {
            return self.answer(cx, id, WatchPage::default());
        }
        if !watch.reading.is_empty() {
            return None;
        }
        let mut positions = Vec::new();
        let mut moved = Vec::new();
        for group in core::mem::take(&mut watch.stale) {
            match watch.cursor.get(&group).copied().flatten() {
                Some(seen) if replicas.contains(group) => positions.push((group, seen)),
                _ => moved.push(group),
            }
        }
        if !positions.is_empty() {
            watch.reading = positions.iter().map(|(group, _)| *group).collect();
            let (prefix, limit) = (watch.prefix.clone(), watch.limit);
            let bytes_max = cx.config.limits.scan_bytes_max;
            let query = if watch.expiries {
                Query::WatchWithExpiries {
                    positions,
                    prefix,
                    limit,
                    bytes_max,
                }
            } else {
                Query::Watch {
                    positions,
                    prefix,
                    limit,
                    bytes_max,
                }
            };
            cx.outbox.push_back(Output::Read {
                read: id.token(),
                query,
            });
        }
        Some(WatchEffect::AskRemotely(moved))
    }

    /// Reads a local group again, which may have new events for the watch.
    pub(crate) fn wake(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        id: WatchId,
        group: GroupId,
    ) -> Option<WatchEffect> {
        let watch = self.by_id.get_mut(&id)?;
        if !watch.cursor.contains_key(&group) || watch.remote.contains(&group) {
            return None;
        }
        watch.stale.insert(group);
        self.poll(cx, replicas, id)
    }

    /// Handles the storage's answer to a watch's query.
    pub(crate) fn handle_read(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        id: WatchId,
        mut result: Result<Answer, Failure>,
    ) -> Option<WatchEffect> {
        if let Ok(Answer::Watched(page)) = &mut result {
            for event in &mut page.events {
                replicas.offset_of(cx, event.group).remove_from_event(event);
            }
        }
        let watch = self.by_id.get_mut(&id)?;
        watch.catch_up(replicas);
        watch.reading.clear();
        self.handle_answer(cx, replicas, id, result)
    }

    /// Handles a remote replica's answer.
    pub(crate) fn handle_remote_answer(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        (id, group): (WatchId, GroupId),
        result: Result<Answer, Failure>,
    ) -> Option<WatchEffect> {
        let has_timed_out = result.is_err() && is_quiet(&result);
        self.freshness.note_remote(cx.now, group, has_timed_out);
        self.by_id.get_mut(&id)?.catch_up(replicas);
        if has_timed_out {
            let failure = self
                .freshness
                .check(cx, replicas, [group].into_iter())
                .err()?;
            return self.end(cx, id, Err(failure));
        }
        self.handle_answer(cx, replicas, id, result)
    }

    /// Ends a watch whose deadline has come.
    pub(crate) fn expire(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        id: WatchId,
    ) -> Option<WatchEffect> {
        let watch = self.by_id.get_mut(&id)?;
        if let Err(failure) = self
            .freshness
            .check(cx, replicas, watch.cursor.keys().copied())
        {
            return self.end(cx, id, Err(failure));
        }
        watch.catch_up(replicas);
        if watch.has_all_positions() {
            return self.answer(cx, id, WatchPage::default());
        }
        let message = "some groups did not report a position";
        self.end(cx, id, Err(Failure::refused(ErrorKind::TimedOut, message)))
    }

    pub(crate) fn end(
        &mut self,
        cx: &mut Context,
        id: WatchId,
        result: Result<Answer, Failure>,
    ) -> Option<WatchEffect> {
        let watch = self.remove(id)?;
        match watch.client {
            WatchClient::Host(request) => {
                cx.reply_to_host(request, CallKind::Watch, watch.started, result);
                None
            }
            WatchClient::Peer(request) => Some(WatchEffect::Finish(request, result)),
        }
    }

    /// The storage here or another node has answered a watch.
    fn handle_answer(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        id: WatchId,
        result: Result<Answer, Failure>,
    ) -> Option<WatchEffect> {
        let watch = self.by_id.get_mut(&id)?;
        let failure = match result {
            Ok(Answer::Watched(page)) => {
                for &(group, seen) in &page.cursor {
                    let known = watch.cursor.entry(group).or_default();
                    *known = (*known).max(Some(seen));
                }
                if page.events.is_empty() {
                    return self.poll(cx, replicas, id);
                }
                return self.answer(cx, id, page);
            }
            Ok(Answer::Compacted { group, oldest }) => {
                let message = format!("the history of {group} starts at {oldest}");
                let mut failure = Failure::refused(ErrorKind::Compacted, message);
                failure.oldest = Some((group, oldest));
                failure
            }
            Ok(_) => Failure::refused(ErrorKind::Internal, "unexpected answer to a watch"),
            Err(failure) => failure,
        };
        self.end(cx, id, Err(failure))
    }

    fn answer(
        &mut self,
        cx: &mut Context,
        id: WatchId,
        mut page: WatchPage,
    ) -> Option<WatchEffect> {
        let cursor = self.by_id.get(&id)?.cursor.iter();
        page.cursor = cursor
            .filter_map(|(group, seen)| Some((*group, (*seen)?)))
            .collect();
        self.end(cx, id, Ok(Answer::Watched(page)))
    }
}

impl Watch {
    /// A host's caller watches every group.
    pub(crate) fn of_host(
        cx: &Context,
        request: RequestId,
        deadline: Mono,
        call: norikv_protocol::Watch,
    ) -> Self {
        let groups = (0..cx.router.groups()).map(|group| (GroupId(group), None));
        // The scan of a tag may not know the positions of other groups, which have none of its keys.
        let own = group_of_prefix(cx, &call.prefix);
        let is_known = |group, index| index > LogIndex(0) || own.is_none_or(|only| only == group);
        let known = call
            .cursor
            .iter()
            .filter(|(group, index)| is_known(*group, *index))
            .map(|(group, index)| (*group, Some(*index)));
        let mut positions: BTreeMap<_, _> = groups.collect();
        positions.extend(known);
        let client = WatchClient::Host(request);
        Self {
            expiries: call.expiries,
            ..Self::new(cx, client, deadline, call.prefix, positions, call.limit)
        }
    }

    /// A peer watches the one group of its request.
    pub(crate) fn of_peer(cx: &Context, id: PendingId, pending: &PendingRequest) -> Option<Self> {
        let (Work::Watch {
            prefix,
            after,
            limit,
        }
        | Work::WatchWithExpiries {
            prefix,
            after,
            limit,
        }) = &pending.work
        else {
            return None;
        };
        let (client, cursor) = (WatchClient::Peer(id), [(pending.group, *after)].into());
        Some(Self {
            expiries: matches!(pending.work, Work::WatchWithExpiries { .. }),
            ..Self::new(cx, client, pending.deadline, prefix.clone(), cursor, *limit)
        })
    }

    fn new(
        cx: &Context,
        client: WatchClient,
        deadline: Mono,
        prefix: Bytes,
        cursor: BTreeMap<GroupId, Option<LogIndex>>,
        limit: u32,
    ) -> Self {
        Self {
            client,
            started: cx.now,
            deadline,
            prefix,
            limit: limit.min(cx.config.limits.scan_items_max),
            expiries: false,
            at_once: cursor.values().all(Option::is_none),
            cursor,
            stale: BTreeSet::new(),
            reading: BTreeSet::new(),
            remote: BTreeSet::new(),
        }
    }

    fn has_all_positions(&self) -> bool {
        self.cursor.values().all(Option::is_some)
    }

    /// The single group that a peer's watch covers. A host's caller watches all groups.
    fn only_group(&self) -> Option<GroupId> {
        match self.client {
            WatchClient::Host(_) => None,
            WatchClient::Peer(_) => self.cursor.keys().next().copied(),
        }
    }

    /// Moves the cursor of a local group to `index`, unless the group may have unread events.
    fn skip_to(&mut self, group: GroupId, index: Option<LogIndex>) {
        let unread = [&self.stale, &self.reading, &self.remote];
        if !unread.iter().any(|groups| groups.contains(&group))
            && let Some(seen) = self.cursor.get_mut(&group)
        {
            *seen = index.max(*seen);
        }
    }

    /// Moves the cursor to the applied index in groups without events that the watch may see.
    fn catch_up(&mut self, replicas: &LocalReplicas) {
        for (group, seen) in &mut self.cursor {
            let unread = self.stale.contains(group) || self.reading.contains(group);
            #[cfg(feature = "mutants")]
            let unread = unread && !mutants::watch_skips_unread();
            if !unread && !self.remote.contains(group) {
                *seen = (*seen).max(replicas.get(*group).map(|replica| replica.applied.index));
            }
        }
    }
}

/// Whether a remote replica had no events in time. The watch then asks again.
pub(crate) fn is_quiet(result: &Result<Answer, Failure>) -> bool {
    match result {
        Ok(answer) => matches!(answer, Answer::Watched(page) if page.events.is_empty()),
        Err(failure) => failure.kind == ErrorKind::TimedOut,
    }
}

/// The capacity that `applying` keeps when it is empty.
const APPLYING_IDLE_CAPACITY: usize = 32;
/// The timeout of a request to a remote replica. Without events it answers shortly before.
const REMOTE_WAIT: Duration = Duration::from_secs(1);
