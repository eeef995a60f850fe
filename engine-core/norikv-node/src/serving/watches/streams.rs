//! Change streams: bring the events of remote groups to this node once, for all of its watches.
//!
//! Each group has one *source*, usually its leader. The stream from a source is a series of pulls, one
//! at a time, for all of its groups. The source [filters](filter) the events, and responds at least once
//! per second. The batches go into [buffers](buffer), which the watches read at their own pace.
//!
//! ```text
//! no source ── retry time ──► a source ─┬─ a batch names another leader ──► that source
//!     ▲                                 │
//!     └──── unavailable there, or no response
//! ```
//!
//! **Invariant: only the subscriber knows its positions.** Each pull repeats them, so a lost message or
//! a new source skips nothing.

pub(super) mod buffer;
mod filter;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use norikv_types::{GroupId, LogIndex, Mono, NodeId, Threshold};

use self::buffer::Buffer;
use self::filter::Filter;
use super::REMOTE_WAIT;
use crate::TrafficClass;
use crate::base::context::Context;
use crate::membership::liveness::Liveness;
use crate::membership::map::MapCopy;
use crate::replicas::LocalReplicas;
use crate::wire::{Changes, FilterVersion, Item, Pull, PullId, StreamedEvent};

#[derive(Debug, Default)]
pub(super) struct Streams {
    filter: Filter,
    groups: BTreeMap<GroupId, RemoteGroup>,
    by_source: BTreeMap<NodeId, Stream>,
    last_pull: u64,
    sweep_at: Mono,
    /// When [`advance`](Self::advance) has work.
    due: Option<Mono>,
}

#[derive(Debug)]
pub(super) struct RemoteGroup {
    pub(super) buffer: Buffer,
    /// When its last batch arrived, and from which pull. Each batch shows that the group has a leader.
    heard_at: Mono,
    heard_in_pull: u64,
    source: Source,
    /// How many sources have failed since then.
    failures: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Source {
    None { retry_at: Mono },
    Node(NodeId),
}

#[derive(Debug, Default)]
struct Stream {
    /// The version of the filter that the source has.
    filter: FilterVersion,
    /// Updates only add prefixes, so after a removal the source gets the whole filter again.
    has_unused_prefixes: bool,
    /// A watch or a group waits for a response to a new pull.
    is_awaited: bool,
    pull: Option<SentPull>,
    /// Timeouts in a row. Each doubles the next, so that a large response gets through a slow link.
    timeouts: u32,
}

#[derive(Debug)]
struct SentPull {
    id: PullId,
    may_wait: bool,
    deadline: Mono,
}

/// A watch's right to use the streams.
#[derive(Debug)]
pub(super) struct Subscriber {
    /// The first version of the filter with its prefix.
    pub(super) filter: FilterVersion,
    /// The first pull that was sent after it arrived.
    first_pull: u64,
}

/// What is about to happen to a buffer.
#[derive(Debug, Clone, Copy)]
pub(super) enum Update<'a> {
    Append(&'a [StreamedEvent]),
    Clear,
}

impl Streams {
    /// Adds a watch. One that `starts_now` needs positions that are newer than itself.
    pub(super) fn subscribe(&mut self, now: Mono, prefix: &Bytes, starts_now: bool) -> Subscriber {
        let before = self.filter.version();
        let filter = self.filter.acquire(prefix);
        if filter > before || starts_now {
            self.by_source
                .values_mut()
                .for_each(|stream| stream.is_awaited = true);
            self.due = Some(now);
        }
        Subscriber {
            filter,
            first_pull: self.last_pull + 1,
        }
    }

    pub(super) fn unsubscribe(&mut self, subscriber: Subscriber) {
        self.filter.release(subscriber.filter);
    }

    /// Starts to stream `group`, unless that is already so.
    pub(super) fn open(&mut self, now: Mono, group: GroupId) -> &RemoteGroup {
        self.groups.entry(group).or_insert_with(|| {
            self.due = Some(now);
            RemoteGroup {
                buffer: Buffer::default(),
                heard_at: now,
                heard_in_pull: 0,
                source: Source::None { retry_at: now },
                failures: 0,
            }
        })
    }

