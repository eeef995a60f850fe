"""The driver of ../../scenarios/README.md. With `--asyncio` it uses `AsyncClient`.

Under eventlet or gevent, patch the standard library, import it, and call `run_on_green_threads`.
"""

import asyncio
import inspect
import json
import multiprocessing
import select
import signal
import socket
import sys
import threading
from collections.abc import Coroutine, Generator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import norikv
from norikv import Compare, Op, Version

# The functions of sockets and of `select` in which a signal is likely to find the blocking client.
IO_FUNCTIONS = {"do_handshake", "poll", "read", "write"}


def raw(text: str) -> bytes:
    return text.encode("latin-1")


def shown(value: bytes | int | None) -> str | None:
    if value is None:
        return None
    return value.decode("latin-1") if isinstance(value, bytes) else str(value)


def bounds(call: Any) -> dict[str, bytes | None]:
    names = [name for name in ("prefix", "start", "end") if name in call]
    return {name: None if call[name] is None else raw(call[name]) for name in names}


def seconds(ms: int | str | None) -> float | None:
    return None if ms is None else int(ms) / 1000


def condition(call: Any) -> dict[str, Version]:
    return {"if_version": Version.parse(call["if_version"])} if call.get("if_version") else {}


def step(name: str, key: str, argument: str = "") -> Op:
    if name == "put":
        return Op.put(raw(key), raw(argument))
    if name == "incr":
        return Op.incr(raw(key), int(argument))
    return Op.get(raw(key)) if name == "get" else Op.delete(raw(key))


async def done(result: Any) -> Any:
    """The result of a call of either client."""
    return await result if inspect.isawaitable(result) else result


def run_blocking(work: Coroutine[Any, Any, object]) -> object:
    """Runs an `op` of the blocking client, which needs no event loop."""
    try:
        work.send(None)
    except StopIteration as stop:
        return stop.value
    raise AssertionError("a blocking call was suspended")


class Cancellation:
    """Cancels `work` at the `at`-th point where that is possible, counting from 1."""

    def __init__(self, work: Coroutine[Any, Any, None], at: int, repeat: bool) -> None:
        self._work = work
        self._points_left = at
        self._repeat = repeat
        self._thread = threading.get_ident()

    async def run(self, is_async: bool) -> bool:
        """Returns whether `work` was cancelled before it finished."""
        try:
            if is_async:
                await asyncio.ensure_future(self)
            else:
                sys.setprofile(self._interrupt)
                await self._work
        except (asyncio.CancelledError, KeyboardInterrupt):
            return True
        finally:
            sys.setprofile(None)
        assert self._points_left > 0, "the client swallowed a cancellation"
        return False

    def __await__(self) -> Generator[Any, None, None]:
        """Each `await` has two points: before its result is ready, and just after."""
        task = asyncio.current_task()
        assert task is not None
        error: BaseException | None = None
        while True:
            try:
                future = self._work.send(None) if error is None else self._work.throw(error)
            except StopIteration:
                return
            if self._is_due():
                task.cancel()
            elif future is not None and self._is_due():
                future.add_done_callback(lambda _: task.cancel())
            try:
                error = yield future
            except BaseException as thrown:
                error = thrown

    def _interrupt(self, _frame: object, event: str, function: Any) -> None:
        """Acts like Ctrl-C during a socket operation."""
        is_io = event == "c_call" and function.__name__ in IO_FUNCTIONS
        # Green threads share one profiler.
        if is_io and threading.get_ident() == self._thread and self._is_due():
            raise KeyboardInterrupt

    def _is_due(self) -> bool:
        self._points_left -= 1
        return self._points_left == 0 or (self._repeat and self._points_left < 0)


