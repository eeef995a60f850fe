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
//! answers.

mod interest;

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use nori_raft::Entries;
use norikv_types::{Applied, ErrorKind, GroupId, LogIndex, Mono};

use self::interest::Interest;
use super::context::metrics::CallKind;
use super::ids::{PendingId, WatchId};
#[cfg(feature = "mutants")]
use super::mutants;
use super::requests::{Client, NewRequest};
use crate::node::Node;
use crate::wire::Work;
use crate::{Answer, Failure, Output, Query, RequestId, WatchEvent, WatchPage};

/// Watches under way.
#[derive(Debug, Default)]
pub(crate) struct Watches {
    next: u64,
    by_id: BTreeMap<WatchId, Watch>,
    deadlines: BTreeSet<(Mono, WatchId)>,
    interest: Interest,
    /// Entries that the storage is applying. Their keys wake watches once they are applied.
    applying: VecDeque<(GroupId, Entries)>,
}

#[derive(Debug)]
struct Watch {
    client: WatchClient,
    started: Mono,
    deadline: Mono,
    prefix: Bytes,
    limit: u32,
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

/// The capacity that `applying` keeps when it is empty.
const APPLYING_KEPT: usize = 32;

impl Watches {
    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(crate) fn poll_timeout(&self) -> Option<Mono> {
        self.deadlines.first().map(|(at, _)| *at)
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
        let first = self.applying.iter().position(|(own, _)| *own == group);
        let taken = first.and_then(|first| self.applying.remove(first));
        if self.applying.is_empty() {
            // The queue grows at startup, when all groups apply entries at once.
            self.applying.shrink_to(APPLYING_KEPT);
        }
        taken.map(|(_, entries)| entries).unwrap_or_default()
    }
}

impl Watch {
    fn page(&self, events: Vec<WatchEvent>) -> WatchPage {
        let seen = |(group, seen): (&GroupId, &Option<LogIndex>)| Some((*group, (*seen)?));
        WatchPage {
            events,
            cursor: self.cursor.iter().filter_map(seen).collect(),
        }
    }

    fn knows_all(&self) -> bool {
        self.cursor.values().all(Option::is_some)
    }

    /// The single group that a peer's watch covers. A host's caller watches all groups.
    fn only_group(&self) -> Option<GroupId> {
        match self.client {
            WatchClient::Host(_) => None,
            WatchClient::Peer(_) => self.cursor.keys().next().copied(),
        }
    }

    /// Moves the cursor to the `applied` index in groups without events that the watch may see.
    fn catch_up(&mut self, applied: impl Fn(GroupId) -> Option<LogIndex>) {
        for (group, seen) in &mut self.cursor {
            let unread = self.stale.contains(group) || self.reading.contains(group);
            #[cfg(feature = "mutants")]
            let unread = unread && !mutants::watch_skips_unread();
            if !unread && !self.remote.contains(group) {
                *seen = (*seen).max(applied(*group));
            }
        }
    }
}

impl Node {
    /// A host's caller watches every group.
    pub(crate) fn start_watch(
        &mut self,
        request: RequestId,
        deadline: Mono,
        prefix: Bytes,
        cursor: &[(GroupId, LogIndex)],
        limit: u32,
    ) {
        let mut positions: BTreeMap<GroupId, Option<LogIndex>> = (0..self.cx.router.groups())
            .map(|group| (GroupId(group), None))
            .collect();
        for (group, index) in cursor {
            positions.insert(*group, Some(*index));
        }
        let client = WatchClient::Host(request);
        let at_once = cursor.is_empty();
        self.watch_groups(client, deadline, prefix, positions, limit, at_once);
    }

    /// Starts a peer's watch on one group that has a local replica.
    pub(crate) fn watch_for_peer(&mut self, id: PendingId) {
        let Some(pending) = self.requests.table().get(id) else {
            return;
        };
        let Work::Watch {
            prefix,
            after,
            limit,
        } = &pending.work
        else {
            return;
        };
        let positions = [(pending.group, *after)].into();
        let (prefix, limit, at_once) = (prefix.clone(), *limit, after.is_none());
        let (client, deadline) = (WatchClient::Peer(id), pending.deadline);
        self.watch_groups(client, deadline, prefix, positions, limit, at_once);
    }

