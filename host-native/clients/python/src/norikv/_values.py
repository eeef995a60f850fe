"""Keys, values, versions and durations: their checks, and their form in JSON."""

import base64
import math
import re
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Literal, get_args

from ._errors import invalid

Data = bytes | bytearray | memoryview | str
Duration = float | timedelta
Consistency = Literal["linearizable", "per_group", "lease", "follower", "stale_ok"]

# The default of an argument for which `None` is a mistake, or means something else.
OMITTED: Any = ...


@dataclass(frozen=True, order=True, slots=True)
class Version:
    """The position of a write in its group's log. A later write of a key compares greater."""

    term: int
    index: int

    @classmethod
    def parse(cls, text: str) -> "Version":
        """The inverse of `str`."""
        match = re.fullmatch(r"([0-9]{1,20})-([0-9]{1,20})", text)
        if match is None:
            raise invalid(f"{text!r} is not a version such as '3-41'")
        return cls(int(match[1]), int(match[2]))

    def __str__(self) -> str:
        return f"{self.term}-{self.index}"


@dataclass(frozen=True, slots=True)
class Entry:
    """A stored value. `expires_at` is in seconds since 1970, or `None` without a TTL."""

    key: bytes
    value: bytes
    version: Version
    expires_at: float | None
    # In a scan with a delimiter: the entry stands for all keys that begin with its key.
    folder: bool = False


def to_bytes(name: str, data: Data) -> bytes:
    """The bytes of the argument `name`. Text becomes UTF-8."""
    if isinstance(data, str):
        try:
            return data.encode()
        except UnicodeEncodeError:
            raise invalid(f"{name} has a lone surrogate", "pass bytes") from None
    if not isinstance(data, bytes | bytearray | memoryview):
        raise invalid(f"{name} must be bytes or str, not {type(data).__name__}")
    return bytes(data)


def to_base64(name: str, data: Data) -> str:
    return base64.b64encode(to_bytes(name, data)).decode()


def to_int(name: str, number: int, lowest: int = -(2**63)) -> int:
    if isinstance(number, bool) or not isinstance(number, int) or not lowest <= number < 2**63:
        raise invalid(f"{name} must be an int from {lowest} to {2**63 - 1}")
    return int(number)


def to_seconds(name: str, duration: Duration, *, allow_zero: bool = False) -> float:
    seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if isinstance(seconds, bool) or not isinstance(seconds, int | float):
        raise invalid(f"{name} must be seconds or a timedelta, not {type(duration).__name__}")
    if not (0 < seconds < 2**53 or (allow_zero and seconds == 0)):
        raise invalid(f"{name} must be positive and finite, not {seconds}")
    return seconds


def to_ms(name: str, duration: Duration) -> int:
    # Rounding up keeps a value for at least `duration`. The inner rounding drops float noise.
    return max(1, math.ceil(round(to_seconds(name, duration) * 1000, 3)))


def to_expiry(
    ttl: Duration | None, expires_at: float | None, *, required: bool = False
) -> dict[str, int]:
    """The JSON fields of an expiry."""
    if ttl is not None and expires_at is not None:
        raise invalid("ttl and expires_at are mutually exclusive")
    if ttl is not None:
        return {"ttl_ms": to_ms("ttl", ttl)}
    if expires_at is not None:
        if not isinstance(expires_at, int | float):
            raise invalid(f"expires_at must be seconds since 1970, not {type(expires_at).__name__}")
        return {"expires_at_ms": round(to_seconds("expires_at", expires_at) * 1000)}
    if required:
        raise invalid("either ttl or expires_at is required")
    return {}


def to_consistency(level: Consistency, *, is_one_key: bool = False) -> str | None:
    """The query parameter, which is left out for the default."""
    if level == "per_group":
        # Release 0.1.3 rejects this name. These levels give the same guarantee.
        level = "linearizable" if is_one_key else "follower"
    if level == "linearizable":
        return None
    if level not in get_args(Consistency):
        raise invalid(f"consistency must be one of {', '.join(get_args(Consistency))}")
    return level


def to_version(name: str, version: Version) -> Version:
    if not isinstance(version, Version):
        raise invalid(f"{name} must be a Version, not {type(version).__name__}")
    return version


def bytes_in(body: Any, name: str) -> bytes | None:
    """The field `name` of a JSON object, which has it as text or as base64."""
    if name in body:
        return str.encode(body[name])
    encoded = body.get(f"{name}_b64")
    return None if encoded is None else base64.b64decode(encoded)


def key_in(body: Any) -> bytes:
    key = bytes_in(body, "key")
    if key is None:
        raise KeyError("key")
    return key


def version_in(body: Any) -> Version:
    return Version(body["version"]["term"], body["version"]["index"])


def expiry_in(body: Any) -> float | None:
    expires_at_ms = body.get("expires_at_ms")
    return None if expires_at_ms is None else expires_at_ms / 1000


def entry_in(body: Any, key: bytes) -> Entry:
    value = bytes_in(body, "value") or b""
    return Entry(key, value, version_in(body), expiry_in(body), bool(body.get("folder")))
