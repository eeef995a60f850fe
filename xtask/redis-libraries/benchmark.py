"""Measures scripts, MGET and large transactions on three nodes and 64 groups, with TLS."""

import argparse
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from resp import Command, Connection, Error
from servers import Cluster

SCRIPT = "return redis.call('SET', KEYS[1], (redis.call('GET', KEYS[1]) or 0) + 1)"
#: Enough keys to meet leaders on every node.
KEYS = [f"key:{n}" for n in range(100)]
#: With keys of 11 bytes, 20,000 operations have 1.91 MiB.
VALUE = "v" * 89


def milliseconds(connection: Connection, command: Command) -> float:
    start = time.perf_counter()
    reply = connection.call(*command)
    elapsed = time.perf_counter() - start
    assert not isinstance(reply, Error), f"{command[0]}: {reply}"
    return elapsed * 1000


def compare(name: str, rounds: int, *sides: Callable[[str], float]) -> None:
    """Alternates two measurements, and their order. The first tenth warms up."""
    samples: tuple[list[float], list[float]] = ([], [])
    for number in range(rounds):
        for side in (number % 2, 1 - number % 2):
            samples[side].append(sides[side](KEYS[number % len(KEYS)]))
    first, second = (median(times[rounds // 10 :]) for times in samples)
    print(f"{name}: {first:.3f} ms / {second:.3f} ms = {first / second:.2f}", flush=True)


def measure_script(node: Connection, rounds: int) -> None:
    digest = node.call("SCRIPT", "LOAD", SCRIPT)
    assert isinstance(digest, bytes), digest
    compare(
        "read-then-write script / SET",
        rounds,
        lambda key: milliseconds(node, ["EVALSHA", digest.decode(), 1, key]),
        lambda key: milliseconds(node, ["SET", key, 1]),
    )


def measure_mget(node: Connection, older: Connection, rounds: int) -> None:
    for connection in (node, older):
        replies = connection.pipeline([["SET", key, VALUE] for key in KEYS])
        assert replies == ["OK"] * len(KEYS), replies
    compare(
        "MGET of 100 keys / the same on --older",
        rounds,
        lambda _: milliseconds(node, ["MGET", *KEYS]),
        lambda _: milliseconds(older, ["MGET", *KEYS]),
    )


def measure_exec(cluster: Cluster, operations: int) -> None:
    node, elections = cluster.connect(), cluster.elections()
    keys = [f"{operations:05}:{n:05}" for n in range(operations)]
    start = time.perf_counter()
    node.pipeline([["MULTI"], *(["SET", key, VALUE, "EX", 3600] for key in keys)])
    queueing = (time.perf_counter() - start) * 1000
    execution = milliseconds(node, ["EXEC"])
    # Groups may still be applying the transaction, and an election follows a stall with a delay.
    time.sleep(2)
    mebibytes = sum(len(key) + len(VALUE) for key in keys) / 2**20
    print(
        f"EXEC of {operations:,} SETs with a TTL ({mebibytes:.2f} MiB): {execution:.0f} ms, "
        f"after {queueing:.0f} ms of queueing; {cluster.elections() - elections} elections"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--norikv", type=Path, required=True, help="a release build")
    parser.add_argument("--older", type=Path, help="the release build to compare MGET with")
    parser.add_argument("--smoke", action="store_true", help="only check that this program works")
    options = parser.parse_args()
    if not (options.older or options.smoke):
        parser.error("a measurement needs --older")
    rounds, groups, sizes = (10, 4, [100]) if options.smoke else (1000, 64, [5000, 20_000])
    with ExitStack() as stack:
        cluster = Cluster(stack, options.norikv, groups=groups)
        measure_script(cluster.connect(), rounds)
        with ExitStack() as older_stack:
            older = Cluster(older_stack, options.older or options.norikv, groups=groups)
            measure_mget(cluster.connect(), older.connect(), rounds)
        for operations in sizes:
            measure_exec(cluster, operations)


if __name__ == "__main__":
    main()
