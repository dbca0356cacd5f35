"""The loads of compare_etcd's rows that troupe-bench has no command for. Each returns latencies in microseconds."""

import contextlib
import os
import queue
import time
from collections.abc import Callable, Iterator
from typing import Any

import measure
from auth_client import API, Caller
from etcd_api import Client
from server_process import Server

# Calls its second argument before and after the measured phase.
Load = Callable[[Server, Callable[[], None]], list[float]]


@contextlib.contextmanager
def watch_stream(server: Server) -> Iterator[tuple[Callable[..., None], Iterator[Any]]]:
    """Yields a function that sends a WatchRequest with the given fields, and the responses."""
    requests: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
    with contextlib.closing(Client(server.address, [("grpc.max_receive_message_length", -1)])) as client:
        call = client.stream("Watch/Watch", iter(requests.get, None), timeout=10 * measure.PATIENCE_SECONDS)
        try:
            yield (lambda **fields: requests.put(API.WatchRequest(**fields).SerializeToString()),
                   map(API.WatchResponse.FromString, call))
        finally:
            requests.put(None)


def progress_requests(watches: int, requests: int) -> Load:
    """Requests progress, one request at a time, on a stream with so many watches."""

    def load(server: Server, at_boundary: Callable[[], None]) -> list[float]:
        latencies = []
        with watch_stream(server) as (send, responses):
            for number in range(watches):
                send(create_request={"key": b"watched/%08d" % number})
            if not all(next(responses).created for _ in range(watches)):
                raise measure.LoadFailed("a watch was not created")
            at_boundary()
            for _ in range(requests):
                begin = time.monotonic()
                send(progress_request={})
                if next(responses).watch_id != -1:
                    raise measure.LoadFailed("the response to a progress request is not for the whole stream")
                latencies.append((time.monotonic() - begin) * 1e6)
            at_boundary()
        return latencies

    return load


def cold_watch(transactions: int, puts: int = 100) -> Load:
    """Fills an empty store in key order, restarts it, and watches all its events.

    etcd is fastest with at most 1,000 revisions: for each further thousand, it reads all later events again.
    """
    events = transactions * puts

    def load(server: Server, at_boundary: Callable[[], None]) -> list[float]:
        with Caller(server) as caller:
            for first in range(0, events, puts):
                caller.call("KV/Txn", success=[{"request_put": {"key": b"key/%08d" % key, "value": os.urandom(256)}}
                                               for key in range(first, first + puts)])
        server.stop()
        server.start()
        server.wait_ready()
        at_boundary()
        begin, revisions = time.monotonic(), list[int]()
        with watch_stream(server) as (send, responses):
            send(create_request={"key": b"\0", "range_end": b"\0", "start_revision": 1})
            while len(revisions) < events:
                revisions += [event.kv.mod_revision for event in next(responses).events]
            latency = (time.monotonic() - begin) * 1e6
            at_boundary()
        if revisions != [2 + number // puts for number in range(events)]:
            raise measure.LoadFailed("the watch missed or repeated an event")
        return [latency]

    return load
