"""An application for `gunicorn --preload`, whose workers inherit a client that is connected."""

from collections.abc import Callable
from typing import Any

import norikv

db = norikv.Client()
db.put("visits/gunicorn", "0")


def app(environ: dict[str, Any], start_response: Callable[..., object]) -> list[bytes]:
    if environ["PATH_INFO"] == "/visit":
        with db.lock("locks/gunicorn"):
            body = str(db.incr("visits/gunicorn")).encode()
    else:
        body = db.get("greeting") or b""
    start_response("200 OK", [("Content-Type", "text/plain")])
    return [body]
