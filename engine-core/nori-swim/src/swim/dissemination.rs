//! Applies, refutes and spreads statements about members (SWIM §4.1, §4.2).

use bytes::Bytes;
use norikv_types::{Mono, NodeId};

use super::Swim;
use super::exchange::Joining;
use crate::gossip::Gossip;
use crate::member::check_metadata;
use crate::packet::{Message, Record};
use crate::suspicion::Timing;
use crate::{Error, Event, Member, MemberState};

impl Swim {
    /// Changes this node's metadata, for instance its address.
    ///
    /// The node increments its incarnation and gossips the new record, which overrides the old one
    /// in the same way as a refutation (SWIM §4.2). The other members report
    /// [`Event::MemberChanged`] when it reaches them.
    ///
    /// # Errors
    /// Returns [`Error::MetadataSize`] if `metadata` is longer than 128 bytes, and [`Error::Left`]
    /// if this member has left. The state is unchanged.
    pub fn set_metadata(&mut self, now: Mono, metadata: Bytes) -> Result<(), Error> {
        self.check_not_left()?;
        check_metadata(&metadata)?;
        let own = self.table.own();
        if own.metadata != metadata {
            let own = Member {
                incarnation: own.incarnation.next(),
                metadata,
                ..own.clone()
            };
            self.table.set(own);
            self.spread(now, self.config.id, None);
        }
        Ok(())
    }

    /// Applies a statement about a member if it is news (SWIM §4.2), and passes it on.
    pub(super) fn apply_record(&mut self, now: Mono, record: &Record) {
        let Record { member, accuser } = record;
        let node = member.node;
        let is_self = node == self.config.id;
        #[cfg(feature = "mutants")]
        let is_self = is_self && !super::mutants::skips_refutation();
        if is_self {
            self.refute(now, member);
            return;
        }
        match self.table.get(node) {
            Some(known) if member.overrides(known) => {}
            Some(known) => {
                let same = (known.state, known.incarnation) == (member.state, member.incarnation);
                // Only independent confirmations are passed on, the first k (Lifeguard §III).
                if same && self.suspicions.confirm(node, *accuser, now) {
                    self.spread(now, node, Some(*accuser));
                    self.emit(Event::Accused { node, by: *accuser });
                }
                return;
            }
            // It left before this node knew it.
            None if member.state == MemberState::Left => return,
            None => {}
        }
        let was_live = self.table.get(node).is_some_and(|it| it.state.is_live());
        self.table.set(member.clone());
        if !member.state.is_live() {
            self.reaper.gone(node, now);
        } else if !was_live {
            self.reaper.untrack(node);
            self.prober.insert(node, &mut self.prng);
        }
        if member.state == MemberState::Suspect {
            let timing = Timing::new(&self.config, self.table.live());
            self.suspicions.start(node, *accuser, now, timing);
            self.spread(now, node, Some(*accuser));
        } else {
            self.suspicions.stop(node);
            self.spread(now, node, None);
        }
        self.emit(Event::MemberChanged {
            node,
            state: member.state,
            incarnation: member.incarnation,
            metadata: member.metadata.clone(),
        });
        if member.state == MemberState::Suspect {
            self.emit(Event::Accused { node, by: *accuser });
        }
    }

    /// Refutes a statement that differs from this node's own record, by raising the incarnation
    /// (SWIM §4.2). After a restart this also overrides the node's old record.
    pub(super) fn refute(&mut self, now: Mono, claim: &Member) {
        let own = self.table.own();
        if own.state == MemberState::Left || claim.incarnation < own.incarnation {
            return;
        }
        if claim == own {
            return;
        }
        let is_other_process = claim.state == MemberState::Alive && claim.metadata != own.metadata;
        let incarnation = claim.incarnation.next();
        #[cfg(feature = "mutants")]
        let incarnation = super::mutants::unraised_incarnation(claim).unwrap_or(incarnation);
        let refuted = Member {
            incarnation,
            ..own.clone()
        };
        self.emit(Event::Refuted {
            state: claim.state,
            incarnation,
        });
        self.table.set(refuted);
        self.spread(now, self.config.id, None);
        if claim.state == MemberState::Suspect {
            // Another member got no response from this node (Lifeguard §III).
            self.update_health(|health| health.worsen(1));
        }
        self.overridden_count += u32::from(is_other_process);
        if self.overridden_count == OVERRIDES_PER_CONFLICT {
            self.overridden_count = 0;
            let metadata = claim.metadata.clone();
            self.emit(Event::IdConflict { metadata });
        }
    }

    /// Queues the record of `node`.
    pub(super) fn spread(&mut self, now: Mono, node: NodeId, accuser: Option<NodeId>) {
        self.gossip.spread(node, accuser);
        self.schedule_gossip(now);
    }

    /// Schedules the next round of gossip: at once, or one interval after the last round. So news
    /// crosses an idle cluster without delay, and a busy cluster sends no extra packets.
    pub(super) fn schedule_gossip(&mut self, now: Mono) {
        let next = self.gossip_from.max(now);
        self.gossip_at.get_or_insert(next);
    }

    /// Sends a packet of rumours to each of `fanout` random live members (SWIM §4.1).
    pub(super) fn gossip_to(&mut self, now: Mono, fanout: u32) {
        let me = self.config.id;
        let chosen = self
            .table
            .sample(&mut self.prng, fanout, me, MemberState::is_live);
        if chosen.is_empty() {
            // There is no member to send to, and a new member gets the whole table anyway.
            self.gossip = Gossip::default();
            self.broadcasts.clear();
        }
        self.broadcasts.age(now);
        for node in chosen {
            if !self.has_gossip() {
                break;
            }
            self.send(node, Message::Gossip, false);
        }
        self.gossip_from = now + self.config.gossip_interval;
        self.gossip_at = self.has_gossip().then_some(self.gossip_from);
    }

    fn has_gossip(&self) -> bool {
        !(self.gossip.is_empty() && self.broadcasts.is_empty())
    }

    pub(super) fn finish_leaving(&mut self) {
        if self.has_left() && !self.has_gossip() {
            self.gossip_at = None;
            self.emit(Event::LeaveFinished);
        }
    }

    pub(super) fn leave(&mut self, now: Mono) {
        let mut own = self.table.own().clone();
        own.state = MemberState::Left;
        self.table.set(own);
        self.prober.current = None;
        self.joining = Joining::default();
        self.gossip.spread(self.config.id, None);
        self.gossip_to(now, LEAVE_FANOUT);
        self.finish_leaving();
    }
}

/// A stopped process leaves a few records in circulation. Only a running one makes this many.
const OVERRIDES_PER_CONFLICT: u32 = 8;
/// Members that are told at once when this one leaves.
const LEAVE_FANOUT: u32 = 32;
