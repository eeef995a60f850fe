//! Notes on the pages about clusters and their clients.

use crate::manual::notes::Note::{
    Alone, Eventually, Except, Exits, Given, Meanwhile, Needs, Open, OtherNumbers, Saved, Smaller,
    Stays, Then, With,
};
use crate::manual::notes::{ALL_OPEN, APPLICATION, ONE_NODE, Page};

pub(super) const README: Page = Page {
    path: "README.md",
    notes: &[ALL_OPEN, ("-- dev", &[Stays("ready; Ctrl-C")])],
    ..Page::PLAIN
};

pub(super) const GETTING_STARTED: Page = Page {
    path: "docs/getting-started.md",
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
    path: "docs/http.md",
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
    path: "docs/import-export.md",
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
    path: "docs/keys-and-values.md",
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
    path: "docs/everyday.md",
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
    path: "docs/watches.md",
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

pub(super) const MONITORING: Page = Page {
    path: "docs/monitoring.md",
    scene: &["bash -c 'run_cluster 3' &", "ready"],
    notes: &[
        (
            "scrape_configs",
            &[
                Needs("promtool"),
                Given(
                    "cp $ROOT/docs/deploy/alerts.yml cluster/node-1/tls/ca.crt . && touch prometheus.token",
                ),
                Saved("prometheus.yml"),
                Then("promtool check config prometheus.yml"),
            ],
        ),
        (
            "[telemetry]",
            &[Saved("part.toml"), Then("accepts_part part.toml")],
        ),
        (
            "norikv doctor",
            &[
                Given("eventually settled && kill_node 3 && cp cluster/token operator.token"),
                With("/var/lib/norikv", "cluster/node-1"),
                Eventually,
                Exits(&[1]),
                OtherNumbers,
                Except("a process may open"),
                Except("are free"),
                Except("a sync takes"),
            ],
        ),
    ],
    prose: &[],
};

pub(super) const SPACE: Page = Page {
    path: "docs/space.md",
    scene: &[ONE_NODE[0], ONE_NODE[1], "norikv put hello world"],
    notes: &[("norikv compact", &[Then("holds hello world")])],
    prose: &[],
};

pub(super) const OPERATIONS: Page = Page {
    path: "docs/operations.md",
    scene: &[ONE_NODE[0], ONE_NODE[1], "norikv put hello world"],
    notes: &[
        // A node writes a table when it stops.
        (
            "norikv inspect",
            &[Alone, Given("ln -s cluster/node-1 ."), OtherNumbers],
        ),
        (
            "norikv verify",
            &[
                Given(
                    "printf damage | dd of=$(ls node-1/store/data/*.sst) bs=1 seek=8 conv=notrunc",
                ),
                Exits(&[1]),
                OtherNumbers,
            ],
        ),
        (
            "tiny.tsv",
            &[
                Given("rm -r cluster"),
                Given("bash -c 'run_cluster 4' &"),
                Given("ready"),
                Smaller("300000", "3000"),
                Then("holds k3000 v"),
            ],
        ),
        (
            "shard list",
            &[Given("eventually settled && eventually voters 0 '1 2 3'")],
        ),
        // The page says to run a command again if its deadline passes.
        ("norikv shard", &[Eventually]),
        ("shard move-replica", &[Then("eventually voters 0 '1 3 4'")]),
        (
            "[[peers]]",
            &[Saved("whole.toml"), Then("accepts whole.toml")],
        ),
        (
            "norikv start",
            &[
                Given("kill_node 3 && rm -r cluster/node-3/store"),
                With("norikv.toml", "cluster/node-3/norikv.toml"),
                Stays(""),
                Then("serves $OWN:7002"),
                Then("eventually voters 0 '1 3 4'"),
            ],
        ),
    ],
    prose: &[],
};

pub(super) const SECURITY: Page = Page {
    path: "docs/security.md",
    scene: ONE_NODE,
    notes: &[
        ("norikv token", &[Eventually]),
        ("token list", &[Then("said shop cart:")]),
        (
            "token revoke",
            &[
                Given("ID=$(awk '/shop/ {print $1}' $SAID)"),
                With("1f3a9c02", "$ID"),
                Then("while norikv --token-file shop.token put cart:1 v; do sleep 0.1; done"),
            ],
        ),
        ("set access", &[Open]),
        (
            "create operator",
            &[
                Open,
                Given("norikv cluster set access off && rm cluster/token"),
                Given("eventually curl -fs http://$HTTP/kv"),
            ],
        ),
        (
            "access required",
            &[Then(
                "while curl -fs http://$HTTP/kv; do sleep 0.1; done; norikv put k v",
            )],
        ),
        (
            "[tuning]",
            &[Saved("part.toml"), Then("accepts_part part.toml")],
        ),
    ],
    prose: &[],
};
