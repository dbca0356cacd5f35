"""The peer port of real members: its HTTP pages, proxies in front of it, and members that join through it.

Usage: peer_port_test.py TROUPE
"""

import contextlib
import http.client
import json
import os
import socket
import socketserver
import sys
import threading
import unittest

from running_cluster import Running, until

# isort: split
from auth_client import Caller
from deadlines import PATIENCE_SECONDS
from pki import Authority, Identity
from server_process import ETCD, Server, founding, free_port

PROGRAM = os.path.abspath(sys.argv.pop(1))
HTTP_ERROR = "the peer answered with HTTP"


def connect(address):
    host, port = address.split(":")
    return socket.create_connection((host, int(port)), PATIENCE_SECONDS)


def fetch(member, path, method="GET", tls=None, body=None):
    """Returns the response of the peer port, and its body."""
    connection = (http.client.HTTPSConnection(member.peer_address, timeout=PATIENCE_SECONDS,
                                              context=tls.context()) if tls
                  else http.client.HTTPConnection(member.peer_address, timeout=PATIENCE_SECONDS))
    with contextlib.closing(connection):
        connection.request(method, path, body)
        response = connection.getresponse()
        return response, response.read()


def listed(member, tls=None):
    """The members by name; empty until the port answers."""
    with contextlib.suppress(OSError):
        response, body = fetch(member, "/members", tls=tls)
        if response.status == 200:
            return {each.get("name"): each for each in json.loads(body)}
    return {}


def exchange(member, *pieces):
    with connect(member.peer_address) as client, contextlib.suppress(ConnectionResetError, BrokenPipeError):
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for piece in pieces:
            client.sendall(piece)
        return client.makefile("rb").read()
    return b""


def log_lines(member, text):
    return [line for line in member.log_path.read_text().splitlines() if text in line]


class Case(Running):
    program = PROGRAM

    def caller(self, member):
        return self.enterContext(Caller(member))

    def serve(self, handler):
        """Returns the URL of a TCP server that runs until the test ends."""
        server = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler))
        server.daemon_threads = True
        server.handle_error = lambda *_: None  # members reset connections
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_address[1]}"

    def add_learner(self, caller, url):
        return caller.call("Cluster/MemberAdd", peerURLs=[url], isLearner=True).member.ID


