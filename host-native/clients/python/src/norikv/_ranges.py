"""Scans, counts and deletes ranges of keys, in as many requests as it takes."""

import contextlib
import json
from collections import deque
from collections.abc import Mapping

from ._cluster import Cluster, Reply
from ._errors import Error, SnapshotLost, invalid
from ._pin import Pin
from ._request import Idempotency, Query, Request
from ._values import OMITTED, Data, Entry, entry_in, key_in, to_bytes

_PARAMETERS = {"prefix": "prefix", "start": "from", "end": "to"}
# With many groups, the header would be too large for a proxy.
_CURSOR_IN_BODY = "watch-cursor=body"
_ONE_SNAPSHOT = "snapshot"
# How often a read starts again if it loses its snapshot before it has delivered anything.
_RESTARTS_MAX = 3


def range_query(**bounds: Data | None) -> dict[str, bytes]:
    given = {name: bound for name, bound in bounds.items() if bound is not None}
    return {_PARAMETERS[name]: to_bytes(name, bound) for name, bound in given.items()}


class AsyncScan:
    """The entries of a range. After an error other than `SnapshotLost`, the iteration can go on.

    It keeps its snapshot until it ends, is closed or is collected.
    """

    def __init__(self, cluster: Cluster, query: Query, limit: int | None, page_size: int) -> None:
        self._pin = Pin(cluster)
        self._cluster = cluster
        self._query = query
        self._remaining = limit
        self._page_size = page_size
        self._page: deque[Entry] = deque()
        self._page_cursor: str | None = None
        self._watch_cursor: str | None = None
        self._has_more = True
        self._has_snapshot = False
        self._has_entries = False
        self._is_closed = False

    def __del__(self) -> None:
        # A signal handler may have interrupted `__init__`.
        if hasattr(self, "_pin"):
            self._pin.release()

    @property
    def cursor(self) -> str:
        """A watch from here misses no change after the scan. It may repeat some that it showed."""
        if self._watch_cursor is None:
            raise invalid("the scan has no cursor yet", "iterate over the scan first")
        return self._watch_cursor

    async def __aenter__(self) -> "AsyncScan":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    def __aiter__(self) -> "AsyncScan":
        return self

    async def __anext__(self) -> Entry:
        restarts = 0
        while not self._is_closed:
            if self._page:
                self._pin.keep()
                return self._page.popleft()
            if not self._has_more or self._remaining == 0:
                break
            try:
                await self._fetch()
            except SnapshotLost:
                self._pin.forget()
                if self._has_entries or restarts == _RESTARTS_MAX:
                    raise
                restarts += 1
                self._page_cursor, self._watch_cursor, self._has_snapshot = None, None, False
        raise StopAsyncIteration

    async def aclose(self) -> None:
        """Ends the scan. Its snapshot is released in the background."""
        self._is_closed = True
        self._pin.release()

    async def _fetch(self) -> None:
        limit = min(self._page_size, self._remaining or self._page_size)
        is_linearizable = self._query["consistency"] is None
        # A request for the first few keys must not make the nodes pin a snapshot.
        is_only_page = self._page_cursor is None and limit == self._remaining
        is_strict = is_linearizable and not is_only_page
        prefer = f"{_CURSOR_IN_BODY}, {_ONE_SNAPSHOT}" if is_strict else _CURSOR_IN_BODY
        cursors = {"cursor": self._page_cursor, "watch_cursor": self._watch_cursor}
        query: Query = {**self._query, **cursors, "limit": limit}
        request = Request(
            "GET", "/kv", query, headers={"Prefer": prefer}, may_take_snapshot=is_linearizable
        )
        await self._cluster.call(request, lambda reply: self._add(reply, is_strict))
        if self._is_closed or self._remaining == 0:
            # The release needs a worker, too.
            self._pin.keep()
            self._pin.release()

    def _add(self, reply: Reply, is_strict: bool) -> None:
        first, *bodies = [json.loads(line) for line in reply.body.splitlines()]
        watch_cursor = first["cursor"]
        entries = [entry_in(body, key_in(body)) for body in bodies]
        token = reply.headers.get(b"norikv-cursor")
        page_cursor = None if token is None else token.decode()
        self._has_snapshot = _check_snapshot(reply, self._has_snapshot)
        self._page_cursor, self._watch_cursor = page_cursor, watch_cursor
        self._has_more = page_cursor is not None
        self._has_entries |= bool(entries)
        if self._remaining is not None:
            self._remaining -= len(entries)
        self._page.extend(entries)
        # Without the preference, a page pins only if it is shorter than its limit.
        if page_cursor is not None and self._has_snapshot and (is_strict or self._remaining):
            self._pin.record(page_cursor)
        else:
            self._pin.forget()


