"""A TCP proxy that lets a test act at a fixed point of a migration: after etcd has begun to send its snapshot."""

import contextlib
import socket
import socketserver
import threading
from collections.abc import Callable, Iterator

BBOLT_MAGIC = b"\xed\xda\x0c\xed"


@contextlib.contextmanager
def pausing_proxy(target: str, action: Callable[[], object], grpc_only: bool = False) -> Iterator[str]:
    """Yields an address that leads to `target`. Holds back the first snapshot until `action` has returned."""
    host, port = target.split(":")
    first = threading.Lock()

    def forward(source: socket.socket, sink: socket.socket) -> None:
        tail = b""
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if BBOLT_MAGIC in tail + data and first.acquire(blocking=False):
                    action()
                tail = (tail + data)[-len(BBOLT_MAGIC):]
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            if grpc_only and self.request.recv(3, socket.MSG_PEEK | socket.MSG_WAITALL) != b"PRI":
                return
            with socket.create_connection((host, int(port))) as upstream:
                requests = threading.Thread(target=forward, args=(self.request, upstream))
                requests.start()
                forward(upstream, self.request)
                requests.join()

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
