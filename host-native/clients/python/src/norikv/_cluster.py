"""Chooses a node for each attempt, and retries a call until its deadline.

Invariant: all attempts of a write carry one idempotency key, so the write is applied at most once.
Invariant: an error says `applied == "no"` only if no attempt can have been applied.
"""

import contextlib
import enum
import json
import math
import random
import ssl
import time
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field, replace
from typing import Any, TypeVar

from ._connection import Connection
from ._errors import Applied, Error, Unavailable, from_body, invalid, uncertain
from ._pool import Pool
from ._request import Request, Stopwatch
from ._runtime import Queue, Runtime, Worker
from ._settings import Endpoint, Settings
from ._sockets import Silence

T = TypeVar("T")

# Every node's certificate has this name, whatever address reaches the node.
_CLUSTER_NAME = "cluster.norikv"
# The group's result for an idempotency key. Every attempt of the write gets the same one.
_FINAL_CODES = {"precondition_failed", "idempotency_mismatch", "not_a_number", "overflow"}
_CHECK_CA = "set `ca` or NORIKV_CA to this cluster's `authority/ca.crt`"
_AVOID_SECONDS = 10.0
_DOUBLINGS_MAX = 4
_OVERLOAD_DELAY = 0.25
_OVERLOAD_RETRIES_MAX = 8
# At 150 ms of latency, a contended snapshot takes 4 s, after up to 10 s of waiting for its turn.
_SNAPSHOT_WAIT = 15.0


@dataclass(eq=False)
class Node:
    url: Endpoint
    # The name that its certificate must have.
    tls_name: str
    # Every request has these. They include the token.
    headers: dict[str, str] = field(repr=False)
    pool: Pool = field(default_factory=Pool)
    failed_at: float = -math.inf


@dataclass(frozen=True)
class Reply:
    headers: dict[bytes, bytes]
    body: bytes

    def json(self) -> Any:
        return json.loads(self.body)


class Detail(enum.IntEnum):
    """How much a failed attempt says about the cause. A call reports its highest."""

    SILENCE = enum.auto()
    CONNECTION = enum.auto()
    TLS = enum.auto()
    RESPONSE = enum.auto()
    TIMEOUT_WITH_CAUSE = enum.auto()


class NoAnswer(Unavailable):
    """An attempt got no answer from a node. It never reaches the caller."""

    detail = Detail.CONNECTION
    # Its certificate is valid for neither name, or only the first name was tried.
    is_untrusted = False
    has_next_name = False


