//! Makes `cargo install --git` build the commit that it is given, and fails if it warns.
//!
//! In a shared target directory, cargo takes the crates of an earlier commit for fresh. So a list
//! names the commit and the files that were built from it, and another commit removes them.

use std::env;
use std::path::Path;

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

/// Runs `install`, which installs into `root`, and adds the files of the project's crates to the list.
/// `install` must not have `--quiet`, which hides warnings.
pub(crate) fn run(shell: &Shell, install: Cmd<'_>, root: &Path) -> Result<()> {
    let line = install.to_string();
    // Cargo warns if it installs outside the `PATH`. A user's directory is in it.
    let directories = shell.var_os("PATH").unwrap_or_default();
    let directories = env::join_paths(env::split_paths(&directories).chain([root.join("bin")]))?;
    let flags = ["--message-format=json-render-diagnostics", "--color=never"];
    let install = install.env("PATH", directories).args(flags);
    // It also warns if this variable, which rustup has set for xtask, or the checkout selects the toolchain.
    let install = install.env_remove("RUSTUP_TOOLCHAIN");
    let output = {
        let _outside = shell.push_dir(root);
        install.ignore_status().output()?
    };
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
    ensure!(!said.lines().any(is_warning), "`{line}` warned:\n{said}");
    Ok(())
}

/// Whether cargo warns in this line. A download that it repeats is no fault of the project.
fn is_warning(line: &str) -> bool {
    line.starts_with("warning:") && !line.contains("spurious network error")
}

const LIST: &str = "installed-from-git";

#[test]
fn an_installation_that_warns_fails() -> Result<()> {
    let shell = Shell::new()?;
    let directory = shell.create_temp_dir()?;
    shell.set_var("CARGO_TARGET_DIR", directory.path());
    forget_unless(&shell, "a commit")?;
    let passes = |said: &str| {
        let install = shell.cmd("sh").args(["-c", "echo \"$0\" >&2", said]);
        run(&shell, install, directory.path()).is_ok()
    };
    assert!(passes("   Compiling bytes v1.12.0"));
    assert!(passes("warning: spurious network error"));
    assert!(!passes("warning: profile package spec did not match"));
    Ok(())
}

#[test]
fn an_installation_does_not_inherit_the_toolchain() -> Result<()> {
    let shell = Shell::new()?;
    let directory = shell.create_temp_dir()?;
    shell.set_var("CARGO_TARGET_DIR", directory.path());
    shell.set_var("RUSTUP_TOOLCHAIN", "stable");
    forget_unless(&shell, "a commit")?;
    let script = "test -z \"$RUSTUP_TOOLCHAIN\"";
    let install = shell.cmd("sh").args(["-c", script]);
    run(&shell, install, directory.path())
}
