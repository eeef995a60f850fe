"""Scenarios with responses that did not come from a node. See docs/develop/http.md."""

from cluster import Cluster
from driver import Driver
from mock_node import MockNode
from relay import serving

# No attempt may time out, since that would change the number of requests.
SETTINGS = {"routing": False, "timeout_ms": 60_000, "attempt_timeout_ms": 20_000}
# A valid response both to `GET /kv/k`, which the Rust driver sends, and to `POST /get`.
FOUND = {"results": [{"exists": True, "value": "v", "version": {"term": 1, "index": 1}}]}
FOUND_HEADERS = {"ETag": '"1-1"'}


def all_responses(cluster: Cluster, driver: Driver) -> None:
    for status in (408, 429, 502, 503, 504):
        _fails_over(cluster, driver, MockNode(cluster, status, b"<html>"))
    for status in (301, 403, 404):
        _is_rejected(driver, MockNode(cluster, status, b""))
    with serving(MockNode(cluster, 200, FOUND, FOUND_HEADERS)) as endpoint:
        driver.ok("connect", endpoints=endpoint, **SETTINGS)
        assert driver.value("k"), "only the encoding may make the next response invalid"
    encoded = {"Content-Encoding": "gzip", **FOUND_HEADERS}
    _is_rejected(driver, MockNode(cluster, 200, FOUND, encoded))

    _may_have_resent(cluster, driver)

    node = MockNode(cluster, 200, {"version": {"term": 1, "index": 1}}, interim_status=103)
    with serving(node) as endpoint:
        driver.ok("connect", endpoints=endpoint, **SETTINGS)
        assert driver.ok("put", key="k", value="v") == "1-1"
    assert len(node.requests) == 1, f"{driver.name} retried after an interim response"


def _fails_over(cluster: Cluster, driver: Driver, proxy: MockNode) -> None:
    """Each kind of request gets a new client, which begins at the proxy."""
    key = f"foreign/{driver.name}/{proxy.status}"
    with serving(proxy) as first:
        endpoints = ",".join([first, *cluster.endpoints.values()])
        driver.ok("connect", endpoints=endpoints, **SETTINGS)
        # Outside the watched prefix, since the watch may begin at a follower that lacks this write.
        assert driver.ok("incr", key=f"count/{key}", by="1") == "1"
        driver.ok("connect", endpoints=endpoints, **SETTINGS)
        driver.ok("watch", prefix=key)
        driver.ok("put", key=key, value="v")
        assert driver.ok("events", count=1) == [[key, "v"]]
    assert proxy.requests, f"{driver.name} never tried its first endpoint"


def _is_rejected(driver: Driver, proxy: MockNode) -> None:
    with serving(proxy) as endpoint:
        driver.ok("connect", endpoints=endpoint, **SETTINGS)
        read = driver.call({"op": "get", "key": "k"})
        assert "error" in read, f"{driver.name}, status {proxy.status}: {read}"
        write = driver.call({"op": "put", "key": "k", "value": "v"})
        assert write["error"]["applied"] == "unknown", f"{driver.name}: {write}"


def _may_have_resent(cluster: Cluster, driver: Driver) -> None:
    """nginx passes on the second node's rejection of a write that the first may have applied."""
    rejection = {"code": "no_leader", "message": "mock", "applied": "no", "next": "try again"}
    with serving(MockNode(cluster, 503, rejection, {"Server": "nginx"})) as proxy:
        invalid = MockNode(cluster, 400, rejection | {"code": "invalid"})
        with serving(invalid) as node:
            driver.ok("connect", endpoints=f"{proxy},{node}", **SETTINGS)
            write = driver.call({"op": "put", "key": "k", "value": "v"})
    assert write["error"]["applied"] == "unknown", f"{driver.name}: {write}"
