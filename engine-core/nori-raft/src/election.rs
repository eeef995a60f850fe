//! Elections: when to campaign, which candidate to vote for, and how leadership is handed over.
//!
//! Owns [`ElectionTimer`], [`Ballot`] (this replica's vote), [`Tally`] (a candidate's votes) and
//! [`LeadershipTransfer`]. Uses `protocol` and `log`.
//!
//! **Invariant: a replica grants at most one vote per term, and none while it may support a
//! leader's lease.** A vote goes to the first candidate of a term whose log is not behind (Raft
//! §5.2, §5.4.1). A replica that heard from a leader within the minimum election timeout ignores
//! candidates, and their terms (dissertation §4.2.3). A restarted replica has forgotten when it
//! last heard from a leader, so it grants no vote for one minimum election timeout. A campaign
//! begins with a pre-vote (dissertation §9.6).

mod epoch;
#[cfg(feature = "mutants")]
mod mutants;
mod survivor;
mod timer;
mod transfer;
mod vote;

pub(crate) use self::epoch::needs_all_votes;
pub use self::epoch::{log_loss_epoch, term_after_log_loss};
pub(crate) use self::survivor::{Survivor, with_sole_voter};
pub(crate) use self::timer::{ElectionTimer, VoteGuard};
pub(crate) use self::transfer::LeadershipTransfer;
pub(crate) use self::vote::{Ballot, Tally, is_up_to_date};

#[cfg(test)]
mod tests;
