"""Stock clients on a TLS client port, and how its connections end. Usage: tls_clients_test.py TROUPE"""

import base64
import json
import signal
import ssl
import unittest
from datetime import timedelta

from tls_case import API, PATIENCE_SECONDS, REJECTED, TlsCase, free_address, pki, read_to_end, wait_until


class StockClients(TlsCase):
    def test_etcdctl_with_mutual_tls(self):
        self.start()
        endpoint = f"--endpoints={self.server.url}"
        self.assertEqual(self.run_program("etcdctl", endpoint, *self.alice.ctl_flags(), "put", "k", "v").stdout, "OK\n")
        self.assertEqual(self.run_program("etcdctl", endpoint, *self.alice.ctl_flags(), "get", "k").stdout, "k\nv\n")

    def test_curl_over_both_http_versions(self):
        self.start()
        for option, version in (("--http1.1", "1.1"), ("--http2", "2")):
            with self.subTest(version):
                flags = [*self.alice.ctl_flags(), option, "--write-out", "\n%{http_version} %{http_code}"]
                for path, body, expected in (("/health", [], '"health":"true"'),
                                             ("/metrics", [], "etcd_server_has_leader 1"),
                                             ("/v3/kv/put", ["--data", '{"key":"aw=="}'], '"revision"')):
                    done = self.curl(*flags, *body, self.server.url + path)
                    self.assertIn(expected, done.stdout, done.stderr)
                    self.assertEqual(done.stdout.splitlines()[-1], f"{version} 200")

    def test_grpcio_with_large_messages_and_a_watch(self):
        self.start(mutual=False)
        client = self.client(identity=self.ca.anonymous())
        create = API.WatchRequest(create_request=API.WatchCreateRequest(key=b"k", range_end=b"l"))
        watch = client.stream("Watch/Watch", iter([create.SerializeToString()]), timeout=PATIENCE_SECONDS)
        self.assertTrue(API.WatchResponse.FromString(next(watch)).created)
        values = [bytes([n]) * 1_000_000 for n in range(8)]
        for n, value in enumerate(values):
            self.assertTrue(self.put(client, b"k%d" % n, value))
        answer = client.call("KV/Range", API.RangeRequest(key=b"k", range_end=b"l").SerializeToString())
        self.assertTrue([kv.value for kv in API.RangeResponse.FromString(answer.payload).kvs] == values)
        watched = []
        while len(watched) < len(values):
            watched += [event.kv.value for event in API.WatchResponse.FromString(next(watch)).events]
        self.assertTrue(watched == values)


class Rejections(TlsCase):
    def test_a_failed_handshake_is_logged_with_its_cause_and_counted(self):
        self.start("--client-cert-allowed-hostname=app.example")
        self.server.tls = self.ca.issue("app", hosts=["app.example"])
        other = pki.Authority(self.directory / "other").issue("mallory")
        refused = {
            "peer did not return a certificate": self.ca.anonymous(),
            "unknown authority": pki.Identity(self.ca.root, other.certificate, other.key),
            "certificate has expired": self.ca.issue("old", lifetime=timedelta(hours=-1)),
            "lacks clientAuth": self.ca.issue("web", hosts=["app.example"], usage=pki.SERVER),
            "allowed hostname": self.ca.issue("elsewhere", hosts=["other.example"]),
            "alert unknown ca": other,
        }
        for cause, identity in refused.items():
            with self.subTest(cause):
                self.assertFalse(self.accepts(identity))
                self.assertRegex(self.logged(REJECTED, cause)["remote-addr"], r"^127\.0\.0\.1:\d+$")
        self.assertEqual(self.server.metric("troupe_client_tls_handshake_failures_total"), len(refused))

    def test_plaintext_gets_an_explanation(self):
        self.start()
        self.assertIn("HTTP request to an HTTPS server", self.curl(f"http://{self.server.address}/health").stdout)
        self.logged(REJECTED, "use an https:// endpoint")

    def test_only_the_metrics_port_checks_the_address_of_a_client(self):
        metrics = free_address()
        self.start(f"--listen-metrics-urls=https://{metrics}")
        elsewhere = self.ca.issue("elsewhere", hosts=["10.1.1.1"])
        self.assertTrue(self.accepts(elsewhere))
        self.assertFalse(self.accepts(elsewhere, metrics))
        self.logged(REJECTED, "127.0.0.1 matches no subject alternative name")
        for identity in (self.alice, self.ca.issue("by-name", hosts=["localhost"])):
            self.assertTrue(self.accepts(identity, metrics))
        self.assertFalse(self.accepts(self.ca.anonymous(), metrics))
        self.assertIn("etcd_server_has_leader", self.curl(*self.alice.ctl_flags(), f"https://{metrics}/metrics").stdout)


class Connections(TlsCase):
    def test_a_reader_that_pauses_gets_every_byte_and_then_close_notify(self):
        self.start()
        client = self.client()
        for n in range(16):
            self.assertTrue(self.put(client, b"k%02d" % n, b"v" * 1_000_000))
        connection = self.connect_tls()
        body = b'{"key":"aw==","range_end":"bA=="}'
        connection.sendall(b"POST /v3/kv/range HTTP/1.0\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))
        # The response is larger than the socket buffers, and what is left stays in the output budget.
        wait_until(lambda: self.server.metric("troupe_client_unsent_bytes")
                   + self.server.metric("troupe_client_unsent_oversized_bytes") > 1_000_000, "unsent output")
        self.assertTrue(self.put(client))
        kvs = json.loads(read_to_end(connection).split(b"\r\n\r\n", 1)[1])["kvs"]
        self.assertTrue([base64.b64decode(kv["value"]) for kv in kvs] == [b"v" * 1_000_000] * 16)

    def test_close_notify_is_answered(self):
        self.start()
        self.assertEqual(self.connect_tls().unwrap().recv(1), b"")

    def test_a_corrupt_record_closes_the_connection(self):
        self.start()
        connection = self.connect_tls()
        with open(connection.fileno(), "wb", buffering=0, closefd=False) as raw:
            raw.write(b"\x17\x03\x03\x00\x20" + bytes(32))
        with self.assertRaisesRegex(ssl.SSLError, "BAD_RECORD_MAC"):
            connection.recv(1)
        self.logged("closed connection on client endpoint", "bad record mac")

    def test_shutdown_closes_established_and_unfinished_connections(self):
        self.start()
        self.connect()
        self.connect().sendall(b"\x16\x03\x01")
        idle = self.connect_tls()
        idle.sendall(b"GET /version HTTP/1.1\r\nHost: test\r\n\r\n")
        self.assertTrue(idle.recv(12).endswith(b" 200"))
        self.server.signal(signal.SIGTERM)
        read_to_end(idle)
        self.assertIn(self.server.wait_end(), (0, -signal.SIGTERM))
        self.assertEqual(self.log_lines(REJECTED), [])


if __name__ == "__main__":
    unittest.main()
