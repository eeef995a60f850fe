"""How a request's parameters are encoded."""

from norikv._request import Request


def test_a_cursor_that_looks_like_a_token_is_sent_as_a_plain_key() -> None:
    request = Request("GET", "/kv", {"prefix": b"nkc1.", "cursor": b"nkc1.a"})
    assert request.target(None) == b"/kv?prefix=nkc1.&cursor=%6Ekc1.a"
