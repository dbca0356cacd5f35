"""A watch of etcd's Go client leaves a member that is cut off, and ends only if no member can serve it.

Usage: watch_moves_test.py TROUPE
"""

import contextlib
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

import namespaces
from cluster import Cluster, Timing
from deadlines import PATIENCE_SECONDS
from etcd_api import EtcdApi
from network import Network
from server_process import DIE_WITH_PARENT, wait_until


class WatchMoves(unittest.TestCase):
    def setUp(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.api = EtcdApi()
        self.network = self.enterContext(contextlib.closing(Network(["m1", "m2", "m3"])))
        self.cluster = self.enterContext(Cluster(self.api, [sys.argv[1]], self.network, directory, Timing(50, 500)))
        self.output = directory / "output"
        self.values = []

    def watch(self, names, *flags):
        """Starts etcdctl, which sends `hasleader`."""
        endpoints = ",".join(self.cluster[name].address for name in names)
        with self.output.open("w") as file:
            watcher = self.enterContext(subprocess.Popen(
                [*DIE_WITH_PARENT, "etcdctl", "--endpoints", endpoints, "watch", "k", "--rev=1", *flags],
                stdout=file, stderr=file, env={"PATH": os.environ["PATH"], "ETCDCTL_API": "3"}))
        self.addCleanup(watcher.kill)
        return watcher

    def put_and_await(self, name):
        """Once it has succeeded, each attempt that was applied must be shown once and in order."""
        def put():
            self.values.append(f"v{len(self.values):03}")
            request = self.api.PutRequest(key=b"k", value=self.values[-1].encode())
            return self.cluster.call(name, "KV/Put", request, 5).ok

        wait_until(put, self.cluster.log_tails)
        wait_until(lambda: self.values[-1] in self.output.read_text(), self.output.read_text)
        shown = [line for line in self.output.read_text().splitlines() if line in self.values]
        stored = self.cluster.call(name, "KV/Range", self.api.RangeRequest(key=b"k"), PATIENCE_SECONDS)
        self.assertEqual(shown, sorted(set(shown)))
        self.assertEqual(len(shown), self.api.RangeResponse.FromString(stored.payload).kvs[0].version)

    def watched_member(self):
        members = self.cluster.members.items()
        return next(name for name, member in members if member.metric("etcd_debugging_mvcc_watcher_total"))

    def test_resumes_at_another_member_and_ends_when_all_are_cut_off(self):
        watcher = self.watch(self.cluster.names)
        self.put_and_await("m1")
        cut = self.watched_member()
        self.network.isolate(cut)
        other = next(name for name in self.cluster.names if name != cut)
        for _ in range(3):
            self.put_and_await(other)
        self.network.isolate(other)
        self.assertNotEqual(watcher.wait(PATIENCE_SECONDS), 0)
        self.assertIn("etcdserver: no leader", self.output.read_text())

    def test_resumes_with_authentication(self):
        def etcdctl(name, *arguments):
            command = ["etcdctl", "--endpoints", self.cluster[name].address, *arguments]
            return subprocess.run(command, capture_output=True, env={"PATH": os.environ["PATH"]}).returncode == 0

        for step in ("user add root:secret", "user grant-role root root", "auth enable"):
            wait_until(lambda step=step: etcdctl("m1", *step.split()), step)
        self.watch(self.cluster.names, "--user=root:secret")
        wait_until(lambda: etcdctl("m1", "--user=root:secret", "put", "k", "before"), "a put")
        wait_until(lambda: "before" in self.output.read_text(), self.output.read_text)
        cut = self.watched_member()
        self.network.isolate(cut)
        other = next(name for name in self.cluster.names if name != cut)
        wait_until(lambda: etcdctl(other, "--user=root:secret", "put", "k", "after"), "a put")
        wait_until(lambda: "after" in self.output.read_text(), self.output.read_text)

    def test_a_client_with_one_endpoint_comes_back_and_gets_no_leader(self):
        watcher = self.watch(["m1"])
        self.put_and_await("m1")
        self.network.isolate("m1")
        self.assertNotEqual(watcher.wait(PATIENCE_SECONDS), 0)
        self.assertIn("etcdserver: no leader", self.output.read_text())


if __name__ == "__main__":
    namespaces.enter()
    unittest.main(argv=sys.argv[:1])
