//! Elections: when to campaign, which candidate to vote for.
//!
//! **Invariant: a replica grants at most one vote a term, and none while it may support a leader's
//! lease.** A vote goes to the first candidate of a term whose log is not behind (Raft §5.2,
//! §5.4.1). A replica that heard from a leader within the minimum election timeout ignores
//! candidates, and their terms (dissertation §4.2.3). A restarted replica has forgotten when it
//! last heard from a leader, so it grants no vote for one minimum election timeout. A campaign
//! begins with a pre-vote (dissertation §9.6).

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::{Mono, Mutant, NodeId, Prng, Term, Version, breaks};

use crate::protocol::{Body, Config, Configuration, Event, PRIORITY_MAX, TERM_MAX, VoteResult};
use crate::raft::{Raft, RoleState};

/// A replica's election timer.
#[derive(Debug)]
pub(crate) struct ElectionTimer {
    /// When to campaign unless a leader speaks first.
    deadline: Mono,
    /// After a restart: no vote before this time.
    guard_until: Mono,
    /// When a leader last spoke.
    heard_at: Option<Mono>,
    /// Campaigns since then.
    campaigns: u32,
    prng: Prng,
}

/// What a sleeping replica keeps of its election timer: until when it must not vote.
#[derive(Debug)]
pub(crate) struct VoteGuard {
    until: Mono,
    /// When a leader last spoke; `Mono::MAX`: never.
    heard_at: Mono,
    /// Seed of the next random timeouts.
    seed: u64,
}

/// Votes of one campaign.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    granted: Vec<NodeId>,
    refused: Vec<NodeId>,
    /// Set if an operator makes the candidate lead alone: the configuration that it will lead by.
    pub(crate) alone: Option<Box<Configuration>>,
}

impl ElectionTimer {
    pub(crate) fn new(config: &Config, fresh: bool, now: Mono) -> Self {
        let guard = if fresh || breaks(Mutant::RestartForgetsTheLease) {
            now
        } else {
            now + config.election_timeout_min
        };
        let mut election = Self {
            deadline: now,
            guard_until: guard,
            heard_at: None,
            campaigns: 0,
            prng: Prng::new(config.seed),
        };
        election.restart(config, now);
        election
    }

    /// What is kept while the replica sleeps.
    pub(crate) fn guard(&self) -> VoteGuard {
        VoteGuard {
            until: self.guard_until,
            heard_at: self.heard_at.unwrap_or(Mono::MAX),
            seed: self.prng.clone().next_u64(),
        }
    }

    /// The stopped timer of a sleeping replica.
    pub(crate) fn resumed(guard: &VoteGuard) -> Self {
        Self {
            deadline: Mono::MAX,
            guard_until: guard.until,
            heard_at: Some(guard.heard_at).filter(|at| *at != Mono::MAX),
            campaigns: 0,
            prng: Prng::new(guard.seed),
        }
    }

    /// Waits a new random time before the next campaign (Raft §5.2).
    pub(crate) fn restart(&mut self, config: &Config, now: Mono) {
        let (min, max) = (config.election_timeout_min, config.election_timeout_max);
        let step_back = (max - min) * u32::from(PRIORITY_MAX - config.priority);
        self.deadline = now + self.prng.duration(min, max) + step_back;
    }

    /// Starts the timer after a sleep, counted from when the leader was last heard of.
    pub(crate) fn resume(&mut self, config: &Config, heard: Mono) {
        self.restart(config, heard);
    }

    /// A leader spoke.
    pub(crate) fn heard(&mut self, config: &Config, now: Mono) {
        self.heard_at = Some(now);
        self.campaigns = 0;
        self.restart(config, now);
    }

    /// A campaign begins. Its pre-vote changes nothing at the voters, so it is soon repeated: a
    /// voter may have heard from the leader a moment later than this replica, and be ready to vote
    /// a moment later. The waits grow up to the full timeout (Raft §5.2).
    fn begin_campaign(&mut self, config: &Config, now: Mono) {
        self.wait_fraction(config, now, 8);
        self.campaigns = self.campaigns.saturating_add(1);
    }

    /// A pre-vote succeeded: the votes get more time, because voters write them to disk.
    fn begin_vote(&mut self, config: &Config, now: Mono) {
        self.wait_fraction(config, now, 4);
    }