class Cluster:
    """The nodes of a client. Threads may share it: a race only changes which node is asked."""

    def __init__(
        self, settings: Settings, runtime: Runtime, timeout: float, attempt_timeout: float
    ) -> None:
        self.runtime = runtime
        token = {} if settings.token is None else {"Authorization": f"Bearer {settings.token}"}
        common = {"Accept-Encoding": "identity", **token}
        self.nodes = [
            Node(url, url.host, {"Host": url.authority, **common}) for url in settings.urls
        ]
        self.timeout = timeout
        # A node that hangs must leave time for another one.
        self.attempt_timeout = min(attempt_timeout, timeout / min(len(self.nodes), 2))
        # The calls that were rejected as `overloaded`, and have another attempt in progress.
        self.overload_retries: set[Attempts] = set()
        # The waiters for locks whose request a node is holding.
        self.long_polls: set[object] = set()
        # The workers that keep the snapshots of open scans.
        self.pin_workers: set[Worker] = set()
        self.is_closed = False
        self._tls = settings.tls
        self._preferred = 0
        self._served_at = -math.inf

    async def call(
        self,
        request: Request,
        parse: Callable[[Reply], T],
        queue: Queue = "calls",
        attempt_timeout: float | None = None,
    ) -> T:
        """Sends `request` until `parse` accepts a reply. `Unavailable` from it causes a retry."""
        called_at = time.monotonic()
        async with self.runtime.slot(queue):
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
                node = self.choose(without=attempts.excluded)
                if request.may_take_snapshot and attempts.is_slow:
                    node = attempts.busy_node or node
                    spare = attempts.deadline - time.monotonic() - timeout
                    request = replace(request, wait=min(max(spare, 0), _SNAPSHOT_WAIT))
                try:
                    if attempts.overloads > 0:
                        self.overload_retries.add(attempts)
                    reply = await self._exchange(node, request, timeout, attempts.deadline)
                    with expecting_norikv(node):
                        result = parse(reply)
                    if write is not None:
                        write.maybe_applied = True
                    self._served_at = time.monotonic()
                    return result
                except Error as error:
                    if write is not None and error.applied != "no":
                        write.maybe_applied = True
                    if not isinstance(error, Unavailable) and error.code != "unauthenticated":
                        # A refusal such as `not_found` also shows that the queue moves.
                        self._served_at = time.monotonic()
                        raise
                    attempts.failed(node, error)
                except BaseException:
                    if write is not None:
                        write.maybe_applied = True
                    raise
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
        self._preferred = self.nodes.index(node)
        return node

    def leave(self, node: Node) -> None:
        """Sends the next attempt of any call elsewhere."""
        if self.nodes[self._preferred] is node:
            self._preferred = (self.nodes.index(node) + 1) % len(self.nodes)

    async def open(
        self, node: Node, request: Request, timeout: float, deadline: float
    ) -> Connection:
        """Makes one attempt, up to the head of a successful response."""
        if self.is_closed:
            raise invalid("the client is closed", "create a new client")
        message = (request.as_form() or request).encode(node.headers, timeout, deadline)
        connection = node.pool.take() or await self._connect(node, timeout)
        try:
            size = len(request.body)
            status = await connection.request(message, size, timeout + request.wait, deadline)
        except BaseException as cause:
            self._abort(node, connection, cause, "unknown")
            raise
        if status == request.status:
            if connection.headers.get(b"content-encoding", b"identity") != b"identity":
                connection.close()
                raise _bad_response(node, "a compressed body; turn off compression in the proxy")
            node.failed_at = -math.inf
            return connection
        reply = await self._read_reply(node, connection, timeout, time.monotonic() + timeout)
        raise _error_in(node, status, reply)

    async def close(self) -> None:
        try:
            # A cancelled task may still be releasing its lock.
            await self.runtime.wait_for_cleanups()
            # Each worker releases its pin. They do so concurrently.
            pin_workers = self.pin_workers.copy()
            for worker in pin_workers:
                worker.interrupt()
            for worker in pin_workers:
                await worker.stop()
        finally:
            self.is_closed = True
            for node in self.nodes:
                node.pool.close()
        await self.runtime.stop()

    async def _connect(self, node: Node, timeout: float) -> Connection:
        connection, tls_name = Connection(self.runtime), node.tls_name
        try:
            await connection.connect(node.url, timeout)
            if node.url.scheme == "https":
                await connection.start_tls(self._tls, tls_name, timeout)
        except ssl.SSLCertVerificationError as cause:
            connection.close()
            # Like `norikv`, accept a certificate for the dialled host or for the cluster.
            error = _no_answer(str(cause), "no")
            if tls_name == _CLUSTER_NAME:
                error.is_untrusted, error.detail, node.tls_name = True, Detail.TLS, node.url.host
            else:
                error.has_next_name, node.tls_name = True, _CLUSTER_NAME
            raise error from None
        except BaseException as cause:
            self._abort(node, connection, cause, "no")
            raise
        return connection

    async def _exchange(
        self, node: Node, request: Request, timeout: float, deadline: float
    ) -> Reply:
        connection = await self.open(node, request, timeout, deadline)
        return await self._read_reply(node, connection, timeout, deadline + request.wait)

    async def _read_reply(
        self, node: Node, connection: Connection, timeout: float, deadline: float
    ) -> Reply:
        chunks: list[bytes] = []
        try:
            while chunk := await connection.read(timeout):
                if chunks and time.monotonic() > deadline:
                    raise Silence("the response was still arriving")
                chunks.append(chunk)
        except BaseException as cause:
            self._abort(node, connection, cause, "unknown")
            raise
        reply = Reply(connection.headers, b"".join(chunks))
        node.pool.put(connection)
        return reply

    def _abort(
        self, node: Node, connection: Connection, cause: BaseException, applied: Applied
    ) -> None:
        """Ends an attempt that failed or was cancelled. Raises `NoAnswer` if it failed."""
        connection.close()
        if isinstance(cause, Silence):
            node.pool.discard_older(connection)
        # A caller who cancels sooner than an attempt times out must still get to another node.
        self.leave(node)
        raise_if_transport_failure(cause, applied)


