"""Locks, by the protocol of `norikv lock` and of the other clients.

A put with a TTL takes an absent key. Each renewal, and the release, is conditional on the version
of the holder's last write.

Invariant: the holder considers a lock lost before it expires in the cluster, provided that their
clocks run at the same rate. It starts the TTL before the first attempt of a write.
Invariant: only the process that called `acquire` holds, renews or releases the lock.
"""

import contextlib
import functools
import math
import os
import socket
import time

from ._cluster import Attempts, Cluster, Reply, backoff
from ._errors import Error, LockHeld, LockLost, PreconditionFailed, Unavailable, invalid
from ._keys import get, precondition
from ._request import Idempotency, Request, Stopwatch
from ._runtime import Pause, Stop
from ._values import Duration, Version, to_ms, to_seconds, version_in

_ATTEMPT_TIMEOUT_MIN = 0.5


class AsyncLock:
    """A lock that renews itself. It is not reentrant: each task makes its own."""

    def __init__(self, cluster: Cluster, key: bytes, ttl: Duration, wait: Duration | None) -> None:
        self._cluster = cluster
        self._key = key
        self._ttl_ms = to_ms("ttl", ttl)
        self._ttl = self._ttl_ms / 1000
        # A put must get past a frozen node well within the TTL.
        self._attempt_timeout = min(
            max(self._ttl / 9, _ATTEMPT_TIMEOUT_MIN), cluster.attempt_timeout
        )
        self._wait = math.inf if wait is None else to_seconds("wait", wait, allow_zero=True)
        self._token: Version | None = None
        # The version of the last write, and the time since it was first sent.
        self._version = Version(0, 0)
        self._renewed = Stopwatch()
        self._is_lost = True
        # The process that is acquiring, holding or releasing the lock.
        self._owner_pid: int | None = None
        self._stop: Stop | None = None

    @property
    def token(self) -> Version:
        """The fencing token. It is greater than that of every earlier holder."""
        if self._token is None:
            raise invalid("the lock was never acquired")
        return self._token

    @property
    def lost(self) -> bool:
        """Whether the lock may have expired, was removed or released, or is a parent process's."""
        if self._renewed.elapsed() >= self._ttl:
            self._is_lost = True
        return self._is_lost or not self._is_owner

    @property
    def _is_owner(self) -> bool:
        return self._owner_pid == os.getpid()

    async def __aenter__(self) -> "AsyncLock":
        if not await self.acquire():
            message = f"another client holds the lock {self._key!r}"
            raise LockHeld("precondition_failed", message, "no", "try again, or wait longer")
        return self

    async def __aexit__(self, failure: type[BaseException] | None, *_: object) -> None:
        if failure is not None:
            # The block's own exception matters more, and the lock expires by itself.
            with contextlib.suppress(Error):
                await self.release()
        elif self._stop is not None and self._is_owner and not await self.release():
            raise self._lost_error("was lost before the block ended")

    async def acquire(self) -> bool:
        """Takes the lock, and returns `False` if it stayed taken for the whole wait."""
        if self._is_owner:
            raise invalid("this lock is already in use", "call `lock` for each holder")
        pid = os.getpid()
        # A forked child discards its parent's state, and competes like any other client.
        self._is_lost, self._stop, self._owner_pid = True, None, pid
        try:
            if await self._wait_and_take():
                self._token = self._version
                self._stop = self._cluster.runtime.spawn(functools.partial(self._keep, pid))
        finally:
            if self._stop is None:
                self._owner_pid = None
        return self._stop is not None

    async def release(self) -> bool:
        """Releases the lock, and returns whether it was held until now."""
        # The lock of a forked child's parent stays the parent's.
        if self._stop is None or not self._is_owner:
            return False
        stop, self._stop = self._stop, None
        was_held = not self.lost
        try:
            await stop()
            return was_held and await self._remove()
        finally:
            self._is_lost, self._owner_pid = True, None

    async def _wait_and_take(self) -> bool:
        deadline = time.monotonic() + self._wait
        write = Idempotency()
        has_answer = was_slow = False
        retries = 0
        while True:
            try:
                # A waiter reads, since each refused put would be an entry of the log.
                is_due = not has_answer or write.maybe_applied
                if is_due or await get(self._cluster, self._key) is None:
                    # An unanswered put is repeated. A new one would wait for its lock to expire.
                    write = write if write.maybe_applied else Idempotency()
                    await self._take(write)
                    if not self.lost:
                        return True
                    await self._remove()
                    if was_slow:
                        raise self._lost_error("expired twice while it was being taken")
                    write, has_answer, was_slow = Idempotency(), True, True
                    continue
            except PreconditionFailed:
                write, has_answer = Idempotency(), True
            except Error as error:
                if error.code == "idempotency_expired":
                    # A new put is safe: it fails if the forgotten one still holds the key.
                    write, has_answer = Idempotency(), True
                elif not isinstance(error, Unavailable):
                    raise
                # Wrong endpoints must not make a caller wait forever.
                if time.monotonic() >= deadline or (self._wait == math.inf and not has_answer):
                    raise
                await self._cluster.runtime.sleep(backoff(retries))
                continue
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                return False
            await self._cluster.runtime.sleep(min(backoff(retries), remaining))
            retries += 1

    async def _keep(self, holder_pid: int, pause: Pause) -> None:
        """Renews the lock after each third of its TTL, until it is released or lost."""
        while await pause(max(0, self._ttl / 3 - self._renewed.elapsed())):
            write = Idempotency()
            while True:
                # Unlike a thread, a task survives a fork if the child runs the inherited loop.
                if self.lost or os.getpid() != holder_pid:
                    return
                remaining = min(self._ttl - self._renewed.elapsed(), self._cluster.timeout)
                try:
                    await self._renew(write, remaining)
                    break
                except PreconditionFailed:
                    self._is_lost = True
                except Error:
                    if not await pause(backoff(4)):
                        return

    async def _take(self, write: Idempotency) -> None:
        self._check_owner()
        put = self._put(precondition(if_absent=True), write)
        version = await self._cluster.call(put, _version, "locks", self._attempt_timeout)
        self._version, self._renewed, self._is_lost = version, write.age, False

    async def _renew(self, write: Idempotency, timeout: float) -> None:
        version = await self._send(self._put(precondition(self._version), write), timeout)
        # An answer that comes after the TTL does not bring the lock back.
        self._is_lost = self.lost
        self._version, self._renewed = version, write.age

    def _put(self, condition: dict[str, str], write: Idempotency) -> Request:
        owner = f"{socket.gethostname()}, process {os.getpid()}".encode(errors="replace")
        query = {"key": self._key, "ttl": f"{self._ttl_ms}ms".encode()}
        return Request("PUT", "/kv/", query, owner, condition, write)

    async def _remove(self) -> bool:
        condition = precondition(self._version)
        request = Request("DELETE", "/kv/", {"key": self._key}, b"", condition, Idempotency())
        try:
            await self._send(request, self._cluster.timeout)
        except PreconditionFailed:
            return False
        return True

    async def _send(self, request: Request, timeout: float) -> Version:
        """A holder's request does not queue, since the lock could expire meanwhile."""
        self._check_owner()
        attempts = Attempts(self._cluster, timeout, self._attempt_timeout)
        return await self._cluster.retry(request, _version, attempts)

    def _check_owner(self) -> None:
        """Stops a child from continuing an `acquire` or `release` that began before the fork."""
        if not self._is_owner:
            message = f"the lock {self._key!r} belongs to the parent process"
            raise invalid(message, "call `lock` again in the child")

    def _lost_error(self, what: str) -> LockLost:
        message = f"the lock {self._key!r} {what}"
        return LockLost("lock_lost", message, "unknown", "check the work, or use a longer ttl")


def _version(reply: Reply) -> Version:
    return version_in(reply.json())
