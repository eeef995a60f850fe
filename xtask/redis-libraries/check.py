"""Uses the libraries for Python and PHP, at the cluster that libraries.py starts."""

import subprocess
import sys
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from os import environ
from typing import TypeVar

import django_redis.cache
import redis
from django.conf import settings
from django.core.cache.backends.redis import RedisCache
from flask import Flask
from flask_limiter import Limiter

T = TypeVar("T")

URLS = environ["REDIS_URLS"].split(",")
URL = URLS[0]
OPTIONS = {"ssl_ca_certs": environ["NORIKV_CA"], "password": environ["NORIKV_TOKEN"]}


def pairs(prefix: str, count: int = 200) -> dict[str, bytes]:
    return {f"{prefix}:{n}": str(n).encode() for n in range(count)}


def at_every_node(work: Callable[[str], T]) -> list[T]:
    """Runs `work` concurrently, with the URL of each node."""
    with ThreadPoolExecutor(len(URLS)) as pool:
        return list(pool.map(work, URLS))


def django_redis_cache(url: str) -> django_redis.cache.RedisCache:
    return django_redis.cache.RedisCache(url, {"OPTIONS": {"CONNECTION_POOL_KWARGS": OPTIONS}})


def redis_py_pipeline_is_one_transaction() -> None:
    kv, values = redis.Redis.from_url(URL, **OPTIONS), pairs("pipeline")
    replies = kv.pipeline().mset(values).incr("pipeline:7").delete("pipeline:8").execute()
    assert replies == [True, 8, 1], replies
    assert kv.mget("pipeline:7", "pipeline:8", "pipeline:199") == [b"8", None, b"199"]


def watch_notices_an_absent_key_that_was_set_and_deleted() -> None:
    kv, values = redis.Redis.from_url(URL, **OPTIONS), pairs("watch")

    def commits(is_disturbed: bool) -> bool:
        with kv.pipeline() as pipeline:
            pipeline.watch("watch:absent")
            if is_disturbed:
                kv.set("watch:absent", "here")
                kv.delete("watch:absent")
            pipeline.multi()
            pipeline.mset(values)
            try:
                return pipeline.execute() == [True]
            except redis.WatchError:
                return False

    assert not commits(is_disturbed=True), "EXEC missed the key"
    assert kv.exists(*values) == 0
    assert commits(is_disturbed=False), "EXEC aborted without a reason"
    assert kv.exists(*values) == len(values)


def django_sets_gets_and_deletes_5000_keys() -> None:
    cache, values = RedisCache(URL, {"OPTIONS": OPTIONS}), pairs("django", 5000)
    cache.set_many(values)
    assert cache.get_many(values) == values
    cache.delete_many(values)
    assert cache.get_many(values) == {}


def redis_py_lock_excludes_extends_and_releases() -> None:
    def count(url: str) -> None:
        kv = redis.Redis.from_url(url, **OPTIONS)
        for _ in range(3):
            with kv.lock("lock"):
                kv.set("lock:count", int(kv.get("lock:count") or 0) + 1)

    kv = redis.Redis.from_url(URL, **OPTIONS)
    with kv.lock("lock", timeout=600) as lock:
        assert not kv.lock("lock").acquire(blocking=False)
        lock.extend(600)
        assert kv.ttl("lock") > 900
        lock.reacquire()
        assert 0 < kv.ttl("lock") <= 600
    at_every_node(count)
    assert kv.mget("lock", "lock:count") == [None, b"9"]


def django_redis_incr_loses_no_increment() -> None:
    def count(url: str) -> list[int]:
        cache = django_redis_cache(url)
        return [cache.incr("visits") for _ in range(20)]

    django_redis_cache(URL).set("visits", 0)
    counts = sorted(number for numbers in at_every_node(count) for number in numbers)
    assert counts == list(range(1, 61)), counts


def django_redis_lock_excludes_and_releases() -> None:
    first, second = (django_redis_cache(url).lock("report") for url in URLS[:2])
    with first:
        assert not second.acquire(blocking=False)
    assert second.acquire(blocking=False)
    second.release()


def django_redis_deletes_5000_keys_by_pattern() -> None:
    cache, values = django_redis_cache(URL), pairs("page", 5000)
    cache.set_many(values | {"other": b"kept"})
    assert cache.delete_pattern("page:*") == len(values)
    assert cache.get_many([*values, "other"]) == {"other": b"kept"}


def flask_limiter_admits_exactly_its_limit() -> None:
    def request(url: str) -> list[int]:
        app = Flask(__name__)
        app.add_url_rule("/", "index", lambda: "hello")
        Limiter(
            lambda: "user",
            app=app,
            default_limits=["10/hour"],
            storage_uri=url,
            storage_options=dict(OPTIONS),
        )
        return [app.test_client().get("/").status_code for _ in range(6)]

    statuses = sorted(status for statuses in at_every_node(request) for status in statuses)
    assert statuses == [200] * 10 + [429] * 8, statuses


def php_session_lock_loses_no_update() -> None:
    def count(url: str, requests: int) -> int:
        php = ["php", "-d", f"openssl.cafile={environ['NORIKV_CA']}"]
        return int(subprocess.check_output([*php, "session.php", url, str(requests)], timeout=120))

    assert count(URL, 1) == 1
    at_every_node(lambda url: count(url, 5))
    assert count(URL, 1) == 17


PARTS = {
    "sample": [
        redis_py_pipeline_is_one_transaction,
        redis_py_lock_excludes_extends_and_releases,
        django_redis_incr_loses_no_increment,
        django_redis_lock_excludes_and_releases,
        flask_limiter_admits_exactly_its_limit,
    ],
    "rest": [
        watch_notices_an_absent_key_that_was_set_and_deleted,
        php_session_lock_loses_no_update,
        django_sets_gets_and_deletes_5000_keys,
        django_redis_deletes_5000_keys_by_pattern,
    ],
}


def main() -> int:
    settings.configure()
    status = 0
    for check in PARTS[sys.argv[1]]:
        try:
            check()
            print(f"ok   {check.__name__}", flush=True)
        except Exception as error:
            # The error of a pipeline may quote thousands of keys.
            print(f"FAIL {check.__name__}: {type(error).__name__} {error!s:.300}", flush=True)
            traceback.print_tb(error.__traceback__, limit=2)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
