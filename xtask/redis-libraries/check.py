"""Uses redis-py and Django on keys of many groups, at the node of docs/develop/redis.md."""

import sys
from os import environ

import redis
from django.core.cache.backends.redis import RedisCache

URL = environ["REDIS_URL"]
OPTIONS = {"ssl_ca_certs": environ["NORIKV_CA"], "password": environ["NORIKV_TOKEN"]}


def pairs(prefix: str, count: int = 200) -> dict[str, bytes]:
    return {f"{prefix}:{n}": str(n).encode() for n in range(count)}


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


def django_sets_many_keys_with_a_timeout() -> None:
    cache, values = RedisCache(URL, {"OPTIONS": OPTIONS}), pairs("django", 512)
    cache.set_many(values, timeout=600)
    assert cache.get_many(values) == values
    cache.delete_many(values)
    assert cache.get_many(values) == {}


def main() -> int:
    status = 0
    for check in (
        redis_py_pipeline_is_one_transaction,
        watch_notices_an_absent_key_that_was_set_and_deleted,
        django_sets_many_keys_with_a_timeout,
    ):
        try:
            check()
            print(f"ok   {check.__name__}")
        except (AssertionError, redis.RedisError) as error:
            # redis-py removes the code of an error, such as CROSSSLOT, from its message.
            code = getattr(error, "status_code", None) or type(error).__name__
            print(f"FAIL {check.__name__}: {code} {error!s:.200}")
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
