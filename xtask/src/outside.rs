//! Builds what users build in their own directories: the packages, and the repository by its git URL.
//!
//! **Invariant: nothing is built from the checkout.** So this fails if a package lacks a file, or needs a
//! feature that only other crates of the checkout enable.

pub(crate) mod installed;

use std::env;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use cargo_metadata::Package;
use xshell::{Shell, cmd};

use crate::{artifacts, tools};

/// Packages the publishable crates and compiles each from its archive.
pub(crate) fn packages(shell: &Shell) -> Result<()> {
    let _offline = shell.push_env("CARGO_NET_OFFLINE", "true");
    let directory = empty_directory(shell, "packages")?;
    let patch = unpack(shell, &directory)?;
    shell.write_file(directory.join("Cargo.toml"), format!("{WORKSPACE}{patch}"))?;
    shell.copy_file("Cargo.lock", &directory)?;
    {
        let _target = shell.push_env("CARGO_TARGET_DIR", tools::target_dir(shell));
        let _debug = tools::without_debug_info(shell);
        let _directory = shell.push_dir(&directory);
        cmd!(shell, "cargo check --quiet --workspace").run()?;
    }
    Ok(shell.remove_path(directory)?)
}

/// Runs the first program of each `nori-*` crate's README in a new project: with the crates from
/// their packages, and from a git URL. A project has only the dependencies that the README names.
pub(crate) fn examples(shell: &Shell) -> Result<()> {
    let directory = empty_directory(shell, "examples")?;
    let patch = unpack(shell, &directory)?;
    let url = committed(shell, &directory.join("repository"))?;
    let _target = shell.push_env("CARGO_TARGET_DIR", tools::target_dir(shell));
    let _debug = tools::without_debug_info(shell);
    for package in artifacts::workspace(shell)?.packages {
        let name = package.name.as_str();
        if !has_first_program(name) {
            continue;
        }
        let readme = shell.read_file(package.manifest_path.with_file_name("README.md"))?;
        let (crates, program) = first_program(&readme)
            .with_context(|| format!("{name}'s README needs `cargo add … --git` and a program"))?;
        let sources = [
            ("package", format!("\"{}\"", package.version), &*patch),
            ("git", format!("{{ git = \"{url}\" }}"), ""),
        ];
        for (source, dependency, patch) in sources {
            println!("{name} from {source}");
            let project = directory.join(format!("{name}-from-{source}"));
            let mut manifest = PROJECT.to_owned();
            for name in crates.split_whitespace() {
                manifest += &format!("{name} = {dependency}\n");
            }
            shell.write_file(project.join("Cargo.toml"), manifest + patch)?;
            shell.write_file(project.join("src/main.rs"), program)?;
            // The same versions as in the checkout, so that the libraries are built once.
            shell.copy_file("Cargo.lock", &project)?;
            let _project = shell.push_dir(project);
            cmd!(shell, "cargo run --quiet").quiet().run()?;
        }
    }
    Ok(shell.remove_path(directory)?)
}

/// Whether [`examples`] runs the first program in the README of this package.
pub(crate) fn has_first_program(package: &str) -> bool {
    package.starts_with("nori-") && package != NEEDS_A_COLLECTOR
}

/// Packages the publishable crates and unpacks them in `directory`. Returns the part of a manifest that
/// takes them from there.
fn unpack(shell: &Shell, directory: &Path) -> Result<String> {
    let target = tools::target_dir(shell);
    // Building the project has fetched all dependencies. Online, cargo would query the registry for each
    // package.
    let _offline = shell.push_env("CARGO_NET_OFFLINE", "true");
    let packages = publishable_packages(shell)?;
    let selection = packages.iter().flat_map(|package| ["-p", &package.name]);
    // Cargo's own verification compiles each package with all its dependencies; here each is compiled once.
    cmd!(
        shell,
        "cargo package --quiet {selection...} --no-verify --allow-dirty"
    )
    .run()?;
    let unpacked = shell.create_dir(directory.join("packages"))?;
    let mut patch = "\n[patch.crates-io]\n".to_owned();
    for package in packages {
        let name = format!("{}-{}", package.name, package.version);
        let archive = target.join("package").join(format!("{name}.crate"));
        // Cargo compares the files' times, and those in archives are from 2006. `-m` sets the current time.
        cmd!(shell, "tar -xzmf {archive} -C {unpacked}")
            .quiet()
            .run()?;
        let path = unpacked.join(name);
        patch += &format!("{} = {{ path = '{}' }}\n", package.name, path.display());
    }
    Ok(patch)
}

/// The crates without `publish = false`. The others may depend on each other, which `cargo package`
/// rejects.
fn publishable_packages(shell: &Shell) -> Result<Vec<Package>> {
    let mut packages = artifacts::workspace(shell)?.packages;
    packages.retain(|package| !package.publish.as_ref().is_some_and(Vec::is_empty));
    Ok(packages)
}

