"""Remote subscribers as processes.

Usage: remote_subscription_test.py TROUPE PRINT_SUBSCRIPTION [unittest arguments]
"""

import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[2] / folder) for folder in ("support", "upgrade")]
import previous_release
from auth_client import Caller
from server_process import Server, free_port, wait_until
from subscriber_process import COMPACTED, TOO_MANY, SubscriberProcess

AS_PID_1 = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child"]


class SubscriberCase(unittest.TestCase):
    def start(self, *flags, binary=None):
        self.port = free_port()
        directory = self.enterContext(tempfile.TemporaryDirectory())
        flags = ["--listen-subscription-urls", f"http://127.0.0.1:{self.port}", *flags]
        self.client = self.enterContext(Caller(self.enterContext(Server(binary or TROUPE, directory, flags))))

    def subscribe(self, **options):
        return self.enterContext(SubscriberProcess(SUBSCRIBER, self.port, "k", **options))

    def put(self, key):
        return self.client.call("KV/Put", key=key).header.revision


class RemoteSubscriptions(SubscriberCase):
    def test_idle_subscriber_resumes_from_its_progress_after_a_compaction(self):
        self.start()
        with_progress, without = self.subscribe(progress_ms=100), self.subscribe()
        self.assertEqual([with_progress.next(), without.next()], ["started 1"] * 2)
        for _ in range(5):
            revision = self.put(b"other")
        wait_until(lambda: with_progress.next() == f"progress {revision}", "progress up to the last put")
        self.client.call("KV/Compact", revision=revision)
        self.put(b"k")
        self.assertEqual(without.next(), "changed k")

        self.assertEqual(self.subscribe(start=2).next(), COMPACTED)
        resumed = self.subscribe(start=revision + 1)
        self.assertEqual([resumed.next(), resumed.next()], [f"started {revision + 1}", "changed k"])

    def test_subscriber_loads_neither_rocksdb_nor_grpc(self):
        self.assertNotRegex(subprocess.check_output(["ldd", SUBSCRIBER], text=True), "rocksdb|grpc")

    def test_flag_limits_the_subscriptions(self):
        self.start("--max-remote-subscriptions=2")
        self.assertEqual([self.subscribe().next() for _ in range(3)], ["started 1", "started 1", TOO_MANY])

    def test_two_subscribers_that_are_both_pid_1_receive_events(self):
        if subprocess.run([*AS_PID_1, "true"], check=False, capture_output=True).returncode != 0:
            self.skipTest("pid namespaces are not available")
        self.start()
        subscribers = []
        for _ in range(2):
            subscribers.append(self.subscribe(wrapper=AS_PID_1))
            self.assertEqual(subscribers[-1].next(), "started 1")
        self.put(b"k")
        self.assertEqual([each.next() for each in subscribers], ["changed k"] * 2)


class PreviousRelease(SubscriberCase):
    def test_serves_events_and_progress(self):
        self.start(binary=str(previous_release.build() / "troupe"))
        with_progress, without = self.subscribe(progress_ms=100), self.subscribe()
        self.assertEqual([with_progress.next(), without.next()], ["started 1"] * 2)
        revision = self.put(b"other")
        wait_until(lambda: with_progress.next() == f"progress {revision}", "progress up to the put")
        self.put(b"k")
        self.assertEqual(without.next(), "changed k")


if __name__ == "__main__":
    TROUPE, SUBSCRIBER = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main(defaultTest="RemoteSubscriptions", verbosity=2)
