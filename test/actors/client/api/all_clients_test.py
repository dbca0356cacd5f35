"""troupectl, the library, a relay and troupe-bench accept the same certificates, names and endpoint spellings.

Usage: all_clients_test.py TROUPE TROUPECTL TROUPE_BENCH CLIENT_CONFORMANCE [TEST ...]
Runs in namespaces of its own, so that it can replace the resolver's files.
"""

import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import unittest

TESTS = pathlib.Path(__file__).resolve().parents[3]
sys.path[:0] = [str(TESTS / each) for each in ("support", "faults", "apps/troupe")]

import namespaces  # noqa: E402
import pki  # noqa: E402
from dns_server import DnsServer  # noqa: E402
from deadlines import LONG_TIMEOUTS, PATIENCE_SECONDS  # noqa: E402
from relay_process import Relay  # noqa: E402
from server_process import Server  # noqa: E402
from tcp_forwarder import forwarder  # noqa: E402

TROUPE, TROUPECTL, BENCH, CONFORMANCE = (os.path.abspath(path) for path in sys.argv[1:5])
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("ETCD")}


class AllClients(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dns = DnsServer()
        cls.home = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.ca = pki.Authority(cls.home / "ca")
        cls.plain = cls.enterClassContext(Server(TROUPE, cls.home / "plain"))
        cls.port = int(cls.plain.address.split(":")[1])

    def serve(self, identity, *flags):
        server = Server(TROUPE, self.home / identity.key.stem, [*identity.server_flags(mutual=False), *flags])
        server.client_scheme = "https"
        return self.enterContext(server)

    def succeed(self, *command, **variables):
        done = subprocess.run(command, env=ENVIRONMENT | variables, capture_output=True, text=True,
                              timeout=2 * PATIENCE_SECONDS)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def put(self, *flags, **variables):
        self.succeed(TROUPECTL, *LONG_TIMEOUTS, *flags, "put", "a", "1", **variables)

    def assert_all_connect(self, endpoint, ca="", with_bench=True, **variables):
        trust = [f"--cacert={ca}"] if ca else []
        with self.subTest("troupectl", endpoint=endpoint):
            self.put(f"--endpoints={endpoint}", *trust, **variables)
        if with_bench:
            with self.subTest("troupe-bench", endpoint=endpoint):
                self.succeed(BENCH, "put", f"--endpoints={endpoint}", *trust, "--total=1", "--connections=1",
                             **variables)
        with self.subTest("library", endpoint=endpoint):
            settings = variables | {"CONFORMANCE_ENDPOINTS": endpoint, "CONFORMANCE_CA": str(ca)}
            self.assertIn("] 1 test.", self.succeed(CONFORMANCE, "--gtest_filter=keys.put_get_and_erase", **settings))
        with (
            self.subTest("relay", endpoint=endpoint),
            Relay(TROUPE, self.home / "relay", [endpoint], trust, variables) as relay,
        ):
            self.put(f"--endpoints={relay.url}")

    def test_certificate_for_any_usage(self):
        server = self.serve(self.ca.issue("any", usage="anyExtendedKeyUsage"))
        self.assert_all_connect(server.url, self.ca.root)

    def test_p384_key_with_tls_1_2(self):
        pki.KEY_TYPES["p384"] = ["ec", "-pkeyopt", "ec_paramgen_curve:P-384"]
        server = self.serve(self.ca.issue("p384", key_type="p384"), "--tls-max-version=TLS1.2")
        self.assert_all_connect(server.url, self.ca.root)

    def test_system_roots_apply_without_a_ca_file(self):
        server = self.serve(self.ca.issue("public"))
        roots = self.home / "roots"
        roots.mkdir()
        pki.install(roots / "ca-certificates.crt", self.ca.root)
        self.succeed("mount", "--bind", roots, "/etc/ssl/certs")
        self.assert_all_connect(server.url, SSL_CERT_FILE="")

    def test_name_in_the_hosts_file_needs_no_dns(self):
        self.dns.reset()
        pathlib.Path("/run/hosts").write_text("127.0.0.1 localhost store.corp.test\n")
        self.assert_all_connect(f"store.corp.test:{self.port}")
        self.assertEqual(self.dns.queries, [])

    def test_single_label_name_resolves_with_the_root_as_search_domain(self):
        self.dns.add_host("store", "127.0.0.1")
        self.assert_all_connect(f"store:{self.port}")

    def test_endpoint_names_its_dns_server(self):
        resolver = pathlib.Path("/etc/resolv.conf")  # DnsServer's private copy
        self.addCleanup(resolver.write_text, resolver.read_text())
        resolver.write_text("nameserver 127.0.0.9\n")
        self.dns.add_host("store.other.test", "127.0.0.1")
        for server in ("127.0.0.1", "127.0.0.1:53"):
            self.put(f"--endpoints=dns://{server}/store.other.test:{self.port}")

    def test_endpoint_spellings_of_etcdctl(self):
        self.assert_all_connect(f":{self.port}")
        self.assert_all_connect(f"HTTP://{self.plain.address}/v3?x")

    def test_no_proxy_exempts_a_name_from_https_proxy(self):
        self.dns.add_host("direct.test", "127.0.0.1")
        self.assert_all_connect(f"direct.test:{self.port}", HTTPS_PROXY="127.0.0.1:1", NO_PROXY="", no_proxy=".test")

    def test_https_proxy_tunnels_tls_to_a_name_that_only_the_proxy_resolves(self):
        def accept_connect(client):
            client.recv(4096)
            client.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
            return True

        server = self.serve(self.ca.issue("proxied", hosts=["proxied.test", "127.0.0.1"]))
        proxy = self.enterContext(forwarder(server.address, accept_connect))
        self.assert_all_connect("https://proxied.test:2379", self.ca.root, with_bench=False, HTTPS_PROXY="",
                                https_proxy=f"http://{proxy}", NO_PROXY="", no_proxy="")

    def test_silent_address_of_a_name_does_not_hide_the_next(self):
        self.enterContext(socket.create_server(("::1", self.port), family=socket.AF_INET6))
        pathlib.Path("/run/hosts").write_text("::1 both.test\n127.0.0.1 localhost both.test\n")
        self.put(f"--endpoints=both.test:{self.port}", "--dial-timeout=1s", RESOLV_MULTI="on")


if __name__ == "__main__":
    namespaces.enter()
    unittest.main(argv=[sys.argv[0], *sys.argv[5:]])
