//! Tests that take too long to run for every change, or need a nightly compiler: Miri, loom,
//! cargo-fuzz, schemathesis, many seeds, rolling upgrades, membership changes and a soak test.
//!
//! **Invariant: a run fails unless every step has passed.** It reports how long each step took.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail};
use xshell::{Shell, cmd};

use crate::setup::Missing;
use crate::steps::Steps;
use crate::{cluster_clients, component, lint, tools, upgrade};

/// Durations and sizes of the nightly checks.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Options {
    /// Seconds per fuzz target.
    #[arg(long, default_value_t = 300)]
    seconds: u64,
    /// Number of seeds for the cluster world; the storage and gossip worlds get ten times as many.
    #[arg(long, default_value_t = 3_000)]
    seeds: u64,
    /// Cases per property test in the storage crates.
    #[arg(long, default_value_t = 2_000)]
    cases: u64,
    /// Minutes per rolling upgrade.
    #[arg(long, default_value_t = 5)]
    upgrade_minutes: u32,
    /// Minutes of membership churn.
    #[arg(long, default_value_t = 30)]
    cluster_minutes: u32,
    /// Minutes per transaction test on real processes.
    #[arg(long, default_value_t = 10)]
    transaction_minutes: u32,
    /// Minutes of the soak test.
    #[arg(long, default_value_t = 60)]
    soak_minutes: u32,
    /// Random schemathesis requests per operation.
    #[arg(long, default_value_t = 300)]
    examples: u32,
    /// Let schemathesis test this `norikv` instead of building one.
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
    /// The first seed [default: a new one each minute]
    #[arg(long)]
    from: Option<u64>,
    /// Only the steps whose name contains this. To select fuzz targets, begin with `fuzz`.
    #[arg(long)]
    only: Option<String>,
    /// Print the steps and exit.
    #[arg(long)]
    list: bool,
}

/// Runs the steps, or those whose name contains `only`.
pub(crate) fn run(shell: &Shell, options: &Options) -> Result<ExitCode> {
    shell.set_var(crate::suite::BUDGET, "full");
    let mut steps = Steps::default();
    steps.add("Miri: the skiplist", || miri(shell, &["nori-skiplist"], ""));
    steps.add("Miri: the skiplist, 32 bits", || {
        let other = ["nori-skiplist", "--lib", "--target", NARROW_TARGET];
        miri(shell, &other, "")
    });
    for (package, filter) in CODECS {
        let name = format!("Miri: {package} {filter}");
        steps.add(name, move || miri(shell, &[package, "--lib"], filter));
    }
    steps.add("loom: the skiplist", || loom(shell));
    steps.add("a month of backups", || month_of_backups(shell));
    steps.add("100 rounds of corruption on all nodes", || {
        corruption_rounds(shell)
    });
    steps.add("random inputs on stable Rust", || random_inputs(shell));
    // Listing the bodies compiles them.
    if (options.only.as_ref()).is_none_or(|part| part.starts_with("fuzz")) {
        let target = tools::target_dir(shell).join("fuzz");
        steps.add("fuzz: lint", move || lint::standalone(shell, FUZZ, &target));
        for body in bodies(shell)? {
            let name = format!("fuzz: {body}");
            steps.add(name, move || fuzz(shell, &body, options.seconds));
        }
    }
    let from = options.from.unwrap_or_else(seed_of_now);
    for (world, seeds) in [
        ("cluster", options.seeds),
        ("storage", options.seeds * 10),
        ("gossip", options.seeds * 10),
    ] {
        let range = (from, from + seeds);
        let name = format!("{world} world: seeds {} to {}", range.0, range.1 - 1);
        steps.add(name, move || simulate(shell, world, range));
    }
    let name = format!(
        "upgrades from {}: seeds {from} and {}",
        upgrade::RELEASE,
        from + 1
    );
    steps.add(name, move || {
        upgrade::run(shell, from, options.upgrade_minutes)
    });
    let minutes = options.cluster_minutes;
    steps.add(format!("members come and go: seed {from}"), move || {
        members(shell, from, minutes)
    });
    for (name, flag) in [
        ("under faults, three nodes", "--nodes=3"),
        ("under faults, five nodes", "--nodes=5"),
        ("with 150 ms between nodes", "--delay-ms=150"),
    ] {
        steps.add(format!("transactions {name}: seed {from}"), move || {
            transactions(shell, flag, from, options.transaction_minutes)
        });
    }
    steps.add(format!("soak: seed {from}"), move || {
        soak(shell, from, options.soak_minutes)
    });
    steps.add("membership: figures of 10,000 members", || figures(shell));
    let name = format!("storage models: {} cases", options.cases);
    steps.add(name, || models(shell, options.cases));
    steps.add("the store at every crash point", || crash_points(shell));
    steps.add("200 seeds on every host", || every_host(shell));
    let name = format!("schemathesis: the HTTP routes, seed {from}");
    steps.add(name, move || schemathesis(shell, options, from));
    steps.add("the component ended anywhere", || ended_anywhere(shell));
    steps.add("10,000 increments by each client", || {
        cluster_clients::scenarios(shell, &["--increments=10000", "--faults=6"])
    });
    steps.add("100 kills of tabs and browsers", || killed_browsers(shell));
    if let Some(part) = &options.only {
        steps.keep(part);
    }
    if options.list {
        steps.list();
        return Ok(ExitCode::SUCCESS);
    }
    // Check the tools before any step runs for hours.
    if steps.have("Miri") {
        ensure_miri(shell)?;
    }
    if steps.have("fuzz") {
        ensure_cargo_fuzz(shell)?;
    }
    Ok(steps.run(&Missing::default())?.finish(true))
}

