"""The process around one client."""

import contextlib
import json
import os
import select
import subprocess
from pathlib import Path
from typing import Any

from waiting import eventually

# Far above any client's own timeout: it only keeps a watch that lost an event from hanging the run.
ANSWER_TIMEOUT = 90


class Driver:
    def __init__(
        self, name: str, command: list[str], folder: Path, variables: dict[str, str]
    ) -> None:
        self.name = name
        self._process = subprocess.Popen(
            command,
            cwd=folder,
            env=os.environ | variables,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        self._baseline = self._resources()

    def __enter__(self) -> "Driver":
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.communicate()

    def call(self, call: object) -> dict[str, Any]:
        calls, answers = self._process.stdin, self._process.stdout
        assert calls is not None
        assert answers is not None
        calls.write(json.dumps(call).encode() + b"\n")
        calls.flush()
        is_ready = select.select([answers], [], [], ANSWER_TIMEOUT)[0]
        line = answers.readline() if is_ready else b""
        if not line:
            raise RuntimeError(f"{self.name} did not answer {call}")
        answer: dict[str, Any] = json.loads(line)
        return answer

    def ok(self, op: str, **arguments: object) -> Any:
        """The result of a call that must succeed."""
        response = self.call({"op": op, **arguments})
        assert "ok" in response, f"{self.name}: {op} {arguments}: {response}"
        return response["ok"]

    def value(self, key: str) -> str | None:
        entry = self.ok("get", key=key)
        return None if entry is None else str(entry["value"])

    def send_signal(self, number: int) -> None:
        self._process.send_signal(number)

    def resources_in_use(self) -> dict[str, int]:
        """The sockets, threads and tasks that the process did not have before its first client."""
        return {kind: count - self._baseline[kind] for kind, count in self._resources().items()}

    def close_and_check_leaks(self) -> None:
        def check() -> None:
            self.ok("close")
            left = self.resources_in_use()
            assert max(left.values()) <= 0, f"{self.name} leaked {left}"

        eventually(check)

    def _resources(self) -> dict[str, int]:
        # This comes first, since the response shows that the runtime has started.
        tasks = self.ok("tasks")
        process = Path(f"/proc/{self._process.pid}")
        sockets = 0
        for descriptor in (process / "fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                sockets += os.readlink(descriptor).startswith("socket:")
        return {"sockets": sockets, "threads": len(os.listdir(process / "task")), "tasks": tasks}
