"""Uses every export of the package as 8afadfff released it. Never change this program.

mypy checks it, and `scenarios/run.py` runs it on an empty cluster. The annotations pin the released
types. Arguments are passed both by name and by position, where the release allows both.
"""

import asyncio
import os
from collections.abc import AsyncIterator, Iterator
from datetime import timedelta
from pathlib import Path
from typing import Literal

from norikv import (
    Applied,
    AsyncClient,
    AsyncLock,
    AsyncScan,
    AsyncTransaction,
    AsyncWatch,
    Client,
    Compacted,
    Compare,
    Denied,
    Entry,
    Error,
    Event,
    Invalid,
    Lock,
    LockHeld,
    LockLost,
    Op,
    PreconditionFailed,
    Scan,
    Transaction,
    TxnResult,
    Unavailable,
    Version,
    Watch,
)

ENDPOINTS = os.environ["NORIKV_ENDPOINTS"]
TOKEN = os.environ["NORIKV_TOKEN"]
CA = os.environ["NORIKV_CA"]
HOUR = timedelta(hours=1)

# Steps for a transaction in which "a" holds "1", and their results.
STEPS: list[tuple[Op, bytes | int | bool | None]] = [
    (Op.get("a"), b"1"),
    (Op.get(key="absent"), None),
    (Op.put("t", "0"), None),
    (Op.put(key="t", value="1", ttl=HOUR), None),
    (Op.incr("t"), 2),
    (Op.incr("t", 2), 4),
    (Op.incr(key="t", by=-1), 3),
    (Op.expire("t", 3600), True),
    (Op.expire(key="absent", ttl=HOUR), False),
    (Op.persist("t"), True),
    (Op.persist(key="absent"), False),
    (Op.delete("t"), None),
    (Op.delete(key="absent"), None),
]


def comparisons(version: Version) -> list[Compare]:
    """They all hold if "a" holds "1" at `version`."""
    return [
        Compare.exists("a"),
        Compare.exists(key="a"),
        Compare.absent("absent"),
        Compare.absent(key="absent"),
        Compare.value("a", "1"),
        Compare.value(key="a", value=b"1"),
        Compare.version("a", version),
        Compare.version(key="a", version=version),
        Compare.number("a", "<", 2),
        Compare.number("a", "<=", 1),
        Compare.number("a", "==", 1),
        Compare.number("a", "!=", 0),
        Compare.number("a", ">=", 1),
        Compare.number(key="a", relation=">", number=0),
    ]


def use_values() -> None:
    version: Version = Version.parse("3-41")
    assert version == Version.parse(text=str(version)) == Version(term=3, index=41) < Version(4, 1)
    position: tuple[int, int] = (version.term, version.index)
    assert position == (3, 41)

    entry = Entry(key=b"k", value=b"v", version=version, expires_at=1.5)
    stored: tuple[bytes, bytes, Version] = (entry.key, entry.value, entry.version)
    expires_at: float | None = entry.expires_at
    assert {entry} == {Entry(*stored, expires_at)}

    event = Event(key=b"k", value=None, version=version)
    change: tuple[bytes, bytes | None, Version] = (event.key, event.value, event.version)
    assert {event} == {Event(*change)}

    result = TxnResult(succeeded=True, values=[b"v", 1, False, None])
    outcome: tuple[bool, list[bytes | int | bool | None]] = (result.succeeded, result.values)
    assert result == TxnResult(*outcome)


def use_errors() -> None:
    outcomes: list[Applied] = ["yes", "no", "unknown"]
    subclasses = (Compacted, Denied, Invalid, LockHeld, LockLost, PreconditionFailed, Unavailable)
    for error_class in (Error, *subclasses):
        for outcome in outcomes:
            error: Error = error_class(code="code", message="message", applied=outcome, next="next")
            texts: list[str] = [error.code, error.message, error.next]
            applied: Literal["yes", "no", "unknown"] = error.applied
            assert texts == ["code", "message", "next"]
            assert str(error) == str(error_class("code", "message", applied, "next"))
    assert issubclass(Error, Exception)
    assert issubclass(Invalid, ValueError)
    assert issubclass(LockHeld, PreconditionFailed)


def use_blocking_client() -> None:
    Client().close()
    Client(ENDPOINTS, token=None, ca=CA, timeout=HOUR, attempt_timeout=1.5).close()
    with Client(
        endpoints=ENDPOINTS.split(","),
        token=TOKEN,
        ca=Path(CA),
        timeout=60.0,
        attempt_timeout=timedelta(seconds=5),
        allow_plaintext_token=False,
    ) as db:
        endpoints: list[str] = db.endpoints
        assert endpoints == [f"https://{address}" for address in ENDPOINTS.split(",")]
        use_blocking_keys(db)
        use_blocking_transactions(db)
        use_blocking_ranges_and_watches(db)
        use_blocking_locks(db)


