//! Tests of the tests: breaks every rule on purpose, and counts the seeds until a run shows it.
//!
//! **Invariant: a mutant that survives makes this fail.** The hunt itself is the example `mutants`
//! of `norikv-sim`; this only calls it.

use anyhow::Result;
use xshell::{Cmd, Shell, cmd};

use crate::artifacts::{self, Part};

/// Hunts the mutants called `names`, or all if there are none, and prints the table. Also puts
/// the table into `page`.
pub(crate) fn run(shell: &Shell, names: &[String], max: u64, page: Option<&str>) -> Result<()> {
    let write = page.into_iter().flat_map(|page| ["--write", page]);
    let hunt = hunt(shell)?.args(names).args(["--max", &max.to_string()]);
    Ok(hunt.args(write).run()?)
}

/// Hunts all mutants and compares the number of seeds with the limits.
pub(crate) fn check(shell: &Shell) -> Result<()> {
    Ok(hunt(shell)?.arg("--limits").run()?)
}

fn hunt(shell: &Shell) -> Result<Cmd<'_>> {
    Part::Core.build_programs(shell)?;
    let example = artifacts::programs(shell).join("examples/mutants");
    Ok(cmd!(shell, "{example}"))
}

#[test]
fn planted_bugs_are_only_in_files_of_their_own() {
    let shell = crate::tools::at_root().expect("the repository's root");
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
