"""Many clients connect at once, to a member and to a relay. Usage: crowd_test.py TROUPE"""

import contextlib
import os
import re
import select
import signal
import socket
import ssl
import unittest

from tls_case import BINARY, TlsCase, read_to_end, wait_until  # Extends sys.path.

# isort: split
from relay_process import Relay

CROWD = 500


class ManualClient:
    """A TLS client without a socket. Its key exchange takes the server far longer than reading its messages."""

    def __init__(self, identity):
        context = identity.context()
        context.set_ecdh_curve("secp384r1")
        self.received, self.unsent = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.session = context.wrap_bio(self.received, self.unsent, server_hostname="127.0.0.1")
        self.advance(b"")
        self.hello = self.unsent.read()

    def advance(self, data):
        """Returns whether the client's side of the handshake is complete."""
        self.received.write(data)
        with contextlib.suppress(ssl.SSLWantReadError):
            self.session.do_handshake()
            return True
        return False


class AtMember(TlsCase):
    def serve(self, tls):
        if tls:
            self.server.secure(self.ca)
        # One CPU means one I/O thread and one TLS worker.
        self.server.use(["taskset", "--cpu-list", str(min(os.sched_getaffinity(0))), BINARY])
        self.enterContext(self.server)

    @contextlib.contextmanager
    def paused(self):
        """The server sees all that happens in this block at once."""
        self.server.signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.server.pid, os.WSTOPPED)
        yield
        self.server.signal(signal.SIGCONT)

    def accepted_crowd(self):
        crowd = [self.connect() for _ in range(CROWD)]
        wait_until(lambda: self.server.metric("troupe_edge_connections") > CROWD, "all to be accepted")
        return crowd

    def test_accepts_all_waiting_connections_in_one_round(self):
        self.serve(tls=False)
        with self.paused():
            first, *_ = (self.connect() for _ in range(CROWD))
            first.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
        accepted = re.search(rb"\ntroupe_edge_connections_accepted_total\S* (\d+)", read_to_end(first))
        self.assertGreaterEqual(int(accepted[1]), CROWD)

    def test_drops_the_handshakes_of_closed_connections(self):
        self.serve(tls=True)
        hello = ManualClient(self.alice).hello
        crowd = self.accepted_crowd()
        with self.paused():
            for connection in crowd:
                connection.sendall(hello)
                connection.shutdown(socket.SHUT_WR)
        wasted = sum(bool(read_to_end(connection)) for connection in crowd)
        self.assertLess(wasted, CROWD / 2)

    def test_finishes_a_begun_handshake_before_new_ones(self):
        self.serve(tls=True)
        client = ManualClient(self.alice)
        crowd = self.accepted_crowd()
        begun = self.connect()
        begun.sendall(client.hello)
        wait_until(lambda: client.advance(begun.recv(65536)), "the server's handshake messages")
        client.session.write(b"GET /version HTTP/1.0\r\n\r\n")
        # epoll lists sockets in the order in which they became readable.
        responses = self.enterContext(select.epoll())
        for connection in (*crowd, begun):
            responses.register(connection, select.EPOLLIN | select.EPOLLONESHOT)
        with self.paused():
            for connection in crowd:
                connection.sendall(client.hello)
            begun.sendall(client.unsent.read())
        self.assertTrue(begun.recv(1, socket.MSG_PEEK))
        order = [descriptor for descriptor, _ in responses.poll(60)]
        self.assertLess(order.index(begun.fileno()), CROWD / 2)


class AtRelay(AtMember):
    def setUp(self):
        super().setUp()
        self.server = Relay(BINARY, self.directory / "relay", [self.enterContext(self.server)])


if __name__ == "__main__":
    unittest.main()