def use_blocking_keys(db: Client) -> None:
    version: Version = db.put(b"a", bytearray(b"0"), ttl=HOUR, if_absent=True)
    version = db.put(key="a", value=memoryview(b"1"), ttl=None, if_version=version)
    value: bytes | None = db.get("a")
    assert value == db.get(key=b"a") == b"1"
    entry: Entry | None = db.get_entry("a")
    assert entry == db.get_entry(key="a") == Entry(b"a", b"1", version, None)
    values: list[bytes | None] = db.get_many(["a", b"b"])
    assert values == db.get_many(keys=iter("ab"), atomic=True) == [b"1", None]
    outcomes: list[bool] = [
        db.delete(key="a", if_version=version),
        db.compare_and_set("a", None, "1"),
        db.compare_and_set(key="a", expected="1", new="2"),
        db.expire("a", 3600.5),
        db.expire(key="a", ttl=HOUR),
        db.persist("a"),
        db.persist(key="a"),
        db.delete("a"),
    ]
    assert all(outcomes)
    sums: list[int] = [db.incr("a"), db.incr("a", 2), db.incr(key="a", by=-1)]
    assert sums == [1, 3, 2]


def use_blocking_transactions(db: Client) -> None:
    compare = comparisons(db.put("a", "1"))
    result: TxnResult = db.txn(compare, (step for step, _ in STEPS), [])
    assert result == TxnResult(True, [expected for _, expected in STEPS])
    result = db.txn(compare=[Compare.absent("a")], otherwise=[Op.get("a")])
    assert result == TxnResult(False, [b"1"])
    assert db.txn(then=[Op.get("a")]) == TxnResult(True, [b"1"])

    def take(transaction: Transaction) -> bytes | None:
        value: bytes | None = transaction.get("a")
        transaction.put("a", "2")
        transaction.put(key="b", value="3", ttl=HOUR)
        assert transaction.get(key="b") == b"3"
        transaction.delete("a")
        transaction.delete(key="b")
        return value

    taken: list[bytes | None] = [db.run(take), db.run(function=take)]
    assert taken == [b"1", None]


def use_blocking_ranges_and_watches(db: Client) -> None:
    results: list[Version | Error] = db.batch(Op.put(f"r{n}", "v") for n in range(5))
    results += db.batch(writes=[Op.delete("r4")])
    assert [type(result) for result in results] == [Version] * 6
    counts: list[int] = [db.count(), db.count(prefix="r", start="r1", end="r3")]
    assert counts == [4, 2]
    entries: Iterator[Entry] = db.scan(
        prefix="r", start="r0", end="r3", reverse=True, limit=2, keys_only=True, page_size=1
    )
    assert [(entry.key, entry.value) for entry in entries] == [(b"r2", b""), (b"r1", b"")]

    scan: Scan = db.scan()
    assert next(scan).key == b"r0"
    cursor: str = scan.cursor
    version = db.put("r0", "new")
    watch: Watch = db.watch(prefix="", cursor=cursor)
    events: Iterator[Event] = iter(watch)
    assert next(events) == Event(b"r0", b"new", version)
    watch.close()
    with db.watch("r") as watch:
        cursor = watch.cursor
        assert cursor

    deleted: int = db.delete_range(prefix="r", start="r1", end="r3")
    assert deleted == db.delete_range(confirm=True) == 2


def use_blocking_locks(db: Client) -> None:
    rival: Lock = db.lock("lock", wait=0)
    with db.lock(key="lock", ttl=HOUR, wait=None) as lock:
        token: Version = lock.token
        outcomes: list[bool] = [lock.lost, rival.acquire(), rival.release()]
        assert not any(outcomes)
    lock = db.lock("lock", ttl=3600.0, wait=HOUR)
    assert lock.acquire()
    assert lock.token > token
    assert lock.release()


