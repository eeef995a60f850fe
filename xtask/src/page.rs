//! The page: the engine as a WebAssembly module, its bindings, and Vite around them.

mod order;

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

/// Builds the modules, the npm package and the page into `web-demo/dist`.
pub(crate) fn build(shell: &Shell) -> Result<()> {
    bindings(shell)?;
    javascript::build(shell)?;
    tools::ensure_npm(shell, "web-demo")?;
    let _dir = shell.push_dir("web-demo");
    cmd!(shell, "npm run --silent build").run()?;
    Ok(())
}

/// Builds the page and serves it on `127.0.0.1:port` until interrupted.
pub(crate) fn serve(shell: &Shell, port: u16) -> Result<()> {
    build(shell)?;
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
fn bindings(shell: &Shell) -> Result<()> {
    tools::ensure_targets(shell, &[tools::WASM_TARGET])?;
    module(
        shell,
        "wasm-slim",
        &["--", "--cfg=slim"],
        "web-demo/pkg/slim",
    )?;
    module(
        shell,
        "wasm-checked",
        &["--features=mutants"],
        "web-demo/pkg",
    )
}

fn module(shell: &Shell, profile: &str, flags: &[&str], folder: &str) -> Result<()> {
    let wasm = tools::WASM_TARGET;
    // Cargo does not optimise at link time while the crate is also built as an rlib.
    cmd!(
        shell,
        "cargo rustc -p norikv-web --lib --crate-type cdylib --target {wasm} --profile {profile} {flags...}"
    )
    .run()?;
    let built = tools::target_dir(shell).join(wasm).join(profile);
    Bindgen::new()
        .input_path(built.join("norikv_web.wasm"))
        .web(true)
        .context("wasm-bindgen's web target")?
        .typescript(true)
        // A rewind restores its keyframe into a new instance.
        .reset_state_function(true)
        .omit_default_module_path(false)
        .generate(shell.current_dir().join(folder))
        .context("the JavaScript bindings of norikv-web")?;
    let module = format!("{folder}/norikv_web_bg.wasm");
    let ordered = order::by_name(&shell.read_binary_file(&module)?)?;
    Ok(shell.write_file(module, ordered)?)
}
