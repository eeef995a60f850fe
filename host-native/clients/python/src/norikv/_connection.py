"""One HTTP/1.1 connection over a non-blocking socket. httptools (llhttp) parses the responses.

It follows no redirect, uses no proxy and repeats no request, so a token goes only to an endpoint.
Every failure is an `OSError`, after which the caller must close the connection.

Invariant: `close` takes no mutex and never suspends. So it is safe in a finalizer, in a signal
handler and in a cancelled task.
Invariant: only the process that opened a connection uses it. A fork is detected by the process id,
since servers that fork from C, such as uWSGI, may skip the hooks of `os.register_at_fork`.
"""

import contextlib
import os
import socket
import ssl
import time
from typing import Any

import httptools

from ._progress import Progress
from ._runtime import Runtime
from ._settings import Endpoint
from ._sockets import Direction, Silence, configure, is_ready, shut_down

_TLS_RECORD_SIZE = 16 * 1024
# More than a TLS record, so no decrypted bytes remain in OpenSSL, where `poll` cannot see them.
_CHUNK_SIZE = 64 * 1024
_READS_PER_WAIT_MAX = 16
_HEAD_SIZE_MAX = 128 * 1024
_WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)


class _Response:
    """Collects the parser's callbacks, and skips interim responses (RFC 9110 §15.2)."""

    def __init__(self) -> None:
        # Cleared after the head, since the parser refers to this object.
        self.parser: httptools.HttpResponseParser | None = None
        self.headers: dict[bytes, bytes] = {}
        self.chunks: list[bytes] = []
        self.has_head = False
        self.is_complete = False

    def on_message_begin(self) -> None:
        if self.has_head:
            raise ConnectionError("a second response to one request")

    def on_header(self, name: bytes, value: bytes) -> None:
        self.headers[name.lower()] = value

    def on_headers_complete(self) -> None:
        if self.parser is not None and self.parser.get_status_code() < 200:
            self.headers.clear()
        else:
            self.has_head, self.parser = True, None

    def on_body(self, body: bytes) -> None:
        self.chunks.append(body)

    def on_message_complete(self) -> None:
        self.is_complete = self.has_head


