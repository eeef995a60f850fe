import asyncio
import inspect
import os
import socket
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

import norikv
from mocks import Node
from norikv._connection import Connection

MakeNode = Callable[..., Node]
Connect = Callable[..., Any]
OpenSockets = Callable[[], int]
SkipTime = Callable[[float], None]


@pytest.fixture(autouse=True)
def _no_real_cluster(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    for name in [name for name in os.environ if name.startswith("NORIKV_")]:
        monkeypatch.delenv(name)
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def node() -> Iterator[MakeNode]:
    nodes: list[Node] = []

    def make(*script: Any, **options: Any) -> Node:
        nodes.append(Node(*script, **options))
        return nodes[-1]

    yield make
    for each in nodes:
        each.stop()


@pytest.fixture
def dead() -> Iterator[str]:
    """An address that refuses connections."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{bound.getsockname()[1]}"


class Awaited:
    """Makes an object of the asyncio API look like its blocking twin."""

    def __init__(self, inner: Any, loop: asyncio.AbstractEventLoop) -> None:
        self._inner, self._loop = inner, loop

    def __getattr__(self, name: str) -> Any:
        member = getattr(self._inner, "aclose" if name == "close" else name)
        if not callable(member):
            return member
        return lambda *args, **kwargs: self._result(member(*args, **kwargs))

    def __iter__(self) -> "Awaited":
        return self

    def __next__(self) -> Any:
        try:
            return self._result(self._inner.__anext__())
        except StopAsyncIteration:
            raise StopIteration from None

    def __enter__(self) -> Any:
        return self._result(self._inner.__aenter__())

    def __exit__(self, *failure: object) -> None:
        self._result(self._inner.__aexit__(*failure))

    def _result(self, result: Any) -> Any:
        if inspect.iscoroutine(result):
            result = self._loop.run_until_complete(result)
        is_async = type(result).__name__.startswith("Async")
        return Awaited(result, self._loop) if is_async else result


@pytest.fixture(params=["blocking", "asyncio"])
def connect(request: pytest.FixtureRequest) -> Iterator[Connect]:
    """Makes each kind of client. No attempt times out, unless the test asks for it."""
    loop = asyncio.new_event_loop()
    clients: list[Any] = []

    def make(*nodes: Node | str, **options: Any) -> Any:
        endpoints = [node if isinstance(node, str) else node.address for node in nodes]
        options = {"attempt_timeout": 10, **options}
        if request.param == "blocking":
            clients.append(norikv.Client(endpoints, **options))
        else:
            clients.append(Awaited(norikv.AsyncClient(endpoints, **options), loop))
        return clients[-1]

    yield make
    for client in clients:
        client.close()
    loop.run_until_complete(loop.shutdown_asyncgens())
    loop.close()


@pytest.fixture
def skip_time(monkeypatch: pytest.MonkeyPatch) -> SkipTime:
    """Moves the client's monotonic clock forward, so that no test waits for a deadline."""
    skipped = [0.0]
    clock = SimpleNamespace(monotonic=lambda: time.monotonic() + sum(skipped), time=time.time)
    for module in ("_cluster", "_lease", "_request", "_run"):
        monkeypatch.setattr(f"norikv.{module}.time", clock)
    return skipped.append


@pytest.fixture
def open_sockets(monkeypatch: pytest.MonkeyPatch) -> OpenSockets:
    """Counts the clients' open sockets. It keeps each alive, so that no finalizer hides a leak."""
    connections: list[Connection] = []

    def record(*arguments: Any) -> Connection:
        connection = Connection(*arguments)
        connections.append(connection)
        return connection

    monkeypatch.setattr("norikv._cluster.Connection", record)
    return lambda: sum(each._socket.fileno() >= 0 for each in connections)
