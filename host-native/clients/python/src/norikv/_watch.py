"""A watch, which resumes at another node.

Invariant: an event is returned only after the cursor that covers it has arrived. A new connection
begins at that cursor, so it repeats no event and misses none. A forked child treats the inherited
connection as lost, so each process receives every event.
"""

import asyncio
import json
import os
import time
from collections import deque
from dataclasses import dataclass, field
from typing import Any

from ._cluster import (
    Attempts,
    Cluster,
    NoAnswer,
    Node,
    expecting_norikv,
    raise_if_transport_failure,
)
from ._connection import Connection
from ._errors import Compacted, Error, Invalid, from_body, invalid
from ._request import Query, Request, explicit
from ._values import Version, bytes_in, expiry_in, key_in, version_in

# A node sends a line at least every five seconds.
_IDLE_TIMEOUT = 7.0
# A node waits this long for events before it begins its answer.
_FIRST_POLL = 0.5


@dataclass(frozen=True, slots=True)
class Event:
    """A change of a key. `value` is `None` for a deletion, and for a value that `expired`."""

    key: bytes
    value: bytes | None
    version: Version
    expired: bool = False
    # Seconds since 1970, for a put with a TTL.
    expires_at: float | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True)
class _Page:
    """The events between two cursors that the watch has yet to return."""

    before: str | None
    events: deque[Event]
    after: str | None


class AsyncWatch:
    """The changes under a prefix. After an error or a cancellation, the iteration can go on."""

    def __init__(self, cluster: Cluster, prefix: bytes, cursor: str | None, expiries: bool) -> None:
        if cursor is not None and not (isinstance(cursor, str) and cursor.isascii() and cursor):
            raise invalid("cursor must be the `cursor` of a scan or a watch, or None")
        self._cluster = cluster
        self._query: Query = {"prefix": prefix, "expiries": explicit(expiries)}
        self._page = _Page(cursor, deque(), cursor)
        self._stream: Connection | None = None
        self._node = cluster.nodes[0]
        # The events whose cursor has not arrived.
        self._pending: deque[Event] = deque()
        self._lines: deque[bytes] = deque()
        self._partial = bytearray()
        # The process whose task or thread is reading. A parent's reader does not block a child.
        self._reader_pid: int | None = None
        self._is_closed = False

    @property
    def cursor(self) -> str:
        """A watch from here misses no event that this one has yet to return. It may repeat some."""
        page = self._page
        cursor = page.before if page.events else page.after
        if cursor is None:
            raise invalid("the watch has not started", "enter it with `async with`")
        return cursor

    async def __aenter__(self) -> "AsyncWatch":
        if self._stream is None:
            # With a cursor, the node's consent is enough: its first line may take seconds.
            try:
                await self._advance(only_connect=self._page.after is not None)
            except asyncio.CancelledError:
                self._disconnect()
                raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    def __aiter__(self) -> "AsyncWatch":
        return self

    async def __anext__(self) -> Event:
        while not self._is_closed:
            if self._page.events:
                return self._page.events.popleft()
            await self._advance()
        raise StopAsyncIteration

    async def aclose(self) -> None:
        """Ends the watch. Another task or thread that waits for an event stops iterating."""
        self._is_closed = True
        if self._reader_pid != os.getpid():
            self._disconnect()
        elif (stream := self._stream) is not None:
            stream.interrupt()

    async def _advance(self, only_connect: bool = False) -> None:
        """Reads up to the next cursor, at any node."""
        if self._reader_pid == os.getpid():
            raise invalid("another task or thread is reading this watch")
        try:
            self._reader_pid = os.getpid()
            if self._stream is not None and self._stream.is_inherited:
                self._disconnect()
            await self._read_at_any_node(only_connect)
        finally:
            self._reader_pid = None
            if self._is_closed:
                self._disconnect()

    async def _read_at_any_node(self, only_connect: bool) -> None:
        cluster = self._cluster
        attempts = Attempts(cluster, cluster.timeout, cluster.attempt_timeout)
        compacted: Compacted | None = None
        # Each node keeps its own history, so one `compacted` makes the watch ask all others once.
        asked: set[Node] = set()
        while not self._is_closed:
            timeout = None
            if self._stream is None:
                timeout = await attempts.next()
                self._node = cluster.choose(without=asked | attempts.excluded)
            try:
                return await self._read_page(timeout, only_connect)
            except Compacted as error:
                compacted = compacted or error
            except Error as error:
                if self._is_closed:
                    return
                if isinstance(error, Invalid) or error.code in ("forbidden", "bad_response"):
                    raise type(error)(error.code, error.message, "no", error.next) from None
                if timeout is None:
                    # The timeout runs from the first failure, so a quiet wait does not use it up.
                    attempts = Attempts(cluster, cluster.timeout, cluster.attempt_timeout)
                attempts.failed(self._node, error)
            if compacted is not None:
                asked.add(self._node)
                if len(asked | attempts.excluded) == len(cluster.nodes):
                    raise compacted

    async def _read_page(self, connect_timeout: float | None, only_connect: bool) -> None:
        try:
            if connect_timeout is not None:
                await self._connect(connect_timeout)
            while not only_connect and not self._is_closed:
                line = await self._read_line()
                with expecting_norikv(self._node):
                    body = json.loads(line)
                    if body["event"] == "error":
                        raise from_body(body)
                    if body["event"] == "cursor":
                        events, self._pending = self._pending, deque()
                        # One assignment, so that a fork never copies a cursor without its events.
                        self._page = _Page(self._page.after, events, body["cursor"])
                        return
                    self._pending.append(_event_in(body))
        except asyncio.CancelledError:
            # The connection stays. A caller who polls with a short timeout would never get another.
            raise
        except BaseException:
            self._disconnect()
            raise

    async def _connect(self, timeout: float) -> None:
        query: Query = {**self._query, "cursor": self._page.after}
        request = Request("GET", "/watch", query, wait=_FIRST_POLL, has_timeout=False)
        deadline = time.monotonic() + timeout
        self._stream = await self._cluster.open(self._node, request, timeout, deadline)
        self._node.pool.add_watch(self._stream)

    async def _read_line(self) -> bytes:
        assert self._stream is not None
        while not self._lines:
            try:
                chunk = await self._stream.read(_IDLE_TIMEOUT)
            except OSError as cause:
                raise_if_transport_failure(cause, "no")
                raise
            if not chunk:
                raise NoAnswer("unreachable", "the node closed the watch", "no", "try again")
            self._partial += chunk
            if b"\n" in chunk:
                *lines, self._partial = self._partial.split(b"\n")
                self._lines.extend(map(bytes, lines))
        return self._lines.popleft()

    def _disconnect(self) -> None:
        # The buffers go first, so that a fork never copies them without their stream.
        self._pending.clear()
        self._lines.clear()
        self._partial.clear()
        stream, self._stream = self._stream, None
        if stream is not None:
            stream.close()


def _event_in(body: Any) -> Event:
    expired = bool(body.get("expired"))
    return Event(key_in(body), bytes_in(body, "value"), version_in(body), expired, expiry_in(body))
