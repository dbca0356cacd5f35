"""HTTP from a shell: bare LF line ends and half-closed sockets, on every kind of port, and beside etcd.

usage: typed_http_test.py TROUPE
"""

import contextlib
import json
import pathlib
import re
import socket
import ssl
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from auth_client import Caller
from deadlines import PATIENCE_SECONDS
from pki import Authority
from relay_process import Relay
from server_process import ETCD, Server, free_port, wait_until

TROUPE = sys.argv.pop(1)
HEALTH = b"GET /health HTTP/1.1\nHost: h\n\n"
LAST = b"GET /health HTTP/1.0\n\n"
LOCK_QUEUE = {"key": b"l/", "range_end": b"l0"}


def post(path, **fields):
    body = json.dumps(fields).encode()
    return b"POST %s HTTP/1.1\nHost: h\nContent-Length: %d\n\n%s" % (path.encode(), len(body), body)


PUT = post("/v3/kv/put", key="YQ==", value="Yg==")


def connect(address):
    host, port = address.split(":")
    return socket.create_connection((host, int(port)), PATIENCE_SECONDS)


def read_all(connection):
    return b"".join(iter(lambda: connection.recv(1 << 16), b""))


def statuses(responses):
    return [int(code) for code in re.findall(rb"HTTP/1\.[01] (\d+)", responses)]


def exchange(address, request, half_close=True):
    with connect(address) as connection:
        connection.sendall(request)
        if half_close:
            connection.shutdown(socket.SHUT_WR)
        return read_all(connection)


def tls_exchange(address, context, request, notify, fin):
    """Sends the request together with the last handshake message, then close_notify, FIN or both."""
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    session = context.wrap_bio(incoming, outgoing, server_hostname="127.0.0.1")
    with connect(address) as connection:
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                session.do_handshake()
                break
            connection.sendall(outgoing.read())
            if not incoming.write(connection.recv(1 << 16)):
                raise ConnectionError("closed during the handshake")
        session.write(request)
        if notify:
            with contextlib.suppress(ssl.SSLWantReadError):
                session.unwrap()
        connection.sendall(outgoing.read())
        if fin:
            connection.shutdown(socket.SHUT_WR)
        incoming.write(read_all(connection))
    received = b""
    with contextlib.suppress(ssl.SSLZeroReturnError, ssl.SSLWantReadError):
        while piece := session.read():
            received += piece
    return received


class TypedHttp(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-http-")))
        cls.metrics = f"127.0.0.1:{free_port()}"
        flags = [f"--listen-metrics-urls=http://{cls.metrics}"]
        cls.member = cls.enterClassContext(Server(TROUPE, cls.directory / "member", flags))
        cls.relay = cls.enterClassContext(Relay(TROUPE, cls.directory / "relay", [cls.member]))
        cls.grpc = cls.enterClassContext(Caller(cls.member))

    def test_accepts_what_etcd_accepts(self):
        etcd = self.enterContext(Server(ETCD, self.directory / "etcd"))
        head = b"POST /v3/kv/range HTTP/1.1\r\nHost: h\r\n"
        for request in (
            b"",
            HEALTH,
            PUT + b"\r\n" + PUT + b"\n",
            b"GET /health HTTP/1.2\nhOsT:h\nConnection: keep alive\n\n",
            b"GET HTTPS://h/%68ealth HTTP/1.1\nHost: h\n\n",
            b"POST /v3/maintenance/status HTTP/1.1\nHost: h\n\n",
            head + b'Transfer-Encoding: Chunked\r\n\r\ne;a=b\r\n{"key":"YQ=="}\r\n0\r\nA: b\r\n\r\n',
        ):
            with self.subTest(request=request):
                found = [statuses(exchange(each.address, request + LAST, False)) for each in (etcd, self.member)]
                self.assertEqual(found, [[200] * (request.count(b" HTTP/1.") + 1)] * 2)

    def test_answers_a_half_closed_client_on_every_port(self):
        self.assertEqual(statuses(exchange(self.metrics, HEALTH + b"GET /metrics HTTP/1.0\n\n")), [200, 200])
        for server in self.member, self.relay:
            self.assertEqual(statuses(exchange(server.address, PUT + HEALTH + PUT + b"\n")), [200] * 3)

    def test_answers_a_half_closed_client_over_tls(self):
        authority = Authority(self.directory / "pki")
        metrics = f"127.0.0.1:{free_port()}"
        member = Server(TROUPE, self.directory / "tls", [f"--listen-metrics-urls=https://{metrics}"])
        self.enterContext(member.secure(authority, mutual=False, peers=False))
        relay = self.enterContext(Relay(TROUPE, self.directory / "tls-relay", [self.member]).secure(authority, False))
        for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
            context = member.tls.context()
            context.maximum_version = version
            for address, request in (member.address, PUT), (relay.address, PUT), (metrics, HEALTH):
                for notify, fin in (True, True), (True, False), (False, True):
                    with self.subTest(version=version, address=address, notify=notify, fin=fin):
                        self.assertEqual(statuses(tls_exchange(address, context, request, notify, fin)), [200])

    def test_sends_a_large_response_whole(self):
        self.grpc.call("KV/Put", key=b"big", value=bytes(1_200_000))
        responses = exchange(self.member.address, post("/v3/kv/range", key="Ymln") * 8)
        self.assertEqual(responses.count(b"A" * 1_600_000), 8)

    def test_finite_streams_reach_a_half_closed_client(self):
        lease = self.grpc.call("Lease/LeaseGrant", TTL=600).ID
        self.assertIn(b'"TTL":"600"', exchange(self.member.address, post("/v3/lease/keepalive", ID=lease)))

    def test_watch_of_a_closed_client_ends(self):
        request = post("/v3/watch", create_request={"key": "dw=="})
        self.assertTrue(exchange(self.member.address, request).endswith(b'"context canceled"}}\n\r\n0\r\n\r\n'))
        self.wait_for_watches(0)
        with connect(self.member.address) as connection:
            connection.sendall(request)
            self.wait_for_watches(1)
        self.wait_for_watches(0)

    def wait_for_watches(self, count):
        """Counts all but the relay's own."""
        wait_until(lambda: self.member.metric("etcd_debugging_mvcc_watcher_total") == count + 1, f"{count} watches")

    def test_lock_wait_of_a_closed_client_ends(self):
        def lock():
            return post("/v3/lock/lock", name="bA==", lease=self.grpc.call("Lease/LeaseGrant", TTL=600).ID)

        def wait_for_queue(length):
            wait_until(lambda: self.grpc.call("KV/Range", **LOCK_QUEUE).count == length, f"{length} in the queue")

        self.grpc.call("Lock/Lock", name=b"l", lease=self.grpc.call("Lease/LeaseGrant", TTL=600).ID)
        for server in self.member, self.relay:
            with connect(server.address) as connection:
                connection.sendall(lock())
                wait_for_queue(2)
            wait_for_queue(1)
        self.assertEqual(statuses(exchange(self.member.address, lock())), [503])
        wait_for_queue(1)

    def test_redirects_a_doubled_slash(self):
        response = exchange(self.member.address, PUT.replace(b"/v3", b"//v3"))
        self.assertEqual(statuses(response), [307])
        self.assertIn(b"\r\nLocation: /v3/kv/put\r\n", response)

    def test_says_base64(self):
        for value in "hello", "bar", 7:
            response = exchange(self.member.address, post("/v3/kv/put", key="YQ==", value=value))
            self.assertEqual(statuses(response), [400])
            self.assertIn(b"invalid value for field value: expected a base64 string", response)


if __name__ == "__main__":
    unittest.main()
