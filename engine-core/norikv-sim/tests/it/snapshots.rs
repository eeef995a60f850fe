//! The simulator notices each mutant of a snapshot read within a few short runs.

use core::time::Duration;

use norikv_sim::{Action, Entry, Incident, SimConfig, run};
use norikv_types::Mutant;

/// A cluster without faults, in which clients scan a prefix that others write all the time.
fn busy_range(seed: u64) -> SimConfig {
    let mut config = SimConfig::calm(seed, if seed.is_multiple_of(2) { 5 } else { 3 });
    config.watched = false;
    // A round waits for every leader. So only a node that leads nothing can miss one.
    config.groups = if seed.is_multiple_of(3) { 8 } else { 2 };
    config.links.delay.tail_ppm = 100_000;
    config.links.delay.tail_max = Duration::from_millis(100);
    config.plan.push(Entry {
        at_ms: 1_500,
        action: Action::Incident {
            incident: Incident::BusyRange,
            node: 1,
        },
    });
    config
}

#[test]
fn mutants_of_snapshot_reads_are_caught_on_a_busy_range() {
    let mut survivors = vec![
        Mutant::ReadSkipsValidation,
        Mutant::ValidationIgnoresLocks,
        Mutant::ValidationPrecedesRead,
        Mutant::ValidationMissesNewestEvents,
        Mutant::PinBelowPosition,
        Mutant::LatePinCounts,
        Mutant::LostPinReadsLiveData,
    ];
    survivors.retain(|mutant| {
        let planted = mutant.plant();
        let caught = (1..=100).find_map(|seed| Some((seed, run(busy_range(seed)).violation?)));
        drop(planted);
        let Some((seed, violation)) = caught else {
            return true;
        };
        println!("{mutant:?}: seed {seed}");
        assert_eq!(
            violation.name(),
            "answered-wrong",
            "{mutant:?}: {violation}"
        );
        assert_eq!(run(busy_range(seed)).violation, None, "without {mutant:?}");
        false
    });
    assert_eq!(survivors, []);
}
