//! Checks that the examples of the latest release still work, as git has them.
//!
//! Something runs each block of today's pages, so only the examples that have changed since need a
//! check:
//!
//! | example | check |
//! |---|---|
//! | Rust | it runs as a doctest, with today's libraries |
//! | on a page that [`super::run`] follows | the released page is followed, with today's notes |
//! | a command of our programs on another page | today's program parses it |
//! | any other | it fails: keep it in today's pages, or add it to [`BREAKS`] |

mod doctests;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use xshell::{Shell, cmd};

use super::cargo::Workspace;
use super::markdown::{self, Code};
use super::reader::Reader;
use super::terminal::Terminal;
use super::{judge, pages};
use crate::artifacts::Part;
use crate::steps::Skipped;
use crate::tools;
use crate::upgrade::{self, RELEASE, RELEASE_VERSION};

/// An example of the release that no longer works, on purpose.
struct Break {
    /// Its page, by the path in the release.
    page: &'static str,
    /// A part of its block.
    code: &'static str,
    /// A part of its entry in the changelog, which gives the upgrade step.
    changelog: &'static str,
}

/// Empty this list at each release.
const BREAKS: &[Break] = &[
    Break {
        page: "docs/develop/grpc.md",
        code: "loadSync",
        changelog: "grpc-js cannot use TLS with an IP address",
    },
    Break {
        page: "docs/develop/redis.md",
        code: "redis = \"10.0.0.1:6379\"",
        changelog: "A Redis port requires `redis_scripts`",
    },
    Break {
        page: "docs/operate/certificates.md",
        code: "scp cluster/authority/ca.crt",
        changelog: "no longer copies `authority/ca.crt` to the nodes",
    },
    Break {
        page: "docs/operate/containers.md",
        code: "docker compose up",
        changelog: "both it and the Compose file bootstrap only on request",
    },
    Break {
        page: "docs/operate/containers.md",
        code: "kubectl rollout status",
        changelog: "The Kubernetes manifest has no rolling update",
    },
    Break {
        page: "docs/operate/operations.md",
        code: "[[peers]]",
        changelog: "A new cluster that listens beyond loopback needs `[access]`",
    },
    Break {
        page: "docs/embed/edge.md",
        code: "norikv get /hello",
        changelog: "`--whole-key-space`",
    },
    Break {
        page: "engine-core/norikv-node/README.md",
        code: "Task, route",
        changelog: "`host::route`",
    },
    Break {
        page: "engine-core/norikv-protocol/README.md",
        code: "Execute::portable",
        changelog: "`Execute::portable`",
    },
    Break {
        page: "host-native/norikv-runtime/README.md",
        code: "Answer::Written",
        changelog: "`Answer` is now `Response`",
    },
    Break {
        page: "host-native/norikv-transport-quic/README.md",
        code: "Lane::Control",
        changelog: "`Lane` is now `TrafficClass`",
    },
    Break {
        page: "host-native/norikv-frontend/README.md",
        code: "Arc<impl Service>",
        changelog: "`ServiceHandle`",
    },
    Break {
        page: "host-native/norikv-transport-etcd/README.md",
        code: "Arc<impl Service>",
        changelog: "`ServiceHandle`",
    },
];

/// The examples of today's pages.
#[derive(Default)]
struct Examples {
    blocks: BTreeSet<String>,
    commands: BTreeSet<String>,
}

