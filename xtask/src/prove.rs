//! `cargo xtask test`: the checks of CI. With `--all` also those for a release, and with `--quick`
//! only those that a change can affect.
//!
//! **Invariant: a step builds what it runs**, so that it tests the checkout's code even if it is
//! the only step.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::process::ExitCode;

use anyhow::{Result, bail};
use xshell::{Shell, cmd};

use crate::artifacts::{self, Part};
use crate::changes::{self, Snapshot};
use crate::page::Build;
use crate::setup::{self, CHROMIUM, CURL, GIT, GRPCURL, KILL, Missing, NODE, PYTHON};
use crate::steps::{Background, Skipped, Steps};
use crate::suite::{self, Scope, Suite};
use crate::{
    clients, cluster_clients, component, etcd, javascript, lint, manual, mutants, outside, page,
    redis, reference, site, tools,
};

/// Which checks run.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Format, lint and test only what changed since the tests last passed.
    #[arg(long)]
    quick: bool,
    /// With --quick: check what changed since this git revision.
    #[arg(long, value_name = "REV", requires = "quick")]
    since: Option<String>,
    /// Also run the checks for a release: edge, packages, other systems, mutants, the site and more.
    #[arg(long, conflicts_with = "quick")]
    all: bool,
    /// Skip the tests that `cargo test` runs; use this if it has just passed.
    #[arg(long, conflicts_with = "quick")]
    rest: bool,
    /// Only the steps whose name contains this, including those of --all.
    #[arg(long)]
    only: Option<String>,
    /// Print the steps and exit.
    #[arg(long)]
    list: bool,
    /// Fail if a step is skipped.
    #[arg(long, env = "NORIKV_DENY_SKIPS")]
    deny_skips: bool,
}

/// The state that the steps of one run share.
struct Run<'a> {
    shell: &'a Shell,
    options: &'a Options,
    missing: OnceCell<Missing>,
    components: Background,
    extras: Background,
    manual_builds: Background,
    mutants: Background,
}

pub(crate) fn run(shell: &Shell, options: &Options) -> Result<ExitCode> {
    if shell.var_os(suite::BUDGET).is_none() {
        shell.set_var(suite::BUDGET, if options.all { "full" } else { "small" });
    }
    let run = Run {
        shell,
        options,
        missing: OnceCell::new(),
        components: Background::new(|| component::build(&tools::at_root()?).map(drop)),
        extras: Background::new(|| Part::Extras.prebuild(&tools::at_root()?)),
        manual_builds: Background::new(|| manual::builds::run(&tools::at_root()?)),
        mutants: Background::new(|| mutants::check(&tools::at_root()?)),
    };
    // Taken first: a file that changes during the run has not passed.
    let snapshot = Snapshot::take(shell);
    let mut steps = match &snapshot {
        Ok(snapshot) if options.quick => {
            let files = snapshot.changed_files(shell, options.since.as_deref())?;
            if files.is_empty() {
                let since = options.since.as_deref().unwrap_or("the tests last passed");
                println!("Nothing to test: no file has changed since {since}.");
                return Ok(ExitCode::SUCCESS);
            }
            run.quick_steps(&files)?
        }
        Err(error) if options.quick => bail!("--quick needs git and a checkout: {error}"),
        _ => run.all_steps(),
    };
    if let Some(part) = &options.only {
        steps.keep(part);
    } else if !options.all {
        steps.keep_everyday();
    }
    if options.list {
        steps.list();
        return Ok(ExitCode::SUCCESS);
    }
    let missing = setup::install(shell, steps.tools());
    let tally = steps.run(run.missing.get_or_init(|| missing))?;
    let is_complete = options.only.is_none() && options.since.is_none() && !options.rest;
    if let (Ok(snapshot), true) = (snapshot, is_complete && tally.failed == 0) {
        snapshot.mark_passed(shell)?;
    }
    Ok(tally.finish(options.deny_skips))
}

