"""Lets real clients watch through a killed leader and a large revision, on etcd and on NoriKV.

usage: clients.py DIRECTORY [lua], as for `migration.py`. Each watcher prints the keys below `w/`.

With `lua`, the watcher is lua-resty-etcd, which this script cannot install. Install it with
LuaRocks, or add it to LUA_PATH, with api7-lua-resty-http and lua-typeof.
"""

import json
import os
import signal
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from support.common import (
    TOOLS,
    Suite,
    address,
    apt,
    b64,
    conda,
    install,
    open_url,
    pip,
    run,
    wait_for,
)

from cluster import Cluster
from members import Member, local_url

WATCHERS = Path(__file__).resolve().with_name("watchers")
LARGE_KEYS = [f"w/large/{number:03}" for number in range(100)]

# The command of each watcher, given the URLs of the followers.
Watchers = dict[str, Callable[[list[str]], list[object]]]


@dataclass(frozen=True)
class System:
    name: str
    followers: list[str]
    kill_leader: Callable[[], None]

    def put(self, keys: list[str], value: str = "1") -> None:
        puts = [{"request_put": {"key": b64(key), "value": b64(value)}} for key in keys]
        url = f"{self.followers[0]}/v3/kv/txn"
        wait_for("a put", lambda: open_url(url, {"success": puts}).status == 200)


def leader_among(urls: list[str]) -> int:
    def find() -> list[int]:
        statuses = [json.load(open_url(f"{url}/v3/maintenance/status", {})) for url in urls]
        return [nth for nth, it in enumerate(statuses) if it["leader"] == it["header"]["member_id"]]

    return wait_for("a leader", find)[0]


def start_etcd(suite: Suite) -> System:
    peers = [local_url() for _ in range(3)]
    cluster = ",".join(f"m{nth}={peer}" for nth, peer in enumerate(peers))
    members = [
        Member.start(
            suite,
            f"etcd-{nth}",
            *[f"--name=m{nth}", f"--initial-cluster={cluster}"],
            *[f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}"],
        )
        for nth, peer in enumerate(peers)
    ]
    leader = members.pop(leader_among([member.ready().url for member in members]))
    return System("etcd", [member.url for member in members], leader.kill)


def start_norikv(suite: Suite, norikv: Path) -> System:
    suite.start("norikv", norikv, "--data-dir=norikv", "dev", "--groups=1", "--output=json")
    wait_for("NoriKV", lambda: '"ready":true' in suite.log("norikv"))
    nodes = [json.loads(line) for line in suite.log("norikv").splitlines() if '"pid"' in line]
    leader = nodes.pop(leader_among([f"http://{node['http']}" for node in nodes]))
    urls = [f"http://{node['http']}" for node in nodes]
    return System("NoriKV", urls, lambda: os.kill(leader["pid"], signal.SIGKILL))


def install_watchers() -> Watchers:
    python = (
        pip("watchers", "etcd3gw", "grpcio", "patroni[etcd3,psycopg2-binary]==3.2.2") / "python"
    )
    etcdctl = conda("etcd-3.4", "etcd=3.4") / "etcdctl"
    apt("/usr/bin/protoc", "protobuf-compiler")
    apt("/usr/include/google/protobuf/struct.proto", "libprotobuf-dev")
    manifest, target = WATCHERS / "rust/Cargo.toml", TOOLS / "rust-watcher"
    install("cargo", "build", "--quiet", "--manifest-path", manifest, "--target-dir", target)

    def with_etcdctl(urls: list[str]) -> list[object]:
        # This command sends the URL as its `:authority`.
        run(etcdctl, "--endpoints", urls[0], "endpoint", "status")
        return [etcdctl, "--endpoints", ",".join(urls), "watch", "--prefix", "w/"]

    return {
        "etcd3gw": lambda urls: [python, WATCHERS / "watch.py", "etcd3gw", address(urls[0])],
        "grpcio": lambda urls: [python, WATCHERS / "watch.py", "grpcio", *map(address, urls)],
        "Patroni 3": lambda urls: [python, WATCHERS / "watch.py", "patroni", *map(address, urls)],
        "etcdctl 3.4": with_etcdctl,
        "Rust's etcd-client": lambda urls: [target / "debug/watch", *urls],
    }


def install_nginx(suite: Suite) -> Watchers:
    libraries = ["libnginx-mod-http-lua", "lua-cjson", "lua-filesystem", "lua-penlight"]
    apt("/usr/lib/nginx/modules/ngx_http_lua_module.so", "nginx-light", *libraries)

    def with_nginx(urls: list[str]) -> list[object]:
        settings = f"pid nginx-{urls[0].split(':')[-1]}.pid; env LUA_PATH; env URL={urls[0]};"
        return ["nginx", "-p", suite.directory, "-c", WATCHERS / "nginx.conf", "-g", settings]

    return {"lua-resty-etcd": with_nginx}


def check(suite: Suite, system: System, watchers: Watchers) -> None:
    logs = [f"{name} on {system.name}" for name in watchers]
    for log, command in zip(logs, watchers.values(), strict=True):
        suite.start(log, *command(system.followers))

    def without(keys: list[str], seconds: float, step: Callable[[], None]) -> list[str]:
        """The logs that lack one of `keys` after `seconds` of calling `step`."""
        deadline = time.monotonic() + seconds
        while True:
            step()
            lacking = [log for log in logs if not all(map(suite.log(log).__contains__, keys))]
            if not lacking or time.monotonic() > deadline:
                return lacking

    without(["w/first"], 20, lambda: (system.put(["w/first"]), time.sleep(0.3))[1])
    system.kill_leader()
    system.put(["w/after-the-kill"])
    system.put(LARGE_KEYS, "1" * 10_000)
    system.put(["w/last"])
    failed = without(["w/after-the-kill", *LARGE_KEYS, "w/last"], 20, lambda: time.sleep(0.3))
    for log in logs:
        suite.record(log, f"it lacks events: {suite.log(log)[-500:]}" if log in failed else None)


if __name__ == "__main__":
    with Suite() as suite:
        watchers = install_nginx(suite) if sys.argv[2:] == ["lua"] else install_watchers()
        check(suite, start_etcd(suite), watchers)
        check(suite, start_norikv(suite, Cluster.open(Path(sys.argv[1])).norikv), watchers)