class Pages(Case):
    def test_responses_equal_those_of_etcd(self):
        member = Server(PROGRAM, self.directory / "troupe")
        etcd = Server(ETCD, self.directory / "etcd")
        etcd.address, etcd.peer_address = member.address, member.peer_address
        requests = [("GET", "/members"), ("GET", "/members?a=b"), ("GET", f"{member.peer_url}/members"),
                    ("GET", "/"), ("GET", "/health"), ("GET", "/members/"), ("POST", "/members"),
                    ("HEAD", "/version"), ("DELETE", "/version")]
        learner_url = f"http://127.0.0.1:{free_port()}"

        def observe(server):
            with server, Caller(server) as caller:
                learner = self.add_learner(caller, learner_url)
                until(lambda: len(listed(server)) == 2, "the learner")
                result = {}
                for method, path in requests:
                    response, body = fetch(server, path, method, body=b"x" * 9000 if method == "POST" else None)
                    if response.status == 200:  # the learner's id, and so its position, is random
                        body = sorted(body.replace(b"%d" % learner, b"0")[2:-3].split(b"},{")), body[-3:]
                    headers = [response.getheader(name) for name in ("Content-Type", "Allow", "X-Etcd-Cluster-ID")]
                    result[method, path] = response.status, headers, body
                self.assertEqual(fetch(server, "/version")[1], caller.page("/version")[1])
                return result

        self.maxDiff = None
        self.assertEqual(observe(member), observe(etcd))

    def test_members_are_listed_without_a_quorum(self):
        first, second = members = founding(2, PROGRAM, self.directory)
        self.addCleanup(members.kill)
        first.start()
        initial = until(lambda: listed(first), first.log_tail)
        self.assertEqual({name: (each["peerURLs"], each.get("clientURLs")) for name, each in initial.items()},
                         {each.name: ([each.peer_url], None) for each in members})
        second.start()
        until(lambda: all("clientURLs" in each for each in listed(first).values()), "the published URLs")
        second.kill()
        until(lambda: first.metric("etcd_server_has_leader") == 0, first.log_tail)
        self.assertEqual(listed(first)[second.name]["clientURLs"], [second.url])

    def test_short_split_malformed_and_unfinished_requests(self):
        (member,) = self.found(1)
        with connect(member.peer_address) as unfinished:
            unfinished.sendall(b"GET /version HTTP/1.1\r\n")
            for request in (b"GET /version HTTP/1.0\n\n", b"GET /version HTTP/1.1\r\nHost: a\r\n\r\n"):
                self.assertIn(b'"etcdserver"', exchange(member, request))
                self.assertIn(b'"etcdserver"', exchange(member, *(bytes([each]) for each in request)))
            for request in (b"GET\r\n\r\n", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"):
                self.assertTrue(exchange(member, request).startswith(b"HTTP/1.1 400 "))
            self.assertEqual(exchange(member, b"GET /version HTTP/1.1\r\nA: " + b"a" * 40_000 + b"\r\n\r\n"), b"")
            # An earlier release sends this, and takes a peer for etcd if the response has the header.
            response = exchange(member, b"GET /members HTTP/1.0\r\n\r\n")
            self.assertIn(b"peerURLs", response)
            self.assertNotIn(b"x-etcd-cluster-id", response.lower())
            self.assertEqual(unfinished.recv(1), b"")

    def test_pages_need_the_certificate_that_a_peer_needs(self):
        ours, theirs = Authority(self.directory / "ours"), Authority(self.directory / "theirs")
        member = self.enterContext(Server(PROGRAM, self.directory / "m1").secure(ours))
        self.assertEqual(list(listed(member, ours.issue("peer"))), [member.name])
        foreign = theirs.issue("foreign")
        for refused in (None, ours.anonymous(), ours.issue("elsewhere", hosts=["10.9.9.9"]),
                        Identity(ours.root, foreign.certificate, foreign.key)):
            with self.subTest(refused), self.assertRaises((OSError, http.client.HTTPException)):
                fetch(member, "/version", tls=refused)


class Proxies(Case):
    def test_a_link_reports_a_proxy_that_refuses_the_handshake(self):
        class Refusing(socketserver.BaseRequestHandler):
            def handle(self):
                self.request.recv(4096)
                self.request.sendall(b"HTTP/1.1 400 Bad Request\r\nServer: nginx\r\nContent-Length: 0\r\n\r\n")
                self.request.recv(4096)

        (member,) = self.found(1)
        self.add_learner(self.caller(member), self.serve(Refusing))
        self.assertIn("plain TCP forwarding", until(lambda: log_lines(member, HTTP_ERROR), member.log_tail)[0])

    def test_a_start_reports_a_proxy_that_waits_for_a_request_line(self):
        (first,) = self.found(1)

        class Forwarding(socketserver.StreamRequestHandler):
            def handle(self):
                if not self.rfile.read(4).startswith(b"GET "):
                    self.rfile.read()
                    return
                self.wfile.write(exchange(first, b"GET ", self.rfile.readline(), b"Host: upstream\r\n\r\n"))
                self.rfile.read()

        second = self.joiner("m2", [])
        second.initial_cluster += f",m1={self.serve(Forwarding)}"
        second.start()
        until(lambda: log_lines(second, HTTP_ERROR), second.log_tail)
        self.assertFalse(log_lines(second, "is etcd"))


class Joining(Case):
    def test_a_member_with_the_url_of_a_removed_one_does_not_dial_itself(self):
        (first,) = self.found(1)
        caller, second = self.caller(first), self.joiner("m2", [first])
        removed = self.add_learner(caller, second.peer_url)
        for _ in range(20):  # so that the log with the removed member takes many appends
            caller.call("KV/Put", key=b"k", value=b"v" * 500_000)
        caller.call("Cluster/MemberRemove", ID=removed)
        self.add_learner(caller, second.peer_url)
        self.start([second])
        self.assertEqual(log_lines(second, f'"remote-peer-id":"{removed:x}"'), [])
        self.assertEqual(log_lines(second, '"level":"error"'), [])

    def test_status_lists_an_error_until_the_member_has_caught_up(self):
        (first,) = self.found(1)
        caller, second, is_open = self.caller(first), self.joiner("m2", [first]), threading.Event()
        self.addCleanup(is_open.set)
        listen_address = second.peer_address

        def forward(source, sink):
            with contextlib.suppress(OSError):
                passed = 0
                while data := source.recv(4096):
                    passed += len(data)
                    if passed > 100_000:
                        is_open.wait()
                    sink.sendall(data)
                sink.shutdown(socket.SHUT_RDWR)

        class Throttling(socketserver.BaseRequestHandler):
            def handle(self):
                with connect(listen_address) as upstream:
                    threading.Thread(target=forward, args=(upstream, self.request), daemon=True).start()
                    forward(self.request, upstream)

        url = self.serve(Throttling)
        second.arguments.append(f"--listen-peer-urls={second.peer_url}")
        second.peer_address = url.removeprefix("http://")
        second.initial_cluster = f"{first.initial_cluster},m2={url}"
        revision = caller.call("KV/Put", key=b"k", value=os.urandom(1_000_000)).header.revision
        self.add_learner(caller, url)
        second.start()
        until(lambda: second.polled_metric("etcd_server_has_leader"), second.log_tail)
        joining = self.caller(second)

        def status_with_leader():
            status = joining.call("Maintenance/Status")
            return status.leader and status

        behind = until(status_with_leader, second.log_tail)
        self.assertLess(behind.header.revision, revision)
        self.assertEqual(list(behind.errors), ["etcdserver: member has not caught up with the cluster"])
        self.assertEqual(sorted(listed(second)), ["m1", "m2"])
        is_open.set()
        until(lambda: not joining.call("Maintenance/Status").errors, second.log_tail)
        self.assertEqual(joining.call("Maintenance/Status").header.revision, revision)


if __name__ == "__main__":
    unittest.main()