class Driver:
    """Has a method for each `op`."""

    def __init__(self, is_async: bool, db: Any = None) -> None:
        self.is_async = is_async
        self.db = db
        self.watched: Any = None
        self.held: Any = None
        self.signal_tasks: list[asyncio.Task[int]] = []

    async def respond(self, call: Any) -> object:
        try:
            return {"ok": await getattr(self, call["op"])(call)}
        except norikv.Error as error:
            return {"error": {"code": error.code, "applied": error.applied}}

    async def connect(self, call: Any) -> None:
        await self.close(call)
        names = [name for name in ("timeout", "attempt_timeout") if f"{name}_ms" in call]
        timeouts = {name: seconds(call[f"{name}_ms"]) for name in names}
        client: Any = norikv.AsyncClient if self.is_async else norikv.Client
        self.db = client(call.get("endpoints"), token=call.get("token"), **timeouts)

    async def close(self, call: Any) -> None:
        for task in self.signal_tasks:
            await task
        await self._close(self.watched)
        await self._close(self.db)

    async def tasks(self, call: Any) -> object:
        # /proc does not list green threads.
        return len(asyncio.all_tasks()) if self.is_async else threading.active_count()

    async def parallel(self, call: Any) -> object:
        work = [self.respond(each) for each in call["calls"]]
        if self.is_async:
            return await asyncio.gather(*work)
        with ThreadPoolExecutor(len(work)) as threads:
            return list(threads.map(run_blocking, work))

    async def cancel(self, call: Any) -> object:
        driver = Driver(self.is_async, self.db)

        async def work() -> None:
            try:
                for each in call["calls"]:
                    await getattr(driver, each["op"])(each)
            finally:
                await driver.unlock(call)
                await driver._close(driver.watched)

        return await Cancellation(work(), call["at"], call["repeat"]).run(self.is_async)

    async def fork(self, call: Any) -> object:
        receiver, sender = multiprocessing.Pipe(duplex=False)

        async def in_child() -> None:
            sender.send([await self.respond(each) for each in call["child"]])

        child = multiprocessing.get_context("fork").Process(target=lambda: asyncio.run(in_child()))
        with sender:
            child.start()
        parent = [await self.respond(each) for each in call["parent"]]
        with receiver:
            responses = {"parent": parent, "child": receiver.recv()}
        child.join()
        return responses

    async def on_signal(self, call: Any) -> None:
        key = raw(call["key"])
        if self.is_async:
            asyncio.get_running_loop().add_signal_handler(
                signal.SIGUSR2,
                lambda: self.signal_tasks.append(asyncio.create_task(self.db.incr(key))),
            )
        else:
            signal.signal(signal.SIGUSR2, lambda *_: self.db.incr(key))

    async def get(self, call: Any) -> object:
        entry = await done(self.db.get_entry(raw(call["key"])))
        if entry is None:
            return None
        expires = entry.expires_at is not None
        return {"value": shown(entry.value), "version": str(entry.version), "expires": expires}

    async def get_many(self, call: Any) -> object:
        values = self.db.get_many(map(raw, call["keys"]), atomic=call.get("atomic", False))
        return [shown(value) for value in await done(values)]

    async def put(self, call: Any) -> object:
        version = self.db.put(
            raw(call["key"]),
            raw(call["value"]),
            ttl=seconds(call.get("ttl_ms")),
            if_absent=call.get("if_absent", False),
            **condition(call),
        )
        return str(await done(version))

    async def delete(self, call: Any) -> object:
        return await done(self.db.delete(raw(call["key"]), **condition(call)))

    async def incr(self, call: Any) -> object:
        return str(await done(self.db.incr(raw(call["key"]), int(call["by"]))))

    async def expire(self, call: Any) -> object:
        return await done(self.db.expire(raw(call["key"]), seconds(call["ttl_ms"])))

    async def persist(self, call: Any) -> object:
        return await done(self.db.persist(raw(call["key"])))

    async def batch(self, call: Any) -> object:
        writes = [
            step("delete", key) if value is None else step("put", key, value)
            for key, value in call["writes"]
        ]
        try:
            results = await done(self.db.batch(writes))
        except norikv.BatchError as error:
            results = error.results
        return [result.code if isinstance(result, norikv.Error) else "ok" for result in results]

    async def scan(self, call: Any) -> object:
        paging = {"page_size": int(call["page"])} if "page" in call else {}
        scan = self.db.scan(**bounds(call), reverse=call.get("reverse", False), **paging)
        entries = []
        if "writes" in call:
            entries.append(await anext(scan) if self.is_async else next(scan))
            await self.batch(call)
        entries += [entry async for entry in scan] if self.is_async else list(scan)
        return [[shown(entry.key), shown(entry.value)] for entry in entries]

    async def count(self, call: Any) -> object:
        return await done(self.db.count(**bounds(call)))

    async def delete_range(self, call: Any) -> object:
        return await done(self.db.delete_range(**bounds(call), confirm=call.get("confirm", False)))

    async def txn(self, call: Any) -> object:
        compare = [
            Compare.absent(raw(key)) if value is None else Compare.value(raw(key), raw(value))
            for key, value in call.get("compare", [])
        ]
        branches = ([step(*each) for each in call.get(name, [])] for name in ("then", "else"))
        result = await done(self.db.txn(compare, *branches))
        return {"succeeded": result.succeeded, "values": [shown(value) for value in result.values]}

    async def transfer(self, call: Any) -> object:
        source, target, amount = raw(call["source"]), raw(call["target"]), int(call["amount"])

        def move(tx: Any, has: bytes | None, gets: bytes | None) -> bool:
            if int(has or 0) < amount:
                return False
            tx.put(source, str(int(has or 0) - amount))
            tx.put(target, str(int(gets or 0) + amount))
            return True

        async def awaiting(tx: norikv.AsyncTransaction) -> bool:
            return move(tx, await tx.get(source), await tx.get(target))

        if self.is_async:
            return await self.db.run(awaiting)
        return self.db.run(lambda tx: move(tx, tx.get(source), tx.get(target)))

    async def watch(self, call: Any) -> None:
        await self._close(self.watched)
        prefix, cursor = raw(call["prefix"]), None
        if call.get("after_scan"):
            scan = self.db.scan(prefix=prefix)
            await done(anext(scan, None) if self.is_async else next(scan, None))
            cursor = scan.cursor
        self.watched = self.db.watch(prefix, cursor=cursor)
        if self.is_async:
            await self.watched.__aenter__()

    async def events(self, call: Any) -> object:
        take: Any = anext if self.is_async else next
        events = [await done(take(self.watched)) for _ in range(int(call["count"]))]
        return [[shown(event.key), shown(event.value)] for event in events]

    async def lock(self, call: Any) -> object:
        ttl, wait = seconds(call["ttl_ms"]), seconds(call["wait_ms"])
        lock = self.db.lock(raw(call["key"]), ttl=ttl, wait=wait)
        if not await done(lock.acquire()):
            return None
        self.held = lock
        return str(lock.token)

    async def unlock(self, call: Any) -> None:
        held, self.held = self.held, None
        if held is not None:
            await done(held.release())

    async def _close(self, resource: Any) -> None:
        if resource is not None:
            await done(resource.aclose() if self.is_async else resource.close())


async def main() -> None:
    driver = Driver("--asyncio" in sys.argv[1:])
    # A thread waits for input, so that the event loop renews a lock meanwhile.
    loop, reader = asyncio.get_running_loop(), ThreadPoolExecutor(1)
    while line := await loop.run_in_executor(reader, sys.stdin.buffer.readline):
        print(json.dumps(await driver.respond(json.loads(line))), flush=True)


def run_on_green_threads() -> None:
    driver = Driver(is_async=False)
    # gevent starts a thread for its resolver, which must not count as the client's.
    socket.getaddrinfo("127.0.0.1", 0)
    # The patched `select` lets a lock be renewed meanwhile. Requests come one at a time.
    while select.select([sys.stdin], [], []) and (line := sys.stdin.buffer.readline()):
        print(json.dumps(run_blocking(driver.respond(json.loads(line)))), flush=True)


if __name__ == "__main__":
    asyncio.run(main())
