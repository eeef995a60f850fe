use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::{Mono, NodeId};

use super::*;
use crate::protocol::Config;

fn config() -> Config {
    Config::new(NodeId(1), (1..=3).map(NodeId), 4)
}

fn ms(millis: u64) -> Mono {
    Mono::ZERO + Duration::from_millis(millis)
}

#[test]
fn only_the_first_vote_of_each_voter_counts() {
    let mut tally = Tally::default();
    tally.count(NodeId(1), true);
    tally.count(NodeId(1), false);
    tally.count(NodeId(2), false);
    tally.count(NodeId(2), true);
    let votes = (1..=3).map(|id| tally.vote(NodeId(id)));
    assert!(votes.eq([Some(true), Some(false), None]));
}

#[test]
fn leader_contact_resets_the_timer_and_blocks_candidates() {
    let config = config();
    let mut election = ElectionTimer::new(&config, true, Mono::ZERO);
    assert!(!election.must_ignore_candidates(&config, Mono::ZERO));
    election.heard(&config, ms(1_000));
    assert!(election.deadline() >= ms(1_150));
    assert!(election.must_ignore_candidates(&config, ms(1_149)));
    assert!(!election.must_ignore_candidates(&config, ms(1_150)));
}

#[test]
fn restart_blocks_candidates_for_the_minimum_timeout() {
    let config = config();
    let election = ElectionTimer::new(&config, false, ms(500));
    assert!(election.must_ignore_candidates(&config, ms(649)));
    assert!(!election.must_ignore_candidates(&config, ms(650)));
}

#[test]
fn failed_campaign_is_retried_with_exponential_backoff() {
    let config = config();
    let mut election = ElectionTimer::new(&config, true, Mono::ZERO);
    let mut now = ms(1_000);
    let mut waits = Vec::new();
    for _ in 0..6 {
        election.begin_campaign(&config, now);
        waits.push(election.deadline().since(now).as_millis());
        now = election.deadline();
    }
    assert!((18..=37).contains(&waits[0]), "{waits:?}");
    assert!((37..=75).contains(&waits[1]), "{waits:?}");
    assert!(waits[4] >= 150 && waits[5] >= 150, "{waits:?}");
    assert!(waits.iter().all(|wait| *wait <= 300), "{waits:?}");
    election.heard(&config, now);
    election.begin_campaign(&config, now);
    assert!(election.deadline() <= now + Duration::from_millis(38));
}

#[test]
fn granting_a_pre_vote_postpones_own_campaign() {
    let config = config();
    let mut election = ElectionTimer::new(&config, true, Mono::ZERO);
    let due = election.deadline();
    election.postpone(&config, due);
    assert!(election.deadline() >= due + config.election_timeout_min / 4);
    // A deadline that is later anyway stays.
    election.restart(&config, due);
    let later = election.deadline();
    election.postpone(&config, due);
    assert_eq!(election.deadline(), later);
}

#[test]
fn losing_the_leader_connection_campaigns_early_but_after_its_lease() {
    for seed in 0..50 {
        let config = Config::new(NodeId(1), (1..=3).map(NodeId), seed);
        let mut election = ElectionTimer::new(&config, true, Mono::ZERO);
        election.heard(&config, ms(1_000));
        let before = election.deadline();
        election.leader_lost(&config, ms(1_010));
        assert!(election.deadline() <= before);
        assert!(election.deadline() >= ms(1_150));
        assert!(election.deadline() <= ms(1_188));
        assert!(!election.must_ignore_candidates(&config, election.deadline()));
    }
}
