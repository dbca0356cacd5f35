"""Limits the CPU time, peer bandwidth or write capacity of a cluster on loopback, without privileges."""

import contextlib
import signal
import socket
import threading
import time
from collections.abc import Iterator

from auth_client import API, Caller
from server_process import Server, free_port

STOPPED_SECONDS, RUNNING_SECONDS = 0.064, 0.016
LINK_BYTES_PER_SECOND = 10_000_000 / 8
# The most transmission time that an idle or descheduled proxy makes up for.
LINK_BURST_SECONDS = 0.05
MAX_TXN_OPS = 128


def costly_transaction(server: Server, keys: int) -> bytes:
    """Stores `keys` keys and returns a writing transaction that compares them all, which every member must do."""
    with Caller(server) as caller:
        for first in range(0, keys, MAX_TXN_OPS):
            numbers = range(first, min(first + MAX_TXN_OPS, keys))
            caller.call("KV/Txn", success=[{"request_put": {"key": b"compared/%d" % n}} for n in numbers])
    compare = {"key": b"compared/", "range_end": b"compared0", "target": "VALUE", "result": "LESS", "value": b"x"}
    return API.TxnRequest(compare=[compare], success=[{"request_put": {"key": b"written"}}]).SerializeToString()


@contextlib.contextmanager
def limited_cpu(servers: list[Server]) -> Iterator[None]:
    """Lets the servers run for a fifth of the time, as a cgroup quota would."""
    done = threading.Event()

    def throttle() -> None:
        while servers and not done.is_set():
            for number, seconds in (signal.SIGSTOP, STOPPED_SECONDS), (signal.SIGCONT, RUNNING_SECONDS):
                for server in servers:
                    server.signal(number)
                time.sleep(seconds)

    thread = threading.Thread(target=throttle)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


@contextlib.contextmanager
def slow_peer_port(server: Server) -> Iterator[None]:
    """Puts a proxy at the peer URL of a server that has not started. Each connection passes 10 Mbit/s each way."""
    host, port = server.peer_address.split(":")
    target = (host, free_port())
    server.arguments.append(f"--listen-peer-urls=http://{host}:{target[1]}")
    with _link_socket() as listener:
        listener.bind((host, int(port)))
        listener.listen()

        def accept() -> None:
            with contextlib.suppress(OSError):
                while True:
                    threading.Thread(target=_proxy, args=(listener.accept()[0], target), daemon=True).start()

        threading.Thread(target=accept, daemon=True).start()
        try:
            yield
        finally:
            listener.shutdown(socket.SHUT_RDWR)


def _link_socket() -> socket.socket:
    """Has Ethernet's segment size and a small window. With loopback's, the kernel would buffer seconds of traffic."""
    result = socket.socket()
    result.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1460)
    result.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    result.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
    return result


def _proxy(accepted: socket.socket, target: tuple[str, int]) -> None:
    with accepted, _link_socket() as dialed, contextlib.suppress(OSError):
        dialed.connect(target)
        responses = threading.Thread(target=_forward, args=(dialed, accepted), daemon=True)
        responses.start()
        _forward(accepted, dialed)
        responses.join()


def _forward(source: socket.socket, sink: socket.socket) -> None:
    due = 0.0
    with contextlib.suppress(OSError):
        while data := source.recv(16 << 10):
            due = max(due, time.monotonic() - LINK_BURST_SECONDS) + len(data) / LINK_BYTES_PER_SECOND
            time.sleep(max(0.0, due - time.monotonic()))
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)  # also ends the opposite direction
