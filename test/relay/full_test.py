"""A relay or member at its limit of connections rejects new clients at once, and says so."""

import contextlib
import unittest
import urllib.error
import urllib.request

from relay_case import TROUPE, RelayCase

# isort: split
from auth_client import API
from deadlines import PATIENCE_SECONDS
from raw_grpc import RawWatch, StreamEnded
from relay_process import Relay
from server_process import Server, free_port, wait_until

LIMITED = ["prlimit", "--nofile=400:400", TROUPE]
LIMIT = 250


class Full(RelayCase):
    def setUp(self):
        super().setUp()
        self.pages = f"http://127.0.0.1:{free_port()}"
        self.flags = [f"--listen-metrics-urls={self.pages}", "--client-io-threads=1"]

    def page(self, path):
        try:
            with urllib.request.urlopen(self.pages + path, timeout=PATIENCE_SECONDS) as response:
                return response.read().decode()
        except urllib.error.HTTPError as error:
            return error.read().decode()

    def fill(self, server):
        wait_until(lambda: 'troupe_edge_connections{edge="0"} 0\n' in self.page("/metrics"), "no probe is open")
        watches = [self.enterContext(contextlib.closing(RawWatch(API, server.address, key=b"k"))) for _ in range(LIMIT)]
        with self.assertRaises((StreamEnded, ConnectionError)):
            RawWatch(API, server.address, key=b"k")
        metrics = self.page("/metrics")
        self.assertIn(f'troupe_edge_connections_limit{{edge="0"}} {LIMIT}\n', metrics)
        self.assertIn('troupe_edge_connections_rejected_total{edge="0"} 1\n', metrics)
        wait_until(lambda: "raise RLIMIT_NOFILE" in server.log_tail(), server.log_tail)
        return watches

    def test_a_full_relay_is_not_ready(self):
        relay = self.enterContext(Relay(LIMITED, self.directory / "relay", [self.member()], self.flags))
        watches = self.fill(relay)
        self.assertIn("[-]connection_limit failed: too many client connections", self.page("/readyz"))
        self.assertEqual(self.page("/livez"), "ok\n")
        watches.pop().close()
        wait_until(lambda: self.page("/readyz") == "ok\n", "the relay is ready again")

    def test_a_full_member_stays_ready(self):
        self.fill(self.enterContext(Server(LIMITED, self.directory / "member", self.flags)))
        self.assertEqual(self.page("/readyz"), "ok\n")


if __name__ == "__main__":
    unittest.main()
