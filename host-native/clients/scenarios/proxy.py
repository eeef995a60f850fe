"""A scenario behind a reverse proxy that normalises paths."""

import contextlib
import posixpath
from http.client import HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import quote, unquote

from cluster import Cluster
from driver import Driver
from relay import serving

# In a path, each of them would become another key, or leave the route.
KEYS = ("/{}/a", "{}//a", "{}/./a", "{}/b/../a", "{}/a//", "../{}", "/{}/%2F +?&#\xff")


def awkward_keys(cluster: Cluster, driver: Driver) -> None:
    """Each route with a key uses exactly that key."""
    with serving(Proxy(cluster)) as endpoint:
        driver.ok("connect", endpoints=endpoint, routing=False, attempt_timeout_ms=20_000)
        for pattern in KEYS:
            _use(driver, pattern.format(f"proxy-{driver.name}"))


def _use(driver: Driver, key: str) -> None:
    def expect(value: str | None) -> None:
        # This request has its keys in the body, which no proxy changes.
        found = driver.ok("get_many", keys=[key])
        assert found == [value], f"{driver.name}: {key!r} holds {found}, not {value}"

    driver.ok("put", key=key, value="1")
    expect("1")
    assert driver.ok("incr", key=key, by="1") == "2"
    expect("2")
    assert driver.ok("expire", key=key, ttl_ms=600_000)
    assert driver.ok("get", key=key)["expires"]
    assert driver.ok("persist", key=key)
    assert driver.ok("scan", prefix=key) == [[key, "2"]]
    assert driver.ok("delete", key=key)
    expect(None)
    assert driver.ok("lock", key=key, ttl_ms=600_000, wait_ms=20_000)
    assert driver.ok("count", prefix=key) == 1, f"{driver.name} locked another key than {key!r}"
    driver.ok("unlock")
    expect(None)


class Proxy(ThreadingHTTPServer):
    """Treats a path as nginx does if `proxy_pass` ends with a slash."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__((cluster.host, 0), _Handler)
        self.socket = cluster.server_tls().wrap_socket(
            self.socket, server_side=True, do_handshake_on_connect=False
        )
        self.cluster = cluster


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Proxy
    _node: HTTPSConnection

    def handle(self) -> None:
        self._node = self.server.cluster.connect(1)
        # A client may reset its connection at any time.
        with contextlib.closing(self._node), contextlib.suppress(OSError):
            super().handle()

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self._node.request(self.command, _normalise(self.path), body, dict(self.headers))
        response = self._node.getresponse()
        body = response.read()
        self.send_response_only(response.status)
        for name, value in response.getheaders():
            if name.lower() not in ("content-length", "transfer-encoding"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_PUT = do_DELETE = do_GET


def _normalise(target: str) -> str:
    """Decodes the path, merges its slashes, resolves its dot segments, and encodes it again."""
    path, mark, query = target.partition("?")
    decoded = unquote(path, encoding="latin-1")
    normal = posixpath.normpath(decoded) + ("/" if decoded.endswith("/") else "")
    return quote(normal, encoding="latin-1") + mark + query