class Attempts:
    """The deadline of one call, the timeout of each attempt, and what went wrong so far."""

    def __init__(self, cluster: Cluster, timeout: float, attempt_timeout: float) -> None:
        self.deadline = time.monotonic() + timeout
        # How many attempts in a row were rejected as `overloaded`.
        self.overloads = 0
        # The nodes that were tried since one rejected the token.
        self.excluded: set[Node] = set()
        # The node whose `timed_out` has just made the call slow. The next one may be frozen.
        self.busy_node: Node | None = None
        self._cluster = cluster
        self._timeout = timeout
        self._attempt_timeout = attempt_timeout
        self._failures = 0
        self._timeouts = 0
        # The most informative failure at each node, oldest first.
        self._causes: dict[Node, Error] = {}
        self._rejection: Error | None = None
        self._untrusted: set[Node] = set()

    @property
    def is_slow(self) -> bool:
        """Whether the request seems to need more time. One timeout may be its node's fault."""
        return self._timeouts >= min(len(self._cluster.nodes), 2)

    async def next(self) -> float:
        """Waits until the next attempt is due, and returns its timeout."""
        nodes = len(self._cluster.nodes)
        if self.overloads > 0:
            await self._wait_after_overload()
        elif self._failures >= nodes:
            remaining = max(self.deadline - time.monotonic(), 0)
            await self._cluster.runtime.sleep(min(backoff(self._failures - nodes), remaining))
        remaining = self.deadline - time.monotonic()
        if len(self._untrusted) == nodes:
            raise invalid(f"no node has a trusted certificate: {self._summary()}", _CHECK_CA)
        if remaining <= 0:
            raise self._rejection or self._unavailable()
        # If every node seems slow, the timeout is too short for this cluster or this request.
        doublings = min(self._timeouts // nodes, _DOUBLINGS_MAX)
        return min(remaining, self._attempt_timeout * (1 << doublings))

    def failed(self, node: Node, error: Error) -> None:
        """Records a failed attempt. Raises the rejection of the token once that is final."""
        self._cluster.leave(node)
        was_slow = self.is_slow
        self._failures += 1
        self.overloads = self.overloads + 1 if error.code == "overloaded" else 0
        if isinstance(error, NoAnswer):
            node.failed_at = time.monotonic()
            self._timeouts += error.detail is Detail.SILENCE
            if error.is_untrusted:
                self._untrusted.add(node)
        else:
            # A longer timeout also lets the request wait longer for admission.
            self._timeouts += error.code in ("timed_out", "overloaded")
        is_busy = self.is_slow and not was_slow and error.code == "timed_out"
        self.busy_node = node if is_busy and self._rejection is None else None
        if _detail(error) >= _detail(self._causes.get(node, error)):
            self._causes.pop(node, None)
            self._causes[node] = error
        self._check_token(node, error)

    def _check_token(self, node: Node, error: Error) -> None:
        """A stale node may not know a new token, so a rejection needs a second node's opinion."""
        if error.code == "unauthenticated":
            if self._rejection is not None:
                raise error
            self._rejection = error
        # A certificate that does not name the host still has to be checked for the cluster's name.
        if self._rejection is not None and not (
            isinstance(error, NoAnswer) and error.has_next_name
        ):
            self.excluded.add(node)
            if len(self.excluded) == len(self._cluster.nodes):
                raise self._rejection

    def _ranked_causes(self) -> list[tuple[Node, Error]]:
        """The most informative first, and among equals the latest."""
        return sorted(self._causes.items(), key=lambda cause: _detail(cause[1]))[::-1]

    def _summary(self) -> str:
        return "; ".join(f"{node.url}: {error.message}" for node, error in self._ranked_causes())

    def _unavailable(self) -> Unavailable:
        causes = self._summary() or "it was queued behind requests that got no response"
        message = f"no node served the request within {self._timeout:g} s: {causes}"
        code, next = "unreachable", "try again; `norikv cluster status` shows which nodes are alive"
        if self._causes:
            _, best = self._ranked_causes()[0]
            code = best.code
            if _detail(best) is Detail.TLS:
                next = _CHECK_CA
        return Unavailable(code, message, "no", next)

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


def raise_if_transport_failure(cause: BaseException, applied: Applied) -> None:
    """Turns a failure of the connection into `NoAnswer`."""
    # A `TimeoutError` without an errno comes from the caller's signal handler, and ends the call.
    if not isinstance(cause, OSError) or (isinstance(cause, TimeoutError) and cause.errno is None):
        return
    error = _no_answer(str(cause) or type(cause).__name__, applied)
    if isinstance(cause, Silence):
        error.detail = Detail.SILENCE
    elif isinstance(cause, ssl.SSLError) and cause.errno == ssl.SSL_ERROR_SSL:
        error.detail = Detail.TLS
    raise error from None


def _detail(error: Error) -> Detail:
    if isinstance(error, NoAnswer):
        return error.detail
    has_cause = error.code == "timed_out" and ": " in error.message
    return Detail.TIMEOUT_WITH_CAUSE if has_cause else Detail.RESPONSE


def _error_in(node: Node, status: int, reply: Reply) -> Error:
    try:
        error = from_body(reply.json())
    except (ValueError, KeyError, TypeError):
        # A proxy responds so while its node is down, slow or busy.
        is_transient = status in (408, 429, 502, 503, 504)
        what = f"status {status}"
        return _no_answer(what, "unknown") if is_transient else _bad_response(node, what)
    # A proxy may have sent the request to another node first. Nodes send neither header.
    is_proxied = b"server" in reply.headers or b"via" in reply.headers
    return uncertain(error) if is_proxied and (status == 429 or status >= 500) else error


def _no_answer(cause: str, applied: Applied) -> NoAnswer:
    return NoAnswer("unreachable", cause, applied, "try again")


def _bad_response(node: Node, what: str) -> Error:
    """Also makes later calls avoid `node`."""
    node.failed_at = time.monotonic()
    # The body is not quoted, since it may echo the token.
    message = f"{node.url} did not respond like a NoriKV node: {what}"
    return Error("bad_response", message, "unknown", "check the endpoint, and whether it needs TLS")
