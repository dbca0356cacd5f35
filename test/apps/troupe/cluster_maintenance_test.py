"""What operators do with a running cluster of three under load, by stock etcdctl and by troupectl: alarms, defrag,
snapshots, and the restore of one to a new cluster. Usage: cluster_maintenance_test.py TROUPE TROUPECTL
"""

import json
import os
import re
import sys
import unittest

from running_cluster import API, Running, attempt, ctl, etcdctl, until
from etcd_api import Client
from server_process import founding

PROGRAM, TROUPECTL = (os.path.abspath(path) for path in sys.argv[1:3])
del sys.argv[1:3]
TOOLS = ("etcdctl", TROUPECTL)
QUOTA = 16 << 20
FULL = "mvcc: database space exceeded"


class FullMember(Running):
    program = PROGRAM

    def fill(self, member, keys=40):
        """Puts until the cluster takes no more."""
        client = Client(member.address)
        self.addCleanup(client.close)
        for number in range(3 * QUOTA // 100_000):
            request = API.PutRequest(key=b"large/%d" % (number % keys), value=os.urandom(100_000))
            answer = client.call("KV/Put", request.SerializeToString())
            if not answer.ok:
                self.assertIn(FULL, answer.text)
                return
        self.fail("the quota never refused anything")

    def test_the_smallest_quota_counts_for_all_until_there_is_room(self):
        members = founding(3, PROGRAM, self.directory)
        members[2].arguments = ["--quota-backend-bytes", str(QUOTA)]
        self.start(members)
        alarm = f"memberID:{int(self.id_of(members[2]), 16)} alarm:NOSPACE"
        for tool, other in zip(TOOLS, members):
            self.assertEqual(ctl(tool, [other], "alarm", "list"), "")
            self.fill(other)
            for member in members:
                self.assertEqual(ctl(tool, [member], "alarm", "list").strip(), alarm)
                self.assertIn(FULL, attempt(tool, [member], "put", "k", "v").stderr)
                ctl(tool, [member], "get", "k")
            self.assertIn("NOSPACE", attempt(TROUPECTL, [other], "endpoint", "health", "--cluster").stderr)
            self.assertEqual(ctl(tool, [other], "alarm", "disarm").strip(), alarm)
            for member in members:
                ctl(tool, [member], "put", "k", "v")
                self.assertEqual(ctl(tool, [member], "alarm", "list"), "")

        # With room again it lifts itself.
        self.fill(members[0], keys=QUOTA)
        etcdctl(members, "del", "large/", "--prefix")
        revision = self.statuses(members[:1])[members[0]]["header"]["revision"]
        etcdctl(members, "compaction", str(revision))
        etcdctl(members[:1], "defrag", "--cluster")
        until(lambda: etcdctl(members, "alarm", "list") == "", "the alarm is lifted")
        etcdctl(members, "put", "k", "v")


class Backup(Running):
    program = PROGRAM

    def restore(self, saved, count):
        """A new cluster, running."""
        members = founding(count, PROGRAM, self.directory)
        for member in members:
            shown = ctl(TROUPECTL, [], "snapshot", "restore", str(saved), f"--data-dir={member.data_dir}",
                        f"--name={member.name}", f"--initial-cluster={member.initial_cluster}",
                        f"--initial-advertise-peer-urls=http://{member.peer_address}")
            self.assertIn("restored to", shown)
        self.start(members)
        return members

    def test_a_cluster_under_load_is_saved_and_restored_to_a_new_one(self):
        members = self.found(3)
        etcdctl(members, "put", "old", "first")
        etcdctl(members, "put", "old", "second")
        load = self.load(members, b"v" * 1000)
        leader = self.leader(members)
        follower = next(each for each in members if each is not leader)
        until(lambda: load.acknowledged > 100, "load")
        for tool, member in zip(TOOLS, (follower, leader)):
            before = load.acknowledged
            shown = ctl(tool, [member], "defrag", "--cluster")
            self.assertEqual(len(re.findall("^Finished defragmenting etcd member", shown, re.MULTILINE)), 3, shown)
            saved = self.directory / f"{os.path.basename(tool)}.db"
            ctl(tool, [member], "snapshot", "save", str(saved))
            until(lambda: load.acknowledged > before, "writes go on")
        acknowledged = load.stop()
        keys = etcdctl(members, "get", "load/", "--prefix", "--keys-only").split()
        self.assertGreaterEqual(len(keys), acknowledged)
        for saved in self.directory.glob("*.db"):
            with self.subTest(saved=saved.name):
                self.directory = saved.with_suffix("")
                self.check_restored(members, saved)

    def check_restored(self, old, saved):
        status = json.loads(ctl(TROUPECTL, [], "snapshot", "status", str(saved), "-w", "json"))
        revision = status["revision"]
        members = self.restore(saved, 3)
        self.assertEqual(len(self.hashes(members)), 1)
        self.assertEqual(self.hashes(members, revision), self.hashes(old, revision))
        resumed = self.statuses(members[:1])[members[0]]["header"]["revision"]
        for member in members:
            self.assertEqual(etcdctl([member], "get", "old", "--rev=2", "--print-value-only"), "first\n")
            etcdctl([member], "put", "new", member.name)
        self.assertEqual(self.statuses(members[:1])[members[0]]["header"]["revision"], resumed + 3)

        # Whoever comes later gets what was restored, though no entry of the new log has it.
        fourth = self.joiner("m4", members)
        shown = etcdctl(members, "member", "add", "m4", f"--peer-urls=http://{fourth.peer_address}", "--learner")
        self.start([fourth])
        learner = re.search(r"Member +([0-9a-f]+) added", shown)[1]
        until(lambda: attempt("etcdctl", members, "member", "promote", learner).returncode == 0, "promoted")
        until(lambda: attempt("etcdctl", [fourth], "endpoint", "hashkv").returncode == 0, "it knows of its vote")
        self.assertEqual(len(self.hashes([*members, fourth])), 1)
        for member in [*members, fourth]:
            member.kill()


if __name__ == "__main__":
    unittest.main()
