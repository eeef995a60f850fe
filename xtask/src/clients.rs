//! Runs the clients in other languages from `docs/develop/grpc.md` and `docs/develop/redis.md` against real nodes.
//!
//! These pages need Python environments and `redis-cli`, so they are a step apart from
//! [`crate::manual`].

use anyhow::Result;
use xshell::Shell;

use crate::manual::notes::Note::{Given, Needs, Saved, Stays, Then, With};
use crate::manual::notes::{ONE_NODE, Page};
use crate::{manual, redis, tools};

/// Follows both pages.
pub(crate) fn run(shell: &Shell) -> Result<()> {
    // Each page has its own environment, since the pages are followed at the same time.
    tools::ensure_venv(shell, "grpc")?;
    redis::install(shell)?;
    manual::follow(shell, PAGES)
}

pub(crate) const PAGES: &[Page] = &[GRPC, REDIS];

const GRPC: Page = Page {
    path: "docs/develop/grpc.md",
    scene: &[
        "PATH=$TARGET/clients/grpc/bin:$PATH",
        "cp -r host-native/norikv-protobuf/proto proto && echo {} >package.json",
        ONE_NODE[0],
        "ready && connect",
    ],
    notes: &[
        ("kvgrpc ", &[Needs("grpcurl")]),
        ("$HTTP list", &[Then("said norikv.v1.Kv")]),
        ("describe", &[Then("said 'message PutRequest'")]),
        ("Kv/Put", &[Then("holds hello world")]),
        ("Transactions/Execute", &[Then("holds bob 10")]),
        ("WatchCluster", &[Stays("leader")]),
        (
            "ssl_channel_credentials",
            &[Saved("client.py"), Then("test $(python client.py) = world")],
        ),
        (
            "kv.Stream",
            &[Saved("client.py"), Then("python client.py && norikv get c")],
        ),
        (
            "loadSync",
            &[
                Saved("client.ts"),
                Then("test $(npx tsx client.ts) = world"),
            ],
        ),
        (
            "export NORIKV_ENDPOINTS",
            // Nothing listens at the first two addresses.
            &[
                With("10.0.0.1:7000", "$OWN:7001"),
                With("10.0.0.2:7000", "$OWN:7002"),
                With("10.0.0.3", "$OWN"),
            ],
        ),
        (
            "retryPolicy",
            &[
                Saved("service.json"),
                Then("python -m json.tool service.json"),
            ],
        ),
        (
            "default_authority",
            &[
                Saved("client.py"),
                Then("python client.py && holds visits 1"),
            ],
        ),
        (
            "cluster.Increment",
            &[
                Saved("client.ts"),
                Then("npx tsx client.ts && holds visits 2"),
            ],
        ),
    ],
    prose: &[],
};

const REDIS: Page = Page {
    path: "docs/develop/redis.md",
    scene: &[
        "PATH=$TARGET/clients/redis/bin:$PATH",
        "norikv init --nodes $OWN:7000 --groups 64 --out cluster",
        "sed -i \"1i redis = \\\"$OWN:6379\\\"\" cluster/node-1/norikv.toml",
        "sed -i '1i redis_scripts = true' cluster/node-1/norikv.toml",
        "norikv start --config cluster/node-1/norikv.toml &",
        // A new cluster takes a moment to reach the version that has transactions across groups.
        "ready && until norikv cluster status | grep -x 'cluster version [0-9]*'; do sleep 0.1; done",
        "connect",
    ],
    notes: &[
        (
            "redis = ",
            &[Saved("part.toml"), Then("accepts_part part.toml")],
        ),
        ("rediss://10.0.0.1", &[With("10.0.0.1", "$OWN")]),
        ("SET hello", &[Then("said OK")]),
        ("INCRBY", &[Then("grep -x 2 $SAID")]),
        ("--scan", &[Then("said hello")]),
        (
            "redis-benchmark",
            &[
                Then("! grep -E 'ERR|WARN' $SAID"),
                Then("said PING_INLINE: PING_MBULK: SET: GET: INCR: 'MSET ('"),
            ],
        ),
        (
            "kv.set(",
            &[Saved("client.py"), Then("test $(python client.py) = world")],
        ),
        (
            "httpchk",
            // Nothing listens at the first two servers.
            &[
                Needs("haproxy"),
                With("10.0.0.9:6379", "\"$OWN:6380\""),
                With("10.0.0.1:6379 port 7000", "\"$OWN:6381\" port 7001"),
                With("10.0.0.2:6379 port 7000", "\"$OWN:6382\" port 7002"),
                With("10.0.0.3:6379", "\"$OWN:6379\""),
                Saved("haproxy.cfg"),
                Then("haproxy -c -f haproxy.cfg"),
            ],
        ),
        ("haproxy -f", &[Needs("haproxy"), Stays("DOWN")]),
        (
            "rediss://10.0.0.9",
            &[Needs("haproxy"), With("10.0.0.9:6379", "$OWN:6380")],
        ),
        (
            "NoBackoff",
            &[
                Given("norikv put visits 10"),
                Saved("client.py"),
                Then("python client.py && holds visits 11"),
            ],
        ),
        (
            "ioredis",
            &[
                Given("ln -s $ROOT/xtask/redis-libraries/node_modules ."),
                Saved("client.mts"),
                Then("node_modules/.bin/tsx client.mts && holds visits 12"),
            ],
        ),
        ("SET lock:report", &[Then("said OK")]),
        ("DELIFEQ", &[Then("grep -x 1 $SAID")]),
    ],
    prose: &[],
};
