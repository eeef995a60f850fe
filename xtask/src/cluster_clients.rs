//! The cluster's clients for Python and TypeScript: their packages, their checks, and the scenarios
//! that they share with the Rust client.

use std::path::PathBuf;

use anyhow::{Context, Result};
use xshell::{Shell, cmd};

use crate::{artifacts, tools};

pub(crate) const FOLDER: &str = "host-native/clients";
const PYTHON: &str = "host-native/clients/python";
const TYPESCRIPT: &str = "host-native/clients/typescript";

/// Lints all Python of the repository, and type-checks and tests the client.
pub(crate) fn check_python(shell: &Shell) -> Result<()> {
    let python = ensure_python(shell)?;
    let files = &tools::files_matching(shell, "*.py")?;
    for verb in [&["check"][..], &["format", "--check"]] {
        cmd!(shell, "{python} -m ruff {verb...} --quiet {files...}").run()?;
    }
    let _dir = shell.push_dir(PYTHON);
    cmd!(shell, "{python} -m mypy").run()?;
    Ok(cmd!(shell, "{python} -m pytest --quiet").run()?)
}

/// Builds, lints and tests the TypeScript client.
pub(crate) fn check_typescript(shell: &Shell) -> Result<()> {
    tools::ensure_npm(shell, TYPESCRIPT)?;
    let _dir = shell.push_dir(TYPESCRIPT);
    for script in ["build", "lint", "test"] {
        cmd!(shell, "npm run --silent {script}").run()?;
    }
    Ok(())
}

/// Runs the TypeScript client under Deno, Bun and Chromium.
pub(crate) fn in_other_runtimes(shell: &Shell) -> Result<()> {
    let norikv = artifacts::norikv(shell)?;
    tools::ensure_npm(shell, TYPESCRIPT)?;
    let _dir = shell.push_dir(TYPESCRIPT);
    cmd!(shell, "npm run --silent build").run()?;
    let tests = cmd!(shell, "npm run --silent test:runtimes")
        .env("CHROMIUM", tools::chromium(shell)?)
        .env("NORIKV_BIN", norikv);
    Ok(tests.run()?)
}

/// Builds the packages, and runs the scenarios with these further `arguments`.
pub(crate) fn scenarios(shell: &Shell, arguments: &[&str]) -> Result<()> {
    let norikv = artifacts::norikv(shell)?;
    let driver = artifacts::programs(shell).join("examples/scenario_driver");
    let (python, packages) = (ensure_python(shell)?, shell.create_temp_dir()?);
    let packages = packages.path();
    cmd!(
        shell,
        "{python} -m pip wheel --quiet --no-deps --wheel-dir {packages} ./{PYTHON}"
    )
    .run()?;
    let wheel = shell
        .read_dir(packages)?
        .pop()
        .context("pip built no wheel")?;
    tools::ensure_npm(shell, TYPESCRIPT)?;
    let tarball = {
        let _dir = shell.push_dir(TYPESCRIPT);
        packages.join(cmd!(shell, "npm pack --silent --pack-destination {packages}").read()?)
    };
    let run = cmd!(
        shell,
        "{python} -B {FOLDER}/scenarios/run.py {arguments...}"
    );
    let inputs = [
        ("--norikv", norikv),
        ("--rust-driver", driver),
        ("--wheel", wheel),
        ("--tarball", tarball),
    ];
    let run = (inputs.into_iter()).fold(run, |run, (flag, path)| run.arg(flag).arg(path));
    Ok(run.run()?)
}

/// The interpreter of an environment with the client's tools.
fn ensure_python(shell: &Shell) -> Result<PathBuf> {
    let python = tools::ensure_venv(shell, "python")?.join("bin/python");
    cmd!(
        shell,
        "{python} -m pip install --quiet -r {PYTHON}/requirements-dev.txt"
    )
    .run()?;
    Ok(python)
}
