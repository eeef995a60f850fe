import asyncio
import json
from collections.abc import Callable
from datetime import timedelta
from typing import Any

import pytest

import norikv
from conftest import Connect, MakeNode, SkipTime
from mocks import Answer, after, error, lines, ok, version, written
from norikv import Op, Version

BAD_CALLS: list[Callable[[Any], object]] = [
    lambda db: db.put("k", 3),
    lambda db: db.put(None, "v"),
    lambda db: db.put("\ud800", "v"),
    lambda db: db.put("k" * 100_000, "v"),
    lambda db: db.put("k", "v", ttl=0),
    lambda db: db.put("k", "v", ttl=float("inf")),
    lambda db: db.put("k", "v", ttl="60"),
    lambda db: db.put("k", "v", if_version="1-1"),
    lambda db: db.put("k", "v", if_version=Version(1, 1), if_absent=True),
    lambda db: db.put("k", "v", if_version=None),
    lambda db: db.delete("k", if_version=None),
    lambda db: db.expire("k", None),
    lambda db: db.put("k", "v", ttl=1, expires_at=2),
    lambda db: db.put("k", "v", expires_at=timedelta(1)),
    lambda db: db.put("k", "v", idempotency_key="a\r\nX: y"),
    lambda db: db.put("k", "v", if_version=Version("1\r\nX: y", 1)),
    lambda db: db.get("k", consistency="eventual"),
    lambda db: db.incr("k", 2**63),
    lambda db: db.incr("k", 1.5),
    lambda db: db.get_many("key"),
    lambda db: db.batch([("k", "v")]),
    lambda db: db.txn([Op.get("k")]),
    lambda db: db.txn(then=Op.get("k")),
    lambda db: db.scan(limit=-1),
    lambda db: db.watch("p", cursor=""),
    lambda db: db.lock("k", wait=-1),
    lambda db: db.delete_range(),
    lambda db: db.delete_range(confirm="no"),
    lambda db: db.delete_range(prefix=""),
    lambda db: db.delete_range(prefix=None, end="m"),
    lambda db: db.delete_range(prefix="p", start=b""),
    lambda db: db.delete_range(start="a", end=None),
]


def test_bad_call_sends_nothing(connect: Connect, node: MakeNode) -> None:
    unused = node(written())
    db = connect(unused)
    for call in BAD_CALLS:
        with pytest.raises(norikv.Invalid) as raised:
            call(db)
        assert raised.value.applied == "no"
    db.close()
    with pytest.raises(norikv.Invalid, match="closed"):
        db.get("k")
    assert unused.seen == []


def test_confirmed_deletion_keeps_its_other_bounds(connect: Connect, node: MakeNode) -> None:
    empty = node(ok(deleted=0))
    db = connect(empty)
    db.delete_range(prefix=None, start="", end="m", confirm=True)
    db.delete_range(confirm=True)
    bounded, whole = (seen.query.keys() - {"prepare", "timeout_ms"} for seen in empty.seen)
    assert (bounded, whole) == ({"to"}, {"all"})


def test_every_byte_and_duration_arrives_unchanged(connect: Connect, node: MakeNode) -> None:
    store, every = node(written()), bytes(range(256))
    db = connect(store)
    db.put(every, memoryview(every), ttl=1.1)
    db.put("..", "", ttl=timedelta(microseconds=1))
    sent = [(s.query["key"].encode("latin-1"), s.body, s.query["ttl"]) for s in store.seen]
    assert sent == [(every, every, "1100ms"), (b"..", b"", "1ms")]


def test_page_of_another_server_is_no_value(connect: Connect, node: MakeNode) -> None:
    db = connect(node(Answer(b"<html>", headers={"ETag": '"abc"'})))
    for call, applied in [(db.get, "no"), (db.get_entry, "no"), (db.incr, "unknown")]:
        with pytest.raises(norikv.Error) as raised:
            call("k")
        assert (raised.value.code, raised.value.applied) == ("bad_response", applied)


