"""Transactions that read, decide and write.

Invariant: a result or an exception leaves `run` only if all reads of its attempt held at one
moment. The reads take no locks, so the function can see a state that never was.
"""

import inspect
import time
from collections.abc import Awaitable, Callable
from typing import TypeVar

from ._cluster import Cluster, backoff
from ._errors import Unavailable, invalid
from ._keys import get_entries, txn
from ._steps import Compare, Op
from ._values import Data, Duration, Entry, to_bytes

T = TypeVar("T")


class AsyncTransaction:
    """One attempt of `run`. It records reads, and buffers writes."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._reads: dict[bytes, Entry | None] = {}
        self._writes: dict[bytes, tuple[bytes | None, Op]] = {}
        self._has_ended = False

    async def get(self, key: Data) -> bytes | None:
        """The value of `key`, after this attempt's own writes."""
        key = self._key(key)
        if key in self._writes:
            return self._writes[key][0]
        if key not in self._reads:
            [entry] = await get_entries(self._cluster, [key], atomic=False)
            # Of two concurrent gets, both must return the version that the commit checks.
            self._reads.setdefault(key, entry)
        entry = self._reads[key]
        return None if entry is None else entry.value

    def put(
        self,
        key: Data,
        value: Data,
        *,
        ttl: Duration | None = None,
        expires_at: float | None = None,
    ) -> None:
        """Stores `value` at the commit."""
        put = Op.put(key, value, ttl=ttl, expires_at=expires_at)
        self._writes[self._key(key)] = (to_bytes("value", value), put)

    def delete(self, key: Data) -> None:
        """Removes `key` at the commit."""
        self._writes[self._key(key)] = (None, Op.delete(key))

    def _key(self, key: Data) -> bytes:
        if self._has_ended:
            raise invalid("the transaction has ended", "use it only inside its function")
        return to_bytes("key", key)

    async def _commit(self) -> bool:
        """Stores the writes if every read still holds, and returns whether they did."""
        self._has_ended = True
        # One linearizable get is atomic by itself.
        if not self._writes and len(self._reads) <= 1:
            return True
        compare = [
            Compare.absent(key) if entry is None else Compare.version(key, entry.version)
            for key, entry in self._reads.items()
        ]
        then = [op for _, op in self._writes.values()]
        return (await txn(self._cluster, compare, then, ())).succeeded


async def run(cluster: Cluster, function: Callable[[AsyncTransaction], Awaitable[T]]) -> T:
    deadline = time.monotonic() + cluster.timeout
    conflicts = 0
    while True:
        transaction = AsyncTransaction(cluster)
        try:
            running = function(transaction)
            if not inspect.isawaitable(running):
                raise invalid("`AsyncClient.run` must await its function", "write `async def`")
            result = await running
        except Exception:
            transaction._writes.clear()
            if await transaction._commit():
                raise
        else:
            if await transaction._commit():
                return result
        delay = backoff(conflicts)
        conflicts += 1
        if time.monotonic() + delay >= deadline:
            message = f"other clients changed the transaction's keys in all {conflicts} attempts"
            raise Unavailable("timed_out", message, "no", "use `txn`, which waits its turn")
        await cluster.runtime.sleep(delay)
