"""The process around one client."""

import json
import os
import select
import subprocess
from pathlib import Path
from typing import Any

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
