//! Notes on the pages for newcomers and developers.

use crate::manual::notes::Note::{
    Eventually, Except, Exits, Given, Meanwhile, OtherNumbers, Saved, Stays, Then, With,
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
        (
            "-- dev",
            &[
                Stays("ready; Ctrl-C"),
                Then("HTTP=$(awk '$1 == 1 { print $3 }' $SAID) && test -n \"$HTTP\""),
                Then("NODE_3=$(awk '$1 == 3 { print $2 }' $SAID) && test -n \"$NODE_3\""),
            ],
        ),
        ("put hello", &[OtherNumbers]),
        (
            "cas hello",
            &[Exits(&[1]), OtherNumbers, Then("holds hello world")],
        ),
        (
            "scan --cursor",
            &[
                OtherNumbers,
                Except("cursor"),
                Then("CURSOR=$(awk '$1 == \"cursor\" { print $2 }' $SAID)"),
            ],
        ),
        (
            "norikv watch",
            &[With("AQgAAgECAgMDAgQCBQIGAgcC", "$CURSOR"), OtherNumbers],
        ),
        ("norikv txn", &[Then("holds alice 90 && holds bob 10")]),
        ("curl", &[With("127.0.0.1:13794", "$HTTP")]),
        ("cluster status", &[Eventually, OtherNumbers]),
        ("kill -9", &[With("14527", "$NODE_3")]),
    ],
    prose: &[],
};

pub(super) const HTTP: Page = Page {
    path: "docs/develop/http.md",
    scene: ONE_NODE,
    notes: &[
        ("export HTTP", &[With("10.0.0.1", "$OWN"), Then("eventually norikv scan any")]),
        ("--data-binary world", &[OtherNumbers]),
        ("/incr/", &[Then("holds visits 2")]),
        ("?key=..", &[Then("holds .. v")]),
        ("/txn", &[Then("holds alice 90 && holds bob 10")]),
        ("$HTTP/get", &[OtherNumbers]),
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
            "export --format ndjson --key",
            &[Then("said $(cat users.ndjson)")],
        ),
        ("customer:", &[Then("holds customer:7 $(cat users.ndjson)")]),
        ("export users.tsv --", &[Then("grep -q user:7 users.tsv")]),
    ],
    prose: &[],
};

pub(super) const CONCEPTS: Page = Page {
    path: "docs/concepts/overview.md",
    scene: APPLICATION,
    ..Page::PLAIN
};

pub(super) const GUARANTEES: Page = Page {
    path: "docs/concepts/guarantees.md",
    scene: APPLICATION,
    notes: &[("./backup.sh", &[Given("ln -s /bin/true backup.sh")])],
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
            "norikv persist",
            &[Then(
                "norikv get session:7 --output json | grep -v expires_at_ms",
            )],
        ),
        ("norikv txn", &[Then("holds job/done/7 'resize, started'")]),
        ("get job/count", &[OtherNumbers]),
        ("scan job/", &[OtherNumbers]),
        (
            "watch session:",
            &[
                Meanwhile("norikv put session:$RANDOM ann --ttl 100ms"),
                Stays("expired"),
            ],
        ),
    ],
    ..Page::PLAIN
};

pub(super) const TRANSACTIONS: Page = Page {
    path: "docs/concepts/transactions.md",
    scene: APPLICATION,
    notes: &[("norikv txn", &[Then("holds alice 90 && holds bob 10")])],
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

pub(super) const RECIPES: Page = Page {
    path: "docs/develop/recipes.md",
    scene: APPLICATION,
    notes: &[
        (
            "scan account/",
            &[OtherNumbers, Then("holds account/alice 90")],
        ),
        (
            "norikv export",
            &[
                Saved("config.sh"),
                Then("bash config.sh &"),
                Then("eventually test -f config.tsv"),
            ],
        ),
        (
            "cat config.tsv",
            &[
                Eventually,
                Then("norikv expire config/log-level 1s && eventually test ! -s config.tsv"),
            ],
        ),
        (
            "until norikv lock",
            &[
                // Each leader notes its token, and whether the previous leader still runs.
                Given(
                    "echo '#!/bin/sh
                    test -d /proc/$(cat leader.pid) && touch overlap
                    echo $$ >leader.pid && echo $NORIKV_LOCK_VERSION >>tokens
                    exec sleep 600' >scheduler && chmod +x scheduler && echo 0 >leader.pid",
                ),
                Saved("elect.sh"),
                Then("bash elect.sh &"),
                Then("bash elect.sh &"),
                Then("eventually test -s tokens"),
            ],
        ),
        (
            "get scheduler",
            &[
                Except(", process "),
                Then("said ', process ' && kill $(cat leader.pid)"),
                Then("eventually awk 'END { exit NR < 2 }' tokens"),
                Then("sort --check --unique --version-sort tokens && test ! -e overlap"),
            ],
        ),
        (
            "services/api/$1",
            &[
                Saved("register.sh"),
                Then("bash -c 'echo $$ >register.pid; exec bash register.sh web1 web1:8080' &"),
            ],
        ),
        ("scan services/api/", &[Eventually, OtherNumbers]),
        (
            "--count",
            &[
                Given("said web1:8080 && kill $(cat register.pid)"),
                // `OtherNumbers` lets any count pass, so wait for the expiry first.
                Given("until test $(norikv scan services/api/ --count) = 0; do sleep 0.1; done"),
            ],
        ),
        (
            "If-None-Match",
            &[Then("holds session/$ID '{\"user\":\"ann\"}'")],
        ),
        ("-X DELETE", &[Then("! norikv get session/$ID")]),
        ("kvcurl -X", &[OtherNumbers]),
        (
            "key=rate/",
            &[
                // The minute must not change while the requests are counted.
                With("$(date +%s)", "0"),
                Saved("allow.sh"),
                Then(
                    "test $(seq 8 | xargs -P 8 -I {} sh -c 'bash allow.sh bob 3 && echo; :' | wc -l) = 3",
                ),
                Then("norikv get rate/bob/0 --output json | grep expires_at_ms"),
            ],
        ),
    ],
    prose: &[],
};
