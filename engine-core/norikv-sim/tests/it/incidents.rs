//! Each incident in a cluster without other faults. Such runs are short, so they try many details.

use norikv_sim::{Action, Entry, Incident, Mark, Scenario, SimConfig, Simulation, World, run};
use norikv_test_support::budget;

fn passes(incident: Incident, seeds: u32) {
    for seed in 1..=budget::cases(seeds) {
        let mut config = SimConfig::calm(seed.into(), 3 + seed % 5 / 3);
        config.watched = false;
        config.clients.count = 1;
        config.clients.judged = true;
        let action = Action::Incident {
            incident,
            node: 1 + seed % 3,
        };
        config.plan.push(Entry {
            at_ms: 1_500,
            action,
        });
        let report = run(config);
        assert!(report.violation.is_none(), "{incident:?}: {report}");
        assert_eq!(report.held_back, 0, "{incident:?} was skipped: {report}");
    }
}

#[test]
fn no_command_costs_a_group_its_majority() {
    passes(Incident::Commands, 100);
}

#[test]
fn a_recovery_mends_every_group_and_shuts_the_lost_nodes_out() {
    passes(Incident::Recovery, 80);
}

#[test]
fn a_node_below_its_reserve_stops_only_new_data() {
    passes(Incident::LowSpace, 5);
}

#[test]
fn every_key_serves_seconds_after_a_disk_hangs() {
    passes(Incident::HungDisk, 12);
}

#[test]
fn corrupt_tables_are_replaced_on_two_nodes_beside_a_dead_one_and_through_a_crash() {
    passes(Incident::RottenTables, 24);
}

#[test]
fn a_node_takes_replicas_only_once_it_has_room() {
    passes(Incident::SmallVolume, 5);
}

#[test]
fn every_key_serves_across_a_cut_link_and_through_narrow_traffic_classes() {
    passes(Incident::CutLink, 10);
    passes(Incident::NarrowLanes, 5);
}

#[test]
fn bad_sector_at_the_end_of_an_idle_log_loses_no_write() {
    passes(Incident::LastLogSector, 12);
}

#[test]
fn deleted_log_files_lose_no_write() {
    passes(Incident::MissingLog, 5);
}

#[test]
fn scans_of_a_busy_range_finish_and_so_do_its_writers() {
    passes(Incident::BusyRange, 20);
}

#[test]
fn a_delayed_write_is_applied_once() {
    passes(Incident::DelayedWrite, 16);
}

#[test]
fn the_cluster_survives_the_accidents_of_its_machines() {
    use Incident::{Clone, CutOffWatch, NewAddresses, OldCopy, RollingStop, WrongClock};
    for incident in [
        Clone,
        CutOffWatch,
        NewAddresses,
        OldCopy,
        RollingStop,
        WrongClock,
    ] {
        passes(incident, 5);
    }
}

#[test]
fn a_scenario_file_names_an_incident() {
    let text = r#"
        norikv_scenario = 1
        [cluster]
        plan = [{ at_ms = 0, do = "incident", incident = "old_copy", node = 2 }]
    "#;
    let World::Cluster(config) = Scenario::parse(text).expect("a scenario").world else {
        panic!("no cluster");
    };
    let incident = Incident::OldCopy;
    assert_eq!(
        config.plan[0].action,
        Action::Incident { incident, node: 2 }
    );
}

#[test]
fn corruption_among_other_faults_is_repaired_or_reported() {
    passes(Incident::MixedFaults, 40);
}

#[test]
fn old_cluster_recovers_every_key_from_its_last_intact_copy() {
    passes(Incident::LastCopy, 60);
}

#[test]
fn every_group_repairs_itself_after_outages_in_random_order() {
    passes(Incident::Outages, 10);
}

#[test]
fn steady_workload_has_constant_costs_and_evicts_old_events() {
    let mut config = SimConfig {
        groups: 1,
        ..SimConfig::default()
    };
    (config.storage.memtable_bytes, config.storage.table_bytes) = (16 << 10, 8 << 10);
    let actions = [
        Action::Threshold {
            name: "node_history_bytes".into(),
            value: 2_048,
        },
        Action::Incident {
            incident: Incident::SteadyState,
            node: 1,
        },
    ];
    config.plan.extend(actions.map(|action| Entry {
        at_ms: 1_500,
        action,
    }));
    let mut world = Simulation::new(config);
    world.run_to_the_end();
    assert_eq!(world.violation(), None);
    for mark in [Mark::CostChecked, Mark::HistoryEvicted] {
        assert_eq!(world.marks().of(mark), 1, "{mark:?}");
    }
}

#[test]
fn replicas_that_differ_are_found_in_the_background_and_rebuilt_among_crashes() {
    for seed in 1..=budget::cases(30) {
        let mut config = SimConfig::calm(seed.into(), 3 + seed % 5 / 3);
        config.watched = false;
        config.clients.judged = true;
        let (incident, node) = (Incident::Divergence, 1);
        for (at_ms, action) in [
            (0, Action::Verify { piece_bytes: 512 }),
            (1_500, Action::Incident { incident, node }),
        ] {
            config.plan.push(Entry { at_ms, action });
        }
        let mut world = Simulation::new(config);
        world.run_to_the_end();
        let report = world.report();
        assert!(report.violation.is_none(), "{report}");
        assert_eq!(world.marks().of(Mark::Rebuilt), 1, "{report}");
    }
}

#[test]
fn rebuild_raises_the_revisions_of_namespaces_in_use() {
    for seed in 1..=budget::cases(6) {
        let mut config = SimConfig::calm(seed.into(), 3);
        (config.groups, config.watched) = (1, false);
        config.clients.count = 1;
        config.clients.judged = true;
        let (incident, node) = (Incident::Divergence, 1);
        for (at_ms, action) in [
            (0, Action::Namespaces { seed }),
            (6_000, Action::Incident { incident, node }),
        ] {
            config.plan.push(Entry { at_ms, action });
        }
        let mut world = Simulation::new(config);
        world.run_to_the_end();
        let report = world.report();
        assert!(report.violation.is_none(), "{report}");
        assert_eq!(world.marks().of(Mark::Rebuilt), 1, "{report}");
    }
}
