"""A forked child can use what it inherits, and does not disturb its parent."""

import asyncio
import gc
import os
import signal
import threading
import traceback
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

import norikv
from conftest import Awaited, Connect, MakeNode, SkipTime
from mocks import Answer, after, lines, refusal, written
from test_watch import cursor, put

pytestmark = pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")

# Only a deadlock takes this long.
HANG_SECONDS = 60


@pytest.fixture(autouse=True)
def _no_idle_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    """A reconnection after silence would hide a child that reads the inherited socket."""
    monkeypatch.setattr("norikv._watch._IDLE_TIMEOUT", 2 * HANG_SECONDS)


@pytest.fixture
def loop() -> Iterator[asyncio.AbstractEventLoop]:
    loop = asyncio.new_event_loop()
    yield loop
    loop.run_until_complete(loop.shutdown_asyncgens())
    loop.close()


def run_in_child(action: Callable[[], object]) -> None:
    """Fails if `action` raises an exception or hangs in a forked child."""
    if (pid := os.fork()) == 0:
        try:
            signal.alarm(HANG_SECONDS)
            action()
        except BaseException:
            os.write(2, traceback.format_exc().encode())
            os._exit(1)
        os._exit(0)
    assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 0


def on_new_loop(inherited: Any) -> Any:
    """Moves an object of the asyncio API to an event loop of the child."""
    if isinstance(inherited, Awaited):
        return Awaited(inherited._inner, asyncio.new_event_loop())
    return inherited


def test_parent_and_children_each_receive_every_event(connect: Connect, node: MakeNode) -> None:
    first = lines(put("a"), put("b"), cursor("c1"), put("c"), hangs=True)
    store = node(first, lines(put("c"), put("d"), cursor("c2"), hangs=True))
    watch = connect(store).watch("", cursor="c0")
    assert next(watch).key == b"a"
    # At the fork, "b" is parsed, "c" is buffered, and "d" is still in the socket.
    store.seen[0].connection.sendall(lines(put("d"), cursor("c2")).body)

    def read_the_rest(watch: Any) -> None:
        assert [next(watch).key for _ in range(3)] == [b"b", b"c", b"d"]
        assert watch.cursor == "c2"
        watch.close()

    for children in (1, 2):
        run_in_child(lambda: read_the_rest(on_new_loop(watch)))
        assert [seen.query["cursor"] for seen in store.seen[1:]] == ["c1"] * children
    read_the_rest(watch)
    assert len(store.seen) == 3


def test_child_reads_a_watch_on_which_a_thread_of_the_parent_waits(node: MakeNode) -> None:
    page = lines(put("a"), cursor("c1"), hangs=True)
    child_done = threading.Event()
    # The first response ends, so the second request shows that the thread is inside the watch.
    store = node(Answer(), after(child_done.wait, page), page)
    with norikv.Client(store.address, attempt_timeout=30) as db, ThreadPoolExecutor() as threads:
        watch = db.watch("", cursor="c0")
        reading = threads.submit(next, watch)

        def child() -> None:
            assert next(watch).key == b"a"

        try:
            store.wait_for(2)
            run_in_child(child)
        finally:
            child_done.set()
        assert reading.result().key == b"a"


def test_child_reads_a_watch_on_which_a_task_of_the_parent_waits(node: MakeNode) -> None:
    page = lines(put("a"), cursor("c1"), hangs=True)
    store = node(lines(cursor("c0"), hangs=True), page)

    async def read(watch: norikv.AsyncWatch) -> None:
        assert (await anext(watch)).key == b"a"
        await watch.aclose()

    async def main() -> None:
        db = norikv.AsyncClient(store.address, attempt_timeout=30)
        async with db, db.watch("") as watch:
            reading = asyncio.create_task(read(watch))
            await asyncio.sleep(0)
            run_in_child(lambda: asyncio.run(read(watch)))
            store.seen[0].connection.sendall(page.body)
            await reading

    asyncio.run(main())
    assert len(store.seen) == 2