def test_scan_asks_for_no_more_than_its_limit(connect: Connect, node: MakeNode) -> None:
    def page(cursor: str, *keys: str) -> Answer:
        entries = ({"key": key, **version(1)} for key in keys)
        answer = lines({"event": "cursor", "cursor": cursor}, *entries)
        answer.headers = {"norikv-cursor": f"nkc1.{cursor}"}
        return answer

    store = node(page("c1", "a", "b"), page("c2", "c"))
    scan = connect(store).scan(limit=3, page_size=2)
    assert [entry.key for entry in scan] == [b"a", b"b", b"c"]
    assert scan.cursor == "c2"
    asked = [
        [s.query.get(name) for name in ("limit", "cursor", "watch_cursor")] for s in store.seen
    ]
    assert asked == [["2", None, None], ["1", "nkc1.c1", "c1"]]


def found(text: str, index: int) -> Answer:
    return ok(results=[{"exists": True, "value": text, **version(index)}])


def test_exception_of_run_counts_only_if_its_reads_held(node: MakeNode) -> None:
    store = node(
        *(found("torn", 1), found("b", 2), ok(succeeded=False, results=[])),
        *(found("whole", 3), found("b", 2), ok(succeeded=True, results=[])),
    )
    attempts = []

    def fail(tx: norikv.Transaction) -> None:
        attempts.append(tx)
        tx.put("c", "never")
        assert tx.get("c") == b"never"
        raise RuntimeError(tx.get("a"), tx.get("b"))

    with norikv.Client(store.address, attempt_timeout=10) as db:
        with pytest.raises(RuntimeError, match="whole"):
            db.run(fail)
        with pytest.raises(norikv.Invalid, match="has ended"):
            attempts[-1].put("c", "late")
    commits = [json.loads(seen.body) for seen in store.seen if seen.path == "/txn"]
    assert [(len(commit["compare"]), commit["then"]) for commit in commits] == [(2, [])] * 2


def test_run_gives_up_at_its_deadline(node: MakeNode, skip_time: SkipTime) -> None:
    contended = node(after(lambda: skip_time(16), ok(succeeded=False, results=[])))
    with norikv.Client(contended.address, attempt_timeout=10) as db:
        with pytest.raises(norikv.Unavailable, match="2 attempts") as raised:
            db.run(lambda tx: tx.delete("k"))
        assert raised.value.applied == "no"


def test_blocking_run_refuses_a_coroutine(dead: str) -> None:
    async def write(tx: norikv.Transaction) -> None:
        tx.put("k", "v")

    with pytest.raises(norikv.Invalid, match="AsyncClient"):
        _ = norikv.Client(dead).run(write)


def test_async_run_refuses_a_plain_function(dead: str) -> None:
    plain: Any = lambda tx: tx.put("k", "v")  # noqa: E731
    with pytest.raises(norikv.Invalid, match="async def"):
        asyncio.run(norikv.AsyncClient(dead).run(plain))


@pytest.mark.parametrize(
    ("code", "message", "expected"),
    [
        ("invalid", "`from` is above `to`", "`start` is above `end`"),
        ("forbidden", "requests only over TLS; use `norikv --ca FILE`", "`ca`"),
        ("unauthenticated", "the token is unknown", "`token`"),
    ],
)
def test_error_names_the_arguments_of_the_client(
    connect: Connect, node: MakeNode, code: str, message: str, expected: str
) -> None:
    refusing = node(Answer(json.dumps({**error(code), "message": message}).encode(), 400))
    with pytest.raises(norikv.Error, match=expected) as raised:
        connect(refusing).count()
    assert "--" not in str(raised.value)


def test_options_reach_the_node(connect: Connect, node: MakeNode) -> None:
    store = node(written(), written(), found("v", 1))
    db = connect(store)
    db.put("k", "v", expires_at=1798860997.262, idempotency_key="order-7")
    db.expire("k", expires_at=2, if_version=Version(1, 1))
    db.get_entry("k", consistency="stale_ok")
    put, expire, get = store.seen
    assert (put.query["expires_at_ms"], put.key) == ("1798860997262", "order-7")
    assert "idempotency-key-age" not in put.headers
    assert (expire.query["expires_at_ms"], expire.headers["if-match"]) == ("2000", '"1-1"')
    assert get.query["consistency"] == "stale_ok"
