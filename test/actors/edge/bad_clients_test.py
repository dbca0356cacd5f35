"""Leaked connections, foreign web pages, costly JSON and paused hosts. Usage: bad_clients_test.py TROUPE"""

import signal
import time
import unittest

from tls_case import TlsCase, free_address

from raw_grpc import PREFACE, SETTINGS, frame  # isort: skip

PING, ACK = 6, 1


class BadClients(TlsCase):
    def status(self, path, *arguments):
        return self.curl(*self.alice.ctl_flags(), "-o", "/dev/null", "-w", "%{http_code}", *arguments,
                         self.server.url + path).stdout

    def test_idle_connections_do_not_lock_out_probes(self):
        probes = free_address()
        self.start(f"--listen-metrics-urls=http://{probes}")
        for sent in (b"GET /health HTTP/1.1\r\nHost: x\r\n\r\n", b"GET /hea", b""):
            for _ in range(110):
                self.connect(probes).sendall(sent)
            self.assertIn("true", self.curl("--max-time", "30", f"http://{probes}/health").stdout)

    def test_a_foreign_page_cannot_use_the_client_certificate(self):
        put = ("/v3/kv/put", "-d", '{"key":"YQ=="}')
        foreign = ("-H", "Origin: https://other.example")
        self.start("--enable-v2", "--cors=*")
        for request in (put, ("/v2/keys/a", "-XPUT"), ("/v2/keys/",), ("/metrics",)):
            self.assertEqual(self.status(*request, *foreign), "403", request)
        self.assertEqual(self.status(*put), "200")
        self.assertEqual(self.status(*put, "-H", f"Origin: {self.server.url}"), "200")
        self.start("--cors=https://other.example")
        self.assertEqual(self.status(*put, *foreign), "200")
        self.start("--cors=*", mutual=False)
        self.assertEqual(self.status(*put, *foreign), "200")

    def test_brackets_in_a_quoted_integer_cost_no_more_memory_than_letters(self):
        self.start()
        body, peaks = self.directory / "body", []
        for character in "x[":
            body.write_text('{"key":"YQ==","limit":"' + character * 2_000_000 + '"}')
            self.assertEqual(self.status("/v3/kv/range", "-d", f"@{body}"), "400")
            peaks.append(self.peak_kib())
        self.assertLess(peaks[1] - peaks[0], 64 * 1024)

    def test_a_pause_of_the_server_does_not_count_as_a_clients_silence(self):
        self.start("--grpc-keepalive-interval=1s", "--grpc-keepalive-timeout=3s")
        connection = self.connect_tls(protocols=("h2",))
        connection.sendall(PREFACE + frame(SETTINGS, 0, 0))
        frames = self.enterContext(connection.makefile("rb"))

        def next_ping():
            while header := frames.read(9):
                payload = frames.read(int.from_bytes(header[:3], "big"))
                if header[3] == PING:
                    return payload
            return None

        ping = next_ping()
        self.server.signal(signal.SIGSTOP)
        time.sleep(3)  # the pause itself
        self.server.signal(signal.SIGCONT)
        time.sleep(0.05)  # a client on the same host wakes up later
        connection.sendall(frame(PING, ACK, 0, ping))
        self.assertIsNotNone(next_ping())


if __name__ == "__main__":
    unittest.main()
