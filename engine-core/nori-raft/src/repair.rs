//! Repair: peers send entries that storage can no longer read.
//!
//! Owns [`Repair`]: the missing ranges of the log, and the requests for them. Uses `protocol`
//! and `log`.
//!
//! **Invariant: a replica with missing entries neither votes nor campaigns, and acknowledges and
//! applies nothing at or above the first of them.** It may have acknowledged them: a committed
//! entry must not be lost because one replica forgot it (Alagappan et al., *Protocol-Aware
//! Recovery*, FAST '18). It drops an entry that it still has only if that conflicts with the
//! leader's log.
//!
//! It asks the leader and the other peers for each missing range in order. An entry is accepted
//! if the entries on both sides of the range have its term (log matching, Raft §5.3), or if it
//! follows an entry here and the peer leads this term or knows the entry to be committed. It is
//! *rewritten*: stored again at its old index.
//!
//! If the end of the log is lost, its content is unknown. The replica is then repaired once its log
//! matches a leader's, or is committed, up to its former last index. A shorter prefix is enough if
//! it ends in a later term than any entry that the replica may have acknowledged (leader
//! completeness, §5.4.3).

mod accept;
mod hole;
#[cfg(feature = "mutants")]
mod mutants;
mod piece;

use alloc::boxed::Box;
use alloc::vec::Vec;

use norikv_types::{LogIndex, Mono, NodeId, Term};

use self::hole::{Hole, HoleEnd};
use crate::log::{Durability, Log};
use crate::protocol::{
    Config, Configuration, Entries, Entry, Event, INDEX_MAX, IndexRange, Outbox, Restored,
};

pub(crate) use self::accept::{Offer, Verdict};
pub(crate) use self::piece::{check_fetch, check_piece, read_piece};

/// Tracks the entries and votes that a replica has lost.
#[derive(Debug)]
pub(crate) struct Repair {
    /// `None` if nothing is lost.
    damage: Option<Box<Damage>>,
}

/// The losses of a replica with a corrupt log, and the progress of their repair.
#[derive(Debug)]
struct Damage {
    /// Ascending and disjoint, each before the end of the log.
    holes: Vec<Hole>,
    /// The lost end of the log.
    lost: Option<Lost>,
    /// Term and vote may be lost: the replica must be erased and start again as a learner.
    amnesia: bool,
    /// Entries that peers sent and that are not in a write yet.
    rewrites: Vec<Entry>,
    /// When to ask next.
    request_at: Mono,
    /// Counts the requests: decides which peer is asked next.
    request_count: usize,
}

/// A lost end of a log.
#[derive(Debug, Clone, Copy)]
struct Lost {
    /// The last index that the log had.
    up_to: LogIndex,
    /// None of its entries was acknowledged in a later term.
    term: Term,
}

impl Repair {
    /// Determines which entries are missing in `restored`. The term of a range is known if the
    /// entries before and after it have the same term.
    pub(crate) fn new(restored: &Restored, now: Mono) -> Self {
        let last = restored.last_index();
        let term_of = |index: LogIndex| {
            if index == restored.snapshot.index {
                Some(restored.snapshot.term)
            } else {
                let entries = &restored.entries;
                let at = entries.binary_search_by_key(&index, |entry| entry.index);
                at.ok()
                    .and_then(|at| entries.get(at))
                    .map(|entry| entry.term)
            }
        };
        let (mut holes, mut lost) = (Vec::new(), None);
        for &IndexRange { from, up_to } in &restored.damaged {
            if from > last {
                let term = restored.hard_state.term;
                lost = Some(Lost { up_to, term });
            } else {
                let same = term_of(from.prev()) == term_of(up_to.next());
                holes.push(Hole::new(from, up_to, same));
            }
        }
        if holes.is_empty() && lost.is_none() && !restored.amnesia {
            return Self { damage: None };
        }
        let damage = Damage {
            holes,
            lost,
            amnesia: restored.amnesia,
            ..Damage::new(now)
        };
        Self {
            damage: Some(Box::new(damage)),
        }
    }

