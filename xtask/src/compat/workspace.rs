//! A second workspace, in the target directory, with the program as one more member.
//!
//! **Invariant: nothing is written outside the target directory.**
//!
//! The workspace links to the checkout's folders and copies its manifest and lock file. So cargo
//! resolves the same versions, features and profile as for `cargo clippy --workspace --all-targets`,
//! and reuses the dependencies that clippy has built. The program's files are examples, because cargo
//! enables the features of dev-dependencies only for examples, tests and benchmarks.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::Result;
use cargo_metadata::diagnostic::{Diagnostic, DiagnosticLevel};
use cargo_metadata::{Message, Metadata, MetadataCommand};
use xshell::{Cmd, Shell, cmd};

use super::{DEPENDENCIES, FOLDER};
use crate::tools;

/// The checkout's crates and one program.
#[derive(Debug)]
pub(super) struct Workspace<'a> {
    shell: &'a Shell,
    folder: PathBuf,
}

/// What the compiler said about one crate's file of the program.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) name: String,
    pub(super) compiled: bool,
    pub(super) errors: Vec<Diagnostic>,
}

impl<'a> Workspace<'a> {
    /// The workspace with the program of `release`.
    pub(super) fn for_release(shell: &'a Shell, release: &str) -> Result<Self> {
        let program = super::programs(shell).join(release);
        let dependencies = shell.read_file(program.join(DEPENDENCIES))?;
        let mut examples = String::new();
        for name in super::crates_of(shell, &program)? {
            examples += &example(&name, &program.join(format!("{name}.rs")));
        }
        Self::create(shell, &examples, &dependencies)
    }

    /// The workspace with an empty program, whose example is [`EMPTY`].
    pub(super) fn empty(shell: &'a Shell, dependencies: &str) -> Result<Self> {
        let examples = example("empty", Path::new("empty.rs"));
        let workspace = Self::create(shell, &examples, dependencies)?;
        shell.write_file(workspace.folder.join("empty.rs"), "")?;
        Ok(workspace)
    }

    /// A cargo command for all members.
    pub(super) fn cargo(&self, subcommand: &str) -> Cmd<'a> {
        let manifest = self.folder.join("Cargo.toml");
        let target = tools::target_dir(self.shell);
        let scripts = self.shell.current_dir().join(FOLDER);
        cmd!(self.shell, "cargo {subcommand} --quiet --workspace")
            .arg("--manifest-path")
            .arg(manifest)
            .arg("--target-dir")
            .arg(target)
            .env(
                "RUSTC_WORKSPACE_WRAPPER",
                scripts.join("without-mutants.sh"),
            )
            .quiet()
    }

    /// Compiles the files of `crates`. Prints the errors that are not in the program.
    pub(super) fn check(&self, crates: &[String]) -> Result<Vec<Outcome>> {
        let mut outcomes = BTreeMap::new();
        let mut check = self.cargo("check");
        for name in crates {
            check = check.arg(format!("--example={}", example_name(name)));
            let outcome = Outcome {
                name: name.clone(),
                compiled: false,
                errors: Vec::new(),
            };
            outcomes.insert(example_name(name), outcome);
        }
        let mut check = Command::from(check.args(["--keep-going", "--message-format=json"]));
        let output = check.stderr(Stdio::inherit()).output()?;
        for message in Message::parse_stream(&*output.stdout) {
            match message? {
                Message::CompilerArtifact(artifact) => {
                    if let Some(outcome) = outcomes.get_mut(&artifact.target.name) {
                        outcome.compiled = true;
                    }
                }
                Message::CompilerMessage(said) if said.message.level == DiagnosticLevel::Error => {
                    match outcomes.get_mut(&said.target.name) {
                        Some(outcome) => outcome.errors.push(said.message),
                        None => println!("{}", said.message),
                    }
                }
                _ => {}
            }
        }
        Ok(outcomes.into_values().collect())
    }

    fn create(shell: &'a Shell, examples: &str, dependencies: &str) -> Result<Self> {
        let folder = tools::target_dir(shell).join("compat/workspace");
        shell.remove_path(&folder)?;
        shell.create_dir(&folder)?;
        for entry in shell.read_dir(shell.current_dir())? {
            let name = entry.file_name().unwrap_or_default();
            if !NOT_LINKED.iter().any(|excluded| name == *excluded) {
                symlink(&entry, folder.join(name))?;
            }
        }
        let root = shell.read_file("Cargo.toml")?;
        let dependencies = with_paths(dependencies, &members(shell)?)?;
        let manifest = format!("{root}{PACKAGE}{examples}\n{dependencies}");
        shell.write_file(folder.join("Cargo.toml"), manifest)?;
        shell.copy_file("Cargo.lock", &folder)?;
        Ok(Self { shell, folder })
    }
}

/// The crates of the checkout.
pub(super) fn members(shell: &Shell) -> Result<Metadata> {
    let mut command = MetadataCommand::new();
    Ok(command.current_dir(shell.current_dir()).no_deps().exec()?)
}

/// Adds `NAME.path` to each line `NAME.features`, so that a crate may move to another folder.
fn with_paths(dependencies: &str, members: &Metadata) -> Result<String> {
    let mut completed = String::new();
    for line in dependencies.lines() {
        let Some((name, _)) = line.split_once(".features = ") else {
            writeln!(completed, "{line}")?;
            continue;
        };
        let mut packages = members.packages.iter();
        // A crate that is gone gets no line. The compiler then reports each use of it.
        if let Some(package) = packages.find(|package| package.name.as_str() == name) {
            let folder = package.manifest_path.with_file_name("");
            let folder = folder.strip_prefix(&members.workspace_root)?;
            writeln!(completed, "{line}\n{name}.path = '{folder}'")?;
        }
    }
    Ok(completed)
}

fn example(name: &str, file: &Path) -> String {
    let (name, file) = (example_name(name), file.display());
    format!("\n[[example]]\nname = '{name}'\npath = '{file}'\ncrate-type = ['lib']\n")
}

/// The prefix keeps the name apart from the libraries and their own examples.
fn example_name(name: &str) -> String {
    format!("compat_{}", name.replace('-', "_"))
}

/// The name of the example in [`Workspace::empty`].
pub(super) const EMPTY: &str = "compat_empty";

const NOT_LINKED: [&str; 4] = ["Cargo.toml", "Cargo.lock", "target", ".git"];

/// A package in the root manifest is a member without an entry in `members`.
const PACKAGE: &str = r#"
[package]
name = "compat"
edition = "2024"
build = false
autolib = false
autobins = false
autoexamples = false
autotests = false
autobenches = false
"#;
