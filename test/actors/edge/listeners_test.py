"""Unix domain sockets, HTTP-only listeners and addresses with both schemes. Usage: listeners_test.py TROUPE"""

import signal
import socket
import unittest

from tls_case import Client, TlsCase, free_address

THREADS = "--client-io-threads=3"


class Listeners(TlsCase):
    def plain_client(self, address):
        client = Client(address)
        self.addCleanup(client.close)
        return client

    def listen(self, *urls):
        return f"--listen-client-urls={','.join(urls)}"

    def test_unix_sockets_serve_with_and_without_tls_on_several_threads(self):
        plain, secure, metrics = (self.directory / name for name in ("plain", "secure", "metrics"))
        self.start(self.listen(f"unix://{plain}", f"unixs://{secure}"), f"--listen-metrics-urls=unixs://{metrics}",
                   THREADS)
        for _ in range(20):
            self.assertTrue(self.put(self.plain_client(f"unix:{plain}")))
        self.assertFalse(self.put(self.plain_client(f"unix:{secure}")))
        self.assertIn("true", self.curl("--unix-socket", str(plain), "http://localhost/health").stdout)
        for path in (secure, metrics):
            arguments = ["--unix-socket", str(path), "https://localhost/health"]
            self.assertIn("true", self.curl(*self.own.ctl_flags(), *arguments).stdout)
            self.assertNotEqual(self.curl(*self.ca.anonymous().ctl_flags(), *arguments).returncode, 0)
        self.server.signal(signal.SIGTERM)
        self.server.wait_end()
        self.assertEqual([path for path in (plain, secure, metrics) if path.exists()], [])

    def test_etcdctl_uses_sockets_that_are_named_like_addresses(self):
        self.start(self.listen("unix://localhost:1", "unixs://localhost:2"))
        self.assertEqual(self.run_program("etcdctl", "--endpoints=unix://localhost:1", "put", "k", "v").stdout, "OK\n")
        done = self.run_program("etcdctl", "--endpoints=unixs://localhost:2", *self.alice.ctl_flags(), "get", "k")
        self.assertEqual(done.stdout, "k\nv\n", done.stderr)

    def test_the_socket_file_of_a_crashed_member_is_replaced(self):
        path = self.directory / "socket"
        self.start(self.listen(f"unix://{path}"))
        self.server.kill()
        self.assertTrue(path.is_socket())
        self.start(self.listen(f"unix://{path}"))
        self.assertTrue(self.put(self.plain_client(f"unix:{path}")))

    def test_a_live_socket_or_a_regular_file_is_not_replaced(self):
        live, regular = self.directory / "live", self.directory / "regular"
        holder = self.enterContext(socket.socket(socket.AF_UNIX))
        holder.bind(str(live))
        holder.listen()
        regular.write_text("data")
        for path in (live, regular):
            self.server.arguments = [self.listen(f"unix://{path}")]
            self.server.start()
            self.assertEqual(self.server.wait_end(), 1)
            self.assertIn(f"listen unix {path}: Address already in use", self.server.log_tail())
        self.assertTrue(live.is_socket())
        self.assertEqual(regular.read_text(), "data")

    def test_one_address_serves_both_schemes(self):
        address = self.server.address
        self.start(self.listen(f"http://{address}", f"https://{address}"), THREADS)
        self.assertTrue(self.put(self.plain_client(address)))
        self.assertTrue(self.put(self.client()))
        self.assertIn("true", self.curl(f"http://{address}/health").stdout)
        self.assertTrue(self.accepts(self.alice))
        self.assertFalse(self.accepts(self.ca.anonymous()))

    def test_http_listeners_take_http_away_from_the_client_listeners(self):
        http = free_address()
        self.start(f"--listen-client-http-urls=https://{http}")
        self.assertTrue(self.put(self.client()))
        self.assertFalse(self.put(self.client(http)))
        self.assertFalse(self.accepts(self.alice))
        done = self.curl(*self.alice.ctl_flags(), "--data", '{"key":"aw=="}', f"https://{http}/v3/kv/range")
        self.assertIn('"value":"dg=="', done.stdout, done.stderr)


if __name__ == "__main__":
    unittest.main()