    fn watch_groups(
        &mut self,
        client: WatchClient,
        deadline: Mono,
        prefix: Bytes,
        mut cursor: BTreeMap<GroupId, Option<LogIndex>>,
        limit: u32,
        at_once: bool,
    ) {
        let mut remote = Vec::new();
        let mut stale = BTreeSet::new();
        for (group, seen) in &mut cursor {
            match self.replicas.get(*group) {
                Some(replica) => {
                    seen.get_or_insert(replica.applied.index);
                    stale.insert(*group);
                }
                None => remote.push(*group),
            }
        }
        let id = self.watches.insert(Watch {
            client,
            started: self.cx.now,
            deadline,
            prefix,
            limit: limit.min(self.cx.config.limits.scan_items_max),
            cursor,
            stale,
            reading: BTreeSet::new(),
            remote: BTreeSet::new(),
            at_once,
        });
        for group in remote {
            self.watch_remotely(id, group);
        }
        self.poll_watch(id);
    }

    /// Asks a node that has a replica of the group.
    fn watch_remotely(&mut self, id: WatchId, group: GroupId) {
        let Some(watch) = self.watches.by_id.get_mut(&id) else {
            return;
        };
        watch.remote.insert(group);
        if watch.deadline <= self.cx.now {
            return;
        }
        let work = Work::Watch {
            prefix: watch.prefix.clone(),
            after: watch.cursor.get(&group).copied().flatten(),
            limit: watch.limit,
        };
        let deadline = watch.deadline.min(self.cx.now + REMOTE_WAIT);
        self.start(NewRequest::new(group, work, Client::Watch(id), deadline));
    }

    /// Answers a watch that only asks for positions, or reads the groups that may have new events.
    fn poll_watch(&mut self, id: WatchId) {
        let Some(watch) = self.watches.by_id.get_mut(&id) else {
            return;
        };
        if watch.at_once && watch.knows_all() {
            return self.answer_watch(id, Vec::new());
        }
        if !watch.reading.is_empty() || watch.stale.is_empty() {
            return;
        }
        let mut positions = Vec::new();
        let mut moved = Vec::new();
        for group in core::mem::take(&mut watch.stale) {
            match watch.cursor.get(&group).copied().flatten() {
                Some(seen) if self.replicas.contains(group) => positions.push((group, seen)),
                _ => moved.push(group),
            }
        }
        if !positions.is_empty() {
            watch.reading = positions.iter().map(|(group, _)| *group).collect();
            let query = Query::Watch {
                positions,
                prefix: watch.prefix.clone(),
                limit: watch.limit,
                bytes_max: self.cx.config.limits.scan_bytes_max,
            };
            self.cx.outbox.push_back(Output::Read {
                read: id.token(),
                query,
            });
        }
        for group in moved {
            self.watch_remotely(id, group);
        }
    }

    /// Entries were applied to a group: wakes the watches that may see their keys.
    pub(crate) fn wake_watchers_of(&mut self, group: GroupId, entries: &Entries) {
        for id in self.watches.interest.in_entries(group, entries) {
            self.wake_watch(id, group);
        }
    }

    /// A snapshot replaced a group's content, or its replica here was removed.
    pub(crate) fn wake_watches(&mut self, group: GroupId) {
        let ids: Vec<WatchId> = self.watches.by_id.keys().copied().collect();
        for id in ids {
            self.wake_watch(id, group);
        }
    }

    fn wake_watch(&mut self, id: WatchId, group: GroupId) {
        if let Some(watch) = self.watches.by_id.get_mut(&id)
            && watch.cursor.contains_key(&group)
            && !watch.remote.contains(&group)
        {
            watch.stale.insert(group);
            self.poll_watch(id);
        }
    }