/// Installs `norikv` from a git URL and starts a cluster with it.
pub(crate) fn git(shell: &Shell) -> Result<()> {
    let target = tools::target_dir(shell);
    let directory = empty_directory(shell, "git")?;
    let url = committed(shell, &directory.join("repository"))?;
    {
        let _target = shell.push_env("CARGO_TARGET_DIR", target);
        let _debug = tools::without_debug_info(shell);
        let install = cmd!(
            shell,
            "cargo install --debug --locked --root {directory} --git {url} norikv-server"
        );
        installed::run(shell, install, &directory)?;
        start_cluster(&directory)?;
    }
    Ok(shell.remove_path(directory)?)
}

/// A directory outside the checkout. Its path is the same every time, so that the target directory does not
/// grow with each run; after a failure it remains for inspection.
pub(crate) fn empty_directory(shell: &Shell, name: &str) -> Result<PathBuf> {
    let root = shell.current_dir().display().to_string();
    let directory = env::temp_dir().join(format!(
        "{}-{name}",
        root.trim_matches('/').replace('/', "-")
    ));
    shell.remove_path(&directory)?;
    Ok(shell.create_dir(directory)?)
}

/// Makes a repository of the checkout, including changes that are not committed, and returns its URL. The
/// same files give the same commit, which cargo does not build again.
pub(crate) fn committed(shell: &Shell, repository: &Path) -> Result<String> {
    cmd!(
        shell,
        "git init --quiet --bare --initial-branch=main {repository}"
    )
    .run()?;
    let _repository = shell.push_env("GIT_DIR", repository);
    let _files = shell.push_env("GIT_WORK_TREE", shell.current_dir());
    let _written = shell.push_env("GIT_AUTHOR_DATE", "2000-01-01T00:00:00Z");
    let _committed = shell.push_env("GIT_COMMITTER_DATE", "2000-01-01T00:00:00Z");
    cmd!(shell, "git add --all").run()?;
    let me = ["-c", "user.name=xtask", "-c", "user.email=xtask@localhost"];
    cmd!(
        shell,
        "git {me...} commit --quiet --no-gpg-sign --no-verify --message=checkout"
    )
    .run()?;
    installed::forget_unless(shell, &cmd!(shell, "git rev-parse HEAD").read()?)?;
    Ok(format!("file://{}", repository.display()))
}

/// Starts a cluster with the `norikv` installed in `directory`, writes and reads a key, and stops it.
fn start_cluster(directory: &Path) -> Result<()> {
    let norikv = |arguments: &[&str]| {
        let mut command = Command::new(directory.join("bin/norikv"));
        command.args(arguments).current_dir(directory);
        command
    };
    let mut dev = norikv(&["dev"]).stdout(Stdio::piped()).spawn()?;
    let output = BufReader::new(dev.stdout.take().context("its output is a pipe")?);
    let mut lines = output.lines().map_while(Result::ok);
    let ready = lines.any(|line| line.starts_with("ready"));
    let put = norikv(&["put", "hello", "world"]).status();
    let got = norikv(&["get", "hello"]).output();
    let pid = dev.id().to_string();
    let asked = Command::new("kill").args(["-INT", &pid]).status();
    let ended = dev.wait()?;
    ensure!(ready, "`norikv dev` ended before it was ready");
    ensure!(put?.success(), "`norikv put` failed");
    ensure!(
        got?.stdout.starts_with(b"world"),
        "`norikv get` gave something else"
    );
    ensure!(
        asked?.success() && ended.success(),
        "`norikv dev` ended with {ended}"
    );
    Ok(())
}

/// The crates that a README tells its reader to add, and its first program.
fn first_program(readme: &str) -> Option<(&str, &str)> {
    let (crates, _) = readme.split_once("cargo add ")?.1.split_once(" --git ")?;
    let (_, block) = readme.split_once("```rust")?.1.split_once('\n')?;
    Some((crates, block.split_once("```")?.0))
}

/// Its program sends to an OpenTelemetry collector until it is interrupted. [`crate::manual`] runs it.
const NEEDS_A_COLLECTOR: &str = "nori-observe-otlp";

/// The manifest of a workspace in which the packages find each other.
const WORKSPACE: &str = r#"
[workspace]
resolver = "3"
members = ["packages/*"]
"#;

/// A new user's manifest: no features. `[workspace]` keeps cargo from reading the manifests above the
/// temporary directory.
const PROJECT: &str = r#"
[package]
name = "first"
edition = "2024"

[workspace]

[dependencies]
"#;

/// Only `--all` runs `cargo package`, so this checks its rules for dependencies on every change.
#[test]
fn packaged_crates_depend_only_on_versions_of_packaged_crates() -> Result<()> {
    use cargo_metadata::DependencyKind;

    let packages = publishable_packages(&tools::at_root()?)?;
    for package in &packages {
        for dependency in &package.dependencies {
            let has_version = !dependency.req.comparators.is_empty();
            let is_omitted = dependency.kind == DependencyKind::Development && !has_version;
            if dependency.path.is_none() || is_omitted {
                continue;
            }
            let is_packaged = packages.iter().any(|other| *other.name == dependency.name);
            assert!(
                has_version && is_packaged,
                "{} depends on {}, which must be publishable and have a version requirement",
                package.name,
                dependency.name
            );
        }
    }
    Ok(())
}
