"""Writes at random while the backup and its surroundings fail, and compares restores with the cluster.

RandomFaults restores revisions, and compares all that clients see. RandomTimes restores and undoes to random times.
SEED in the environment repeats a run's requests and faults, but not their timing.
"""

import contextlib
import os
import random
import re
import shutil
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from backup_case import (
    ENVIRONMENT,
    TROUPE,
    TROUPECTL,
    YEAR_SECONDS,
    BackupCase,
    SteppedClock,
    main,
    member_flags,
    time_text,
)

# isort: split
from auth_client import OK, Caller, password_of
from random_history import ALL_KEYS, RandomHistory, observe, revision_of
from deadlines import PATIENCE_SECONDS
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
            member = self.restored(f"--revision={expected['revision']}", "--as-is")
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


class State(NamedTuple):
    """The keys after a write, which took effect between `sent` and `acknowledged`."""

    sent: float
    acknowledged: float
    keys: dict


class RandomTimes(BackupCase):
    INTERVAL_SECONDS = 0.25

    def setUp(self):
        super().setUp()
        self.random = random.Random(SEED)
        self.volume = self.use_volume("64m")
        self.clock = SteppedClock(self.home / "clock")
        self.member = self.running_troupe()
        self.client = self.caller(self.member)
        self.states = [State(0, 0, {})]
        self.marks = []
        self.start_recorder()
        self.recorder.sync()

    def start_recorder(self):
        self.recorder = self.record([self.member], f"--interval={self.INTERVAL_SECONDS}s", "--base-interval=3s",
                                    command=self.clock.command)

    @staticmethod
    def keys_of(client):
        return {pair.key: pair.value for pair in client.call("KV/Range", **ALL_KEYS).kvs}

    def write(self, count):
        for _ in range(count):
            key, value = b"%d" % self.random.randrange(5), b"%d" % len(self.states)
            keys, sent = dict(self.states[-1].keys), time.time()
            if self.random.random() < 0.2:
                self.client.call("KV/DeleteRange", key=key)
                keys.pop(key, None)
            else:
                self.client.call("KV/Put", key=key, value=value)
                keys[key] = value
            self.states.append(State(sent, time.time(), keys))
            time.sleep(self.random.uniform(0, 0.2))

    @contextlib.contextmanager
    def clock_step(self):
        self.clock.set_offset(self.random.choice((-1, 1)) * self.random.choice((1, 3, 3600, YEAR_SECONDS)))
        yield
        self.clock.set_offset(0)

    @contextlib.contextmanager
    def pause(self):
        self.recorder.process.send_signal(signal.SIGSTOP)
        yield
        self.recorder.process.send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def kill(self):
        self.recorder.kill()
        yield
        self.start_recorder()

    @contextlib.contextmanager
    def full_target(self):
        filler = self.volume.fill()
        yield
        filler.unlink()

    def run_round(self, faults):
        """Ends with a time that must be restorable."""
        with contextlib.ExitStack() as active:
            for fault in faults:
                active.enter_context(fault())
                self.write(self.random.randint(2, 6))
        self.marks.append((self.recorder.mark(), self.states[-1].keys))
        # Stores that the backup was current at the mark, before the next fault can kill the process.
        sent, value = time.time(), b"%d" % len(self.marks)
        self.client.call("KV/Put", key=b"round", value=value)
        self.states.append(State(sent, time.time(), self.states[-1].keys | {b"round": value}))
        self.recorder.sync()

    def replace_cluster(self):
        """Restores twice, and the backup sees only the second cluster."""
        self.recorder.stop()
        for _ in range(2):
            moment, keys = self.random.choice(self.marks)
            highest, lost = revision_of(self.client), time.time()
            self.member.kill()
            self.member = self.restored(f"--time={moment}")
            self.client = self.caller(self.member)
            self.assertGreater(revision_of(self.client), highest, f"seed {SEED}")
            self.states.append(State(lost, time.time(), keys))
        self.start_recorder()
        self.recorder.sync()

    def attempt(self, *arguments):
        """Returns the output, and whether the command succeeded."""
        done = subprocess.run([TROUPECTL, *arguments, f"--from={self.location}"], env=ENVIRONMENT, text=True,
                              capture_output=True, timeout=2 * PATIENCE_SECONDS, check=False)
        if done.returncode != 0:
            self.assertRegex(done.stderr, "nearest moments|--accept-cluster", f"seed {SEED}")
        return done.stderr, done.returncode == 0

    def keys_at(self, moment):
        """Returns the keys after a restore and after an undo, or nothing if both refuse."""
        member = self.troupe("checked")
        _, restored = self.attempt("backup", "restore", f"--time={moment}", *member_flags(member))
        undo = ("undo", "", "--prefix", "--yes", f"--to-time={moment}", f"--endpoints={self.member.address}")
        output, undone = self.attempt(*undo)
        if consent := re.search(r"--accept-cluster=\w+", output):
            _, undone = self.attempt(*undo, consent[0])
        self.assertEqual(restored, undone, f"seed {SEED}, {moment}")
        if not restored:
            return []
        self.start(member)
        with Caller(member) as client:
            found = [self.keys_of(client), self.keys_of(self.client)]
        member.kill()
        shutil.rmtree(member.data_dir)
        return found

    def check_times(self, count):
        self.recorder.stop()
        first, last = self.states[1].sent, time.time()
        moment, keys = self.random.choice(self.marks)
        self.assertEqual(self.keys_at(moment), [keys, keys], f"seed {SEED}, {moment}")
        answered = 0
        for _ in range(count):
            moment = round(self.random.uniform(first, last), 3)
            ends = [state.acknowledged for state in self.states[1:]] + [float("inf")]
            # The backup's times are in whole milliseconds.
            allowed = [state.keys for state, end in zip(self.states, ends, strict=True)
                       if state.sent <= moment + 0.002 and end >= moment - self.INTERVAL_SECONDS - 0.002]
            found = self.keys_at(time_text(moment))
            answered += bool(found)
            for keys in found:
                self.assertIn(keys, allowed, f"seed {SEED}, {time_text(moment)}")
        return answered

    def test_sample(self):
        self.run_round([self.clock_step, self.full_target, self.pause])
        self.check_times(4)

    def test_200_times(self):
        faults = (self.clock_step, self.pause, self.kill, self.full_target)
        for number in range(40):
            self.run_round(self.random.sample(faults, self.random.randint(1, 3)))
            if number % 10 == 5:
                self.replace_cluster()
        answered = self.check_times(200)
        print(f"{answered} of 200 times were restored, and the others refused")
        self.assertGreater(answered, 40)


if __name__ == "__main__":
    main()