    /// Stored entries cannot be read. Those in memory are written again; peers are asked for the
    /// others.
    pub(crate) fn damaged(
        &mut self,
        stretch: IndexRange,
        log: &Log,
        durability: &mut Durability,
        now: Mono,
        outbox: &mut Outbox,
    ) {
        let from = stretch.from.max(log.start().index.next());
        let up_to = stretch.up_to.min(durability.stored_index());
        if from > up_to {
            return;
        }
        outbox.event(Event::EntriesDamaged { from, up_to });
        let damage = self
            .damage
            .get_or_insert_with(|| Box::new(Damage::new(now)));
        let recent_from = log.recent_from();
        if up_to >= recent_from {
            let readable = log.recent(from.max(recent_from), up_to);
            damage.rewrites.extend(readable.cloned());
            durability.stage_rewrites();
        }
        let mut index = from;
        while index <= up_to && index < recent_from {
            let mut holes = damage.holes.iter();
            if !holes.any(|hole| (hole.from..=hole.up_to).contains(&index)) {
                let place = damage.holes.partition_point(|hole| hole.up_to < index);
                damage.holes.insert(place, Hole::new(index, index, true));
            }
            index = index.next();
        }
    }

    /// The term or the vote may be lost.
    pub(crate) fn doubt_vote(&mut self, now: Mono) {
        self.damage
            .get_or_insert_with(|| Box::new(Damage::new(now)))
            .amnesia = true;
    }

    /// The next request for missing entries and its receiver, if one is due. The leader is asked
    /// first, and then every second time. `last` is the log's end.
    pub(crate) fn request(
        &mut self,
        last: LogIndex,
        leader: Option<NodeId>,
        members: &Configuration,
        config: &Config,
        now: Mono,
        outbox: &mut Outbox,
    ) -> Option<(NodeId, IndexRange)> {
        let damage = self
            .damage
            .as_mut()
            .filter(|damage| now >= damage.request_at)?;
        let wanted = damage.wanted(last)?;
        let mut peers = members.members();
        peers.retain(|id| *id != config.id && !members.is_witness(*id));
        damage.request_at = now + config.election_timeout_min;
        let request_count = damage.request_count;
        damage.request_count += 1;
        // Each peer was asked at least once.
        if request_count > 0 && request_count.is_multiple_of(2 * peers.len().max(1)) {
            outbox.event(Event::RepairStalled);
        }
        let to = match leader.filter(|leader| *leader != config.id) {
            Some(leader) if request_count % 2 == 0 => leader,
            _ if peers.is_empty() => return None,
            _ => *peers.get(request_count / 2 % peers.len())?,
        };
        Some((to, wanted))
    }

    /// The peer that was asked last has the entries: asks it for the rest at once.
    pub(crate) fn request_again(&mut self, now: Mono) {
        if let Some(damage) = &mut self.damage {
            damage.request_at = now;
            damage.request_count = damage.request_count.saturating_sub(1);
        }
    }

    /// The log was cut at `from`.
    pub(crate) fn truncate(&mut self, from: LogIndex) {
        if let Some(damage) = &mut self.damage {
            damage.rewrites.retain(|entry| entry.index < from);
            damage.holes.retain(|hole| hole.from < from);
            if let Some(hole) = damage.holes.last_mut() {
                if hole.up_to >= from.prev() {
                    hole.end = HoleEnd::Unknown;
                }
                hole.up_to = hole.up_to.min(from.prev());
                hole.filled = hole.filled.min(hole.up_to);
            }
        }
    }

    /// The repaired entries for the next write.
    pub(crate) fn take_rewrites(&mut self) -> Entries {
        match &mut self.damage {
            Some(damage) => core::mem::take(&mut damage.rewrites).into(),
            None => Entries::new(),
        }
    }

    /// Entries up to `index` are no longer needed.
    pub(crate) fn compact(&mut self, index: LogIndex) {
        let Some(damage) = &mut self.damage else {
            return;
        };
        damage.rewrites.retain(|entry| entry.index > index);
        damage.holes.retain(|hole| hole.up_to > index);
        for hole in &mut damage.holes {
            hole.from = hole.from.max(index.next());
            hole.filled = hole.filled.max(index);
        }
    }

    /// In `term`, a snapshot up to `index` replaced a log that reached `up_to`.
    pub(crate) fn reset(&mut self, index: LogIndex, up_to: LogIndex, term: Term) {
        let Some(damage) = &mut self.damage else {
            return;
        };
        damage.holes.clear();
        damage.rewrites.clear();
        if up_to > index && damage.lost.is_none_or(|lost| lost.up_to < up_to) {
            damage.lost = Some(Lost { up_to, term });
        }
    }

