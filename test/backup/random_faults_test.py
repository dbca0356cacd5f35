"""Writes at random while the backup process, the leader and the target fail, and compares restores with the cluster.

Each round picks faults, writes, and records what clients see at one revision. SEED in the environment repeats a
run's requests and faults, but not their timing.
"""

import contextlib
import os
import random
import shutil
from concurrent.futures import ThreadPoolExecutor

from backup_case import TROUPE, BackupCase, main

# isort: split
from auth_client import OK, Caller, password_of
from random_history import RandomHistory, observe
from server_process import Cluster, ServerFailed, wait_until

SEED = int(os.environ.get("SEED", "1"))
FAULTS = ("backup", "leader", "target")


class RandomFaults(BackupCase):
    def setUp(self):
        super().setUp()
        self.random = random.Random(SEED)
        self.members = Cluster(self.cluster(TROUPE, "source", 3))
        self.members.start()
        self.caller(self.members[0]).enable_auth()
        self.compacted = 0
        self.start_recorder()

    def start_recorder(self):
        self.recorder = self.record(self.members, f"--user=root:{password_of('root')}", "--base-interval=5s")

    def write(self, root, seed):
        with contextlib.suppress(ServerFailed):  # a write can fail with its leader
            RandomHistory(root, seed).write(20)

    def next_revision(self, root):
        """Also settles any earlier write with an unknown outcome."""
        wait_until(lambda: root.status("KV/Put", key=b"round") == OK, self.members.log_tail)

    def inject(self, fault, leader):
        if fault == "backup":
            self.recorder.kill()
        elif fault == "leader":
            leader.kill()
        else:
            self.location.rename(self.home / "away")

    def repair(self, faults, leader):
        if "target" in faults:
            (self.home / "away").rename(self.location)
        if "backup" in faults:
            self.start_recorder()
        if "leader" in faults:
            self.start(leader)

    def run_round(self, faults, expire_lease=False):
        """Returns the compaction revision and the state at one revision during the faults."""
        self.recorder.sync()
        stored = int(self.recorder.metric("revision"))
        leader, follower, _ = self.members.leader_first()
        with Caller(follower) as anonymous, ThreadPoolExecutor(1) as pool:
            root = anonymous.login("root")
            for fault in faults:
                writes = pool.submit(self.write, root, self.random.getrandbits(32))
                for _ in range(self.random.randrange(10)):  # lets some of those writes pass
                    root.status("KV/Put", key=b"concurrent")
                self.inject(fault, leader)
                writes.result()
            self.next_revision(root)
            self.write(root, self.random.getrandbits(32))
            if expire_lease:
                root.call("KV/Put", key=b"expiring", lease=root.call("Lease/LeaseGrant", TTL=3).ID)
                wait_until(lambda: not root.call("KV/Range", key=b"expiring").kvs, "the lease to expire")
            # Compacting changes that are not stored yet may cause a gap, which other tests cover.
            if self.random.random() < 0.7 or not self.compacted:
                self.compacted = stored
                root.call("KV/Compact", revision=stored)
            seen = observe(root, self.compacted)
            self.next_revision(root)
        self.repair(faults, leader)
        return self.compacted, seen

    def check_restores(self, states):
        self.recorder.stop()
        self.members.kill()
        self.assertEqual(len(self.spans()), 1, self.recorder.log())
        self.backup("verify")
        for compacted, expected in states:
            member = self.restored(f"--revision={expected['revision']}")
            with Caller(member) as anonymous:
                seen = observe(anonymous.login("root"), compacted)
            differing = sorted(name for name in seen | expected if seen.get(name) != expected.get(name))
            self.assertEqual(differing, [], f"seed {SEED}, revision {expected['revision']}")
            member.kill()
            shutil.rmtree(member.data_dir)

    def test_sample(self):
        self.check_restores([self.run_round(["leader"]), self.run_round(["target", "backup"])])

    def test_50_revisions(self):
        self.check_restores([
            self.run_round(self.random.sample(FAULTS, self.random.randint(0, 3)), expire_lease=number % 10 == 5)
            for number in range(50)
        ])


if __name__ == "__main__":
    main()