async def count(cluster: Cluster, query: Query) -> int:
    for _ in range(_RESTARTS_MAX):
        with contextlib.suppress(SnapshotLost):
            return await _count_once(cluster, query)
    return await _count_once(cluster, query)


async def _count_once(cluster: Cluster, query: Query) -> int:
    is_strict = query["consistency"] is None
    headers = {"Prefer": _ONE_SNAPSHOT} if is_strict else {}
    total, continuation, has_snapshot = 0, None, False

    def parse(reply: Reply) -> tuple[int, str | None, bool]:
        return *_progress(reply, "count"), _check_snapshot(reply, has_snapshot)

    while True:
        step: Query = {**query, "continuation": continuation}
        request = Request("GET", "/count", step, headers=headers, may_take_snapshot=is_strict)
        keys, continuation, has_snapshot = await cluster.call(request, parse)
        total += keys
        if continuation is None:
            return total


def _check_snapshot(reply: Reply, had_snapshot: bool) -> bool:
    """Returns whether `reply` shows a snapshot. Raises if it has left that of the previous one."""
    continuity = reply.headers.get(b"norikv-snapshot")
    # A node continues on another snapshot if a proxy has removed the preference.
    if had_snapshot and continuity != b"same":
        message, next = "the snapshot no longer exists", "discard what was read, and start again"
        raise SnapshotLost("snapshot_lost", message, "no", next)
    return continuity in (b"new", b"same")


async def delete(cluster: Cluster, bounds: Mapping[str, Data | None], confirm: bool) -> int:
    """Every request that deletes has a continuation, so a late duplicate removes nothing newer."""
    given = {name: bound for name, bound in bounds.items() if bound is not OMITTED}
    empty = [name for name, bound in given.items() if bound is None or not to_bytes(name, bound)]
    if (empty or not given) and confirm is not True:
        what = f"`{empty[0]}` is empty" if empty else "there is no prefix, start or end"
        message = f"{what}, so the deletion may remove more keys than intended"
        raise invalid(message, "specify a range, or pass confirm=True")
    kept = range_query(**{name: bound for name, bound in given.items() if name not in empty})
    query: Query = {**kept, "all": not kept}

    def parse(reply: Reply) -> tuple[int, str | None]:
        return _progress(reply, "deleted")

    prepare = Request("DELETE", "/kv", {**query, "prepare": True})
    total, continuation = await cluster.call(prepare, parse)
    key = Idempotency().key
    while continuation is not None:
        # All requests share the key, but each has its own age.
        step: Query = {**query, "continuation": continuation}
        try:
            request = Request("DELETE", "/kv", step, idempotency=Idempotency(key))
            keys, continuation = await cluster.call(request, parse)
        except Error as error:
            if total == 0:
                raise
            message = f"{error.message}; earlier requests in this deletion removed {total} keys"
            raise type(error)(error.code, message, "unknown", error.next) from None
        total += keys
    return total


def _progress(reply: Reply, name: str) -> tuple[int, str | None]:
    body = reply.json()
    return int(body[name]), body.get("continuation")
