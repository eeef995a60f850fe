"""A gRPC client, for the workloads that etcd's `benchmark` lacks."""

import time
from collections.abc import Iterable, Iterator
from queue import SimpleQueue
from typing import Any

import grpc

# grpcio-tools compiles the file, which must be on `sys.path`. It has no services.
rpc = grpc.protos("rpc.proto")

CHANNEL_OPTIONS = [
    ("grpc.max_receive_message_length", -1),
    # Each channel gets a connection of its own.
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.enable_http_proxy", 0),
]


class Client:
    """One connection to etcd, or to the namespace `default`."""

    def __init__(self, endpoint: str) -> None:
        self.channel = grpc.insecure_channel(endpoint, CHANNEL_OPTIONS)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.channel.close()

    def is_ready(self) -> bool:
        try:
            self.range(key=b"key")
        except grpc.RpcError:
            return False
        return True

    def call(self, method: str, request: Any) -> bytes:
        send = self.channel.unary_unary(f"/etcdserverpb.KV/{method}")
        return send(request.SerializeToString(), timeout=120)

    def range(self, **fields: object) -> Any:
        return rpc.RangeResponse.FromString(self.call("Range", rpc.RangeRequest(**fields)))

    def put_all(self, items: Iterable[tuple[bytes, bytes]]) -> int:
        """Returns the revision."""
        puts = [{"request_put": {"key": key, "value": value}} for key, value in items]
        response = self.call("Txn", rpc.TxnRequest(success=puts))
        return int(rpc.TxnResponse.FromString(response).header.revision)

    def watch(self, keys: list[bytes], start: int, events: int, one_by_one: bool) -> None:
        """Watches each key on one stream, until all watchers exist and `events` have arrived."""
        requests: SimpleQueue[bytes | None] = SimpleQueue()
        waiting = [
            rpc.WatchRequest(create_request={"key": key, "start_revision": start}) for key in keys
        ]
        open_stream = self.channel.stream_stream("/etcdserverpb.Watch/Watch")
        responses = open_stream(iter(requests.get, None), timeout=120)
        try:
            starting = 0
            while waiting or starting or events:
                while waiting and not (one_by_one and starting):
                    requests.put(waiting.pop().SerializeToString())
                    starting += 1
                response = rpc.WatchResponse.FromString(next(responses))
                if response.canceled:
                    raise RuntimeError(f"a watcher was cancelled: {response}")
                starting -= response.created
                events -= len(response.events)
        finally:
            requests.put(None)
            responses.cancel()

    def time_events(self, key: bytes, puts: int) -> list[float]:
        """Puts a watched `key`, and returns the seconds from each put's start to its event."""
        requests: SimpleQueue[bytes | None] = SimpleQueue()
        requests.put(rpc.WatchRequest(create_request={"key": key}).SerializeToString())
        open_stream = self.channel.stream_stream("/etcdserverpb.Watch/Watch")
        responses = open_stream(iter(requests.get, None), timeout=120)
        send = self.channel.unary_unary("/etcdserverpb.KV/Put")
        request, times = rpc.PutRequest(key=key).SerializeToString(), []
        try:
            # The first response confirms the watcher.
            next(responses)
            for _ in range(puts):
                began = time.perf_counter()
                put = send.future(request, timeout=120)
                response = next(responses)
                times.append(time.perf_counter() - began)
                put.result()
                if len(rpc.WatchResponse.FromString(response).events) != 1:
                    raise RuntimeError("a response does not have the put's event")
        finally:
            requests.put(None)
            responses.cancel()
        return times

    def list_prefix(self, prefix: bytes, page_keys: int = 0) -> Iterator[Any]:
        """Reads all pages at the revision of the first, as Kubernetes does. 0 means one page."""
        start, revision = prefix, 0
        while True:
            page = self.range(
                key=start, range_end=prefix + b"\xff", limit=page_keys, revision=revision
            )
            yield from page.kvs
            if not page.more:
                return
            start, revision = page.kvs[-1].key + b"\0", revision or page.header.revision
