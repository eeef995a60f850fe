//! The storage world over many seeds.

use norikv_sim::storage::{self, FaultKind, StorageConfig, StorageCounters, StorageViolation};
use norikv_test_support::budget;

/// The seeds; `NORIKV_SIM_STORAGE_SEEDS=1..100000` selects others.
fn seeds() -> std::ops::Range<u64> {
    let text = std::env::var("NORIKV_SIM_STORAGE_SEEDS").unwrap_or_else(|_| String::from("1..601"));
    let (from, to) = text.split_once("..").expect("FROM..TO");
    from.parse().expect("a number")..to.parse().expect("a number")
}

#[test]
fn storage_invariants_hold_for_a_few_seeds() {
    for seed in 1..=30 {
        let report = storage::run(&StorageConfig::standard(seed));
        assert!(report.violation.is_none(), "{report}");
    }
}

#[test]
#[ignore = "hundreds of seeds; `cargo xtask test` runs it"]
fn storage_invariants_hold_for_the_standard_swarm_and_every_fault_fires() {
    let mut sum = StorageCounters::default();
    let mut units = [0; 4];
    let mut broken = Vec::new();
    for seed in budget::sample(seeds()) {
        let report = storage::run(&StorageConfig::standard(seed));
        if report.violation.is_some() {
            broken.push(report.to_string());
        }
        sum = sum.plus(&report.counters);
        units[0] += report.disk.units_kept;
        units[1] += report.disk.units_lost;
        units[2] += report.disk.units_torn;
        units[3] += report.disk.names_lost;
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
    println!("{sum:?} units {units:?}");
    // Rare events need all seeds.
    if !budget::is_full() {
        return;
    }
    for kind in FaultKind::ALL {
        assert!(sum.faults.of(kind) > 0, "{kind:?} never struck");
    }
    assert!(units.iter().all(|count| *count > 0), "{units:?}");
    let happened = [
        sum.writes,
        sum.writes_failed,
        sum.writes_surfaced,
        sum.refusals,
        sum.read_errors,
        sum.lost,
        sum.flushes,
        sum.compactions,
        sum.conflicts,
        sum.transactions,
        sum.copies,
        sum.settled,
    ];
    assert!(happened.iter().all(|count| *count > 0), "{happened:?}");
}

#[test]
fn same_storage_seed_gives_the_same_report() {
    let mut hashes = Vec::new();
    for seed in budget::sample(1..=20) {
        let config = StorageConfig::standard(seed);
        let (first, again) = (storage::run(&config), storage::run(&config));
        assert_eq!(first, again, "seed {seed}");
        hashes.push(first.hash);
    }
    hashes.sort_unstable();
    hashes.dedup();
    assert_eq!(hashes.len(), budget::cases(20) as usize);
}

#[test]
fn storage_config_round_trips_through_toml() {
    for seed in 1..=200 {
        let config = StorageConfig::standard(seed);
        let text = toml::to_string(&config).expect("it can be written");
        let read: StorageConfig = toml::from_str(&text).expect("it can be read");
        assert_eq!(read, config, "seed {seed}:\n{text}");
    }
    let short: StorageConfig = toml::from_str("seed = 7\noperations = 10").expect("defaults");
    assert_eq!(short.keys, StorageConfig::default().keys);
    assert!(toml::from_str::<StorageConfig>("sed = 7").is_err());
}

#[test]
fn run_with_omitted_operations_executes_the_rest_and_passes() {
    let mut config = StorageConfig::standard(5);
    let full = storage::run(&config);
    config.omitted = vec![(0, 500), (700, 1_900)];
    let part = storage::run(&config);
    assert_eq!(part.violation, None);
    assert_eq!(part.steps, 300);
    assert!(part.counters.writes < full.counters.writes);
}

/// Seed 331 found a log that was taken for a new one, 42 a disk that filled up, 477 a log that grew
/// at each opening, 19 a manifest that gave up when it was interrupted, and 191 orphans that stayed.
#[test]
fn regression_seeds_pass() {
    for seed in [19, 42, 113, 191, 230, 331, 477, 520, 537, 1_029, 1_105] {
        let report = storage::run(&StorageConfig::standard(seed));
        assert_eq!(report.violation, None, "{report}");
    }
}

#[test]
fn wrong_write_in_the_model_is_reported_as_wrong_value() {
    let mut caught = 0;
    for seed in 1..=20 {
        let mut config = StorageConfig::standard(seed);
        config.faults.clear();
        // The last batch is chosen because nothing overwrites it.
        config.misremember = Some(storage::run(&config).counters.writes);
        match storage::run(&config).violation {
            None => {}
            Some(StorageViolation::WrongValue { .. }) => caught += 1,
            other => panic!("seed {seed}: {other:?}"),
        }
    }
    assert!(caught >= 5, "{caught} of 20 were noticed");
}
