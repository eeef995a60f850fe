"""The calls of the client, as coroutines."""

from collections.abc import Awaitable, Callable, Iterable
from typing import TypeVar

from . import _batch, _keys, _ranges, _run
from ._asyncio import Asyncio
from ._cluster import Cluster
from ._errors import Error, invalid
from ._lock import AsyncLock
from ._ranges import AsyncScan, range_query
from ._request import Idempotency, Query, Request
from ._run import AsyncTransaction
from ._runtime import Runtime
from ._settings import FilePath, discover
from ._steps import Compare, Op, TxnResult, json_of
from ._values import (
    OMITTED,
    Consistency,
    Data,
    Duration,
    Entry,
    Version,
    to_bytes,
    to_consistency,
    to_expiry,
    to_int,
    to_seconds,
    version_in,
)
from ._watch import AsyncWatch

T = TypeVar("T")


class AsyncClient:
    """A client for asyncio. Tasks may share it. It takes the arguments of `Client`."""

    _runtime: type[Runtime] = Asyncio

    def __init__(
        self,
        endpoints: str | Iterable[str] | None = None,
        *,
        token: str | None = None,
        ca: FilePath | None = None,
        timeout: Duration = 30,
        attempt_timeout: Duration = 1,
        allow_plaintext_token: bool = False,
    ) -> None:
        settings = discover(endpoints, token, ca, allow_plaintext_token)
        self._cluster = Cluster(
            settings,
            self._runtime(),
            to_seconds("timeout", timeout),
            to_seconds("attempt_timeout", attempt_timeout),
        )

    @property
    def endpoints(self) -> list[str]:
        """The URLs of the nodes."""
        return [str(node.url) for node in self._cluster.nodes]

    def __repr__(self) -> str:
        return f"norikv.AsyncClient({self.endpoints})"

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def aclose(self) -> None:
        """Closes the connections. A lock that is still held expires."""
        await self._cluster.runtime.shield(self._cluster.close())

    async def get(self, key: Data, *, consistency: Consistency = "linearizable") -> bytes | None:
        """The value of `key`, or `None`. By default it reflects every acknowledged write."""
        return await _keys.get(self._cluster, to_bytes("key", key), consistency)

    async def get_entry(
        self, key: Data, *, consistency: Consistency = "linearizable"
    ) -> Entry | None:
        """Like `get`, with the value's version and expiry."""
        keys = [to_bytes("key", key)]
        [entry] = await _keys.get_entries(
            self._cluster, keys, atomic=False, consistency=consistency
        )
        return entry

    async def get_many(
        self,
        keys: Iterable[Data],
        *,
        atomic: bool = False,
        consistency: Consistency = "linearizable",
    ) -> list[bytes | None]:
        """The values of up to 1,024 keys, by default at one moment.

        Below cluster version 7, that needs `atomic`.
        """
        if isinstance(keys, Data) or not isinstance(keys, Iterable):
            raise invalid("keys must be a list of keys")
        listed = [to_bytes("key", key) for key in keys]
        entries = await _keys.get_entries(self._cluster, listed, atomic, consistency)
        return [None if entry is None else entry.value for entry in entries]

    async def put(
        self,
        key: Data,
        value: Data,
        *,
        ttl: Duration | None = None,
        expires_at: float | None = None,
        if_version: Version = OMITTED,
        if_absent: bool = False,
        idempotency_key: str | None = None,
    ) -> Version:
        """Stores `value`. Raises `PreconditionFailed` if a condition does not hold."""
        expiry = _expiry_query(to_expiry(ttl, expires_at))
        request = _write("PUT", "/kv/", key, expiry, idempotency_key)
        request.body = to_bytes("value", value)
        request.headers = _keys.precondition(if_version, if_absent)
        return await self._cluster.call(request, lambda reply: version_in(reply.json()))

    async def delete(
        self, key: Data, *, if_version: Version = OMITTED, idempotency_key: str | None = None
    ) -> bool:
        """Removes `key`, and returns whether it existed. May raise `PreconditionFailed`."""
        request = _write("DELETE", "/kv/", key, {"existed": True}, idempotency_key)
        request.headers = _keys.precondition(if_version)
        return await self._cluster.call(request, lambda reply: bool(reply.json()["existed"]))

    async def compare_and_set(self, key: Data, expected: Data | None, new: Data) -> bool:
        """Stores `new` without a TTL if `key` holds `expected`, or is absent for `None`."""
        compare = Compare.absent(key) if expected is None else Compare.value(key, expected)
        return (await self.txn([compare], [Op.put(key, new)])).succeeded

    async def incr(self, key: Data, by: int = 1, *, idempotency_key: str | None = None) -> int:
        """Adds to a signed 64-bit decimal number, and returns the sum. An absent key is 0."""
        request = _write("POST", "/incr/", key, {"by": to_int("by", by)}, idempotency_key)
        return await self._cluster.call(request, lambda reply: int(reply.json()["value"]))

    async def expire(
        self,
        key: Data,
        ttl: Duration | None = None,
        *,
        expires_at: float | None = None,
        if_version: Version = OMITTED,
        idempotency_key: str | None = None,
    ) -> bool:
        """Sets the TTL or the expiry time of `key`, and returns whether the key exists."""
        expiry = _expiry_query(to_expiry(ttl, expires_at, required=True))
        return await self._set_ttl(_write("PUT", "/ttl/", key, expiry, idempotency_key), if_version)

    async def persist(
        self, key: Data, *, if_version: Version = OMITTED, idempotency_key: str | None = None
    ) -> bool:
        """Removes the TTL of `key`, and returns whether the key exists."""
        return await self._set_ttl(_write("DELETE", "/ttl/", key, {}, idempotency_key), if_version)

    async def batch(
        self,
        writes: Iterable[Op],
        *,
        idempotency_key: str | None = None,
        return_errors: bool = False,
    ) -> list[Version | Error]:
        """Sends up to 4,096 puts and deletes, not atomically, and returns their versions.

        If any write fails, it raises `BatchError`, which has every result. With `return_errors`,
        it returns the error in place of that write's version.
        """
        results = await _batch.batch(
            self._cluster, json_of("writes", writes, Op), Idempotency.of(idempotency_key)
        )
        if not return_errors:
            _batch.raise_if_any_failed(results)
        return results

    def scan(
        self,
        *,
        prefix: Data | None = None,
        start: Data | None = None,
        end: Data | None = None,
        reverse: bool = False,
        limit: int | None = None,
        keys_only: bool = False,
        delimiter: Data | None = None,
        page_size: int = 1000,
        consistency: Consistency = "linearizable",
    ) -> AsyncScan:
        """Lists the keys with `prefix`, from `start` up to but excluding `end`, in byte order.

        It ends after `limit` entries. With `keys_only`, their values are empty. With `delimiter`,
        it lists one level of a tree, without values. By default, all entries show one snapshot. If
        that is lost, the iteration raises `SnapshotLost`.
        """
        bounds = range_query(prefix=prefix, start=start, end=end)
        query: Query = {
            **bounds,
            "reverse": bool(reverse),
            "keys_only": bool(keys_only),
            "delimiter": None if delimiter is None else to_bytes("delimiter", delimiter),
            "consistency": to_consistency(consistency),
        }
        limit = None if limit is None else to_int("limit", limit, 0)
        return AsyncScan(self._cluster, query, limit, to_int("page_size", page_size, 1))

    async def count(
        self,
        *,
        prefix: Data | None = None,
        start: Data | None = None,
        end: Data | None = None,
        consistency: Consistency = "linearizable",
    ) -> int:
        """The number of keys that `scan` would list."""
        bounds = range_query(prefix=prefix, start=start, end=end)
        query: Query = {**bounds, "consistency": to_consistency(consistency)}
        return await _ranges.count(self._cluster, query)

    async def delete_range(
        self,
        *,
        prefix: Data | None = OMITTED,
        start: Data | None = OMITTED,
        end: Data | None = OMITTED,
        confirm: bool = False,
    ) -> int:
        """Deletes the keys that `scan` would list, not atomically, and returns their number.

        An argument that is empty or `None`, or no range at all, needs `confirm=True`. The number is
        a lower bound if an answer was lost and the cluster has forgotten it.
        """
        bounds = {"prefix": prefix, "start": start, "end": end}
        return await _ranges.delete(self._cluster, bounds, confirm)

    async def txn(
        self,
        compare: Iterable[Compare] = (),
        then: Iterable[Op] = (),
        otherwise: Iterable[Op] = (),
        *,
        idempotency_key: str | None = None,
        across_groups: bool = True,
    ) -> TxnResult:
        """Atomically runs `then` if every comparison holds, and `otherwise` if not.

        With `across_groups=False`, it raises `Invalid` if the keys are in several groups.
        """
        return await _keys.txn(
            self._cluster, compare, then, otherwise, idempotency_key, bool(across_groups)
        )

    async def run(self, function: Callable[[AsyncTransaction], Awaitable[T]]) -> T:
        """Runs `function` as one transaction, and returns its result.

        It runs again if a key that it read has changed, so it should have no other effects. If it
        raises an exception, nothing is written.
        """
        return await _run.run(self._cluster, function)

    def watch(
        self, prefix: Data, *, cursor: str | None = None, expiries: bool = True
    ) -> AsyncWatch:
        """The changes of keys with `prefix`: after `cursor`, or from `async with` on.

        A value that expires is reported as a deletion, unless `expiries` is false.
        """
        return AsyncWatch(self._cluster, to_bytes("prefix", prefix), cursor, bool(expiries))

    def lock(
        self,
        key: Data,
        *,
        ttl: Duration = 10,
        wait: Duration | None = None,
        owner: Data | None = None,
    ) -> AsyncLock:
        """A lock for `async with`, which raises `LockHeld` after `wait`. `None` waits forever.

        `owner` is the key's value while the lock is held: by default, the host and the process id.
        """
        return AsyncLock(self._cluster, to_bytes("key", key), ttl, wait, owner)

    async def _set_ttl(self, request: Request, if_version: Version) -> bool:
        request.headers = _keys.precondition(if_version)
        try:
            await self._cluster.call(request, lambda reply: version_in(reply.json()))
        except Error as error:
            if error.code == "not_found":
                return False
            raise
        return True


def _write(method: str, path: str, key: Data, query: Query, idempotency_key: str | None) -> Request:
    query = {"key": to_bytes("key", key), **query}
    return Request(method, path, query, idempotency=Idempotency.of(idempotency_key))


def _expiry_query(expiry: dict[str, int]) -> Query:
    return {"ttl": f"{expiry['ttl_ms']}ms"} if "ttl_ms" in expiry else expiry
