"""What differs between the two clients: how they wait, and how they work in the background.

All logic is written once, as coroutines over a `Runtime`. Those of `Blocking` block instead of
suspending, so `finish` runs any such logic to its end in one step, without an event loop.
"""

import contextlib
import math
import os
import socket
import threading
import time
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Any, Literal, Protocol, TypeVar

from ._settings import Endpoint
from ._sockets import Direction, is_ready

T = TypeVar("T")

# Sleeps for some seconds, and returns `False` early if the background work must stop.
Pause = Callable[[float], Awaitable[bool]]
Work = Callable[[Pause], Coroutine[Any, Any, None]]
Stop = Callable[[], Awaitable[None]]
# Acquiring a lock has its own queue. A burst of other calls must not use up its wait.
Queue = Literal["calls", "locks"]
# The result of `getaddrinfo`.
Addresses = Sequence[tuple[Any, ...]]


@dataclass(frozen=True, eq=False)
class Worker:
    """Work in the background."""

    # Ends its pause. This takes no mutex and never waits, so a finalizer may call it on any thread.
    interrupt: Callable[[], None]
    # Interrupts it, and waits for its end.
    stop: Stop
    # False in a forked child.
    is_running: Callable[[], bool]


class Runtime(Protocol):
    # How many waiters for locks may occupy a connection each.
    long_polls_max: float

    def slot(self, queue: Queue) -> AbstractAsyncContextManager[None]:
        """Bounds the calls of `queue` that are in progress."""

    def contend(self, key: bytes, timeout: float) -> AbstractAsyncContextManager[None]:
        """Bounds the waiters that compete for the lock `key`. After `timeout` it admits anyone."""

    async def resolve(self, endpoint: Endpoint, timeout: float) -> Addresses: ...

    async def wait(self, descriptor: int, direction: Direction, timeout: float) -> bool:
        """Waits until a socket is ready. Returns `False` after `timeout`."""

    async def sleep(self, seconds: float) -> None: ...

    def spawn(self, work: Work) -> Worker:
        """Starts `work` in the background."""

    async def shield(
        self, cleanup: Coroutine[Any, Any, T], cause: BaseException | None = None
    ) -> T:
        """Runs `cleanup` to its end, even if the caller is cancelled.

        `cause` is the exception that the caller is handling. If it is a cancellation, it is raised.
        """

    async def wait_for_cleanups(self) -> None:
        """Waits for the shielded cleanups that began earlier."""

    async def stop(self) -> None:
        """Stops all background work."""


def finish(coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that awaits only `Blocking`."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    raise AssertionError("a blocking call was suspended")


class Blocking:
    """It limits no concurrency, since the number of the caller's threads already does."""

    long_polls_max = math.inf

    def __init__(self) -> None:
        self._stops: set[Stop] = set()

    def slot(self, queue: Queue) -> AbstractAsyncContextManager[None]:
        return contextlib.nullcontext()

    def contend(self, key: bytes, timeout: float) -> AbstractAsyncContextManager[None]:
        return contextlib.nullcontext()

    async def resolve(self, endpoint: Endpoint, timeout: float) -> Addresses:
        # Older versions of eventlet name the arguments differently.
        return socket.getaddrinfo(endpoint.host, endpoint.port, 0, socket.SOCK_STREAM)

    async def wait(self, descriptor: int, direction: Direction, timeout: float) -> bool:
        return is_ready(descriptor, direction, timeout)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251

    def spawn(self, work: Work) -> Worker:
        pid = os.getpid()
        # Releasing it stops the work. `Event.set` could deadlock in a signal handler.
        running = threading.Lock()
        running.acquire()

        async def pause(seconds: float) -> bool:
            return not running.acquire(timeout=min(seconds, threading.TIMEOUT_MAX))

        def interrupt() -> None:
            if os.getpid() == pid:
                # Both the work's owner and the client's `close` may stop it.
                with contextlib.suppress(RuntimeError):
                    running.release()

        async def stop() -> None:
            if os.getpid() != pid:
                return
            interrupt()
            # The garbage collector may run a release on any thread.
            if thread.is_alive() and thread is not threading.current_thread():
                thread.join()

        def run() -> None:
            try:
                finish(work(pause))
            finally:
                self._stops.discard(stop)

        thread = threading.Thread(target=run, name="norikv", daemon=True)
        self._stops.add(stop)
        thread.start()
        return Worker(interrupt, stop, lambda: os.getpid() == pid and stop in self._stops)

    async def shield(
        self, cleanup: Coroutine[Any, Any, T], cause: BaseException | None = None
    ) -> T:
        return await cleanup

    async def wait_for_cleanups(self) -> None:
        """Each cleanup runs on its caller's thread, so none is left in the background."""

    async def stop(self) -> None:
        for stop in self._stops.copy():
            await stop()
