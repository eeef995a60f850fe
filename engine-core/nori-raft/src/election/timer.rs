//! The election timer: when to campaign, and until when to ignore candidates.

use core::time::Duration;

use norikv_types::{Mono, Prng};

#[cfg(feature = "mutants")]
use super::mutants;
use crate::protocol::{Config, PRIORITY_MAX};

/// A replica's election timer.
#[derive(Debug)]
pub(crate) struct ElectionTimer {
    /// When to campaign unless a leader is heard first.
    deadline: Mono,
    /// When the wait for `deadline` began.
    started_at: Mono,
    /// After a restart: no vote before this time.
    guard_until: Mono,
    /// When a leader was last heard.
    heard_at: Option<Mono>,
    /// The number of campaigns since `heard_at`.
    campaigns: u32,
    prng: Prng,
}

/// The part of the election timer that a quiesced replica keeps, so that it does not vote too
/// early.
#[derive(Debug)]
pub(crate) struct VoteGuard {
    until: Mono,
    /// When a leader was last heard; `Mono::MAX`: never.
    heard_at: Mono,
    /// Seed of the next random timeouts.
    seed: u64,
}

impl ElectionTimer {
    pub(crate) fn new(config: &Config, fresh: bool, now: Mono) -> Self {
        #[cfg(feature = "mutants")]
        let fresh = fresh || mutants::votes_after_restart();
        let guard = if fresh {
            now
        } else {
            now + config.election_timeout_min
        };
        let mut timer = Self {
            deadline: now,
            started_at: now,
            guard_until: guard,
            heard_at: None,
            campaigns: 0,
            prng: Prng::new(config.seed),
        };
        timer.restart(config, now);
        timer
    }

    /// Returns the state to keep while the replica is quiesced.
    pub(crate) fn guard(&self) -> VoteGuard {
        VoteGuard {
            until: self.guard_until,
            heard_at: self.heard_at.unwrap_or(Mono::MAX),
            seed: self.prng.clone().next_u64(),
        }
    }

    /// The stopped timer of a quiesced replica.
    pub(crate) fn resumed(guard: &VoteGuard) -> Self {
        Self {
            deadline: Mono::MAX,
            started_at: Mono::MAX,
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
        self.started_at = now;
        self.deadline = now + self.prng.duration(min, max) + step_back;
    }

    /// Starts the timer after quiescence, counted from when the leader was last heard of.
    pub(crate) fn resume(&mut self, config: &Config, heard: Mono) {
        self.restart(config, heard);
    }

    /// A message from the leader arrived.
    pub(crate) fn heard(&mut self, config: &Config, now: Mono) {
        self.heard_at = Some(now);
        self.campaigns = 0;
        self.restart(config, now);
    }

    /// Sets a short timeout for a pre-vote. A voter that heard from the leader slightly later than
    /// this replica rejects the request at first, and a pre-vote changes nothing at the voters, so
    /// it is retried soon. The wait grows up to the full timeout (Raft §5.2).
    pub(crate) fn begin_campaign(&mut self, config: &Config, now: Mono) {
        self.wait_fraction(config, now, 8);
        self.campaigns = self.campaigns.saturating_add(1);
    }

    /// A pre-vote succeeded: the votes get more time, because voters write them to disk.
    pub(crate) fn begin_vote(&mut self, config: &Config, now: Mono) {
        self.wait_fraction(config, now, 4);
    }

    /// This replica did not run for `delay`, and so could not hear its leader.
    pub(crate) fn excuse(&mut self, delay: Duration) {
        self.deadline += delay;
    }

    /// Does not campaign before `until`, and not at the same moment as the other followers.
    pub(crate) fn hold_until(&mut self, config: &Config, until: Mono) {
        if self.deadline < until {
            self.deadline = until
                + self
                    .prng
                    .duration(Duration::ZERO, config.election_timeout_min / 4);
        }
    }

    /// Delays this replica's campaign after it granted a pre-vote, because a second campaign now
    /// would split the vote.
    pub(crate) fn postpone(&mut self, config: &Config, now: Mono) {
        let min = config.election_timeout_min;
        let until = now + self.prng.duration(min / 4, min / 2);
        self.deadline = self.deadline.max(until);
    }

    /// Waits a random time between 1/`fraction` and 2/`fraction` of the minimum timeout. The wait
    /// doubles with each campaign, up to a full random timeout.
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

    /// Whether the replica restarted so recently that it may support a lease that it has forgotten.
    pub(crate) fn restarted_recently(&self, now: Mono) -> bool {
        now < self.guard_until
    }

    /// Whether a vote now could break a lease.
    pub(crate) fn must_ignore_candidates(&self, config: &Config, now: Mono) -> bool {
        #[cfg(feature = "mutants")]
        if mutants::votes_during_lease() {
            return self.restarted_recently(now);
        }
        let supports = |heard: Mono| now < heard + config.election_timeout_min;
        self.restarted_recently(now) || self.heard_at.is_some_and(supports)
    }

    pub(crate) const fn started_at(&self) -> Mono {
        self.started_at
    }

    pub(crate) const fn deadline(&self) -> Mono {
        self.deadline
    }
}
