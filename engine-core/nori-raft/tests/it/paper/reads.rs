//! Dissertation §6.4 (read-index) and §6.4.1 (leases).

use nori_raft::{Body, Input, Message, Output, ReadId, ReadIndex, ReadMode, Refusal, Restored};
use norikv_types::{LogIndex, Mono, Mutant, NodeId};

use crate::bench::{Bench, accepted, append, appends_to, sent};

/// A leader of three whose no-op is committed, and whose first round node 2 answered.
fn settled() -> Bench {
    let mut bench = Bench::leader(3);
    bench.receive(2, 1, accepted(1, 1, 1));
    assert_eq!(bench.commit_index(), 1);
    bench
}

fn ready(outputs: &[Output]) -> Vec<(u64, u64)> {
    let reads = outputs.iter().filter_map(|output| match output {
        Output::ReadReady { read, index } => Some((read.0, index.0)),
        _ => None,
    });
    reads.collect()
}

fn refused(read: u64, leader: Option<u64>) -> Output {
    Output::ReadRefused {
        read: ReadId(read),
        reason: Refusal::NotLeader,
        leader: leader.map(NodeId),
    }
}

/// §6.4 step 1: "If the leader has not yet marked an entry from its current term committed, it waits
/// until it has done so."
#[test]
fn a_read_waits_for_the_first_commit_of_the_term() {
    let mut bench = Bench::leader(3);
    assert_eq!(ready(&bench.read(1, ReadMode::Lease)), []);
    assert_eq!(ready(&bench.read(2, ReadMode::Linearizable)), []);
    let outputs = bench.receive(2, 1, accepted(1, 1, 1));
    assert_eq!(ready(&outputs), [], "that round began before the reads");
    assert_eq!(appends_to(&outputs, 2), [(1, 0, 2)]);
    let outputs = bench.receive(2, 1, accepted(2, 1, 1));
    assert_eq!(ready(&outputs), [(1, 1), (2, 1)]);
}

/// §6.4 step 3: "It issues a new round of heartbeats and waits for their acknowledgments from a
/// majority of the cluster."
#[test]
fn one_round_confirms_every_read_that_came_before_it() {
    let mut bench = settled();
    let first = bench.read(1, ReadMode::Linearizable);
    assert_eq!(appends_to(&first, 2), [(1, 0, 2)]);
    for read in (2..99).map(ReadId) {
        let mode = ReadMode::Linearizable;
        (bench
            .raft
            .handle_input(bench.now, Input::Read { read, mode }))
        .unwrap();
    }
    let outputs = bench.read(99, ReadMode::Linearizable);
    assert_eq!(
        appends_to(&outputs, 2),
        [(1, 0, 3)],
        "one round for the rest, which does not wait for the first"
    );
    assert_eq!(ready(&bench.receive(3, 1, accepted(2, 0, 0))), [(1, 1)]);
    assert_eq!(ready(&bench.receive(2, 1, accepted(3, 1, 1))).len(), 98);
}

#[test]
fn thrifty_read_asks_the_fastest_majority_and_the_others_at_the_next_heartbeat() {
    let mut bench = Bench::build(3, Restored::fresh(), |config| config.thrifty_reads = true);
    bench.lead();
    bench.receive(2, 1, accepted(1, 1, 1));
    bench.receive(3, 1, accepted(1, 1, 1));
    let outputs = bench.read(1, ReadMode::Linearizable);
    assert_eq!(appends_to(&outputs, 2), [(1, 0, 2)]);
    assert_eq!(appends_to(&outputs, 3), []);

    // Node 2 has failed.
    assert_eq!(appends_to(&bench.time_out(), 3), [(1, 0, 3)]);
    assert_eq!(ready(&bench.receive(3, 1, accepted(3, 1, 1))), [(1, 1)]);
    let outputs = bench.read(2, ReadMode::Linearizable);
    assert_eq!(appends_to(&outputs, 2), []);
    assert_eq!(appends_to(&outputs, 3), [(1, 0, 4)]);
}

