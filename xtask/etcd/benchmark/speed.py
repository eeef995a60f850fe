"""Throughput and latency. Both clusters run throughout, and take turns."""

import random
import re
import statistics
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from . import plot
from .client import Client
from .systems import Programs, System, etcd_cluster, norikv_cluster

ROUNDS = 5
LISTED_KEYS = 10_000
LISTS = 6
EVENTS = 600


@dataclass(frozen=True)
class Workload:
    name: str
    # Returns operations per second, or milliseconds.
    measure: Callable[[System], float]
    operations: int
    is_rate: bool = True


def workloads(programs: Programs) -> list[Workload]:
    rate = partial(tool_rate, programs)
    puts = "--key-size=64 --val-size=256 --key-space-size=100000"
    commands = {"put": puts, "txn-put": puts, "range": "key --consistency=l"}
    sizes = [(1, 1, 2_100), (16, 6, 12_000), (256, 12, 30_000)]
    requests = [
        Workload(
            f"`{name}`, {clients} client{'s' if clients > 1 else ''}",
            partial(request_rate, programs, f"{name} {flags} --clients={clients}", conns, total),
            total,
        )
        for name, flags in commands.items()
        for clients, conns, total in sizes
    ]
    watch = "watch --clients=10 --conns=6 --streams=10 --watch-per-stream=100"
    watch += " --put-total=1000 --put-rate=1000000"
    return [
        *requests,
        Workload("`watch`, 1,000 watchers", partial(rate, watch), 1_000_000),
        Workload("put until its event, p50", event_ms, EVENTS, is_rate=False),
        Workload("list, whole", partial(list_ms, 0), LISTS, is_rate=False),
        Workload("list, pages of 500", partial(list_ms, 500), LISTS, is_rate=False),
    ]


def run_tool(programs: Programs, arguments: str, system: System) -> str:
    endpoints = f"--endpoints={','.join(system.endpoints)}"
    command = [programs.benchmark, endpoints, "--precise", *arguments.split()]
    report = subprocess.run(command, capture_output=True, text=True, check=True, timeout=600).stdout
    if "Error distribution" in report:
        raise RuntimeError(f"`{arguments}` had errors: {report}")
    return report


def tool_rate(programs: Programs, arguments: str, system: System) -> float:
    # `watch` first reports how fast it has created its watchers.
    return float(re.findall(r"Requests/sec:\s*(\S+)", run_tool(programs, arguments, system))[-1])


def request_rate(
    programs: Programs, arguments: str, conns: int, total: int, system: System
) -> float:
    # The tool gives each connection one endpoint. A single connection would measure only the first
    # node, which may lead in one system and follow in the other, so it visits each node in turn.
    visits = [[each] for each in system.endpoints] if conns == 1 else [system.endpoints]
    arguments += f" --conns={conns} --total={total // len(visits)}"
    return statistics.harmonic_mean(
        tool_rate(programs, arguments, replace(system, endpoints=endpoints)) for endpoints in visits
    )


def event_ms(system: System) -> float:
    # The tool's `watch-latency` starts at the put's response, so it rewards a late response.
    times = []
    for endpoint in system.endpoints:
        with Client(endpoint) as client:
            times += client.time_events(b"watched", EVENTS // len(system.endpoints))
    return statistics.median(times) * 1e3


def list_ms(page_keys: int, system: System) -> float:
    times = []
    for endpoint in system.endpoints:
        with Client(endpoint) as client:
            for _ in range(LISTS // len(system.endpoints)):
                began = time.perf_counter()
                count = sum(1 for _ in client.list_prefix(b"list/", page_keys))
                times.append(time.perf_counter() - began)
                if count != LISTED_KEYS:
                    raise RuntimeError(f"a list had {count} keys")
    return statistics.mean(times) * 1e3


def fill(system: System) -> None:
    """Writes the keys in random order, as the objects of a real cluster are."""
    prng = random.Random(1)
    keys = prng.sample([b"list/%05d" % number for number in range(LISTED_KEYS)], LISTED_KEYS)
    with Client(system.endpoints[0]) as client:
        client.put_all([(b"key", b"v" * 256)])
        for start in range(0, LISTED_KEYS, 100):
            client.put_all((key, prng.randbytes(4_096)) for key in keys[start : start + 100])


def compare(workload: Workload, systems: list[System]) -> plot.Row:
    results: list[list[float]] = [[], []]
    cpu_us: list[list[float]] = [[], []]
    for _ in range(ROUNDS):
        for nth, system in enumerate(systems):
            before = system.cpu_seconds()
            results[nth].append(workload.measure(system))
            # Background work counts as the system's own, and ends before the other's turn.
            time.sleep(0.3)
            cpu_us[nth].append((system.cpu_seconds() - before) * 1e6 / workload.operations)
    ours, theirs = map(statistics.median, results)
    ratios = [one / other for one, other in zip(*results, strict=True)]
    cpu_ratio = statistics.median(cpu_us[0]) / statistics.median(cpu_us[1])
    shown = "{:,.0f}/s" if workload.is_rate else "{:.3g} ms"
    print(
        f"| {workload.name} | {shown.format(ours)} | {shown.format(theirs)} | {ours / theirs:.2f} "
        f"| {min(ratios):.2f} to {max(ratios):.2f} | {cpu_ratio:.2f} |",
        flush=True,
    )
    return plot.Row(workload.name, workload.is_rate, ours / theirs, ratios)


def run(programs: Programs, plot_file: Path) -> None:
    with (
        TemporaryDirectory() as directory,
        norikv_cluster(programs.norikv, Path(directory) / "norikv") as norikv,
        etcd_cluster(programs, Path(directory)) as etcd,
    ):
        fill(norikv)
        fill(etcd)
        print("| workload | NoriKV | etcd | ratio | single rounds | CPU time ÷ etcd |")
        print("|---|--:|--:|--:|--:|--:|")
        plot.write([compare(each, [norikv, etcd]) for each in workloads(programs)], plot_file)
