//! Rolling upgrades from the latest release to today's build.
//!
//! **Invariant: the older binary is what its commit builds,** in a worktree of its own below the
//! target directory, with the dependencies and the profile of its time.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use xshell::{Shell, cmd};

use crate::tools;

/// The commit of the release that this one succeeds. Rolling upgrades start from it.
pub(crate) const RELEASE: &str = "621e02b0";
/// The version of [`RELEASE`].
pub(crate) const RELEASE_VERSION: &str = "0.1.3";

/// Upgrades clusters of three and of five nodes from [`RELEASE`], each for `minutes` minutes. A
/// third cluster is rolled back.
pub(crate) fn run(shell: &Shell, seed: u64, minutes: u32) -> Result<()> {
    let older = build(shell)?;
    let [newer, chaos] = tools::build_chaos(shell)?;
    let minutes = minutes.to_string();
    for (nodes, seed) in [("3", seed), ("5", seed + 1)] {
        let seed = seed.to_string();
        cmd!(
            shell,
            "{chaos} upgrade --from {older} --binary {newer} --minutes {minutes} --nodes {nodes}
             --seed {seed}"
        )
        .run()?;
    }
    let seed = seed.to_string();
    cmd!(
        shell,
        "{chaos} upgrade --rollback --from {older} --binary {newer} --minutes {minutes}
         --seed {seed}"
    )
    .run()?;
    Ok(())
}

/// Fails if the clone lacks [`RELEASE`].
pub(crate) fn find_release(shell: &Shell) -> Result<()> {
    let commit = format!("{RELEASE}^{{commit}}");
    let known = cmd!(shell, "git rev-parse --quiet --verify {commit}");
    ensure!(
        known.quiet().ignore_stdout().run().is_ok(),
        "this clone lacks the release {RELEASE}; if it is shallow, run `git fetch --unshallow`"
    );
    Ok(())
}

/// Builds the binary of the release, once for each target directory.
fn build(shell: &Shell) -> Result<PathBuf> {
    find_release(shell)?;
    let directory = tools::target_dir(shell).join("released").join(RELEASE);
    let (source, target) = (directory.join("source"), directory.join("target"));
    if !shell.path_exists(source.join("Cargo.toml")) {
        // `--force`, because git may still list a worktree that was deleted with the target
        // directory.
        cmd!(
            shell,
            "git worktree add --force --detach {source} {RELEASE}"
        )
        .run()?;
    }
    let _dir = shell.push_dir(&source);
    let _target = shell.push_env("CARGO_TARGET_DIR", &target);
    cmd!(shell, "cargo build --release -p norikv-server --bin norikv")
        .run()
        .with_context(|| format!("{RELEASE} lies in {}", source.display()))?;
    Ok(target.join("release/norikv"))
}
