"""The only code that differs between the two clients: sockets, sleep and background work.

All logic is written once, as coroutines over a `Runtime`. Those of `Blocking` block instead of
suspending, so `finish` runs any such logic to its end in one step, without an event loop.

Both runtimes use httpx's transports, not its clients. So they follow no redirect, keep no cookie,
and take no proxy from the environment: a token goes only to an endpoint.

Invariant: only the process that opened a connection uses it. A fork is detected by the process id,
since servers that fork from C, such as uWSGI, may skip the hooks of `os.register_at_fork`.
"""

import asyncio
import contextlib
import os
import ssl
import threading
import time
import weakref
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol, TypeVar, get_args

import httpx

T = TypeVar("T")

# Sleeps for some seconds, and returns `False` early if the background work must stop.
Pause = Callable[[float], Awaitable[bool]]
Work = Callable[[Pause], Coroutine[Any, Any, None]]
Stop = Callable[[], Awaitable[None]]
# The puts that take locks have their own queue. A burst of other calls must not use up their wait.
Queue = Literal["calls", "locks"]

# A node closes a connection after 120 idle seconds. A watch keeps one, so there is no maximum.
_LIMITS = httpx.Limits(max_connections=None, max_keepalive_connections=None, keepalive_expiry=60)
# Further tasks queue. Each call takes a connection, and a burst of handshakes would time out.
_CONCURRENT_CALLS_MAX = 32


@dataclass(frozen=True)
class Stream:
    """A response whose body is still arriving. `read` returns no bytes at its end."""

    head: httpx.Response
    read: Callable[[], Awaitable[bytes]]
    close: Callable[[], Awaitable[None]]
    _pid: int = field(default_factory=os.getpid)

    @property
    def is_inherited(self) -> bool:
        """Whether a parent process opened the stream. If so, drop it without `read` or `close`.

        A read would take bytes from the parent. Under asyncio, a close would also act on the socket
        and the selector that the parent still uses.
        """
        return self._pid != os.getpid()


class Runtime(Protocol):
    def __init__(self, tls: ssl.SSLContext) -> None: ...

    def turn(self, queue: Queue) -> contextlib.AbstractAsyncContextManager[None]:
        """Bounds the calls of `queue` that are in progress."""

    async def send(self, request: httpx.Request, *, is_endless: bool) -> Stream:
        """Returns once the head has arrived. An endless response outlives its call."""

    async def sleep(self, seconds: float) -> None: ...

    def spawn(self, work: Work) -> Stop:
        """Starts `work` in the background. The result stops it, and waits for its end."""

    async def close(self) -> None: ...


def finish(coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that awaits only `Blocking`."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    raise AssertionError("a blocking call was suspended")


class _Pools:
    """The blocking connections of one process."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self.shared = httpx.HTTPTransport(verify=tls, limits=_LIMITS)
        self._dedicated: weakref.WeakSet[httpx.HTTPTransport] = weakref.WeakSet()

    def new_dedicated(self) -> httpx.HTTPTransport:
        """A pool for one endless response, which must keep a reference to it.

        A response takes its pool's mutex when it is garbage-collected. Another thread may hold the
        shared pool's mutex during a fork, and then it stays locked forever in the child.
        """
        pool = httpx.HTTPTransport(verify=self._tls, limits=_LIMITS)
        self._dedicated.add(pool)
        return pool

    def close(self) -> None:
        self.shared.close()
        # Unlike iteration, `pop` is safe while other threads add pools.
        with contextlib.suppress(KeyError):
            while True:
                self._dedicated.pop().close()


class Blocking:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._pools_by_pid = {os.getpid(): _Pools(tls)}

    def _pools(self) -> _Pools:
        pid = os.getpid()
        if pid not in self._pools_by_pid:
            self._pools_by_pid.setdefault(pid, _Pools(self._tls))
        return self._pools_by_pid[pid]

    def turn(self, queue: Queue) -> contextlib.AbstractAsyncContextManager[None]:
        return contextlib.nullcontext()

    async def send(self, request: httpx.Request, *, is_endless: bool) -> Stream:
        pool = self._pools().new_dedicated() if is_endless else self._pools().shared
        response = pool.handle_request(request)
        chunks = response.iter_raw()

        async def read() -> bytes:
            return next(chunks, b"")

        async def close() -> None:
            response.close()
            if is_endless:
                pool.close()

        return Stream(response, read, close)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251

    def spawn(self, work: Work) -> Stop:
        stopped = threading.Event()

        async def pause(seconds: float) -> bool:
            return not stopped.wait(min(seconds, threading.TIMEOUT_MAX))

        async def stop() -> None:
            stopped.set()
            thread.join()

        thread = threading.Thread(target=lambda: finish(work(pause)), name="norikv", daemon=True)
        thread.start()
        return stop

    async def close(self) -> None:
        self._pools().close()


class Asyncio:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._owner: object = None

    def _bind(self) -> None:
        # Connections belong to one event loop of one process.
        owner = (os.getpid(), asyncio.get_running_loop())
        if owner != self._owner:
            self._owner = owner
            self._pool = httpx.AsyncHTTPTransport(verify=self._tls, limits=_LIMITS)
            self._turns = {
                name: asyncio.Semaphore(_CONCURRENT_CALLS_MAX) for name in get_args(Queue)
            }

    def turn(self, queue: Queue) -> contextlib.AbstractAsyncContextManager[None]:
        self._bind()
        return self._turns[queue]

    async def send(self, request: httpx.Request, *, is_endless: bool) -> Stream:
        self._bind()
        response = await self._pool.handle_async_request(request)
        chunks = response.aiter_raw()
        return Stream(response, lambda: anext(chunks, b""), response.aclose)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def spawn(self, work: Work) -> Stop:
        stopped = asyncio.Event()

        async def pause(seconds: float) -> bool:
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(stopped.wait(), seconds)
            return not stopped.is_set()

        async def stop() -> None:
            stopped.set()
            await asyncio.wait([task])

        task = asyncio.create_task(work(pause))
        return stop

    async def close(self) -> None:
        self._bind()
        await self._pool.aclose()
