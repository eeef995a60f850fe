"""Nodes on loopback that answer by a script."""

import contextlib
import json
import socket
import ssl
import threading
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, urlsplit

TOKEN = "norikv_0123abcd_" + "s" * 43


@dataclass
class Seen:
    """A request. Its query has one character for each byte."""

    method: str
    path: str
    query: dict[str, str]
    headers: dict[str, str]
    body: bytes
    port: int
    # A test can write here to continue a response that hangs.
    connection: socket.socket

    @property
    def key(self) -> str:
        return self.headers["idempotency-key"]

    @property
    def age(self) -> int:
        return int(self.headers["idempotency-key-age"])


@dataclass
class Answer:
    body: bytes = b""
    # Without a status, the node sends nothing.
    status: int | None = 200
    headers: dict[str, str] = field(default_factory=dict)
    # The node then keeps the connection open, and stays silent.
    hangs: bool = False


DROP = Answer(status=None)
FREEZE = Answer(status=None, hangs=True)


def ok(**body: object) -> Answer:
    return Answer(json.dumps(body).encode())


def version(index: int) -> dict[str, object]:
    return {"version": {"term": 1, "index": index}}


def written(index: int = 1) -> Answer:
    return ok(**version(index))


def value(body: bytes) -> Answer:
    return Answer(body, headers={"ETag": '"1-1"'})


def error(code: str, applied: str = "no") -> dict[str, object]:
    return {"code": code, "message": f"mock {code}", "applied": applied, "next": "ask the test"}


def refusal(code: str, applied: str = "no") -> Answer:
    return Answer(json.dumps(error(code, applied)).encode(), 400)


def lines(*bodies: object, hangs: bool = False) -> Answer:
    return Answer(b"".join(json.dumps(body).encode() + b"\n" for body in bodies), hangs=hangs)


Script = Answer | Callable[[Seen], Answer]


class Node(ThreadingHTTPServer):
    """Gives its answers in turn, and repeats the last. `turns` responds for the lock queue."""

    request_queue_size = 512

    def __init__(
        self,
        *script: Script,
        tls: ssl.SSLContext | None = None,
        turns: Callable[[Seen], Answer] = lambda _: ok(granted=True),
    ) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.script = deque(script)
        self.turns = turns
        # `seen` omits the requests for turns.
        self.seen: list[Seen] = []
        self.log: list[Seen] = []
        self.changed = threading.Condition()
        self.stopped = threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.005,), daemon=True).start()

    def wait_for(self, requests: int) -> None:
        with self.changed:
            assert self.changed.wait_for(lambda: len(self.seen) >= requests, 30)

    def stop(self) -> None:
        self.stopped.set()
        self.shutdown()
        self.server_close()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Node

    def handle(self) -> None:
        with contextlib.suppress(OSError):
            super().handle()

    def answer(self) -> None:
        node, url = self.server, urlsplit(self.path)
        query = dict(parse_qsl(url.query, keep_blank_values=True, encoding="latin-1"))
        headers = {name.lower(): text for name, text in self.headers.items()}
        body = self.rfile.read(int(headers.get("content-length", 0)))
        port = self.client_address[1]
        seen = Seen(self.command, url.path, query, headers, body, port, self.connection)
        with node.changed:
            node.log.append(seen)
            if seen.path == "/turn/":
                step: Script = node.turns
            else:
                node.seen.append(seen)
                step = node.script.popleft() if len(node.script) > 1 else node.script[0]
            node.changed.notify_all()
        answer = step(seen) if callable(step) else step
        if answer.status is not None:
            self.send_response(answer.status)
            length = {} if answer.hangs else {"Content-Length": str(len(answer.body))}
            for header in {**length, **answer.headers}.items():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(answer.body)
        if answer.hangs:
            node.stopped.wait()
        if answer.hangs or answer.status is None:
            self.close_connection = True
            self.connection.shutdown(socket.SHUT_RDWR)

    do_GET = do_PUT = do_POST = do_DELETE = answer

    def log_message(self, *_: Any) -> None:
        pass


def after(action: Callable[[], object], answer: Answer) -> Script:
    """Gives `answer` once `action` has run."""

    def script(_: Seen) -> Answer:
        action()
        return answer

    return script
