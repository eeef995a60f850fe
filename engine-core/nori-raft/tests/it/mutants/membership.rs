//! Membership rules that are broken on purpose, in groups whose members change.

use norikv_types::Mutant;

use super::caught_in;
use crate::chaos::Members;

fn caught(mutant: Mutant) -> String {
    caught_in(mutant, Members::Change)
}

#[test]
fn applying_a_configuration_only_at_commit_is_caught() {
    caught(Mutant::ConfigurationAtCommit);
}

#[test]
fn a_joint_decision_by_one_half_is_caught() {
    caught(Mutant::JointByOneHalf);
}

#[test]
fn counting_a_learner_in_the_quorum_is_caught() {
    let violation = caught(Mutant::LearnerCounts);
    assert!(violation.starts_with("commit"), "{violation}");
}

#[test]
fn ignoring_the_snapshots_configuration_is_caught() {
    caught(Mutant::SnapshotForgetsMembers);
}

#[test]
fn a_removed_leader_that_counts_itself_is_caught() {
    caught(Mutant::RemovedLeaderCounts);
}
