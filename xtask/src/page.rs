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

/// Builds the modules, the npm package and the page into `web-demo/dist`, unless this process has
/// just done so. Concurrent callers wait for one build.
pub(crate) fn build(shell: &Shell, kind: Build) -> Result<()> {
    static BUILT: Mutex<Option<Build>> = Mutex::new(None);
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
    for (module, directory) in [(slim, "web-demo/pkg/slim"), (full, "web-demo/pkg")] {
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
    let built = tools::target_dir(shell).join(wasm).join(profile);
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
