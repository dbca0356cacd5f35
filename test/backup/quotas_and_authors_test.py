"""Quotas and authors in every copy of a store, and with a wrong clock.

Usage: quotas_and_authors_test.py TROUPECTL TROUPE Kept|WrongClock
"""

import subprocess
import time

from backup_case import TROUPE, YEAR_SECONDS, BackupCase, SteppedClock, main, member_flags, time_text

# isort: split
from auth_client import password_of
from server_process import wait_until

ROOT = f"--user=root:{password_of('root')}"


class Kept(BackupCase):
    def setUp(self):
        super().setUp()
        self.source = self.running_troupe()
        self.root = self.caller(self.source).enable_auth()
        self.root.call("Keys/SetQuota", quota={"prefix": b"*/", "max_keys": 2})
        self.root.call("KV/Put", key=b"a/compacted", value=bytes(5000))
        self.root.call("KV/Compact", revision=self.root.call("KV/Put", key=b"other").header.revision)

    def write_more(self):
        self.root.call("Keys/SetQuota", quota={"prefix": b"b/", "max_bytes": 1000})
        self.root.call("KV/Txn", success=[{"request_put": {"key": key}} for key in (b"other", b"a/2")])
        self.root.call("KV/DeleteRange", key=b"other")
        self.expected = self.read(self.source)
        self.assertEqual({entry.author.name for entry in self.expected[1]}, {b"root"})
        self.assertEqual(self.expected[2].name, b"root")

    def read(self, member):
        root = self.caller(member).login("root")
        return (list(root.call("Keys/ListQuotas").quotas), list(root.call("Keys/Log", range_end=b"\0").entries),
                root.call("Keys/Authors", key=b"a/compacted", revisions=[2]).authors[0])

    def check(self, member):
        self.assertEqual(self.read(member), self.expected)
        root = self.caller(member).login("root")
        wait_until(lambda: any(each.state for each in root.call("Keys/ListQuotas").folders), "the verdict")
        self.assertIn("space exceeded", root.status("KV/Put", key=b"a/3"))

    def test_a_restart_after_a_kill_and_after_a_stop(self):
        self.write_more()
        for stop in self.source.kill, self.source.stop:
            stop()
            self.start(self.source)
            self.check(self.source)

    def test_a_continuous_backup(self):
        recorder = self.record([self.source], ROOT)
        recorder.sync()
        self.write_more()
        recorder.stop()
        self.check(self.restored())

    def test_a_backup_file_and_a_snapshot_transfer(self):
        self.write_more()
        self.ctl("snapshot", "save", "saved.db", f"--endpoints={self.source.address}", ROOT)
        restored, joiner = self.cluster(TROUPE, "restored", 2)
        restored.initial_cluster = None
        self.ctl("snapshot", "restore", "saved.db", *member_flags(restored))
        self.start(restored)
        self.check(restored)
        # The log of a restored member begins after its state, so a new member needs a snapshot.
        root = self.caller(restored).login("root")
        root.call("Cluster/MemberAdd", peerURLs=[joiner.peer_url])
        joiner.arguments.append("--initial-cluster-state=existing")
        self.start(joiner)
        joiner.wait_for_snapshot()
        self.check(joiner)

    def test_a_conversion_to_etcd_says_what_it_drops(self):
        self.write_more()
        self.ctl("snapshot", "save", "saved.db", f"--endpoints={self.source.address}", ROOT)
        output = self.ctl("snapshot", "convert", "saved.db", "etcd.db", "--to=etcd")
        self.assertIn("2 quotas could not be converted", output)
        self.assertIn("authors and times of changes were not converted", output)


class WrongClock(BackupCase):
    def test_a_time_selects_the_right_revision_or_is_refused(self):
        members = self.cluster(TROUPE, "three", 3)
        clock = SteppedClock(self.home / "offset", TROUPE)
        members[2].use(clock.command)
        self.start(*members)
        good, _, wrong = members
        moments = {}

        def write(member):
            value = str(len(moments))
            self.put(member, value.encode())
            time.sleep(0.01)
            moments[time_text(time.time())] = value
            time.sleep(0.01)

        def read(moment, code):
            return self.ctl("get", "key", f"--rev={moment}", f"--endpoints={good.address}", code=code)

        write(good)
        write(good)
        clock.set_offset(YEAR_SECONDS)
        write(wrong)
        first = next(iter(moments))
        self.assertIn("clocks differ", read(first, 1))
        clock.set_offset(0)
        write(good)
        self.assertIn("key\n0\n", read(first, 0))
        for moment in list(moments)[1:]:
            self.assertIn("a clock was wrong", read(moment, 1))

    def test_ago_counts_on_the_clock_of_the_cluster(self):
        member, clock = self.running_troupe(), SteppedClock(self.home / "offset")

        def run(offset_seconds, *arguments):
            clock.set_offset(offset_seconds)
            command = [*clock.command, f"--endpoints={member.address}", *arguments]
            return subprocess.run(command, capture_output=True, text=True, check=True).stdout

        self.put(member, b"good")
        between = time.time() + 2
        time.sleep(4)
        self.put(member, b"bad")
        for offset_seconds in -30, 45:
            ago = f"--rev={time.time() - between:.3f}s ago"
            self.assertEqual(run(offset_seconds, "get", "key", ago), "key\ngood\n")
            self.assertEqual(run(20 * offset_seconds, "log", "--since=5m").count("revision"), 2)


if __name__ == "__main__":
    main()