    /// Closes the holes whose entries are durable again, and ends the repair when none is missing.
    /// Up to `agreed` the log matches the leader's or is committed.
    #[inline]
    pub(crate) fn settle(
        &mut self,
        agreed: LogIndex,
        log: &Log,
        durability: &Durability,
        outbox: &mut Outbox,
    ) {
        let Some(damage) = &mut self.damage else {
            return;
        };
        let last = agreed.min(durability.durable_index());
        let term_at = log.term(last);
        for hole in &mut damage.holes {
            if hole.filled >= hole.from && durability.is_complete(hole.write) {
                hole.from = hole.filled.next();
            }
        }
        damage.holes.retain(|hole| hole.from <= hole.up_to);
        let regained =
            |lost: &Lost| last >= lost.up_to || term_at.is_some_and(|term| term > lost.term);
        if damage.holes.is_empty() && damage.lost.as_ref().is_some_and(regained) {
            damage.lost = None;
        }
        let done = damage.holes.is_empty() && damage.lost.is_none() && damage.rewrites.is_empty();
        if done && !damage.amnesia {
            self.damage = None;
            outbox.event(Event::Repaired);
        }
    }

    pub(crate) const fn is_damaged(&self) -> bool {
        self.damage.is_some()
    }

    /// Whether the term or the vote may be lost.
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.damage.as_ref().is_some_and(|damage| damage.amnesia)
    }

    /// Up to here the log has no missing entries.
    pub(crate) fn intact_index(&self) -> LogIndex {
        let lacking = self
            .damage
            .as_ref()
            .and_then(|damage| damage.first_missing());
        lacking.map_or(INDEX_MAX, LogIndex::prev)
    }

    /// The first entry below the log's end that has not been recovered yet.
    pub(crate) fn unfilled_from(&self) -> Option<LogIndex> {
        self.damage
            .as_ref()
            .and_then(|damage| damage.first_unfilled())
    }

    /// Whether the entry at `index` is missing and its term is unknown.
    pub(crate) fn is_unknown(&self, index: LogIndex) -> bool {
        self.damage.as_ref().is_some_and(|damage| {
            let mut holes = damage.holes.iter();
            holes.any(|hole| !hole.is_term_known && hole.filled < index && index <= hole.up_to)
        })
    }

    /// When to ask for missing entries; `last` is the log's end.
    pub(crate) fn deadline(&self, last: LogIndex) -> Option<Mono> {
        let damage = self.damage.as_ref()?;
        damage.wanted(last).map(|_| damage.request_at)
    }
}

impl Damage {
    const fn new(now: Mono) -> Self {
        Self {
            holes: Vec::new(),
            lost: None,
            amnesia: false,
            rewrites: Vec::new(),
            request_at: now,
            request_count: 0,
        }
    }

    /// The first missing entry that has not been rewritten durably yet.
    fn first_missing(&self) -> Option<LogIndex> {
        self.holes.first().map(|hole| hole.from)
    }

    /// The first entry below the log's end that has not been recovered yet.
    fn first_unfilled(&self) -> Option<LogIndex> {
        let hole = self.holes.iter().find(|hole| !hole.is_filled())?;
        Some(hole.filled.next())
    }

    /// The range to request next. `last` is the log's last index.
    fn wanted(&self, last: LogIndex) -> Option<IndexRange> {
        match self.holes.iter().find(|hole| !hole.is_filled()) {
            Some(hole) if hole.end == HoleEnd::Asked => Some(IndexRange {
                from: hole.up_to.next(),
                up_to: hole.up_to.next(),
            }),
            Some(hole) => Some(IndexRange {
                from: hole.filled.next(),
                // If the term is unknown, the entry after the range is needed to verify the
                // range's last entry.
                up_to: if hole.is_term_known {
                    hole.up_to
                } else {
                    hole.up_to.next()
                },
            }),
            None => self
                .lost
                .filter(|lost| lost.up_to > last)
                .map(|lost| IndexRange {
                    from: last.next(),
                    up_to: lost.up_to,
                }),
        }
    }
}
