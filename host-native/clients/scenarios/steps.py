"""Takes the steps of a scenario with all clients at once, and checks their answers."""

import itertools
import re
import threading
from concurrent.futures import ThreadPoolExecutor, wait
from typing import Any

from cluster import NODES, Cluster
from driver import Driver

Step = dict[str, Any]

PREFIXES = itertools.count()
FAULTS = ("kill", "pause")
# Longer than an election, and than a client's first attempt.
FAULT_SECONDS = 3.5


class Client:
    """A driver, with the variables of one scenario."""

    def __init__(self, driver: Driver, following: Driver, prefix: str) -> None:
        self.name = driver.name
        self._driver = driver
        self._variables = {"me": prefix + driver.name, "next": prefix + following.name}

    def take(self, step: Step) -> None:
        answer = self._driver.call(self._expand(step["call"]))
        outcome = "error" if "error" in step else "ok"
        expected = {outcome: self._expand(step.get(outcome, "*"))}
        is_right = matches(expected, answer)
        if is_right and "above" in step:
            is_right = version(answer["ok"]) > version(self._expand(step["above"]))
        if not is_right:
            raise AssertionError(f"{self.name}: {step}: expected {expected}, got {answer}")
        if "as" in step:
            self._variables[step["as"]] = answer["ok"]

    def count(self, increments: int, faults_are_over: threading.Event) -> int:
        """Increments one key, at least `increments` times. Each sum must be the next number."""
        total = 0
        while total < increments or not faults_are_over.is_set():
            total += 1
            self.take({"call": {"op": "incr", "key": "$me/count", "by": "1"}, "ok": str(total)})
        self.take({"call": {"op": "get_many", "keys": ["$me/count"]}, "ok": [str(total)]})
        return total

    def _expand(self, value: object) -> object:
        if isinstance(value, str):
            return re.sub(r"\$(\w+)", lambda name: self._variables[name[1]], value)
        if isinstance(value, list):
            return [self._expand(item) for item in value]
        if isinstance(value, dict):
            return {name: self._expand(item) for name, item in value.items()}
        return value


def clients_of(drivers: list[Driver]) -> list[Client]:
    # A new watch may repeat the latest changes, so no two scenarios share keys.
    prefix = f"{next(PREFIXES)}-"
    return [Client(*pair, prefix) for pair in itertools.pairwise([*drivers, drivers[0]])]


def play(steps: list[Step], cluster: Cluster, drivers: list[Driver]) -> None:
    """No client begins a step before all have finished the last."""
    clients = clients_of(drivers)
    with ThreadPoolExecutor(len(clients)) as threads:
        for step in steps:
            if "call" in step:
                for taken in [threads.submit(client.take, step) for client in clients]:
                    taken.result()
            elif "heal" in step:
                cluster.heal()
            else:
                ((fault, node),) = step.items()
                cluster.inflict(fault, node)


def count_through_faults(
    increments: int, faults_min: int, cluster: Cluster, drivers: list[Driver]
) -> str:
    """Kills and pauses one node after another until every client has made its increments."""
    clients, faults_are_over = clients_of(drivers), threading.Event()
    faults = 0
    with ThreadPoolExecutor(len(clients)) as threads:
        counts = [threads.submit(client.count, increments, faults_are_over) for client in clients]
        try:
            while wait(counts, 1).not_done:
                cluster.inflict(FAULTS[faults % len(FAULTS)], NODES[faults % len(NODES)])
                faults += 1
                wait(counts, FAULT_SECONDS)
                cluster.heal()
                if faults >= faults_min:
                    faults_are_over.set()
        finally:
            faults_are_over.set()
    totals = [f"{it.name} {count.result()}" for it, count in zip(clients, counts, strict=True)]
    return f"{', '.join(totals)} through {faults} faults"


def matches(expected: object, found: object) -> bool:
    """`"*"` stands for anything but null."""
    if expected == "*":
        return found is not None
    if isinstance(expected, dict) and isinstance(found, dict):
        same_names = expected.keys() == found.keys()
        return same_names and all(matches(expected[name], found[name]) for name in expected)
    return type(expected) is type(found) and expected == found


def version(text: object) -> list[int]:
    return [int(number) for number in str(text).split("-")]
