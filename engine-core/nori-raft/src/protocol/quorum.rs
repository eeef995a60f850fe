//! Majorities of one set of voters, or of two.
//!
//! **Invariant: two majorities of one set share a member; a joint decision has a majority of both
//! sets** (Raft §6). An empty set agrees to everything, so that a joint quorum with an empty half
//! is a plain majority; no [`Configuration`](crate::Configuration) has an empty first half.

use norikv_types::{LogIndex, NodeId};

#[cfg(feature = "mutants")]
use super::mutants;

/// A quorum that consists of a majority of the given voters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MajorityQuorum<'a>(pub &'a [NodeId]);

/// A quorum that requires a majority of each of two sets of voters. `outgoing` is empty unless the
/// configuration is joint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct JointQuorum<'a> {
    /// The voters after the change, or all voters if the configuration is not joint.
    pub incoming: MajorityQuorum<'a>,
    /// The voters before the change.
    pub outgoing: MajorityQuorum<'a>,
}

/// The result of a vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VoteResult {
    /// The outcome depends on votes that have not been cast yet.
    Pending,
    /// Too many voters have rejected the request for a majority to be reached.
    Lost,
    /// A majority has granted its vote.
    Won,
}

impl MajorityQuorum<'_> {
    /// The highest index that a majority has acknowledged, or `u64::MAX` if there are no voters.
    /// `acked` returns the index that a voter has acknowledged.
    #[must_use]
    pub fn committed_index(self, acked: impl Fn(NodeId) -> Option<LogIndex>) -> LogIndex {
        LogIndex(self.reached(|voter| acked(voter).map_or(0, |index| index.0)))
    }

    /// The result of the votes cast so far; `vote` returns `None` if a voter has not voted.
    #[must_use]
    pub fn vote_result(self, vote: impl Fn(NodeId) -> Option<bool>) -> VoteResult {
        let (mut granted, mut open) = (0, 0);
        for voter in self.0 {
            match vote(*voter) {
                Some(true) => granted += 1,
                Some(false) => {}
                None => open += 1,
            }
        }
        match self.size() {
            size if granted >= size => VoteResult::Won,
            size if granted + open >= size => VoteResult::Pending,
            _ => VoteResult::Lost,
        }
    }

    /// The number of voters that make a majority; 0 for an empty set.
    #[must_use]
    pub const fn size(self) -> usize {
        match self.0.len() {
            0 => 0,
            voters => voters / 2 + 1,
        }
    }

    /// The highest number that a majority has reached.
    pub(crate) fn reached(self, of: impl Fn(NodeId) -> u64) -> u64 {
        let voters = self.0.len();
        if voters == 0 {
            return u64::MAX;
        }
        let mut few = [0; INLINE];
        if let Some(values) = few.get_mut(..voters) {
            for (value, voter) in values.iter_mut().zip(self.0) {
                *value = of(*voter);
            }
            values.sort_unstable();
            return values[voters - self.size()];
        }
        // Sorting this many values would allocate, so compare each value with all others instead.
        let at_least = |value| self.0.iter().filter(|voter| of(**voter) >= value).count();
        let values = self.0.iter().map(|voter| of(*voter));
        values
            .filter(|value| at_least(*value) >= self.size())
            .max()
            .unwrap_or_default()
    }
}

impl JointQuorum<'_> {
    /// The highest index that a majority of each set has acknowledged.
    #[must_use]
    pub fn committed_index(self, acked: impl Fn(NodeId) -> Option<LogIndex>) -> LogIndex {
        LogIndex(self.reached(|voter| acked(voter).map_or(0, |index| index.0)))
    }

    /// The result of the votes cast so far. The vote is won if it is won in both sets, and lost if
    /// it is lost in either.
    #[must_use]
    pub fn vote_result(self, vote: impl Fn(NodeId) -> Option<bool>) -> VoteResult {
        let incoming = self.incoming.vote_result(&vote);
        #[cfg(feature = "mutants")]
        if mutants::ignores_outgoing_voters() {
            return incoming;
        }
        match (incoming, self.outgoing.vote_result(&vote)) {
            (VoteResult::Won, VoteResult::Won) => VoteResult::Won,
            (VoteResult::Lost, _) | (_, VoteResult::Lost) => VoteResult::Lost,
            _ => VoteResult::Pending,
        }
    }

    /// The highest number that both majorities have reached.
    pub(crate) fn reached(self, of: impl Fn(NodeId) -> u64) -> u64 {
        let incoming = self.incoming.reached(&of);
        #[cfg(feature = "mutants")]
        if mutants::ignores_outgoing_voters() {
            return incoming;
        }
        incoming.min(self.outgoing.reached(of))
    }
}

/// The largest number of voters whose values are sorted on the stack.
const INLINE: usize = 16;

#[cfg(test)]
mod tests;
