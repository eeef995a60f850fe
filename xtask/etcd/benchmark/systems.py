"""Starts clusters of NoriKV and etcd on loopback, without TLS or tokens, and measures them."""

import contextlib
import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from cluster import free_ports
from harness import TIMEOUT
from waiting import eventually

from .client import Client


@dataclass(frozen=True)
class Programs:
    norikv: Path
    etcd: Path
    benchmark: Path

    @classmethod
    def install(cls, norikv: Path, scripts: Path) -> "Programs":
        def printed_by(*arguments: str) -> Path:
            command = [sys.executable, "-B", *arguments]
            output = subprocess.check_output(command, cwd=scripts, text=True)
            return Path(output.splitlines()[-1])

        etcd = printed_by("-c", "from support.common import *; print(etcd_programs())") / "etcd"
        return cls(norikv, etcd, printed_by("reference", "benchmark"))


@dataclass(frozen=True)
class System:
    endpoints: list[str]
    pids: list[int]

    def cpu_seconds(self) -> float:
        # These are the ids of `clock_getcpuclockid`. `/proc` counts only in steps of 10 ms.
        return sum(time.clock_gettime(~pid << 3 | 2) for pid in self.pids)

    def settle(self) -> None:
        """Waits until background work has ended, or for at most 10 s."""
        for _ in range(200):
            before = self.cpu_seconds()
            time.sleep(0.05)
            if self.cpu_seconds() - before < 0.005:
                return

    def written_bytes(self) -> int:
        """The page cache that the processes have dirtied. It overstates only small commits."""
        counters = (Path(f"/proc/{pid}/io").read_text() for pid in self.pids)
        return sum(int(text.split("\nwrite_bytes:")[1].split()[0]) for text in counters)

    def memory_mib(self, field: str = "VmRSS") -> float:
        statuses = (Path(f"/proc/{pid}/status").read_text() for pid in self.pids)
        return sum(int(status.split(f"{field}:")[1].split()[0]) for status in statuses) / 1024


@contextlib.contextmanager
def norikv_cluster(
    norikv: Path, directory: Path, nodes: int = 3, groups: int | None = None, **tuning: str
) -> Iterator[System]:
    command = [norikv, f"--data-dir={directory}", "dev", f"--nodes={nodes}"]
    command += [f"--groups={groups}"] if groups else []
    environment = os.environ | {f"NORIKV_TUNING_{key.upper()}": it for key, it in tuning.items()}
    with subprocess.Popen(
        [*command, "--output=json"], env=environment, stdout=subprocess.PIPE, text=True
    ) as dev:
        try:
            reports = []
            for report in map(json.loads, dev.stdout or []):
                if report.get("ready"):
                    break
                reports.append(report)
            else:
                raise RuntimeError("`norikv dev` has exited")
            yield ready([node["http"] for node in reports], [node["pid"] for node in reports])
        finally:
            dev.terminate()


@contextlib.contextmanager
def etcd_cluster(programs: Programs, directory: Path) -> Iterator[System]:
    addresses = [f"127.0.0.1:{port}" for port in free_ports(6)]
    members = list(enumerate(zip(addresses[:3], addresses[3:], strict=True)))
    cluster = ",".join(f"m{number}=http://{peer}" for number, (_, peer) in members)
    with contextlib.ExitStack() as stack:
        pids = []
        for number, (client, peer) in members:
            flags = f"""--name=m{number} --initial-cluster={cluster}
                --listen-client-urls=http://{client} --advertise-client-urls=http://{client}
                --listen-peer-urls=http://{peer} --initial-advertise-peer-urls=http://{peer}"""
            command = [programs.etcd, f"--data-dir={directory / str(number)}", *flags.split()]
            member = stack.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL))
            stack.callback(member.kill)
            pids.append(member.pid)
        yield ready(addresses[:3], pids)


def ready(endpoints: list[str], pids: list[int]) -> System:
    def check() -> None:
        for endpoint in endpoints:
            with Client(endpoint) as client:
                assert client.is_ready(), f"{endpoint} serves no reads"

    eventually(check, TIMEOUT)
    return System(endpoints, pids)
