//! Runs the Rust tests, including those that plain `cargo test` ignores.
//!
//! A test's `#[ignore = "…"]` says when it runs:
//!
//! | reason | runs |
//! |---|---|
//! | `needs NAME` | not with `--quick`; it counts as skipped if the tool or the environment variable is missing |
//! | names `cargo xtask test` | in the whole command, but not with `--quick` |
//! | names `cargo xtask test --all` | in the step of `--all` that builds what it needs. The reason may begin with `needs NAME;` |
//! | names `cargo xtask nightly`, or begins with `by hand` | never here |

use std::io::{Read, Seek};
use std::process::{Child, Command, ExitStatus};
use std::sync::Mutex;
use std::time::{Duration, Instant};
use std::{env, thread};

use anyhow::{Result, bail, ensure};
use xshell::{Shell, cmd};

use crate::artifacts::{self, Part, TestBinary};
use crate::setup::{self, Missing, Tool};
use crate::steps::Skipped;
use crate::tools;

/// The tools that single tests need.
pub(crate) const TOOLS: [Tool; 6] = [
    setup::CURL,
    setup::ETCDCTL,
    setup::OPENSSL,
    setup::PROMTOOL,
    setup::SCRIPT,
    setup::UNSHARE,
];

/// A run of test binaries.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Suite<'a> {
    pub(crate) missing: &'a Missing,
    pub(crate) scope: Scope,
}

/// Which tests run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    /// Those that plain `cargo test` runs.
    Quick,
    /// All but those for a release.
    Whole,
    /// Those of `Whole` that plain `cargo test` ignores.
    Rest,
    /// Only those for a release.
    Release,
}

/// The result of one binary.
#[derive(Debug)]
struct Outcome {
    failed: Option<String>,
    skipped: Vec<String>,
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
    ///
    /// The tests of the hosts often wait, and those of the engine only compute. So the engine's run
    /// beside them, at a low priority.
    pub(crate) fn run(self, shell: &Shell, binaries: &[TestBinary]) -> Result<()> {
        let engine = shell.current_dir().join("engine-core");
        let (engine, hosts): (Vec<_>, Vec<_>) =
            (binaries.iter()).partition(|binary| binary.directory.starts_with(&engine));
        let budget = &shell.var(BUDGET)?;
        let engine = Mutex::new(engine.into_iter());
        let run_engine = || -> Vec<_> {
            let next = || engine.lock().ok()?.next();
            (std::iter::from_fn(next).map(|binary| self.run_one(binary, budget, "10"))).collect()
        };
        let outcomes = thread::scope(|scope| {
            let beside = scope.spawn(run_engine);
            let mut outcomes =
                Vec::from_iter(hosts.iter().map(|binary| self.run_one(binary, budget, "0")));
            outcomes.extend(run_engine());
            outcomes.extend(beside.join().expect("the runner does not panic"));
            outcomes
        });
        let outcomes = outcomes.into_iter().collect::<Result<Vec<_>>>()?;
        let failed = Vec::from_iter(
            outcomes
                .iter()
                .filter_map(|outcome| outcome.failed.as_deref()),
        );
        ensure!(failed.is_empty(), "tests failed: {}", failed.join(", "));
        Skipped::if_any(outcomes.into_iter().flat_map(|outcome| outcome.skipped))
    }

    fn run_one(self, binary: &TestBinary, budget: &str, niceness: &str) -> Result<Outcome> {
        let shell = &tools::at_root()?;
        let components = tools::target_dir(shell).join("components");
        shell.set_var(BUDGET, budget);
        shell.set_var("NORIKV_COMPONENTS", components);
        shell.set_var("NORIKV_BIN", artifacts::programs(shell).join("norikv"));
        shell.set_var("CARGO_MANIFEST_DIR", &binary.directory);
        shell.change_dir(&binary.directory);
        let (path, name) = (
            &binary.path,
            format!("{} {}", binary.package, binary.target),
        );
        let mut outcome = Outcome {
            failed: None,
            skipped: Vec::new(),
        };
        let (mut chosen, mut left_out, mut report) = (Vec::new(), Vec::new(), String::new());
        for (test, reason) in ignored(shell, binary)? {
            match self.decide(&reason)? {
                Decision::Run => {
                    chosen.push(test);
                    continue;
                }
                // The runner counts them; listing hundreds would bury the results.
                Decision::Omit if self.scope == Scope::Quick => {}
                Decision::Omit => report += &format!("not a part of this run: {test} ({reason})\n"),
                Decision::Skip(cause) => outcome.skipped.push(format!("{name}: {cause}")),
            }
            left_out.push(format!("--skip={test}"));
        }
        let filters = match self.scope {
            Scope::Quick | Scope::Whole => left_out,
            Scope::Rest | Scope::Release if chosen.is_empty() => return Ok(outcome),
            Scope::Rest | Scope::Release => chosen,
        };
        // The server's tests mostly wait for their processes, so two of them can share a core.
        if binary.package == "norikv-server" && env::var_os("RUST_TEST_THREADS").is_none() {
            let threads = 2 * thread::available_parallelism()?.get();
            shell.set_var("RUST_TEST_THREADS", threads.to_string());
        }
        let start = Instant::now();
        let tests = cmd!(
            shell,
            "nice -n {niceness} {path} --quiet --include-ignored --exact {filters...}"
        );
        // A file, since a process that a test has left behind would keep a pipe open.
        let mut log = tempfile::tempfile()?;
        let child = Command::from(tests)
            .stdout(log.try_clone()?)
            .stderr(log.try_clone()?)
            .spawn()?;
        // The output of a killed binary names the tests that still ran.
        let status = wait_or_kill(child, time_limit(budget))?;
        let mut said = Vec::new();
        log.rewind()?;
        log.read_to_end(&mut said)?;
        let (said, seconds) = (
            String::from_utf8_lossy(&said),
            start.elapsed().as_secs_f64(),
        );
        println!("{report}{said}--- {name}: {seconds:.1} s");
        outcome.failed = (!status.success()).then_some(name);
        Ok(outcome)
    }

