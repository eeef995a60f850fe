"""The socket operations that differ between operating systems."""

import _socket
import select
import socket
import sys
from typing import Literal

if sys.platform == "linux":
    import fcntl
    import termios

Direction = Literal["read", "write"]

# From macOS's <sys/socket.h>.
_SO_NWRITE = 0x1024
_SEND_BUFFER_SIZE = 128 * 1024
_POLL_MS_MAX = 2**31 - 1


class Silence(OSError):
    """The peer did not respond in time."""


def configure(sock: socket.socket) -> None:
    sock.setblocking(False)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if sys.platform not in ("linux", "darwin"):
        # Without `unacknowledged_bytes`, a large buffer would hide the progress of an upload.
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, _SEND_BUFFER_SIZE)


def is_ready(descriptor: int, direction: Direction, timeout: float) -> bool:
    """Blocks until a socket is ready or has failed. Returns `False` after `timeout`."""
    # `select` rejects descriptors above 1023, but Windows and eventlet have no `poll`.
    if hasattr(select, "poll"):
        poll = select.poll()
        poll.register(descriptor, select.POLLIN if direction == "read" else select.POLLOUT)
        return bool(poll.poll(min(timeout * 1000, _POLL_MS_MAX)))
    readers, writers = ([descriptor], []) if direction == "read" else ([], [descriptor])
    return any(select.select(readers, writers, writers, timeout))


def shut_down(sock: socket.socket) -> None:
    """Ends both directions, which wakes a thread that waits for the socket."""
    if isinstance(sock, _socket.socket):
        # `SSLSocket.shutdown` would switch a concurrent reader to plain text.
        _socket.socket.shutdown(sock, socket.SHUT_RDWR)
    else:
        # eventlet and gevent replace `socket.socket` with a wrapper. Their threads switch only
        # while they wait, so the reader can check for a shutdown before it reads again.
        sock.shutdown(socket.SHUT_RDWR)


def unacknowledged_bytes(sock: socket.socket) -> int:
    """The bytes in the kernel's send buffer, or 0 if the system does not report them."""
    count = 0
    try:
        if sys.platform == "linux":
            count = int.from_bytes(fcntl.ioctl(sock, termios.TIOCOUTQ, bytes(4)), sys.byteorder)
        elif sys.platform == "darwin":
            count = sock.getsockopt(socket.SOL_SOCKET, _SO_NWRITE)
    except OSError:
        # Some sandboxes do not implement the query.
        pass
    return count
