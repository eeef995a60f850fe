"""The round trips between nodes that a request takes, with 25 ms of delay each way."""

import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Event

from .client import Client
from .slow_links import slow_links
from .systems import Programs, norikv_cluster

DELAY = 0.025
REQUESTS = 20


def get(client: Client) -> None:
    client.range(key=b"key")


def put(client: Client) -> None:
    client.put_all([(b"key", b"value")])


def put_and_read(client: Client) -> None:
    put(client)
    client.range(key=b"key", serializable=True)


def round_trips(endpoint: str, request: Callable[[Client], None], clients: int = 1) -> float:
    """The mean over back-to-back requests of each client."""

    def measure(number: int) -> float:
        with Client(endpoint) as client:
            request(client)
            # Clients in lockstep would share their rounds.
            time.sleep(2 * DELAY * number / clients)
            began = time.perf_counter()
            for _ in range(REQUESTS):
                request(client)
            return (time.perf_counter() - began) / REQUESTS / (2 * DELAY)

    with ThreadPoolExecutor(clients) as pool:
        return statistics.mean(pool.map(measure, range(clients)))


def write_until(stop: Event, endpoint: str) -> None:
    with Client(endpoint) as client:
        while not stop.is_set():
            put(client)


def measure_all(endpoints: list[str]) -> None:
    # A put is fastest at the leader.
    leader, follower, _ = sorted(endpoints, key=lambda endpoint: round_trips(endpoint, put))

    def row(name: str, request: Callable[[Client], None], clients: int = 1) -> None:
        trips = [f"{round_trips(node, request, clients):.2f}" for node in (leader, follower)]
        print(f"| {name} | {' | '.join(trips)} |", flush=True)

    print("| round trips | at the leader | at a follower |")
    print("|---|--:|--:|")
    row("get", get)
    row("get, 16 clients", get, 16)
    stop = Event()
    with ThreadPoolExecutor(3 * len(endpoints)) as pool:
        writers = [pool.submit(write_until, stop, endpoint) for endpoint in 3 * endpoints]
        try:
            row("get, beside 9 writers of its key", get)
            row("get, 16 clients, beside those writers", get, 16)
        finally:
            stop.set()
        for writer in writers:
            writer.result()
    row("put", put)
    row("put, then a serializable get", put_and_read)


def run(programs: Programs) -> None:
    with TemporaryDirectory() as temporary:
        directory = Path(temporary) / "norikv"
        # The first start writes the nodes' configurations.
        with norikv_cluster(programs.norikv, directory):
            pass
        with slow_links(directory, DELAY), norikv_cluster(programs.norikv, directory) as norikv:
            measure_all(norikv.endpoints)
