//! The gossip world over many seeds, and a cluster of two hundred members.

use norikv_sim::gossip::{self, GossipConfig, GossipCounters, GossipKind, GossipViolation};
use norikv_test_support::budget;
use norikv_testkit::NetworkCounters;

/// The seeds; `NORIKV_SIM_GOSSIP_SEEDS=1..10000` selects others.
fn seeds() -> std::ops::Range<u64> {
    let text = std::env::var("NORIKV_SIM_GOSSIP_SEEDS").unwrap_or_else(|_| String::from("1..121"));
    let (from, to) = text.split_once("..").expect("FROM..TO");
    from.parse().expect("a number")..to.parse().expect("a number")
}

#[test]
fn gossip_invariants_hold_for_a_few_seeds() {
    for seed in 1..=10 {
        let report = gossip::run(&GossipConfig::standard(seed));
        assert!(report.violation.is_none(), "{report}");
    }
}

#[test]
#[ignore = "hundreds of seeds; `cargo xtask test` runs it"]
fn gossip_invariants_hold_for_the_standard_swarm() {
    run_all(budget::sample(seeds()));
}

/// Runs the seeds, which must pass, and returns their counters.
#[expect(clippy::print_stdout, reason = "a failing test shows the counts")]
fn run_all(seeds: impl Iterator<Item = u64>) -> (GossipCounters, NetworkCounters) {
    let (mut sum, mut network) = (GossipCounters::default(), NetworkCounters::default());
    let mut broken = Vec::new();
    for seed in seeds {
        let report = gossip::run(&GossipConfig::standard(seed));
        if report.violation.is_some() {
            broken.push(report.to_string());
        }
        sum = sum.plus(&report.counters);
        network += report.network;
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
    println!("{sum:?} {network:?}");
    (sum, network)
}

/// Rare events need all seeds, whatever the budget.
#[test]
#[ignore = "all seeds; `cargo xtask test --all` runs it"]
fn every_fault_of_the_gossip_swarm_fires() {
    let (sum, network) = run_all(1..121);
    for kind in GossipKind::ALL {
        assert!(sum.faults.of(kind) > 0, "{kind:?} never struck");
    }
    let fired = [
        network.tailed,
        network.lost,
        network.duplicated,
        network.reordered,
        network.replayed,
        network.cut,
        network.slowed,
        sum.false_verdicts,
        sum.refutations,
    ];
    assert!(fired.iter().all(|count| *count > 0), "{fired:?}");
}

#[test]
fn same_gossip_seed_gives_the_same_report() {
    let mut hashes = Vec::new();
    for seed in 1..=10 {
        let config = GossipConfig::standard(seed);
        let (first, again) = (gossip::run(&config), gossip::run(&config));
        assert_eq!(first, again, "seed {seed}");
        hashes.push(first.hash);
    }
    hashes.sort_unstable();
    hashes.dedup();
    assert_eq!(hashes.len(), 10);
}

#[test]
fn gossip_config_round_trips_through_toml() {
    for seed in 1..=200 {
        let config = GossipConfig::standard(seed);
        let text = toml::to_string(&config).expect("it can be written");
        let read: GossipConfig = toml::from_str(&text).expect("it can be read");
        assert_eq!(read, config, "seed {seed}:\n{text}");
    }
    assert!(toml::from_str::<GossipConfig>("sed = 7").is_err());
}

#[test]
fn convergence_check_fails_if_it_treats_a_live_member_as_dead() {
    let mut config = GossipConfig::failing(3, 8, 1, 0);
    assert_eq!(gossip::run(&config).violation, None);
    config.misjudge = Some(2);
    let violation = gossip::run(&config).violation;
    assert!(
        matches!(violation, Some(GossipViolation::NotConverged { .. })),
        "{violation:?}"
    );
}

#[test]
fn two_hundred_members_detect_five_failures_without_false_verdicts() {
    let report = gossip::run(&GossipConfig::failing(1, 200, 5, 0));
    println!("{report}");
    assert_eq!(report.violation, None, "{report}");
    assert_eq!(report.figures.first_faulty.count(), 5);
    assert_eq!(report.counters.false_verdicts, 0);
}
