"""Scans and counts stay on one snapshot, and keep it no longer than they need it."""

import asyncio
import gc
import os
import subprocess
import sys
import threading
import time
import weakref
from pathlib import Path

import pytest

import norikv
from conftest import Connect, MakeNode
from mocks import FREEZE, Answer, Node, Seen, lines, ok, refusal, value, version

ACCEPTED = Answer(status=202)
LOST = refusal("snapshot_lost")
PLAIN, STRICT = "watch-cursor=body", "watch-cursor=body, snapshot"


def page(keys: str, continuity: str | None, has_more: bool = True) -> Answer:
    answer = lines({"cursor": "watch"}, *({"key": key, **version(1)} for key in keys))
    if continuity is not None:
        answer.headers["norikv-snapshot"] = continuity
    if has_more:
        answer.headers["norikv-cursor"] = f"nkc1.{keys}"
    return answer


def step(count: int, continuity: str, **continuation: str) -> Answer:
    return Answer(ok(count=count, **continuation).body, headers={"norikv-snapshot": continuity})


def pin_requests(store: Node) -> list[tuple[str, dict[str, str]]]:
    return [(seen.method, seen.query) for seen in store.seen if seen.path == "/snapshot"]


def preferences(store: Node) -> list[str | None]:
    return [seen.headers.get("prefer") for seen in store.seen]


RENEWAL, RELEASE = ("PUT", {"cursor": "nkc1.ab"}), ("DELETE", {"cursor": "nkc1.ab"})


@pytest.fixture
def pinning(node: MakeNode) -> Node:
    return node(page("ab", "new"), ACCEPTED)