    /// Another replica campaigns and got this one's pre-vote: a second campaign now would split the
    /// votes.
    fn give_way(&mut self, config: &Config, now: Mono) {
        let min = config.election_timeout_min;
        let until = now + self.prng.duration(min / 4, min / 2);
        self.deadline = self.deadline.max(until);
    }

    /// Waits a random time between 1/`fraction` and 2/`fraction` of the minimum timeout. It doubles
    /// with each campaign, up to a full random timeout.
    fn wait_fraction(&mut self, config: &Config, now: Mono, fraction: u32) {
        let doublings = self.campaigns.min(8);
        let least = config.election_timeout_min / fraction * (1 << doublings);
        self.restart(config, now);
        let sooner = now + self.prng.duration(least, least * 2);
        self.deadline = self.deadline.min(sooner);
    }

    /// The connection to the leader broke. Campaigns as soon as this replica no longer supports a
    /// lease, and no sooner.
    pub(crate) fn leader_lost(&mut self, config: &Config, now: Mono) {
        let min = config.election_timeout_min;
        let free = self.heard_at.map_or(now, |heard| heard + min);
        let sooner = now.max(free) + self.prng.duration(Duration::ZERO, min / 4);
        self.deadline = self.deadline.min(sooner);
    }

    /// Whether the replica restarted so lately that it may support a lease that it has forgotten.
    pub(crate) fn restarted_recently(&self, now: Mono) -> bool {
        now < self.guard_until
    }

    /// Whether a vote now could break a lease.
    pub(crate) fn must_ignore_candidates(&self, config: &Config, now: Mono) -> bool {
        self.restarted_recently(now)
            || !breaks(Mutant::VotesDuringALease)
                && self
                    .heard_at
                    .is_some_and(|heard| now < heard + config.election_timeout_min)
    }

    pub(crate) const fn deadline(&self) -> Mono {
        self.deadline
    }
}

impl Tally {
    /// Counts a vote once.
    pub(crate) fn count(&mut self, voter: NodeId, granted: bool) {
        if self.granted.contains(&voter) || self.refused.contains(&voter) {
            return;
        }
        if granted {
            self.granted.push(voter);
        } else {
            self.refused.push(voter);
        }
    }

    /// How `voter` voted, if it did.
    pub(crate) fn vote(&self, voter: NodeId) -> Option<bool> {
        let granted = self.granted.contains(&voter);
        (granted || self.refused.contains(&voter)).then_some(granted)
    }
}

impl Raft {
    /// Whether this replica may campaign. "A server that is not part of its own latest
    /// configuration should still start new elections, as it might still be needed until the C-new
    /// entry is committed" (dissertation §4.2.2): it may be the only one that has that entry. It
    /// does not count its own vote then, and stops campaigning once the entry is committed. A
    /// replica that has lost entries or votes does not campaign either.
    pub(crate) fn may_campaign(&self) -> bool {
        !self.may_have_lost_state()
            && self.config.priority > 0
            && self.membership.may_lead(self.config.id)
    }

    /// The election timeout has passed: asks whether a campaign could succeed. A replica that may
    /// not campaign only forgets its leader.
    pub(crate) fn start_pre_vote(&mut self) {
        self.timer.begin_campaign(&self.config, self.now);
        self.set_leader(None);
        if !self.may_campaign() {
            self.become_follower(self.term, None);
            return;
        }
        let mut tally = Tally::default();
        tally.count(self.config.id, true);
        self.set_role(RoleState::PreCandidate(tally));
        let body = Body::PreVote {
            campaign: self.term.next(),
            last: self.log.last(),
        };
        self.send_to_voters(&body);
        self.count_votes();
    }

    /// Asks for votes in the next term; its own counts once it is durable. `transfer_round` is the round
    /// in which the leader told this replica to campaign, if it did.
    pub(crate) fn campaign(&mut self, transfer_round: Option<u64>) {
        assert!(self.term < TERM_MAX, "terms are used up one by one");
        self.move_to_term(self.term.next());
        self.timer.begin_vote(&self.config, self.now);
        self.cast_vote(self.config.id);
        self.set_role(RoleState::Candidate(Tally::default()));
        let last = self.log.last();
        let body = match transfer_round {
            Some(round) => Body::TransferVote { last, round },
            None => Body::Vote { last },
        };
        self.send_to_voters(&body);
    }

