//! All checks of the project, the cheapest first.
//!
//! **Invariant: on a machine with Rust, Node and Chromium nothing else has to be installed by
//! hand.**

use anyhow::{Result, ensure};
use xshell::{Shell, cmd};

use crate::steps::{Background, Steps};
use crate::{clients, component, guests, manual, mutants, outside, page, reference, site, tools};

/// Runs the steps, or those whose name contains `only`.
pub(crate) fn run(shell: &Shell, only: Option<&str>, list: bool) -> Result<()> {
    let builds = Background::new(|| manual::builds::run(&tools::at_root()?));
    let mut steps = Steps::default();
    steps.add("tools", || {
        tools::ensure_targets(shell)?;
        tools::ensure_npm(shell)?;
        tools::chromium(shell).map(drop)
    });
    steps.add("format", || {
        Ok(cmd!(shell, "cargo fmt --all --check").run()?)
    });
    steps.add("lint", || lint(shell));
    steps.add("no_std builds", || no_std(shell));
    steps.add("Windows and macOS", || other_systems(shell));
    steps.add("layers", || {
        Ok(cmd!(shell, "cargo test --quiet -p xtask").run()?)
    });
    steps.add("components", || component::build(shell).map(drop));
    steps.add("page builds", || page::build(shell));
    steps.add("packages", || outside::packages(shell));
    steps.add("git URL", || outside::git(shell));
    steps.add("README examples", || outside::examples(shell));
    steps.add("unit, model, crash and simulation tests", || {
        // Tests of real processes often wait, which leaves processor time for the builds.
        if only.is_none() {
            builds.start();
        }
        let components = tools::target_dir(shell).join("components");
        let _env = shell.push_env("NORIKV_COMPONENTS", components);
        // Cargo builds the whole workspace before it runs the tests, including this binary.
        let binary = tools::tested_binary(shell);
        let _binary = shell.push_env("NORIKV_BIN", binary);
        Ok(cmd!(
            shell,
            "cargo test --profile ci --no-fail-fast --workspace --exclude xtask"
        )
        .run()?)
    });
    steps.add("clients in other languages", || clients::run(shell));
    steps.add("page in Chromium", || in_chromium(shell));
    steps.add("builds of the manual", || builds.finish());
    steps.add("released", || released(shell));
    steps.add("mutants", || mutants::check(shell));
    steps.add("commands of the manual", || manual::run(shell));
    steps.add("references", || {
        let binary = tools::tested_binary(shell);
        reference::run(shell, Some(binary), false)
    });
    steps.add("site", || {
        site::build(shell, Some(site::DEMO.as_ref())).map(drop)
    });
    if let Some(part) = only {
        steps.keep(part);
    }
    if list {
        steps.list();
        return Ok(());
    }
    steps.run()
}

/// Lints the workspace, and the code behind features that `--workspace` does not enable.
fn lint(shell: &Shell) -> Result<()> {
    cmd!(
        shell,
        "cargo clippy --workspace --features norikv-sim/mutants --all-targets -- -D warnings"
    )
    .run()?;
    let components = component::COMPONENTS.map(|(_, package, features)| (package, features));
    let guests = guests::DRAFTS.map(|draft| (guests::PACKAGE, draft));
    for (package, features) in components.into_iter().chain(guests) {
        let wasm = tools::WASM_TARGET;
        cmd!(
            shell,
            "cargo clippy -p {package} --target {wasm} --features {features} -- -D warnings"
        )
        .run()?;
    }
    Ok(())
}

/// Builds every engine crate for targets without an operating system, one of them without 64-bit
/// atomics.
fn no_std(shell: &Shell) -> Result<()> {
    tools::ensure_targets(shell)?;
    let mut packages = Vec::new();
    for dir in shell.read_dir("engine-core")? {
        if dir.is_dir()
            && let Some(name) = dir.file_name().and_then(|name| name.to_str())
        {
            packages.push(format!("--package={name}"));
        }
    }
    ensure!(!packages.is_empty(), "engine-core holds no crate");
    let packages = &packages;
    for target in tools::BARE_TARGETS {
        cmd!(
            shell,
            "cargo build --quiet --lib {packages...} --target {target}"
        )
        .run()?;
    }
    Ok(())
}

/// Lints the engine's `nori-*` crates for the systems on which the tests cannot run.
fn other_systems(shell: &Shell) -> Result<()> {
    tools::ensure_targets(shell)?;
    let mut packages = Vec::new();
    for dir in shell.read_dir("engine-core")? {
        let name = dir.file_name().and_then(|name| name.to_str());
        let name = name.filter(|name| name.starts_with("nori-"));
        packages.extend(name.map(|name| format!("--package={name}")));
    }
    let packages = &packages;
    for target in tools::OTHER_SYSTEMS {
        cmd!(
            shell,
            "cargo clippy --quiet --lib {packages...} --target {target} -- -D warnings"
        )
        .run()?;
    }
    Ok(())
}

/// Checks compatibility with the programs and the data of earlier commits. Skipped if the checks
/// are not beside the checkout.
fn released(shell: &Shell) -> Result<()> {
    let check = shell.current_dir().join("../shared/released/check");
    if !shell.path_exists(&check) {
        println!("skipped: there is no {}", check.display());
        return Ok(());
    }
    // Built by the step that runs the tests.
    let binary = tools::tested_binary(shell);
    Ok(cmd!(shell, "{check} all").env("NORIKV", binary).run()?)
}

/// The page's own tests: they start the built page, drive it and keep a screenshot.
fn in_chromium(shell: &Shell) -> Result<()> {
    let chromium = tools::chromium(shell)?;
    let components = tools::target_dir(shell).join("components");
    let binary = tools::tested_binary(shell);
    let edge = tools::target_dir(shell).join("ci/norikv-edge");
    let _dir = shell.push_dir("web-demo");
    let _chromium = shell.push_env("CHROMIUM", chromium);
    let _components = shell.push_env("NORIKV_COMPONENTS", components);
    let _binary = shell.push_env("NORIKV_BIN", binary);
    let _edge = shell.push_env("NORIKV_EDGE_BIN", edge);
    Ok(cmd!(shell, "npm run --silent test").run()?)
}
