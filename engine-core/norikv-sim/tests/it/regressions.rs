//! Minimised scenarios in `tests/regressions/`, each named after the mutant that it catches.
//!
//! A pinned seed silently stops testing its bug when the generator changes. A scenario that no
//! longer reaches its bug fails here.

use std::fs;
use std::path::Path;

use norikv_sim::{Scenario, World, run};
use norikv_types::Mutant;

#[test]
fn regression_scenarios_pass_and_fail_with_their_mutants() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/regressions");
    for file in fs::read_dir(directory).expect("the directory exists") {
        let path = file.expect("it can be listed").path();
        let name = path.file_stem().expect("a file name").to_string_lossy();
        let mutant = Mutant::ALL.iter().find(|mutant| mutant.name() == name);
        let mutant = mutant.unwrap_or_else(|| panic!("{name} is not a mutant"));
        let text = fs::read_to_string(&path).expect("it is text");
        let scenario = Scenario::parse(&text).unwrap_or_else(|error| panic!("{name}: {error}"));
        let World::Cluster(config) = scenario.world else {
            panic!("{name} is not a cluster");
        };
        let report = run(config.clone());
        assert!(report.violation.is_none(), "{name}: {report}");

        let _planted = mutant.plant();
        let catches = |seed: &u64| {
            let mut config = config.clone();
            config.seed = *seed;
            run(config).violation.is_some()
        };
        assert!(
            catches(&config.seed),
            "{name} survives: minimise a new scenario, or use seed {:?}",
            (1..=100).find(catches)
        );
    }
}
