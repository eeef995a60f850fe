"""The lock that callers use. Each `acquire` makes a new `Lease`.

Invariant: cancellation does not skip a release, nor the cleanup of an unfinished `acquire`.
"""

import contextlib
import math

from ._cluster import Cluster
from ._errors import Error, LockHeld, invalid
from ._lease import Lease, lost_error
from ._values import Data, Duration, Version, to_bytes, to_ms, to_seconds

_LOST_CHECK_INTERVAL = 0.05


class AsyncLock:
    """A lock that renews itself. It is not reentrant: each task makes its own."""

    def __init__(
        self, cluster: Cluster, key: bytes, ttl: Duration, wait: Duration | None, owner: Data | None
    ) -> None:
        self._cluster = cluster
        self._key = key
        self._ttl_ms = to_ms("ttl", ttl)
        self._wait = math.inf if wait is None else to_seconds("wait", wait, allow_zero=True)
        self._owner = None if owner is None else to_bytes("owner", owner)
        self._token: Version | None = None
        self._acquiring: Lease | None = None
        self._held: Lease | None = None

    @property
    def token(self) -> Version:
        """The fencing token. It is greater than that of every earlier holder."""
        if self._token is None:
            raise invalid("the lock was never acquired")
        return self._token

    @property
    def lost(self) -> bool:
        """Whether the lock may have expired, was removed or released, or is a parent process's."""
        lease = self._held
        return lease is None or lease.lost

    async def __aenter__(self) -> "AsyncLock":
        if not await self.acquire():
            message = f"another client holds the lock {self._key!r}"
            raise LockHeld("precondition_failed", message, "no", "try again, or wait longer")
        return self

    async def __aexit__(
        self, failure: type[BaseException] | None, cause: BaseException | None = None, *_: object
    ) -> None:
        if failure is not None:
            # The block's own exception matters more, and the lock expires by itself.
            with contextlib.suppress(Error):
                await self._release(cause)
        elif _is_own(self._held) and not await self.release():
            raise lost_error(self._key, "was lost before the block ended")

    async def acquire(self) -> bool:
        """Takes the lock, and returns `False` if it stayed taken for the whole wait."""
        # A forked child discards its parent's lease, and competes like any other client.
        if _is_own(self._acquiring) or _is_own(self._held):
            raise invalid("this lock is already in use", "call `lock` for each holder")
        lease = Lease(self._cluster, self._key, self._ttl_ms, self._owner)
        try:
            self._acquiring = lease
            if (token := await lease.acquire(self._wait)) is not None:
                self._token, self._held = token, lease
                return True
        except GeneratorExit:
            # A coroutine that is being garbage-collected cannot await.
            raise
        except BaseException as cause:
            self._held = None
            await self._cluster.runtime.shield(lease.abandon(), cause)
            raise
        finally:
            self._acquiring = None
        await self._cluster.runtime.shield(lease.abandon())
        return False

    async def release(self) -> bool:
        """Releases the lock, and returns whether it was held until now."""
        return await self._release(None)

    async def wait_lost(self) -> None:
        """Returns once `lost` is true."""
        # It polls, since timers do not count the time for which the machine was suspended.
        while not self.lost:
            await self._cluster.runtime.sleep(_LOST_CHECK_INTERVAL)

    async def _release(self, cause: BaseException | None) -> bool:
        lease, self._held = self._held, None
        if lease is None or lease.is_inherited:
            return False
        return await self._cluster.runtime.shield(lease.release(self._cluster.timeout), cause)


def _is_own(lease: Lease | None) -> bool:
    return lease is not None and not lease.is_inherited
