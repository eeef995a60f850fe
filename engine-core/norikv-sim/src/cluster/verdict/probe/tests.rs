use alloc::string::ToString;

use norikv_types::{Mono, NodeId};

use super::*;
use crate::cluster::SimConfig;
use crate::cluster::plan::{Action, Entry};

#[test]
fn a_group_that_answers_no_read_after_idling_is_a_violation() {
    let mut world = Simulation::new(SimConfig::calm(1, 3));
    world.run_until(Mono::ZERO + Duration::from_secs(2));
    world.must_serve_after_idling();
    assert_eq!(world.violation(), None);
    world.kill(NodeId(1));
    world.kill(NodeId(2));
    world.must_serve_after_idling();
    let violation = world.violation().unwrap().to_string();
    assert!(violation.contains("not respond to a read"), "{violation}");
}

#[test]
fn groups_with_one_voter_serve_after_a_move_and_idle_time() {
    let mut config = SimConfig::calm(1, 3);
    (config.replication, config.quiesce_after_ms) = (1, 100);
    let (node, for_ms) = (1, 5_000);
    config.plan.push(Entry {
        at_ms: 4_000,
        action: Action::Drain { node, for_ms },
    });
    let mut world = Simulation::new(config);
    world.run_to_the_end();
    assert_eq!(world.violation(), None);
}
