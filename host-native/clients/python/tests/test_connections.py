"""Connections under signal handlers, the garbage collector, bursts and slow links."""

import asyncio
import gc
import itertools
import signal
import socket
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

import norikv
from conftest import Connect, MakeNode, OpenSockets
from mocks import DROP, FREEZE, Answer, Seen, after, lines, value, written
from test_retries import echo
from test_settings import authority
from test_watch import cursor


def interrupted_at(point: int, handler: Callable[[], None], call: Callable[[], None]) -> bool:
    """Runs `handler` before the line number `point` of `call`, as a signal could."""
    executed = itertools.count()

    def trace(_frame: object, event: str, _argument: object) -> Any:
        if event == "line" and next(executed) == point:
            handler()
        return trace

    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        call()
    finally:
        sys.settrace(previous)
    return next(executed) > point


def test_handler_can_make_a_call_at_every_line_of_another(node: MakeNode) -> None:
    with norikv.Client(node(echo).address, attempt_timeout=20) as db:

        def get(key: bytes = b"outer") -> None:
            assert db.get(key) == key

        point = 0
        while interrupted_at(point, lambda: get(b"inner"), get):
            point += 1
        assert point > 100


def test_timeout_that_a_signal_handler_raises_ends_the_call(node: MakeNode) -> None:
    def handler(*_: object) -> None:
        raise TimeoutError

    thread = threading.get_ident()
    store = node(after(lambda: signal.pthread_kill(thread, signal.SIGUSR1), DROP), echo)
    previous = signal.signal(signal.SIGUSR1, handler)
    try:
        with norikv.Client(store.address, attempt_timeout=20) as db:
            with pytest.raises(TimeoutError):
                db.get("first")
            assert db.get("second") == b"second"
    finally:
        signal.signal(signal.SIGUSR1, previous)


def test_dropped_watch_closes_its_connection(connect: Connect, node: MakeNode) -> None:
    store = node(lines(cursor("c0"), hangs=True))
    connect(store).watch("").__enter__()
    gc.collect()
    store.seen[0].connection.settimeout(30)
    assert store.seen[0].connection.recv(1) == b""


def test_burst_leaves_few_connections_and_later_calls_use_one(
    node: MakeNode, open_sockets: OpenSockets
) -> None:
    wave = threading.Barrier(100, timeout=30)
    store = node(*[after(wave.wait, value(b"v"))] * 100, value(b"v"))
    with norikv.Client(store.address, attempt_timeout=30) as db, ThreadPoolExecutor(100) as threads:
        list(threads.map(db.get, ["k"] * 100))
        assert 0 < open_sockets() <= 64
        for _ in range(5):
            db.get("k")
    assert len({seen.port for seen in store.seen[100:]}) == 1
    assert open_sockets() == 0


def test_next_event_loop_reuses_the_connection(node: MakeNode) -> None:
    store = node(echo)
    db = norikv.AsyncClient(store.address, attempt_timeout=20)
    for call in (db.get("a"), db.get("b"), db.aclose()):
        asyncio.run(call)
    assert store.seen[0].port == store.seen[1].port


def test_connection_that_the_node_closed_carries_no_write(connect: Connect, node: MakeNode) -> None:
    store = node(written())
    db = connect(store)
    db.put("k", "v")
    store.seen[0].connection.shutdown(socket.SHUT_RDWR)
    db.put("k", "v")
    assert store.seen[1].age == 0


def raw(response: bytes) -> Callable[[Seen], Answer]:
    def script(seen: Seen) -> Answer:
        seen.connection.sendall(b'HTTP/1.1 200 OK\r\nETag: "1-1"\r\n' + response)
        return DROP

    return script


@pytest.mark.parametrize(
    ("response", "expected"),
    [
        (b"\r\nv", b"v"),
        (b"Transfer-Encoding: chunked\r\n\r\n1\r\nv\r\n0\r\n\r\n", b"v"),
        (b"Transfer-Encoding: chunked\r\n\r\n1\r\nv\r\n", b"retried"),
        (b"Content-Length: 2\r\n\r\nv", b"retried"),
        (b"not a header\r\n\r\nv", b"retried"),
        pytest.param(b"X: y\r\n" * 50_000 + b"\r\nv", b"retried", id="endless headers"),
    ],
)
def test_only_a_complete_response_is_a_value(
    connect: Connect, node: MakeNode, response: bytes, expected: bytes
) -> None:
    assert connect(node(raw(response), value(b"retried"))).get("k") == expected


def test_interim_responses_and_their_headers_are_skipped(connect: Connect, node: MakeNode) -> None:
    def script(seen: Seen) -> Answer:
        seen.connection.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
        seen.connection.sendall(b"HTTP/1.1 103 Early Hints\r\nContent-Encoding: gzip\r\n\r\n")
        return value(b"first")

    store = node(script, value(b"second"))
    db = connect(store)
    assert [db.get("k"), db.get("k")] == [b"first", b"second"]
    assert store.seen[0].port == store.seen[1].port


def test_large_value_crosses_tls_unchanged(connect: Connect, node: MakeNode) -> None:
    large = bytes(range(251)) * 30_000
    store = node(written(), value(large), tls=authority(Path("ca.crt")))
    db = connect(store, ca="ca.crt")
    db.put("k", large)
    assert db.get("k") == store.seen[0].body == large


def test_upload_that_makes_progress_outlasts_the_attempt_timeout(
    connect: Connect, node: MakeNode
) -> None:
    # The body fits into the client's send buffer, and takes at least two seconds to arrive.
    slow, other = node(written(1), bytes_per_second=32_000), node(written(2))
    version = connect(slow, other, attempt_timeout=1).put("k", bytes(64_000))
    assert version == norikv.Version(1, 1)


def test_upload_leaves_a_frozen_node(connect: Connect, node: MakeNode) -> None:
    healthy = node(written(7))
    db = connect(node(FREEZE), healthy, timeout=600, attempt_timeout=0.1)
    assert db.put("k", bytes(100_000)) == norikv.Version(1, 7)
    # The repetition might have been arriving until the deadline.
    assert healthy.seen[0].age >= 590_000
