//! Progress under overload, and the mutants that show that each check can fail.

use norikv_sim::overload::{self, Stall};
use norikv_test_support::budget;
use norikv_types::Mutant;

#[test]
fn cluster_makes_progress_in_every_situation() {
    for seed in 0..6 * u64::from(budget::cases(5)) {
        assert_eq!(overload::run(seed), Ok(()), "seed {seed}");
    }
}

fn stall_with(mutant: Mutant, seed: u64) -> Stall {
    let _planted = mutant.plant();
    overload::run(seed).expect_err("the mutant survives")
}

#[test]
fn goodput_collapses_without_admission_control() {
    let stall = stall_with(Mutant::AdmitsEverything, 0);
    assert!(matches!(stall, Stall::GoodputCollapsed { .. }), "{stall}");
}

#[test]
fn heartbeats_behind_entries_cause_elections() {
    let stall = stall_with(Mutant::HeartbeatsQueueBehindEntries, 0);
    assert!(
        matches!(stall, Stall::ElectionWithoutFault { .. }),
        "{stall}"
    );
}

#[test]
fn slow_follower_needs_the_send_window_and_evidence_of_loss() {
    let stall = stall_with(Mutant::IgnoresSendWindow, 2);
    assert!(matches!(stall, Stall::SendQueueUnbounded { .. }), "{stall}");
    let stall = stall_with(Mutant::ResendsQueuedEntries, 2);
    assert!(matches!(stall, Stall::EntriesResent { .. }), "{stall}");
}

#[test]
fn blocked_requests_that_keep_their_slots_starve_healthy_keys() {
    let stall = stall_with(Mutant::BlockedRequestKeepsSlot, 3);
    assert!(matches!(stall, Stall::HealthyKeysStarved { .. }), "{stall}");
}

#[test]
fn large_responses_need_their_bound_and_their_wake_ups() {
    let stall = stall_with(Mutant::IgnoresResponseMemory, 4);
    assert!(
        matches!(stall, Stall::ResponseMemoryExceeded { .. }),
        "{stall}"
    );
    let stall = stall_with(Mutant::MemoryWakesNobody, 4);
    assert!(matches!(stall, Stall::ReadsStarved { .. }), "{stall}");
}

#[test]
fn renewals_that_queue_with_writes_fail_under_overload() {
    let stall = stall_with(Mutant::ShedsRenewals, 5);
    assert!(matches!(stall, Stall::RenewalFailed { .. }), "{stall}");
}