    /// Moves the cursor to the applied index in groups without events that the watch may see.
    fn catch_up(&mut self, id: WatchId) {
        let replicas = &self.replicas;
        if let Some(watch) = self.watches.by_id.get_mut(&id) {
            watch.catch_up(|group| Some(replicas.get(group)?.applied.index));
        }
    }

    /// Handles the storage's answer to a watch's query.
    pub(crate) fn watch_read(&mut self, id: WatchId, result: Result<Answer, Failure>) {
        self.catch_up(id);
        if let Some(watch) = self.watches.by_id.get_mut(&id) {
            watch.reading.clear();
            self.handle_watch_answer(id, result);
        }
    }

    /// The storage here or another node has answered a watch.
    pub(crate) fn handle_watch_answer(&mut self, id: WatchId, result: Result<Answer, Failure>) {
        let Some(watch) = self.watches.by_id.get_mut(&id) else {
            return;
        };
        match result {
            Ok(Answer::Watched(page)) => {
                for (group, seen) in page.cursor {
                    let known = watch.cursor.entry(group).or_default();
                    *known = (*known).max(Some(seen));
                }
                if page.events.is_empty() {
                    self.poll_watch(id);
                } else {
                    self.answer_watch(id, page.events);
                }
            }
            Ok(Answer::Compacted { group, oldest }) => {
                let message = format!("what happened in {group} is known from {oldest} on");
                let mut failure = Failure::refused(ErrorKind::Compacted, message);
                failure.oldest = Some((group, oldest));
                self.end_watch(id, Err(failure));
            }
            Ok(_) => {
                let message = "a watch was answered with something else";
                self.end_watch(id, Err(Failure::refused(ErrorKind::Internal, message)));
            }
            Err(failure) => self.end_watch(id, Err(failure)),
        }
    }

    /// Handles a remote replica's answer, and asks again if it had no events.
    pub(crate) fn handle_remote_watch_answer(
        &mut self,
        id: WatchId,
        group: GroupId,
        result: Result<Answer, Failure>,
    ) {
        self.catch_up(id);
        let quiet = match &result {
            Ok(Answer::Watched(page)) => page.events.is_empty(),
            Err(failure) => failure.kind == ErrorKind::TimedOut,
            Ok(_) => false,
        };
        if result.is_ok() || !quiet {
            self.handle_watch_answer(id, result);
        }
        if quiet {
            self.watch_remotely(id, group);
        }
    }

    fn answer_watch(&mut self, id: WatchId, events: Vec<WatchEvent>) {
        if let Some(watch) = self.watches.by_id.get(&id) {
            let page = watch.page(events);
            self.end_watch(id, Ok(Answer::Watched(page)));
        }
    }

    fn end_watch(&mut self, id: WatchId, result: Result<Answer, Failure>) {
        let Some(watch) = self.watches.remove(id) else {
            return;
        };
        match watch.client {
            WatchClient::Host(request) => {
                self.cx
                    .reply_to_host(request, CallKind::Watch, watch.started, result);
            }
            WatchClient::Peer(request) => self.finish(request, result),
        }
    }

    pub(crate) fn expire_watches(&mut self) {
        while let Some(&(at, id)) = self.watches.deadlines.first()
            && at <= self.cx.now
        {
            self.catch_up(id);
            if self.watches.by_id.get(&id).is_some_and(Watch::knows_all) {
                self.answer_watch(id, Vec::new());
            } else {
                {
                    let message = "not every group has said where it is";
                    let failure = Failure::refused(ErrorKind::TimedOut, message);
                    self.end_watch(id, Err(failure));
                }
            }
        }
    }

    pub(crate) fn fail_watches(&mut self) {
        let ids: Vec<WatchId> = self.watches.by_id.keys().copied().collect();
        for id in ids {
            let failure = self.final_failure(Applied::No);
            self.end_watch(id, Err(failure));
        }
    }
}

/// How long a remote replica waits for events before it answers.
const REMOTE_WAIT: Duration = Duration::from_secs(1);
