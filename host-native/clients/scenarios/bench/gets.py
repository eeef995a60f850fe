"""Prints the CPU microseconds per get. Arguments: LIBRARY GETS [TASKS]; TASKS selects asyncio."""

import asyncio
import os
import sys
import time
from typing import Any

import norikv
import redis
import redis.asyncio

KEY, VALUE = "bench", b"x" * 100


def connect_redis(client: Any) -> Any:
    ca, token = os.environ["NORIKV_CA"], os.environ["NORIKV_TOKEN"]
    return client.from_url(os.environ["REDIS_URL"], ssl_ca_certs=ca, password=token)


def blocking(library: str, gets: int) -> float:
    def measure() -> float:
        began = time.process_time()
        for _ in range(gets):
            assert db.get(KEY) == VALUE
        return (time.process_time() - began) / gets

    with norikv.Client() if library == "norikv" else connect_redis(redis.Redis) as db:
        measure()  # Warm-up.
        return measure()


async def concurrent(library: str, gets: int, tasks: int) -> float:
    async def measure() -> float:
        remaining = iter(range(gets))

        async def work() -> None:
            for _ in remaining:
                assert await db.get(KEY) == VALUE

        began = time.process_time()
        await asyncio.gather(*(work() for _ in range(tasks)))
        return (time.process_time() - began) / gets

    db = norikv.AsyncClient() if library == "norikv" else connect_redis(redis.asyncio.Redis)
    async with db:
        await measure()  # Warm-up.
        return await measure()


if __name__ == "__main__":
    library, gets, *tasks = sys.argv[1:]
    if tasks:
        print(1e6 * asyncio.run(concurrent(library, int(gets), int(tasks[0]))))
    else:
        print(1e6 * blocking(library, int(gets)))
