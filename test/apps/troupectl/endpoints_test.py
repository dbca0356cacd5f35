"""Several endpoints, of which the first is of no use: it has no leader, or it is silent. Usage: endpoints_test.py TROUPECTL SERVER"""

import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))

from deadlines import PATIENCE_SECONDS  # noqa: E402
from server_process import Follower, Server  # noqa: E402



def environment(*members):
    return {**{name: value for name, value in os.environ.items() if not name.startswith("ETCDCTL_")},
            "ETCDCTL_ENDPOINTS": ",".join(member.address for member in members)}


def client(members, *arguments):
    got = subprocess.run([TROUPECTL, *arguments], env=environment(*members), stdin=subprocess.DEVNULL, capture_output=True, text=True,
                         timeout=PATIENCE_SECONDS)
    return got.stdout + got.stderr


@contextlib.contextmanager
def running(members, *arguments):
    """It is killed in the end, and when it takes too long: then its output ends."""
    with subprocess.Popen([TROUPECTL, *arguments], env=environment(*members), stdout=subprocess.PIPE, text=True) as process:
        limit = threading.Timer(PATIENCE_SECONDS, process.kill)
        limit.start()
        try:
            yield process
        finally:
            limit.cancel()
            process.kill()


class Endpoints(unittest.TestCase):
    """Two clusters: what is read tells who answered."""

    @classmethod
    def setUpClass(cls):
        directory = tempfile.TemporaryDirectory()
        cls.addClassCleanup(directory.cleanup)
        cls.lonely = cls.enterClassContext(Follower(SERVER, pathlib.Path(directory.name) / "lonely"))
        cls.whole = cls.enterClassContext(Server(SERVER, pathlib.Path(directory.name) / "whole"))
        cls.both = cls.lonely, cls.whole
        client([cls.lonely], "put", "who", "lonely")
        client([cls.whole], "put", "who", "whole")
        for other in cls.lonely.others:
            other.kill()
        deadline = time.monotonic() + PATIENCE_SECONDS
        while cls.lonely.metric("etcd_server_has_leader"):
            if time.monotonic() > deadline:
                raise AssertionError("it still has a leader")
            time.sleep(0.01)

    def test_calls_go_to_a_member_that_has_a_leader(self):
        self.assertEqual(client(self.both, "get", "who"), "who\nwhole\n")
        self.assertEqual(client(self.both, "put", "a", "1"), "OK\n")
        self.assertEqual(client([self.whole], "get", "a"), "a\n1\n")

    def test_a_serializable_read_needs_no_leader(self):
        self.assertEqual(client([self.lonely], "get", "who", "--consistency=s"), "who\nlonely\n")

    def test_a_watch_finds_a_member_that_has_a_leader(self):
        with running(self.both, "watch", "who", "--rev=1") as watch:
            self.assertEqual([watch.stdout.readline() for _ in range(3)], ["PUT\n", "who\n", "whole\n"])

    def test_a_lock_is_taken_where_there_is_a_leader(self):
        self.assertEqual(client(self.both, "lock", "l", "echo", "held"), "held\n")

    def test_without_any_leader_a_call_ends_in_time(self):
        got = client([self.lonely, self.lonely], "put", "a", "1", "--command-timeout=1s")
        self.assertEqual(got, "Error: context deadline exceeded\n")


class Silence(unittest.TestCase):
    def test_a_lock_outlives_the_silence_of_one_member(self):
        with tempfile.TemporaryDirectory() as directory, Follower(SERVER, directory) as member:
            members = member, member.others[0]
            with running(members, "lock", "l", "--ttl=4") as holder:
                key = holder.stdout.readline()
                self.assertTrue(key)
                member.signal(signal.SIGSTOP)
                time.sleep(8)  # without a renewal the lease is gone by then
                self.assertEqual(client(members[1:], "get", "l/", "--prefix", "--keys-only").strip(), key.strip())
                self.assertIsNone(holder.poll())


if __name__ == "__main__":
    SERVER = sys.argv.pop(2)
    TROUPECTL = str(pathlib.Path(sys.argv.pop(1)).resolve())
    unittest.main(verbosity=1)
