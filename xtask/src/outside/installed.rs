//! Makes `cargo install --git` build the commit that it is given.
//!
//! In a shared target directory, cargo takes the crates of an earlier commit for fresh. So a list
//! names the commit and the files that were built from it, and another commit removes them.

use anyhow::{Result, ensure};
use cargo_metadata::Message;
use xshell::{Cmd, Shell};

use crate::tools;

/// Removes what was built from another commit than `commit`.
pub(super) fn forget_unless(shell: &Shell, commit: &str) -> Result<()> {
    let path = tools::target_dir(shell).join(LIST);
    let list = shell.read_file(&path).unwrap_or_default();
    let mut lines = list.lines();
    if lines.next() != Some(commit) {
        lines.try_for_each(|file| shell.remove_path(file))?;
        shell.write_file(path, commit)?;
    }
    Ok(())
}

/// Runs `install`, and adds the files of the project's crates to the list.
pub(crate) fn run(shell: &Shell, install: Cmd<'_>) -> Result<()> {
    let line = install.to_string();
    let install = install.arg("--message-format=json-render-diagnostics");
    let output = install.ignore_status().output()?;
    let path = tools::target_dir(shell).join(LIST);
    let mut list = vec![shell.read_file(&path)?];
    for message in Message::parse_stream(output.stdout.as_slice()) {
        if let Message::CompilerArtifact(built) = message?
            && !built.package_id.repr.starts_with("registry+")
        {
            list.extend(built.filenames.into_iter().map(String::from));
        }
    }
    shell.write_file(path, list.join("\n"))?;
    let said = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "`{line}` failed:\n{said}");
    Ok(())
}

const LIST: &str = "installed-from-git";
