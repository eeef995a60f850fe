"""Which failure a call reports, and when a rejected token is final."""

import json
from pathlib import Path

import pytest

import norikv
from conftest import Connect, MakeNode, SkipTime
from mocks import DROP, Answer, after, error, lines, refusal, value
from test_settings import authority
from test_watch import cursor

REJECTED = refusal("unauthenticated")


def test_node_that_knows_the_token_is_found_and_preferred(
    connect: Connect, node: MakeNode, dead: str
) -> None:
    tls = authority(Path("ca.crt"))
    stale = node(REJECTED, tls=tls)
    db = connect(stale, dead, node(value(b"v"), tls=tls), ca="ca.crt")
    stale_first = connect(stale, node(lines(cursor("c0"), hangs=True), tls=tls), ca="ca.crt")
    assert db.get("k") == db.get("k") == b"v"
    with stale_first.watch("") as watch:
        assert watch.cursor == "c0"
    assert [seen.path for seen in stale.seen] == ["/kv/", "/watch"]


@pytest.mark.parametrize("is_watch", [False, True])
@pytest.mark.parametrize(
    ("responses", "requests"),
    [([REJECTED], [1]), ([REJECTED] * 3, [1, 1, 0]), ([REJECTED, DROP, DROP], [1, 1, 1])],
)
def test_rejection_is_final_after_one_other_response(
    connect: Connect, node: MakeNode, responses: list[Answer], requests: list[int], is_watch: bool
) -> None:
    nodes = [node(response) for response in responses]
    db = connect(*nodes)
    with pytest.raises(norikv.Denied):
        next(db.watch("")) if is_watch else db.get("k")
    assert [len(each.seen) for each in nodes] == requests


def test_rejected_write_is_unknown_after_a_lost_attempt(connect: Connect, node: MakeNode) -> None:
    with pytest.raises(norikv.Denied) as raised:
        connect(node(REJECTED), node(DROP)).put("k", "v")
    assert raised.value.applied == "unknown"


LOCKED = Answer(json.dumps({**error("timed_out"), "message": "late: locked"}).encode(), 504)


@pytest.mark.parametrize(
    ("first", "last", "expected"),
    [
        (refusal("no_leader"), DROP, r"mock no_leader \(no_leader"),
        (refusal("timed_out"), refusal("no_leader"), r"mock no_leader \(no_leader"),
        (LOCKED, refusal("no_leader"), r"locked \(timed_out"),
    ],
)
def test_most_informative_failure_is_reported(
    connect: Connect,
    node: MakeNode,
    skip_time: SkipTime,
    first: Answer,
    last: Answer,
    expected: str,
) -> None:
    with pytest.raises(norikv.Unavailable, match=expected):
        connect(node(first, after(lambda: skip_time(31), last))).get("k")


def test_untrusted_certificate_outranks_a_closed_connection(
    connect: Connect, node: MakeNode, skip_time: SkipTime
) -> None:
    foreign = node(DROP, tls=authority(Path("other.crt")))
    tls = authority(Path("ca.crt"), "127.0.0.1")
    broken = node(DROP, after(lambda: skip_time(31), DROP), tls=tls)
    with pytest.raises(norikv.Unavailable, match=r"CERTIFICATE.*closed.*NORIKV_CA"):
        connect(foreign, broken, ca="ca.crt").get("k")
