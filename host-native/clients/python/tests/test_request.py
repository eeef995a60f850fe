"""How a request's parameters are encoded."""

from norikv._request import Request


def test_a_cursor_is_sent_unchanged() -> None:
    """A node reads a token with an escaped marker as a plain key."""
    assert Request("GET", "/kv", {"cursor": "nkc1.a-_"}).target(None) == b"/kv?cursor=nkc1.a-_"
