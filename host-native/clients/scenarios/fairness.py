"""Workers in every language loop on one lock, while the node that has its queue is killed."""

import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster
from driver import Driver
from steps import version

# The run is measured in turns, so a loaded machine gets as large a sample as an idle one.
TURNS_PER_WORKER = 32
HOLD_SECONDS = 0.025
SPREAD_MAX = 0.2


def take_turns(cluster: Cluster, drivers: list[Driver]) -> str:
    """The cluster must have a single group."""
    total = TURNS_PER_WORKER * len(drivers)
    tokens: list[list[int]] = []
    critical_section = threading.Lock()
    halfway, finished = threading.Event(), threading.Event()

    def work(driver: Driver) -> int:
        turns = 0
        try:
            while not finished.is_set():
                token = driver.ok("lock", key="fair", ttl_ms=30_000, wait_ms=60_000)
                assert token is not None, f"{driver.name} starved"
                assert critical_section.acquire(blocking=False), "two workers hold the lock"
                tokens.append(version(token))
                time.sleep(HOLD_SECONDS)
                critical_section.release()
                driver.ok("unlock")
                turns += 1
                if len(tokens) >= total // 2:
                    halfway.set()
                if len(tokens) >= total:
                    break
        finally:
            # A worker that fails ends the run too.
            halfway.set()
            finished.set()
        return turns

    with ThreadPoolExecutor(len(drivers)) as threads:
        results = threads.map(work, drivers)
        halfway.wait()
        cluster.inflict("kill", cluster.leader(group=0))
        turns = list(results)

    summary = ", ".join(f"{one.name} {count}" for one, count in zip(drivers, turns, strict=True))
    assert all(old < new for old, new in itertools.pairwise(tokens)), f"tokens fell: {tokens}"
    (first_term, _), (last_term, _) = tokens[0], tokens[-1]
    assert first_term < last_term, "the leader never changed"
    assert max(turns) <= min(turns) * (1 + SPREAD_MAX), f"the lock is unfair: {summary}"
    return summary
