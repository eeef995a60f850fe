"""The queue of a lock."""

import asyncio
import threading

import pytest

import norikv
from conftest import Connect, MakeNode, SkipTime
from mocks import DROP, Answer, LockServer, Node, Seen, after, ok, refusal, value, written

JOIN, LEAVE, PUT, GET, DELETE = (
    "POST /turn/",
    "DELETE /turn/",
    "PUT /kv/",
    "GET /kv/",
    "DELETE /kv/",
)


def requests(node: Node) -> list[str]:
    return [f"{seen.method} {seen.path}" for seen in node.log]


@pytest.fixture(autouse=True)
def _no_leave_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("norikv._turn._LEAVE_TIMEOUT", 30)


def test_waiter_keeps_its_turn_while_it_polls_and_leaves_last(
    connect: Connect, node: MakeNode
) -> None:
    turns = iter([DROP, ok(granted=False)])
    script = refusal("precondition_failed"), value(b"other"), refusal("not_found"), written()
    store = node(*script, turns=lambda _: next(turns, ok(granted=True)))
    with connect(store).lock("l", ttl=600, owner="me"):
        assert requests(store) == [JOIN, JOIN, JOIN, PUT, JOIN, GET, JOIN, GET, PUT]
    assert requests(store)[9:] == [DELETE, LEAVE]
    assert store.log[0].query["waiter"] == store.log[-1].query["waiter"]
    assert store.log[0].query["timeout_ms"] == str(1000 + 7500)
    assert store.seen[0].body == b"me"


def test_try_lock_does_not_queue(connect: Connect, node: MakeNode) -> None:
    store = node(written())
    with connect(store).lock("l", ttl=600, wait=0):
        pass
    assert requests(store) == [PUT, DELETE]


def test_wait_without_a_turn_ends_with_one_put(
    connect: Connect, node: MakeNode, skip_time: SkipTime
) -> None:
    never = after(lambda: skip_time(20), ok(granted=False))
    store = node(refusal("precondition_failed"), turns=never)
    assert not connect(store).lock("l", ttl=600, wait=20).acquire()
    assert requests(store) == [JOIN, PUT, LEAVE]


@pytest.mark.parametrize("response", [refusal("invalid"), Answer(b"<html>", 404)])
def test_lock_works_without_the_queue(connect: Connect, node: MakeNode, response: Answer) -> None:
    script = refusal("precondition_failed"), refusal("not_found"), written()
    store = node(*script, turns=lambda _: response)
    with connect(store).lock("l", ttl=600):
        pass
    assert requests(store) == [JOIN, PUT, GET, PUT, DELETE]


def test_holder_of_a_lost_lock_leaves_the_queue(
    connect: Connect, node: MakeNode, skip_time: SkipTime
) -> None:
    store = node(after(lambda: skip_time(201), written()), refusal("precondition_failed"))
    with pytest.raises(norikv.LockLost), connect(store).lock("l", ttl=600) as lock:
        lock.wait_lost()
    assert requests(store) == [JOIN, PUT, PUT, LEAVE]


def test_many_tasks_share_one_lock_over_few_connections(node: MakeNode) -> None:
    server = LockServer()
    store = node(server.key, turns=server.turn)

    async def work(db: norikv.AsyncClient) -> None:
        async with db.lock("l", ttl=600):
            pass

    async def main() -> None:
        async with norikv.AsyncClient(store.address, attempt_timeout=20) as db:
            await asyncio.gather(*(work(db) for _ in range(100)))

    asyncio.run(main())
    assert requests(store).count(PUT) == 100
    assert len({seen.port for seen in store.log}) < 50


def test_waiters_starve_neither_calls_nor_other_locks(
    node: MakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("norikv._asyncio.Asyncio.long_polls_max", 40)
    released = threading.Event()

    def turn(seen: Seen) -> Answer:
        if seen.query.get("wait_ms") == "1000":
            released.wait(60)
        return ok(granted=released.is_set() or seen.query["key"] == "free")

    store = node(written(), turns=turn)

    async def main() -> None:
        async with norikv.AsyncClient(store.address, attempt_timeout=30) as db:
            waiters = asyncio.gather(*(db.lock(str(n), ttl=600).acquire() for n in range(80)))
            await asyncio.sleep(0)
            async with db.lock("free", ttl=600):
                await db.put("k", "v")
            assert sum(seen.query.get("wait_ms") == "1000" for seen in store.log) <= 40
            released.set()
            assert all(await waiters)

    asyncio.run(main())


def test_endless_wait_outlasts_an_outage_that_a_node_reports(
    connect: Connect, node: MakeNode, skip_time: SkipTime
) -> None:
    outage = [after(lambda: skip_time(100), refusal("no_leader"))]
    store = node(written(), turns=lambda seen: outage.pop()(seen) if outage else ok(granted=True))
    with connect(store).lock("l", ttl=600):
        assert requests(store) == [JOIN, JOIN, PUT]
