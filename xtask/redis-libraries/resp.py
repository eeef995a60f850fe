"""A RESP2 client that keeps each reply's type and error code, which redis-py does not."""

import socket
from collections.abc import Sequence
from dataclasses import dataclass, field


@dataclass
class Error:
    """Two errors are equal if they have the same code."""

    code: str
    text: str = field(compare=False)


#: A `str` is a status, and `bytes` are a bulk string.
Reply = Error | str | bytes | int | list["Reply"] | None
Command = Sequence[str | int]


class Connection:
    def __init__(self, stream: socket.socket) -> None:
        stream.settimeout(60)
        self._stream = stream
        self._reader = stream.makefile("rb")

    def call(self, *words: str | int) -> Reply:
        return self.pipeline([words])[0]

    def pipeline(self, commands: Sequence[Command]) -> list[Reply]:
        self._stream.sendall(b"".join(map(_encode, commands)))
        return [self._read() for _ in commands]

    def _read(self) -> Reply:
        line = self._reader.readline().decode("latin-1")
        kind, rest = line[:1], line[1:-2]
        match kind:
            case "+":
                return rest
            case "-":
                code, _, text = rest.partition(" ")
                return Error(code, text)
            case ":":
                return int(rest)
            case "$" | "*" if rest == "-1":
                return None
            case "$":
                return self._reader.read(int(rest) + 2)[:-2]
            case "*":
                return [self._read() for _ in range(int(rest))]
        raise ConnectionError(f"expected a reply, got {line!r}")


def _encode(command: Command) -> bytes:
    words = [str(word).encode() for word in command]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(w), w) for w in words)
