//! Dispatches the items of incoming frames, and forwards requests between nodes.
//!
//! **Invariant: a request is carried out at most once between two restarts of this node**, however
//! often its frame arrives.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use core::time::Duration;

use norikv_types::{Applied, ErrorKind, GroupId, NodeId, Term, Version};

use super::pending::{Client, PendingRequest, Stage};
use crate::node::Node;
use crate::parts::ids::PendingId;
use crate::parts::lifecycle;
use crate::wire::{FrameReader, Item, Reply, Request, Work};
use crate::{Command, Event, Failure, FrameRefusal, Lane};

/// The tokens of recent requests, by sender and boot. Used to drop duplicates.
#[derive(Debug, Default)]
pub(crate) struct SeenRequests {
    starts: BTreeMap<(NodeId, u64), Window>,
    order: VecDeque<(NodeId, u64)>,
}

#[derive(Debug, Default)]
struct Window {
    /// Tokens at or below this one were seen already, or are too old to check.
    floor: u64,
    tokens: BTreeSet<u64>,
}

impl SeenRequests {
    /// Records a request. Returns whether it is new.
    fn first_time(&mut self, from: NodeId, boot: u64, token: u64) -> bool {
        if !self.starts.contains_key(&(from, boot)) {
            self.order.push_back((from, boot));
            if self.order.len() > STARTS_MAX
                && let Some(oldest) = self.order.pop_front()
            {
                self.starts.remove(&oldest);
            }
        }
        let window = self.starts.entry((from, boot)).or_default();
        if token <= window.floor || !window.tokens.insert(token) {
            return false;
        }
        if window.tokens.len() > TOKENS_MAX
            && let Some(lowest) = window.tokens.pop_first()
        {
            window.floor = lowest;
        }
        true
    }
}

/// How many pairs of peer and boot are remembered.
const STARTS_MAX: usize = 256;
/// How many tokens are remembered for each of them.
const TOKENS_MAX: usize = 16_384;

impl Node {
    pub(crate) fn handle_frame(&mut self, from: NodeId, bytes: &[u8]) {
        if !self.founding.accepts(from) {
            if !self.founding.refuses(from) {
                self.refuse_frame(from, FrameRefusal::Stranger);
            }
            return;
        }
        let mut reader =
            match FrameReader::open(bytes, self.cx.config.cluster, from, self.cx.config.id) {
                Ok(reader) => reader,
                Err(reason) => return self.refuse_frame(from, reason),
            };
        // Accept only `MapRevision` from a removed node: the answer tells it of its removal.
        let removed = self.map.get().is_some_and(|map| map.was_removed(from));
        loop {
            match reader.next() {
                Ok(Some(item)) if removed && !matches!(item, Item::MapRevision { .. }) => {}
                Ok(Some(item)) => self.handle_item(from, item),
                Ok(None) => return,
                Err(reason) => return self.refuse_frame(from, reason),
            }
        }
    }

    /// Refuses requests at a halted node, so that the sender asks another one.
    pub(crate) fn refuse_requests(&mut self, from: NodeId, bytes: &[u8]) {
        let Ok(mut reader) =
            FrameReader::open(bytes, self.cx.config.cluster, from, self.cx.config.id)
        else {
            return;
        };
        while let Ok(Some(item)) = reader.next() {
            if let Item::Request(Request { token, boot, .. }) = item
                && self.seen.first_time(from, boot, token)
            {
                let message = "this node stopped for a failure of its disk";
                let item = Item::Reply(Reply {
                    token,
                    boot,
                    leader: None,
                    result: Err(Failure::refused(ErrorKind::NotLeader, message)),
                });
                self.cx.frames.push(from, Lane::Forward, &item);
            }
        }
    }

    fn refuse_frame(&mut self, from: NodeId, reason: FrameRefusal) {
        self.cx.emit_event(Event::FrameRefused { from, reason });
    }

    fn handle_item(&mut self, from: NodeId, item: Item) {
        if self.cx.is_undecided() {
            return self.founding.handle_item_while_undecided(
                &mut self.cx,
                self.map.version(),
                from,
                item,
            );
        }
        match item {
            Item::Raft { group, message } => self.handle_raft_message(from, group, message),
            Item::Request(request) => self.handle_request(from, request),
            Item::Reply(reply) => self.handle_reply(from, reply),
            Item::Chunk(chunk) => self.snapshots.handle_chunk(&mut self.cx, from, chunk),
            Item::Fetch(fetch) => {
                self.snapshots
                    .handle_fetch(&mut self.cx, &self.replicas, from, &fetch);
            }
            Item::Alive { boot } => {
                self.liveness
                    .handle_alive(&mut self.cx, &mut self.replicas, from, boot);
            }
            Item::NoReplica { group, boot } => self.lifecycle.handle_no_replica(
                &mut self.cx,
                &mut self.replicas,
                from,
                group,
                boot,
            ),
            Item::Join { group, index, boot } => {
                let term = Term(0);
                self.handle_invitation(group, Version { term, index }, boot);
            }
            Item::Invite { group, at, boot } => self.handle_invitation(group, at, boot),
            Item::NotMember { group, index } => {
                if lifecycle::is_removed_at(&self.cx, &self.replicas, group, index) {
                    self.remove_replica(group);
                }
            }
            Item::Offer(offer) => {
                self.snapshots
                    .handle_offer(&mut self.cx, &mut self.replicas, from, offer);
            }
            Item::NoExport(refusal) => self.snapshots.handle_no_export(&mut self.cx, from, refusal),
            Item::Progress(progress) => {
                self.snapshots
                    .handle_progress(&mut self.cx, &mut self.replicas, from, progress);
            }
            Item::MemberQuery { group } => {
                lifecycle::answer_member_query(&mut self.cx, &self.replicas, from, group);
            }
            Item::Introduction { bytes, asks } => self.founding.handle_reintroduction(
                &mut self.cx,
                self.map.version(),
                from,
                &bytes,
                asks,
            ),
            Item::MapRevision { revision } => {
                self.map.handle_revision(&mut self.cx, from, revision);
            }
            Item::Map { bytes } => self.handle_map(from, &bytes),
        }
    }

