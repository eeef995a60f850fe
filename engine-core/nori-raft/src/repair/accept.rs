//! Decides whether an entry from a peer is the one that was lost.

use norikv_types::{LogIndex, Term};

use super::Repair;
use super::hole::{Hole, HoleEnd};
#[cfg(feature = "mutants")]
use super::mutants;
use crate::log::{Durability, Log};
use crate::protocol::{Entry, LogPiece};

/// An entry that a peer sent, and the evidence for it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Offer<'a> {
    pub(crate) entry: &'a Entry,
    /// The entry after it in the sender's log, where known.
    pub(crate) next: Option<&'a Entry>,
    /// The entry follows a local entry, and the sender is the leader or knows it to be committed.
    pub(crate) trusted: bool,
    /// The sender leads the current term.
    pub(crate) from_leader: bool,
}

/// The outcome of an [`Offer`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// It filled a hole.
    Filled,
    /// It extended a log that lost its end.
    Appended,
    /// It is not missing.
    Known,
    /// It is not proven to be the lost entry, or is not the next one.
    Unproven,
    /// It conflicts with the entries after it here.
    Conflicts,
}

impl Repair {
    /// Stores a missing entry if it is the next one and proven. `term` and `commit_index` are this
    /// replica's.
    pub(crate) fn accept(
        &mut self,
        offer: Offer<'_>,
        term: Term,
        commit_index: LogIndex,
        log: &mut Log,
        durability: &mut Durability,
    ) -> Verdict {
        let (entry, last) = (offer.entry, log.last());
        let Some(damage) = &mut self.damage else {
            return Verdict::Unproven;
        };
        let Some(hole) = damage.holes.iter_mut().find(|hole| !hole.is_filled()) else {
            let wanted = damage.lost.is_some_and(|lost| entry.index <= lost.up_to);
            let follows = entry.index == last.index.next() && entry.term >= last.term;
            if wanted && offer.trusted && follows && entry.term <= term {
                log.push(entry.clone());
                durability.stage_entries(entry.index);
                return Verdict::Appended;
            }
            return if wanted && entry.index <= last.index {
                Verdict::Known
            } else {
                Verdict::Unproven
            };
        };
        if entry.index <= hole.filled {
            return Verdict::Known;
        }
        if entry.index != hole.filled.next() {
            return Verdict::Unproven;
        }
        let verdict = evaluate_offer(hole, offer, term, commit_index, log);
        #[cfg(feature = "mutants")]
        let verdict = mutants::fill_unproven().unwrap_or(verdict);
        if verdict == Verdict::Filled {
            hole.filled = entry.index;
            hole.write = durability.stage_rewrites();
            damage.rewrites.push(entry.clone());
            log.fill(entry.version());
        }
        verdict
    }

    /// Learns the term of a hole's last entry from the `prev` of a piece that begins right after
    /// the hole. Returns whether it did. `leader_term` is the current term if the sender is its
    /// leader.
    pub(crate) fn learn_hole_end(
        &mut self,
        piece: &LogPiece,
        leader_term: Option<Term>,
        log: &Log,
    ) -> bool {
        let Some(first) = piece.entries.first() else {
            return false;
        };
        let is_known = !self.is_unknown(first.index);
        let Some(damage) = &mut self.damage else {
            return false;
        };
        let hole = damage.holes.iter_mut().find(|hole| !hole.is_filled());
        let Some(hole) = hole.filter(|hole| hole.end == HoleEnd::Asked) else {
            return false;
        };
        if !is_known || first.index != hole.up_to.next() || piece.prev.index != hole.up_to {
            return false;
        }
        match (log.contains(first.version()), leader_term) {
            (true, _) => hole.end = HoleEnd::Term(piece.prev.term),
            (false, Some(term)) => hole.end = HoleEnd::Differs(term),
            (false, None) => return false,
        }
        true
    }
}

/// Judges an offer for the next missing entry of `hole`. If the offer can only be verified by the
/// entry after the hole, records that in `hole`.
fn evaluate_offer(
    hole: &mut Hole,
    offer: Offer<'_>,
    term: Term,
    commit_index: LogIndex,
    log: &Log,
) -> Verdict {
    let entry = offer.entry;
    let below = log.term(hole.filled);
    let after = hole.up_to.next();
    let above = log.term(after);
    let is_last = entry.index == hole.up_to;
    if let (HoleEnd::Term(last_term), true) = (hole.end, is_last) {
        if entry.term == last_term {
            Verdict::Filled
        } else {
            Verdict::Conflicts
        }
    } else if offer.from_leader && is_last && hole.end == HoleEnd::Differs(term) {
        Verdict::Conflicts
    } else if hole.is_term_known {
        if log.term(entry.index) == Some(entry.term) {
            Verdict::Filled
        } else {
            Verdict::Conflicts
        }
    } else if below > Some(entry.term) || above.is_some_and(|above| entry.term > above) {
        Verdict::Conflicts
    } else if !offer.trusted {
        Verdict::Unproven
    } else if entry.index < hole.up_to || above.is_none() || after <= commit_index {
        Verdict::Filled
    } else {
        // The last entry of the range: the entry after it must be the same here and in the
        // sender's log, or parts of two logs would be joined.
        match offer.next.filter(|next| next.index == after) {
            Some(next) if Some(next.term) == above => Verdict::Filled,
            Some(_) => Verdict::Conflicts,
            None => {
                hole.end = HoleEnd::Asked;
                Verdict::Unproven
            }
        }
    }
}
