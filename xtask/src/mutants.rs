//! Tests of the tests: breaks every rule on purpose, and counts the seeds until a run shows it.
//!
//! **Invariant: a mutant that survives makes this fail.** The hunt itself is the example `mutants`
//! of `norikv-sim`; this only calls it.

use anyhow::Result;
use xshell::{Shell, cmd};

use crate::artifacts::{self, Part};
use crate::tools;

/// Hunts the mutants called `names`, or all if there are none, and prints the table. Also puts
/// the table into `page`.
pub(crate) fn run(shell: &Shell, names: &[String], max: u64, page: Option<&str>) -> Result<()> {
    let max = max.to_string();
    // Thousands of seeds repay an optimised build, but a few do not.
    let hunt = if names.is_empty() {
        cmd!(shell, "cargo {OPTIMISED_HUNT...}")
    } else {
        Part::Core.build_programs(shell)?;
        shell.cmd(artifacts::programs(shell).join("examples/mutants"))
    };
    let write = page.into_iter().flat_map(|page| ["--write", page]);
    Ok(hunt.args(names).args(["--max", &max]).args(write).run()?)
}

/// Hunts all mutants and compares the number of seeds with the limits.
///
/// It runs at the lowest priority, so that tests can run meanwhile. If it passes, it prints only the
/// seeds that fail without a mutant: each may be a real fault.
pub(crate) fn check(shell: &Shell) -> Result<()> {
    let output = tools::capture(cmd!(shell, "nice -n 19 cargo {OPTIMISED_HUNT...} --limits"))?;
    for line in output
        .lines()
        .filter(|line| line.contains("without a mutant"))
    {
        println!("mutants: {line}");
    }
    Ok(())
}

/// Cargo's arguments, up to those of the example.
const OPTIMISED_HUNT: [&str; 6] = [
    "run",
    "--profile=ci",
    "--package=norikv-sim",
    "--features=mutants",
    "--example=mutants",
    "--",
];

#[test]
fn planted_bugs_are_only_in_files_of_their_own() {
    let shell = tools::at_root().expect("the repository's root");
    let found = cmd!(
        shell,
        "git grep --untracked -l -F breaks(Mutant -- engine-core/*/src/*.rs"
    );
    let found = found.quiet().read().expect("some file has a mutant");
    let is_own = |path: &&str| path.contains("/mutant") || path.ends_with("tests.rs");
    let woven: Vec<&str> = found.lines().filter(|path| !is_own(path)).collect();
    assert!(
        woven.is_empty(),
        "move the mutants of {woven:?} to a mutants.rs"
    );
}
