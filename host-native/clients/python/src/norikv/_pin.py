"""Keeps the snapshot of an open scan pinned, and releases it when the scan ends early.

Both are best effort: the nodes drop a pin after a minute, and only a page tells that it is gone.

Invariant: nothing here refers to the scan, so an abandoned scan can be collected.
Invariant: a pin that existed at a fork is never released, since the other process may need it.
"""

import contextlib
import os
import time

from ._cluster import Attempts, Cluster
from ._errors import Error
from ._request import Request
from ._runtime import Pause, Worker

_RENEWAL_INTERVAL = 10.0

_fork_count = 0


def _count_fork() -> None:
    global _fork_count
    _fork_count += 1


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_count_fork)


class Pin:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        # It names the snapshot. `None` while there is nothing to renew or release.
        self._cursor: str | None = None
        self._renewed_at = 0.0
        # The process that took the pin, and how often it had forked.
        self._owner = (0, 0)
        self._worker: Worker | None = None

    def record(self, cursor: str) -> None:
        """Notes a page, which has renewed the pin."""
        if self._cursor is None:
            self._owner = (os.getpid(), _fork_count)
        self._cursor, self._renewed_at = cursor, time.monotonic()

    def keep(self) -> None:
        """Starts the renewals, or resumes them in a forked child or on a new event loop."""
        if self._cursor is None or (self._worker is not None and self._worker.is_running()):
            return
        # A process that is exiting, or has too many threads, cannot start another.
        with contextlib.suppress(RuntimeError):
            self._worker = self._cluster.runtime.spawn(self._renew_and_release)
            self._cluster.pin_workers.add(self._worker)

    def release(self) -> None:
        """Makes the worker release the pin. It never waits, so it is safe in a finalizer."""
        if self._worker is not None:
            self._worker.interrupt()

    def forget(self) -> None:
        """Stops the renewals of a snapshot that is lost, or that was read to its end."""
        self._cursor = None
        self.release()

    async def _renew_and_release(self, pause: Pause) -> None:
        pid = os.getpid()
        try:
            while await pause(max(self._until_renewal(), 0)):
                # Unlike a thread, a task survives a fork if the child runs the inherited loop.
                if self._cluster.is_closed or os.getpid() != pid:
                    return
                if self._until_renewal() <= 0:
                    self._renewed_at = time.monotonic()
                    await self._send("PUT", self._cursor)
            cursor, self._cursor = self._cursor, None
            if self._owner == (os.getpid(), _fork_count):
                await self._send("DELETE", cursor)
        finally:
            self._cluster.pin_workers.discard(self._worker)

    def _until_renewal(self) -> float:
        return self._renewed_at + _RENEWAL_INTERVAL - time.monotonic()

    async def _send(self, method: str, cursor: str | None) -> None:
        if cursor is None:
            return
        request = Request(method, "/snapshot", {"cursor": cursor}, status=202, has_timeout=False)
        # Closing the client waits for this, so it gets the time of one attempt.
        timeout = self._cluster.attempt_timeout
        attempts = Attempts(self._cluster, timeout, timeout)
        with contextlib.suppress(Error):
            await self._cluster.retry(request, lambda _: None, attempts)
