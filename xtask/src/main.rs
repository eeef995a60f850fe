//! The project's own automation.
//!
//! `cargo xtask test` runs the checks of CI, `cargo xtask web` builds and serves the page, and
//! `cargo xtask docs` the manual. `cargo xtask test` installs the tools that it can. For the others it
//! names the command that does.
#![forbid(unsafe_code)]
#![expect(
    clippy::print_stdout,
    reason = "a command-line tool talks to its terminal"
)]

mod artifacts;
mod changes;
mod clients;
mod cluster_clients;
mod component;
mod etcd;
mod guests;
mod javascript;
#[cfg(test)]
mod layers;
mod lint;
mod manual;
mod mutants;
mod nightly;
mod outside;
mod page;
#[cfg(test)]
mod pages;
mod prove;
mod redis;
mod reference;
mod setup;
mod site;
mod steps;
mod suite;
mod tools;
mod upgrade;

use std::env;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{self, ExitCode};

use clap::{Parser, Subcommand};

/// Build, test and release tasks for NoriKV.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run `cargo test`, the lints, and the tests that need other tools or more time.
    Test(prove::Options),
    /// Build the demo and serve it; prints the address.
    Web {
        /// Build into web-demo/dist and exit.
        #[arg(long)]
        build_only: bool,
        /// Build the smallest download, for publishing. It takes about twice as long.
        #[arg(long)]
        release: bool,
        /// Port on 127.0.0.1.
        #[arg(long, default_value_t = 4173)]
        port: u16,
    },
    /// Build the manual as a site, check its links and serve it; prints the address.
    Docs {
        /// Build into site/html in the target directory and exit.
        #[arg(long)]
        build_only: bool,
        /// Port on 127.0.0.1.
        #[arg(long, default_value_t = 4174)]
        port: u16,
        /// Directory of the built demo [default: web-demo/dist, if it exists]
        #[arg(long, value_name = "FOLDER")]
        demo: Option<PathBuf>,
    },
    /// Check that the CLI, configuration and metrics references are up to date.
    Reference {
        /// Regenerate the pages in docs/reference.
        #[arg(long)]
        write: bool,
        /// Use this `norikv` instead of building one.
        #[arg(long, value_name = "FILE")]
        binary: Option<PathBuf>,
    },
    /// Build the WebAssembly components into target/components, and the guests of
    /// keyvalue-conformance if their sources changed.
    Component {
        /// Only this component, such as `visits`.
        name: Option<String>,
    },
    /// Build the npm package `norikv` into target/npm; prints the tarball's path.
    Npm,
    /// Measure the CPU time per get of the Python and TypeScript clients, redis-py and ioredis.
    BenchClients {
        /// Start this `norikv` instead of building one.
        #[arg(long, value_name = "FILE")]
        binary: Option<PathBuf>,
    },
    /// Run etcd's own client tests, Kubernetes, Patroni and other applications against five nodes.
    Etcd {
        /// Only these scenarios; see xtask/etcd/acceptance.py.
        scenarios: Vec<String>,
        /// The norikv binary. By default it is built.
        #[arg(long)]
        binary: Option<PathBuf>,
    },
    /// Compare namespaces with etcd, and plot the results in the target directory.
    BenchEtcd {
        /// Only these of `speed`, `distance`, `breadth`, `watchers`, `idle` and `large`.
        parts: Vec<String>,
        /// The norikv binary. By default a release is built.
        #[arg(long)]
        binary: Option<PathBuf>,
    },
    /// Run a quiet tenant beside hostile ones, and fail if it loses anything.
    BenchIsolation {
        /// Only these workloads.
        workloads: Vec<String>,
        /// The norikv binary. By default a release is built.
        #[arg(long)]
        binary: Option<PathBuf>,
        /// Put the table and the plot into the manual.
        #[arg(long, conflicts_with = "workloads")]
        write: bool,
    },
    /// Run the checks that are too slow for every change: Miri, loom, cargo-fuzz, long simulations,
    /// rolling upgrades and membership churn.
    Nightly(nightly::Options),
    /// Inject bugs one at a time, and count the seeds that the simulator needs to detect each.
    Mutants {
        /// Only these mutants, or those of these crates or worlds.
        names: Vec<String>,
        /// Number of seeds to try before a mutant counts as a survivor.
        #[arg(long, default_value_t = 2_000)]
        max: u64,
        /// Write the table to the page of recorded results.
        #[arg(long)]
        write: bool,
        /// The page for `--write`, relative to the repository root.
        #[arg(long, value_name = "FILE", default_value = "xtask/mutant-results.md")]
        page: String,
    },
}

fn main() -> anyhow::Result<ExitCode> {
    forget_own_package()?;
    let shell = tools::at_root()?;
    let done = match Cli::parse().command {
        Command::Test(options) => return prove::run(&shell, &options),
        Command::Web {
            build_only,
            release,
            port,
        } => {
            let kind = if release {
                page::Build::Release
            } else {
                page::Build::Quick
            };
            page::set_up(&shell)?;
            page::build(&shell, kind)?;
            if build_only {
                Ok(())
            } else {
                page::serve(&shell, port)
            }
        }
        Command::Docs {
            build_only,
            port,
            demo,
        } => {
            let built = Some(Path::new(site::DEMO)).filter(|demo| shell.path_exists(demo));
            let demo = demo.as_deref().or(built);
            if demo.is_none() {
                println!("The site has no demo; `cargo xtask web --build-only` builds it.");
            }
            let directory = site::build(&shell, demo)?;
            if build_only {
                Ok(())
            } else {
                site::serve(&directory, port)
            }
        }
        Command::Reference { write, binary } => reference::run(&shell, binary, write),
        Command::Mutants {
            names,
            max,
            write,
            page,
        } => mutants::run(&shell, &names, max, write.then_some(&page)),
        Command::Npm => javascript::build(&shell).map(|tarball| println!("{}", tarball.display())),
        Command::BenchClients { binary } => cluster_clients::benchmark(&shell, binary),
        Command::Etcd { scenarios, binary } => etcd::run(&shell, binary, &scenarios),
        Command::BenchEtcd { parts, binary } => etcd::benchmark(&shell, binary, &parts),
        Command::BenchIsolation {
            workloads,
            binary,
            write,
        } => etcd::isolation(&shell, binary, &workloads, write),
        Command::Nightly(options) => return nightly::run(&shell, &options),
        Command::Component { name: Some(name) } => {
            println!("{}", component::build_one(&shell, &name)?.display());
            Ok(())
        }
        Command::Component { name: None } => {
            guests::build(&shell)?;
            for path in [
                component::build(&shell)?,
                component::build_for_spin(&shell)?,
            ]
            .concat()
            {
                println!("{}", path.display());
            }
            Ok(())
        }
    };
    done.map(|()| ExitCode::SUCCESS)
}

/// Restarts this process without the variables with which `cargo run` describes this package. Build
/// scripts, such as ring's, watch them: the steps would rebuild what plain `cargo` has built.
fn forget_own_package() -> anyhow::Result<()> {
    let describes_package = |name: &OsString| {
        let name = name.as_encoded_bytes();
        name.starts_with(b"CARGO_PKG_") || name.starts_with(b"CARGO_MANIFEST_")
    };
    let (own, others): (Vec<_>, Vec<_>) =
        env::vars_os().partition(|(name, _)| describes_package(name));
    if own.is_empty() {
        return Ok(());
    }
    let mut again = process::Command::new(env::current_exe()?);
    again.args(env::args_os().skip(1)).env_clear().envs(others);
    Err(again.exec().into())
}
