//! What the steps need: the repository's root, rustup's targets, Node, npm packages, Chromium, mdbook.
//!
//! **Invariant: a missing tool is never skipped.** rustup targets, npm packages and mdbook are
//! fetched; a missing Node or Chromium is an error that names the command to install it.

use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::{Context, Result, bail};
use xshell::{Shell, cmd};

/// Targets without an operating system on which the engine must build.
pub(crate) const BARE_TARGETS: [&str; 2] = ["thumbv7em-none-eabi", "wasm32v1-none"];
/// Operating systems for which the `nori-*` crates must compile. Nothing is run there.
pub(crate) const OTHER_SYSTEMS: [&str; 2] = ["x86_64-pc-windows-gnu", "aarch64-apple-darwin"];
/// The target of the page and of the components.
pub(crate) const WASM_TARGET: &str = "wasm32-unknown-unknown";
/// The version of mdbook that is installed if the machine has none.
const MDBOOK_VERSION: &str = "0.5.4";

/// A shell whose current directory is the repository's root.
pub(crate) fn at_root() -> Result<Shell> {
    let shell = Shell::new()?;
    let manifest = Path::new(env!("CARGO_MANIFEST_DIR"));
    shell.change_dir(manifest.parent().context("xtask lies in the root")?);
    Ok(shell)
}

/// Cargo's target directory.
pub(crate) fn target_dir(shell: &Shell) -> PathBuf {
    env::var_os("CARGO_TARGET_DIR").map_or_else(
        || shell.current_dir().join("target"),
        |dir| shell.current_dir().join(dir),
    )
}

/// The files under `folder`, by their paths from there with `/` as the separator, in order.
pub(crate) fn files_under(folder: &Path) -> Result<Vec<String>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).with_context(|| format!("reading {}", folder.display()))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.path().is_dir() {
            let inner = files_under(&entry.path())?;
            files.extend(inner.iter().map(|file| format!("{name}/{file}")));
        } else {
            files.push(name);
        }
    }
    files.sort();
    Ok(files)
}

/// The paths of all Markdown files of the repository.
pub(crate) fn every_page(shell: &Shell) -> Result<Vec<String>> {
    let listed = cmd!(
        shell,
        "git ls-files --cached --others --exclude-standard *.md"
    );
    Ok(listed.quiet().read()?.lines().map(String::from).collect())
}

/// The `norikv` binary that the step of the tests builds.
pub(crate) fn tested_binary(shell: &Shell) -> PathBuf {
    target_dir(shell).join("ci/norikv")
}

/// Builds the server and the harness that drives its processes; returns where they are.
pub(crate) fn build_chaos(shell: &Shell) -> Result<[PathBuf; 2]> {
    cmd!(
        shell,
        "cargo build --profile ci -p norikv-server -p norikv-chaos"
    )
    .run()?;
    let built = target_dir(shell).join("ci");
    Ok(["norikv", "norikv-chaos"].map(|name| built.join(name)))
}

/// Installs the rustup targets that are missing.
pub(crate) fn ensure_targets(shell: &Shell) -> Result<()> {
    let installed = cmd!(shell, "rustup target list --installed")
        .quiet()
        .read()
        .context("rustup is needed: https://rustup.rs")?;
    for target in BARE_TARGETS
        .into_iter()
        .chain(OTHER_SYSTEMS)
        .chain([WASM_TARGET])
    {
        if !installed.lines().any(|line| line == target) {
            cmd!(shell, "rustup target add {target}").run()?;
        }
    }
    Ok(())
}

/// Checks Node and npm and installs the page's packages as locked.
pub(crate) fn ensure_npm(shell: &Shell) -> Result<()> {
    if cmd!(shell, "node --version")
        .quiet()
        .ignore_stderr()
        .read()
        .is_err()
    {
        bail!("Node 20 or newer is missing; on Debian: apt-get install nodejs npm");
    }
    let _dir = shell.push_dir("web-demo");
    let lock = shell.read_file("package-lock.json")?;
    let installed = "node_modules/.norikv-installed";
    if shell.read_file(installed).ok().as_deref() != Some(&lock) {
        cmd!(shell, "npm ci --no-audit --no-fund").run()?;
        shell.write_file(installed, &lock)?;
    }
    Ok(())
}

/// The `mdbook` on the `PATH`, or else one in the target directory, which is installed if necessary.
pub(crate) fn ensure_mdbook(shell: &Shell) -> Result<PathBuf> {
    let version = |program: &Path| {
        let command = cmd!(shell, "{program} --version");
        command.quiet().ignore_stderr().read().ok()
    };
    let on_path = PathBuf::from("mdbook");
    if version(&on_path).is_some() {
        return Ok(on_path);
    }
    let root = target_dir(shell).join("mdbook");
    let installed = root.join("bin/mdbook");
    if version(&installed) != Some(format!("mdbook v{MDBOOK_VERSION}")) {
        // Optimising mdbook would take far longer than it saves on a book of this size.
        cmd!(
            shell,
            "cargo install mdbook --version {MDBOOK_VERSION} --locked --debug --root {root}"
        )
        .args(["--force", "--no-default-features", "--features=search"])
        .env("CARGO_PROFILE_DEV_DEBUG", "false")
        .run()?;
    }
    Ok(installed)
}

/// The path of a Chromium that can run headless.
pub(crate) fn chromium(shell: &Shell) -> Result<PathBuf> {
    if let Some(path) = env::var_os("CHROMIUM") {
        return Ok(path.into());
    }
    let path = env::var_os("PATH").unwrap_or_default();
    for name in ["chromium", "chromium-browser", "google-chrome"] {
        for dir in env::split_paths(&path) {
            let candidate = dir.join(name);
            if shell.path_exists(&candidate) {
                return Ok(candidate);
            }
        }
    }
    bail!(
        "Chromium is missing; on Debian: apt-get install --no-install-recommends chromium \
         (or set CHROMIUM to its path)"
    )
}