impl Run<'_> {
    /// All steps. Those that need the npm package come late, so that it is built by then.
    fn all_steps(&self) -> Steps<'_> {
        let shell = self.shell;
        let mut steps = Steps::default();
        steps.add("format", || format(shell));
        steps.add("build", || Part::Core.build_programs(shell));
        if !self.options.rest {
            steps.add("doctests", || suite::doctests(shell, Part::Core));
        }
        steps
            .add_background("npm build", |shell| javascript::build(shell).map(drop))
            .needs(&[NODE]);
        steps.add_background("web-demo", page::check).needs(&[NODE]);
        steps.add_background("layers", layers).needs(&[GIT]);
        // Last, since it keeps all cores busy once the foreground steps have ended.
        steps.add_background("lint", lint::workspace);
        steps
            .add(CORE_TESTS, || self.tests(Part::Core, None))
            .uses(&suite::TOOLS);
        let clients = || {
            Part::Core.build_programs(shell)?;
            clients::run(shell)
        };
        steps
            .add("clients in other languages", clients)
            .needs(&[CURL, KILL, NODE, PYTHON, setup::REDIS])
            .uses(&[GRPCURL, setup::HAPROXY])
            .for_releases();
        self.add_client_steps(&mut steps);
        self.add_redis_steps(&mut steps);
        steps
            .add("etcd: sample of the comparison", || {
                etcd::run(shell, None, &["sample"])
            })
            .needs(&[PYTHON]);
        steps
            .add("etcd: Kubernetes and Patroni", || {
                etcd::run(shell, None, &["kubernetes-kill", "patroni-password"])
            })
            .needs(&[PYTHON, setup::OPENSSL])
            .for_releases();
        steps
            .add("etcd: other clients, and snapshot files", || {
                etcd::run(
                    shell,
                    None,
                    &["clients", "patroni-3", "snapshots", "migration"],
                )
            })
            .needs(&[PYTHON, setup::OPENSSL])
            .for_releases();
        steps
            .add("released", || released(shell))
            .needs(&[PYTHON])
            .for_releases();
        let script = if self.options.all {
            "test"
        } else {
            "test:sample"
        };
        steps
            .add(NPM_TESTS, move || self.npm_package(script))
            .needs(&NPM_TOOLS);
        let commands = || {
            Part::Core.build_programs(shell)?;
            manual::run(shell, Part::Core)
        };
        steps
            .add("commands of the manual", commands)
            .needs(&[CURL, GIT, KILL, NODE, PYTHON])
            .uses(&[setup::PROMTOOL, setup::ETCDCTL]);
        steps
            .add("examples of the release", || {
                manual::released::run(shell, Part::Core)
            })
            .needs(&[CURL, GIT, KILL, NODE, PYTHON])
            .uses(&[setup::PROMTOOL, setup::ETCDCTL]);
        steps
            .add("references", || reference::run(shell, None, false))
            .needs(&[GIT]);
        self.add_release_steps(&mut steps);
        steps
    }

    /// The steps for the cluster's clients in Python and TypeScript.
    fn add_client_steps<'s>(&'s self, steps: &mut Steps<'s>) {
        let shell = self.shell;
        steps
            .add("Python client", || cluster_clients::check_python(shell))
            .needs(&[GIT, PYTHON]);
        steps
            .add("TypeScript client", || {
                cluster_clients::check_typescript(shell)?;
                cluster_clients::lint_scenarios(shell)
            })
            .needs(&[NODE]);
        steps
            .add("scenarios of the clients", || {
                cluster_clients::scenarios(shell, &[])
            })
            .needs(&[NODE, PYTHON]);
    }

    /// The steps that test the Redis port with other projects' software.
    fn add_redis_steps<'s>(&'s self, steps: &mut Steps<'s>) {
        let shell = self.shell;
        steps
            .add("Redis libraries: sample", || {
                redis::lint(shell)?;
                redis::run(shell, "libraries.py", &["sample"])
            })
            .needs(&[NODE, PYTHON]);
        steps
            .add("Redis libraries: rest", || {
                redis::run(shell, "libraries.py", &["rest"])
            })
            .needs(&[NODE, PYTHON, setup::PHP])
            .for_releases();
        let seeds = if self.options.all {
            "--seeds=5000"
        } else {
            "--seeds=300"
        };
        steps
            .add("Redis scripts against Valkey", move || {
                redis::run(shell, "differential.py", &[seeds])
            })
            .needs(&[NODE, PYTHON, setup::VALKEY]);
        steps
            .add("Redis benchmark", || {
                redis::run(shell, "benchmark.py", &["--smoke"])
            })
            .needs(&[NODE, PYTHON])
            .for_releases();
    }

    /// The steps of `--all`. They take long, and most build the workspace in a way of their own.
    fn add_release_steps<'s>(&'s self, steps: &mut Steps<'s>) {
        let shell = self.shell;
        steps
            .add("components", || self.components.finish())
            .for_releases();
        steps
            .add(EXTRA_TESTS, || self.tests(Part::Extras, None))
            .needs(&[CURL, KILL])
            .for_releases();
        let page = || {
            // The next steps mostly wait, and no longer need cargo's own copies of the programs.
            self.build_programs()?;
            if self.runs_all() && self.missing().reason(GIT.name).is_none() {
                self.manual_builds.start();
            }
            self.in_chromium()
        };
        steps
            .add("page in Chromium", page)
            .needs(&[NODE, CHROMIUM])
            .for_releases();
        steps
            .add("other bundlers and runtimes", || {
                self.npm_package("test:bundlers")
            })
            .needs(&NPM_TOOLS)
            .for_releases();
        steps
            .add("clients under Deno, Bun and Chromium", || {
                cluster_clients::in_other_runtimes(shell)
            })
            .needs(&[NODE, CHROMIUM])
            .for_releases();
        steps
            .add("web apps through a rolling restart", || {
                cluster_clients::web_apps(shell)
            })
            .needs(&[NODE, PYTHON])
            .for_releases();
        steps
            .add("clients through nginx and HAProxy", || {
                cluster_clients::through_proxies(shell)
            })
            .needs(&[NODE, PYTHON, setup::NGINX, setup::HAPROXY])
            .for_releases();
        steps
            .add("client benchmark", || {
                cluster_clients::check_benchmark(shell)
            })
            .needs(&[NODE, PYTHON])
            .for_releases();
        steps
            .add("builds of the manual", || self.manual_builds.finish())
            .needs(&[GIT])
            .uses(&[setup::ROCKSDB])
            .for_releases();
        let commands = || {
            self.components.finish()?;
            self.build_programs()?;
            page::build(shell, Build::Quick)?;
            manual::builds::harness(shell)?;
            manual::run(shell, Part::Extras)
        };
        steps
            .add("commands of edge, the demo and the harnesses", commands)
            .needs(&[CURL, GIT, KILL, NODE, PYTHON])
            .uses(&[setup::ROCKSDB, setup::ETCDCTL])
            .for_releases();
        let released = || {
            self.build_programs()?;
            manual::released::run(shell, Part::Extras)
        };
        steps
            .add("the release's examples of edge and the harnesses", released)
            .needs(&[GIT])
            .for_releases();
        steps
            .add("Spin's SDKs", || self.spin_sdks())
            .needs(&[CURL, KILL])
            .for_releases();
        steps
            .add("no_std builds", || lint::build_no_std(shell))
            .for_releases();
        steps
            .add("Windows and macOS", || lint::other_systems(shell))
            .for_releases();
        steps
            .add("each crate alone", || lint::each_alone(shell))
            .for_releases();
        steps
            .add("packages", || outside::packages(shell))
            .for_releases();
        steps
            .add("git URL", || outside::git(shell))
            .needs(&[GIT, KILL])
            .for_releases();
        steps
            .add("README examples", || outside::examples(shell))
            .needs(&[GIT])
            .for_releases();
        let site = || {
            page::build(shell, Build::Release)?;
            site::build(shell, Some(site::DEMO.as_ref())).map(drop)
        };
        steps
            .add("site", site)
            .needs(&[GIT, NODE])
            .uses(&[setup::MDBOOK])
            .for_releases();
        steps
            .add("mutants", || self.mutants.finish())
            .for_releases();
        // Last, so that no other step slows the test of the start-up time.
        steps
            .add("long tests of the simulator and the server", || {
                self.release_tests(Part::Core)
            })
            .uses(&[setup::PROMTOOL])
            .for_releases();
    }

    /// The steps that a change of `files` calls for.
    fn quick_steps(&self, files: &[String]) -> Result<Steps<'_>> {
        let (shell, workspace) = (self.shell, artifacts::workspace(self.shell)?);
        let affected = changes::affected(&workspace, files, |directory, names| {
            changes::mentions(shell, directory, names)
        });
        let [core, extras, xtask] = [Some(Part::Core), Some(Part::Extras), None].map(|part| {
            let packages = workspace.packages.iter();
            let own = packages.filter(|package| Part::of(&workspace, package) == part);
            let names = own.map(|package| package.name.to_string());
            BTreeSet::from_iter(names.filter(|name| affected.contains(name)))
        });
        let names = Vec::from_iter(affected.iter().map(String::as_str)).join(", ");
        println!(
            "Changed files: {}. Affected packages: [{names}].",
            files.len()
        );
        let mut steps = Steps::default();
        steps.add("format", || format(shell));
        if !core.is_empty() {
            steps.add("build", || Part::Core.build_programs(shell));
        }
        if !extras.is_empty() || !xtask.is_empty() {
            steps.add_background("lint", lint::workspace);
        } else if !core.is_empty() {
            steps.add_background("lint", lint::core);
        }
        // These tests also check the pages.
        steps.add_background("layers", layers);
        if !core.is_empty() {
            steps
                .add(CORE_TESTS, move || self.tests(Part::Core, Some(&core)))
                .uses(&suite::TOOLS);
        }
        if !extras.is_empty() {
            steps
                .add(EXTRA_TESTS, move || self.tests(Part::Extras, Some(&extras)))
                .needs(&[CURL, KILL]);
        }
        // `/ui` includes the TypeScript client.
        let is_page = |file: &String| {
            let directories = ["web-demo/", "/norikv-web/", "/clients/typescript/src/"];
            directories.iter().any(|directory| file.contains(directory))
        };
        if files.iter().any(is_page) {
            steps
                .add("page in Chromium", || self.in_chromium())
                .needs(&[NODE, CHROMIUM]);
        }
        let is_client = |file: &String| {
            let pages = ["python", "typescript"].map(|name| format!("docs/develop/{name}.md"));
            file.starts_with(cluster_clients::DIRECTORY) || pages.contains(file)
        };
        if files.iter().any(is_client) {
            self.add_client_steps(&mut steps);
        }
        let is_npm = |file: &String| {
            file.starts_with(javascript::DIRECTORY) || file == "docs/embed/javascript.md"
        };
        if files.iter().any(is_npm) {
            steps
                .add(NPM_TESTS, || self.npm_package("test"))
                .needs(&NPM_TOOLS);
        }
        Ok(steps)
    }

    /// Runs the tests of `part`, or only those of its `packages`.
    fn tests(&self, part: Part, packages: Option<&BTreeSet<String>>) -> Result<()> {
        let shell = self.shell;
        if part == Part::Extras {
            self.extras.wait();
            self.components.finish()?;
            Part::Core.build_programs(shell)?;
        }
        let mut binaries = part.build_tests(shell)?;
        binaries
            .retain(|binary| packages.is_none_or(|packages| packages.contains(&binary.package)));
        let scope = if self.options.quick {
            Scope::Quick
        } else if self.options.rest && part == Part::Core {
            Scope::Rest
        } else {
            Scope::Whole
        };
        let doctests = match part {
            Part::Extras if scope != Scope::Quick => suite::doctests(shell, part),
            // The core's are a step of their own, before the background steps take cargo's lock.
            Part::Core | Part::Extras => Ok(()),
        };
        // Tests of real processes often wait, which leaves processor time for later steps.
        if part == Part::Core && self.runs_all() {
            self.extras.start();
            self.mutants.start();
        }
        let missing = self.missing();
        let tests = Suite { missing, scope }.run(shell, &binaries);
        doctests.and(tests)
    }

    /// Lints and builds the applications of Spin's SDKs, and runs the tests that need them.
    fn spin_sdks(&self) -> Result<()> {
        let shell = self.shell;
        component::for_spin(shell, &["clippy", "--", "-D", "warnings"])?;
        component::build_for_spin(shell)?;
        self.build_programs()?;
        self.release_tests(Part::Extras)
    }

    /// Runs the tests of `part` that only `--all` runs.
    fn release_tests(&self, part: Part) -> Result<()> {
        let (missing, scope) = (self.missing(), Scope::Release);
        Suite { missing, scope }.run(self.shell, &part.build_tests(self.shell)?)
    }

    /// The page's own tests: they start the built page, drive it and keep a screenshot.
    fn in_chromium(&self) -> Result<()> {
        let shell = self.shell;
        self.components.finish()?;
        page::build(shell, Build::Release)?;
        self.build_programs()?;
        let programs = artifacts::programs(shell);
        let components = tools::target_dir(shell).join("components");
        let _dir = shell.push_dir("web-demo");
        let tests = cmd!(shell, "npm run --silent test")
            .env("CHROMIUM", tools::chromium(shell)?)
            .env("NORIKV_COMPONENTS", components)
            .env("EXAMPLES", programs.join("examples"))
            .env("NORIKV_BIN", programs.join("norikv"))
            .env("NORIKV_EDGE_BIN", programs.join("norikv-edge"));
        Ok(tests.run()?)
    }

    fn npm_package(&self, script: &str) -> Result<()> {
        javascript::build(self.shell)?;
        Part::Core.build_programs(self.shell)?;
        javascript::run(self.shell, script)
    }

    fn build_programs(&self) -> Result<()> {
        Part::Core.build_programs(self.shell)?;
        Part::Extras.build_programs(self.shell)
    }

    fn missing(&self) -> &Missing {
        self.missing.get_or_init(Missing::default)
    }

    /// Whether every step runs, so that one step may start the work of a later one.
    fn runs_all(&self) -> bool {
        self.options.all && self.options.only.is_none()
    }
}

