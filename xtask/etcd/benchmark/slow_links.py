"""Delays the datagrams between the nodes of a `norikv dev` cluster. It needs no privileges."""

import asyncio
import re
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from multiprocessing import get_context
from pathlib import Path

from cluster import free_ports

HOST = "127.0.0.1"
#: By the port on which a node listens, the socket that has the address which its peers know.
Proxies = dict[int, socket.socket]


@contextmanager
def slow_links(directory: Path, delay: float) -> Iterator[None]:
    """Puts a proxy in front of each node of the stopped cluster in `directory`."""
    proxies: Proxies = {}
    configs = list(directory.glob("node-*/norikv.toml"))
    for config, port in zip(configs, free_ports(len(configs)), strict=True):
        text = config.read_text()
        setting, advertised = re.findall(rf'(quic = "{HOST}:(\d+)")', text)[0]
        text = text.replace(setting, f'quic = "{HOST}:{port}"', 1)
        config.write_text(f"{text}\n[advertise]\n{setting}\n")
        proxies[port] = socket.socket(type=socket.SOCK_DGRAM)
        proxies[port].bind((HOST, int(advertised)))
    # A thread would wait for the clients' interpreter lock.
    process = get_context("spawn").Process(target=serve, args=(proxies, delay), daemon=True)
    process.start()
    try:
        yield
    finally:
        process.kill()
        for proxy in proxies.values():
            proxy.close()


def serve(proxies: Proxies, delay: float) -> None:
    loop = asyncio.new_event_loop()

    def receive(receiver: int) -> None:
        datagram, (_, sender) = proxies[receiver].recvfrom(1 << 16)
        # It leaves through the sender's proxy, so that the response is delayed too.
        if sender in proxies:
            loop.call_later(delay, proxies[sender].sendto, datagram, (HOST, receiver))

    for port, proxy in proxies.items():
        loop.add_reader(proxy, receive, port)
    loop.run_forever()
