"""A cancelled task leaves no socket, task, lock or turn behind, on every kind of event loop."""

import asyncio
import itertools
import types
from collections.abc import Callable, Coroutine, Generator, Iterator
from pathlib import Path
from typing import Any

import anyio
import pytest
import uvloop

import norikv
from conftest import MakeNode, OpenSockets
from mocks import FREEZE, Answer, LockServer, Seen, lines, value, written
from test_settings import authority
from test_watch import cursor

Run = Callable[[Coroutine[Any, Any, None]], None]


class LoopWithoutReadiness(asyncio.SelectorEventLoop):
    """Like the default loop of Windows."""

    def add_reader(self, *_: Any) -> None:
        raise NotImplementedError

    add_writer = add_reader


@pytest.fixture(params=[asyncio.SelectorEventLoop, uvloop.Loop, LoopWithoutReadiness])
def run(request: pytest.FixtureRequest) -> Iterator[Run]:
    loop = request.param()
    yield loop.run_until_complete
    loop.close()


@types.coroutine
def cancel_at(point: int, cancel: Callable[[], object], work: Any) -> Generator[Any, None, None]:
    """Awaits `work`, and calls `cancel` at its suspension number `point`."""
    resume, argument = work.send, None
    for suspensions in itertools.count():
        try:
            future = resume(argument)
        except StopIteration:
            return
        if suspensions == point:
            cancel()
        try:
            resume, argument = work.send, (yield future)
        except asyncio.CancelledError as cancelled:
            resume, argument = work.throw, cancelled


async def cancelled_by_asyncio(point: int, work: Any) -> bool:
    async def main() -> None:
        await cancel_at(point, task.cancel, work)

    task = asyncio.create_task(main())
    await asyncio.wait([task])
    return task.cancelled() or bool(task.result())


async def cancelled_by_anyio(point: int, work: Any) -> bool:
    with anyio.CancelScope() as scope:
        await cancel_at(point, scope.cancel, work)
    return scope.cancel_called


@pytest.mark.parametrize("cancelled", [cancelled_by_asyncio, cancelled_by_anyio])
def test_cancellation_at_every_await_leaves_nothing(
    node: MakeNode,
    run: Run,
    open_sockets: OpenSockets,
    cancelled: Any,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for limit in ("_asyncio._CLEANUP_WAIT", "_lease._ABANDON_TIMEOUT", "_turn._LEAVE_TIMEOUT"):
        monkeypatch.setattr(f"norikv.{limit}", 30)
    server = LockServer()

    def respond(seen: Seen) -> Answer:
        return lines(cursor("c0"), hangs=True) if seen.path == "/watch" else server.key(seen)

    store = node(respond, turns=server.turn, tls=authority(Path("ca.crt"), "127.0.0.1"))

    async def work() -> None:
        db = norikv.AsyncClient(store.address, ca="ca.crt", attempt_timeout=20)
        async with db, db.lock("l", ttl=600), db.watch(""):
            await db.get("l")

    async def main() -> None:
        for point in itertools.count():
            was_cancelled = await cancelled(point, work())
            assert (server.version, server.waiters, open_sockets()) == (None, [], 0), point
            assert len(asyncio.all_tasks()) == 1
            if not was_cancelled:
                assert point >= 8
                return

    run(main())


def test_release_at_a_frozen_node_does_not_hold_up_a_cancelled_task(node: MakeNode) -> None:
    store = node(written(), FREEZE)

    async def main() -> None:
        async with norikv.AsyncClient(store.address, attempt_timeout=20) as db:
            with anyio.CancelScope() as scope:
                async with db.lock("l", ttl=600):
                    scope.cancel()
                    await anyio.sleep_forever()
            await asyncio.to_thread(store.wait_for, 2)
            store.script[0] = written()
            store.stopped.set()

    asyncio.run(main())
    assert [seen.method for seen in store.seen] == ["PUT", "DELETE", "DELETE"]


def test_frozen_node_times_out_and_a_host_name_resolves(node: MakeNode, run: Run) -> None:
    endpoints = [node(FREEZE).address, node(value(b"v")).address.replace("127.0.0.1", "localhost")]

    async def main() -> None:
        async with norikv.AsyncClient(endpoints, attempt_timeout=0.1) as db:
            assert await db.get("k") == b"v"

    run(main())


def test_closing_a_watch_wakes_its_reader(
    node: MakeNode, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("norikv._watch._IDLE_TIMEOUT", 600)
    store = node(lines(cursor("c0"), hangs=True))

    async def main() -> None:
        async with norikv.AsyncClient(store.address, attempt_timeout=20) as db:
            async with db.watch("") as watch:
                reading = asyncio.ensure_future(anext(watch, None))
                await asyncio.sleep(0)
            assert await asyncio.wait_for(reading, 30) is None

    run(main())
