"""troupe-bench with TLS, Unix sockets and authentication.

Usage: secure_test.py TROUPE_BENCH SERVER [TEST ...]
"""

import concurrent.futures
import json
import os
import pathlib
import secrets
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
import pki  # noqa: E402
from deadlines import LONG_TIMEOUTS, PATIENCE_SECONDS  # noqa: E402
from server_process import Server  # noqa: E402

PASSWORD = "hunter2"
SMALL = ("--connections", 2, "--streams", 4)


def bench(*arguments):
    return subprocess.run([BENCH, *map(str, arguments), "--output", "json"], capture_output=True, text=True,
                          timeout=PATIENCE_SECONDS, check=False)


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.ca = pki.Authority(cls.directory / "ca")

    def figures(self, *arguments):
        done = bench(*arguments)
        self.assertEqual((done.returncode, done.stderr), (0, ""), done.stdout)
        return json.loads(done.stdout)

    def assert_aborts(self, pattern, *arguments):
        done = bench("put", "--total", 10, *arguments)
        self.assertEqual((done.returncode, done.stdout), (2, ""), done.stderr)
        self.assertRegex(done.stderr, pattern)
        self.assertNotIn(PASSWORD, done.stderr)

    @classmethod
    def start_with_auth(cls, server, *flags):
        server.arguments.append("--bcrypt-cost=4")
        cls.enterClassContext(server)
        environment = {name: value for name, value in os.environ.items() if not name.startswith("ETCDCTL_")}
        for command in (["user", "add", f"root:{PASSWORD}"], ["auth", "enable"]):
            subprocess.run(["etcdctl", "--endpoints", server.url, *LONG_TIMEOUTS, *flags, *command],
                           env=environment, capture_output=True, check=True)
        return server


class MutualTls(Case):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.server = Server(SERVER, cls.directory / "server").secure(cls.ca, peers=False)
        cls.sockets = [cls.server.directory / name for name in ("plain:1", "localhost:1")]
        cls.server.arguments.append(f"--listen-client-urls={cls.server.url},unix://plain:1,unixs://localhost:1")
        cls.enterClassContext(cls.server)
        cls.flags = cls.server.tls.ctl_flags()

    def test_large_values_survive_partial_writes(self):
        shape = ("--total", 100, "--key-space", 100, "--value-size", 200_000, "--connections", 1, "--streams", 100,
                 "--endpoints", self.server.url, *self.flags)
        self.assertEqual(self.figures("put", *shape)["put"]["calls"], 100)
        self.assertEqual(self.figures("range", *shape, "--verify", 100)["range"]["calls"], 100)

    def test_each_endpoint_form_connects(self):
        for endpoint, flags in ((self.server.address, self.flags), (f"unix://{self.sockets[0]}", []),
                                (f"unixs://{self.sockets[1]}", self.flags),
                                (self.server.url, [*self.flags[2:], "--insecure-skip-tls-verify"])):
            with self.subTest(endpoint):
                put = self.figures("put", "--total", 50, *SMALL, "--endpoints", endpoint, *flags)["put"]
                self.assertEqual(put["calls"], 50)

    def test_user_is_accepted_while_auth_is_off(self):
        put = self.figures("put", "--total", 50, *SMALL, "--endpoints", self.server.url, *self.flags, "--user", "a:b")
        self.assertEqual(put["put"]["calls"], 50)

    def test_failed_handshake_names_cause_and_flag(self):
        foreign = pki.Authority(self.directory / "foreign").issue("foreign")
        endpoint = ("--endpoints", self.server.url)
        self.assert_aborts("certificate is not trusted.*--cacert", *endpoint, *foreign.ctl_flags())
        self.assert_aborts("requires a client certificate.*--cert", *endpoint, *self.flags[:2])
        self.assert_aborts("rejected the client certificate", *endpoint, *self.flags[:2], *foreign.ctl_flags()[2:])
        self.assert_aborts("did not respond with TLS", "--endpoints", f"unixs://{self.sockets[0]}", *self.flags)


class SimpleTokens(Case):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        server = Server(SERVER, cls.directory / "server").secure(cls.ca, mutual=False, peers=False)
        cls.start_with_auth(server, *server.tls.ctl_flags())
        cls.flags = ("--endpoints", server.url, *server.tls.ctl_flags())

    def test_every_kind_of_load_logs_in(self):
        flags = (*SMALL, *self.flags, "--user", "root", "--password", PASSWORD)
        self.assertEqual(self.figures("put", "--total", 100, "--threads", 2, *flags)["put"]["calls"], 100)
        self.assertEqual(self.figures("watch-fanout", "--watchers", 8, "--puts", 2, *flags)["events"]["received"], 16)
        renewals = self.figures("lease-keepalive", "--leases", 4, "--total", 20, *flags)
        self.assertEqual(renewals["lease_renewal"]["calls"], 20)

    def test_wrong_password_aborts_the_run(self):
        self.assert_aborts("cannot log in.*authentication failed", *self.flags, "--user", f"root:{PASSWORD}x")

    def test_calls_without_user_count_as_failed(self):
        done = bench("put", "--total", 10, *self.flags)
        self.assertEqual(done.returncode, 1)
        self.assertEqual(json.loads(done.stdout)["put"]["failed"], 10)


class ExpiringTokens(Case):
    def test_run_outlives_its_token(self):
        secret = self.directory / "secret"
        secret.write_text(secrets.token_hex(32))
        server = self.start_with_auth(Server(SERVER, self.directory / "server",
                                             [f"--auth-token=jwt,sign-method=HS256,priv-key={secret},ttl=2s"]))
        flags = ("--duration", 3.5, "--rate", 100, *SMALL, "--endpoints", server.url, "--user", f"root:{PASSWORD}")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            puts = pool.submit(self.figures, "put", *flags)
            renewals = pool.submit(self.figures, "lease-keepalive", "--leases", 4, *flags)
        for load in (puts.result()["put"], renewals.result()["lease_renewal"]):
            self.assertEqual((load["calls"] + load.get("never_started", 0), load["failed"]), (350, 0))


if __name__ == "__main__":
    BENCH, SERVER = (os.path.abspath(path) for path in sys.argv[1:3])
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