    /// Votes for itself and asks no other node: in `alone`, the configuration that it will lead by,
    /// it is the only voter.
    pub(crate) fn campaign_alone(&mut self, alone: Box<Configuration>) {
        self.timer.restart(&self.config, self.now);
        self.cast_vote(self.config.id);
        let tally = Tally {
            alone: Some(alone),
            ..Tally::default()
        };
        self.set_role(RoleState::Candidate(tally));
    }

    fn cast_vote(&mut self, candidate: NodeId) {
        self.voted_for = Some(candidate);
        self.durability.stage_hard_state();
        self.outbox.event(Event::VoteCast {
            candidate,
            term: self.term,
        });
    }

    /// The term and vote became durable: a candidate's own vote counts from now on.
    pub(crate) fn own_vote_durable(&mut self) {
        if self.durability.hard_state_durable()
            && let RoleState::Candidate(tally) = &mut self.role
        {
            tally.count(self.config.id, true);
            self.count_votes();
        }
    }

    pub(crate) fn receive_pre_vote(&mut self, from: NodeId, campaign: Term, last: Version) {
        if self.ignores_candidates() {
            return;
        }
        let granted = campaign > self.term && self.is_up_to_date(last);
        if granted {
            self.timer.give_way(&self.config, self.now);
        }
        self.send(from, Body::PreVoteReply { campaign, granted });
    }

    pub(crate) fn receive_pre_vote_reply(&mut self, from: NodeId, campaign: Term, granted: bool) {
        if campaign == self.term.next()
            && let RoleState::PreCandidate(tally) = &mut self.role
        {
            tally.count(from, granted);
            self.count_votes();
        }
    }

    /// A candidate asks for this replica's vote; `transfer_round` is the round in which the leader told it
    /// to campaign.
    pub(crate) fn receive_vote(
        &mut self,
        from: NodeId,
        term: Term,
        last: Version,
        transfer_round: Option<u64>,
    ) {
        if term < self.term {
            self.send(from, Body::VoteReply { granted: false });
            return;
        }
        let transferred =
            transfer_round.is_some_and(|round| self.accepts_transfer(from, term, round));
        if self.may_have_lost_state() || (self.ignores_candidates() && !transferred) {
            return;
        }
        if term > self.term {
            self.become_follower(term, None);
        }
        // Raft §5.2: one vote a term, first come first served.
        let free = self.voted_for.is_none_or(|to| to == from) || breaks(Mutant::VotesTwice);
        let granted = free && self.leader.is_none() && self.is_up_to_date(last);
        if granted {
            if self.voted_for != Some(from) {
                self.cast_vote(from);
            }
            self.timer.restart(&self.config, self.now);
        }
        if granted && breaks(Mutant::VoteNotDurable) {
            self.send_after(0, from, Body::VoteReply { granted });
        } else {
            self.send(from, Body::VoteReply { granted });
        }
    }

    pub(crate) fn receive_vote_reply(&mut self, from: NodeId, term: Term, granted: bool) {
        if (term == self.term || breaks(Mutant::CountsOldVotes))
            && let RoleState::Candidate(tally) = &mut self.role
        {
            tally.count(from, granted);
            self.count_votes();
        }
    }

    fn count_votes(&mut self) {
        let (RoleState::PreCandidate(tally) | RoleState::Candidate(tally)) = &self.role else {
            return;
        };
        let configuration = tally.alone.as_deref();
        let configuration = configuration.unwrap_or_else(|| self.membership.current());
        let quorum = configuration.quorum();
        match quorum.vote_result(|voter| tally.vote(voter)) {
            VoteResult::Pending => {}
            VoteResult::Lost => self.become_follower(self.term, None),
            VoteResult::Won => match &self.role {
                RoleState::PreCandidate(_) => self.campaign(None),
                _ => self.become_leader(),
            },
        }
    }

    /// Whether it may have lost entries that it acknowledged, or votes that it gave.
    fn may_have_lost_state(&self) -> bool {
        self.is_damaged() && !breaks(Mutant::VotesWhileDamaged)
    }

    pub(crate) fn ignores_candidates(&self) -> bool {
        // A leader without a quorum has stepped down already (check-quorum).
        self.may_have_lost_state()
            || matches!(self.role, RoleState::Leader(_))
            || self.timer.must_ignore_candidates(&self.config, self.now)
    }

    /// Raft §5.4.1: the later last term wins; in the same term the longer log.
    fn is_up_to_date(&self, last: Version) -> bool {
        last >= self.log.last() || breaks(Mutant::NoLogCheck)
    }
}

#[cfg(test)]
mod tests;
