//! A majority is lost for good, and an operator makes one replica lead without it.

use std::time::Duration;

use nori_raft::{
    Body, Error, Event, Input, Output, Payload, Persist, Recovery, RecoveryFault, Role,
};
use norikv_types::{NodeId, Prng, Term, Version};

use crate::bench::{Bench, append, appends_to, at, sent};
use crate::chaos::{Members, faults_of};
use crate::cluster::{Cluster, LossOutcome};

fn recovery<const N: usize>(gone: [u64; N]) -> Recovery {
    Recovery {
        gone: gone.map(NodeId).to_vec(),
        term: Term(0),
        committed: Version::default(),
    }
}

fn fault(bench: &mut Bench, recovery: Recovery) -> Option<RecoveryFault> {
    let before = format!("{:?}", bench.raft.status());
    let fault = match bench.try_input(Input::Recover(recovery)) {
        Ok(_) => return None,
        Err(Error::NotRecovered { fault }) => fault,
        Err(other) => panic!("{other}"),
    };
    assert_eq!(format!("{:?}", bench.raft.status()), before);
    Some(fault)
}

#[test]
fn recovered_replica_leads_once_its_vote_is_durable_and_commits_its_log() {
    let mut bench = Bench::with_log(5, &[1, 1, 2]);
    let request = Recovery {
        term: Term(7),
        committed: at(1, 2),
        ..recovery([2, 3, 4])
    };
    let outputs = bench.input(Input::Recover(request.clone()));
    assert_eq!(sent(&outputs), []);
    assert!(matches!(
        outputs.iter().find(|output| matches!(output, Output::Persist(_))),
        Some(Output::Persist(Persist { hard_state: Some(state), entries, .. }))
            if (state.term, state.voted_for) == (Term(8), Some(NodeId(1))) && entries.is_empty()
    ));
    assert_eq!(bench.raft.role(), Role::Candidate);
    // A repeated request continues the same recovery.
    bench.input(Input::Recover(request));
    assert_eq!(bench.raft.term(), Term(8));

    let vote = bench.writes.remove(0);
    let outputs = bench.input(Input::Durable(vote));
    assert_eq!((bench.raft.role(), bench.commit_index()), (Role::Leader, 0));
    let appended = outputs.iter().find_map(|output| match output {
        Output::Persist(persist) => persist.entries.first().cloned(),
        _ => None,
    });
    let appended = appended.unwrap();
    assert_eq!(appended.version(), at(8, 4));
    let Payload::Configuration(members) = appended.payload else {
        panic!("{appended:?}");
    };
    let (voters, learners) = (members.voters(), members.learners());
    assert_eq!((voters, learners), (&[NodeId(1)][..], &[NodeId(5)][..]));
    assert!(!appends_to(&outputs, 5).is_empty());

    bench.all_durable();
    assert_eq!(bench.commit_index(), 4);
}

#[test]
fn recovery_is_refused_while_a_leader_is_known() {
    let mut leader = Bench::leader(3);
    let request = recovery([2, 3]);
    assert_eq!(
        fault(&mut leader, request.clone()),
        Some(RecoveryFault::HasLeader)
    );

    let mut follower = Bench::with_log(3, &[1]);
    follower.receive(2, 1, append((1, 1), &[], 0, 1));
    assert_eq!(
        fault(&mut follower, request.clone()),
        Some(RecoveryFault::HasLeader)
    );
    // The leader is silent, and no node answers the pre-vote.
    follower.time_out();
    assert_eq!(fault(&mut follower, request), None);
}

#[test]
fn recovery_is_refused_while_a_majority_survives() {
    let mut bench = Bench::with_log(3, &[1]);
    let majority = Some(RecoveryFault::HasMajority);
    assert_eq!(fault(&mut bench, recovery([])), majority);
    assert_eq!(fault(&mut bench, recovery([3])), majority);
    assert_eq!(fault(&mut bench, recovery([4, 5, 6])), majority);
    let own = Some(RecoveryFault::Gone);
    assert_eq!(fault(&mut bench, recovery([1, 2])), own);
    // Two of four are lost, and the other two are no majority.
    let mut bench = Bench::with_log(4, &[1]);
    assert_eq!(fault(&mut bench, recovery([3, 4])), None);
}

#[test]
fn recovery_is_refused_if_the_log_lacks_committed_entries() {
    let request = |term, index| Recovery {
        committed: at(term, index),
        ..recovery([2, 3])
    };
    let lagging = Some(RecoveryFault::Behind);
    let mut bench = Bench::with_log(3, &[1, 1, 4]);
    assert_eq!(fault(&mut bench, request(3, 3)), lagging);
    assert_eq!(fault(&mut bench, request(4, 4)), lagging);
    assert_eq!(fault(&mut bench, request(1, 2)), None);
}

#[test]
fn later_term_aborts_recovery() {
    let mut bench = Bench::with_log(3, &[1]);
    bench.input(Input::Recover(recovery([2, 3])));
    bench.receive(3, 9, append((0, 0), &[], 0, 1));
    bench.all_durable();
    assert_eq!(bench.raft.role(), Role::Follower);
    assert_eq!(bench.raft.leader(), Some(NodeId(3)));
    let members = bench.raft.configuration().unwrap();
    assert_eq!(members.voters().len(), 3);
}

#[test]
fn recovery_sends_no_vote_requests() {
    let mut bench = Bench::with_log(5, &[1]);
    let mut outputs = bench.input(Input::Recover(recovery([2, 3, 4])));
    outputs.extend(bench.all_durable());
    let asks = |body: &Body| matches!(body, Body::Vote { .. } | Body::PreVote { .. });
    assert!(
        sent(&outputs)
            .iter()
            .all(|(_, message)| !asks(&message.body))
    );
    let leads = Event::RoleChanged {
        role: Role::Leader,
        term: Term(2),
    };
    assert!(outputs.contains(&Output::Event(leads)));
}

/// Random faults, then some random nodes are lost for good. Entries that a survivor knew to be
/// committed stay committed, and the surviving members follow the new leader.
fn lose_majorities(members: Members) {
    let (mut recovered, mut lagging) = (0, 0);
    for seed in 0..200 {
        let (size, faults) = faults_of(seed, members);
        let mut cluster = Cluster::new(seed, size, faults);
        let span = Prng::new(seed).duration(Duration::from_millis(300), Duration::from_secs(3));
        let run = cluster.run(span).and_then(|()| cluster.lose_nodes());
        let lived = run.and_then(|what| {
            if let LossOutcome::Recovered { lagging: refused } = what {
                recovered += 1;
                lagging += refused;
                cluster.check_liveness()?;
            }
            Ok(())
        });
        if let Err(violation) = lived {
            panic!("seed {seed}: {violation}");
        }
    }
    assert!(
        recovered > 50,
        "{recovered} recovered, {lagging} were refused"
    );
}

#[test]
fn survivors_keep_their_committed_entries() {
    lose_majorities(Members::Stay);
}

#[test]
fn survivors_keep_their_committed_entries_across_membership_changes() {
    lose_majorities(Members::Change);
}
