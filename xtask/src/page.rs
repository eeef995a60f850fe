//! The page: the engine as a WebAssembly module, its bindings, and Vite around them.

mod order;

use std::path::{Path, PathBuf};
use std::sync::Mutex;

use anyhow::{Context, Result, bail};
use wasm_bindgen_cli_support::Bindgen;
use xshell::{Shell, cmd};

use crate::{javascript, setup, tools};

/// Installs Node if it is missing, as the test command does.
pub(crate) fn set_up(shell: &Shell) -> Result<()> {
    let missing = setup::install(shell, [setup::NODE]);
    if let Some(reason) = missing.reason(setup::NODE.name) {
        bail!("{reason}");
    }
    Ok(())
}

/// How the WebAssembly modules are built.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Build {
    /// The full module also stands in for the slim one, which saves a build of the whole engine.
    Quick,
    /// The smallest download, for publishing.
    Release,
}

/// What this process has built into `web-demo`. The lock is held while those files change.
static BUILT: Mutex<Option<Build>> = Mutex::new(None);

/// Builds the modules, the npm package and the page into `web-demo/dist`, unless this process has
/// just done so. Concurrent callers wait for one build.
pub(crate) fn build(shell: &Shell, kind: Build) -> Result<()> {
    let mut built = BUILT.lock().expect("no build panics");
    if *built == Some(kind) {
        return Ok(());
    }
    *built = None;
    modules(shell, kind)?;
    javascript::build(shell)?;
    tools::ensure_npm(shell, "web-demo")?;
    let _dir = shell.push_dir("web-demo");
    cmd!(shell, "npm run --silent build").run()?;
    *built = Some(kind);
    Ok(())
}

/// Lints the demo and the console, type-checks their source, and checks that the console's bundle is current.
pub(crate) fn check(shell: &Shell) -> Result<()> {
    // The page of a concurrent step must not get these bindings.
    let built = BUILT.lock().expect("no build panics");
    if built.is_none() {
        // Only the types matter, so the quickest build will do.
        tools::ensure_targets(shell, &[tools::WASM_TARGET])?;
        let module = compile(shell, "dev", &["--features=mutants"])?;
        write_bindings(shell, &module, SLIM_BINDINGS)?;
        for file in shell.read_dir(SLIM_BINDINGS)? {
            shell.copy_file(file, FULL_BINDINGS)?;
        }
    }
    // The demo imports the npm package.
    javascript::build(shell)?;
    tools::ensure_npm(shell, "web-demo")?;
    let _dir = shell.push_dir("web-demo");
    Ok(cmd!(shell, "npm run --silent check").run()?)
}

/// Serves the built page on `127.0.0.1:port` until interrupted.
pub(crate) fn serve(shell: &Shell, port: u16) -> Result<()> {
    println!("NoriKV in the page: http://127.0.0.1:{port}/  (Ctrl-C ends it)");
    let _dir = shell.push_dir("web-demo");
    let port = port.to_string();
    cmd!(
        shell,
        "npm run --silent preview -- --host 127.0.0.1 --port {port} --strictPort"
    )
    .run()?;
    Ok(())
}

/// Builds both modules of `norikv-web`: the slim one that the page loads first, and the full one
/// with scenarios, traces, the swarm and the mutants.
fn modules(shell: &Shell, kind: Build) -> Result<()> {
    tools::ensure_targets(shell, &[tools::WASM_TARGET])?;
    let full = compile(shell, "wasm-checked", &["--features=mutants"])?;
    let slim = match kind {
        Build::Quick => full.clone(),
        Build::Release => compile(shell, "wasm-slim", &["--", "--cfg=slim"])?,
    };
    for (module, directory) in [(slim, SLIM_BINDINGS), (full, FULL_BINDINGS)] {
        write_bindings(shell, &module, directory)?;
        if kind == Build::Release {
            let module = format!("{directory}/norikv_web_bg.wasm");
            let ordered = order::by_name(&shell.read_binary_file(&module)?)?;
            shell.write_file(module, ordered)?;
        }
    }
    Ok(())
}

/// Compiles `norikv-web`, and returns the module's path.
fn compile(shell: &Shell, profile: &str, flags: &[&str]) -> Result<PathBuf> {
    let wasm = tools::WASM_TARGET;
    // Cargo does not optimise at link time while the crate is also built as an rlib.
    cmd!(
        shell,
        "cargo rustc -p norikv-web --lib --crate-type cdylib --target {wasm} --profile {profile} {flags...}"
    )
    .run()?;
    let directory = if profile == "dev" { "debug" } else { profile };
    let built = tools::target_dir(shell).join(wasm).join(directory);
    Ok(built.join("norikv_web.wasm"))
}

fn write_bindings(shell: &Shell, module: &Path, directory: &str) -> Result<()> {
    Bindgen::new()
        .input_path(module)
        .web(true)
        .context("wasm-bindgen's web target")?
        .typescript(true)
        // A rewind restores its keyframe into a new instance.
        .reset_state_function(true)
        .omit_default_module_path(false)
        .generate(shell.current_dir().join(directory))
        .context("the JavaScript bindings of norikv-web")
}

const SLIM_BINDINGS: &str = "web-demo/pkg/slim";
const FULL_BINDINGS: &str = "web-demo/pkg";
