"""The driver of ../../scenarios/README.md. With `--asyncio` it uses `AsyncClient`."""

import asyncio
import inspect
import json
import sys
from typing import Any

import norikv
from norikv import Compare, Op, Version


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


class Driver:
    """Has a method for each `op`."""

    def __init__(self, is_async: bool) -> None:
        self.is_async = is_async
        self.db: Any = norikv.AsyncClient() if is_async else norikv.Client()
        self.watched: Any = None
        self.held: Any = None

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
        results = await done(self.db.batch(writes))
        return [result.code if isinstance(result, norikv.Error) else "ok" for result in results]

    async def scan(self, call: Any) -> object:
        paging = {"page_size": int(call["page"])} if "page" in call else {}
        scan = self.db.scan(**bounds(call), reverse=call.get("reverse", False), **paging)
        entries = [entry async for entry in scan] if self.is_async else list(scan)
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
        await self.close(self.watched)
        self.watched = self.db.watch(raw(call["prefix"]))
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
        if self.held is not None:
            await done(self.held.release())

    async def close(self, resource: Any) -> None:
        if resource is not None:
            await done(resource.aclose() if self.is_async else resource.close())


async def main() -> None:
    driver = Driver("--asyncio" in sys.argv[1:])
    # A thread waits for input, so that the event loop renews a lock meanwhile.
    while line := await asyncio.to_thread(sys.stdin.buffer.readline):
        call = json.loads(line)
        try:
            answer = {"ok": await getattr(driver, call["op"])(call)}
        except norikv.Error as error:
            answer = {"error": {"code": error.code, "applied": error.applied}}
        print(json.dumps(answer), flush=True)
    await driver.close(driver.watched)
    await driver.close(driver.db)


if __name__ == "__main__":
    asyncio.run(main())
