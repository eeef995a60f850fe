"""Nodes on loopback that answer by a script."""

import contextlib
import json
import socket
import ssl
import threading
import time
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
        bytes_per_second: int | None = None,
    ) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.bytes_per_second = bytes_per_second
        if bytes_per_second is not None:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        if tls is not None:
            # A handshake in `accept` would let one leaked connection block `stop`.
            self.socket = tls.wrap_socket(
                self.socket, server_side=True, do_handshake_on_connect=False
            )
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

    def read_body(self, size: int) -> bytes:
        rate = self.server.bytes_per_second
        if rate is None:
            return self.rfile.read(size)
        body = b""
        while part := self.rfile.read(min(size - len(body), 1000)):
            body += part
            time.sleep(len(part) / rate)
        return body

    def answer(self) -> None:
        node, url = self.server, urlsplit(self.path)
        query = dict(parse_qsl(url.query, keep_blank_values=True, encoding="latin-1"))
        headers = {name.lower(): text for name, text in self.headers.items()}
        body = self.read_body(int(headers.get("content-length", 0)))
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


class LockServer:
    """The key and the queue of one lock. Neither expires."""

    def __init__(self) -> None:
        self.version: int | None = None
        self.waiters: list[str] = []
        self._departed: set[str] = set()
        self._results: dict[str, Answer] = {}
        self._changed = threading.Condition()

    def key(self, seen: Seen) -> Answer:
        with self._changed:
            if seen.method == "GET":
                return refusal("not_found") if self.version is None else value(b"holder")
            if seen.key not in self._results:
                self._results[seen.key] = self._write(seen)
            return self._results[seen.key]

    def turn(self, seen: Seen) -> Answer:
        waiter = seen.query["waiter"]
        with self._changed:
            if seen.method == "DELETE":
                self._departed.add(waiter)
                self.waiters = [other for other in self.waiters if other != waiter]
                self._changed.notify_all()
                return ok(granted=False)
            # A cancelled POST may arrive after its DELETE. On a real node, that place expires.
            if waiter not in self.waiters and waiter not in self._departed:
                self.waiters.append(waiter)
            wait = int(seen.query["wait_ms"]) / 1000
            return ok(granted=self._changed.wait_for(lambda: self.waiters[:1] == [waiter], wait))

    def _write(self, seen: Seen) -> Answer:
        expected = None if self.version is None else f'"1-{self.version}"'
        if seen.headers.get("if-match") != expected:
            return refusal("precondition_failed")
        index = len(self._results) + 1
        self.version = index if seen.method == "PUT" else None
        return written(index)
