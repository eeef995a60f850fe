"""The CPU time of bulk requests, each at two sizes, so that a cost that grows too fast shows."""

import itertools
import random
import statistics
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from .client import Client, rpc
from .systems import Programs, System, etcd_cluster, norikv_cluster

ROUNDS = 3
KEY_COUNTS = [10_000, 100_000]
VALUE_SIZES = [100_000, 1_000_000]
#: The bytes that one round of large puts or gets moves through each node.
ROUND_BYTES = 10_000_000
OVERWRITTEN_KEYS = 2_000
OVERWRITES = 50_000

#: Runs at one node, and returns the number of operations.
Request = Callable[[Client], int]


@contextmanager
def both(programs: Programs) -> Iterator[list[System]]:
    """New clusters, so that no workload pays for the background work of an earlier one."""
    with (
        TemporaryDirectory() as directory,
        norikv_cluster(programs.norikv, Path(directory) / "norikv") as norikv,
        etcd_cluster(programs, Path(directory)) as etcd,
    ):
        yield [norikv, etcd]


def fill(client: Client, prefix: bytes, keys: int) -> None:
    prng = random.Random(1)
    for numbers in batches(prng.sample(range(keys), keys)):
        client.put_all((b"%s%06d" % (prefix, number), prng.randbytes(100)) for number in numbers)


def batches(numbers: list[int]) -> Iterator[list[int]]:
    return (numbers[start : start + 100] for start in range(0, len(numbers), 100))


def expect(found: int, keys: int) -> int:
    if found != keys:
        raise RuntimeError(f"{found} keys instead of {keys}")
    return 1


def list_keys(keys: int, page_keys: int, client: Client) -> int:
    return expect(sum(1 for _ in client.list_prefix(b"key/", page_keys)), keys)


def count_keys(keys: int, client: Client) -> int:
    return expect(client.range(key=b"key/", range_end=b"key0", count_only=True).count, keys)


def delete_keys(keys: int, prefix: bytes, client: Client) -> int:
    request = rpc.DeleteRangeRequest(key=prefix, range_end=prefix + b"\xff")
    response = rpc.DeleteRangeResponse.FromString(client.call("DeleteRange", request))
    return expect(response.deleted, keys)


def put_values(size: int, client: Client) -> int:
    for number in range(ROUND_BYTES // size):
        client.call("Put", rpc.PutRequest(key=b"%d" % number, value=random.randbytes(size)))
    return ROUND_BYTES // size


def get_values(size: int, client: Client) -> int:
    for number in range(ROUND_BYTES // size):
        expect(len(client.range(key=b"%d" % number).kvs), 1)
    return ROUND_BYTES // size


def cpu_ms(system: System, request: Request, endpoints: list[str]) -> float:
    """The CPU time of all nodes per operation, with the background work that follows."""
    system.settle()
    before, operations = system.cpu_seconds(), 0
    for endpoint in endpoints:
        with Client(endpoint) as client:
            operations += request(client)
    system.settle()
    return (system.cpu_seconds() - before) * 1e3 / operations


def at_each_node(request: Request, system: System, _round: int) -> float:
    return cpu_ms(system, request, system.endpoints)


def deletion(keys: int, system: System, round_number: int) -> float:
    prefix, endpoint = b"round-%d/" % round_number, system.endpoints[round_number % 3]
    with Client(endpoint) as client:
        fill(client, prefix, keys)
    return cpu_ms(system, partial(delete_keys, keys, prefix), [endpoint])


def compare(name: str, systems: list[System], measure: Callable[[System, int], float]) -> None:
    rounds = [[measure(system, number) for system in systems] for number in range(ROUNDS)]
    ours, theirs = map(statistics.median, zip(*rounds, strict=True))
    print(f"| {name} | {ours:.2f} | {theirs:.2f} | {ours / theirs:.2f} |", flush=True)


def disk_bytes_per_byte(system: System) -> float:
    system.settle()
    before = system.written_bytes()
    keys = itertools.islice(itertools.cycle(range(OVERWRITTEN_KEYS)), OVERWRITES)
    with Client(system.endpoints[0]) as client:
        for numbers in batches(list(keys)):
            client.put_all((b"%d" % number, random.randbytes(4_000)) for number in numbers)
    system.settle()
    return (system.written_bytes() - before) / (OVERWRITES * 4_000 * len(system.pids))


def run(programs: Programs) -> None:
    print("| CPU time per request, ms | NoriKV | etcd | ratio |")
    print("|---|--:|--:|--:|")
    for keys in KEY_COUNTS:
        with both(programs) as systems:
            for system in systems:
                with Client(system.endpoints[0]) as client:
                    fill(client, b"key/", keys)
            for name, request in [
                ("list in pages of 500", partial(list_keys, keys, 500)),
                ("whole list", partial(list_keys, keys, 0)),
                ("`count_only`", partial(count_keys, keys)),
            ]:
                compare(f"{name}, {keys:,} keys", systems, partial(at_each_node, request))
            compare(f"range deletion, {keys:,} keys", systems, partial(deletion, keys))
    for size in VALUE_SIZES:
        with both(programs) as systems:
            for name, values in [("put", put_values), ("get", get_values)]:
                measure = partial(at_each_node, partial(values, size))
                compare(f"{name} of {size // 1_000:,} kB", systems, measure)
    with both(programs) as systems:
        print("\n| disk bytes per byte put and replica | NoriKV | etcd | ratio |")
        print("|---|--:|--:|--:|")
        # A new store fills its log with zeros, and a larger one compacts more.
        for name in ("the first 200 MB", "the next 200 MB"):
            ours, theirs = map(disk_bytes_per_byte, systems)
            print(f"| {name} | {ours:.2f} | {theirs:.2f} | {ours / theirs:.2f} |", flush=True)
