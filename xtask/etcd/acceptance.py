"""Runs the acceptance scripts against five nodes with TLS, two of which lack each replica."""

import argparse
import os
import re
import shlex
import signal
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from cluster import NODES, Cluster


class Acceptance:
    def __init__(self, cluster: Cluster, scripts: Path) -> None:
        self.cluster, self.scripts = cluster, scripts

    def with_certificate(self, script: str, *words: str, fault: str = "") -> bool:
        name, (ca, certificate, key) = self.cluster.with_certificate()
        variables = {"TEST_CACERT": ca, "TEST_CERT": certificate, "TEST_KEY": key}
        return self.run(script, [self.cluster.urls, *words], variables | self.fault(fault, name))

    def with_password(self, script: str, fault: str = "", **more: object) -> bool:
        name, token = self.cluster.with_password()
        variables = {"TEST_CACERT": self.cluster.ca, "TEST_USER": name, "TEST_PASSWORD": token}
        return self.run(script, [self.cluster.urls], variables | self.fault(fault, name) | more)

    def integration(self) -> bool:
        return self.run("integration", [], {"TEST_FRESH": self.hook("fresh"), "TEST_JOBS": 2})

    def own(self, name: str, *words: str) -> bool:
        """Runs a program beside this one, which installs its tools as the scripts do."""
        program = str(Path(__file__).with_name(f"{name}.py").resolve())
        modules = f"{self.scripts}:{os.environ['PYTHONPATH']}"
        return self.run(program, [str(self.cluster.directory), *words], {"PYTHONPATH": modules})

    def patroni_3(self) -> bool:
        """It lists the members before it logs in. The script keeps a Patroni that it finds."""
        tools = Path.home() / ".cache/etcd-acceptance-patroni-3"
        if not (tools / "patroni/bin").exists():
            # Its patronictl does not start with a later ydiff.
            packages = ["patroni[etcd3]==3.2.2", "psycopg2-binary", "idna", "ydiff<1.3"]
            command = [sys.executable, "-m", "pip", "install", "-q", "--target", tools / "patroni"]
            subprocess.run([*command, *packages], check=True)
        return self.with_password("patroni", fault="kill", TEST_TOOLS=tools)

    def apps_on_dev(self) -> bool:
        directory = self.cluster.directory
        command = [self.cluster.norikv, f"--data-dir={directory / 'dev'}", "dev"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as dev:
            try:
                printed = (
                    re.search(r"etcdctl --endpoints (\S+)", line) for line in dev.stdout or []
                )
                return self.run("apps", [next(filter(None, printed))[1]], {})
            finally:
                dev.terminate()

    def fault(self, fault: str, namespace: str) -> dict[str, object]:
        return {"TEST_FAULT": self.hook(fault, namespace)} if fault else {}

    def hook(self, *words: str) -> str:
        program = Path(__file__).with_name("cluster.py").resolve()
        return shlex.join([sys.executable, "-B", str(program), str(self.cluster.directory), *words])

    def run(self, script: str, words: list[str], variables: dict[str, object]) -> bool:
        environment = os.environ | {name: str(value) for name, value in variables.items()}
        command = [sys.executable, "-B", self.scripts / script, *words]
        return subprocess.run(command, env=environment, check=False).returncode == 0


def scenarios(test: Acceptance) -> dict[str, Callable[[], bool]]:
    faults = ["kill", "pause", "restart", "move"]
    return {
        "sample": partial(test.with_certificate, "compare", "500"),
        "compare": partial(test.with_certificate, "compare", "50000", "2"),
        "integration": test.integration,
        **{name: partial(test.own, name) for name in ["clients", "snapshots", "migration"]},
        "lua": partial(test.own, "clients", "lua"),
        "apps-certificate": partial(test.with_certificate, "apps"),
        "apps-password": partial(test.with_password, "apps"),
        "apps-dev": test.apps_on_dev,
        "patroni-certificate": partial(test.with_certificate, "patroni", fault="kill"),
        "patroni-password": partial(test.with_password, "patroni", fault="kill"),
        "patroni-3": test.patroni_3,
        **{
            f"kubernetes-{fault}": partial(test.with_certificate, "kubernetes", fault=fault)
            for fault in faults
        },
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--norikv", type=Path, required=True)
    parser.add_argument("--scripts", type=Path, required=True)
    parser.add_argument("scenarios", nargs="*", help="all by default")
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with TemporaryDirectory() as directory:
        cluster = Cluster.create(Path(directory) / "cluster", arguments.norikv.resolve())
        known = scenarios(Acceptance(cluster, arguments.scripts))
        if unknown := set(arguments.scenarios) - set(known):
            parser.error(f"{', '.join(unknown)} is not one of {', '.join(known)}")
        failed = []
        with cluster:
            for node in NODES:
                cluster.start_node(node)
            cluster.wait_until_ready()
            for name in arguments.scenarios or known:
                print(f"--- {name}", flush=True)
                if not known[name]():
                    failed.append(name)
    if failed:
        sys.exit(f"failed: {', '.join(failed)}")


if __name__ == "__main__":
    main()
