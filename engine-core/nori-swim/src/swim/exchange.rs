//! Exchange of whole tables: joining, anti-entropy, and the return of members that were declared
//! faulty.
//!
//! Two nodes reconcile their tables like this: A sends the digest of its table. B, whose digest
//! differs, sends its table in pieces, each with everything that B knows of a range of ids. A
//! applies each piece and responds with its newer records in that range. Each packet is useful on
//! its own, and the next exchange makes up for lost ones.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::num::NonZeroU32;

use norikv_types::{Mono, NodeId};

use super::{Swim, header};
use crate::packet::{Builder, Capacity, Message, Record, table_capacity};
use crate::{Error, Event, Member, MemberState};

/// The state of a join.
#[derive(Debug, Clone, Default)]
pub(super) struct Joining {
    /// Ascending.
    seeds: Vec<NodeId>,
    answered: bool,
    attempts: u32,
    /// When to ask again; `None` if there is no seed or one has responded.
    pub(super) retry_at: Option<Mono>,
}

impl Joining {
    /// Drops the seeds that `belongs` rejects.
    pub(super) fn retain_seeds(&mut self, belongs: impl Fn(&NodeId) -> bool) {
        self.seeds.retain(belongs);
        if self.seeds.is_empty() {
            self.retry_at = None;
        }
    }
}

impl Swim {
    /// Adds seeds and sends them join requests.
    ///
    /// Unlike [`Input::Join`](crate::Input::Join), this keeps the existing seeds, and does not
    /// restart the join if the member has already joined. Such a member contacts the new seeds
    /// once, and then retries one unresponsive seed every
    /// [`Config::recover_interval`](crate::Config::recover_interval).
    ///
    /// # Errors
    /// Returns [`Error::Left`] if this member has left. The state is unchanged.
    pub fn add_seeds(
        &mut self,
        now: Mono,
        seeds: impl IntoIterator<Item = NodeId>,
    ) -> Result<(), Error> {
        self.check_not_left()?;
        let known = &self.joining.seeds;
        let new = |seed: &NodeId| {
            *seed != self.config.id && seed.0 != 0 && known.binary_search(seed).is_err()
        };
        let mut new: Vec<NodeId> = seeds.into_iter().filter(new).collect();
        self.joining.seeds.extend(&new);
        self.joining.seeds.sort_unstable();
        self.joining.seeds.dedup();
        new.sort_unstable();
        new.dedup();
        new.retain(|seed| self.table.get(*seed).is_none());
        if !self.joining.answered && self.table.live() == 1 && !new.is_empty() {
            let next = now + self.config.join_interval;
            self.joining.retry_at.get_or_insert(next);
        }
        self.ask_to_join(new);
        Ok(())
    }

    /// Sets the number of failed join attempts after which [`Event::JoinFailed`] is emitted. The
    /// default is 10. The node keeps retrying, and repeats the event after every `attempts`
    /// failures.
    pub const fn set_join_attempts(&mut self, attempts: NonZeroU32) {
        self.join_attempts = attempts.get();
    }

    pub(super) fn join(&mut self, now: Mono, mut seeds: Vec<NodeId>) {
        seeds.retain(|seed| *seed != self.config.id && seed.0 != 0);
        seeds.sort_unstable();
        seeds.dedup();
        self.joining = Joining {
            seeds,
            ..Joining::default()
        };
        self.ask_seeds(now);
    }

    pub(super) fn tick_exchange(&mut self, now: Mono) {
        if self.joining.retry_at.is_some_and(|at| at <= now) {
            self.joining.attempts += 1;
            let attempts = self.joining.attempts;
            self.emit(Event::JoinUnanswered { attempts });
            if attempts.is_multiple_of(self.join_attempts) {
                let seeds = self.joining.seeds.clone();
                self.emit(Event::JoinFailed { seeds, attempts });
            }
            self.ask_seeds(now);
        }
        if self.sync_at <= now {
            self.sync_at = now + self.config.sync_interval;
            self.sync();
        }
        if self.recover_at <= now {
            self.recover_at = now + self.config.recover_interval;
            #[cfg(feature = "mutants")]
            if super::mutants::skips_recovery() {
                return;
            }
            self.recover();
        }
    }

