//! Runs the Rust tests, including those that plain `cargo test` ignores.
//!
//! A test's `#[ignore = "…"]` says when it runs:
//!
//! | reason | runs |
//! |---|---|
//! | `needs NAME` | if the tool or the environment variable is there; otherwise it counts as skipped |
//! | names `cargo xtask test` | in the whole command, but not with `--quick` |
//! | names `cargo xtask nightly`, or begins with `by hand` | never here |

use std::env;
use std::time::Instant;

use anyhow::{Result, bail, ensure};
use xshell::{Shell, cmd};

use crate::artifacts::{self, Part, TestBinary};
use crate::setup::{self, Missing, Tool};
use crate::steps::Skipped;
use crate::tools;

/// The tools that single tests need.
pub(crate) const TOOLS: [Tool; 5] = [
    setup::CURL,
    setup::OPENSSL,
    setup::PROMTOOL,
    setup::SCRIPT,
    setup::UNSHARE,
];

/// Which ignored tests run.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Suite<'a> {
    pub(crate) missing: &'a Missing,
    /// Whether to leave out the tests with hundreds of seeds.
    pub(crate) is_quick: bool,
}

/// What happens to an ignored test.
#[derive(Debug, PartialEq, Eq)]
enum Decision {
    Run,
    /// It belongs to another command.
    Omit,
    Skip(String),
}

impl Suite<'_> {
    /// Runs all `binaries`, even after a failure, and prints the time of each.
    pub(crate) fn run(self, shell: &Shell, binaries: &[TestBinary]) -> Result<()> {
        let components = tools::target_dir(shell).join("components");
        let _components = shell.push_env("NORIKV_COMPONENTS", components);
        let _norikv = shell.push_env("NORIKV_BIN", artifacts::programs(shell).join("norikv"));
        let (mut failed, mut skipped) = (Vec::new(), Vec::new());
        for binary in binaries {
            let _folder = shell.push_dir(&binary.folder);
            let _manifest = shell.push_env("CARGO_MANIFEST_DIR", &binary.folder);
            let (path, name) = (
                &binary.path,
                format!("{} {}", binary.package, binary.target),
            );
            let mut left_out = Vec::new();
            for (test, reason) in ignored(shell, binary)? {
                match self.decide(&reason)? {
                    Decision::Run => continue,
                    Decision::Omit => println!("not a part of this run: {test} ({reason})"),
                    Decision::Skip(why) => skipped.push(format!("{name}: {why}")),
                }
                left_out.push(format!("--skip={test}"));
            }
            let start = Instant::now();
            let tests = cmd!(
                shell,
                "{path} --quiet --include-ignored --exact {left_out...}"
            );
            let outcome = tests.quiet().run();
            println!("--- {name}: {:.1} s", start.elapsed().as_secs_f64());
            failed.extend(outcome.is_err().then_some(name));
        }
        ensure!(failed.is_empty(), "tests failed: {}", failed.join(", "));
        Skipped::if_any(skipped)
    }

    fn decide(self, reason: &str) -> Result<Decision> {
        let lacking = match reason.strip_prefix("needs ") {
            Some(TESTDATA) if env::var_os(TESTDATA).is_some() => None,
            Some(TESTDATA) => Some(format!("set {TESTDATA}; see docs/raft-conformance.md")),
            Some(tool) if TOOLS.iter().any(|it| it.name == tool) => self.missing.reason(tool),
            None if reason.contains("`cargo xtask test`") && !self.is_quick => None,
            None if reason.contains("`cargo xtask ") || reason.starts_with("by hand") => {
                return Ok(Decision::Omit);
            }
            _ => bail!("a test is ignored with {reason:?}; see xtask/src/suite.rs"),
        };
        Ok(lacking.map_or(Decision::Run, Decision::Skip))
    }
}

/// Runs the examples in the documentation of `part`.
pub(crate) fn doctests(shell: &Shell, part: Part) -> Result<()> {
    let selection = part.selection(&artifacts::workspace(shell)?);
    let doctests = cmd!(
        shell,
        "cargo test --quiet --no-fail-fast --doc {selection...}"
    );
    Ok(doctests.quiet().run()?)
}

/// The ignored tests of `binary`, with their reasons.
fn ignored(shell: &Shell, binary: &TestBinary) -> Result<Vec<(String, String)>> {
    let path = &binary.path;
    let listed = cmd!(shell, "{path} --list --ignored").read()?;
    let names = listed.lines().filter_map(|it| it.strip_suffix(": test"));
    let names: Vec<&str> = names.collect();
    if names.is_empty() {
        return Ok(Vec::new());
    }
    // Only a run prints the reasons.
    let output = cmd!(shell, "{path} --exact {names...}").read()?;
    let tests = output.lines().filter_map(|line| {
        let (name, reason) = line.strip_prefix("test ")?.split_once(" ... ignored")?;
        Some((name.to_owned(), reason.trim_start_matches(", ").to_owned()))
    });
    Ok(tests.collect())
}

/// Names the folder with the public cases of other projects.
const TESTDATA: &str = "NORIKV_TESTDATA";

#[test]
fn the_reason_of_an_ignored_test_decides_whether_it_runs() {
    let missing = &Missing::default();
    let decide = |is_quick, reason| Suite { missing, is_quick }.decide(reason).ok();
    let seeds = "hundreds of seeds; `cargo xtask test` runs it";
    assert_eq!(decide(false, seeds), Some(Decision::Run));
    assert_eq!(decide(true, seeds), Some(Decision::Omit));
    assert_eq!(decide(false, "`cargo xtask nightly`"), Some(Decision::Omit));
    assert_eq!(decide(true, "needs curl"), Some(Decision::Run));
    assert_eq!(decide(false, "flaky"), None);
    assert_eq!(decide(false, "needs luck"), None);
}
