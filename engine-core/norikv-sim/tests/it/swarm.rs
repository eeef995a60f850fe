//! The standard swarm: whatever goes wrong, every promise holds.

use norikv_sim::{
    FaultKind, Report, SimConfig, Simulation, Summary, Tally, Task, TransactionState,
};
use norikv_test_support::budget;

const SEEDS: u32 = 300;

#[test]
fn cluster_invariants_hold_for_a_few_seeds() {
    let mut successes = Tally::default();
    for (report, (own, _)) in run_all(1..=12) {
        assert!(report.violation.is_none(), "{report}");
        successes.add(&own);
    }
    for task in Task::ALL {
        assert!(successes.of(*task) > 0, "{task:?} never succeeded");
    }
}

#[test]
#[ignore = "hundreds of seeds; `cargo xtask test` runs it"]
fn cluster_invariants_hold_for_the_standard_swarm() {
    let mut summary = Summary::default();
    let mut broken = Vec::new();
    let mut states = Tally::default();
    for (report, (_, own)) in run_all(1..=budget::cases(SEEDS).into()) {
        states.add(&own);
        summary.add(&report);
        if report.violation.is_some() {
            broken.push(report.to_string());
        }
    }
    println!("{summary}");
    assert!(broken.is_empty(), "{}", broken.join("\n"));
    assert_eq!(summary.undecided, 0, "the checker decides every history");
    let clients = &summary.clients;
    assert!(
        clients.answered * 10 > clients.invoked * 9,
        "most operations are answered: {clients:?}"
    );
    let (most, all) = (
        summary.leaders_within_ms(99),
        summary.leaders_within_ms(100),
    );
    assert!(all <= 6_000, "every run has its leaders in {all} ms");
    // A percentile and the rare events need all seeds.
    if !budget::is_full() {
        return;
    }
    assert!(
        most <= 1_200,
        "99 of 100 runs have their leaders in {most} ms"
    );
    // A fault that never struck was not tested.
    for kind in FaultKind::ALL {
        let fired = summary.coverage.faults.of(kind) > 0;
        assert!(fired, "{kind:?} never struck");
    }
    for state in TransactionState::ALL {
        assert!(states.of(*state) > 0, "no fault struck in {state:?}");
    }
    for (what, count) in summary.counts() {
        assert!(count > 0, "never seen: {what}");
    }
}

/// The successful tasks of a run, and its faults by the state of transactions.
type Counts = (Tally<Task>, Tally<TransactionState>);

/// Runs the seeds on all cores; returns their reports and counts in the order of the seeds.
fn run_all(seeds: std::ops::RangeInclusive<u64>) -> Vec<(Report, Counts)> {
    let next = std::sync::atomic::AtomicU64::new(*seeds.start());
    let reports = std::sync::Mutex::new(Vec::new());
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
                    if seed > *seeds.end() {
                        return;
                    }
                    let mut world = Simulation::new(SimConfig::standard(seed));
                    world.run_to_the_end();
                    let states = world.faults_in_transactions().clone();
                    let report = (world.report(), (world.task_successes().clone(), states));
                    reports.lock().expect("no thread panicked").push(report);
                }
            });
        }
    });
    let mut reports = reports.into_inner().expect("no thread panicked");
    reports.sort_by_key(|(report, _)| report.seed);
    reports
}
