"""Nodes made by `norikv init`, and the faults that one of them can have."""

import json
import os
import re
import signal
import ssl
import subprocess
import time
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path

from waiting import eventually

NODES = (1, 2, 3)
READY_TIMEOUT = 60


class Cluster:
    """At most one node is faulty at a time."""

    def __init__(
        self,
        norikv: Path,
        folder: Path,
        nodes: tuple[int, ...] = NODES,
        groups: int = 8,
        first_index: int | None = None,
    ) -> None:
        self._norikv = norikv
        self._folder = folder
        self._groups = groups
        self._first_index = first_index
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        self._faulty: int | None = None
        # With an address of its own, no other socket takes the port of a node that is down.
        pid = os.getpid()
        self.host = f"127.{64 + (pid >> 16)}.{(pid >> 8) & 255}.{pid & 255}"
        #: The HTTP address of each member.
        self.endpoints = {node: f"{self.host}:{7000 + node}" for node in nodes}

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, *_: object) -> None:
        for process in self._processes.values():
            process.kill()
            process.wait()

    def start(self) -> dict[str, str]:
        """Returns the variables with which an application finds the cluster."""
        endpoints, groups = ",".join(self.endpoints.values()), str(self._groups)
        self._run("init", "--nodes", endpoints, "--groups", groups, "--out", str(self._folder))
        for node in self.endpoints:
            if self._first_index is not None:
                with (self._folder / f"node-{node}/norikv.toml").open("a") as config:
                    config.write(f"[begin]\nterm = 1\nindex = {self._first_index}\ntime_ms = 1\n")
            self._spawn(node)
        self._await_health()
        return {
            "NORIKV_ENDPOINTS": endpoints,
            "NORIKV_CA": str(self._folder / "authority/ca.crt"),
            "NORIKV_TOKEN": self.create_token("app"),
        }

    def create_token(self, name: str) -> str:
        """Returns a new token that may write, once every member accepts it."""
        path = self._folder / f"{name}.token"
        self._run("token", "create", name, "--scope", "write", "--out", str(path))
        token = path.read_text().strip()

        def check() -> None:
            for node in self.endpoints:
                status, body = self._get(node, "/meta/cluster", token)
                assert status == 200, body

        eventually(check)
        return token

    def restart(self, node: int, **settings: str) -> None:
        """Stops `node` gracefully, and starts it with `settings` in its environment."""
        self._processes[node].terminate()
        self._processes[node].wait(READY_TIMEOUT)
        self._spawn(node, **settings)
        self._await_health()

    def remove(self, node: int) -> str:
        """Removes `node` from the cluster but leaves it running, and returns its address."""
        self._run("cluster", "remove", str(node))

        def check() -> None:
            assert "was removed" in (self._folder / f"node-{node}.log").read_text()

        eventually(check, READY_TIMEOUT)
        return self.endpoints.pop(node)

    def leader(self, group: int) -> int:
        def find() -> int:
            members = map(json.loads, self._run("cluster", "status", "--output=json").splitlines())
            leaders = [member["node"] for member in members if group in member["groups_led"]]
            assert len(leaders) == 1, f"the leaders of group {group} are {leaders}"
            return int(leaders[0])

        return eventually(find)

    def overloaded_responses(self, node: int) -> int:
        _, metrics = self._get(node, "/metrics", (self._folder / "token").read_text().strip())
        counts = re.findall(r'norikv_responses_total\{code="overloaded".* (\d+)', metrics)
        return sum(map(int, counts))

    def server_tls(self) -> ssl.SSLContext:
        """A context with node 1's certificate, for a mock that the clients trust."""
        context, files = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), self._folder / "node-1/tls"
        context.load_cert_chain(files / "node.crt", files / "node.key")
        return context

    def inflict(self, fault: str, node: int) -> None:
        """`fault` is `kill` or `pause`."""
        assert self._faulty is None, "the last fault has not been healed"
        self._faulty = node
        process = self._processes[node]
        process.send_signal({"kill": signal.SIGKILL, "pause": signal.SIGSTOP}[fault])
        if fault == "kill":
            process.wait()

    def heal(self) -> None:
        node, self._faulty = self._faulty, None
        if node is None:
            return
        if self._processes[node].poll() is None:
            self._processes[node].send_signal(signal.SIGCONT)
        else:
            self._spawn(node)
        self._await_health()

    def put(self, key: str, value: str) -> None:
        self._run("put", key, value)

    def clear(self) -> None:
        self._run("del", "--prefix", "", "--yes")

    def connect(self, node: int) -> HTTPSConnection:
        tls = ssl.create_default_context(cafile=self._folder / "authority/ca.crt")
        return HTTPSConnection(self.endpoints[node], timeout=READY_TIMEOUT, context=tls)

    def _get(self, node: int, path: str, token: str) -> tuple[int, str]:
        with closing(self.connect(node)) as connection:
            connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
            response = connection.getresponse()
            return response.status, response.read().decode()

    def _spawn(self, node: int, **settings: str) -> None:
        config = self._folder / f"node-{node}/norikv.toml"
        with (self._folder / f"node-{node}.log").open("ab") as log:
            command = [str(self._norikv), "start", "--config", str(config)]
            self._processes[node] = subprocess.Popen(
                command, env=os.environ | settings, stdout=log, stderr=log
            )

    def _await_health(self) -> None:
        """Waits until any node may fail, and the cluster has agreed on its newest version."""
        deadline = time.monotonic() + READY_TIMEOUT
        while True:
            try:
                for node in self.endpoints:
                    self._run("cluster", "may-stop", str(node))
                status = self._run("cluster", "status")
            except RuntimeError as error:
                status = str(error)
            if re.search(r"^cluster version \d+$", status, re.MULTILINE):
                return
            if time.monotonic() > deadline:
                raise RuntimeError(f"the cluster is not healthy: {status}")
            time.sleep(0.2)

    def _run(self, *arguments: str) -> str:
        environment = {"NORIKV_DATA_DIR": str(self._folder)}
        command = [str(self._norikv), *arguments]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"norikv {' '.join(arguments)}: {done.stdout}{done.stderr}")
        return done.stdout
