//! The pages that have commands or programs, and what runs them.

mod clusters;
mod crates;
mod tools;

use super::markdown::Code;
use super::notes::Page;

/// The pages that this step follows, the slowest first.
pub(super) const PAGES: &[Page] = &[
    clusters::OPERATIONS,
    tools::SIMULATION,
    tools::SCENARIO,
    tools::WEB,
    clusters::GETTING_STARTED,
    clusters::IMPORT_EXPORT,
    clusters::KEYS_AND_VALUES,
    clusters::EVERYDAY,
    clusters::WATCHES,
    clusters::MONITORING,
    clusters::SECURITY,
    clusters::SPACE,
    crates::CLIENT,
    crates::OTLP,
];

/// The pages that run `cargo xtask`. It rewrites files that other pages read, so each is followed alone.
pub(super) const ALONE: &[Page] = &[clusters::README, clusters::HTTP, tools::WEB_DEMO];

/// The pages that only `--all` follows. They take minutes each, or need the programs of the extras.
pub(super) const EXTRAS: &[Page] = &[
    tools::CHAOS,
    tools::REAL_PROCESSES,
    tools::MEMBERSHIP,
    tools::BENCH,
    tools::PERFORMANCE,
    tools::RAFT_PERFORMANCE,
    tools::CONTRIBUTING,
    tools::CONFORMANCE,
    tools::CONFORMANCE_README,
];
pub(super) const EXTRAS_ALONE: &[Page] = &[tools::MUTANTS, tools::EDGE, tools::EDGE_README];

/// The blocks that a crate's tests run: the page, a part of the block, and the test's file.
pub(super) const ELSEWHERE: &[(&str, &str, &str)] = &[
    ("docs/backup.md", "$ ", BACKUP_TESTS),
    ("docs/certificates.md", "$ ", TLS_TESTS),
    ("docs/cluster.md", "$ ", SERVER_TESTS),
    ("docs/containers.md", "$ ", CONTAINER_TESTS),
    ("docs/deploy.md", "$ ", SERVER_TESTS),
    ("docs/edge.md", "serve visits.wasm --data", EDGE_TESTS),
    ("docs/edge.md", "run command.wasm --data", EDGE_TESTS),
    ("docs/javascript.md", "", NPM_TESTS),
];
const NPM_TESTS: &str = "host-wasm/norikv-js/tests/package.test.ts";
const BACKUP_TESTS: &str = "host-native/norikv-server/tests/it/backup/manual.rs";
const CONTAINER_TESTS: &str = "host-native/norikv-server/tests/it/deploy/stage.rs";
const SERVER_TESTS: &str = "host-native/norikv-server/tests/it/manual.rs";
const TLS_TESTS: &str = "host-native/norikv-server/tests/it/tls/manual.rs";
const EDGE_TESTS: &str = "host-native/norikv-edge/tests/it/manual.rs";

/// The file of the test that runs this block of `page`, if [`ELSEWHERE`] has it.
pub(super) fn test_of(page: &str, block: &Code) -> Option<&'static str> {
    let is_runnable = matches!(&*block.language, "console" | "html" | "js");
    let mut entries = ELSEWHERE.iter().filter(|_| is_runnable);
    let found = entries.find(|(path, part, _)| *path == page && block.text.contains(part));
    found.map(|(_, _, test)| *test)
}
