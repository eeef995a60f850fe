//! Notes on the pages for newcomers and developers.

use crate::manual::notes::Note::{
    Alone, Eventually, Exits, Given, Meanwhile, OtherNumbers, Saved, Smaller, Stays, Then, With,
};
use crate::manual::notes::{ALL_OPEN, APPLICATION, ONE_NODE, Page};

pub(super) const README: Page = Page {
    path: "README.md",
    notes: &[ALL_OPEN, ("-- dev", &[Stays("ready; Ctrl-C")])],
    ..Page::PLAIN
};

pub(super) const GETTING_STARTED: Page = Page {
    path: "docs/start/getting-started.md",
    scene: &[],
    notes: &[
        ALL_OPEN,
        ("-- dev", &[Stays("ready; Ctrl-C")]),
        ("get hello", &[Then("said world")]),
        ("scan h", &[Then("said hello")]),
        ("cas hello", &[Exits(&[1]), Then("holds hello world")]),
        ("incr visits", &[Then("holds visits 1")]),
        (
            "norikv txn",
            &[
                Given("norikv put {shop}.stock 5"),
                Then("holds {shop}.stock 4"),
            ],
        ),
        ("watch", &[Meanwhile("norikv put user:1 ann"), Stays("ann")]),
        // A slow or nearly full disk needs attention, and the status is then 1.
        ("doctor", &[Exits(&[0, 1]), Then("said 'release '")]),
        ("norikv shard", &[Eventually]),
        ("--data-binary", &[Then("said version")]),
        ("curl -i", &[Then("said '200 OK' world")]),
        ("kv?prefix=h", &[Then("said hello")]),
        ("/incr/", &[Then("holds visits 3")]),
        ("/metrics", &[Then("said norikv_requests_total")]),
    ],
    prose: &[],
};

pub(super) const HTTP: Page = Page {
    path: "docs/develop/http.md",
    scene: ONE_NODE,
    notes: &[
        ("export HTTP", &[With("10.0.0.1", "$OWN"), Then("eventually norikv scan any")]),
        ("?key=..", &[Then("holds .. v")]),
        ("/batch", &[OtherNumbers, Then("holds a 1")]),
        (
            "[advertise]",
            &[Saved("part.toml"), Then("accepts_part part.toml")],
        ),
        (
            "new EventSource",
            &[
                Given("bash -c run_proxy &"),
                Given("serves $OWN:8080"),
                // Node has no page whose origin completes the URL.
                Given(
                    "echo 'class EventSource extends globalThis.EventSource {
                    constructor(path) { super(`http://${process.env.OWN}:8080${path}`) } }' >watch.mjs",
                ),
                Saved("watch.mjs"),
                Then("node --experimental-eventsource watch.mjs >events &"),
                Then(
                    "until grep \"key: 'user:7'\" events; do norikv put user:7 ann; sleep 0.1; done",
                ),
            ],
        ),
        (
            "xtask nightly",
            &[
                Alone,
                Smaller(
                    "schemathesis",
                    "schemathesis --from 1 --examples 3 --binary $TARGET/tested/norikv",
                ),
                Then("said 'no finding'"),
            ],
        ),
    ],
    prose: &[],
};

pub(super) const IMPORT_EXPORT: Page = Page {
    path: "docs/start/import-export.md",
    scene: &[
        ONE_NODE[0],
        ONE_NODE[1],
        "connect",
        r#"echo '{"id":"bash"}' >packages.ndjson && echo '{"id":"7"}' >users.ndjson"#,
        "printf 'email,name\\nann@shop,Ann\\n' >customers.csv",
        "printf 'hello\\tworld\\n' | gzip >dump.tsv.gz",
    ],
    notes: &[
        ("packages.ndjson", &[Then("norikv get bash")]),
        ("--dry-run", &[Then("said Ann && ! norikv get ann@shop")]),
        ("zcat", &[Then("holds hello world")]),
        (
            "import all.ndjson",
            &[Given("norikv del hello"), Then("holds hello world")],
        ),
        (
            "export --format ndjson",
            &[Then("said $(cat users.ndjson)")],
        ),
        ("customer:", &[Then("holds customer:7 $(cat users.ndjson)")]),
        // Two packages stand in for Debian's index, which other systems lack.
        (
            "indextargets",
            &[
                Given(
                    "printf 'Package: %s\\nVersion: 1\\nArchitecture: all\\nDescription: x\\n more\\n\\n' a b >index",
                ),
                Smaller("apt-get indextargets", "echo index; :"),
            ],
        ),
        (
            "apt-helper",
            &[Smaller("/usr/lib/apt/apt-helper cat-file", "cat")],
        ),
        (
            "--prefix deb:",
            &[Then("said identical && norikv get deb:b_1_all")],
        ),
    ],
    prose: &[],
};

pub(super) const KEYS_AND_VALUES: Page = Page {
    path: "docs/concepts/guarantees.md",
    scene: APPLICATION,
    notes: &[
        (
            "/txn",
            &[
                Given("norikv put {shop}.stock 5"),
                Then("holds {shop}.stock 4"),
            ],
        ),
        ("./backup.sh", &[Given("ln -s /bin/true backup.sh")]),
    ],
    prose: &[
        "norikv put k v --ttl 30s",
        "norikv lock nightly -- ./backup.sh",
    ],
};

pub(super) const EVERYDAY: Page = Page {
    path: "docs/start/everyday.md",
    scene: APPLICATION,
    notes: &[
        (
            "persist",
            &[Then(
                "norikv get session:7 --output json | grep -v expires_at_ms",
            )],
        ),
        (
            "--expiries",
            &[
                Meanwhile("norikv put session:$RANDOM ann --ttl 100ms"),
                Stays("expired"),
            ],
        ),
    ],
    ..Page::PLAIN
};

pub(super) const WATCHES: Page = Page {
    path: "docs/concepts/watches.md",
    scene: APPLICATION,
    notes: &[(
        "watch user:",
        &[
            Given("CURSOR=$(tail -n 1 $SAID | awk '{print $NF}') && norikv put user:1 ann"),
            With("AQIABQGsAg", "$CURSOR"),
            Stays("ann"),
        ],
    )],
    ..Page::PLAIN
};
