"""Scenarios in which the application interrupts its client: forks, signals and cancellation."""

import itertools
import signal
import socket
import threading
import time
from typing import Any

from cluster import Cluster
from driver import Driver
from waiting import eventually

Call = dict[str, Any]

# It outlasts every wait, so a lock that becomes free was released.
LOCK_TTL_MS = 600_000
LOCK_WAIT_MS = 20_000
# A client that makes one call at a time may keep a few connections to each of three nodes.
POOLED_SOCKETS_MAX = 9
# After this many calls, the Rust client has begun to use its shared HTTP/2 connections.
WARM_UP_CALLS = 32


def fork(_: Cluster, driver: Driver) -> None:
    """Parent and child use one client at once. Both keep the watch, and the parent the lock."""
    counter, lock, watched = (f"fork/{driver.name}/{name}" for name in ("n", "lock", "watched"))
    driver.ok("watch", prefix=watched)
    assert driver.ok("lock", key=lock, ttl_ms=LOCK_TTL_MS, wait_ms=0)
    driver.ok("put", key=watched, value="before")

    calls = [{"op": "events", "count": 1}, *[{"op": "incr", "key": counter, "by": "1"}] * 20]
    responses = driver.ok("fork", parent=calls, child=[*calls, {"op": "unlock"}, {"op": "close"}])
    sums = []
    for process in ("parent", "child"):
        event, *increments = responses[process][: len(calls)]
        assert event == {"ok": [[watched, "before"]]}, f"{driver.name}: {responses}"
        sums += [int(response["ok"]) for response in increments]
    assert sorted(sums) == list(range(1, 41)), f"{driver.name}: {sums}"

    assert driver.value(lock) is not None, f"{driver.name}: the child released the lock"
    driver.ok("unlock")
    assert driver.value(lock) is None, f"{driver.name}: the parent could not release the lock"
    driver.ok("put", key=watched, value="after")
    assert driver.ok("events", count=1) == [[watched, "after"]]


def signals(_: Cluster, driver: Driver) -> None:
    """A signal handler makes calls while the client is busy. Neither gets the other's response."""
    handled, counter = f"signals/{driver.name}/handled", f"signals/{driver.name}/n"
    driver.ok("on_signal", key=handled)
    sums = itertools.count(1)

    # Pending signals merge, so each waits for the last. The delays hit different parts of a call.
    for sent in range(1, 41):
        threading.Timer(sent * 0.000_1, driver.send_signal, [signal.SIGUSR2]).start()
        deadline = time.monotonic() + 20
        while (found := driver.value(handled)) != str(sent):
            assert time.monotonic() < deadline, f"{driver.name} handled {found} of {sent} signals"
            assert driver.ok("incr", key=counter, by="1") == str(next(sums)), driver.name


def cancellation(_: Cluster, driver: Driver) -> str:
    """Cancels each kind of call at its first await point, then at its second, and so on."""
    # anyio's cancel scopes cancel again at every later await, including those of the cleanup.
    repeats = (False, True) if driver.name == "asyncio" else (False,)
    points = 0
    for kind, repeat in itertools.product(_cancellable(""), repeats):
        for _call in range(WARM_UP_CALLS if driver.name == "rust" else 1):
            driver.value("cancel/absent")
        for at in itertools.count(1):
            key = f"cancel/{driver.name}/{kind}/{repeat=}/{at=}/"
            if kind == "first call":
                driver.ok("connect")
            is_cancelled = driver.ok("cancel", calls=_cancellable(key)[kind], at=at, repeat=repeat)
            _check_after_cancellation(driver, key)
            if not is_cancelled:
                break
            points += 1
        assert at > 1, f"{driver.name}: {kind} was never cancelled"

    # A client may release these in the background.
    def check_all_locks() -> None:
        entries = driver.ok("scan", prefix=f"cancel/{driver.name}/")
        held = [key for key, _ in entries if key.endswith("/lock")]
        assert not held, f"cancelled calls still hold {held}"

    eventually(check_all_locks)
    return f"{points} points"


def _cancellable(key: str) -> dict[str, list[Call]]:
    get = {"op": "get", "key": key + "n"}
    lock = {"op": "lock", "key": key + "lock", "ttl_ms": LOCK_TTL_MS, "wait_ms": LOCK_WAIT_MS}
    put = {"op": "put", "key": key + "a", "value": "1"}
    batch = {"op": "batch", "writes": [[key + "a", "1"], [key + "c", "1"]]}
    return {
        "first call": [get],
        "keys": [get, {"op": "incr", "key": key + "n", "by": "1"}],
        "scan": [batch, {"op": "scan", "prefix": key, "page": 1}],
        "run": [put, {"op": "transfer", "source": key + "a", "target": key + "b", "amount": "1"}],
        "watch": [{"op": "watch", "prefix": key}, put, {"op": "events", "count": 1}],
        "lock": [lock, get, {"op": "unlock"}],
    }


def _check_after_cancellation(driver: Driver, key: str) -> None:
    # A reused connection with an unread response would also fail here.
    count, *balances = driver.ok("get_many", keys=[key + name for name in "nab"], atomic=True)
    assert count in (None, "1"), f"{key}: the increment was applied {count} times"
    assert balances in ([None, None], ["1", None], ["0", "1"]), f"{key}: {balances}"

    # Closing the client would hide the sockets that pile up in a long-lived one.
    def check_sockets() -> None:
        sockets = driver.resources_in_use()["sockets"]
        assert sockets <= POOLED_SOCKETS_MAX, f"{key}: {sockets} sockets are open"

    eventually(check_sockets)


def short_timeouts(cluster: Cluster, driver: Driver) -> None:
    """A call that runs out of time fails promptly, and its `applied` is accurate."""
    prefix = f"timeouts/{driver.name}/"
    # The kernel accepts connections to this socket, and nothing ever responds.
    with socket.create_server((cluster.host, 0)) as silent:
        driver.ok("connect", endpoints=f"{cluster.host}:{silent.getsockname()[1]}", timeout_ms=100)
        for call in ({"op": "incr", "key": prefix, "by": "1"}, {"op": "watch", "prefix": prefix}):
            began = time.monotonic()
            response = driver.call(call)
            assert response["error"]["code"] == "unreachable", f"{driver.name}: {response}"
            # Half of the shortest default timeout.
            assert time.monotonic() - began < 5, f"{driver.name} ignored its timeout in {call}"
        driver.close_and_check_leaks()

    applied = {}
    for timeout_ms in (1, 2, 3, 5, 8, 13, 21, 34, 55, 89):
        driver.ok("connect", timeout_ms=timeout_ms)
        for number in range(5):
            key = f"{prefix}{timeout_ms}-{number}"
            response = driver.call({"op": "incr", "key": key, "by": "1"})
            applied[key] = "yes" if "ok" in response else response["error"]["applied"]
    driver.ok("connect")
    allowed = {"yes": ["1"], "no": [None], "unknown": [None, "1"]}
    for key, claim in applied.items():
        value = driver.value(key)
        assert value in allowed[claim], f"{key} is {value}, but `applied` was {claim}"

    # A loaded machine may exceed this timeout now and then, but not every time.
    driver.ok("connect", timeout_ms=500)
    key = prefix + "watched"

    def watch() -> None:
        driver.ok("watch", prefix=key, after_scan=True)
        driver.ok("put", key=key, value="v")
        assert driver.ok("events", count=1) == [[key, "v"]]

    eventually(watch)
