import ssl
import traceback
from pathlib import Path
from typing import Any

import pytest
import trustme

import norikv
from conftest import Connect, MakeNode
from mocks import TOKEN, Answer, value, written


def authority(path: Path, name: str = "cluster.norikv") -> ssl.SSLContext:
    """Writes a new authority to `path`, and returns a server's context for `name`."""
    issuer, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    path.parent.mkdir(parents=True, exist_ok=True)
    issuer.cert_pem.write_to_path(path)
    issuer.issue_cert(name).configure_cert(context)
    return context


def folder(*configurations: str) -> Path:
    for number, text in enumerate(configurations, 1):
        Path(f"norikv-data/node-{number}").mkdir(parents=True)
        Path(f"norikv-data/node-{number}/norikv.toml").write_text(text)
    return Path("norikv-data")


def test_folder_of_dev_gives_nodes_token_and_authority(node: MakeNode) -> None:
    secure = node(written(), tls=authority(Path("norikv-data/authority/ca.crt")))
    (folder(f'http = "{secure.address}"') / "token").write_text(TOKEN + "\n")
    with norikv.Client() as db:
        db.put("k", "v")
    assert secure.seen[0].headers["authorization"] == f"Bearer {TOKEN}"


def test_folder_follows_advertised_addresses_and_members() -> None:
    data = folder('http = "a:1"', 'http = "0.0.0.0:2"\n[advertise]\nhttp = "b:2"')
    (data / "members").write_text("damaged")
    assert norikv.Client().endpoints == ["http://a:1", "http://b:2"]
    (data / "members").write_text('revision = 3\njoined = ["c:3"]\nremoved = ["a:1"]')
    assert norikv.Client().endpoints == ["http://b:2", "http://c:3"]


def test_arguments_beat_the_environment_which_beats_the_folder(
    node: MakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    named = node(written())
    (folder('http = "a:1"') / "token").write_text(TOKEN)
    monkeypatch.setenv("NORIKV_ENDPOINTS", f" {named.address}, ")
    assert norikv.Client("[::1]:2").endpoints == ["http://[::1]:2"]
    with norikv.Client() as db:
        db.put("k", "v")
    assert "authorization" not in named.seen[0].headers


def test_missing_or_damaged_folder_is_named() -> None:
    with pytest.raises(norikv.Invalid, match=r"no cluster in .*norikv-data"):
        norikv.Client()
    folder("http =")
    with pytest.raises(norikv.Invalid, match=r"node-1.norikv\.toml"):
        norikv.Client()


# A client that makes no call opens no connection.
@pytest.mark.parametrize("host", ["db.example", "192.0.2.1", "127.0.0.1.example", "[2001:db8::1]"])
def test_token_needs_tls_beyond_loopback(host: str) -> None:
    authority(Path("ca.crt"))
    for endpoint, ca in [(f"{host}:1", None), (f"http://{host}:1", "ca.crt")]:
        with pytest.raises(norikv.Invalid, match="plain text"):
            norikv.Client(["127.0.0.1:1", endpoint], token=TOKEN, ca=ca)
    norikv.Client(f"{host}:1", token=TOKEN, ca="ca.crt")
    norikv.Client(f"{host}:1", token=TOKEN, allow_plaintext_token=True)
    norikv.Client("localhost:1,127.0.0.2:1,[::1]:1", token=TOKEN)


@pytest.mark.parametrize(
    "arguments",
    [
        *({"endpoints": bad} for bad in ["", "a", "a:0", "a:65536", "::1:7", "a:1/kv", "[:]:1"]),
        *({"endpoints": bad} for bad in ["ftp://a:1", "https://a:1", f"u:{TOKEN}@a:1", TOKEN]),
        *({"token": bad} for bad in ["", TOKEN + "\r\nX: y", TOKEN[:-1], TOKEN.encode()]),
        *({"ca": bad} for bad in ["", "missing.crt", __file__, TOKEN]),
        {"endpoints": f"{TOKEN}:1"},
        *({"timeout": bad} for bad in [0, -1, float("nan"), None]),
    ],
)
def test_bad_setting_is_refused_without_quoting_the_token(arguments: dict[str, Any]) -> None:
    with pytest.raises(norikv.Invalid) as raised:
        norikv.Client(**{"endpoints": "127.0.0.1:1", **arguments})
    assert TOKEN[-20:] not in "".join(traceback.format_exception(raised.value))


@pytest.mark.parametrize("name", ["127.0.0.1", "cluster.norikv"])
def test_certificate_may_name_the_host_or_the_cluster(
    connect: Connect, node: MakeNode, name: str
) -> None:
    secure = node(value(b"v"), tls=authority(Path("ca.crt"), name))
    assert connect(secure, ca="ca.crt").get("k") == b"v"


def test_other_name_or_authority_gets_no_request(connect: Connect, node: MakeNode) -> None:
    misnamed = node(written(), tls=authority(Path("ca.crt"), "db.example"))
    foreign = node(written(), tls=authority(Path("other.crt")))
    with pytest.raises(norikv.Invalid, match="trusted certificate") as raised:
        connect(misnamed, foreign, ca="ca.crt", token=TOKEN).put("k", "v")
    assert raised.value.applied == "no"
    assert misnamed.seen == foreign.seen == []


def test_token_goes_to_no_proxy_redirect_or_message(
    connect: Connect, node: MakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    other = node(value(b"v"))
    for name in ("http_proxy", "all_proxy"):
        monkeypatch.setenv(name, f"http://{other.address}")
    monkeypatch.setenv("no_proxy", "")
    moved = node(Answer(TOKEN.encode(), 307, {"Location": f"http://{other.address}/"}))
    db = connect(moved, token=TOKEN)
    with pytest.raises(norikv.Error, match=r"status 307 \(bad_response") as raised:
        db.get("k")
    assert other.seen == []
    assert TOKEN not in repr(raised.value) + repr(db._inner)


def test_scheme_without_a_port_means_its_default_port() -> None:
    authority(Path("ca.crt"))
    db = norikv.Client("https://a,a:443,http://[::1]/,http://[::1]:80", ca="ca.crt")
    assert db.endpoints == ["https://a", "http://[::1]"]
