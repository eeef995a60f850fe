//! Elections after an operator has discarded a log.

use nori_raft::{Body, Role, term_after_log_loss};
use norikv_types::{NodeId, Term};

use crate::bench::Bench;

const NEW_EPOCH: Term = term_after_log_loss(Term(2));

fn pre_vote(bench: &mut Bench, from: u64, granted: bool) -> Role {
    let campaign = bench.raft.term().next();
    bench.receive(from, NEW_EPOCH.0, Body::PreVoteReply { campaign, granted });
    bench.all_durable();
    bench.raft.role()
}

fn vote(bench: &mut Bench, from: u64) -> Role {
    bench.receive(from, NEW_EPOCH.next().0, Body::VoteReply { granted: true });
    bench.raft.role()
}

#[test]
fn first_leader_of_an_epoch_needs_every_vote() {
    // This replica is behind, node 2 has lost its log, and node 3 may have newer entries.
    let mut bench = Bench::with_log(3, &[1, 2]);
    bench.time_out();
    assert_eq!(pre_vote(&mut bench, 2, false), Role::Follower);
    bench.time_out();
    assert_eq!(pre_vote(&mut bench, 2, true), Role::PreCandidate);
    assert_eq!(pre_vote(&mut bench, 3, false), Role::Follower);

    bench.time_out();
    pre_vote(&mut bench, 2, true);
    assert_eq!(pre_vote(&mut bench, 3, true), Role::Candidate);
    assert_eq!(vote(&mut bench, 2), Role::Candidate);
    assert_eq!(vote(&mut bench, 3), Role::Leader);
    let configuration = bench.raft.configuration().unwrap();
    assert_eq!(configuration.voters(), [NodeId(1)]);
    assert!(configuration.is_learner(NodeId(2)) && configuration.is_learner(NodeId(3)));
}

#[test]
fn candidate_with_an_entry_of_the_epoch_needs_only_a_majority() {
    let mut bench = Bench::with_log(3, &[1, 2, NEW_EPOCH.0]);
    bench.time_out();
    assert_eq!(pre_vote(&mut bench, 2, true), Role::Candidate);
    assert_eq!(vote(&mut bench, 2), Role::Leader);
}