    fn ask_seeds(&mut self, now: Mono) {
        let asks = !self.joining.seeds.is_empty();
        self.joining.retry_at = asks.then(|| now + self.config.join_interval);
        self.ask_to_join(self.joining.seeds.clone());
    }

    /// Sends a join to at most [`SEEDS_AT_ONCE`] of `seeds`, since each responds with its whole
    /// table.
    fn ask_to_join(&mut self, mut seeds: Vec<NodeId>) {
        if seeds.len() > SEEDS_AT_ONCE {
            self.prng.shuffle(&mut seeds);
            seeds.truncate(SEEDS_AT_ONCE);
        }
        for seed in seeds {
            self.send(seed, Message::Join, false);
        }
    }

    /// Sends the digest of this table to a random live member.
    fn sync(&mut self) {
        let me = self.config.id;
        let chosen = self
            .table
            .sample(&mut self.prng, 1, me, MemberState::is_live);
        let digest = self.table.digest();
        for node in chosen {
            self.send(node, Message::Digest { digest }, false);
        }
    }

    /// Pings one faulty member with its faulty record, and asks one seed that is not in the table.
    /// This is how the sides of a healed partition find each other again.
    fn recover(&mut self) {
        let me = self.config.id;
        let faulty = |state| state == MemberState::Faulty;
        for node in self.table.sample(&mut self.prng, 1, me, faulty) {
            let sequence = self.next_sequence();
            self.send(node, Message::Ping { sequence }, false);
        }
        if self.joining.retry_at.is_some() {
            return;
        }
        let mut unmet = self.joining.seeds.clone();
        unmet.retain(|seed| self.table.get(*seed).is_none());
        self.prng.shuffle(&mut unmet);
        if let Some(seed) = unmet.first() {
            self.send(*seed, Message::Join, false);
        }
    }

    /// Responds to a join with everything this node knows.
    pub(super) fn answer_join(&mut self, from: NodeId) {
        let pieces = self.pieces(from, self.table.iter(), false);
        self.send_all(from, pieces);
    }

    /// If the digest differs from this table's, sends the table: at most [`SYNC_PIECES_MAX`]
    /// packets, from a random place on.
    pub(super) fn compare(&mut self, from: NodeId, digest: u64) {
        if digest == self.table.digest() {
            return;
        }
        let mut pieces = self.pieces(from, self.table.iter(), false);
        if pieces.len() > SYNC_PIECES_MAX {
            let start = usize::try_from(self.prng.below(pieces.len() as u64)).unwrap_or(0);
            pieces.rotate_left(start);
            pieces.truncate(SYNC_PIECES_MAX);
        }
        self.send_all(from, pieces);
    }

    /// Handles the arrival of a table. One from a seed means that this node has joined.
    pub(super) fn note_table_received(&mut self, now: Mono, from: NodeId) {
        if !self.joining.answered && self.joining.seeds.binary_search(&from).is_ok() {
            self.joining.answered = true;
            self.joining.retry_at = None;
            // Packets of the response to the join may be lost, so compare tables again soon.
            self.sync_at = now + self.config.probe_interval;
            self.emit(Event::Joined { seed: from });
        }
    }

    /// Turns a `Faulty` verdict in a received table into a suspicion if the member is live in this
    /// node's table. After a partition each side holds outdated verdicts on the other, and live
    /// members must have the time to refute them.
    pub(super) fn demote_faulty_to_suspect(&self, from: NodeId, records: &mut [Record]) {
        for record in records {
            if record.member.state == MemberState::Faulty
                && record.member.node != self.config.id
                && self
                    .table
                    .get(record.member.node)
                    .is_some_and(|known| known.state.is_live())
            {
                record.member.state = MemberState::Suspect;
                record.accuser = from;
            }
        }
    }