fn format(shell: &Shell) -> Result<()> {
    cmd!(shell, "cargo fmt --all --check").run()?;
    let _dir = shell.push_dir(component::SPIN_SDK);
    Ok(cmd!(shell, "cargo fmt --all --check").run()?)
}

/// xtask's own tests, in the profile that has built its libraries already.
fn layers(shell: &Shell) -> Result<()> {
    Ok(cmd!(shell, "cargo test --quiet --profile dev -p xtask").run()?)
}

/// Opens the full set of the releases' data, and checks that no documented name has gone silently.
fn released(shell: &Shell) -> Result<()> {
    let check = shell.current_dir().join("../shared/released/check");
    if !shell.path_exists(&check) {
        let reason = "the data of the releases is not beside the checkout, in ../shared/released";
        return Err(Skipped(reason.to_owned()).into());
    }
    let norikv = artifacts::norikv(shell)?;
    // Its programs have another profile, and its timeouts do not allow for waiting for cargo's lock.
    let target = tools::target_dir(shell).join("released-programs");
    let check = cmd!(shell, "{check} all").env("CARGO_TARGET_DIR", target);
    Ok(check.env("NORIKV", norikv).run()?)
}

const CORE_TESTS: &str = "tests of the engine and the server";
const EXTRA_TESTS: &str = "tests of edge, conformance, bench and chaos";
const NPM_TESTS: &str = "npm package";
const NPM_TOOLS: [setup::Tool; 5] = [NODE, CHROMIUM, CURL, setup::FLOCK, setup::UNSHARE];
