"""Runs the manual's pages, the saved programs and the scenarios on clusters made by `init`."""

import json
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import fairness
import foreign
import interruptions
import network
import projects
import proxy
import steps
from cluster import Cluster
from driver import Driver

#: It may return a summary for the log.
Scenario = Callable[[Cluster, list[Driver]], str | None]

PYTHON = ("python", "asyncio")
MAIN = ("rust", *PYTHON, "typescript")
GREEN_THREADS = ("eventlet", "gevent")
OTHER_NODES = ("jitless", "oldest-node")
ALL = MAIN + GREEN_THREADS + OTHER_NODES
#: For scenarios that would overwhelm a small machine with all drivers at once.
HALVES = (MAIN, GREEN_THREADS + OTHER_NODES)


class Runner(ExitStack):
    """Runs programs and scenarios on one cluster. Its drivers stop when it exits."""

    def __init__(self, cluster: Cluster, installed: list[projects.Project]) -> None:
        super().__init__()
        self._cluster = cluster
        self._variables = cluster.start()
        self._projects = installed
        self._drivers: dict[str, Driver] = {}
        #: The arguments with which each scenario's clients connect.
        self.settings: dict[str, object] = {}

    def programs(self) -> None:
        for project in self._projects:
            for source, command in project.programs.items():
                began = time.monotonic()
                project.run(*command, variables=self._variables)
                self._cluster.clear()
                self._report(str(source.relative_to(projects.ROOT)), began)

    def scenario(self, name: str, scenario: Scenario, clients: tuple[str, ...] = ALL) -> None:
        """Runs `scenario` with new clients, and checks that it leaves nothing behind."""
        began = time.monotonic()
        drivers = [self._driver(client) for client in clients]
        for driver in drivers:
            driver.ok("connect", **self.settings)
        summary = scenario(self._cluster, drivers)
        self._cluster.heal()
        for driver in drivers:
            driver.close_and_check_leaks()
        self._report(f"{name}: {summary}" if summary else name, began)

    def _driver(self, client: str) -> Driver:
        if client not in self._drivers:
            (project,) = (project for project in self._projects if client in project.drivers)
            driver = Driver(client, project.drivers[client], project.folder, self._variables)
            self._drivers[client] = self.enter_context(driver)
        return self._drivers[client]

    def _report(self, name: str, began: float) -> None:
        print(f"ok  {name} ({time.monotonic() - began:.1f} s)", flush=True)


def each(scenario: Callable[[Cluster, Driver], str | None]) -> Scenario:
    """Runs a scenario for one client with all clients at once."""

    def run(cluster: Cluster, drivers: list[Driver]) -> str:
        with ThreadPoolExecutor(len(drivers)) as threads:
            summaries = zip(drivers, threads.map(partial(scenario, cluster), drivers), strict=True)
        return ", ".join(f"{driver.name} {summary}" for driver, summary in summaries if summary)

    return run


def main() -> None:
    parser = projects.argument_parser(__doc__, "rust-examples")
    parser.add_argument("--increments", type=int, default=100, help="at least, for each client")
    parser.add_argument("--faults", type=int, default=2, help="at least, during the increments")
    options = parser.parse_args()

    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        installed = [
            projects.rust(folder, options.rust_examples),
            projects.python(folder / "python", options.wheel),
            projects.typescript(folder / "typescript", options.tarball),
        ]
        with (
            Cluster(options.norikv, folder / "cluster") as cluster,
            Runner(cluster, installed) as run,
        ):
            run.programs()
            scenarios = json.loads((projects.SCENARIOS / "scenarios.json").read_text())
            for name, scenario in scenarios.items():
                run.scenario(name, partial(steps.play, scenario))
            run.scenario("fork", each(interruptions.fork), PYTHON)
            # eventlet and gevent run signal handlers in their event loop, which must not block.
            run.scenario("signals", each(interruptions.signals), MAIN + OTHER_NODES)
            # Each further Node would double its time. Unit tests abort the transport of `jitless`.
            run.scenario("cancellation", each(interruptions.cancellation), MAIN + GREEN_THREADS)
            run.scenario("short timeouts", each(interruptions.short_timeouts))
            for clients in HALVES:
                run.scenario("slow uploads", each(network.slow_uploads), clients)
            run.scenario("a node that responds 401", each(network.rejecting_node))
            run.scenario("a proxy that normalises paths", each(proxy.awkward_keys))
            run.scenario("responses of a proxy", each(foreign.all_responses))
            count = partial(steps.count_through_faults, options.increments, options.faults)
            run.scenario("increments", count)

        # One of four nodes can be removed, and with one group the lock's leader is known.
        with (
            Cluster(options.norikv, folder / "one-group", (1, 2, 3, 4), groups=1) as cluster,
            Runner(cluster, installed) as run,
        ):
            run.scenario("a removed node", network.removed_node)
            run.scenario("fair lock", fairness.take_turns)
            for clients in HALVES:
                run.scenario("overload", network.overload, clients)


if __name__ == "__main__":
    main()
