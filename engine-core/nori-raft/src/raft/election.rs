//! Campaigns and votes: the role changes that an election causes.

use alloc::boxed::Box;

use norikv_types::{NodeId, Term, Version};

use super::Raft;
#[cfg(feature = "mutants")]
use super::mutants;
use super::role::RoleState;
use crate::election::{Ballot, Tally, is_up_to_date, needs_all_votes};
use crate::protocol::{Body, Configuration, ElectionStatus, Event, TERM_MAX, VoteResult};

impl Raft {
    /// The election timer and the votes received, for observers.
    #[must_use]
    pub fn election_status(&self) -> ElectionStatus {
        let mut status = ElectionStatus::default();
        if let RoleState::PreCandidate(tally) | RoleState::Candidate(tally) = &self.role {
            status.granted = tally.granted().to_vec();
            status.refused = tally.refused().to_vec();
        }
        if !matches!(self.role, RoleState::Leader(_)) && self.poll_timeout().is_some() {
            status.timer = Some((self.timer.started_at(), self.timer.deadline()));
        }
        status
    }

    /// Whether this replica may campaign. "A server that is not part of its own latest
    /// configuration should still start new elections, as it might still be needed until the C-new
    /// entry is committed" (dissertation §4.2.2): it may be the only one that has that entry. It
    /// does not count its own vote then, and stops campaigning once the entry is committed. A
    /// replica that has lost entries or votes does not campaign either.
    pub(super) fn may_campaign(&self) -> bool {
        !self.may_have_lost_state()
            && self.config.priority > 0
            && self.membership.may_lead(self.config.id)
    }

    /// The election timeout has passed: asks whether a campaign could succeed. A replica that may
    /// not campaign only forgets its leader.
    pub(super) fn start_pre_vote(&mut self) {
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

    /// Asks for votes in the next term; its own vote counts once it is durable. `transfer_round` is
    /// the round in which the leader told this replica to campaign, if it did.
    pub(super) fn campaign(&mut self, transfer_round: Option<u64>) {
        assert!(
            self.term < TERM_MAX,
            "terms grow by one, so they never run out"
        );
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

    /// Votes for itself and asks no other node, because it is the only voter in its new
    /// configuration, `alone`.
    pub(super) fn campaign_alone(&mut self, alone: Box<Configuration>) {
        self.timer.restart(&self.config, self.now);
        self.cast_vote(self.config.id);
        self.set_role(RoleState::Candidate(Tally::alone(alone)));
    }

    fn cast_vote(&mut self, candidate: NodeId) {
        self.ballot = Ballot::new(Some(candidate));
        self.durability.stage_hard_state();
        self.outbox.event(Event::VoteCast {
            candidate,
            term: self.term,
        });
    }

    /// The term and vote became durable: a candidate's own vote counts from now on.
    pub(super) fn own_vote_durable(&mut self) {
        if self.durability.hard_state_durable()
            && let RoleState::Candidate(tally) = &mut self.role
        {
            tally.count(self.config.id, true);
            self.count_votes();
        }
    }

    pub(super) fn receive_pre_vote(&mut self, from: NodeId, campaign: Term, last: Version) {
        if self.ignores_candidates() {
            return;
        }
        let granted = campaign > self.term && is_up_to_date(last, &self.log);
        if granted {
            self.timer.postpone(&self.config, self.now);
            self.yield_to_rival(from);
        }
        self.send(from, Body::PreVoteReply { campaign, granted });
    }

    /// Two pre-candidates that count each other's pre-vote both campaign, and split the vote. So
    /// the one with the lower id does not count its rival's. That lasts only until its next
    /// pre-vote, because the rival may be unable to win.
    fn yield_to_rival(&mut self, rival: NodeId) {
        if rival > self.config.id
            && let RoleState::PreCandidate(tally) = &mut self.role
        {
            tally.count(rival, false);
        }
    }

    pub(super) fn receive_pre_vote_reply(&mut self, from: NodeId, campaign: Term, granted: bool) {
        if campaign == self.term.next()
            && let RoleState::PreCandidate(tally) = &mut self.role
        {
            tally.count(from, granted);
            self.count_votes();
        }
    }

    /// A candidate asks for this replica's vote; `transfer_round` is the round in which the leader
    /// told it to campaign.
    pub(super) fn receive_vote(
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
        let granted = self.ballot.can_vote_for(from)
            && self.leader.is_none()
            && is_up_to_date(last, &self.log);
        if granted {
            if self.ballot.voted_for() != Some(from) {
                self.cast_vote(from);
            }
            self.timer.restart(&self.config, self.now);
        }
        #[cfg(feature = "mutants")]
        if mutants::send_vote_early(self, from, granted) {
            return;
        }
        self.send(from, Body::VoteReply { granted });
    }

    pub(super) fn receive_vote_reply(&mut self, from: NodeId, term: Term, granted: bool) {
        #[cfg(feature = "mutants")]
        let term = mutants::count_old_vote(self).unwrap_or(term);
        if term == self.term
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
        let result = if needs_all_votes(self.term, self.log.last().term) {
            tally.unanimous_result(self.membership.current())
        } else {
            tally.result(self.membership.current())
        };
        match result {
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
        #[cfg(feature = "mutants")]
        if mutants::votes_while_damaged() {
            return false;
        }
        self.is_damaged()
    }

    pub(super) fn ignores_candidates(&self) -> bool {
        // A leader without a quorum has stepped down already (check-quorum).
        self.may_have_lost_state()
            || matches!(self.role, RoleState::Leader(_))
            || self.timer.must_ignore_candidates(&self.config, self.now)
    }
}
