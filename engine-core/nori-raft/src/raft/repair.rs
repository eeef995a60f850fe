//! Connects repair to the log, the membership and the leader.

use norikv_types::{NodeId, Term, Version};

use super::Raft;
use super::role::RoleState;
use crate::protocol::{Body, Entries, IndexRange, LogPiece, Payload};
use crate::repair::{Offer, Verdict, read_piece};

impl Raft {
    /// Whether the replica has lost entries or votes and has not been repaired yet.
    #[must_use]
    pub const fn is_damaged(&self) -> bool {
        self.repair.is_damaged()
    }

    /// Whether the replica may have lost its term or its vote. Such a replica never responds to a
    /// leader or a candidate again. It must be erased and rejoin as a learner.
    #[must_use]
    pub fn is_in_doubt(&self) -> bool {
        self.repair.is_in_doubt()
    }

    /// Checks whether this replica's storage was rolled back to an earlier state. Call it when the
    /// leader of `term` emits [`Event::PeerLostEntries`](crate::Event::PeerLostEntries) for this
    /// replica.
    ///
    /// Returns `true` if the `acknowledged` entry is missing and no known corruption explains that.
    /// Later votes may have been lost too, so [`is_in_doubt`](Self::is_in_doubt) returns `true`
    /// from then on. A late or repeated call has no effect.
    pub fn check_rollback(&mut self, term: Term, acknowledged: Version) -> bool {
        let lacks =
            acknowledged.index >= self.log.start().index && !self.log.contains(acknowledged);
        let follows = term == self.term && matches!(self.role, RoleState::Follower);
        let is_rolled_back = lacks && follows && !self.is_damaged();
        if is_rolled_back {
            self.wake(self.now);
            self.repair.doubt_vote(self.now);
        }
        is_rolled_back
    }

    /// Stored entries cannot be read.
    pub(super) fn damaged(&mut self, stretch: IndexRange) {
        self.repair.damaged(
            stretch,
            &self.log,
            &mut self.durability,
            self.now,
            &mut self.outbox,
        );
    }

    /// Asks the next peer for missing entries, if that is due.
    pub(super) fn request_repair(&mut self) {
        let request = self.repair.request(
            self.log.last_index(),
            self.leader,
            self.membership.current(),
            &self.config,
            self.now,
            &mut self.outbox,
        );
        if let Some((to, wanted)) = request {
            self.send(to, Body::FetchEntries(wanted));
        }
    }

    /// A peer asks for entries that it lost.
    pub(super) fn receive_fetch(&mut self, from: NodeId, wanted: IndexRange) {
        let start = self.log.start().index;
        if wanted.from <= start {
            // They are compacted here: a leader sends a snapshot instead.
            if let RoleState::Leader(leader) = &mut self.role {
                leader
                    .replication
                    .peer_lost_compacted(from, wanted.from, start, &mut self.outbox);
            }
            return;
        }
        let durable = self
            .durability
            .durable_index()
            .min(self.repair.intact_index());
        let up_to = wanted.up_to.min(self.log.last_index().min(durable));
        let wanted = IndexRange { up_to, ..wanted };
        if let Some(entries) = read_piece(from, wanted, &self.log, &self.config, &mut self.outbox) {
            self.send_piece(from, entries);
        }
    }

    /// Sends a peer entries that it lost.
    pub(super) fn send_piece(&mut self, to: NodeId, entries: Entries) {
        let Some(first) = entries.first() else {
            return;
        };
        let index = first.index.prev();
        let Some(term) = self.log.term(index) else {
            return;
        };
        let entries = if self.membership.current().is_witness(to) {
            entries.for_witness()
        } else {
            entries
        };
        let piece = LogPiece {
            prev: Version { term, index },
            entries,
            commit_index: self.commit_index,
        };
        self.send(to, Body::Entries(piece));
    }

    /// A peer's response: entries that this replica lost.
    pub(super) fn receive_piece(&mut self, from: NodeId, term: Term, piece: &LogPiece) {
        let from_leader = term == self.term && self.leader == Some(from);
        let leader_term = from_leader.then_some(term);
        let mut helped = self.repair.learn_hole_end(piece, leader_term, &self.log);
        let mut prev = piece.prev;
        for (at, entry) in piece.entries.iter().enumerate() {
            // The local entry before this one may conflict with the committed log. In that case
            // this entry does not continue the local log.
            let follows = self.log.contains(prev) && !self.repair.is_unknown(prev.index);
            let offer = Offer {
                entry,
                next: piece.entries.get(at + 1),
                trusted: follows && (from_leader || entry.index <= piece.commit_index),
                from_leader,
            };
            if let Verdict::Unproven | Verdict::Conflicts = self.accept_offer(offer) {
                break;
            }
            helped = true;
            prev = entry.version();
        }
        if helped {
            self.repair.request_again(self.now);
        }
    }

    /// Takes missing entries from an append of this term's leader, and cuts the log where it
    /// conflicts with the leader's.
    pub(super) fn repair_from_append(&mut self, entries: &Entries) {
        if !self.is_damaged() {
            return;
        }
        for (at, entry) in entries.iter().enumerate() {
            if self.repair.unfilled_from() != Some(entry.index) {
                continue;
            }
            let offer = Offer {
                entry,
                next: entries.get(at + 1),
                trusted: true,
                from_leader: true,
            };
            if self.accept_offer(offer) == Verdict::Conflicts {
                // The entries after it are not the leader's either (Raft §5.3).
                if self.truncate(entry.index) {
                    self.configuration_changed();
                }
                return;
            }
        }
    }

    fn accept_offer(&mut self, offer: Offer<'_>) -> Verdict {
        let entry = offer.entry;
        let verdict = self.repair.accept(
            offer,
            self.term,
            self.commit_index,
            &mut self.log,
            &mut self.durability,
        );
        if let Verdict::Filled | Verdict::Appended = verdict
            && let Payload::Configuration(configuration) = &entry.payload
        {
            self.membership
                .insert(entry.index, (**configuration).clone());
            self.configuration_changed();
        }
        if verdict == Verdict::Appended
            && offer.from_leader
            && self.follower.received_index() == entry.index.prev()
        {
            self.follower.received(entry.index);
        }
        verdict
    }
}