#[test]
fn minority_does_not_confirm_a_read() {
    let mut bench = Bench::leader(5);
    bench.receive(2, 1, accepted(1, 1, 1));
    bench.receive(3, 1, accepted(1, 1, 1));
    bench.read(1, ReadMode::Linearizable);
    let answer = accepted(2, 1, 1);
    assert_eq!(ready(&bench.receive(2, 1, answer.clone())), []);
    assert_eq!(
        ready(&bench.receive(2, 1, answer.clone())),
        [],
        "one peer counts once"
    );
    assert_eq!(ready(&bench.receive(4, 1, answer)), [(1, 1)]);
}

/// §6.4 step 2: the index is the commit index at arrival, or later.
#[test]
fn a_read_covers_everything_committed_before_it() {
    let mut bench = settled();
    bench.propose(1);
    bench.all_durable();
    bench.receive(2, 1, accepted(1, 2, 2));
    assert_eq!(ready(&bench.read(1, ReadMode::Lease)), [(1, 2)]);
}

/// If the messages of a round are lost, the next heartbeat confirms its reads.
#[test]
fn reads_survive_a_lost_round() {
    let mut bench = settled();
    bench.read(1, ReadMode::Linearizable);
    bench.time_out();
    assert_eq!(ready(&bench.receive(2, 1, accepted(3, 1, 1))), [(1, 1)]);
}

/// §6.4.1: "the lease … extended to start + election timeout / clock drift bound", where start is
/// when the round was sent.
#[test]
fn lease_runs_from_send_time_for_election_timeout_minus_drift() {
    let mut bench = settled();
    bench.time_out();
    let sent_at = bench.now;
    bench.wait(40);
    bench.receive(2, 1, accepted(2, 1, 1));
    let until = bench.raft.status().lease_until.unwrap();
    assert_eq!(until.since(sent_at).as_micros(), 148_500);
    // An input in between, so that the clock does not seem to have paused.
    bench.wait(60);
    bench.input(Input::Unreachable(NodeId(9)));
    bench.now = until - std::time::Duration::from_nanos(1);
    assert_eq!(ready(&bench.read(1, ReadMode::Lease)), [(1, 1)]);
    bench.now = until;
    assert_eq!(
        ready(&bench.read(2, ReadMode::Lease)),
        [],
        "it falls back to a round"
    );
    assert_eq!(ready(&bench.receive(3, 1, accepted(3, 1, 1))), [(2, 1)]);
}

#[test]
fn a_lease_needs_a_quorum() {
    let mut bench = Bench::leader(5);
    bench.receive(2, 1, accepted(1, 1, 1));
    assert_eq!(bench.raft.status().lease_until, None);
    bench.receive(3, 1, accepted(1, 1, 1));
    assert!(bench.raft.status().lease_until.is_some());
}

#[test]
fn stepping_down_ends_the_lease_and_refuses_the_reads_that_wait() {
    let mut bench = settled();
    bench.read(1, ReadMode::Linearizable);
    let outputs = bench.receive(3, 2, Body::VoteReply { granted: false });
    assert!(outputs.contains(&refused(1, None)), "{outputs:?}");
    assert_eq!(bench.raft.status().lease_until, None);
    assert_eq!(bench.read(2, ReadMode::Lease), [refused(2, None)]);
}

#[test]
fn a_follower_refuses_reads_and_names_the_leader() {
    let mut bench = Bench::with_log(3, &[1]);
    bench.receive(3, 1, append((1, 1), &[], 0, 1));
    assert_eq!(bench.read(1, ReadMode::Linearizable), [refused(1, Some(3))]);
}

#[test]
fn a_single_node_confirms_its_reads_by_itself() {
    let mut bench = Bench::leader(1);
    assert_eq!(ready(&bench.read(1, ReadMode::Linearizable)), [(1, 1)]);
    assert_eq!(ready(&bench.read(2, ReadMode::Lease)), [(2, 1)]);
    assert_eq!(bench.raft.commit_index(), LogIndex(1));
}