fn miri(shell: &Shell, package: &[&str], filter: &str) -> Result<()> {
    // Miri takes a thousand times as long: the models get few cases.
    let _cases = shell.push_env("PROPTEST_CASES", "4");
    // Miri wraps rustc itself.
    let _wrapper = shell.push_env("CARGO_BUILD_RUSTC_WORKSPACE_WRAPPER", "");
    // proptest asks for the current directory.
    let _flags = shell.push_env("MIRIFLAGS", "-Zmiri-disable-isolation");
    let _target = shell.push_env("CARGO_TARGET_DIR", tools::target_dir(shell).join("miri"));
    let filter: &[&str] = if filter.is_empty() { &[] } else { &[filter] };
    Ok(cmd!(
        shell,
        "cargo +nightly miri test -p {package...} {filter...}"
    )
    .run()?)
}

/// Runs the tests that replay a corpus, each with ten seconds of generated inputs.
fn random_inputs(shell: &Shell) -> Result<()> {
    let _seconds = shell.push_env("NORI_FUZZ_SECONDS", "10");
    Ok(cmd!(shell, "cargo test --tests fuzz::").run()?)
}

fn loom(shell: &Shell) -> Result<()> {
    let _cfg = shell.push_env("RUSTFLAGS", "--cfg loom");
    let _target = shell.push_env("CARGO_TARGET_DIR", tools::target_dir(shell).join("loom"));
    Ok(cmd!(shell, "cargo test --profile ci -p nori-skiplist --lib loom").run()?)
}

/// The names of the fuzz bodies, as `CRATE/NAME`.
fn bodies(shell: &Shell) -> Result<Vec<String>> {
    let _target = shell.push_env("CARGO_TARGET_DIR", tools::target_dir(shell).join("fuzz"));
    let listed = cmd!(
        shell,
        "cargo run --quiet --manifest-path {FUZZ}/Cargo.toml --example bodies"
    )
    .read()?;
    Ok(listed.lines().map(String::from).collect())
}

