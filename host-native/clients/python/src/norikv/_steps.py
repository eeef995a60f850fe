"""The comparisons and steps of transactions and batches."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Literal, TypeVar

from ._errors import invalid
from ._values import Data, Duration, Version, bytes_in, to_base64, to_int, to_ms, to_version

Result = bytes | int | bool | None


@dataclass(frozen=True)
class Compare:
    """A condition of a transaction. It sees the state before the transaction."""

    _json: dict[str, object]

    @staticmethod
    def exists(key: Data) -> "Compare":
        return Compare(_keyed(key, exists=True))

    @staticmethod
    def absent(key: Data) -> "Compare":
        return Compare(_keyed(key, exists=False))

    @staticmethod
    def value(key: Data, value: Data) -> "Compare":
        return Compare(_keyed(key, value_b64=to_base64("value", value)))

    @staticmethod
    def version(key: Data, version: Version) -> "Compare":
        version = to_version("version", version)
        return Compare(_keyed(key, version={"term": version.term, "index": version.index}))

    @staticmethod
    def number(
        key: Data, relation: Literal["<", "<=", "==", "!=", ">=", ">"], number: int
    ) -> "Compare":
        """An absent key counts as 0. A value that is no decimal number fails every relation."""
        return Compare(_keyed(key, relation=str(relation), number=to_int("number", number)))


@dataclass(frozen=True)
class Op:
    """A step of a transaction. A batch takes `put` and `delete`, whose result is `None`."""

    _json: dict[str, object]

    @staticmethod
    def get(key: Data) -> "Op":
        """Its result is the value, or `None`."""
        return Op(_keyed(key, op="get"))

    @staticmethod
    def put(key: Data, value: Data, *, ttl: Duration | None = None) -> "Op":
        expiry = {} if ttl is None else {"ttl_ms": to_ms("ttl", ttl)}
        return Op(_keyed(key, op="put", value_b64=to_base64("value", value), **expiry))

    @staticmethod
    def delete(key: Data) -> "Op":
        return Op(_keyed(key, op="delete"))

    @staticmethod
    def incr(key: Data, by: int = 1) -> "Op":
        """Its result is the sum."""
        return Op(_keyed(key, op="increment", by=to_int("by", by)))

    @staticmethod
    def expire(key: Data, ttl: Duration) -> "Op":
        """Its result is whether the key exists."""
        return Op(_keyed(key, op="expire", ttl_ms=to_ms("ttl", ttl)))

    @staticmethod
    def persist(key: Data) -> "Op":
        """Its result is whether the key exists."""
        return Op(_keyed(key, op="persist"))


@dataclass(frozen=True)
class TxnResult:
    """Whether every comparison held, and the result of each step of the branch that ran."""

    succeeded: bool
    values: list[Result]


_Part = TypeVar("_Part", Compare, Op)


def json_of(name: str, parts: Iterable[_Part], kind: type[_Part]) -> list[dict[str, object]]:
    """The argument `name` as JSON."""
    listed = list(parts) if isinstance(parts, Iterable) else None
    if listed is None or not all(isinstance(part, kind) for part in listed):
        raise invalid(f"{name} must be a list of norikv.{kind.__name__}")
    return [part._json for part in listed]


def result_of(step: dict[str, object], body: Any) -> Result:
    if step["op"] == "get":
        return bytes_in(body, "value")
    if step["op"] == "increment":
        return int(body["value"])
    return bool(body["exists"]) if step["op"] in ("expire", "persist") else None


def _keyed(key: Data, **fields: object) -> dict[str, object]:
    return {"key_b64": to_base64("key", key), **fields}
