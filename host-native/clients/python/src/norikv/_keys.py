"""The requests for keys that calls, transactions and locks share."""

import re
from collections.abc import Iterable

from ._cluster import Cluster, Reply
from ._errors import Error, invalid
from ._request import Idempotency, Query, Request, explicit, to_json
from ._steps import Compare, Op, TxnResult, entry_of, json_of, result_of
from ._values import (
    OMITTED,
    Consistency,
    Entry,
    Version,
    entry_in,
    to_base64,
    to_consistency,
    to_version,
)


def precondition(if_version: Version = OMITTED, if_absent: bool = False) -> dict[str, str]:
    # `if_version=entry and entry.version` must not become a write without a condition.
    if if_version is OMITTED:
        return {"If-None-Match": "*"} if if_absent else {}
    if if_absent:
        raise invalid("if_version and if_absent are mutually exclusive")
    return {"If-Match": f'"{to_version("if_version", if_version)}"'}


async def get(
    cluster: Cluster, key: bytes, consistency: Consistency = "linearizable"
) -> bytes | None:
    def parse(reply: Reply) -> bytes:
        # Any web server's page would otherwise pass for a value.
        if not re.search(rb'"[0-9]+-[0-9]+"', reply.headers[b"etag"]):
            raise ValueError("the ETag is not a valid version")
        return reply.body

    level = to_consistency(consistency, is_one_key=True)
    request = Request("GET", "/kv/", {"key": key, "consistency": level})
    try:
        return await cluster.call(request, parse)
    except Error as error:
        if error.code == "not_found":
            return None
        raise


async def get_entries(
    cluster: Cluster, keys: list[bytes], atomic: bool, consistency: Consistency = "linearizable"
) -> list[Entry | None]:
    def parse(reply: Reply) -> list[Entry | None]:
        results = zip(keys, reply.json()["results"], strict=True)
        return [entry_in(body, key) if body["exists"] else None for key, body in results]

    body = to_json({"keys_b64": [to_base64("key", key) for key in keys]})
    level = to_consistency(consistency, is_one_key=len(keys) == 1)
    query: Query = {"atomic": bool(atomic), "consistency": level}
    request = Request(
        "POST", "/get", query, body, may_take_snapshot=level is None and len(keys) > 1
    )
    return await cluster.call(request, parse) if keys else []


async def txn(
    cluster: Cluster,
    compare: Iterable[Compare],
    then: Iterable[Op],
    otherwise: Iterable[Op],
    idempotency_key: str | None = None,
    across_groups: bool = True,
) -> TxnResult:
    parts = {
        "compare": json_of("compare", compare, Compare),
        "then": json_of("then", then, Op),
        "else": json_of("otherwise", otherwise, Op),
    }

    def parse(reply: Reply) -> TxnResult:
        body = reply.json()
        branch = parts["then" if body["succeeded"] else "else"]
        steps = list(zip(branch, body["results"], strict=True))
        values = [result_of(*step) for step in steps]
        return TxnResult(body["succeeded"], values, [entry_of(*step) for step in steps])

    write = Idempotency.of(idempotency_key)
    query = {"across_groups": explicit(across_groups)}
    request = Request("POST", "/txn", query, to_json(parts), {}, write)
    return await cluster.call(request, parse)