/// §6.4.1 assumes that clocks drift by a bounded rate. A clock that paused or went back breaks
/// this.
#[test]
fn a_pause_or_a_jump_of_the_clock_ends_the_lease() {
    let served = |jump: fn(&mut Bench)| {
        let mut bench = settled();
        assert_eq!(ready(&bench.read(1, ReadMode::Lease)), [(1, 1)]);
        jump(&mut bench);
        let outputs = bench.read(2, ReadMode::Lease);
        ready(&outputs) == [(2, 1)]
    };
    let awake = |bench: &mut Bench| bench.wait(100);
    let paused = |bench: &mut Bench| bench.wait(101);
    let set_back = |bench: &mut Bench| bench.now = Mono::ZERO;
    let jump_reported = |bench: &mut Bench| {
        bench.input(Input::ClockJumped);
    };
    assert!(served(awake));
    assert!(!served(paused) && !served(set_back) && !served(jump_reported));
    let _planted = Mutant::LeaseOutlivesPause.plant();
    assert!(served(paused) && served(set_back) && served(jump_reported));
}

/// A new round confirms the read and renews the lease.
#[test]
fn round_sent_before_a_pause_does_not_renew_the_lease() {
    let mut bench = settled();
    bench.time_out();
    bench.wait(140);
    bench.receive(2, 1, accepted(2, 1, 1));
    assert_eq!(bench.raft.status().lease_until, None);
    bench.read(1, ReadMode::Lease);
    let outputs = bench.receive(2, 1, accepted(3, 1, 1));
    assert_eq!(ready(&outputs), [(1, 1)]);
    assert_ne!(bench.raft.status().lease_until, None);
}

const FOLLOWER_READ: ReadMode = ReadMode::Follower { lease: false };

/// A follower of node 2 in term 1 with one committed entry.
fn follower() -> Bench {
    let mut bench = Bench::with_log(3, &[1]);
    bench.receive(2, 1, append((1, 1), &[], 1, 1));
    bench
}

/// What the outputs ask of the leader.
fn read_index_requests(outputs: &[Output]) -> Vec<ReadIndex> {
    let requests = sent(outputs).into_iter().filter_map(|(to, message)| {
        let Message { body, .. } = message;
        match body {
            Body::ReadIndex(request) => {
                assert_eq!(to, 2, "the leader");
                Some(*request)
            }
            _ => None,
        }
    });
    requests.collect()
}

fn answer(question: ReadIndex, index: u64) -> Body {
    Body::ReadIndexReply {
        question,
        index: LogIndex(index),
    }
}

/// §6.4: "the follower can issue a request to the leader that just asks for a current readIndex … the
/// follower can then execute … the accumulated read-only queries locally."
#[test]
fn follower_batches_reads_into_one_read_index_request() {
    let mut bench = follower();
    let first = read_index_requests(&bench.read(1, FOLLOWER_READ));
    let [first] = first[..] else {
        panic!("{first:?}")
    };
    for number in 2..50 {
        assert_eq!(
            read_index_requests(&bench.read(number, FOLLOWER_READ)),
            [],
            "one question is under way"
        );
    }
    let outputs = bench.receive(2, 1, answer(first, 7));
    assert_eq!(ready(&outputs), [(1, 7)], "the others came after it");
    let second = read_index_requests(&outputs);
    let [second] = second[..] else {
        panic!("{second:?}")
    };
    let outputs = bench.receive(2, 1, answer(second, 9));
    assert_eq!(ready(&outputs).len(), 48);
    assert_eq!(read_index_requests(&outputs), []);
}

/// How many reads an answer serves if the second one came after the question was sent.
fn reads_served_by_earlier_request() -> usize {
    let mut bench = follower();
    let request = read_index_requests(&bench.read(1, FOLLOWER_READ))[0];
    bench.read(2, FOLLOWER_READ);
    ready(&bench.receive(2, 1, answer(request, 7))).len()
}

