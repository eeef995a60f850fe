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
//!
//! That leader begins as the only voter, as after a lost majority. Its host can then skip the indexes
//! of the lost entries, which clients may still hold as cursors.

use norikv_types::Term;

/// Returns the term in which a replica must restart if its log was discarded but its state machine
/// was kept.
///
/// The upper 32 bits of a term are its *epoch*. `known` is any term of the last epoch in which the
/// replica participated, and the result is the first term of the next epoch.
///
/// The group's next election then requires the votes of all voters, so that the most up-to-date
/// remaining log wins. Entries that no voter still has are lost, even if they were committed. The
/// winner demotes the other replicas to learners. Its host may [skip the lost
/// indexes](crate::Raft::skip_to), and must then promote the learners again.
#[must_use]
pub const fn term_after_log_loss(known: Term) -> Term {
    Term((log_loss_epoch(known) + 1).saturating_mul(TERMS_PER_EPOCH))
}

/// Whether a candidate in `term`, whose last entry is of `last_term`, needs every voter's vote.
pub(crate) const fn needs_all_votes(term: Term, last_term: Term) -> bool {
    log_loss_epoch(last_term) < log_loss_epoch(term)
}

/// Returns the epoch of `term`, which is 0 until [a log is discarded](term_after_log_loss).
#[must_use]
pub const fn log_loss_epoch(term: Term) -> u64 {
    term.0 / TERMS_PER_EPOCH
}

/// At one election per second, an epoch lasts 136 years.
const TERMS_PER_EPOCH: u64 = 1 << 32;
