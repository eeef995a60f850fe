"""The connections to one node that no call is using.

Invariant: the pool has no mutex, only single operations on a deque or a set. So a signal handler,
a finalizer or a forked child can use it at any point of another call.
"""

import contextlib
import time
import weakref
from collections import deque

from ._connection import Connection

# A node closes a connection after 120 idle seconds.
_IDLE_SECONDS_MAX = 60
_IDLE_CONNECTIONS_MAX = 64


class Pool:
    def __init__(self) -> None:
        # A stack, so the cost of a call does not depend on how many connections a burst has left.
        self._idle: deque[Connection] = deque()
        # Weak, so that a watch that is dropped closes its connection.
        self._watches: weakref.WeakSet[Connection] = weakref.WeakSet()
        self._is_closed = False

    def take(self) -> Connection | None:
        while True:
            try:
                connection = self._idle.pop()
            except IndexError:
                return None
            if not _has_expired(connection) and connection.is_usable():
                return connection
            connection.close()

    def put(self, connection: Connection) -> None:
        """Takes back a connection whose response was read completely."""
        if not connection.keeps_alive:
            connection.close()
            return
        self._idle.append(connection)
        # Other threads may empty the stack at any point.
        with contextlib.suppress(IndexError):
            while len(self._idle) > _IDLE_CONNECTIONS_MAX or _has_expired(self._idle[0]):
                self._idle.popleft().close()
        if self._is_closed:
            self.close()

    def discard_older(self, silent: Connection) -> None:
        """A firewall that has dropped `silent` has also dropped those that were idle for longer."""
        with contextlib.suppress(IndexError):
            while self._idle[0].received_at <= silent.received_at:
                self._idle.popleft().close()

    def add_watch(self, connection: Connection) -> None:
        """Makes `close` interrupt the endless response of `connection`."""
        self._watches.add(connection)
        if self._is_closed:
            self.close()

    def close(self) -> None:
        self._is_closed = True
        with contextlib.suppress(IndexError):
            while True:
                self._idle.pop().close()
        with contextlib.suppress(KeyError):
            while True:
                self._watches.pop().interrupt()


def _has_expired(connection: Connection) -> bool:
    return time.monotonic() - connection.received_at > _IDLE_SECONDS_MAX
