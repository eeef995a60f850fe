"""A slow uplink on loopback, which needs no privileges."""

import contextlib
import socket
import threading
import time
from collections.abc import Iterator
from socketserver import BaseRequestHandler, TCPServer, ThreadingTCPServer

CHUNK_BYTES = 8192


@contextlib.contextmanager
def serving(server: TCPServer) -> Iterator[str]:
    """Runs `server` in a thread, and yields its address."""
    with server:
        threading.Thread(target=server.serve_forever, args=[0.05]).start()
        try:
            yield "{}:{}".format(*server.server_address)
        finally:
            server.shutdown()


class Uplink:
    """The bandwidth that all connections of its relays share."""

    def __init__(self, bytes_per_second: int) -> None:
        self.bytes_sent = 0
        self._bytes_per_second = bytes_per_second
        self._busy_until = 0.0
        self._mutex = threading.Lock()

    def transmit(self, size: int) -> None:
        """Waits until `size` more bytes have passed."""
        with self._mutex:
            now = time.monotonic()
            self.bytes_sent += size
            self._busy_until = max(self._busy_until, now) + size / self._bytes_per_second
            delay = self._busy_until - now
        time.sleep(delay)


class Relay(ThreadingTCPServer):
    """Forwards connections to `endpoint`. It listens on the same host, so certificates match."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, endpoint: str, uplink: Uplink) -> None:
        host, port = endpoint.split(":")
        self.target = (host, int(port))
        self.uplink = uplink
        super().__init__((host, 0), _Connection)
        # As on a real link, packets are small, and unsent bytes wait in the sender's buffer.
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1460)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, CHUNK_BYTES)


class _Connection(BaseRequestHandler):
    server: Relay

    def handle(self) -> None:
        with socket.create_connection(self.server.target) as node:
            download = threading.Thread(target=_copy, args=(node, self.request), daemon=True)
            download.start()
            _copy(self.request, node, self.server.uplink)
            download.join()


def _copy(source: socket.socket, target: socket.socket, uplink: Uplink | None = None) -> None:
    with contextlib.suppress(OSError):
        while chunk := source.recv(CHUNK_BYTES):
            if uplink is not None:
                uplink.transmit(len(chunk))
            target.sendall(chunk)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)
