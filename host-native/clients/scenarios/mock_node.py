"""A server with a node's certificate, which gives the same response to every request."""

import contextlib
import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from cluster import Cluster


class MockNode(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(
        self,
        cluster: Cluster,
        status: int,
        response: object,
        headers: dict[str, str] | None = None,
        interim_status: int | None = None,
    ) -> None:
        """`response` is sent as JSON, unless it is bytes."""
        super().__init__((cluster.host, 0), _Handler)
        self.socket = cluster.server_tls().wrap_socket(
            self.socket, server_side=True, do_handshake_on_connect=False
        )
        self.status = status
        self.response = response if isinstance(response, bytes) else json.dumps(response).encode()
        self.headers = headers or {"Content-Type": "application/json"}
        self.interim_status = interim_status
        #: The body of each request so far.
        self.requests: list[bytes] = []


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: MockNode

    def handle(self) -> None:
        # A client may reset its connection at any time.
        with contextlib.suppress(OSError):
            super().handle()

    def do_GET(self) -> None:
        self.server.requests.append(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        if self.server.interim_status is not None:
            self.send_response_only(self.server.interim_status)
            self.end_headers()
        self.send_response_only(self.server.status)
        for name, value in self.server.headers.items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(self.server.response)))
        self.end_headers()
        self.wfile.write(self.server.response)

    do_POST = do_PUT = do_DELETE = do_GET
