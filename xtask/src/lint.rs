//! The checks that only compile: lints, and builds for other targets.

use std::path::Path;

use anyhow::{Result, ensure};
use xshell::{Shell, cmd};

use crate::{artifacts, component, guests, tools};

/// Lints the default members: the engine and the server.
pub(crate) fn core(shell: &Shell) -> Result<()> {
    Ok(cmd!(shell, "cargo clippy --all-targets -- -D warnings").run()?)
}

/// Lints the workspace, and the code behind features that `--workspace` does not enable.
pub(crate) fn workspace(shell: &Shell) -> Result<()> {
    cmd!(
        shell,
        "cargo clippy --workspace --all-targets -- -D warnings"
    )
    .run()?;
    tools::ensure_targets(shell, &[tools::WASM_TARGET])?;
    let components = component::COMPONENTS.map(|(_, package, features)| (package, features));
    let guests = guests::DRAFTS.map(|draft| (guests::PACKAGE, draft));
    for (package, features) in components.into_iter().chain(guests) {
        let wasm = tools::WASM_TARGET;
        cmd!(
            shell,
            "cargo clippy --no-deps -p {package} --target {wasm} --features {features} -- -D warnings"
        )
        .run()?;
    }
    Ok(())
}

/// Lints a package with features that the workspace does not enable.
pub(crate) fn with_features(shell: &Shell, package: &str, features: &str) -> Result<()> {
    let clippy = cmd!(
        shell,
        "cargo clippy --quiet --no-deps --all-targets -p {package} --features {features} -- -D warnings"
    );
    Ok(clippy.run()?)
}

/// Lints a package that is a workspace of its own, and is built in `target`.
pub(crate) fn standalone(shell: &Shell, directory: &str, target: &Path) -> Result<()> {
    let _dir = shell.push_dir(directory);
    let clippy = cmd!(
        shell,
        "cargo clippy --quiet --no-deps --all-targets --target-dir {target} -- -D warnings"
    );
    Ok(clippy.run()?)
}

/// Builds every engine crate for the targets without an operating system.
pub(crate) fn build_no_std(shell: &Shell) -> Result<()> {
    tools::ensure_library_source(shell)?;
    let _debug = tools::without_debug_info(shell);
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
    // Build scripts notice `RUSTC_BOOTSTRAP`. In the shared directory, every macro would be built again.
    let _directory = shell.push_env("CARGO_TARGET_DIR", tools::target_dir(shell).join("no-std"));
    for target in tools::BARE_TARGETS {
        // Not every mirror of Rust has the libraries of these targets, so cargo builds them.
        cmd!(
            shell,
            "cargo build --quiet --lib {packages...} --target {target} -Zbuild-std=core,alloc"
        )
        .env("RUSTC_BOOTSTRAP", "1")
        .run()?;
    }
    Ok(())
}

/// Compiles each crate of the engine and the server without the features that the others enable.
/// The manual's builds and the components do this for the extras.
pub(crate) fn each_alone(shell: &Shell) -> Result<()> {
    for package in artifacts::workspace(shell)?.workspace_default_packages() {
        let name = package.name.as_str();
        cmd!(shell, "cargo check --quiet --package {name}").run()?;
    }
    Ok(())
}

/// Lints the engine's `nori-*` crates for the systems on which the tests cannot run.
pub(crate) fn other_systems(shell: &Shell) -> Result<()> {
    tools::ensure_targets(shell, &tools::OTHER_SYSTEMS)?;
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
