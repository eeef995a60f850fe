"""Temporary servers: a NoriKV cluster with TLS and tokens, and a Valkey."""

import itertools
import json
import os
import re
import socket
import ssl
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPSConnection
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import Any, TypeVar

from resp import Connection

T = TypeVar("T")

# Each process has its own loopback address, so fixed ports are free.
HOST = f"127.{64 + (os.getpid() >> 16)}.{(os.getpid() >> 8) & 255}.{os.getpid() & 255}"
PORTS = itertools.count(17001)
READY_TIMEOUT = 120


class Cluster:
    """Starts the nodes, which run until `stack` closes."""

    def __init__(self, stack: ExitStack, norikv: Path, nodes: int = 3, groups: int = 64) -> None:
        self._norikv = norikv.resolve()
        self._directory = Path(stack.enter_context(TemporaryDirectory())) / "cluster"
        self._http_ports = [next(PORTS) for _ in range(nodes)]
        self.redis_ports = [next(PORTS) for _ in range(nodes)]
        self.ca = self._directory / "authority/ca.crt"
        endpoints = ",".join(f"{HOST}:{port}" for port in self._http_ports)
        self._run("init", f"--nodes={endpoints}", f"--groups={groups}", f"--out={self._directory}")
        self._tls = ssl.create_default_context(cafile=self.ca)
        for node, port in enumerate(self.redis_ports, 1):
            config = self._directory / f"node-{node}/norikv.toml"
            config.write_text(f'redis = "{HOST}:{port}"\n{config.read_text()}')
            # An older release ignores this variable, but would reject the setting in its file.
            command = [str(self._norikv), "start", f"--config={config}", "--until-stdin-ends"]
            stack.enter_context(_process(command, NORIKV_REDIS_SCRIPTS="true"))
        _eventually(self._check_version)
        self.token = self._run("token", "create", "app", "--scope=write").strip()
        _eventually(self._check_leaders)

    def connect(self) -> Connection:
        stream = socket.create_connection((HOST, self.redis_ports[0]))
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection = Connection(self._tls.wrap_socket(stream, server_hostname=HOST))
        reply = connection.call("AUTH", self.token)
        assert reply == "OK", reply
        return connection

    def elections(self) -> int:
        """The sum of all groups' terms."""
        groups = zip(*map(self._groups, self._http_ports), strict=True)
        return sum(max(view["replica"]["term"] for view in views) for views in groups)

    def _check_version(self) -> None:
        status = self._run("cluster", "status")
        assert re.search(r"^cluster version \d+$", status, re.MULTILINE), status

    def _check_leaders(self) -> None:
        """Checks that every node accepts the token, and that leaders have stopped moving."""
        before = self.elections()
        time.sleep(1)
        assert self.elections() == before, "elections continue"
        for port in self._http_ports:
            assert all(group["leader"] for group in self._groups(port)), "a group has no leader"

    def _groups(self, port: int) -> list[dict[str, Any]]:
        with closing(HTTPSConnection(HOST, port, context=self._tls, timeout=60)) as http:
            http.request("GET", "/meta/cluster", headers={"Authorization": f"Bearer {self.token}"})
            response = http.getresponse()
            assert response.status == 200, response.read()
            return json.load(response)["groups"]

    def _run(self, *arguments: str) -> str:
        environment = {"NORIKV_DATA_DIR": str(self._directory)}
        command = [str(self._norikv), *arguments]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{arguments}: {done.stdout}{done.stderr}"
        return done.stdout


def start_valkey(stack: ExitStack) -> Connection:
    """Starts the `valkey-server` on the PATH, which runs until `stack` closes."""
    directory, port = stack.enter_context(TemporaryDirectory()), next(PORTS)
    options = ["--bind", HOST, "--port", str(port), "--dir", directory, "--save", ""]
    stack.enter_context(_process(["valkey-server", *options]))
    return Connection(_eventually(lambda: socket.create_connection((HOST, port))))


@contextmanager
def _process(command: list[str], **variables: str) -> Iterator[None]:
    """Prints the end of the output if the process exits by itself."""
    environment = {"PATH": os.environ["PATH"], **variables}
    with (
        TemporaryFile() as log,
        subprocess.Popen(
            command, env=environment, stdin=subprocess.PIPE, stdout=log, stderr=log
        ) as process,
    ):
        try:
            yield
        finally:
            if process.poll() is not None:
                log.seek(0)
                print(f"{command[0]} exited: {log.read()[-2000:].decode(errors='replace')}")
            process.kill()


def _eventually(attempt: Callable[[], T]) -> T:
    deadline = time.monotonic() + READY_TIMEOUT
    while True:
        try:
            return attempt()
        except (AssertionError, OSError):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.3)