    fn decide(self, reason: &str) -> Result<Decision> {
        let is_for_releases = reason.contains("`cargo xtask test --all`");
        if is_for_releases != (self.scope == Scope::Release) {
            return Ok(Decision::Omit);
        }
        let first_clause = reason.split_once(';').map_or(reason, |(first, _)| first);
        let lacking = match first_clause.strip_prefix("needs ") {
            Some(TESTDATA) if env::var_os(TESTDATA).is_some() => None,
            Some(TESTDATA) => Some(format!(
                "set {TESTDATA}; see docs/internals/raft-conformance.md"
            )),
            Some(tool) if TOOLS.iter().any(|known| known.name == tool) => self.missing.reason(tool),
            None if is_for_releases || reason.contains("`cargo xtask test`") => None,
            None if reason.contains("`cargo xtask ") || reason.starts_with("by hand") => {
                return Ok(Decision::Omit);
            }
            _ => bail!("a test is ignored with {reason:?}; see xtask/src/suite.rs"),
        };
        if self.scope == Scope::Quick {
            return Ok(Decision::Omit);
        }
        Ok(lacking.map_or(Decision::Run, Decision::Skip))
    }
}

/// Runs the examples in the documentation of `part`.
///
/// With `--doc` cargo would leave the harness out, and so build every library in another way. The
/// filter matches only the names of examples.
pub(crate) fn doctests(shell: &Shell, part: Part) -> Result<()> {
    let selection = part.selection();
    let doctests = cmd!(
        shell,
        "cargo test --quiet --no-fail-fast {selection...} -- '(line'"
    );
    Ok(doctests.quiet().run()?)
}

/// A test binary that runs for this long hangs. In CI, the other steps can then still finish.
fn time_limit(budget: &str) -> Duration {
    Duration::from_mins(if budget == "full" { 240 } else { 30 })
}

fn wait_or_kill(mut child: Child, limit: Duration) -> Result<ExitStatus> {
    let start = Instant::now();
    while child.try_wait()?.is_none() {
        if start.elapsed() > limit {
            println!("Killing the following tests, which still run after {limit:?}.");
            child.kill()?;
            break;
        }
        thread::sleep(Duration::from_millis(20));
    }
    Ok(child.wait()?)
}

/// The ignored tests of `binary`, with their reasons.
fn ignored(shell: &Shell, binary: &TestBinary) -> Result<Vec<(String, String)>> {
    let path = &binary.path;
    let listed = cmd!(shell, "{path} --list --ignored").read()?;
    let names = listed
        .lines()
        .filter_map(|line| line.strip_suffix(": test"));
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

/// Selects how many seeds, crash points and property cases run: see `norikv-test-support`.
pub(crate) const BUDGET: &str = "NORIKV_TEST_BUDGET";
/// Names the directory with the public cases of other projects.
const TESTDATA: &str = "NORIKV_TESTDATA";

#[test]
fn the_reason_of_an_ignored_test_decides_whether_it_runs() {
    let missing = &Missing::default();
    let decide = |scope, reason| Suite { missing, scope }.decide(reason).ok();
    let seeds = "hundreds of seeds; `cargo xtask test` runs it";
    assert_eq!(decide(Scope::Whole, seeds), Some(Decision::Run));
    assert_eq!(decide(Scope::Rest, seeds), Some(Decision::Run));
    assert_eq!(decide(Scope::Quick, seeds), Some(Decision::Omit));
    assert_eq!(decide(Scope::Release, seeds), Some(Decision::Omit));
    let processes = "starts processes; `cargo xtask test` runs it";
    assert_eq!(decide(Scope::Quick, processes), Some(Decision::Omit));
    assert_eq!(decide(Scope::Rest, processes), Some(Decision::Run));
    let release = "`cargo xtask test --all` runs it";
    assert_eq!(decide(Scope::Whole, release), Some(Decision::Omit));
    assert_eq!(decide(Scope::Release, release), Some(Decision::Run));
    let both = "needs curl; `cargo xtask test --all` runs it";
    assert_eq!(decide(Scope::Whole, both), Some(Decision::Omit));
    assert_eq!(decide(Scope::Release, both), Some(Decision::Run));
    let unknown = "needs luck; `cargo xtask test --all` runs it";
    assert_eq!(decide(Scope::Release, unknown), None);
    let nightly = "`cargo xtask nightly`";
    assert_eq!(decide(Scope::Whole, nightly), Some(Decision::Omit));
    assert_eq!(decide(Scope::Whole, "needs curl"), Some(Decision::Run));
    assert_eq!(decide(Scope::Quick, "needs curl"), Some(Decision::Omit));
    assert_eq!(decide(Scope::Whole, "flaky"), None);
    assert_eq!(decide(Scope::Whole, "needs luck"), None);
}

#[test]
fn a_binary_that_hangs_is_killed_and_fails() -> Result<()> {
    let child = Command::new("sleep").arg("60").spawn()?;
    assert!(!wait_or_kill(child, Duration::ZERO)?.success());
    Ok(())
}
