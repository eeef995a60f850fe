"""A client for NoriKV. It retries at other nodes, and applies each write once."""

import pkgutil

from ._blocking import Client, Lock, Scan, Transaction, Watch
from ._client import AsyncClient
from ._errors import (
    Applied,
    BatchError,
    Compacted,
    Denied,
    Error,
    Invalid,
    LockHeld,
    LockLost,
    PreconditionFailed,
    SnapshotLost,
    Unavailable,
)
from ._lock import AsyncLock
from ._ranges import AsyncScan
from ._run import AsyncTransaction
from ._steps import Compare, Op, TxnResult
from ._values import Entry, Version
from ._watch import AsyncWatch, Event

__all__ = [
    "Applied",
    "AsyncClient",
    "AsyncLock",
    "AsyncScan",
    "AsyncTransaction",
    "AsyncWatch",
    "BatchError",
    "Client",
    "Compacted",
    "Compare",
    "Denied",
    "Entry",
    "Error",
    "Event",
    "Invalid",
    "Lock",
    "LockHeld",
    "LockLost",
    "Op",
    "PreconditionFailed",
    "Scan",
    "SnapshotLost",
    "Transaction",
    "TxnResult",
    "Unavailable",
    "Version",
    "Watch",
]

# protoc writes the gRPC stubs into `norikv/v1` in the application's directory.
# Without this, the installed package would hide them.
__path__ = pkgutil.extend_path(__path__, __name__)