async def use_asyncio_client() -> None:
    await AsyncClient().aclose()
    await AsyncClient(ENDPOINTS, token=None, ca=CA, timeout=HOUR, attempt_timeout=1.5).aclose()
    async with AsyncClient(
        endpoints=ENDPOINTS.split(","),
        token=TOKEN,
        ca=Path(CA),
        timeout=60.0,
        attempt_timeout=timedelta(seconds=5),
        allow_plaintext_token=False,
    ) as db:
        endpoints: list[str] = db.endpoints
        assert endpoints == [f"https://{address}" for address in ENDPOINTS.split(",")]
        await use_asyncio_keys(db)
        await use_asyncio_transactions(db)
        await use_asyncio_ranges_and_watches(db)
        await use_asyncio_locks(db)


async def use_asyncio_keys(db: AsyncClient) -> None:
    version: Version = await db.put(b"a", bytearray(b"0"), ttl=HOUR, if_absent=True)
    version = await db.put(key="a", value=memoryview(b"1"), ttl=None, if_version=version)
    value: bytes | None = await db.get("a")
    assert value == await db.get(key=b"a") == b"1"
    entry: Entry | None = await db.get_entry("a")
    assert entry == await db.get_entry(key="a") == Entry(b"a", b"1", version, None)
    values: list[bytes | None] = await db.get_many(["a", b"b"])
    assert values == await db.get_many(keys=iter("ab"), atomic=True) == [b"1", None]
    outcomes: list[bool] = [
        await db.delete(key="a", if_version=version),
        await db.compare_and_set("a", None, "1"),
        await db.compare_and_set(key="a", expected="1", new="2"),
        await db.expire("a", 3600.5),
        await db.expire(key="a", ttl=HOUR),
        await db.persist("a"),
        await db.persist(key="a"),
        await db.delete("a"),
    ]
    assert all(outcomes)
    sums: list[int] = [await db.incr("a"), await db.incr("a", 2), await db.incr(key="a", by=-1)]
    assert sums == [1, 3, 2]


async def use_asyncio_transactions(db: AsyncClient) -> None:
    compare = comparisons(await db.put("a", "1"))
    result: TxnResult = await db.txn(compare, (step for step, _ in STEPS), [])
    assert result == TxnResult(True, [expected for _, expected in STEPS])
    result = await db.txn(compare=[Compare.absent("a")], otherwise=[Op.get("a")])
    assert result == TxnResult(False, [b"1"])
    assert await db.txn(then=[Op.get("a")]) == TxnResult(True, [b"1"])

    async def take(transaction: AsyncTransaction) -> bytes | None:
        value: bytes | None = await transaction.get("a")
        transaction.put("a", "2")
        transaction.put(key="b", value="3", ttl=HOUR)
        assert await transaction.get(key="b") == b"3"
        transaction.delete("a")
        transaction.delete(key="b")
        return value

    taken: list[bytes | None] = [await db.run(take), await db.run(function=take)]
    assert taken == [b"1", None]


async def use_asyncio_ranges_and_watches(db: AsyncClient) -> None:
    results: list[Version | Error] = await db.batch(Op.put(f"r{n}", "v") for n in range(5))
    results += await db.batch(writes=[Op.delete("r4")])
    assert [type(result) for result in results] == [Version] * 6
    counts: list[int] = [await db.count(), await db.count(prefix="r", start="r1", end="r3")]
    assert counts == [4, 2]
    entries: AsyncIterator[Entry] = db.scan(
        prefix="r", start="r0", end="r3", reverse=True, limit=2, keys_only=True, page_size=1
    )
    assert [(entry.key, entry.value) async for entry in entries] == [(b"r2", b""), (b"r1", b"")]

    scan: AsyncScan = db.scan()
    assert (await anext(scan)).key == b"r0"
    cursor: str = scan.cursor
    version = await db.put("r0", "new")
    watch: AsyncWatch = db.watch(prefix="", cursor=cursor)
    events: AsyncIterator[Event] = aiter(watch)
    assert await anext(events) == Event(b"r0", b"new", version)
    await watch.aclose()
    async with db.watch("r") as watch:
        cursor = watch.cursor
        assert cursor

    deleted: int = await db.delete_range(prefix="r", start="r1", end="r3")
    assert deleted == await db.delete_range(confirm=True) == 2


async def use_asyncio_locks(db: AsyncClient) -> None:
    rival: AsyncLock = db.lock("lock", wait=0)
    async with db.lock(key="lock", ttl=HOUR, wait=None) as lock:
        token: Version = lock.token
        outcomes: list[bool] = [lock.lost, await rival.acquire(), await rival.release()]
        assert not any(outcomes)
    lock = db.lock("lock", ttl=3600.0, wait=HOUR)
    assert await lock.acquire()
    assert lock.token > token
    assert await lock.release()


use_values()
use_errors()
use_blocking_client()
asyncio.run(use_asyncio_client())
