"""Chooses a node for each attempt, and retries a call until its deadline.

Invariant: all attempts of a write carry one idempotency key, so the write is applied at most once.
Invariant: an error says `applied == "no"` only if no attempt can have been applied.
"""

import contextlib
import json
import math
import random
import time
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from typing import Any, TypeVar

import httpx

from ._errors import Applied, Error, Unavailable, from_body, invalid, uncertain
from ._request import Request, Stopwatch
from ._runtime import Queue, Runtime, Stream
from ._settings import Settings

T = TypeVar("T")

# Every node's certificate has this name, whatever address reaches the node.
_CLUSTER_NAME = "cluster.norikv"
# The group's result for an idempotency key. Every attempt of the write gets the same one.
_FINAL_CODES = {"precondition_failed", "idempotency_mismatch", "not_a_number", "overflow"}
_AVOID_SECONDS = 10.0
_DOUBLINGS_MAX = 4
_TIMEOUT_MS_MAX = 60_000
_OVERLOAD_DELAY = 0.25
_OVERLOAD_RETRIES_MAX = 8


@dataclass(eq=False)
class Node:
    url: httpx.URL
    # The name that its certificate must have.
    tls_name: str
    failed_at: float = -math.inf


@dataclass(frozen=True)
class Reply:
    headers: httpx.Headers
    body: bytes

    def json(self) -> Any:
        return json.loads(self.body)


class NoAnswer(Unavailable):
    """An attempt got no answer from a node. It never reaches the caller."""

    timed_out = False
    is_untrusted = False


