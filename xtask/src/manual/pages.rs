//! The pages that have commands or programs, and what runs them.

mod crates;
mod developers;
mod operators;
mod tools;

use super::markdown::Code;
use super::notes::Page;

/// The pages that this step follows, the slowest first.
pub(super) const PAGES: &[Page] = &[
    operators::OPERATIONS,
    developers::RECIPES,
    developers::GETTING_STARTED,
    developers::IMPORT_EXPORT,
    developers::HTTP,
    developers::GUARANTEES,
    developers::EVERYDAY,
    developers::TRANSACTIONS,
    developers::WATCHES,
    developers::CONCEPTS,
    operators::MONITORING,
    operators::SECURITY,
    operators::SPACE,
    operators::ETCD,
    crates::CLIENT,
    crates::OTLP,
];

/// The pages that run `cargo xtask`. It rewrites files that other pages read, so each is followed alone.
pub(super) const ALONE: &[Page] = &[developers::README];

/// The pages that only `--all` follows. They take minutes each, or need the extras or the demo.
pub(super) const EXTRAS: &[Page] = &[
    tools::CHAOS,
    tools::REAL_PROCESSES,
    tools::SIMULATION,
    tools::SCENARIO,
    tools::WEB,
    tools::MEMBERSHIP,
    tools::BENCH,
    tools::PERFORMANCE,
    tools::RAFT_PERFORMANCE,
    tools::CONTRIBUTING,
    tools::CONFORMANCE,
    tools::CONFORMANCE_README,
];
pub(super) const EXTRAS_ALONE: &[Page] = &[
    crates::TRANSPORT_HTTP,
    tools::MUTANTS,
    tools::EDGE,
    tools::EDGE_README,
    tools::WEB_DEMO,
];

/// The blocks that a crate's tests run: the page, a part of the block, and the test's file.
pub(super) const ELSEWHERE: &[(&str, &str, &str)] = &[
    ("docs/operate/backup.md", "$ ", BACKUP_TESTS),
    ("docs/operate/certificates.md", "$ ", TLS_TESTS),
    ("docs/operate/cluster.md", "$ ", SERVER_TESTS),
    ("docs/operate/containers.md", "$ ", CONTAINER_TESTS),
    ("docs/operate/deploy.md", "$ ", SERVER_TESTS),
    ("docs/operate/upgrading.md", "$ ", SERVER_TESTS),
    ("docs/embed/edge.md", "serve visits.wasm --data", EDGE_TESTS),
    ("docs/embed/edge.md", "run command.wasm --data", EDGE_TESTS),
    ("docs/embed/javascript.md", "", NPM_TESTS),
    ("docs/develop/python.md", "", CLIENT_TESTS),
    ("docs/develop/typescript.md", "", CLIENT_TESTS),
    ("docs/develop/http.md", "10.0.0.9:7443", PROXY_TESTS),
    ("README.md", "import norikv", CLIENT_TESTS),
];
const CLIENT_TESTS: &str = "host-native/clients/scenarios/projects.py";
const PROXY_TESTS: &str = "host-native/clients/scenarios/real_proxies.py";
const NPM_TESTS: &str = "host-wasm/norikv-js/tests/package.test.ts";
const BACKUP_TESTS: &str = "host-native/server/norikv-server/tests/it/backup/manual.rs";
const CONTAINER_TESTS: &str = "host-native/server/norikv-server/tests/it/deploy/stage.rs";
const SERVER_TESTS: &str = "host-native/server/norikv-server/tests/it/manual.rs";
const TLS_TESTS: &str = "host-native/server/norikv-server/tests/it/tls/manual.rs";
const EDGE_TESTS: &str = "host-native/libs/norikv-edge/tests/it/manual.rs";

/// The file of the test that runs this block of `page`, if [`ELSEWHERE`] has it.
pub(super) fn test_of(page: &str, block: &Code) -> Option<&'static str> {
    let is_runnable = matches!(
        &*block.language,
        "console" | "haproxy" | "html" | "js" | "nginx" | "python" | "ts"
    );
    let mut entries = ELSEWHERE.iter().filter(|_| is_runnable);
    let found = entries.find(|(path, part, _)| *path == page && block.text.contains(part));
    found.map(|(_, _, test)| *test)
}
