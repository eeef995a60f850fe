//! The checker detects each rule that is broken on purpose, so the tests can fail.

mod membership;

use std::panic::catch_unwind;
use std::time::Duration;

use nori_raft::{AppendOutcome, Body, Input, Output, ReadMode, Role};
use norikv_types::{LogIndex, Mutant, NodeId, Term};

use crate::bench::{Bench, accepted, append, installed, reply, snapshot};
use crate::chaos::{Members, run};
use crate::checker::Violation;
use crate::cluster::{Cluster, Counts, Faults};

/// Runs seeds until one catches the mutant; returns the violation.
fn caught(mutant: Mutant) -> String {
    caught_in(mutant, Members::Stay)
}

fn caught_in(mutant: Mutant, members: Members) -> String {
    let _planted = mutant.plant();
    for seed in 0..400 {
        match catch_unwind(|| run(seed, members)) {
            Ok(Ok(_)) => {}
            Ok(Err(violation)) => return violation,
            Err(_) => return "an assertion inside the machine".into(),
        }
    }
    panic!("{mutant:?} lived through 400 seeds");
}

#[test]
fn a_second_vote_in_a_term_is_caught() {
    let violation = caught(Mutant::VotesTwice);
    assert!(violation.starts_with("vote once"), "{violation}");
}

#[test]
fn vote_sent_before_it_is_durable_is_caught() {
    let violation = caught(Mutant::VoteNotDurable);
    assert!(violation.starts_with("durable votes"), "{violation}");
}

#[test]
fn entries_acknowledged_before_they_are_durable_are_caught() {
    let violation = caught(Mutant::AckBeforeDurable);
    assert!(violation.starts_with("durable entries"), "{violation}");
}

#[test]
fn an_old_term_committed_by_counting_is_caught() {
    let violation = caught(Mutant::CommitsOldTerm);
    assert!(violation.starts_with("commit"), "{violation}");
}

#[test]
fn a_vote_for_a_stale_log_is_caught() {
    caught(Mutant::NoLogCheck);
}

/// With slow acknowledgements, cuts off the leader: first what it sends, then what it receives.
fn run_with_slow_replies(seed: u64) -> Result<Counts, Violation> {
    let way_back = Duration::from_millis(120);
    let faults = Faults {
        reply_delay: way_back,
        ..Faults::none()
    };
    let mut cluster = Cluster::new(seed, 3, faults);
    cluster.run(Duration::from_secs(2))?;
    let leader = cluster.leader().ok_or("liveness: no leader")?;
    cluster.drop_messages_from(leader);
    cluster.faults = Faults::none();
    cluster.run(way_back)?;
    cluster.drop_messages_to(leader);
    cluster.run(Duration::from_millis(500))?;
    cluster.heal()?;
    cluster.check_liveness()?;
    Ok(cluster.counts)
}

#[test]
fn a_lease_counted_from_receipt_is_caught() {
    let mut caught = 0;
    for seed in 0..50 {
        let sound = run_with_slow_replies(seed);
        assert!(sound.is_ok(), "seed {seed}: {sound:?}");
        let _planted = Mutant::LeaseFromReceive.plant();
        if let Err(violation) = run_with_slow_replies(seed) {
            assert!(violation.starts_with("stale read"), "{violation}");
            caught += 1;
        }
    }
    assert!(caught > 10, "caught in {caught} of 50 runs");
}

/// The role of a candidate in term 2 when a vote for its campaign in term 1 arrives.
fn role_after_an_old_vote() -> Role {
    let mut bench = Bench::fresh(3);
    for term in 1..=2 {
        bench.time_out();
        let yes = Body::PreVoteReply {
            campaign: Term(term),
            granted: true,
        };
        bench.receive(2, term - 1, yes);
        bench.all_durable();
    }
    bench.receive(3, 1, Body::VoteReply { granted: true });
    bench.raft.role()
}