class Cluster:
    """The nodes of a client. Threads may share it: a race only changes which node is asked."""

    def __init__(
        self, settings: Settings, runtime: Runtime, timeout: float, attempt_timeout: float
    ) -> None:
        self.runtime = runtime
        self.nodes = [Node(url, url.host) for url in settings.urls]
        self.timeout = timeout
        # A node that hangs must leave time for another one.
        self.attempt_timeout = min(attempt_timeout, timeout / min(len(self.nodes), 2))
        # The calls that were rejected as `overloaded`, and have another attempt in progress.
        self.overload_retries: set[Attempts] = set()
        self._token = settings.token
        self._preferred = 0
        self._served_at = -math.inf
        self._is_closed = False

    async def call(
        self,
        request: Request,
        parse: Callable[[Reply], T],
        queue: Queue = "calls",
        attempt_timeout: float | None = None,
    ) -> T:
        """Sends `request` until `parse` accepts a reply. `Unavailable` from it causes a retry."""
        called_at = time.monotonic()
        async with self.runtime.turn(queue):
            attempts = Attempts(self, self.timeout, attempt_timeout or self.attempt_timeout)
            # The queue uses up a call's time only while no node serves.
            attempts.deadline = max(called_at, self._served_at) + self.timeout
            # A lock repeats an unanswered put in a new call. Its age still counts from the first.
            if request.idempotency is not None and not request.idempotency.maybe_applied:
                request.idempotency.age = Stopwatch()
            return await self.retry(request, parse, attempts)

    async def retry(self, request: Request, parse: Callable[[Reply], T], attempts: "Attempts") -> T:
        """Like `call`, with other time limits, and ahead of the calls that queue."""
        write = request.idempotency
        try:
            while True:
                timeout = await attempts.next()
                node = self.choose()
                try:
                    if attempts.overloads > 0:
                        self.overload_retries.add(attempts)
                    reply = await self._exchange(node, request, timeout, attempts.deadline)
                    with expecting_norikv(node):
                        result = parse(reply)
                    self._served_at = time.monotonic()
                    return result
                except Error as error:
                    if write is not None and error.applied != "no":
                        write.maybe_applied = True
                    if not isinstance(error, Unavailable):
                        # A refusal such as `not_found` also shows that the queue moves.
                        self._served_at = time.monotonic()
                        raise
                    attempts.failed(node, error)
                finally:
                    self.overload_retries.discard(attempts)
        except Error as error:
            if write is None and error.applied != "no":
                raise type(error)(error.code, error.message, "no", error.next) from None
            is_final = error.code in _FINAL_CODES or error.applied != "no"
            if write is not None and write.maybe_applied and not is_final:
                raise uncertain(error) from None
            raise

    def choose(self, without: Collection[Node] = ()) -> Node:
        """The node that served last. After a failure, the next one that has not failed lately."""
        first = self._preferred
        nodes = [node for node in self.nodes[first:] + self.nodes[:first] if node not in without]
        # The avoidance ends well within a call, since the other nodes may be the ones cut off.
        lately = time.monotonic() - min(_AVOID_SECONDS, self.timeout / 3)
        node = min(nodes, key=lambda node: max(node.failed_at, lately))
        if not without:
            self._preferred = self.nodes.index(node)
        return node

    def leave(self, node: Node) -> None:
        """Sends the next attempt of any call elsewhere."""
        if self.nodes[self._preferred] is node:
            self._preferred = (self.nodes.index(node) + 1) % len(self.nodes)

    async def open(
        self, node: Node, request: Request, timeout: float, *, idle_timeout: float | None = None
    ) -> Stream:
        """Makes one attempt, up to the head of a successful response.

        An endless response has an `idle_timeout` for its body, and no limit at the node.
        """
        if self._is_closed:
            raise invalid("the client is closed", "make a new client")
        headers = dict(request.headers)
        if self._token is not None:
            headers["Authorization"] = f"Bearer {self._token}"
        if request.idempotency is not None:
            headers |= request.idempotency.headers(timeout)
        # A node that waits for a frozen leader answers first, and is not taken for frozen itself.
        node_ms = None if idle_timeout else min(max(int(timeout * 750), 1), _TIMEOUT_MS_MAX)
        try:
            url = node.url.copy_with(raw_path=request.target(node_ms))
        except httpx.InvalidURL as why:
            raise invalid(f"the request does not fit into a URL: {why}") from None
        timeouts = dict.fromkeys(("connect", "write", "read", "pool"), timeout)
        extensions = {"timeout": timeouts, "sni_hostname": node.tls_name}
        sent = httpx.Request(
            request.method, url, headers=headers, content=request.body, extensions=extensions
        )
        with self.receiving(node, tls_name=node.tls_name):
            stream = await self.runtime.send(sent, is_endless=idle_timeout is not None)
        status = stream.head.status_code
        if status == 200:
            # httpx looks the timeout up again when it begins the body.
            timeouts["read"] = idle_timeout or timeout
            node.failed_at = -math.inf
            return stream
        body = await self._read_body(node, stream, time.monotonic() + timeout)
        try:
            error = from_body(json.loads(body))
        except (ValueError, KeyError, TypeError):
            # A proxy answers so while the node behind it is down.
            is_down = status in (502, 503, 504)
            what = f"status {status}"
            error = _no_answer(what, "unknown") if is_down else _bad_response(node, what)
        raise error

    @contextlib.contextmanager
    def receiving(self, node: Node, tls_name: str | None = None) -> Iterator[None]:
        """Turns a failure of the connection into `NoAnswer`."""
        try:
            yield
        except (httpx.TransportError, OSError) as why:
            is_unsent = isinstance(why, httpx.ConnectError | httpx.ConnectTimeout)
            error = _no_answer(str(why) or type(why).__name__, "no" if is_unsent else "unknown")
            error.timed_out = isinstance(why, httpx.TimeoutException)
            if "CERTIFICATE_VERIFY_FAILED" in str(why):
                # Like `norikv`, accept a certificate for the dialled host or for the cluster.
                error.applied, error.is_untrusted = "no", tls_name == _CLUSTER_NAME
                node.tls_name = node.url.host if error.is_untrusted else _CLUSTER_NAME
            raise error from None
        except BaseException:
            # A caller who cancels sooner than an attempt times out must still get to another node.
            self.leave(node)
            raise

    async def close(self) -> None:
        self._is_closed = True
        await self.runtime.close()

    async def _exchange(
        self, node: Node, request: Request, timeout: float, deadline: float
    ) -> Reply:
        stream = await self.open(node, request, timeout)
        return Reply(stream.head.headers, await self._read_body(node, stream, deadline))

    async def _read_body(self, node: Node, stream: Stream, deadline: float) -> bytes:
        chunks: list[bytes] = []
        with self.receiving(node):
            try:
                while chunk := await stream.read():
                    if chunks and time.monotonic() > deadline:
                        raise httpx.ReadTimeout("the answer was still arriving")
                    chunks.append(chunk)
            finally:
                await stream.close()
        return b"".join(chunks)


