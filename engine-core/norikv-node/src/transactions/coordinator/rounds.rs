//! Decides which participants an attempt prepares next, and whether they may wait for locks.
//!
//! A *round* prepares several participants in parallel, and none of them waits. If some meet a lock, the
//! attempt keeps its locks below the lowest such group, releases those above it, and waits in that group
//! alone. Then it tries the rest in parallel again. So the number of rounds depends on the conflicts,
//! and not on the number of groups.
//!
//! **Invariant: a prepare waits only if its attempt holds exactly the lower groups.** So waits form no
//! cycle. And each wait adds a lock that the attempt never gives up, so it does not starve.

use alloc::vec::Vec;

/// Participants are named by their position in the plan.
#[derive(Debug)]
pub(super) struct Rounds {
    /// The most participants in a round. A conflict halves it, since it wastes the prepares above it.
    width: usize,
    /// The size of the current round.
    sent: usize,
    /// The prepares of the current round whose values exceeded their share of the read limit.
    too_large: usize,
    /// Whether a prepare of the current round has met a lock.
    has_conflict: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Round {
    /// The participants from this one on release their locks first, and their reads are discarded.
    pub(super) release_from: usize,
    /// Ascending, and never empty.
    pub(super) participants: Vec<usize>,
    pub(super) waits: bool,
}

impl Rounds {
    pub(super) const fn new(participant_count: usize) -> Self {
        Self {
            width: participant_count,
            sent: 0,
            too_large: 0,
            has_conflict: false,
        }
    }

    /// Makes the next round wait at the lowest participant that is not prepared.
    pub(super) const fn note_conflict(&mut self) {
        self.has_conflict = true;
    }

    /// A prepare has exceeded its share of the read limit. Returns whether it can get a larger one.
    pub(super) const fn note_too_large(&mut self) -> bool {
        self.too_large += 1;
        self.sent > 1
    }

    /// Plans the next round, once the last one has ended. Some participant must be unprepared.
    pub(super) fn next(&mut self, count: usize, is_prepared: impl Fn(usize) -> bool) -> Round {
        let mut unprepared = (0..count)
            .filter(|position| !is_prepared(*position))
            .peekable();
        let first = *unprepared.peek().expect("the attempt is still preparing");
        // The others' locks name the coordinator group's prepare, and are void if that has failed.
        let lacks_coordinator = first == 0 && self.sent > 0;
        let round = if core::mem::take(&mut self.has_conflict) || lacks_coordinator {
            if first > 0 {
                self.width = self.width.div_ceil(2);
            }
            Round {
                release_from: first,
                participants: alloc::vec![first],
                waits: true,
            }
        } else {
            if self.too_large * 2 > self.sent {
                // Fewer participants get a larger share each.
                self.width = self.sent / 2;
            } else if self.sent == self.width {
                self.width = count.min(self.width * 2);
            }
            let participants: Vec<usize> = unprepared.take(self.width).collect();
            Round {
                release_from: count,
                waits: participants.len() == 1 && !(first..count).any(&is_prepared),
                participants,
            }
        };
        self.sent = round.participants.len();
        self.too_large = 0;
        round
    }
}

#[cfg(test)]
mod tests;
