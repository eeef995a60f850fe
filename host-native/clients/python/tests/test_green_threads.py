"""The blocking client under eventlet and gevent. The scenarios cover the rest, over TLS."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

import norikv
from conftest import MakeNode
from mocks import DROP, FREEZE, lines, value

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


def test_client_fails_over_and_can_be_interrupted(node: MakeNode, dead: str, prelude: str) -> None:
    watch = lines({"event": "cursor", "cursor": "c0"}, hangs=True)
    endpoints = [dead, node(DROP).address, node(value(b"v"), watch, FREEZE).address]
    command = [sys.executable, "-c", prelude + PROGRAM, *endpoints]
    environment = os.environ | {"PYTHONPATH": str(Path(norikv.__file__).parent.parent)}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=60)
    assert done.stdout.splitlines() == ["b'v'", "[]", "timed out"], done.stderr
    assert done.returncode == 0, done.stderr
