//! Elections after an operator has discarded a replica's log.
//!
//! **Invariant: the first leader of an epoch has the newest log of all voters.** Raft relies on
//! every majority holding each committed entry (§5.4.1). Once a log is discarded, an entry may be
//! left on a single voter, which may have applied it. A majority could then elect a leader without
//! that entry, and the state machines would diverge.
//!
//! The upper 32 bits of a term are its epoch. A replica without its log continues in a new epoch,
//! so it votes only for candidates of that epoch. Such a candidate needs the vote of every voter,
//! unless it has an entry of the epoch, and therefore all entries of the epoch's first leader.

use norikv_types::Term;

/// The term in which a replica must continue if its log was discarded and its state machine kept.
/// `known` is a term of the last epoch in which it took part; the upper 32 bits of a term are its
/// epoch.
///
/// The group's next election then needs the votes of all voters, so that the newest remaining log
/// wins. Entries that no voter has any more are lost, even if they were committed.
#[must_use]
pub const fn term_after_log_loss(known: Term) -> Term {
    Term((epoch(known) + 1).saturating_mul(TERMS_PER_EPOCH))
}

/// Whether a candidate in `term`, whose last entry is of `last_term`, needs every voter's vote.
pub(crate) const fn needs_all_votes(term: Term, last_term: Term) -> bool {
    epoch(last_term) < epoch(term)
}

const fn epoch(term: Term) -> u64 {
    term.0 / TERMS_PER_EPOCH
}

/// At one election per second, an epoch lasts 136 years.
const TERMS_PER_EPOCH: u64 = 1 << 32;
