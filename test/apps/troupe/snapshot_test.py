"""A member that was away while the others' logs moved on catches up by a snapshot. Usage: snapshot_test.py TROUPE"""

import os
import pathlib
import sys
import tempfile
import threading
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from auth_client import OK, Caller
from deadlines import PATIENCE_SECONDS
from server_process import founding, wait_until

PROGRAM = os.path.abspath(sys.argv.pop(1))
VALUE_BYTES = 1 << 20
VALUES = 100  # more than one file of the log holds, and what always stays of it
QUOTA = ["--quota-backend-bytes", str(512 << 20)]  # of which a sixteenth stays


class CatchingUp(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.members = self.enterContext(founding(3, PROGRAM, directory.name, QUOTA))
        self.callers = {member: self.enterContext(Caller(member)) for member in self.members}
        self.leader, self.away, _ = self.members.leader_first()

    def put(self, key, value):
        return self.callers[self.leader].call("KV/Put", key=key, value=value)

    def write(self):
        """Writes until the running members have deleted the start of their logs."""
        for number in range(VALUES):
            self.put(f"large{number}".encode(), os.urandom(VALUE_BYTES))
        for member in self.members:
            if member.running:
                self.callers[member].call("Maintenance/Defragment")
                first = member.data_dir / "log" / "0000000000000001.seg"
                wait_until(lambda: not first.exists(), "the release of the log")

    def keep_writing(self):
        """Small puts until the returned function is called, which says how many were acknowledged."""
        ended = threading.Event()
        acknowledged = []

        def write():
            number = 0
            while not ended.is_set():
                number += 1
                if self.callers[self.leader].status("KV/Put", key=b"small%d" % (number % 500), value=b"%d" % number) == OK:
                    acknowledged.append(number)

        writer = threading.Thread(target=write)
        writer.start()

        def end():
            ended.set()
            writer.join()
            return len(acknowledged)

        self.addCleanup(end)
        return end

    def wait_for_line(self, text, since):
        log = self.away.log_path
        deadline = time.monotonic() + PATIENCE_SECONDS
        while text.encode() not in log.read_bytes()[since:]:
            self.assertLess(time.monotonic(), deadline, f"no line says: {text}")
            time.sleep(0.002)

    def expect_level(self):
        """All members hold the same keys at the newest revision."""
        revision = self.put(b"last", b"x").header.revision
        hashes = [wait_until(lambda: caller.send("Maintenance/HashKV", revision=revision).response,
                             self.members.log_tail).hash for caller in self.callers.values()]
        self.assertEqual(len(set(hashes)), 1, hashes)

    def test_it_catches_up_while_writes_go_on_and_after_a_kill_in_the_middle(self):
        away = self.away
        self.put(b"before", b"x")
        away.kill()
        self.write()
        end_writes = self.keep_writing()
        begun = away.log_path.stat().st_size
        away.start()
        self.wait_for_line("receiving database snapshot", begun)
        away.kill()
        away.start()
        away.wait_ready()
        away.wait_for_snapshot()
        self.assertGreater(end_writes(), 10, "puts do not wait for it")
        self.expect_level()
        wait_until(lambda: not (self.leader.data_dir / "outgoing").exists(), "the removal of the checkpoint")
        self.assertGreater(self.leader.metric("etcd_network_snapshot_send_success"), 0)
        # What came has to be good for the next start, too.
        away.kill()
        away.start()
        away.wait_ready()
        self.expect_level()

    def test_another_leader_goes_on_where_one_was_killed_in_the_middle(self):
        away = self.away
        away.kill()
        self.write()
        begun = away.log_path.stat().st_size
        away.start()
        self.wait_for_line("receiving database snapshot", begun)
        killed = self.leader
        killed.kill()
        # The two that are left are a quorum only with the one that lags: it votes, and is sent the rest.
        self.leader = self.members.leader()
        self.assertNotEqual(self.leader, self.away, "who lacks entries is not elected")
        away.wait_for_snapshot()
        killed.start()
        killed.wait_ready()
        self.expect_level()


if __name__ == "__main__":
    unittest.main()