class Connection:
    """Carries one request at a time. Only `interrupt` may be called concurrently."""

    # A class attribute, since `__del__` also runs if a signal handler interrupted `__init__`.
    _has_socket = False
    _socket: socket.socket
    _response: _Response
    _parser: httptools.HttpResponseParser

    def __init__(self, runtime: Runtime) -> None:
        self.received_at = time.monotonic()
        self._runtime = runtime
        self._pid = os.getpid()
        self._is_reading = False
        self._is_interrupted = False

    def __del__(self) -> None:
        if self._has_socket:
            self._socket.close()

    @property
    def headers(self) -> dict[bytes, bytes]:
        """The headers of the response, by lower-case name."""
        return self._response.headers

    @property
    def is_inherited(self) -> bool:
        return self._pid != os.getpid()

    @property
    def keeps_alive(self) -> bool:
        """Whether the server accepts another request after this response."""
        is_closing = b"close" in self.headers.get(b"connection", b"").lower()
        return not is_closing and self._parser.get_http_version() == "1.1"

    def is_usable(self) -> bool:
        """Checks an idle connection, which is readable only if the server has closed it."""
        return not self.is_inherited and not is_ready(self._socket.fileno(), "read", 0)

    async def connect(self, endpoint: Endpoint, timeout: float) -> None:
        addresses = await self._runtime.resolve(endpoint, timeout)
        for number, (family, *_, address) in enumerate(addresses, 1):
            try:
                # An address that drops packets must leave time for the next one.
                return await self._connect_to(family, address, timeout / min(len(addresses), 2))
            except OSError:
                self.close()
                if number == len(addresses):
                    raise

    async def start_tls(self, context: ssl.SSLContext, name: str, timeout: float) -> None:
        self._socket = secure = context.wrap_socket(
            self._socket, server_hostname=name, do_handshake_on_connect=False
        )
        while True:
            try:
                return secure.do_handshake()
            except ssl.SSLWantReadError:
                direction: Direction = "read"
            except ssl.SSLWantWriteError:
                direction = "write"
            if not await self._wait(direction, timeout):
                raise Silence("the TLS handshake timed out")

    async def request(self, message: bytes, body_size: int, timeout: float, deadline: float) -> int:
        """Sends `message`, and returns the status once the head of the response has arrived.

        `timeout` limits silence. Progress extends an upload, but not beyond `deadline`.
        """
        self._response = _Response()
        self._parser = self._response.parser = httptools.HttpResponseParser(self._response)
        progress = Progress(self._socket, body_size, timeout, deadline)
        unsent = memoryview(message)
        while unsent:
            try:
                unsent = unsent[self._socket.send(unsent[:_CHUNK_SIZE]) :]
                progress.record()
            except _WOULD_BLOCK:
                await self._wait_during(progress, "write")
            except (ConnectionError, ssl.SSLError):
                # A server that rejects an upload may have responded before it closed.
                break
        head_size = 0
        while not self._response.has_head:
            if head_size > _HEAD_SIZE_MAX:
                raise ConnectionError("the response's headers are too large")
            await self._wait_during(progress, "read")
            head_size += self._receive()
        return self._parser.get_status_code()

    async def read(self, timeout: float) -> bytes:
        """The next part of the body, or no bytes at its end.

        `timeout` counts from the last bytes received. A cancelled read can be repeated.
        """
        response = self._response
        try:
            self._is_reading = True
            while not response.chunks and not response.is_complete:
                self._check_interrupted()
                if not await self._wait("read", self.received_at + timeout - time.monotonic()):
                    raise Silence("the response stalled")
                # After a shutdown, gevent's TLS socket would return undecrypted bytes.
                self._check_interrupted()
                for _ in range(_READS_PER_WAIT_MAX):
                    if self._receive() < _TLS_RECORD_SIZE or response.is_complete:
                        break
        finally:
            self._is_reading = False
            if self._is_interrupted:
                self.close()
        chunks, response.chunks = response.chunks, []
        return b"".join(chunks)

    def interrupt(self) -> None:
        """Closes a connection that another task or thread may be reading."""
        self._is_interrupted = True
        if self._is_reading:
            # This wakes the reader, which closes. Closing here would free its descriptor for reuse.
            self._shut_down()
        else:
            self.close()

    def close(self) -> None:
        if self._has_socket:
            # Without a shutdown, a forked child's copy of the socket would keep it open.
            self._shut_down()
            self._socket.close()

    def _check_interrupted(self) -> None:
        if self._is_interrupted:
            raise ConnectionError("the client closed the connection")

    def _shut_down(self) -> None:
        if not self.is_inherited:
            with contextlib.suppress(OSError):
                shut_down(self._socket)

    async def _connect_to(self, family: int, address: Any, timeout: float) -> None:
        self._socket = socket.socket(family, socket.SOCK_STREAM)
        self._has_socket = True
        configure(self._socket)
        with contextlib.suppress(BlockingIOError, InterruptedError):
            self._socket.connect(address)
        if not await self._wait("write", timeout):
            raise Silence("the connection attempt timed out")
        if code := self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            raise OSError(code, os.strerror(code))

    def _receive(self) -> int:
        """Parses the bytes that have arrived, and returns their number."""
        try:
            data = self._socket.recv(_CHUNK_SIZE)
            self._parser.feed_data(data)
        except _WOULD_BLOCK:
            return 0
        except httptools.HttpParserCallbackError as error:
            # A signal handler may run within a callback. Its exception belongs to the caller.
            raise error.__context__ or error from None
        except (httptools.HttpParserError, httptools.HttpParserUpgrade):
            raise ConnectionError("the response is not valid HTTP") from None
        if not data:
            # Only a body without a declared length ends with its connection (RFC 9112 §6.3).
            is_framed = b"content-length" in self.headers or b"transfer-encoding" in self.headers
            if is_framed or not self._response.has_head:
                raise ConnectionError("the server closed the connection")
            self._response.is_complete = True
        self.received_at = time.monotonic()
        return len(data)

    async def _wait_during(self, progress: Progress, direction: Direction) -> None:
        while not await self._wait(direction, progress.until_next_check()):
            if progress.has_stalled():
                raise Silence("the request timed out")

    async def _wait(self, direction: Direction, timeout: float) -> bool:
        descriptor = self._socket.fileno()
        became_ready = await self._runtime.wait(descriptor, direction, max(timeout, 0))
        if self.is_inherited:
            raise ConnectionError("the connection belongs to the parent process")
        # A slow signal handler or a blocked event loop is not the node's silence.
        return became_ready or is_ready(descriptor, direction, 0)
