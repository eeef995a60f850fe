"""The blocking client under eventlet and gevent. The scenarios cover the rest, over TLS."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

import norikv
from conftest import MakeNode
from mocks import DROP, FREEZE, Answer, Seen, lines, value, version

PATCHES = {
    "eventlet": "import eventlet as green; green.monkey_patch()",
    "gevent": "import gevent as green, gevent.monkey; green.monkey.patch_all()",
}


@pytest.fixture(params=[(name, is_late) for name in PATCHES for is_late in (False, True)], ids=str)
def prelude(request: pytest.FixtureRequest) -> str:
    """Creates `db`. A server that preloads its application patches only afterwards."""
    name, is_late = request.param
    connect = "import norikv, sys; db = norikv.Client(sys.argv[1:], attempt_timeout=20)"
    return "\n".join([connect, PATCHES[name]] if is_late else [PATCHES[name], connect])


PROGRAM = """
print(db.get("fails over"))

watch = db.watch("")
reader = green.spawn(lambda: print(list(watch)))
green.sleep(0)
watch.close()
reader.get() if hasattr(reader, "get") else reader.wait()

try:
    with green.Timeout(0.1):
        db.get("frozen")
except green.Timeout:
    print("timed out")
db.close()
"""


SCAN_PROGRAM = """
norikv._pin._RENEWAL_INTERVAL = 0.01
scan = db.scan()
next(scan)
# The node responds once it has seen a renewal, and then once it has seen the release.
db.get("PUT")
del scan
db.get("DELETE")
db.close()
"""


def run(program: str, endpoints: list[str]) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-c", program, *endpoints]
    environment = os.environ | {"PYTHONPATH": str(Path(norikv.__file__).parent.parent)}
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=60)


def test_dropped_scan_renews_and_releases(node: MakeNode, prelude: str) -> None:
    first = lines({"cursor": "c0"}, {"key": "a", **version(1)})
    first.headers = {"norikv-cursor": "nkc1.a", "norikv-snapshot": "new"}

    def respond(seen: Seen) -> Answer:
        if seen.path == "/snapshot":
            return Answer(status=202)
        with store.changed:
            store.changed.wait_for(lambda: seen.query["key"] in methods(), 30)
        return value(b"")

    def methods() -> set[str]:
        return {seen.method for seen in store.seen}

    store = node(first, respond)
    done = run(prelude + SCAN_PROGRAM, [store.address])
    assert done.returncode == 0, done.stderr
    assert methods() == {"GET", "PUT", "DELETE"}


def test_client_fails_over_and_can_be_interrupted(node: MakeNode, dead: str, prelude: str) -> None:
    watch = lines({"event": "cursor", "cursor": "c0"}, hangs=True)
    endpoints = [dead, node(DROP).address, node(value(b"v"), watch, FREEZE).address]
    done = run(prelude + PROGRAM, endpoints)
    assert done.stdout.splitlines() == ["b'v'", "[]", "timed out"], done.stderr
    assert done.returncode == 0, done.stderr