#[test]
fn counting_a_stale_vote_is_caught() {
    assert_eq!(role_after_an_old_vote(), Role::Candidate);
    let _planted = Mutant::CountsOldVotes.plant();
    assert_eq!(role_after_an_old_vote(), Role::Leader);
}

/// The commit index in term 3 after a late acknowledgement of entries that were cut since.
fn committed_after_an_old_acknowledgement() -> u64 {
    let mut bench = Bench::leader(3);
    for number in 1..=3 {
        bench.propose(number);
    }
    bench.all_durable();
    bench.receive(2, 2, append((1, 1), &[2], 0, 1));
    bench.all_durable();
    bench.lead();
    bench.receive(3, 1, accepted(1, 4, 4));
    bench.commit_index()
}

#[test]
fn counting_a_stale_acknowledgement_is_caught() {
    assert_eq!(committed_after_an_old_acknowledgement(), 0);
    let _planted = Mutant::AckWithoutTermCheck.plant();
    assert_eq!(committed_after_an_old_acknowledgement(), 3);
}

/// Another leader replaces entries while they are written; then that first write completes.
fn acknowledged_after_a_late_write() -> Option<AppendOutcome> {
    let mut bench = Bench::with_log(3, &[]);
    bench.receive(2, 1, append((0, 0), &[1, 1], 0, 1));
    bench.receive(3, 2, append((0, 0), &[], 0, 1));
    bench.receive(3, 2, append((0, 0), &[2, 2], 0, 2));
    assert_eq!(bench.writes.len(), 3);
    for _ in 0..2 {
        let write = bench.writes.remove(0);
        bench.input(Input::Durable(write));
    }
    reply(&bench.receive(3, 2, append((0, 0), &[], 0, 3)))
}

#[test]
fn counting_a_late_write_of_truncated_entries_is_caught() {
    let acknowledges = |match_index| {
        Some(AppendOutcome::Accepted {
            match_index: LogIndex(match_index),
            received_index: LogIndex(2),
            installing: None,
        })
    };
    assert_eq!(acknowledged_after_a_late_write(), acknowledges(0));
    let _planted = Mutant::CutWritesCount.plant();
    assert_eq!(acknowledged_after_a_late_write(), acknowledges(2));
}

/// How many reads a round confirms if the read came after the round began.
fn reads_confirmed_by_earlier_round() -> usize {
    let mut bench = Bench::leader(3);
    bench.receive(2, 1, accepted(1, 1, 1));
    bench.time_out();
    bench.read(1, ReadMode::Linearizable);
    let outputs = bench.receive(2, 1, accepted(2, 1, 1));
    let ready = |output: &&Output| matches!(output, Output::ReadReady { .. });
    outputs.iter().filter(ready).count()
}

#[test]
fn read_joining_an_in_flight_round_is_caught() {
    assert_eq!(reads_confirmed_by_earlier_round(), 0);
    let _planted = Mutant::ReadJoinsRoundUnderWay.plant();
    assert_eq!(reads_confirmed_by_earlier_round(), 1);
}

/// The end of a follower's log of three entries after a snapshot of the first two.
fn log_end_after_snapshot() -> (u64, u64) {
    let mut bench = Bench::with_log(3, &[]);
    bench.receive(2, 1, append((0, 0), &[1, 1, 1], 0, 1));
    bench.all_durable();
    let (from, term, snapshot) = (NodeId(2), Term(1), snapshot(1, 2));
    bench.input(Input::SnapshotReceived {
        from,
        term,
        snapshot,
    });
    bench.input(installed(snapshot));
    bench.log_end()
}

#[test]
fn dropping_entries_after_a_snapshot_is_caught() {
    assert_eq!(log_end_after_snapshot(), (1, 3));
    let _planted = Mutant::SnapshotDropsTail.plant();
    assert_eq!(log_end_after_snapshot(), (1, 2));
}
