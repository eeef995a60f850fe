"""One acquisition of a lock, by the protocol of `norikv lock` and of the other clients.

A waiter first waits for its turn. Then a put with a TTL takes the absent key. Each renewal, and the
release, is conditional on the version of the holder's last write.

Invariant: the holder considers a lock lost before it expires in the cluster, provided that their
clocks run at the same rate. It starts the TTL before the first attempt of a write.
Invariant: only the process that made a lease holds, renews or releases it.
"""

import contextlib
import math
import os
import socket
import time

from ._cluster import Attempts, Cluster, Reply, backoff
from ._errors import Error, LockLost, PreconditionFailed, Unavailable, invalid
from ._keys import get, precondition
from ._request import Idempotency, Query, Request, Stopwatch
from ._runtime import Pause, Stop
from ._turn import Turn
from ._values import Version, version_in

_ATTEMPT_TIMEOUT_MIN = 0.5
_ABANDON_TIMEOUT = 2.0


class Lease:
    def __init__(self, cluster: Cluster, key: bytes, ttl_ms: int, owner: bytes | None) -> None:
        self._cluster = cluster
        self._key = key
        self._ttl_ms = ttl_ms
        self._ttl = ttl_ms / 1000
        self._pid = os.getpid()
        if owner is None:
            owner = f"{socket.gethostname()}, process {self._pid}".encode(errors="replace")
        self._owner = owner
        # A put must get past a frozen node well within the TTL.
        self._attempt_timeout = min(
            max(self._ttl / 9, _ATTEMPT_TIMEOUT_MIN), cluster.attempt_timeout
        )
        self._turn = Turn(cluster, key, ttl_ms)
        # The version of the last put that succeeded, and the time since it was first sent.
        self._version: Version | None = None
        self._renewed = Stopwatch()
        # The next put. It keeps its identity until its outcome is known.
        self._write = Idempotency()
        self._is_lost = True
        self._stop_renewing: Stop | None = None

    @property
    def is_inherited(self) -> bool:
        return self._pid != os.getpid()

    @property
    def lost(self) -> bool:
        if self._renewed.elapsed() >= self._ttl:
            self._is_lost = True
        return self._is_lost or self.is_inherited

    async def acquire(self, wait: float) -> Version | None:
        """Returns the fencing token. After any other outcome, the caller must call `abandon`."""
        deadline = time.monotonic() + wait
        async with self._cluster.runtime.contend(self._key, wait):
            if not await self._wait_and_take(deadline):
                return None
        token = self._version
        self._stop_renewing = self._cluster.runtime.spawn(self._keep).stop
        return token

    async def release(self, timeout: float) -> bool:
        """Removes the key and leaves the queue. Returns whether the lock was held until now."""
        self._check_process()
        may_hold_key = self._write.maybe_applied if self._version is None else not self.lost
        # This ends the renewals even if an exception from a signal handler skips the rest.
        self._is_lost = True
        try:
            if self._stop_renewing is not None:
                await self._stop_renewing()
            was_held = may_hold_key and await self._remove(timeout)
        except Error:
            await self._leave_queue()
            raise
        except (KeyboardInterrupt, SystemExit):
            # Nothing shields a blocking release from a signal handler, so it gets one short retry.
            with contextlib.suppress(Error):
                if may_hold_key:
                    await self._remove(min(_ABANDON_TIMEOUT, timeout))
            await self._leave_queue()
            raise
        await self._leave_queue()
        return was_held

    async def abandon(self) -> None:
        """Undoes an acquisition that gave up, failed or was cancelled."""
        with contextlib.suppress(Error):
            await self.release(min(_ABANDON_TIMEOUT, self._cluster.timeout))

    async def _wait_and_take(self, deadline: float) -> bool:
        has_response = was_taken = was_slow = False
        retries = 0
        while True:
            self._check_process()
            try:
                # A put with an unknown outcome comes first, since it may hold the key. After the
                # deadline the turn is skipped too: the lock may be free behind a dead waiter.
                remaining = deadline - time.monotonic()
                needs_turn = remaining > 0 and not self._write.maybe_applied
                if needs_turn and not await self._turn.wait(remaining):
                    has_response, was_taken, retries = True, False, 0
                    continue
                # A waiter polls by reading, since each rejected put would be an entry of the log.
                is_due = not was_taken or self._write.maybe_applied
                if is_due or await get(self._cluster, self._key) is None:
                    if await self._take():
                        return True
                    if was_slow:
                        raise lost_error(self._key, "expired twice while it was being acquired")
                    has_response = was_taken = was_slow = True
                    continue
            except PreconditionFailed:
                self._write, has_response, was_taken = Idempotency(), True, True
            except Error as error:
                if error.code == "idempotency_expired":
                    # A new put is safe: it fails if the forgotten one still holds the key.
                    self._write, has_response, was_taken = Idempotency(), True, True
                elif not isinstance(error, Unavailable):
                    raise
                # Wrong endpoints must not make a caller wait forever.
                has_response |= error.code != "unreachable"
                if time.monotonic() >= deadline or (deadline == math.inf and not has_response):
                    raise
                await self._cluster.runtime.sleep(backoff(retries))
                continue
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                return False
            # The turn expires after one TTL without a request.
            await self._cluster.runtime.sleep(min(backoff(retries), self._ttl / 3, remaining))
            retries += 1

    async def _take(self) -> bool:
        """Puts the key. If the response took longer than the TTL, removes it again."""
        self._check_process()
        version = await self._cluster.call(self._put(), _version, "locks", self._attempt_timeout)
        self._is_lost = False
        self._record(version)
        if not self.lost:
            return True
        try:
            await self._remove(self._cluster.timeout)
        finally:
            self._version = None
        return False

    async def _keep(self, pause: Pause) -> None:
        """Renews the lock after each third of its TTL, until it is released or lost."""
        delay = 0.0
        # Unlike a thread, a task survives a fork if the child runs the inherited loop.
        while await pause(max(delay, self._ttl / 3 - self._renewed.elapsed())) and not self.lost:
            if not self._write.maybe_applied:
                self._write = Idempotency()
            remaining = min(self._ttl - self._renewed.elapsed(), self._cluster.timeout)
            try:
                version = await self._send(self._put(), remaining)
            except PreconditionFailed:
                self._is_lost = True
                return
            except Error:
                delay = backoff(4)
            else:
                # `lost` is read first, so a response after the TTL does not bring the lock back.
                is_lost, delay = self.lost, 0.0
                self._record(version)
                if is_lost:
                    return

    async def _remove(self, timeout: float) -> bool:
        try:
            if self._write.maybe_applied:
                # Only a repetition reveals the version of a put whose response is missing.
                self._record(await self._send(self._put(), timeout))
            assert self._version is not None
            condition = precondition(self._version)
            request = Request("DELETE", "/kv/", {"key": self._key}, b"", condition, Idempotency())
            await self._send(request, timeout)
        except PreconditionFailed:
            return False
        return True

    async def _leave_queue(self) -> None:
        if not self.is_inherited:
            await self._turn.leave()

    def _put(self) -> Request:
        version = self._version
        condition = precondition(if_absent=True) if version is None else precondition(version)
        query: Query = {"key": self._key, "ttl": f"{self._ttl_ms}ms"}
        return Request("PUT", "/kv/", query, self._owner, condition, self._write)

    def _record(self, version: Version) -> None:
        self._version, self._renewed, self._write = version, self._write.age, Idempotency()

    async def _send(self, request: Request, timeout: float) -> Version:
        """A holder's request does not queue, since the lock could expire meanwhile."""
        self._check_process()
        attempts = Attempts(self._cluster, timeout, self._attempt_timeout)
        return await self._cluster.retry(request, _version, attempts)

    def _check_process(self) -> None:
        """Stops a child from continuing an `acquire` or `release` that began before the fork."""
        if self.is_inherited:
            message = f"the lock {self._key!r} belongs to the parent process"
            raise invalid(message, "call `lock` again in the child")


def lost_error(key: bytes, what: str) -> LockLost:
    message = f"the lock {key!r} {what}"
    return LockLost(
        "lock_lost", message, "unknown", "check the work done under the lock, or use a longer ttl"
    )


def _version(reply: Reply) -> Version:
    return version_in(reply.json())