/// Checks the examples that need the programs or the libraries of `part`.
pub(crate) fn run(shell: &Shell, part: Part) -> Result<()> {
    upgrade::find_release(shell).map_err(|error| Skipped(error.to_string()))?;
    part.build_programs(shell)?;
    let workspace = Workspace::load(shell.current_dir(), tools::target_dir(shell))?;
    let terminal = Terminal::open(&workspace, 0)?;
    let mut current = Examples::default();
    for path in tools::every_page(shell)? {
        current.add(&shell.read_file(path)?);
    }
    let (mut programs, mut reports) = (Vec::new(), Vec::new());
    let mut failures = unexplained(&shell.read_file("CHANGELOG.md")?, BREAKS);
    for (path, text) in released_pages(shell)? {
        let text = without_breaks(&path, text, BREAKS)?;
        let (rust, others): (Vec<_>, Vec<_>) = (current.changed_blocks(&text).into_iter())
            .partition(|block| block.language.starts_with("rust"));
        let rust = rust.into_iter();
        let rust = rust.filter(|block| workspace.part_of_program(&block.text) == part);
        programs.extend(rust.map(|block| (path.clone(), block)));
        let page = pages::PAGES.iter().find(|page| page.path == path);
        let (followed, others): (Vec<_>, Vec<_>) = (others.into_iter())
            .partition(|block| page.is_some() && pages::test_of(&path, block).is_none());
        if let Some(page) = page.filter(|_| part == Part::Core && !followed.is_empty()) {
            let report = Reader::follow(&workspace, page, &text, 1);
            print!("{report}");
            reports.push(report);
        }
        for block in others {
            if let Err(error) = parse(&workspace, &terminal, &current, &block, part) {
                failures.push(format!("{path}:{}: {error:#}", block.line));
            }
        }
    }
    failures.extend(
        doctests::run(shell, part, &programs)
            .err()
            .map(|error| format!("{error:#}")),
    );
    ensure!(
        failures.is_empty(),
        "{}\nThese are examples of {RELEASE}; see xtask/src/manual/released.rs",
        failures.join("\n")
    );
    judge(&reports)
}

/// The path and the text of each page of the release.
fn released_pages(shell: &Shell) -> Result<Vec<(String, String)>> {
    let files = cmd!(shell, "git ls-tree -r --name-only {RELEASE}").read()?;
    let paths = files.lines().filter(|path| path.ends_with(".md"));
    let page = |path| {
        let text = cmd!(shell, "git show {RELEASE}:{path}").read()?;
        // The name of a built package has the version of the checkout.
        let tarball = |version| format!("-{version}.tgz");
        let text = text.replace(
            &tarball(RELEASE_VERSION),
            &tarball(env!("CARGO_PKG_VERSION")),
        );
        Ok((String::from(path), text))
    };
    paths.map(page).collect()
}

/// A message for each of `breaks` that has no entry in the changelog's newest section.
fn unexplained(changelog: &str, breaks: &[Break]) -> Vec<String> {
    let newest = changelog.split("\n## ").nth(1).unwrap_or_default();
    let entries = breaks.iter().map(|entry| entry.changelog);
    let missing = entries.filter(|entry| !newest.contains(entry));
    missing
        .map(|entry| format!("CHANGELOG.md lacks {entry:?}"))
        .collect()
}

/// Replaces the code of the page's `breaks` with empty lines, so that line numbers stay valid.
fn without_breaks(path: &str, mut text: String, breaks: &[Break]) -> Result<String> {
    for Break { code, .. } in breaks.iter().filter(|entry| entry.page == path) {
        let mut blocks = markdown::blocks(&text);
        blocks.retain(|block| block.text.contains(code));
        ensure!(!blocks.is_empty(), "{path} of {RELEASE} has no {code:?}");
        for block in blocks {
            text = text.replace(&block.text, &"\n".repeat(block.text.lines().count()));
        }
    }
    Ok(text)
}

/// Checks the changed commands of a block that nothing can run with their programs' parsers.
fn parse(
    workspace: &Workspace,
    terminal: &Terminal,
    current: &Examples,
    block: &Code,
    part: Part,
) -> Result<()> {
    ensure!(block.is_commands(), "today's pages lack this block");
    for command in block.commands() {
        let command = command.text.trim_start_matches("target/release/");
        if !current.commands.contains(command) && workspace.part_of(command) == part {
            ensure!(workspace.knows(command), "today's pages lack `{command}`");
            workspace.check(terminal, command)?;
            println!("parsed `{command}`");
        }
    }
    Ok(())
}

impl Examples {
    fn add(&mut self, page: &str) {
        for block in markdown::blocks(page) {
            if block.is_commands() {
                let commands = block.commands().into_iter();
                let commands = commands.map(|command| {
                    command
                        .text
                        .trim_start_matches("target/release/")
                        .to_owned()
                });
                self.commands.extend(commands);
            }
            self.blocks.insert(block.text);
        }
    }

    /// The blocks of a released page that can run, and are not among these.
    fn changed_blocks(&self, page: &str) -> Vec<Code> {
        let mut blocks = markdown::blocks(page);
        blocks.retain(|block| {
            let is_data = matches!(&*block.language, "" | "hex" | "json" | "text");
            !is_data && !block.text.trim().is_empty() && !self.blocks.contains(&block.text)
        });
        blocks
    }
}
