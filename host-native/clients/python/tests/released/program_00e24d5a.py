"""Uses everything that 00e24d5a added to the package. Never change this program.

The program of 8afadfff uses the rest. mypy checks both, and `scenarios/run.py` runs each on an
empty cluster.
"""

import asyncio
import time
from typing import Literal

from norikv import (
    AsyncClient,
    AsyncTransaction,
    Client,
    Entry,
    Event,
    Op,
    Transaction,
    TxnResult,
    Version,
)

Consistency = Literal["linearizable", "lease", "follower", "stale_ok"]

LEVELS: list[Consistency] = ["linearizable", "lease", "follower", "stale_ok"]
IN_AN_HOUR = float(int(time.time()) + 3600)

# Steps for a transaction in which "{t}1" is absent, and their results.
STEPS: list[tuple[Op, bytes | int | bool | None]] = [
    (Op.append("{t}1", "a"), 1),
    (Op.append(key="{t}1", value=b"b"), 2),
    (Op.rename("{t}1", "{t}2"), True),
    (Op.rename(key="{t}1", to="{t}2"), False),
    (Op.expire("{t}2", None, expires_at=IN_AN_HOUR), True),
    (Op.expire("{t}2", expires_at=IN_AN_HOUR), True),
    (Op.put("{t}2", "v", expires_at=IN_AN_HOUR), None),
    (Op.delete("{t}2"), None),
]


def use_values() -> None:
    version = Version(3, 41)
    entry = Entry(key=b"k", value=b"", version=version, expires_at=None, folder=True)
    folder: bool = entry.folder
    assert entry == Entry(b"k", b"", version, None, folder)

    event = Event(key=b"k", value=None, version=version, expired=True, expires_at=1.5)
    expiry: tuple[bool, float | None] = (event.expired, event.expires_at)
    assert expiry == (True, 1.5)
    assert event == Event(b"k", None, version, *expiry)

    result = TxnResult(succeeded=True, values=[b"", None], entries=[entry, None])
    entries: list[Entry | None] = result.entries
    assert TxnResult(True, [b"", None], entries).entries == [entry, None]


def use_blocking_reads(db: Client) -> None:
    for level in LEVELS:
        assert db.get("absent", consistency=level) is None
        assert db.get_entry("absent", consistency=level) is None
        assert db.get_many(["absent"], consistency=level) == [None]
        assert list(db.scan(prefix="absent", consistency=level)) == []
        assert db.count(prefix="absent", consistency=level) == 0
    db.put("tree/a/1", "v")
    [entry] = db.scan(prefix="tree/", delimiter="/")
    assert (entry.key, entry.folder) == (b"tree/a/", True)


def use_blocking_writes(db: Client) -> None:
    # An idempotency key outlives the keys that a run leaves behind.
    name = f"blocking-{time.time_ns()}"
    version = db.put("a", "1", expires_at=IN_AN_HOUR, idempotency_key=f"{name}-put")
    result = db.txn(then=[Op.get("a")], idempotency_key=f"{name}-txn")
    assert result.entries == [Entry(b"a", b"1", version, IN_AN_HOUR)]
    assert db.persist("a", if_version=version, idempotency_key=f"{name}-persist")
    [written] = db.batch([Op.put("a", "1")], idempotency_key=f"{name}-batch")
    assert isinstance(written, Version)
    assert db.expire("a", expires_at=IN_AN_HOUR, if_version=written, idempotency_key=name)
    assert db.expire("a", None, expires_at=IN_AN_HOUR)
    assert [db.incr("a", idempotency_key=f"{name}-incr") for _ in range(2)] == [2, 2]
    assert db.delete("a", idempotency_key=f"{name}-delete")
    assert db.txn(then=[step for step, _ in STEPS]).values == [value for _, value in STEPS]

    def put(transaction: Transaction) -> None:
        transaction.put("a", "1", expires_at=IN_AN_HOUR)

    db.run(put)


def use_blocking_watches_and_locks(db: Client) -> None:
    with db.watch("blocking", expiries=True) as watch:
        db.put("blocking", "v", expires_at=IN_AN_HOUR)
        event = next(watch)
        assert (event.expired, event.expires_at) == (False, IN_AN_HOUR)
    with db.lock("lock", ttl=3600, owner="me") as lock:
        assert db.get("lock") == b"me"
    lock.wait_lost()


async def use_asyncio_reads(db: AsyncClient) -> None:
    for level in LEVELS:
        assert await db.get("absent", consistency=level) is None
        assert await db.get_entry("absent", consistency=level) is None
        assert await db.get_many(["absent"], consistency=level) == [None]
        assert [entry async for entry in db.scan(prefix="absent", consistency=level)] == []
        assert await db.count(prefix="absent", consistency=level) == 0
    await db.put("tree/a/1", "v")
    [entry] = [entry async for entry in db.scan(prefix="tree/", delimiter="/")]
    assert (entry.key, entry.folder) == (b"tree/a/", True)


async def use_asyncio_writes(db: AsyncClient) -> None:
    name = f"asyncio-{time.time_ns()}"
    version = await db.put("a", "1", expires_at=IN_AN_HOUR, idempotency_key=f"{name}-put")
    result = await db.txn(then=[Op.get("a")], idempotency_key=f"{name}-txn")
    assert result.entries == [Entry(b"a", b"1", version, IN_AN_HOUR)]
    assert await db.persist("a", if_version=version, idempotency_key=f"{name}-persist")
    [written] = await db.batch([Op.put("a", "1")], idempotency_key=f"{name}-batch")
    assert isinstance(written, Version)
    assert await db.expire("a", expires_at=IN_AN_HOUR, if_version=written, idempotency_key=name)
    assert await db.expire("a", None, expires_at=IN_AN_HOUR)
    assert [await db.incr("a", idempotency_key=f"{name}-incr") for _ in range(2)] == [2, 2]
    assert await db.delete("a", idempotency_key=f"{name}-delete")
    assert (await db.txn(then=[step for step, _ in STEPS])).values == [value for _, value in STEPS]

    async def put(transaction: AsyncTransaction) -> None:
        transaction.put("a", "1", expires_at=IN_AN_HOUR)

    await db.run(put)


async def use_asyncio_watches_and_locks(db: AsyncClient) -> None:
    async with db.watch("asyncio", expiries=True) as watch:
        await db.put("asyncio", "v", expires_at=IN_AN_HOUR)
        event = await anext(watch)
        assert (event.expired, event.expires_at) == (False, IN_AN_HOUR)
    async with db.lock("lock", ttl=3600, owner=b"me") as lock:
        assert await db.get("lock") == b"me"
    await lock.wait_lost()


async def use_asyncio_client() -> None:
    async with AsyncClient() as db:
        await use_asyncio_reads(db)
        await use_asyncio_writes(db)
        await use_asyncio_watches_and_locks(db)


use_values()
with Client() as client:
    use_blocking_reads(client)
    use_blocking_writes(client)
    use_blocking_watches_and_locks(client)
asyncio.run(use_asyncio_client())