    /// Stores a response. `notify` gets each update of a buffer, with the buffer's end before it.
    pub(super) fn handle_changes(
        &mut self,
        now: Mono,
        replicas: &mut LocalReplicas,
        liveness: &Liveness,
        from: NodeId,
        changes: Changes,
        mut notify: impl FnMut(GroupId, Option<LogIndex>, Update<'_>),
    ) {
        let Some(stream) = self.by_source.get_mut(&from) else {
            return;
        };
        if stream.pull.take_if(|pull| pull.id == changes.id).is_none() {
            return;
        }
        stream.filter = changes.filter;
        stream.timeouts = 0;
        self.due = Some(now);
        for group in changes.unavailable {
            if let Some(remote) = self.groups.get_mut(&group) {
                remote.fail(now, from);
            }
        }
        for batch in changes.batches {
            let group = batch.group;
            let Some(remote) = self
                .groups
                .get_mut(&group)
                .filter(|remote| remote.source == Source::Node(from))
            else {
                continue;
            };
            remote.heard_at = now;
            remote.heard_in_pull = changes.id.number;
            remote.failures = 0;
            // A follower learns of a commit up to a heartbeat later than its leader.
            if liveness.may_respond(batch.leader) && !replicas.contains(group) {
                replicas.note_leader(group, Some(batch.leader));
                if batch.leader != from {
                    remote.source = Source::None { retry_at: now };
                }
            }
            if !remote.buffer.is_continued_by(&batch, changes.filter) {
                notify(group, remote.buffer.end(), Update::Clear);
                remote.buffer = Buffer::default();
            }
            notify(group, remote.buffer.end(), Update::Append(&batch.events));
            remote.buffer.append(batch, changes.filter);
        }
    }

    /// Gives up the pull at `source`, and moves its groups to other nodes.
    pub(super) fn fail_source(&mut self, now: Mono, source: NodeId) {
        if let Some(stream) = self.by_source.get_mut(&source) {
            stream.pull = None;
            self.groups
                .values_mut()
                .for_each(|remote| remote.fail(now, source));
            self.due = Some(now);
        }
    }

    /// From time to time, drops the prefixes that nobody watches and the groups that need no stream.
    pub(super) fn sweep(
        &mut self,
        now: Mono,
        replicas: &LocalReplicas,
        mut notify: impl FnMut(GroupId, Option<LogIndex>, Update<'_>),
    ) {
        if self.filter.is_empty() || now < self.sweep_at {
            return;
        }
        self.sweep_at = now + SWEEP_INTERVAL;
        if self.filter.sweep() {
            self.by_source
                .values_mut()
                .for_each(|stream| stream.has_unused_prefixes = true);
        }
        let is_unwatched = self.filter.is_empty();
        for (group, remote) in self
            .groups
            .extract_if(.., |group, _| is_unwatched || replicas.contains(*group))
        {
            notify(group, remote.buffer.end(), Update::Clear);
        }
        if is_unwatched {
            self.by_source.clear();
            self.due = None;
        }
    }

    /// Evicts events, finds sources, and sends the pulls that are due. The woken watches have run.
    pub(super) fn advance(
        &mut self,
        cx: &mut Context,
        replicas: &LocalReplicas,
        liveness: &Liveness,
        map: &MapCopy,
    ) {
        let now = cx.now;
        if self.due.is_none_or(|due| due > now) {
            return;
        }
        self.evict();
        let mut due = self.sweep_at;
        for (source, stream) in &mut self.by_source {
            if stream.pull.take_if(|pull| pull.deadline <= now).is_some() {
                stream.timeouts = (stream.timeouts + 1).min(TIMEOUT_DOUBLINGS_MAX);
                self.groups
                    .values_mut()
                    .for_each(|remote| remote.fail(now, *source));
            }
        }
        for (group, remote) in &mut self.groups {
            if matches!(remote.source, Source::None { retry_at } if retry_at <= now) {
                remote.source = choose_source(cx, replicas, liveness, map, *group, remote.failures);
                if let Source::Node(source) = remote.source {
                    self.by_source.entry(source).or_default().is_awaited = true;
                }
            }
            if let Source::None { retry_at } = remote.source {
                due = due.min(retry_at);
            }
        }
        for (source, stream) in &mut self.by_source {
            // A pull that does not wait is never replaced, so new watches cannot starve the old ones.
            if stream
                .pull
                .as_ref()
                .is_none_or(|pull| pull.may_wait && stream.is_awaited)
            {
                let served = self
                    .groups
                    .iter()
                    .filter(|(_, remote)| remote.source == Source::Node(*source));
                let positions =
                    Vec::from_iter(served.map(|(group, remote)| (*group, remote.buffer.end())));
                if !positions.is_empty() {
                    self.last_pull += 1;
                    let pull = stream.next_pull(cx, self.last_pull, &self.filter, positions);
                    cx.frames
                        .push(*source, TrafficClass::Forward, &Item::Pull(pull));
                }
            }
            due = stream
                .pull
                .as_ref()
                .map_or(due, |pull| due.min(pull.deadline));
        }
        self.due = Some(due);
    }

    pub(super) fn buffer(&self, group: GroupId) -> &Buffer {
        &self.groups[&group].buffer
    }

    /// Since when a batch of `group` has been overdue; this may be in the future.
    pub(super) fn silent_since(&self, group: GroupId) -> Option<Mono> {
        Some(self.groups.get(&group)?.heard_at + REMOTE_WAIT)
    }

    pub(super) const fn poll_timeout(&self) -> Option<Mono> {
        self.due
    }

    /// As in the storage's history, only the largest buffer loses events.
    fn evict(&mut self) {
        while self
            .groups
            .values()
            .map(|remote| remote.buffer.bytes())
            .sum::<usize>()
            > BUFFERED_BYTES_MAX.get()
            && let Some(largest) = self
                .groups
                .values_mut()
                .max_by_key(|remote| remote.buffer.bytes())
        {
            largest.buffer.evict();
        }
    }
}

impl RemoteGroup {
    /// Whether the end of the buffer was read after `subscriber` arrived.
    pub(super) const fn is_newer_than(&self, subscriber: &Subscriber) -> bool {
        self.heard_in_pull >= subscriber.first_pull
    }

    fn fail(&mut self, now: Mono, source: NodeId) {
        if self.source == Source::Node(source) {
            self.source = Source::None {
                retry_at: now + RETRY_INTERVAL,
            };
            self.failures += 1;
        }
    }
}

impl Stream {
    fn next_pull(
        &mut self,
        cx: &Context,
        number: u64,
        filter: &Filter,
        mut positions: Vec<(GroupId, Option<LogIndex>)>,
    ) -> Pull {
        let may_wait = !core::mem::take(&mut self.is_awaited) && self.filter == filter.version();
        if core::mem::take(&mut self.has_unused_prefixes) {
            self.filter = FilterVersion::EMPTY;
        }
        let update = filter.update_after(self.filter);
        if update.version < filter.version() {
            // A batch under part of the filter would be of no use.
            positions.clear();
        }
        let id = PullId {
            boot: cx.config.boot,
            number,
        };
        let wait = if may_wait {
            REMOTE_WAIT
        } else {
            Duration::ZERO
        };
        let deadline = cx.now + wait + cx.config.raft.election_timeout_max * (1 << self.timeouts);
        self.pull = Some(SentPull {
            id,
            may_wait,
            deadline,
        });
        Pull {
            id,
            filter: update,
            positions,
            may_wait,
        }
    }
}

/// Tries the last known leader, and then the group's placement. Every fourth attempt goes to any node,
/// since an operator may have moved the replicas.
fn choose_source(
    cx: &Context,
    replicas: &LocalReplicas,
    liveness: &Liveness,
    map: &MapCopy,
    group: GroupId,
    failures: usize,
) -> Source {
    let is_usable = |node: &NodeId| *node != cx.config.id && liveness.may_respond(*node);
    let pick = |nodes: &[NodeId], attempt: usize| {
        let usable = Vec::from_iter(nodes.iter().copied().filter(is_usable));
        Some(usable[attempt.checked_rem(usable.len())?])
    };
    let leader = replicas
        .leader_of(group)
        .filter(|leader| failures == 0 && is_usable(leader));
    leader
        .or_else(|| pick(map.plan_of(cx, group), failures).filter(|_| failures % 4 != 3))
        .or_else(|| pick(map.nodes(), failures / 4))
        .map_or(
            Source::None {
                retry_at: cx.now + RETRY_INTERVAL,
            },
            Source::Node,
        )
}

const BUFFERED_BYTES_MAX: Threshold<usize> = Threshold::new("node_stream_buffer_bytes", 8 << 20);
const SWEEP_INTERVAL: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
const TIMEOUT_DOUBLINGS_MAX: u32 = 5;