class Attempts:
    """The deadline of one call, the timeout of each attempt, and what went wrong so far."""

    def __init__(self, cluster: Cluster, timeout: float, attempt_timeout: float) -> None:
        self.deadline = time.monotonic() + timeout
        # How many attempts in a row were rejected as `overloaded`.
        self.overloads = 0
        self._cluster = cluster
        self._timeout = timeout
        self._attempt_timeout = attempt_timeout
        self._failures = 0
        self._timeouts = 0
        self._code = "unreachable"
        self._causes: dict[Node, str] = {}
        self._untrusted: set[Node] = set()

    async def next(self) -> float:
        """Waits until the next attempt is due, and returns its timeout."""
        nodes = len(self._cluster.nodes)
        if self.overloads > 0:
            await self._wait_after_overload()
        elif self._failures >= nodes:
            await self._cluster.runtime.sleep(backoff(self._failures - nodes))
        remaining = self.deadline - time.monotonic()
        causes = "; ".join(f"{node.url}: {cause}" for node, cause in self._causes.items())
        if len(self._untrusted) == nodes:
            next = "set `ca` or NORIKV_CA to this cluster's `authority/ca.crt`"
            raise invalid(f"no node has a trusted certificate: {causes}", next)
        if remaining <= 0:
            causes = causes or "it was queued behind calls that got no result"
            message = f"no node served the call in {self._timeout:g} s: {causes}"
            next = "try again; `norikv cluster status` shows which nodes are alive"
            raise Unavailable(self._code, message, "no", next)
        # If every node seems slow, the timeout is too short for this cluster or this request.
        doublings = min(self._timeouts // nodes, _DOUBLINGS_MAX)
        return min(remaining, self._attempt_timeout * (1 << doublings))

    def failed(self, node: Node, error: Error) -> None:
        self._cluster.leave(node)
        self._failures += 1
        self.overloads = self.overloads + 1 if error.code == "overloaded" else 0
        if isinstance(error, NoAnswer):
            node.failed_at = time.monotonic()
            self._timeouts += error.timed_out
            if error.is_untrusted:
                self._untrusted.add(node)
            # A timeout, above all one that the deadline cut short, must not hide an earlier cause.
            if error.timed_out and node in self._causes:
                return
        else:
            # A longer timeout also lets the request wait longer for admission.
            self._timeouts += error.code in ("timed_out", "overloaded")
            self._code = error.code
        self._causes[node] = error.message

    async def _wait_after_overload(self) -> None:
        """Backs off, and then waits until few other rejected calls are retrying.

        So each rejection lowers the client's concurrency. Half of the time remains for the attempt.
        """
        now = time.monotonic()
        until = min(now + max((self.deadline - now) / 2, _OVERLOAD_DELAY), self.deadline)
        delay = _OVERLOAD_DELAY * (1 << min(self.overloads - 1, 3))
        while (remaining := until - time.monotonic()) > 0:
            await self._cluster.runtime.sleep(min(_with_jitter(delay), remaining))
            if len(self._cluster.overload_retries) < _OVERLOAD_RETRIES_MAX:
                return


def backoff(retries: int) -> float:
    """Seconds before a retry."""
    return _with_jitter(0.01 * (1 << min(retries, 5)))


def _with_jitter(seconds: float) -> float:
    """Keeps clients that failed together from retrying together."""
    return random.SystemRandom().uniform(0.5, 1) * seconds


@contextlib.contextmanager
def expecting_norikv(node: Node) -> Iterator[None]:
    """Turns a failure to parse a body into `bad_response`."""
    try:
        yield
    except Error:
        raise
    except (ValueError, LookupError, TypeError, AttributeError):
        raise _bad_response(node, "a malformed body") from None


def _no_answer(cause: str, applied: Applied) -> NoAnswer:
    return NoAnswer("unreachable", cause, applied, "try again")


def _bad_response(node: Node, what: str) -> Error:
    """Also makes later calls avoid `node`."""
    node.failed_at = time.monotonic()
    # The body is not quoted, since it may echo the token.
    message = f"{node.url} did not answer like a NoriKV node: {what}"
    return Error("bad_response", message, "unknown", "check the endpoint, and whether it needs TLS")
