"""Runs the scenarios through nginx and HAProxy, as docs/develop/http.md configures them."""

import contextlib
import json
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import projects
import steps
from cluster import Cluster
from driver import Driver
from run import MAIN, Runner, each
from waiting import eventually

PAGE = Path(f"{projects.ROOT}/docs/develop/http.md")
PORT = 7443
GROUPS = 1024
#: As after a recovery. Cursors then have more than 10 KiB.
FIRST_INDEX = 1 << 48

# The page has only the part that concerns NoriKV. These lines let nginx run in any directory.
NGINX = """daemon off; master_process off; pid nginx.pid; error_log stderr;
events {{}}
http {{
    access_log off;
    client_body_temp_path .; proxy_temp_path .;
    fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    {}
}}
"""


@contextlib.contextmanager
def running(name: str, cluster: Cluster, folder: Path) -> Iterator[str]:
    """Starts a proxy, and yields its address."""
    address = f"{cluster.host}:{PORT}"
    text = projects.program(PAGE, name).replace("/etc/norikv", str(folder))
    text = text.replace(f"10.0.0.9:{PORT}", address)
    for node, endpoint in cluster.endpoints.items():
        text = text.replace(f"10.0.0.{node}:7000", endpoint)
    config = folder / f"{name}.conf"
    config.write_text(NGINX.format(text) if name == "nginx" else text)
    flags = ["-e", "stderr", "-p", str(folder), "-c"] if name == "nginx" else ["-f"]
    with subprocess.Popen([name, *flags, str(config)]) as process:

        def check() -> None:
            with socket.socket() as probe:
                assert probe.connect_ex((cluster.host, PORT)) == 0, f"{name} does not listen"

        try:
            eventually(check)
            yield address
        finally:
            process.kill()


def long_cursors(_: Cluster, driver: Driver) -> None:
    prefix = f"long/{driver.name}/"
    pairs = [[f"{prefix}{number}", "v"] for number in range(3)]
    driver.ok("batch", writes=pairs)
    assert driver.ok("scan", prefix=prefix, page=1) == pairs
    driver.ok("watch", prefix=prefix, after_scan=True)
    driver.ok("put", key=f"{prefix}last", value="v")
    while driver.ok("events", count=1) != [[f"{prefix}last", "v"]]:
        pass
    assert driver.ok("delete_range", prefix=prefix) == 4


def main() -> None:
    options = projects.argument_parser(__doc__, "rust-examples").parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        installed = [
            projects.rust(folder, options.rust_examples),
            projects.python(folder / "python", options.wheel),
            projects.typescript(folder / "typescript", options.tarball),
        ]
        scenarios = {"long cursors": each(long_cursors)} | {
            name: partial(steps.play, scenario)
            for name, scenario in json.loads(
                (projects.SCENARIOS / "scenarios.json").read_text()
            ).items()
        }
        nodes = folder / "cluster"
        with (
            Cluster(options.norikv, nodes, groups=GROUPS, first_index=FIRST_INDEX) as cluster,
            Runner(cluster, installed) as run,
        ):
            # The proxy has node 1's address, so that node's certificate will do.
            pem = [(nodes / "node-1/tls" / name).read_text() for name in ("node.crt", "node.key")]
            (folder / "proxy.pem").write_text("".join(pem))
            (folder / "ca.crt").write_bytes((nodes / "authority/ca.crt").read_bytes())
            for proxy in ("nginx", "haproxy"):
                with running(proxy, cluster, folder) as address:
                    run.settings = {"endpoints": address, "routing": False, "timeout_ms": 60_000}
                    for name, scenario in scenarios.items():
                        run.scenario(f"{proxy}: {name}", scenario, MAIN)


if __name__ == "__main__":
    main()
