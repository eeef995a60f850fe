//! Raft figure 2: "Persistent state on all servers (updated on stable storage before responding to
//! RPCs)".

use nori_raft::{AppendOutcome, Body, Error, Input, Output, Restored, WriteId};
use norikv_types::{LogIndex, Mutant, Term};

use crate::bench::{Bench, accepted, append, applied, at, granted, reply, sent};

fn ack(match_index: u64, received_index: u64) -> Option<AppendOutcome> {
    Some(AppendOutcome::Accepted {
        match_index: LogIndex(match_index),
        received_index: LogIndex(received_index),
        installing: None,
    })
}

#[test]
fn vote_is_sent_only_once_durable() {
    let mut bench = Bench::fresh(3);
    let vote = Body::Vote { last: at(0, 0) };
    let outputs = bench.receive(2, 1, vote.clone());
    assert_eq!(sent(&outputs), []);
    assert_eq!(granted(&bench.all_durable()), Some(true));

    let _planted = Mutant::VoteNotDurable.plant();
    let mut mutant = Bench::fresh(3);
    assert_eq!(granted(&mutant.receive(2, 1, vote)), Some(true));
}

#[test]
fn a_candidates_requests_and_its_own_vote_wait_for_the_write() {
    let mut bench = Bench::fresh(3);
    bench.time_out();
    let campaign = Term(1);
    let yes = Body::PreVoteReply {
        campaign,
        granted: true,
    };
    let outputs = bench.receive(2, 0, yes);
    assert_eq!(sent(&outputs), []);
    assert_eq!(sent(&bench.all_durable()).len(), 2);
}

#[test]
fn acknowledgement_waits_until_entries_are_durable() {
    let mut bench = Bench::with_log(3, &[]);
    let outputs = bench.receive(2, 1, append((0, 0), &[1, 1], 0, 1));
    assert_eq!(reply(&outputs), None);
    assert_eq!(reply(&bench.all_durable()), ack(2, 2));

    let _planted = Mutant::AckBeforeDurable.plant();
    let mut mutant = Bench::fresh(3);
    mutant.receive(2, 1, append((0, 0), &[], 0, 1));
    mutant.all_durable();
    let outputs = mutant.receive(2, 1, append((0, 0), &[1, 1], 0, 1));
    assert_eq!(reply(&outputs), ack(2, 2));
}

#[test]
fn heartbeat_is_answered_immediately_with_the_durable_index() {
    let mut bench = Bench::with_log(3, &[]);
    bench.receive(2, 1, append((0, 0), &[1], 0, 1));
    bench.all_durable();
    bench.receive(2, 1, append((1, 1), &[1, 1], 0, 1));
    let outputs = bench.receive(2, 1, append((0, 0), &[], 0, 2));
    assert_eq!(reply(&outputs), ack(1, 3));
}

#[test]
fn out_of_order_write_completions_wait_for_earlier_writes() {
    let mut bench = Bench::with_log(3, &[]);
    bench.receive(2, 1, append((0, 0), &[1], 0, 1));
    bench.receive(2, 1, append((1, 1), &[1], 0, 1));
    let [first, second] = bench.writes[..] else {
        panic!("two writes: {:?}", bench.writes);
    };
    assert_eq!(sent(&bench.input(Input::Durable(second))), []);
    let outputs = bench.input(Input::Durable(first));
    assert_eq!(reply(&outputs), ack(2, 2));
    assert_eq!(bench.input(Input::Durable(first)), [], "again, late");
}

/// A later leader cut the entries and appended them anew. The report of the first write does not
/// cover the entries that are in the log now.
#[test]
fn late_completion_for_truncated_and_reappended_entries_is_ignored() {
    let mut bench = Bench::with_log(3, &[]);
    bench.receive(2, 1, append((0, 0), &[1, 1], 0, 1));
    bench.receive(3, 2, append((0, 0), &[2], 0, 1));
    bench.receive(2, 3, append((0, 0), &[1, 1], 0, 1));
    let [first, second, third] = bench.writes[..] else {
        panic!("three writes: {:?}", bench.writes);
    };
    assert_eq!(sent(&bench.input(Input::Durable(first))), []);
    assert_eq!(bench.raft.status().durable_index, LogIndex(0));
    assert_eq!(sent(&bench.input(Input::Durable(second))), []);
    assert_eq!(bench.raft.status().durable_index, LogIndex(0));
    let outputs = bench.input(Input::Durable(third));
    assert_eq!(reply(&outputs), ack(2, 2));
    assert_eq!(sent(&outputs)[0].1.term, Term(3));
    assert_eq!(
        sent(&outputs).len(),
        1,
        "what term 1 waited for is forgotten"
    );
}

#[test]
fn acknowledgements_released_together_are_coalesced() {
    let mut bench = Bench::with_log(3, &[]);
    bench.receive(2, 1, append((0, 0), &[1], 0, 1));
    bench.receive(2, 1, append((1, 1), &[1], 0, 1));
    let second = bench.writes[1];
    bench.input(Input::Durable(second));
    let outputs = bench.all_durable();
    assert_eq!(sent(&outputs).len(), 1);
}

#[test]
fn follower_applies_only_locally_durable_entries() {
    let mut bench = Bench::with_log(3, &[]);
    let outputs = bench.receive(2, 1, append((0, 0), &[1, 1], 2, 1));
    assert_eq!(bench.commit_index(), 2);
    assert_eq!(applied(&outputs), []);
    assert_eq!(applied(&bench.all_durable()), [1, 2]);
}

#[test]
fn the_stored_commit_index_never_passes_the_durable_log() {
    let mut bench = Bench::with_log(3, &[]);
    bench.receive(2, 1, append((0, 0), &[1, 1], 2, 1));
    let outputs = bench.receive(3, 2, append((1, 2), &[], 2, 1));
    let stored = outputs.iter().find_map(|output| match output {
        Output::Persist(persist) => persist.hard_state,
        _ => None,
    });
    assert_eq!(stored.unwrap().commit_index, LogIndex(0));
}

#[test]
fn a_write_that_was_never_issued_is_refused() {
    let mut bench = Bench::leader(3);
    let write = WriteId {
        number: 99,
        term: Term(1),
    };
    let outcome = bench.try_input(Input::Durable(write));
    assert_eq!(outcome, Err(Error::UnknownWrite { write }));
}

#[test]
fn restart_reapplies_committed_entries_above_the_applied_index() {
    let mut restored = Restored::fresh();
    restored.fresh = false;
    restored.hard_state.term = Term(1);
    restored.hard_state.commit_index = LogIndex(3);
    restored.entries = crate::bench::entries(1, &[1, 1, 1, 1]);
    restored.applied = LogIndex(1);
    let config = nori_raft::Config::new(norikv_types::NodeId(1), [norikv_types::NodeId(1)], 0);
    let mut raft = nori_raft::Raft::new(config, restored, norikv_types::Mono::ZERO).unwrap();
    let outputs: Vec<Output> = std::iter::from_fn(|| raft.poll_output()).collect();
    assert_eq!(applied(&outputs), [2, 3]);
}

/// An acknowledgement counts for a leader only in its own term.
#[test]
fn acknowledgement_from_an_earlier_term_is_ignored() {
    let mut bench = Bench::leader(3);
    bench.receive(2, 2, Body::VoteReply { granted: false });
    bench.all_durable();
    bench.now = bench.raft.poll_timeout().unwrap();
    bench.lead();
    assert_eq!(bench.raft.term(), Term(3));
    bench.receive(2, 1, accepted(1, 1, 1));
    assert_eq!(bench.raft.status().peers[0].match_index, LogIndex(0));
}