@pytest.fixture
def _fast_renewals(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("norikv._pin._RENEWAL_INTERVAL", 0.02)


def test_complete_scan_is_strict_and_releases_nothing(connect: Connect, node: MakeNode) -> None:
    store = node(page("ab", "new"), page("c", "same", has_more=False))
    db = connect(store)
    assert [entry.key for entry in db.scan(page_size=2)] == [b"a", b"b", b"c"]
    db.close()
    assert preferences(store) == [STRICT, STRICT]
    assert store.seen[1].query["cursor"] == "nkc1.ab"


def test_first_few_keys_take_one_request_and_no_pin(connect: Connect, pinning: Node) -> None:
    db = connect(pinning)
    assert len(list(db.scan(limit=2))) == 2
    db.close()
    assert preferences(pinning) == [PLAIN]


def test_scan_releases_at_its_limit(node: MakeNode) -> None:
    store = node(page("a", "new"), page("ab", "same"), ACCEPTED)
    with norikv.Client(store.address) as db:
        scan = db.scan(limit=3)
        assert len(list(scan)) == 3
        store.wait_for(3)
    assert preferences(store)[:2] == [PLAIN, STRICT]
    assert pin_requests(store) == [RELEASE]


@pytest.mark.parametrize("continuity", [None, "none"])
def test_scan_without_snapshot_sends_no_pin_request(
    connect: Connect, node: MakeNode, continuity: str | None
) -> None:
    store = node(page("ab", continuity))
    db = connect(store)
    with db.scan() as scan:
        assert len([next(scan) for _ in range(3)]) == 3
    db.close()
    assert pin_requests(store) == []


def test_closing_the_client_releases_open_scans(connect: Connect, pinning: Node) -> None:
    db = connect(pinning)
    scan = db.scan()
    next(scan)
    db.close()
    assert pin_requests(pinning) == [RELEASE]


def test_closed_scan_releases_once_and_ends(pinning: Node) -> None:
    with norikv.Client(pinning.address) as db:
        with db.scan() as scan:
            next(scan)
        pinning.wait_for(2)
        assert list(scan) == []
    assert pin_requests(pinning) == [RELEASE]


def test_per_group_is_sent_as_a_level_that_0_1_3_knows(connect: Connect, node: MakeNode) -> None:
    absent = {"exists": False}
    store = node(
        page("", "none", has_more=False),
        ok(count=0),
        ok(results=[absent, absent]),
        ok(results=[absent]),
        value(b""),
    )
    db = connect(store)
    list(db.scan(consistency="per_group"))
    db.count(consistency="per_group")
    db.get_many(["a", "b"], consistency="per_group")
    db.get_entry("a", consistency="per_group")
    db.get("a", consistency="per_group")
    assert [seen.query.get("consistency") for seen in store.seen] == 3 * ["follower"] + 2 * [None]
    assert preferences(store)[:2] == [PLAIN, None]


@pytest.mark.parametrize("second", [LOST, page("c", "new"), page("c", None)])
def test_scan_never_mixes_states(connect: Connect, node: MakeNode, second: Answer) -> None:
    store = node(LOST, page("ab", "new"), second)
    db = connect(store)
    scan = db.scan()
    assert [next(scan).key, next(scan).key] == [b"a", b"b"]
    for _ in range(2):
        with pytest.raises(norikv.SnapshotLost) as raised:
            next(scan)
        assert (raised.value.code, raised.value.applied) == ("snapshot_lost", "no")
    db.close()
    assert [seen.query.get("cursor") for seen in store.seen] == 2 * [None] + 2 * ["nkc1.ab"]


@pytest.mark.parametrize("second", [LOST, step(50, "new")])
def test_count_starts_again(connect: Connect, node: MakeNode, second: Answer) -> None:
    store = node(
        step(100, "new", continuation="x"),
        second,
        step(1, "new", continuation="y"),
        step(2, "same"),
    )
    assert connect(store).count() == 3
    assert [seen.query.get("continuation") for seen in store.seen] == [None, "x", None, "y"]
    assert preferences(store) == 4 * ["snapshot"]


def test_restarts_are_bounded(connect: Connect, node: MakeNode) -> None:
    store = node(LOST)
    db = connect(store)
    for read in (db.count, lambda: list(db.scan())):
        with pytest.raises(norikv.SnapshotLost):
            read()
    assert len(store.seen) == 8


@pytest.mark.parametrize("read", ["scan", "count", "get_many"])
def test_slow_snapshot_gets_a_long_attempt(connect: Connect, node: MakeNode, read: str) -> None:
    results = {
        "scan": page("a", "new", has_more=False),
        "count": step(1, "new"),
        "get_many": ok(results=2 * [{"exists": False}]),
    }

    def contended(seen: Seen) -> Answer:
        return results[read] if int(seen.query["timeout_ms"]) > 14_000 else refusal("timed_out")

    nodes = [node(contended) for _ in range(3)]
    db = connect(*nodes, attempt_timeout=2)
    reads = {
        "scan": lambda: list(db.scan()),
        "count": db.count,
        "get_many": lambda: db.get_many(["a", "b"]),
    }
    assert reads[read]()
    assert [len(each.seen) for each in nodes] == [1, 2, 0]


@pytest.mark.usefixtures("_fast_renewals")
def test_idle_scan_renews_until_it_is_collected(node: MakeNode) -> None:
    # A failed renewal is no reason to stop.
    store = node(page("ab", "new"), refusal("internal"), ACCEPTED)
    threads = set(threading.enumerate())
    with norikv.Client(store.address) as db:
        cycle: list[object] = [scan := db.scan()]
        cycle.append(cycle)
        next(scan)
        store.wait_for(4)
        [worker] = [each for each in set(threading.enumerate()) - threads if each.name == "norikv"]
        del scan, cycle
        gc.collect()
        worker.join(30)
        *renewals, last = pin_requests(store)
        assert (renewals[:3], last) == (3 * [RENEWAL], RELEASE)


@pytest.mark.usefixtures("_fast_renewals")
def test_async_scan_is_collected_on_any_thread(pinning: Node) -> None:
    async def main() -> None:
        async with norikv.AsyncClient(pinning.address) as db:
            scans = [db.scan()]
            reference = weakref.ref(scans[0])
            await anext(scans[0])
            await asyncio.to_thread(pinning.wait_for, 3)
            [worker] = asyncio.all_tasks() - {asyncio.current_task()}
            await asyncio.to_thread(scans.clear)
            assert reference() is None
            await asyncio.wait_for(worker, 30)
            assert pin_requests(pinning)[0] == RENEWAL
            assert pin_requests(pinning)[-1] == RELEASE

    asyncio.run(main())


@pytest.mark.usefixtures("_fast_renewals")
def test_renewals_resume_on_a_new_event_loop(pinning: Node) -> None:
    db = norikv.AsyncClient(pinning.address)
    scan = db.scan()
    asyncio.run(scan.__anext__())

    async def resume() -> None:
        async with db:
            await anext(scan)
            await asyncio.to_thread(pinning.wait_for, len(pinning.seen) + 2)

    asyncio.run(resume())
    assert pin_requests(pinning)[0] == RENEWAL


@pytest.mark.usefixtures("_fast_renewals")
def test_finalizer_does_not_wait_for_a_renewal(node: MakeNode) -> None:
    store = node(page("ab", "new"), FREEZE, ACCEPTED)
    with norikv.Client(store.address, attempt_timeout=20) as db:
        scan = db.scan()
        next(scan)
        store.wait_for(2)
        began = time.monotonic()
        del scan
        assert time.monotonic() - began < 10
        store.stopped.set()


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_neither_process_releases_after_a_fork(pinning: Node) -> None:
    with norikv.Client(pinning.address) as db:
        scan = db.scan()
        next(scan)
        if (child := os.fork()) == 0:
            try:
                next(scan)
                is_renewing = threading.active_count() == 2
                db.close()
                os._exit(0 if is_renewing else 1)
            finally:
                os._exit(2)
        assert os.waitpid(child, 0)[1] == 0
    assert pin_requests(pinning) == []


@pytest.mark.parametrize(
    "program",
    [
        "scan = norikv.Client(sys.argv[1]).scan(); next(scan)",
        "scan = norikv.AsyncClient(sys.argv[1]).scan(); asyncio.run(scan.__anext__())",
    ],
)
def test_open_scan_lets_the_process_exit_quietly(pinning: Node, program: str) -> None:
    command = [sys.executable, "-c", f"import asyncio, norikv, sys; {program}", pinning.address]
    source = Path(norikv.__file__).parent.parent
    result = subprocess.run(command, cwd=source, capture_output=True, timeout=30)
    assert (result.returncode, result.stderr) == (0, b"")
