"""The blocking client. It runs the coroutines of `AsyncClient` on the runtime `Blocking`."""

import functools
import inspect
from collections.abc import Callable, Coroutine, Iterable
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar

from ._client import AsyncClient
from ._errors import invalid
from ._lock import AsyncLock
from ._ranges import AsyncScan
from ._run import AsyncTransaction
from ._runtime import Blocking, finish
from ._settings import FilePath
from ._values import Data, Duration, Entry, Version
from ._watch import AsyncWatch, Event

Inner = TypeVar("Inner")
P = ParamSpec("P")
T = TypeVar("T")
U = TypeVar("U")


class _Wrapper(Generic[Inner]):
    def __init__(self, inner: Inner) -> None:
        self._inner = inner


def _wrap(
    method: Callable[Concatenate[Inner, P], T], convert: Callable[[T], U]
) -> Callable[Concatenate[_Wrapper[Inner], P], U]:
    """A method with the arguments and the documentation of `method`."""

    @functools.wraps(method, assigned=("__name__", "__doc__"))
    def wrapper(self: _Wrapper[Inner], /, *args: P.args, **kwargs: P.kwargs) -> U:
        return convert(method(self._inner, *args, **kwargs))

    return wrapper


def _blocking(
    method: Callable[Concatenate[Inner, P], Coroutine[Any, Any, T]],
) -> Callable[Concatenate[_Wrapper[Inner], P], T]:
    return _wrap(method, finish)


def _next(step: Coroutine[Any, Any, T]) -> T:
    try:
        return finish(step)
    except StopAsyncIteration:
        raise StopIteration from None


class Scan(_Wrapper[AsyncScan]):
    """The entries of a range. After an error other than `SnapshotLost`, the iteration can go on.

    It keeps its snapshot until it ends, is closed or is collected.
    """

    close = _blocking(AsyncScan.aclose)

    @property
    def cursor(self) -> str:
        """A watch from here misses no change after the scan. It may repeat some that it showed."""
        return self._inner.cursor

    def __enter__(self) -> "Scan":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> "Scan":
        return self

    def __next__(self) -> Entry:
        return _next(self._inner.__anext__())


class Watch(_Wrapper[AsyncWatch]):
    """The changes under a prefix. After an error, the iteration can go on."""

    close = _blocking(AsyncWatch.aclose)

    @property
    def cursor(self) -> str:
        """A watch from here misses no event that this one has yet to return. It may repeat some."""
        return self._inner.cursor

    def __enter__(self) -> "Watch":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> "Watch":
        return self

    def __next__(self) -> Event:
        return _next(self._inner.__anext__())


class Lock(_Wrapper[AsyncLock]):
    """A lock that a thread renews. It is not reentrant: each holder makes its own."""

    acquire = _blocking(AsyncLock.acquire)
    release = _blocking(AsyncLock.release)
    wait_lost = _blocking(AsyncLock.wait_lost)

    @property
    def token(self) -> Version:
        """The fencing token. It is greater than that of every earlier holder."""
        return self._inner.token

    @property
    def lost(self) -> bool:
        """Whether the lock may have expired, was removed or released, or is a parent process's."""
        return self._inner.lost

    def __enter__(self) -> "Lock":
        finish(self._inner.__aenter__())
        return self

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        finish(self._inner.__aexit__(failure))


class Transaction(_Wrapper[AsyncTransaction]):
    """One attempt of `run`. It records reads, and buffers writes."""

    get = _blocking(AsyncTransaction.get)
    put = _wrap(AsyncTransaction.put, lambda nothing: nothing)
    delete = _wrap(AsyncTransaction.delete, lambda nothing: nothing)


class _OnBlockingRuntime(AsyncClient):
    _runtime = Blocking


class Client(_Wrapper[AsyncClient]):
    """A blocking client. Threads may share it, and it survives a fork.

    `endpoints` are `HOST:PORT` of the nodes, and `ca` is the path of the cluster's
    `authority/ca.crt`, which turns TLS on. They and `token` default to NORIKV_ENDPOINTS, NORIKV_CA
    and NORIKV_TOKEN. Without endpoints, the client reads the folder of `norikv dev`.

    `timeout` bounds a request with its retries. A node may be silent for `attempt_timeout` before
    the next one is asked. Without TLS, a token goes only to loopback addresses, unless
    `allow_plaintext_token` is set.
    """

    def __init__(
        self,
        endpoints: str | Iterable[str] | None = None,
        *,
        token: str | None = None,
        ca: FilePath | None = None,
        timeout: Duration = 30,
        attempt_timeout: Duration = 1,
        allow_plaintext_token: bool = False,
    ) -> None:
        self._inner = _OnBlockingRuntime(
            endpoints,
            token=token,
            ca=ca,
            timeout=timeout,
            attempt_timeout=attempt_timeout,
            allow_plaintext_token=allow_plaintext_token,
        )

    close = _blocking(AsyncClient.aclose)
    get = _blocking(AsyncClient.get)
    get_entry = _blocking(AsyncClient.get_entry)
    get_many = _blocking(AsyncClient.get_many)
    put = _blocking(AsyncClient.put)
    delete = _blocking(AsyncClient.delete)
    compare_and_set = _blocking(AsyncClient.compare_and_set)
    incr = _blocking(AsyncClient.incr)
    expire = _blocking(AsyncClient.expire)
    persist = _blocking(AsyncClient.persist)
    batch = _blocking(AsyncClient.batch)
    scan = _wrap(AsyncClient.scan, Scan)
    count = _blocking(AsyncClient.count)
    delete_range = _blocking(AsyncClient.delete_range)
    txn = _blocking(AsyncClient.txn)

    @property
    def endpoints(self) -> list[str]:
        """The URLs of the nodes."""
        return self._inner.endpoints

    def __repr__(self) -> str:
        return f"norikv.Client({self.endpoints})"

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def run(self, function: Callable[[Transaction], T]) -> T:
        """Runs `function` as one transaction, and returns its result.

        It runs again if a key that it read has changed, so it should have no other effects. If it
        raises an exception, nothing is written.
        """

        async def attempt(transaction: AsyncTransaction) -> T:
            result = function(Transaction(transaction))
            if inspect.iscoroutine(result):
                result.close()
                raise invalid("`Client.run` cannot await its function", "use AsyncClient")
            return result

        return finish(self._inner.run(attempt))

    def watch(self, prefix: Data, *, cursor: str | None = None, expiries: bool = True) -> Watch:
        """The changes of keys with `prefix`: after `cursor`, or from this call on.

        A value that expires is reported as a deletion, unless `expiries` is false.
        """
        watch = self._inner.watch(prefix, cursor=cursor, expiries=expiries)
        return Watch(finish(watch.__aenter__()))

    def lock(
        self,
        key: Data,
        *,
        ttl: Duration = 10,
        wait: Duration | None = None,
        owner: Data | None = None,
    ) -> Lock:
        """A lock for `with`, which raises `LockHeld` after `wait`. `None` waits forever.

        `owner` is the key's value while the lock is held: by default, the host and the process id.
        """
        return Lock(self._inner.lock(key, ttl=ttl, wait=wait, owner=owner))
