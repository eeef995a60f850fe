//! Checks that a program written against a release still compiles.
//!
//! **Invariant: a release's program never changes.** If it fails to compile, the library is wrong.
//!
//! `xtask/compat/COMMIT.tar.gz` holds the program of a release, one file for each library. It is
//! unpacked into the target directory, where the compiler's errors point. The program
//! names every public path and signature, matches every closed enum, builds every closed struct and
//! variant, and implements every trait. It uses only public paths, so an item may move if its old
//! path re-exports it. `coverage.txt` in the archive counts the items and lists those left out.
//!
//! `cargo xtask compat --generate COMMIT` writes the program of a new release.
//!
//! The check has all public features enabled and runs for the host. So it misses an item that moves
//! behind an existing feature or leaves another platform. It also misses changes of behaviour, of a
//! constant's value and of a discriminant.

mod generate;
mod workspace;

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use xshell::{Shell, cmd};

use self::workspace::{Outcome, Workspace};
use crate::tools;

/// Options of `cargo xtask compat`.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct Options {
    /// Only these crates, such as `nori-wal`.
    crates: Vec<String>,
    /// Generate the compatibility test program for this release. The checked-out libraries must
    /// match that commit.
    #[arg(long, value_name = "COMMIT", conflicts_with = "crates")]
    generate: Option<String>,
}

/// Compiles the program of every release against the checkout, or writes a new one.
pub(crate) fn run(shell: &Shell, options: &Options) -> Result<()> {
    if let Some(commit) = &options.generate {
        return generate::run(shell, commit);
    }
    if !passes(shell, &options.crates)? {
        // An error would print its own line after the count.
        std::process::exit(1);
    }
    Ok(())
}

/// Whether the programs compile. Checks `only` those crates, or all if it is empty.
pub(crate) fn passes(shell: &Shell, only: &[String]) -> Result<bool> {
    let (mut passed, mut failed) = (0, 0);
    for archive in shell.read_dir(FOLDER)? {
        let name = archive.file_name().unwrap_or_default().to_string_lossy();
        let Some(release) = name.strip_suffix(".tar.gz") else {
            continue;
        };
        let unpacked = shell.create_dir(programs(shell))?;
        shell.remove_path(unpacked.join(release))?;
        cmd!(shell, "tar -xzf {archive} -C {unpacked}")
            .quiet()
            .run()?;
        let mut crates = crates_of(shell, &unpacked.join(release))?;
        crates.retain(|name| only.is_empty() || only.contains(name));
        if crates.is_empty() {
            continue;
        }
        for outcome in Workspace::for_release(shell, release)?.check(&crates)? {
            report(release, &outcome);
            passed += usize::from(outcome.compiled);
            failed += usize::from(!outcome.compiled);
        }
    }
    ensure!(passed + failed > 0, "{FOLDER} has no program for {only:?}");
    if failed > 0 {
        println!("\n{ADVICE}\n");
    }
    println!("{passed} passed, {failed} failed");
    Ok(failed == 0)
}

/// Holds a directory with the unpacked program of each release.
fn programs(shell: &Shell) -> PathBuf {
    tools::target_dir(shell).join("compat/programs")
}

/// The crates that have a file in a release's `folder`.
fn crates_of(shell: &Shell, folder: &Path) -> Result<Vec<String>> {
    let mut files = shell.read_dir(folder)?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "rs"));
    let stems = files.iter().filter_map(|file| file.file_stem()?.to_str());
    Ok(stems.map(String::from).collect())
}

fn report(release: &str, outcome: &Outcome) {
    let name = &outcome.name;
    if outcome.compiled {
        println!("ok      {name} as of {release}");
        return;
    }
    println!("FAILED  {name} as of {release}");
    if outcome.errors.is_empty() {
        println!("        Cargo did not reach the program. Its errors are above.");
    }
    for error in outcome.errors.iter().take(SHOWN_ERRORS_MAX) {
        println!("{}", error.rendered.as_ref().unwrap_or(&error.message));
    }
    if outcome.errors.len() > SHOWN_ERRORS_MAX {
        println!("and {} more", outcome.errors.len() - SHOWN_ERRORS_MAX);
    }
}

/// Holds the generator and an archive for each release.
const FOLDER: &str = "xtask/compat";
/// The file with the `[dependencies]` of a release's program.
const DEPENDENCIES: &str = "dependencies.toml";
/// One removed type can break hundreds of lines.
const SHOWN_ERRORS_MAX: usize = 10;

const ADVICE: &str = "\
A program written against a release no longer compiles. Change the library, not the program:
- An item moved or has a new name: re-export it at the old path.
- A signature or a field's type changed: restore it, and add the new form under a new name.
  You may mark the old one #[deprecated].
- A closed enum or struct grew: put the new variant or field in a new type.
- A trait has a new item: give it a default.
- A type or a future lost a trait such as Send: change the field or variable that lacks the trait.";
