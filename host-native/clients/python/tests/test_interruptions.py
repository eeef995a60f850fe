"""Signals and dead connections in the middle of a call."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import norikv
from conftest import MakeNode
from mocks import FREEZE, after, value


@pytest.mark.parametrize("callback", ["message_begin", "header", "body", "message_complete"])
@pytest.mark.parametrize("exception", [KeyboardInterrupt, SystemExit, TimeoutError])
def test_exception_from_a_signal_handler_passes_through_the_parser(
    node: MakeNode, monkeypatch: pytest.MonkeyPatch, callback: str, exception: type[BaseException]
) -> None:
    def interrupted(*_: object) -> None:
        monkeypatch.undo()
        raise exception

    monkeypatch.setattr(f"norikv._connection._Response.on_{callback}", interrupted)
    with norikv.Client(node(value(b"v")).address) as db, pytest.raises(exception):
        db.get("k")


def test_silence_discards_the_older_idle_connections(node: MakeNode) -> None:
    store = node(*[after(threading.Barrier(4).wait, value(b"v"))] * 4, FREEZE, value(b"v"))
    with norikv.Client(store.address, attempt_timeout=2) as db, ThreadPoolExecutor(4) as threads:
        list(threads.map(db.get, "abcd"))
        db.get("k")
    assert store.seen[-1].port not in {seen.port for seen in store.seen[:4]}
