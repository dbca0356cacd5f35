"""The lease lock example as real processes, against a real Troupe server.

Usage: lease_lock_test.py LEASE_LOCK TROUPE
"""

import pathlib
import re
import signal
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "network"))
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "support"))
from lab_process import LabProcess
from server_process import Server, free_port, wait_until


class LeaseLock(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.peers = ",".join(f"127.0.0.1:{free_port()}" for _ in range(3))

    def serve(self, node, endpoints):
        command = [LEASE_LOCK, "--serve", node, "--peers", self.peers, "--endpoints", endpoints]
        return self.enterContext(LabProcess(command, self.directory))

    def test_workers_take_turns_and_outlive_a_holder(self):
        # The election timeout allows the example's TTL of 1 s.
        flags = ["--heartbeat-interval", "50", "--election-timeout", "500"]
        server = self.enterContext(Server(TROUPE, self.directory / "troupe", flags))
        resource, first, second = (self.serve(node, server.address) for node in ("resource", "worker1", "worker2"))

        def tokens(node, field):
            return {int(token) for token in re.findall(rf"state .*\b{field}=([1-9]\d*)", node.output())}

        def written(worker):
            return tokens(worker, "token") & tokens(resource, "written_by")

        wait_until(lambda: written(first) and written(second), lambda: f"both writes in:\n{resource.output()}")
        self.assertFalse(tokens(first, "token") & tokens(second, "token"))

        # The worker holds the lock or waits for it nearly all the time, so its lease has to expire.
        first.end(signal.SIGKILL)
        before = len(written(second))
        wait_until(lambda: len(written(second)) >= before + 2, lambda: f"further writes in:\n{second.output()}")
        self.assertEqual([second.end(signal.SIGTERM), resource.end(signal.SIGTERM)], [0, 0])

    def test_malformed_endpoint_is_reported(self):
        worker = self.serve("worker1", "no port")
        self.assertGreater(worker.end(), 0)
        self.assertIn('"no port"', worker.output())


if __name__ == "__main__":
    LEASE_LOCK, TROUPE = sys.argv[1:3]
    unittest.main(argv=sys.argv[:1])