#[test]
fn read_joining_an_in_flight_read_index_request_is_caught() {
    assert_eq!(reads_served_by_earlier_request(), 1);
    let _planted = Mutant::FollowerJoinsQuestion.plant();
    assert_eq!(reads_served_by_earlier_request(), 2);
}

#[test]
fn unanswered_read_index_request_is_retried_for_all_waiting_reads() {
    let mut bench = follower();
    let first = read_index_requests(&bench.read(1, FOLLOWER_READ))[0];
    bench.read(2, FOLLOWER_READ);
    bench.wait(50);
    assert_eq!(bench.raft.poll_timeout(), Some(bench.now));
    let again = read_index_requests(&bench.input(Input::Timeout))[0];
    assert!(again.number > first.number);
    // A late answer still serves the reads that came before its question.
    assert_eq!(ready(&bench.receive(2, 1, answer(first, 5))), [(1, 5)]);
    assert_eq!(ready(&bench.receive(2, 1, answer(again, 6))), [(2, 6)]);
}

#[test]
fn follower_reads_are_refused_when_the_leader_is_unknown_or_changes() {
    let mut bench = Bench::with_log(3, &[1]);
    assert_eq!(bench.read(1, FOLLOWER_READ), [refused(1, None)]);
    let mut bench = follower();
    let request = read_index_requests(&bench.read(1, FOLLOWER_READ))[0];
    let outputs = bench.receive(3, 2, append((1, 1), &[], 1, 1));
    assert!(outputs.contains(&refused(1, Some(3))) || outputs.contains(&refused(1, None)));
    assert_eq!(ready(&bench.receive(2, 1, answer(request, 4))), []);
    assert_eq!(
        bench.read(2, ReadMode::Linearizable)[..1],
        [refused(2, Some(3))]
    );
}

/// Numbers start again after a restart, so each start has a nonce.
#[test]
fn read_index_reply_from_before_a_restart_is_ignored() {
    let mut bench = follower();
    let request = read_index_requests(&bench.read(1, FOLLOWER_READ))[0];
    let nonce = request.nonce ^ 1;
    let earlier = ReadIndex { nonce, ..request };
    assert_eq!(ready(&bench.receive(2, 1, answer(earlier, 4))), []);
}

/// The leader treats a question as a read of its own: the answer waits for a later round.
#[test]
fn leader_answers_read_index_once_a_later_round_is_confirmed() {
    let mut bench = settled();
    let request = ReadIndex {
        nonce: 8,
        number: 3,
        lease: false,
    };
    let answers = |outputs: &[Output]| {
        let bodies = sent(outputs)
            .into_iter()
            .map(|(to, message)| (to, message.body.clone()));
        bodies
            .filter(|(_, body)| *body == answer(request, 1))
            .count()
    };
    let outputs = bench.receive(3, 1, Body::ReadIndex(request));
    assert_eq!(answers(&outputs), 0);
    assert_eq!(appends_to(&outputs, 2), [(1, 0, 2)]);
    assert_eq!(answers(&bench.receive(2, 1, accepted(2, 1, 1))), 1);
    let by_lease = Body::ReadIndex(ReadIndex {
        lease: true,
        ..request
    });
    let outputs = bench.receive(3, 1, by_lease);
    assert!(sent(&outputs).iter().any(|(to, _)| *to == 3), "{outputs:?}");
}

#[test]
fn a_leader_serves_a_read_of_any_kind_itself() {
    let mut bench = settled();
    assert_eq!(
        ready(&bench.read(1, ReadMode::Follower { lease: true })),
        [(1, 1)]
    );
    assert_eq!(ready(&bench.read(2, FOLLOWER_READ)), []);
    assert_eq!(ready(&bench.receive(2, 1, accepted(2, 1, 1))), [(2, 1)]);
}