fn fuzz(shell: &Shell, body: &str, seconds: u64) -> Result<()> {
    let _body = shell.push_env("NORIKV_FUZZ_BODY", body);
    let target = tools::target_dir(shell).join("fuzz");
    let found = target.join("corpus").join(body);
    shell.create_dir(&found)?;
    let crashes = format!("{}/", target.join("artifacts").join(body).display());
    shell.create_dir(&crashes)?;
    let (owner, name) = body.split_once('/').context("a body has a crate")?;
    let committed = format!("engine-core/{owner}/corpus/{name}");
    let seeds: &[&str] = if shell.path_exists(&committed) {
        &[&committed]
    } else {
        &[]
    };
    let seconds = seconds.to_string();
    cmd!(
        shell,
        "cargo +nightly fuzz run --fuzz-dir {FUZZ} --target-dir {target} body {found} {seeds...}
         -- -max_total_time={seconds} -timeout=20 -rss_limit_mb=2048 -artifact_prefix={crashes}
         -print_final_stats=1 -verbosity=0"
    )
    .run()
    .with_context(|| format!("what breaks {body} lies in {crashes}"))
}

fn simulate(shell: &Shell, world: &str, (from, to): (u64, u64)) -> Result<()> {
    if world == "cluster" {
        let seeds = format!("{from}..{}", to - 1);
        let run = cmd!(
            shell,
            "cargo run --quiet --profile ci -p norikv-sim --example run -- {seeds}"
        );
        return Ok(run.ignore_stdout().run()?);
    }
    let variable = format!("NORIKV_SIM_{}_SEEDS", world.to_uppercase());
    let _seeds = shell.push_env(variable, format!("{from}..{to}"));
    Ok(cmd!(
        shell,
        "cargo test --quiet --profile ci -p norikv-sim --test it {world} -- --include-ignored"
    )
    .run()?)
}

/// Real processes join a cluster, get lost, leave and restart while clients use it.
fn members(shell: &Shell, seed: u64, minutes: u32) -> Result<()> {
    let [norikv, chaos] = tools::build_chaos(shell)?;
    let (seed, minutes) = (seed.to_string(), minutes.to_string());
    Ok(cmd!(
        shell,
        "{chaos} cluster --binary {norikv} --minutes {minutes} --seed {seed}"
    )
    .run()?)
}

/// Real processes run a bank, list-append transactions and backups.
fn transactions(shell: &Shell, flag: &str, seed: u64, minutes: u32) -> Result<()> {
    let [norikv, chaos] = tools::build_chaos(shell)?;
    let (seed, minutes) = (seed.to_string(), minutes.to_string());
    Ok(cmd!(
        shell,
        "{chaos} transactions --binary {norikv} --minutes {minutes} --seed {seed} {flag}"
    )
    .run()?)
}

/// Ages real processes with default settings, and plots their resources in the target directory.
fn soak(shell: &Shell, seed: u64, minutes: u32) -> Result<()> {
    let [norikv, chaos] = tools::build_chaos(shell)?;
    let (seed, minutes) = (seed.to_string(), minutes.to_string());
    let plot = tools::target_dir(shell).join("soak.svg");
    Ok(cmd!(
        shell,
        "{chaos} soak --binary {norikv} --minutes {minutes} --seed {seed} --plot {plot}"
    )
    .run()?)
}

/// Measures the figures of `docs/internals/membership.md` for 10,000 members. Needs 8 GB.
fn figures(shell: &Shell) -> Result<()> {
    Ok(cmd!(
        shell,
        "cargo run --quiet --profile ci -p norikv-sim --example gossip_figures -- 10000"
    )
    .run()?)
}

/// The model tests of the storage crates, with new random cases in each run.
fn models(shell: &Shell, cases: u64) -> Result<()> {
    let _cases = shell.push_env("PROPTEST_CASES", cases.to_string());
    Ok(cmd!(
        shell,
        "cargo test --quiet --profile ci -p nori-skiplist -p nori-lsm -p nori-sstable -p nori-wal"
    )
    .run()?)
}

/// The long scripts of the store's crash tests. The tests for a change run the short ones.
fn crash_points(shell: &Shell) -> Result<()> {
    Ok(cmd!(
        shell,
        "cargo test --quiet -p nori-lsm --test it exhaustive:: -- --ignored"
    )
    .run()?)
}

