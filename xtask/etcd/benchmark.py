"""Compares one namespace on three nodes with three members of etcd, using etcd's `benchmark`.

Both clusters run throughout, without TLS or tokens, and take turns. Prints the medians.
"""

import argparse
import contextlib
import json
import os
import re
import statistics
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from cluster import free_ports, wait_for


@dataclass(frozen=True)
class System:
    endpoints: str
    pids: list[int]

    def cpu_seconds(self) -> float:
        statuses = [
            Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split() for pid in self.pids
        ]
        return sum(int(fields[11]) + int(fields[12]) for fields in statuses) / os.sysconf(
            "SC_CLK_TCK"
        )


@dataclass(frozen=True)
class Workload:
    name: str
    arguments: str
    operations: int


def workloads() -> list[Workload]:
    puts = "--key-size=64 --val-size=256 --key-space-size=100000"
    commands = {
        "put": f"put {puts}",
        "txn-put": f"txn-put {puts}",
        "range": "range key --consistency=l",
    }
    sizes = [(1, 1, 2_000), (16, 6, 12_000), (256, 12, 30_000)]
    requests = [
        Workload(
            f"`{name}`, {clients}",
            f"{command} --clients={clients} --conns={connections} --total={total}",
            total,
        )
        for name, command in commands.items()
        for clients, connections, total in sizes
    ]
    watch = "watch --clients=10 --conns=6 --streams=10 --watch-per-stream=100"
    watch += " --watched-key-total=1 --put-total=200 --put-rate=1000000"
    return [*requests, Workload("`watch`, 1,000 watchers", watch, 200_000)]


def measure(tool: str, system: System, workload: Workload) -> tuple[float, float]:
    """Returns the operations per second, and the servers' CPU microseconds per operation."""
    before = system.cpu_seconds()
    command = [tool, f"--endpoints={system.endpoints}", *workload.arguments.split()]
    report = subprocess.run(command, capture_output=True, text=True, check=True, timeout=600).stdout
    if "Error distribution" in report:
        raise RuntimeError(f"{workload.name} had errors: {report}")
    rate = float(re.findall(r"Requests/sec:\s*([\d.]+)", report)[-1])
    return rate, (system.cpu_seconds() - before) * 1e6 / workload.operations


def start(
    stack: contextlib.ExitStack, *command: object, stdout: int = subprocess.DEVNULL
) -> subprocess.Popen[str]:
    process = subprocess.Popen(
        list(map(str, command)), stdout=stdout, stderr=subprocess.DEVNULL, text=True
    )
    stack.enter_context(process)
    stack.callback(process.terminate)
    return process


def start_norikv(stack: contextlib.ExitStack, norikv: Path, directory: Path) -> System:
    dev = start(
        stack, norikv, f"--data-dir={directory}", "dev", "--output=json", stdout=subprocess.PIPE
    )
    nodes = []
    for report in map(json.loads, dev.stdout or []):
        if report.get("ready"):
            return System(",".join(node["http"] for node in nodes), [node["pid"] for node in nodes])
        nodes.append(report)
    raise RuntimeError("`norikv dev` has exited")


def start_etcd(stack: contextlib.ExitStack, etcd: Path, directory: Path) -> System:
    urls = [f"http://127.0.0.1:{port}" for port in free_ports(6)]
    members = list(enumerate(zip(urls[:3], urls[3:], strict=True)))
    cluster = ",".join(f"m{number}={peer}" for number, (_, peer) in members)
    pids = []
    for number, (client, peer) in members:
        flags = f"""--name=m{number} --listen-client-urls={client} --advertise-client-urls={client}
            --listen-peer-urls={peer} --initial-advertise-peer-urls={peer}
            --initial-cluster={cluster}"""
        pids.append(start(stack, etcd, f"--data-dir={directory / str(number)}", *flags.split()).pid)
    return System(",".join(url.removeprefix("http://") for url in urls[:3]), pids)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--norikv", type=Path, required=True, help="a release build")
    parser.add_argument(
        "--etcd", type=Path, required=True, help="the directory with `etcd` and `etcdctl`"
    )
    parser.add_argument("--benchmark", required=True, help="etcd's `benchmark`")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    with TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        systems = [
            start_norikv(stack, arguments.norikv, Path(directory) / "norikv"),
            start_etcd(stack, arguments.etcd / "etcd", Path(directory)),
        ]
        for system in systems:
            put = [
                arguments.etcd / "etcdctl",
                f"--endpoints={system.endpoints}",
                "put",
                "key",
                "v" * 256,
            ]
            wait_for(
                "a put",
                lambda put=put: (
                    subprocess.run(put, capture_output=True, check=False).returncode == 0
                ),
            )
        print("| workload, clients | NoriKV per second | etcd per second | ratio | CPU ÷ etcd |")
        print("|---|--:|--:|--:|--:|")
        for workload in workloads():
            results: list[list[tuple[float, float]]] = [[], []]
            for _ in range(arguments.rounds):
                for system, measured in zip(systems, results, strict=True):
                    measured.append(measure(arguments.benchmark, system, workload))
                    # Lets background work end before the other system's turn.
                    time.sleep(0.3)
            (rate, cpu), (etcd_rate, etcd_cpu) = (
                map(statistics.median, zip(*each, strict=True)) for each in results
            )
            print(
                f"| {workload.name} | {rate:,.0f} | {etcd_rate:,.0f} "
                f"| {rate / etcd_rate:.2f} | {cpu / etcd_cpu:.2f} |"
            )
            sys.stdout.flush()


if __name__ == "__main__":
    main()
