"""Distinguishes a slow upload from a silent node."""

import socket
import time

from ._sockets import unacknowledged_bytes

# A body of this size is an upload: it may outlast an attempt's timeout while it makes progress.
UPLOAD_SIZE_MIN = 8 * 1024

# A proxy may acknowledge bytes at once, and forward them with no sign of progress. So an upload
# may be silent for one more timeout per this many bytes.
_SIZE_PER_TIMEOUT = 256 * 1024
_CHECKS_PER_TIMEOUT = 4


class Progress:
    """The time limit of one request, from its first byte to the head of its response."""

    def __init__(self, sock: socket.socket, size: int, timeout: float, deadline: float) -> None:
        self._socket = sock
        self._is_upload = size >= UPLOAD_SIZE_MIN
        self._started_at = time.monotonic()
        self._stalls_at = self._started_at + timeout
        self._deadline = deadline
        self._check_interval = timeout / _CHECKS_PER_TIMEOUT
        self._unacknowledged = 0
        # A frozen node must leave time for another one.
        extended = min(timeout * (1 + size / _SIZE_PER_TIMEOUT), (deadline - self._started_at) / 2)
        self._silence_max = max(timeout, extended)

    def record(self) -> None:
        """Notes that the kernel accepted bytes, or that the peer acknowledged some."""
        if self._is_upload:
            now = time.monotonic()
            self._unacknowledged = unacknowledged_bytes(self._socket)
            # On a congested link TCP pauses for seconds, so a long upload may be silent for longer.
            # A frozen node gains nothing from that, since its buffers fill at once.
            silence_max = self._silence_max + (now - self._started_at)
            self._stalls_at = min(now + silence_max, self._deadline)

    def until_next_check(self) -> float:
        remaining = self._stalls_at - time.monotonic()
        return min(remaining, self._check_interval) if self._unacknowledged else remaining

    def has_stalled(self) -> bool:
        if self._unacknowledged and unacknowledged_bytes(self._socket) < self._unacknowledged:
            self.record()
        return time.monotonic() >= self._stalls_at
