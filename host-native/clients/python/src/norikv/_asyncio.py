"""The runtime of `AsyncClient`.

Invariant: an event loop knows a socket only while a task waits for it. So a connection can be
closed without its loop, and reused by the next loop.
"""

import asyncio
import contextlib
import itertools
import math
import os
import socket
import threading
from collections.abc import AsyncIterator, Coroutine
from typing import Any, TypeVar, get_args

import anyio

from ._runtime import Addresses, Queue, Work, Worker
from ._settings import Endpoint
from ._sockets import Direction, Silence

T = TypeVar("T")

# Further tasks queue. Each call takes a connection, and a burst of handshakes would time out.
_CONCURRENT_CALLS_MAX = 32
_CONTENDERS_PER_LOCK_MAX = 16
# A cancelled task waits this long for its cleanup, since the program may exit right afterwards.
_CLEANUP_WAIT = 1.0


class _LoopState:
    """What belongs to one event loop of one process."""

    def __init__(self, owner: object) -> None:
        self.owner = owner
        self.slots = {name: asyncio.Semaphore(_CONCURRENT_CALLS_MAX) for name in get_args(Queue)}
        # The waiters of each lock, oldest first. A future is done once its waiter is admitted.
        self.contenders: dict[bytes, list[asyncio.Future[bool]]] = {}
        self.workers: set[asyncio.Task[None]] = set()
        # Oldest first. The loop keeps only weak references to tasks.
        self.cleanups: list[asyncio.Task[Any]] = []


class Asyncio:
    long_polls_max: float = 128

    def __init__(self) -> None:
        self._thread = threading.local()

    def slot(self, queue: Queue) -> contextlib.AbstractAsyncContextManager[None]:
        return self._state().slots[queue]

    @contextlib.asynccontextmanager
    async def contend(self, key: bytes, timeout: float) -> AsyncIterator[None]:
        contenders, loop = self._state().contenders, asyncio.get_running_loop()
        waiters = contenders.setdefault(key, [])
        admitted: asyncio.Future[bool] = loop.create_future()
        waiters.append(admitted)
        try:
            if len(waiters) > _CONTENDERS_PER_LOCK_MAX:
                await asyncio.wait([admitted], timeout=None if timeout == math.inf else timeout)
            yield
        finally:
            waiters.remove(admitted)
            if not waiters:
                del contenders[key]
            elif len(waiters) >= _CONTENDERS_PER_LOCK_MAX and not loop.is_closed():
                _settle(waiters[_CONTENDERS_PER_LOCK_MAX - 1], True)

    async def resolve(self, endpoint: Endpoint, timeout: float) -> Addresses:
        host, port, stream = endpoint.host, endpoint.port, socket.SOCK_STREAM
        # An IP address needs no resolver thread.
        with contextlib.suppress(socket.gaierror):
            return socket.getaddrinfo(host, port, type=stream, flags=socket.AI_NUMERICHOST)
        with anyio.move_on_after(timeout):
            return await asyncio.get_running_loop().getaddrinfo(host, port, type=stream)
        raise Silence("resolving the host name timed out")

    async def wait(self, descriptor: int, direction: Direction, timeout: float) -> bool:
        loop, pid, is_read = asyncio.get_running_loop(), os.getpid(), direction == "read"
        ready: asyncio.Future[bool] = loop.create_future()
        try:
            (loop.add_reader if is_read else loop.add_writer)(descriptor, _settle, ready, True)
        except NotImplementedError:
            # The default loop of Windows cannot wait for readiness, so anyio uses a thread.
            with anyio.move_on_after(timeout) as scope:
                await (anyio.wait_readable if is_read else anyio.wait_writable)(descriptor)
            return not scope.cancelled_caught
        timer = loop.call_later(timeout, _settle, ready, False)
        try:
            return await ready
        finally:
            timer.cancel()
            # A child shares the selector, and would remove its parent's registration.
            if os.getpid() == pid:
                (loop.remove_reader if is_read else loop.remove_writer)(descriptor)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def spawn(self, work: Work) -> Worker:
        workers, loop, pid = self._state().workers, asyncio.get_running_loop(), os.getpid()
        stopped: asyncio.Future[bool] = loop.create_future()

        async def pause(seconds: float) -> bool:
            await asyncio.wait([stopped], timeout=seconds)
            return not stopped.done()

        def is_running() -> bool:
            return os.getpid() == pid and not task.done() and not loop.is_closed()

        def interrupt() -> None:
            if is_running():
                # Another thread may close the loop at any point.
                with contextlib.suppress(RuntimeError):
                    loop.call_soon_threadsafe(_settle, stopped, True)

        async def stop() -> None:
            if is_running() and asyncio.get_running_loop() is loop:
                _settle(stopped, True)
                await asyncio.wait([task])
            else:
                interrupt()

        task = asyncio.create_task(work(pause))
        workers.add(task)
        task.add_done_callback(workers.discard)
        return Worker(interrupt, stop, is_running)

    async def shield(
        self, cleanup: Coroutine[Any, Any, T], cause: BaseException | None = None
    ) -> T:
        cleanups = self._state().cleanups

        def forget(task: asyncio.Task[T]) -> None:
            cleanups.remove(task)
            # A cancelled caller does not read the exception, and asyncio would log that.
            if not task.cancelled():
                task.exception()

        task = asyncio.create_task(cleanup)
        cleanups.append(task)
        task.add_done_callback(forget)
        try:
            if isinstance(cause, asyncio.CancelledError):
                raise cause
            await asyncio.wait([task])
        except asyncio.CancelledError:
            # Within a cancelled scope of anyio, as in Starlette, every unshielded await fails.
            with anyio.CancelScope(shield=True):
                await asyncio.wait([task], timeout=_CLEANUP_WAIT)
            raise
        return task.result()

    async def wait_for_cleanups(self) -> None:
        state, current = self._state(), asyncio.current_task()
        # Closing is a cleanup itself, and two of them must not wait for each other.
        if earlier := list(itertools.takewhile(lambda task: task is not current, state.cleanups)):
            await asyncio.wait(earlier)

    async def stop(self) -> None:
        if workers := self._state().workers:
            for worker in workers:
                worker.cancel()
            await asyncio.wait(workers)

    def _state(self) -> _LoopState:
        owner = (os.getpid(), asyncio.get_running_loop())
        state: _LoopState | None = getattr(self._thread, "state", None)
        if state is None or state.owner != owner:
            state = self._thread.state = _LoopState(owner)
        return state


def _settle(future: asyncio.Future[bool], result: bool) -> None:
    if not future.done():
        future.set_result(result)