def test_closing_in_the_child_leaves_the_parent_connected(connect: Connect, node: MakeNode) -> None:
    store = node(lines(cursor("c0"), hangs=True))
    db = connect(store)
    with db.watch("") as watch:
        run_in_child(lambda: (on_new_loop(watch).close(), on_new_loop(db).close(), gc.collect()))
        store.seen[0].connection.sendall(lines(put("a"), cursor("c1")).body)
        assert next(watch).key == b"a"
    assert len(store.seen) == 1


def test_child_that_drops_a_watch_leaves_the_parent_connected(node: MakeNode) -> None:
    store = node(lines(cursor("c0"), hangs=True))
    with norikv.Client(store.address, attempt_timeout=30) as db:
        watches = [db.watch("")]
        run_in_child(lambda: (watches.clear(), gc.collect()))
        store.seen[0].connection.sendall(lines(put("a"), cursor("c1")).body)
        assert next(watches[0]).key == b"a"
    assert len(store.seen) == 1


def test_processes_share_no_connection_or_idempotency_key(connect: Connect, node: MakeNode) -> None:
    store = node(written())
    db = connect(store)
    db.put("k", "v")
    for _ in range(2):
        run_in_child(lambda: on_new_loop(db).put("k", "v"))
    db.put("k", "v")
    before, *children, later = (seen.port for seen in store.seen)
    assert before == later not in children
    assert len({seen.key for seen in store.seen}) == 4


def test_child_competes_for_the_lock_of_its_parent(connect: Connect, node: MakeNode) -> None:
    store = node(written(1), refusal("precondition_failed"), written(5))
    with connect(store).lock("l", ttl=3600, wait=0) as lock:

        def child() -> None:
            inherited = on_new_loop(lock)
            assert inherited.lost
            assert inherited.token == norikv.Version(1, 1)
            assert not inherited.release()
            inherited.__exit__(None, None, None)
            assert not inherited.acquire()
            assert inherited.lost
            assert not inherited.release()
            with inherited:
                assert (inherited.token, inherited.lost) == (norikv.Version(1, 5), False)

        run_in_child(child)
        assert not lock.lost
    conditions = [seen.headers.get("if-match") for seen in store.seen]
    assert conditions == [None, None, None, '"1-5"', '"1-1"']


def test_inherited_task_does_not_renew_the_lock(
    node: MakeNode, skip_time: SkipTime, loop: asyncio.AbstractEventLoop
) -> None:
    # The first response takes over a third of the TTL, so the renewal is due at once.
    store = node(after(lambda: skip_time(1300), written()), refusal("precondition_failed"))
    db = Awaited(norikv.AsyncClient(store.address, attempt_timeout=30), loop)
    lock = db.lock("l", ttl=3600)._inner

    async def acquire_and_stop_loop() -> None:
        await lock.acquire()
        loop.stop()

    acquiring = loop.create_task(acquire_and_stop_loop())
    loop.run_forever()
    acquiring.result()
    [renewal] = asyncio.all_tasks(loop)
    run_in_child(lambda: loop.run_until_complete(renewal))
    assert len(store.seen) == 1
    loop.run_until_complete(renewal)
    assert len(store.seen) == 2
    db.close()


def test_inherited_task_does_not_finish_a_release(
    node: MakeNode, loop: asyncio.AbstractEventLoop
) -> None:
    store = node(written())
    db = Awaited(norikv.AsyncClient(store.address, attempt_timeout=30), loop)
    lock = db.lock("l", ttl=3600)
    assert lock.acquire()
    # After one iteration of the loop, the release has begun but sent nothing.
    releasing = loop.create_task(lock._inner.release())
    loop.stop()
    loop.run_forever()

    def child() -> None:
        with pytest.raises(norikv.Invalid, match="parent process"):
            loop.run_until_complete(releasing)

    run_in_child(child)
    assert len(store.seen) == 1
    assert loop.run_until_complete(releasing)
    db.close()
