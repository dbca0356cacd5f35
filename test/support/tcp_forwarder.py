"""A TCP proxy on loopback, for a slow link or for a server that stands in front of a member."""

import contextlib
import queue
import socket
import socketserver
import threading
import time
from collections.abc import Callable, Iterator


def _copy(source: socket.socket, to: socket.socket, bytes_per_second: int,
          is_last: Callable[[bytes], bool] = lambda _: False) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(16384):
            if is_last(data):
                source.shutdown(socket.SHUT_RDWR)
                to.sendall(data)
                return
            to.sendall(data)
            if bytes_per_second:
                time.sleep(len(data) / bytes_per_second)
    with contextlib.suppress(OSError):
        to.shutdown(socket.SHUT_RDWR)


def _copy_delayed(source: socket.socket, to: socket.socket, seconds: float) -> None:
    in_flight: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()

    def receive() -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                in_flight.put((time.monotonic() + seconds, data))
        in_flight.put((0, b""))

    threading.Thread(target=receive, daemon=True).start()
    with contextlib.suppress(OSError):
        for due, data in iter(in_flight.get, (0, b"")):
            time.sleep(max(0, due - time.monotonic()))
            to.sendall(data)
    with contextlib.suppress(OSError):
        to.shutdown(socket.SHUT_RDWR)


@contextlib.contextmanager
def forwarder(upstream: str, admit: Callable[[socket.socket], bool] = lambda _: True,
              bytes_per_second: int = 0, loses_response: Callable[[bytes], bool] = lambda _: False,
              delay_seconds: float = 0, upload_bytes_per_second: int = 0) -> Iterator[str]:
    """Yields its address. `admit` may talk to each client first, and returns whether to forward the connection.

    `bytes_per_second` limits what each client receives, and `upload_bytes_per_second` what it sends. If
    `loses_response` is true for bytes of a client, the server gets them, and the client is disconnected.
    `delay_seconds` delays each direction, and excludes those options.
    """
    host, port = upstream.rsplit(":", 1)

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            if not admit(self.request):
                return
            with contextlib.suppress(ConnectionRefusedError), socket.create_connection((host, int(port))) as server:
                for each in (server, self.request):
                    each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                if delay_seconds:
                    copy, up, down = _copy_delayed, (delay_seconds,), (delay_seconds,)
                else:
                    copy, up, down = _copy, (upload_bytes_per_second, loses_response), (bytes_per_second,)
                requests = threading.Thread(target=copy, args=(self.request, server, *up), daemon=True)
                requests.start()
                copy(server, self.request, *down)
                requests.join()

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as listener:
        listener.daemon_threads = True
        threading.Thread(target=listener.serve_forever, args=(0.02,)).start()
        try:
            yield f"127.0.0.1:{listener.server_address[1]}"
        finally:
            listener.shutdown()
