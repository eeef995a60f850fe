//! Whether a survivor may lead alone after a majority of the voters is lost.

use norikv_types::{LogIndex, NodeId, Term, Version};

use super::needs_all_votes;
use crate::log::Log;
use crate::protocol::{
    Change, Configuration, MembershipChange, Recovery, RecoveryFault, TERM_MAX, VoteResult,
};

/// A replica that an operator asks to lead alone.
#[derive(Debug)]
pub(crate) struct Survivor<'a> {
    pub(crate) id: NodeId,
    pub(crate) term: Term,
    pub(crate) log: &'a Log,
    /// The active configuration.
    pub(crate) configuration: &'a Configuration,
    /// The log has entries without their commands.
    pub(crate) lacks_commands: bool,
}

impl Survivor<'_> {
    /// The configuration in which only this replica votes, and the other survivors are learners.
    ///
    /// # Errors
    /// Returns the reason why this replica may not lead alone.
    pub(crate) fn sole_voter_configuration(
        &self,
        recovery: &Recovery,
    ) -> Result<Configuration, RecoveryFault> {
        let Recovery {
            gone,
            term,
            committed,
        } = recovery;
        let (own, current) = (self.id, self.configuration);
        if gone.contains(&own) {
            return Err(RecoveryFault::Gone);
        }
        if self.term.max(*term) >= TERM_MAX {
            return Err(RecoveryFault::NoTerm);
        }
        let alone = Configuration::new([own]).map_err(|_node_zero| RecoveryFault::NoData)?;
        let is_empty = current.voters().is_empty() && self.log.last_index() == LogIndex(0);
        if is_empty && *committed == Version::default() {
            // No survivor has any state of the group, so the group starts from scratch.
            return Ok(alone);
        }
        if !current.contains(own) || current.is_witness(own) || self.lacks_commands {
            return Err(RecoveryFault::NoData);
        }
        let has_majority =
            current.quorum().vote_result(|id| Some(!gone.contains(&id))) == VoteResult::Won;
        // After a log was discarded, a majority cannot elect a leader by itself.
        if has_majority && !needs_all_votes(self.term.max(*term), self.log.last().term) {
            return Err(RecoveryFault::HasMajority);
        }
        // Compacted entries are committed, so they match.
        if committed.index >= self.log.start().index && !self.log.contains(*committed) {
            return Err(RecoveryFault::Behind);
        }
        with_sole_voter(current, own, gone).ok_or(RecoveryFault::NoData)
    }
}

/// `current` with `voter` as its only voter, and the other members that are not `gone` as learners.
/// `None` if a node's id is invalid.
pub(crate) fn with_sole_voter(
    current: &Configuration,
    voter: NodeId,
    gone: &[NodeId],
) -> Option<Configuration> {
    let others = current.members().into_iter().filter(|id| {
        // A witness has no data to continue from.
        *id != voter && !gone.contains(id) && !current.is_witness(*id)
    });
    let learners = others.map(Change::AddLearner).collect();
    let alone = Configuration::new([voter]).ok()?;
    alone.change(&MembershipChange::Simple(learners)).ok()
}
