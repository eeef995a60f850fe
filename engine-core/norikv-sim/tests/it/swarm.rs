//! The standard swarm: whatever goes wrong, every promise holds.

use std::ops::RangeInclusive;
use std::sync::Mutex;
use std::thread;

use norikv_sim::{
    Action, Entry, FaultKind, Mark, SimConfig, Simulation, Summary, Tally, Task, TransactionState,
};
use norikv_test_support::budget;

const SEEDS: u32 = 300;
/// A run has at most two of these, so a few seeds may miss one.
const ACCUMULATING: [Task; 5] = [
    Task::Registry,
    Task::Queue,
    Task::Sessions,
    Task::HotKeys,
    Task::BulkLoad,
];

#[test]
fn every_accumulating_task_completes_its_rounds() {
    let mut config = SimConfig::default();
    config.plan.extend(ACCUMULATING.map(|task| Entry {
        at_ms: 3_000,
        action: Action::Task { task, seed: 1 },
    }));
    let mut world = Simulation::new(config);
    world.run_to_the_end();
    assert_eq!(world.violation(), None);
    for task in ACCUMULATING {
        assert_eq!(world.task_successes().of(task), 1, "{task:?}");
    }
}

#[test]
fn cluster_invariants_hold_for_a_few_seeds() {
    let totals = run_all(1..=12, SimConfig::standard);
    for task in Task::ALL.iter().filter(|task| !ACCUMULATING.contains(task)) {
        assert!(totals.successes.of(*task) > 0, "{task:?} never succeeded");
    }
    // The test of `steady_state` checks the other marks.
    for mark in [
        Mark::LockQueued,
        Mark::LogRetained,
        Mark::Prefetched,
        Mark::FullCompaction,
        Mark::Compared,
        Mark::RangePaged,
        Mark::WatcherCompacted,
        Mark::NamespaceSwept,
        Mark::PinRead,
        Mark::FirstPageConfirmed,
        Mark::SnapshotReplaced,
        Mark::SnapshotLost,
    ] {
        assert!(totals.marks.of(mark) > 0, "{mark:?} never happened");
    }
}

#[test]
#[ignore = "hundreds of seeds; `cargo xtask test` runs it"]
fn cluster_invariants_hold_for_the_standard_swarm() {
    run_all(1..=budget::cases(SEEDS).into(), |seed| {
        SimConfig::standard(seed).with_small_thresholds()
    });
}

/// A percentile and the rare events need all seeds, whatever the budget.
#[test]
#[ignore = "all seeds; `cargo xtask test --all` runs it"]
fn every_fault_of_the_cluster_swarm_fires() {
    let Totals {
        summary, states, ..
    } = run_all(1..=SEEDS.into(), SimConfig::standard);
    let most = summary.leaders_within_ms(99);
    assert!(
        most <= 1_200,
        "99 of 100 runs have their leaders in {most} ms"
    );
    // A fault that never fired was not tested.
    for kind in FaultKind::ALL {
        assert!(summary.coverage.faults.of(kind) > 0, "{kind:?} never fired");
    }
    for state in TransactionState::ALL {
        assert!(states.of(*state) > 0, "no fault fired in {state:?}");
    }
    for (what, count) in summary.counts() {
        assert!(count > 0, "never seen: {what}");
    }
}

#[derive(Default)]
struct Totals {
    summary: Summary,
    successes: Tally<Task>,
    states: Tally<TransactionState>,
    marks: Tally<Mark>,
    failures: Vec<String>,
}

/// Runs the seeds on all cores, and checks what must hold for any number of them.
#[expect(clippy::print_stdout, reason = "a failing test shows the counts")]
fn run_all(seeds: RangeInclusive<u64>, config_of: fn(u64) -> SimConfig) -> Totals {
    let (seeds, totals) = (Mutex::new(seeds), Mutex::new(Totals::default()));
    let next_seed = || seeds.lock().expect("no thread panicked").next();
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                while let Some(seed) = next_seed() {
                    let mut world = Simulation::new(config_of(seed));
                    world.run_to_the_end();
                    let (report, mut totals) =
                        (world.report(), totals.lock().expect("no thread panicked"));
                    totals.summary.add(&report);
                    totals.successes.add(world.task_successes());
                    totals.states.add(world.faults_in_transactions());
                    totals.marks.add(world.marks());
                    totals
                        .failures
                        .extend(report.violation.is_some().then(|| report.to_string()));
                }
            });
        }
    });
    let totals = totals.into_inner().expect("no thread panicked");
    let Totals {
        summary, failures, ..
    } = &totals;
    println!("{summary}");
    assert!(
        failures.is_empty(),
        "{}\n`--example run -- SEED` repeats a run, with `--small-thresholds` if this test has them",
        failures.join("\n")
    );
    assert_eq!(summary.undecided, 0, "the checker decides every history");
    let clients = &summary.clients;
    assert!(
        clients.answered * 10 > clients.invoked * 9,
        "most operations are answered: {clients:?}"
    );
    let all = summary.leaders_within_ms(100);
    assert!(all <= 6_000, "every run has its leaders in {all} ms");
    totals
}
