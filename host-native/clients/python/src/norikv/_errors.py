"""The errors of a call. Each says whether a write was applied."""

import re
from typing import TYPE_CHECKING, Any, Literal

if TYPE_CHECKING:
    from ._values import Version

Applied = Literal["yes", "no", "unknown"]

TOKEN_LIKE = re.compile(r"norikv_[0-9a-f]{8}_[\w-]{16,}", re.IGNORECASE)
READ_TO_CHECK = "read the key to see whether the write was applied"


class Error(Exception):
    """A failed call.

    `code` is one of the cluster's error codes, or `bad_response` if something else answered.
    `applied` says whether the write took effect, and `next` what to do.
    """

    def __init__(self, code: str, message: str, applied: Applied, next: str) -> None:
        super().__init__(code, message, applied, next)
        self.code = code
        self.message = message
        self.applied: Applied = applied
        self.next = next

    def __str__(self) -> str:
        return f"{self.message} ({self.code}, applied: {self.applied}); {self.next}"


class Invalid(Error, ValueError):
    """The call or the client's settings are wrong, or the stored value does not allow the call."""


class Denied(Error):
    """The token is missing, is unknown, or does not allow the call."""


class PreconditionFailed(Error):
    """The condition of a write did not hold."""


class Unavailable(Error):
    """No node served the call within the client's timeout."""


class Compacted(Error):
    """No node has the events after a watch's cursor."""


class SnapshotLost(Error):
    """The snapshot of a scan or a count no longer exists. Start it again."""


class LockHeld(PreconditionFailed):
    """Another client held the lock for the whole wait."""


class LockLost(Error):
    """The lock expired or was removed before its release."""


class BatchError(Error):
    """Some writes of a batch failed. `code` and `next` are those of the first.

    `results` has the version or the error of each write. `applied` is "no" only if it is for all.
    """

    results: "list[Version | Error]"


_CLASSES: dict[str, type[Error]] = {
    "compacted": Compacted,
    "forbidden": Denied,
    "invalid": Invalid,
    "no_leader": Unavailable,
    "not_a_number": Invalid,
    "not_leader": Unavailable,
    "overflow": Invalid,
    "overloaded": Unavailable,
    "precondition_failed": PreconditionFailed,
    "several_groups": Invalid,
    "snapshot_lost": SnapshotLost,
    "timed_out": Unavailable,
    "too_large": Invalid,
    "unauthenticated": Denied,
}


def invalid(message: str, next: str = "correct the arguments") -> Invalid:
    """A mistake that the client finds by itself. A token in the wrong argument is not quoted."""
    return Invalid("invalid", TOKEN_LIKE.sub("<a token>", message), "no", next)


def from_body(body: Any) -> Error:
    """The error that a node sent as JSON."""
    code, message, applied, next = body["code"], body["message"], body["applied"], body["next"]
    if code == "idempotency_expired" or applied not in ("yes", "no"):
        applied = "unknown"
    # The node names flags of the command line and parameters of HTTP, not the client's arguments.
    if code == "unauthenticated":
        next = "pass a valid token as `token`, or set NORIKV_TOKEN"
    elif code == "forbidden" and "only over TLS" in message:
        message = "this cluster accepts requests only over TLS"
        next = "set `ca` or NORIKV_CA to its `authority/ca.crt`, and do not use http://"
    elif code == "invalid":
        message = str(message).replace("`from`", "`start`").replace("`to`", "`end`")
    return _CLASSES.get(code, Error)(code, message, applied, next)


def uncertain(error: Error) -> Error:
    """`error` for a write of which an earlier attempt may have been applied."""
    if error.applied == "yes":
        return error
    return type(error)(error.code, error.message, "unknown", READ_TO_CHECK)