    /// Sends a request to another node.
    pub(crate) fn forward(&mut self, id: PendingId, to: NodeId) {
        let Some(pending) = self.requests.get_mut(id) else {
            return;
        };
        if self.liveness.is_down(to) {
            return self.park(id);
        }
        if matches!(pending.client, Client::Peer { node, .. } if node == to) {
            // The sender does not consider itself the leader. Wait until either node knows more.
            return self.park(id);
        }
        if matches!(pending.work, Work::ScanShards { .. }) && !self.founding.understands_maps(to) {
            let message =
                alloc::format!("{to} runs an older release, which cannot list single shards");
            return self.finish(id, Err(Failure::refused(ErrorKind::NoLeader, message)));
        }
        let Some(hops) = pending.hops.checked_sub(1) else {
            let message = "passed on too often; the leader moves";
            let failure = Failure::refused(ErrorKind::NotLeader, message).with_leader(Some(to));
            return self.finish(id, Err(failure));
        };
        let remaining = pending.deadline.since(self.cx.now).as_nanos();
        let age_ms = pending.key_age_ms(self.cx.now);
        if let (Work::Write { command, .. }, Some(age_ms)) = (&mut pending.work, age_ms) {
            *command = Command::with_since(core::mem::take(command), age_ms);
        }
        let (group, work) = (pending.group, pending.work.clone());
        let token = self.requests.forward(id, to);
        self.cx.metrics.forwarded.add(1);
        let request = Request {
            token,
            boot: self.cx.config.boot,
            group,
            hops,
            remaining_ns: u64::try_from(remaining).unwrap_or(u64::MAX),
            work,
        };
        self.cx
            .frames
            .push(to, Lane::Forward, &Item::Request(request));
    }

    /// Sends forwarded requests to the group's new leader, if they are safe to repeat. The node
    /// that has them may be dead, and its connection times out much later. The other requests keep
    /// waiting for its reply.
    pub(crate) fn reroute_to_leader(&mut self, group: GroupId, leader: NodeId) {
        for id in self.requests.forwarded_elsewhere(group, leader) {
            let repeatable = self
                .requests
                .get(id)
                .is_some_and(|pending| match &pending.work {
                    Work::Write { repeatable, .. } => *repeatable,
                    Work::Get { .. }
                    | Work::Scan { .. }
                    | Work::ScanShards { .. }
                    | Work::Change { .. }
                    | Work::Transfer { .. } => true,
                    // Any replica can serve it.
                    Work::Watch { .. } => false,
                });
            if repeatable {
                self.handle_lost_attempt(id, "the leader that had it leads no more");
            }
        }
    }

    /// Retries the requests that were forwarded to a silent node, except writes that must not be
    /// repeated.
    pub(crate) fn reroute_from(&mut self, silent: NodeId) {
        for id in self.requests.forwarded_to(silent) {
            let work = self.requests.get(id).map(|pending| &pending.work);
            let once = matches!(
                work,
                Some(Work::Write {
                    repeatable: false,
                    ..
                })
            );
            if !once {
                self.handle_lost_attempt(id, "the node that had it is silent");
            }
        }
    }

    fn handle_request(&mut self, from: NodeId, request: Request) {
        let Request {
            token,
            boot,
            group,
            hops,
            remaining_ns,
            work,
        } = request;
        if !self.seen.first_time(from, boot, token) {
            return;
        }
        let refusal = if !self.cx.has_group(group) {
            let message = "the group does not exist here";
            Err(Failure::refused(ErrorKind::Internal, message))
        } else {
            self.check_load()
        };
        if let Err(failure) = refusal {
            let item = Item::Reply(Reply {
                token,
                boot,
                leader: self.replicas.leader_of(group),
                result: Err(failure),
            });
            self.cx.frames.push(from, Lane::Forward, &item);
            return;
        }
        let client = Client::Peer {
            node: from,
            boot,
            token,
        };
        let deadline = self.cx.now + Duration::from_nanos(remaining_ns);
        let pending = PendingRequest::new(group, work, client, self.cx.now, deadline, hops);
        let id = self.requests.insert(pending);
        self.dispatch(id);
    }

    fn handle_reply(&mut self, from: NodeId, reply: Reply) {
        if reply.boot != self.cx.config.boot {
            return;
        }
        let Some(id) = self.requests.by_token(reply.token) else {
            return;
        };
        let Some(pending) = self.requests.get(id) else {
            return;
        };
        if !matches!(pending.stage, Stage::Forwarded { to, .. } if to == from) {
            return;
        }
        let group = pending.group;
        self.replicas.note_leader(group, reply.leader);
        self.note_relay(group, from, reply.leader);
        match reply.result {
            Err(failure)
                if failure.applied == Applied::No
                    && matches!(failure.kind, ErrorKind::NotLeader | ErrorKind::NoLeader) =>
            {
                self.retry_later(id);
            }
            result => self.finish(id, result),
        }
    }
}

#[cfg(test)]
mod tests;
