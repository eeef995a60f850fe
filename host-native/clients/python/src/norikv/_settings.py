"""Finds a client's nodes, token and authority: in the arguments, the environment, or a folder.

Invariant: no message and no `repr` quotes the token.
"""

import ipaddress
import os
import re
import ssl
import sys
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

from ._errors import TOKEN_LIKE, invalid

if sys.version_info >= (3, 11):
    import tomllib
else:
    import tomli as tomllib

FilePath = str | os.PathLike[str]

_ENDPOINT = re.compile(
    r"(?:(https?)://)?(\[[0-9a-f:.]+\]|[a-z0-9_-]{1,63}(?:\.[a-z0-9_-]{1,63})*\.?)"
    r"(?::([0-9]{1,5}))?/?"
)
_DEFAULT_PORTS = {"http": 80, "https": 443}


@dataclass(frozen=True)
class Endpoint:
    scheme: str
    host: str
    port: int

    @property
    def authority(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return host if self.port == _DEFAULT_PORTS[self.scheme] else f"{host}:{self.port}"

    def __str__(self) -> str:
        return f"{self.scheme}://{self.authority}"


@dataclass(frozen=True)
class Settings:
    urls: list[Endpoint]
    tls: ssl.SSLContext
    token: str | None = field(repr=False)


def discover(
    endpoints: str | Iterable[str] | None,
    token: str | None,
    ca: FilePath | None,
    allow_plaintext_token: bool,
) -> Settings:
    """Fills in the missing arguments, and checks them all."""
    if endpoints is None:
        endpoints = os.environ.get("NORIKV_ENDPOINTS", "").strip() or None
    if token is None:
        token = os.environ.get("NORIKV_TOKEN") or None
    if ca is None:
        ca = os.environ.get("NORIKV_CA") or None
    if endpoints is None:
        # The folder's token is an admin's, so it goes only to the folder's own nodes.
        folder = Path(os.environ.get("NORIKV_DATA_DIR") or "norikv-data").absolute()
        endpoints = _members(folder)
        if token is None and (folder / "token").exists():
            token = _read(folder / "token")
        if ca is None and token is not None:
            own = (folder / name / "ca.crt" for name in ("authority", "tls"))
            ca = next((path for path in own if path.exists()), None)

    if isinstance(endpoints, str):
        endpoints = [part for part in endpoints.split(",") if part.strip()]
    urls = list(dict.fromkeys(_url(endpoint, ca is not None) for endpoint in endpoints))
    if not urls:
        raise invalid("the list of endpoints is empty", "specify at least one node")
    if token is not None:
        token = token.strip() if isinstance(token, str) else ""
        if not re.fullmatch(r"norikv_[0-9a-fA-F]{8}_[A-Za-z0-9_-]{43}", token):
            raise invalid(
                "the token is malformed", "a token starts with `norikv_` and is 59 characters long"
            )
        for url in urls:
            if url.scheme == "http" and not (allow_plaintext_token or _is_loopback(url.host)):
                raise invalid(
                    f"the token would be sent to {url} in plain text",
                    "use TLS with `ca` or NORIKV_CA, or pass allow_plaintext_token=True",
                )
    return Settings(urls, _trusting(ca), token)


def _url(endpoint: str, has_ca: bool) -> Endpoint:
    text = str(endpoint).strip().lower()
    # An endpoint with a user name may hold a secret.
    shown = "an endpoint" if "@" in text else f"the endpoint {endpoint!r}"
    malformed = invalid(f"{shown} is malformed", "use HOST:PORT, [IPV6]:PORT or https://HOST")
    match = _ENDPOINT.fullmatch(text)
    if match is None or TOKEN_LIKE.search(text) or not (match[1] or match[3]):
        raise malformed
    scheme = match[1] or ("https" if has_ca else "http")
    if scheme == "https" and not has_ca:
        raise invalid(f"{shown} needs the cluster's `authority/ca.crt`", "set `ca` or NORIKV_CA")
    host, port = match[2].strip("[]"), int(match[3] or _DEFAULT_PORTS[scheme])
    try:
        if match[2].startswith("["):
            ipaddress.IPv6Address(host)
        elif re.fullmatch(r"[0-9]+(\.[0-9]+){3}", host):
            ipaddress.IPv4Address(host)
    except ValueError:
        raise malformed from None
    if not 0 < port < 65536:
        raise malformed
    return Endpoint(scheme, host, port)


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def _trusting(ca: FilePath | None) -> ssl.SSLContext:
    """A context that trusts only the authorities in `ca`, and none of the system's."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if ca is not None:
        try:
            context.load_verify_locations(ca)
        except (OSError, TypeError, ValueError) as why:
            message = f"cannot load certificates from {ca!s:.200}: {why}"
            raise invalid(message, "specify the path of the cluster's `authority/ca.crt`") from None
    return context


def _members(folder: Path) -> list[str]:
    """The client addresses in a folder of `norikv dev` or `norikv init`, or of one node."""
    files = [*folder.glob("norikv.toml"), *sorted(folder.glob("node-[0-9]*/norikv.toml"))]
    if not files:
        raise invalid(
            f"there is no cluster in {folder}",
            "start one with `norikv dev`, pass endpoints, or set NORIKV_ENDPOINTS",
        )
    configured = [_address(path) for path in files]
    try:
        members = tomllib.loads((folder / "members").read_text("utf-8"))
        kept = [address for address in configured if address not in members["removed"]]
        return [*kept, *members["joined"]] or configured
    except (OSError, ValueError, KeyError, TypeError):
        # The file is only a hint.
        return configured


def _address(path: Path) -> str:
    try:
        node = tomllib.loads(_read(path))
        return str(node.get("advertise", {}).get("http") or node["http"])
    except (tomllib.TOMLDecodeError, KeyError, AttributeError) as why:
        raise invalid(f"{path} has no readable `http` address: {why}", "repair the file") from None


def _read(path: Path) -> str:
    try:
        return path.read_text("utf-8", "replace")
    except OSError as why:
        raise invalid(f"cannot read {path}: {why.strerror}", "check its permissions") from None
