import asyncio
import os
import threading

import pytest

import norikv
from conftest import Connect, MakeNode, SkipTime
from mocks import DROP, Node, after, refusal, value, written
from norikv import Version


def conditions(node: Node) -> list[tuple[str, str | None]]:
    return [
        (s.method, s.headers.get("if-match", s.headers.get("if-none-match"))) for s in node.seen
    ]


@pytest.mark.parametrize("is_async", [False, True])
def test_lock_renews_and_releases_by_its_last_version(
    node: MakeNode, skip_time: SkipTime, is_async: bool
) -> None:
    # The first answer takes a third of the TTL, so the renewal is due at once.
    store = node(after(lambda: skip_time(21), written(1)), DROP, written(2), written(3))

    async def main() -> None:
        db = norikv.AsyncClient(store.address, attempt_timeout=10)
        async with db, db.lock("l", ttl=60) as lock:
            await asyncio.to_thread(store.wait_for, 3)
            assert (lock.token, lock.lost) == (Version(1, 1), False)

    if is_async:
        asyncio.run(main())
    else:
        with norikv.Client(store.address, attempt_timeout=10) as db, db.lock("l", ttl=60) as lock:
            store.wait_for(3)
            assert (lock.token, lock.lost) == (Version(1, 1), False)
    renewal = ("PUT", '"1-1"')
    assert conditions(store) == [("PUT", "*"), renewal, renewal, ("DELETE", '"1-2"')]
    assert store.seen[1].key == store.seen[2].key
    assert store.seen[0].query["ttl"] == store.seen[1].query["ttl"] == "60000ms"


def test_lock_is_lost_by_its_own_clock(
    connect: Connect, node: MakeNode, skip_time: SkipTime
) -> None:
    lock = connect(node(written(), DROP)).lock("l", ttl=60)
    lock.__enter__()
    assert not lock.lost
    skip_time(60)
    assert lock.lost
    with pytest.raises(norikv.LockLost):
        lock.__exit__(None, None, None)


def test_refused_renewal_loses_the_lock(node: MakeNode, skip_time: SkipTime) -> None:
    store = node(after(lambda: skip_time(21), written()), refusal("precondition_failed"))
    with norikv.Client(store.address, attempt_timeout=10) as db:
        lock = db.lock("l", ttl=60)
        assert lock.acquire()
        for thread in threading.enumerate():
            if thread.name == "norikv":
                thread.join(30)
        assert lock.lost
        assert not lock.release()
    assert len(store.seen) == 2


def test_exception_of_the_block_outranks_a_failed_release(connect: Connect, node: MakeNode) -> None:
    store = node(written(), refusal("forbidden"))
    with pytest.raises(KeyError), connect(store).lock("l", ttl=60):
        raise KeyError
    assert store.seen[-1].method == "DELETE"


def test_waiter_reads_until_the_key_is_free(connect: Connect, node: MakeNode) -> None:
    held = refusal("precondition_failed")
    store = node(held, held, value(b"other"), refusal("not_found"), written(5))
    db = connect(store)
    with pytest.raises(norikv.LockHeld), db.lock("l", ttl=60, wait=0):
        pass
    with db.lock("l", ttl=60) as lock:
        assert lock.token == Version(1, 5)
    assert [seen.method for seen in store.seen] == ["PUT", "PUT", "GET", "GET", "PUT", "DELETE"]


def test_unanswered_put_is_repeated_and_a_late_lock_is_taken_anew(
    connect: Connect, node: MakeNode, skip_time: SkipTime
) -> None:
    store = node(
        *(after(lambda: skip_time(61), DROP), written(1), written(2)),
        *(refusal("not_found"), written(3)),
    )
    with connect(store).lock("l", ttl=60, wait=600) as lock:
        assert (lock.token, lock.lost) == (Version(1, 3), False)
    assert store.seen[0].key == store.seen[1].key != store.seen[4].key
    assert conditions(store)[2] == ("DELETE", '"1-1"')


def test_32_locks_are_taken_at_once_and_the_queue_does_not_count_against_their_ttl(
    node: MakeNode, skip_time: SkipTime
) -> None:
    wave = threading.Barrier(32, lambda: skip_time(200), timeout=30)
    store = node(after(wave.wait, written()))

    async def main() -> None:
        async with norikv.AsyncClient(store.address, timeout=10_000, attempt_timeout=20) as db:
            # The last of eight waves ends after more than the TTL. Two waves cause no renewal.
            locks = [db.lock(f"l{number}", ttl=1500, wait=0) for number in range(8 * 32)]
            assert all(await asyncio.gather(*(lock.acquire() for lock in locks)))
            assert not locks[-1].lost

    asyncio.run(main())
    assert conditions(store) == [("PUT", "*")] * 8 * 32
    assert len({seen.port for seen in store.seen}) == 32


def test_endless_wait_needs_a_first_answer(connect: Connect, dead: str) -> None:
    with pytest.raises(norikv.Unavailable):
        connect(dead, timeout=0.05).lock("l").acquire()


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_forked_child_does_not_release_the_lock(node: MakeNode) -> None:
    store = node(written())
    with norikv.Client(store.address, attempt_timeout=10) as db, db.lock("l", ttl=60) as lock:
        if (child := os.fork()) == 0:
            try:
                lock.release()
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        assert len(store.seen) == 1
