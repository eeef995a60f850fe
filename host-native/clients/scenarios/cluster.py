"""Three nodes made by `norikv init`, and the faults that one of them can have."""

import os
import re
import signal
import subprocess
import time
from pathlib import Path

NODES = (1, 2, 3)
READY_TIMEOUT = 60


class Cluster:
    """At most one node is faulty at a time."""

    def __init__(self, norikv: Path, folder: Path) -> None:
        self._norikv = norikv
        self._folder = folder
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        self._faulty: int | None = None
        # With an address of its own, no other socket takes the port of a node that is down.
        pid = os.getpid()
        host = f"127.{64 + (pid >> 16)}.{(pid >> 8) & 255}.{pid & 255}"
        self._endpoints = ",".join(f"{host}:{7000 + node}" for node in NODES)

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, *_: object) -> None:
        for process in self._processes.values():
            process.kill()
            process.wait()

    def start(self) -> dict[str, str]:
        """Returns the variables with which an application finds the cluster."""
        self._run("init", "--nodes", self._endpoints, "--groups", "8", "--out", str(self._folder))
        for node in NODES:
            self._spawn(node)
        self._await_health()
        token = self._folder / "app.token"
        self._run("token", "create", "app", "--scope", "write", "--out", str(token))
        return {
            "NORIKV_ENDPOINTS": self._endpoints,
            "NORIKV_CA": str(self._folder / "authority/ca.crt"),
            "NORIKV_TOKEN": token.read_text().strip(),
        }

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

    def clear(self) -> None:
        self._run("del", "--prefix", "", "--yes")

    def _spawn(self, node: int) -> None:
        config = self._folder / f"node-{node}/norikv.toml"
        with (self._folder / f"node-{node}.log").open("ab") as log:
            command = [str(self._norikv), "start", "--config", str(config)]
            self._processes[node] = subprocess.Popen(command, stdout=log, stderr=log)

    def _await_health(self) -> None:
        """Waits until any node may fail, and the cluster has agreed on its newest version."""
        deadline = time.monotonic() + READY_TIMEOUT
        while True:
            try:
                for node in NODES:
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
