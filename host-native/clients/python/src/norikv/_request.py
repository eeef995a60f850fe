"""A request that can be repeated at any node, and the idempotency key that makes this safe."""

import json
import re
import secrets
import time
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from urllib.parse import quote

from ._errors import Invalid, invalid
from ._progress import UPLOAD_SIZE_MIN

Query = Mapping[str, bytes | str | int | None]

# A node's own limit for a key is lower. A far longer URL would get an answer without a code.
_URL_KEY_BYTES_MAX = 4096
_URL_BYTES_MAX = 65_000
# By default, nginx rejects a request line of more than 8 KiB.
_PROXY_URL_BYTES_MAX = 8_000
_TIMEOUT_MS_MAX = 60_000


class Stopwatch:
    """Measures time, and errs on the long side."""

    def __init__(self) -> None:
        self._monotonic, self._wall = time.monotonic(), time.time()

    def elapsed(self) -> float:
        # The monotonic clock may stop while the machine sleeps, and the wall clock may be set back.
        return max(time.monotonic() - self._monotonic, time.time() - self._wall)


@dataclass
class Idempotency:
    """The identity of one write, over all its attempts."""

    key: str = field(default_factory=lambda: secrets.token_hex(16))
    age: Stopwatch = field(default_factory=Stopwatch)
    maybe_applied: bool = False
    # A caller's key may have been used before this call, so its age is unknown.
    has_age: bool = True

    @classmethod
    def of(cls, key: str | None) -> "Idempotency":
        """The identity with the caller's `key`, or a new one."""
        if key is None:
            return cls()
        if not isinstance(key, str) or not re.fullmatch(r"[!-~]{1,256}", key):
            raise invalid("idempotency_key must be 1 to 256 visible ASCII characters")
        return cls(key, has_age=False)

    def headers(self, timeout: float) -> dict[str, str]:
        """The headers of an attempt that may take `timeout` seconds to arrive."""
        if not self.has_age:
            return {"Idempotency-Key": self.key}
        age_ms = int((self.age.elapsed() + timeout) * 1000) + 1 if self.maybe_applied else 0
        return {"Idempotency-Key": self.key, "Idempotency-Key-Age": str(age_ms)}


@dataclass
class Request:
    """A request is a write exactly if it has an `idempotency`."""

    method: str
    path: str
    # Keys travel here, since a path cannot carry `.` and `..`. `None` and `False` are left out.
    query: Query
    body: bytes = b""
    headers: Mapping[str, str] = field(default_factory=dict)
    idempotency: Idempotency | None = None
    # How long the node may hold the request on purpose. That time is not silence.
    wait: float = 0
    # False if the node applies no time limit: the response never ends, or comes at once.
    has_timeout: bool = True
    # It may need a new snapshot of a range that is being written, which can take many seconds.
    may_take_snapshot: bool = False
    # That of a successful response.
    status: int = 200

    def encode(self, node_headers: Mapping[str, str], timeout: float, deadline: float) -> bytes:
        """The HTTP message of one attempt."""
        # A node that waits for a frozen leader responds first, and does not seem frozen itself.
        node_ms = min(max(int(timeout * 750 + self.wait * 1000), 1), _TIMEOUT_MS_MAX)
        target = self.target(node_ms if self.has_timeout else None)
        if len(target) > _URL_BYTES_MAX:
            raise invalid("the request does not fit into a URL")
        headers = {**node_headers, **self.headers}
        if not all(value.isprintable() for value in self.headers.values()):
            raise invalid("a condition contains a control character")
        if self.method in ("PUT", "POST"):
            headers["Content-Length"] = str(len(self.body))
        if self.idempotency is not None:
            # An upload may still be arriving at the call's deadline.
            is_upload = len(self.body) >= UPLOAD_SIZE_MIN
            arrival = deadline - time.monotonic() if is_upload else timeout
            headers |= self.idempotency.headers(max(arrival, timeout))
        fields = "".join([f"{name}: {value}\r\n" for name, value in headers.items()]).encode()
        return b"%b %b HTTP/1.1\r\n%b\r\n%b" % (self.method.encode(), target, fields, self.body)

    def as_form(self) -> "Request | None":
        """The same request with its query in the body, if a proxy might reject the URL."""
        if self.path not in ("/kv", "/watch"):
            return None
        target = self.target(None)
        if not _PROXY_URL_BYTES_MAX < len(target) <= _URL_BYTES_MAX:
            return None
        headers = {
            **self.headers,
            "X-HTTP-Method-Override": self.method,
            "Content-Type": "application/x-www-form-urlencoded",
        }
        query = target.partition(b"?")[2]
        return replace(self, method="POST", query={}, body=query, headers=headers)

    def target(self, timeout_ms: int | None) -> bytes:
        pairs = []
        for name, value in {**self.query, "timeout_ms": timeout_ms}.items():
            if isinstance(value, bytes) and len(value) > _URL_KEY_BYTES_MAX:
                message = f"`{name}` is {len(value)} bytes, which exceeds the key size limit"
                raise Invalid("too_large", message, "no", "make it smaller")
            if value is not None and value is not False:
                text = "true" if value is True else str(value) if isinstance(value, int) else value
                pairs.append(f"{name}={quote(text, safe='')}")
        return f"{self.path}?{'&'.join(pairs)}".encode()


def explicit(flag: bool) -> str:
    """A parameter that is sent even if false, because its default differs between releases."""
    return "true" if flag else "false"


def to_json(body: object) -> bytes:
    return json.dumps(body, separators=(",", ":")).encode()