/// The backup units with their own numbers.
fn month_of_backups(shell: &Shell) -> Result<()> {
    let _scale = shell.push_env("NORIKV_BACKUPS_A_DAY", "144");
    let test = cmd!(shell, "cargo test --profile ci -p norikv-server --test it");
    Ok(test.args(["--", "--ignored", "backup::month"]).run()?)
}

fn corruption_rounds(shell: &Shell) -> Result<()> {
    let _rounds = shell.push_env("NORIKV_CORRUPTION_ROUNDS", "100");
    let test = cmd!(shell, "cargo test --profile ci -p norikv-server --test it");
    Ok(test
        .args(["--", "--ignored", "--nocapture"])
        .args(["corruption::rounds", "repair_among_kills"])
        .run()?)
}

/// Compares the simulator's hashes in Node, in Chromium, under wasmtime and natively.
fn every_host(shell: &Shell) -> Result<()> {
    let _seeds = shell.push_env("NORIKV_COMPARED_SEEDS", "200");
    Ok(cmd!(shell, "cargo xtask test --only Chromium --deny-skips").run()?)
}

/// Requests that are generated from the OpenAPI document, against real clusters.
fn schemathesis(shell: &Shell, options: &Options, seed: u64) -> Result<()> {
    if options.binary.is_none() {
        cmd!(shell, "cargo build --profile ci -p norikv-server").run()?;
    }
    let norikv =
        (options.binary.clone()).unwrap_or_else(|| tools::target_dir(shell).join("ci/norikv"));
    let venv = tools::target_dir(shell).join("schemathesis");
    let (seed, examples) = (seed.to_string(), options.examples.to_string());
    Ok(cmd!(
        shell,
        "bash {SCHEMATHESIS} {norikv} {venv} {seed} {examples}"
    )
    .run()?)
}

/// The component's crash tests, at every point. The tests for a change cover only some of them.
fn ended_anywhere(shell: &Shell) -> Result<()> {
    component::build(shell)?;
    let _components = shell.push_env(
        "NORIKV_COMPONENTS",
        tools::target_dir(shell).join("components"),
    );
    let _every = shell.push_env("NORIKV_EVERY_END", "1");
    Ok(cmd!(
        shell,
        "cargo test --quiet --profile ci -p norikv-edge --test it component_crash"
    )
    .run()?)
}

fn killed_browsers(shell: &Shell) -> Result<()> {
    let _kills = shell.push_env("NORIKV_KILLS", "100");
    Ok(cmd!(shell, "cargo xtask test --all --only npm --deny-skips").run()?)
}

fn ensure_miri(shell: &Shell) -> Result<()> {
    let found = cmd!(shell, "cargo +nightly miri --version");
    if found.quiet().ignore_stdout().ignore_stderr().run().is_err() {
        bail!(
            "a nightly compiler with Miri is missing: rustup toolchain install nightly \
             --component miri,rust-src"
        );
    }
    Ok(())
}

fn ensure_cargo_fuzz(shell: &Shell) -> Result<()> {
    let found = cmd!(shell, "cargo fuzz --version");
    if found.quiet().ignore_stdout().ignore_stderr().run().is_err() {
        cmd!(shell, "cargo install --locked cargo-fuzz").run()?;
    }
    Ok(())
}

/// A hundred seeds for each minute since 1970, so that two nights have no seed in common.
fn seed_of_now() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |since| since.as_secs() / 60 * 100)
}

/// Where cargo-fuzz's targets are.
const FUZZ: &str = "xtask/fuzz";
/// The script that installs and runs schemathesis.
const SCHEMATHESIS: &str = "host-native/server/norikv-transport-http/schemathesis/run.sh";
/// A target with 32-bit pointers, which Miri interprets on any machine.
const NARROW_TARGET: &str = "i686-unknown-linux-gnu";
/// What Miri can get through of the codecs.
const CODECS: [(&str, &str); 3] = [
    ("nori-lsm", "varint::tests"),
    ("norikv-types", "varint::tests"),
    ("nori-sstable", "key::tests"),
];
