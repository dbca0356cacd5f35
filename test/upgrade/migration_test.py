"""Upgrades three members of the previous release under load, and waits until they have migrated their stores.

Usage: migration_test.py TROUPE [MEGABYTES]

Half of the values are random. No call may fail, no alarm may be raised although the store is near its quota, and the
hash of the old data must stay the same. One member is killed during its migration.
"""

import concurrent.futures
import itertools
import pathlib
import random
import sys
import tempfile
import threading
import time
import unittest

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

import previous_release
from auth_client import Caller
from leader_events import await_caught_up
from server_process import founding, wait_until

VALUE_BYTES = 20_000
KEYS_PER_TXN = 50
TEXT = pathlib.Path(__file__).read_bytes()
REMAINING = "troupe_store_migration_remaining_ratio"


def value_of(number):
    noise = random.Random(number).randbytes(VALUE_BYTES if number % 2 else 500)
    return (noise + TEXT * 10)[:VALUE_BYTES]


def key_of(number):
    return b"key/%07d" % number


class Migration(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.keys = MEGABYTES * 10**6 // VALUE_BYTES
        self.members = self.enterContext(
            founding(3, str(previous_release.build() / "troupe"), directory, ["--quota-backend-bytes=-1"]))
        self.target = self.members.leader()
        self.target_lock = threading.Lock()
        self.is_done = False

    def fill(self):
        order = random.Random(1).sample(range(self.keys), self.keys)
        with Caller(self.target) as caller:
            for numbers in itertools.batched(order, KEYS_PER_TXN, strict=False):
                puts = [{"request_put": {"key": key_of(each), "value": value_of(each)}} for each in numbers]
                revision = caller.call("KV/Txn", success=puts).header.revision
        return revision

    def load(self):
        """Returns the number of calls, and the seconds of the slowest pair."""
        calls, slowest = 0, 0
        while not self.is_done:
            with self.target_lock, Caller(self.target) as caller:
                for number in random.sample(range(self.keys), 20):
                    begin = time.monotonic()
                    self.assertEqual(caller.call("KV/Range", key=key_of(number)).kvs[0].value, value_of(number))
                    caller.call("KV/Put", key=key_of(number), value=b"" if number % 9 else value_of(number),
                                ignore_value=number % 9 != 0)
                    calls, slowest = calls + 2, max(slowest, time.monotonic() - begin)
            time.sleep(0.02 + 1000 / self.keys)  # keeps the new history small beside the store
        return calls, slowest

    def restart(self, member, stop):
        with self.target_lock:
            self.target = next(each for each in self.members if each is not member)
        stop()
        member.start()
        member.wait_ready()
        await_caught_up(member)

    def ask_each(self, method, **fields):
        for member in self.members:
            with Caller(member) as caller:
                yield caller.call(method, **fields)

    def test_upgrade_under_load(self):
        revision = self.fill()
        self.members.settle()
        with Caller(self.target) as caller:
            old_hash = caller.call("Maintenance/HashKV", revision=revision).hash
        old_bytes = max(each.dbSize for each in self.ask_each("Maintenance/Status"))
        with concurrent.futures.ThreadPoolExecutor() as threads:
            load = threads.submit(self.load)
            try:
                for member in self.members:
                    member.use([TROUPE])
                    member.arguments = [f"--quota-backend-bytes={old_bytes * 3 // 2}"]
                    self.restart(member, member.stop)
                begin = time.monotonic()
                killed = self.members.leader_first()[-1]
                wait_until(lambda: 0 < killed.metric(REMAINING) < 0.8, killed.log_tail, 3600)
                self.restart(killed, killed.kill)
                for member in self.members:
                    wait_until(lambda each=member: b"migrated the store" in each.log_path.read_bytes(), member.log_tail,
                               3600)
            finally:
                self.is_done = True
        new_bytes = max(each.dbSize for each in self.ask_each("Maintenance/Status"))
        print(f"{old_bytes} to {new_bytes} bytes in {time.monotonic() - begin:.0f} s; calls, slowest: {load.result()}")
        self.assertEqual({each.hash for each in self.ask_each("Maintenance/HashKV", revision=revision)}, {old_hash})
        self.assertEqual([each.alarms for each in self.ask_each("Maintenance/Alarm")], [[], [], []])
        for member in self.members:
            self.assertNotRegex(member.log_path.read_text(), "NOSPACE|CORRUPT|quarantine")
            before = member.read_bytes()
            with Caller(member) as caller:
                self.assertEqual(caller.call("KV/Range", key=b"k", range_end=b"l", count_only=True, revision=revision,
                                             min_mod_revision=1).count, self.keys)
                caller.call("Keys/Usage")
            self.assertLess(member.read_bytes() - before, 0.05 * self.keys * VALUE_BYTES)


if __name__ == "__main__":
    TROUPE = str(pathlib.Path(sys.argv[1]).resolve())
    MEGABYTES = int(sys.argv[2]) if sys.argv[2:] else 400
    unittest.main(argv=sys.argv[:1])
