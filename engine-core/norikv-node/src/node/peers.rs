//! Handles the peers' connections, frames and gossip.

use norikv_protocol::MemberState;
use norikv_types::{NodeId, Term, Version};

use super::Node;
use crate::Event;
use crate::base::clocks;
use crate::disk::space;
use crate::io::Output;
use crate::membership::lifecycle;
use crate::serving::requests::Action;
use crate::serving::term_rounds::send_report;
use crate::wire::{Item, Reply, Request};

impl Node {
    pub(super) fn drain_membership(&mut self) {
        while let Some(state) = (self.liveness).poll_change(
            &mut self.cx,
            &mut self.replicas,
            &self.bootstrap,
            &self.map,
        ) {
            if state == MemberState::Alive {
                self.resume_all_parked();
            }
        }
    }

    pub(super) fn peer_up(&mut self, peer: NodeId, introduction: &[u8]) {
        let (cx, bootstrap, version) = (&mut self.cx, &mut self.bootstrap, self.map.version());
        if !bootstrap.handle_introduction(cx, version, peer, introduction) {
            return self.liveness.disconnect(cx.now, peer);
        }
        // Before parked writes go on, so that they carry their time.
        (cx.transit).connect(peer, self.bootstrap.boot_of(peer), cx.now);
        clocks::peer_up(cx, peer);
        if self.liveness.connect(peer) {
            self.resume_all_parked();
        }
        space::peer_up(&mut self.cx, peer);
        self.map.peer_up(&mut self.cx, peer);
        self.snapshots.peer_up(&mut self.cx, peer);
    }

    /// The connection is lost: requests that were forwarded to that node may never be answered.
    pub(super) fn peer_down(&mut self, peer: NodeId) {
        let (cx, replicas) = (&mut self.cx, &mut self.replicas);
        self.liveness.disconnect(cx.now, peer);
        self.map.peer_down(peer);
        self.watches.note_lost_peer(cx.now, peer);
        cx.clocks.disconnect(peer);
        self.liveness.mark_unreachable(cx, replicas, peer);
        let reason = "the connection to the node that carried out the write was lost";
        self.retry_if_safe(self.requests.table().forwarded_to(peer), reason);
        (self.snapshots).peer_down(&mut self.cx, &mut self.replicas, peer);
    }

    pub(super) fn resume_all_parked(&mut self) {
        for group in self.cx.all_groups() {
            self.resume_parked(group);
        }
    }

    pub(super) fn handle_frame(&mut self, from: NodeId, bytes: &[u8]) {
        let Some(mut reader) = self.bootstrap.open_frame(&mut self.cx, from, bytes) else {
            return;
        };
        let removed = self.map.was_removed(from);
        loop {
            match reader.next() {
                Ok(Some(item)) if removed => self.map.handle_removed(&mut self.cx, from, item),
                Ok(Some(item)) => self.handle_item(from, item),
                Ok(None) => return,
                Err(reason) => return self.cx.emit_event(Event::FrameRefused { from, reason }),
            }
        }
    }

    fn handle_item(&mut self, from: NodeId, item: Item) {
        let (cx, replicas, rounds) = (&mut self.cx, &mut self.replicas, &mut self.term_rounds);
        let (requests, version) = (&mut self.requests, self.map.version());
        // A founder may lead before the next report of a clock comes.
        if cx.is_undecided() && !matches!(item, Item::Clock { .. }) {
            return (self.bootstrap).handle_item_while_undecided(cx, version, from, item);
        }
        match item {
            Item::Raft { message, .. } if clocks::is_early_vote(cx, from, &message) => {}
            Item::Raft { group, message } => self.handle_raft_message(from, group, message),
            Item::Request(request) => self.handle_request(from, request),
            Item::Reply(reply) => self.handle_reply(from, reply),
            Item::Blocked { boot, token } => requests.handle_blocked(cx, boot, token),
            Item::Chunk(chunk) => self.snapshots.handle_chunk(cx, from, chunk),
            Item::Fetch(it) => self.snapshots.handle_fetch(cx, replicas, from, &it),
            Item::Alive { boot } => self.liveness.handle_alive(cx, replicas, from, boot),
            Item::NoReplica { group, boot } => self
                .lifecycle
                .handle_no_replica(cx, replicas, from, group, boot),
            Item::Join { group, index, boot } => {
                let term = Term(0);
                self.handle_invitation(from, group, Version { term, index }, boot);
            }
            Item::Invite { group, at, boot } => self.handle_invitation(from, group, at, boot),
            Item::NotMember { group, index } => {
                if lifecycle::is_removed_at(cx, replicas, group, index) {
                    self.remove_replica(group);
                }
            }
            Item::Offer(offer) => self.snapshots.handle_offer(cx, replicas, from, offer),
            Item::NoExport(rejection) => self.snapshots.handle_no_export(cx, from, rejection),
            Item::Progress(it) => self.snapshots.handle_progress(cx, replicas, from, it),
            Item::MemberQuery { group } => lifecycle::handle_query(cx, replicas, from, group),
            Item::Introduction { bytes, asks } => self
                .bootstrap
                .handle_reintroduction(cx, version, from, &bytes, asks),
            Item::MapRevision { revision } => self.map.handle_revision(cx, from, revision),
            Item::Map { bytes } => self.handle_map(from, &bytes),
            Item::Clock { wall } => cx.clocks.note_report(cx.now, from, wall),
            Item::Sent { at } => clocks::handle_sent(cx, from, at),
            Item::Space(report) => space::handle_report(cx, replicas, from, report),
            Item::LostEntries(lost) => lifecycle::handle_lost_entries(cx, replicas, lost),
            Item::Disk(report) => self.liveness.handle_disk_report(cx.now, from, report),
            Item::Behind(it) => (requests.storage_load()).handle_behind(cx, &self.map, from, it),
            Item::Size(size) => space::handle_size(cx, size),
            Item::AskTerms(id) => send_report(cx, replicas, (from, id), None),
            Item::AskGroupTerms(id, groups) => send_report(cx, replicas, (from, id), Some(groups)),
            Item::Terms(id, terms) => rounds.handle_report(cx, requests, (from, id), terms),
            Item::Pull(pull) => self.watches.handle_pull(cx, replicas, from, pull),
            Item::Changes(changes) => {
                (self.watches).handle_changes(cx.now, replicas, &self.liveness, from, changes);
            }
            Item::Repair(message) => {
                self.repair(|repairs, env| repairs.handle_message(env, from, *message));
            }
            Item::Verify(message) => {
                self.verify(|verification, env| verification.handle_message(env, from, *message));
            }
            Item::AwaitsCommit(request) => replicas.handle_awaits_commit(from, request),
            Item::Committed(committed) => replicas.handle_committed(cx, committed),
            Item::Host { bytes } => cx.outbox.push_back(Output::FromHost { from, bytes }),
        }
    }

    fn handle_request(&mut self, from: NodeId, request: Request) {
        let state = (self.call_count(), self.cluster_version());
        let (cx, replicas) = (&mut self.cx, &self.replicas);
        if let Some(id) = self.requests.accept(cx, replicas, state, from, request) {
            self.advance(id, Action::Dispatch);
        }
    }

    fn handle_reply(&mut self, from: NodeId, reply: Reply) {
        let (cx, replicas) = (&mut self.cx, &mut self.replicas);
        if let Some((id, action)) = self.requests.accept_reply(cx, replicas, from, reply) {
            self.advance(id, action);
        }
    }
}
