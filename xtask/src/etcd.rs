//! Runs the acceptance scripts for etcd's API. They lie beside the checkout, and install what they need.

use std::ffi::OsStr;
use std::path::PathBuf;

use anyhow::Result;
use xshell::{Shell, cmd};

use crate::artifacts;
use crate::steps::Skipped;

/// Runs `scenarios`, or all of them. Builds `norikv` unless `binary` names one.
pub(crate) fn run(
    shell: &Shell,
    binary: Option<PathBuf>,
    scenarios: &[impl AsRef<OsStr>],
) -> Result<()> {
    let scripts = shell.current_dir().join("../shared/etcd");
    if !shell.path_exists(&scripts) {
        let why = "the acceptance scripts are not beside the checkout, in ../shared/etcd";
        return Err(Skipped(why.to_owned()).into());
    }
    let norikv = match binary {
        Some(binary) => std::path::absolute(binary)?,
        None => artifacts::norikv(shell)?,
    };
    let command = cmd!(
        shell,
        "python3 -B xtask/etcd/acceptance.py --norikv {norikv} --scripts {scripts}"
    );
    Ok(command.args(scenarios).run()?)
}
