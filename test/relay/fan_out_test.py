"""The cluster serves one watcher per relay, however many subscribers the relays have.

Usage: fan_out_test.py TROUPE TROUPE_BENCH
"""

import os
import pathlib
import sys
import tempfile
import unittest

sys.path[1:1] = [str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("support", "bench")]
from measure import WATCHERS, Programs
from deadlines import PATIENCE_SECONDS
from relay_process import Group, Relay
from server_process import Server

EVENTS_SENT = "etcd_debugging_mvcc_events_total"
PUTS = 3


class FanOut(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.member = self.enterContext(Server(TROUPE, self.directory / "m1"))

    def relay(self, name, upstream):
        return self.enterContext(Relay(TROUPE, self.directory / name, [upstream]))

    def check(self, relays, subscribers, cluster_watchers):
        programs = Programs(BENCH, self.directory)
        with programs.watchers(Group(relays), subscribers, keys=1):
            self.assertEqual([relay.metric(WATCHERS) for relay in relays], [subscribers / len(relays)] * len(relays))
            self.assertEqual(self.member.metric(WATCHERS), cluster_watchers)
        # troupe-bench fails unless each subscriber gets each event exactly once.
        events = programs.bench(Group(relays), "watch-fanout", watchers=subscribers, puts=PUTS,
                                timeout=2 * PATIENCE_SECONDS)["events"]
        self.assertEqual(events["received"], subscribers * PUTS)
        self.assertEqual(self.member.metric(EVENTS_SENT), cluster_watchers * PUTS)
        self.assertEqual(self.member.metric(WATCHERS), cluster_watchers)

    def test_cluster_serves_two_watchers_for_100000_subscribers_behind_two_relays(self):
        self.check([self.relay("r1", self.member), self.relay("r2", self.member)], 100_000, cluster_watchers=2)

    def test_cluster_serves_one_watcher_for_a_tree_of_relays(self):
        root = self.relay("root", self.member)
        self.check([self.relay("r1", root), self.relay("r2", root)], 2000, cluster_watchers=1)
        self.assertEqual(root.metric(WATCHERS), 2)


if __name__ == "__main__":
    TROUPE, BENCH = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main()