    /// Sends `from` this node's verdicts on the members that `from` itself has only begun to suspect.
    ///
    /// It has missed the verdicts, for example during a restart. No member probes a faulty one, so
    /// nothing else would confirm its suspicion, which would last for the longest timeout. The
    /// verdicts go as a table, so they count as confirmations, and a live member can still refute them.
    pub(super) fn confirm_late_suspicions(&mut self, from: NodeId, received: &[Record]) {
        let suspects: BTreeSet<NodeId> = received
            .iter()
            .filter(|record| record.member.state == MemberState::Suspect && record.accuser == from)
            .map(|record| record.member.node)
            .collect();
        let verdicts = (suspects.into_iter())
            .filter_map(|node| self.table.get(node))
            .filter(|known| known.state == MemberState::Faulty);
        let pieces = self.pieces(from, verdicts, true);
        self.send_all(from, pieces);
    }

    /// Replies with this node's records for the ids `first..=last` that are newer than those in
    /// `received` or missing there.
    pub(super) fn complete(
        &mut self,
        from: NodeId,
        first: NodeId,
        last: NodeId,
        received: &[Record],
    ) {
        let news = self.table.range(first, last).filter(|known| {
            let same = received.iter().find(|it| it.member.node == known.node);
            // Do not send a dead member to a peer that has no record of it.
            match same {
                Some(same) => known.overrides(&same.member),
                None => known.state.is_live(),
            }
        });
        let news: Vec<Member> = news.cloned().collect();
        if !news.is_empty() {
            let pieces = self.pieces(from, news.iter(), true);
            self.send_all(from, pieces);
        }
    }

    /// Packs `members`, ascending, into packets whose id ranges are contiguous.
    fn pieces<'a>(
        &self,
        to: NodeId,
        members: impl Iterator<Item = &'a Member>,
        answer: bool,
    ) -> Vec<Builder> {
        let mut groups: Vec<(NodeId, Vec<&Member>)> = Vec::new();
        let capacity = table_capacity(self.config.packet_bytes_max);
        let mut left = Capacity::default();
        for member in members {
            if !left.take(member) {
                // The ranges begin at 0 and end at the highest id, so that both sides also compare
                // the members that only one of them knows.
                let first = if groups.is_empty() {
                    NodeId(0)
                } else {
                    member.node
                };
                groups.push((first, Vec::new()));
                left = capacity;
                let fits = left.take(member);
                assert!(fits, "a packet takes at least one record");
            }
            if let Some((_, group)) = groups.last_mut() {
                group.push(member);
            }
        }
        let nexts = groups.iter().skip(1).map(|(first, _)| NodeId(first.0 - 1));
        let lasts: Vec<NodeId> = nexts.chain([NodeId(u64::MAX)]).collect();
        let header = header(&self.config, &self.table, to);
        let mut pieces = Vec::with_capacity(groups.len());
        for ((first, group), last) in groups.iter().zip(lasts) {
            let message = Message::Table {
                first: *first,
                last,
                answer,
            };
            let mut builder = Builder::new(header, message, self.config.packet_bytes_max);
            for member in group {
                let accuser = self
                    .suspicions
                    .accuser(member.node)
                    .unwrap_or(self.config.id);
                let fits = builder.push(member, accuser);
                assert!(fits, "the packet has space for every counted record");
            }
            pieces.push(builder);
        }
        pieces
    }

    fn send_all(&mut self, to: NodeId, pieces: Vec<Builder>) {
        for piece in pieces {
            self.output_packet(to, piece);
        }
    }
}

/// Attempts to join before it counts as failed, unless a host sets another number.
pub(super) const JOIN_ATTEMPTS: u32 = 10;
/// Seeds that one attempt to join asks.
const SEEDS_AT_ONCE: usize = 32;
/// Packets that one digest may cause.
const SYNC_PIECES_MAX: usize = 64;
