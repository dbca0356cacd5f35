"""Three real members that are short of CPU time, bandwidth, disk speed or a quorum.

Usage: overload_test.py TROUPE [--preload LIBUNSYNCED] [unittest arguments]

Only the class SlowLog needs --preload.
"""

import argparse
import os
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

from auth_client import API, OK, Caller
from availability import observing
from bottlenecks import costly_transaction, limited_cpu, slow_peer_port
from server_process import DIE_WITH_PARENT, founding, wait_until
from write_load import Load, writing

NOT_SERVING = "UNAVAILABLE there is no connection available"


class ClusterCase(unittest.TestCase):
    def found(self, *flags):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.members = founding(3, PROGRAMS.troupe, self.directory, ["--memory-budget-bytes=64M", *flags])

    def start(self):
        """Returns the members with the leader first."""
        self.enterContext(self.members)
        return self.members.leader_first()

    def observing(self):
        return observing(self.members, probe_seconds=30, lease_seconds=30)

    def assert_undisturbed(self, seen):
        logs = [line for each in self.members for line in each.log_path.read_text().splitlines()]
        found = {
            "leader changes": seen.leader_changes,
            "ended watches": seen.ended_watches,
            "lost leases": seen.lost_leases,
            "share of polls without a majority": 1 - seen.majority_share,
            "log lines that blame a disk": [line for line in logs if "disk" in line.partition("check ")[2]],
        }
        self.assertFalse({name: value for name, value in found.items() if value}, seen)


class SlowMajority(ClusterCase):
    def test_writers_slow_down_and_a_majority_keeps_serving_under_the_same_leader(self):
        self.found()
        leader, follower, _ = self.start()
        transaction = costly_transaction(leader, 10_000)
        load = Load([each.address for each in self.members], transaction, clients=15, pinned=True)
        with self.observing() as seen, limited_cpu([leader, follower]), writing(load) as writes:
            time.sleep(40)
        self.assert_undisturbed(seen)
        outcomes = Counter(write.outcome for write in writes)
        self.assertLess(outcomes["unknown"], outcomes["ok"] / 100, Counter(write.error for write in writes))


class SlowLinks(ClusterCase):
    def test_a_burst_ends_no_watch_and_nothing_is_refused(self):
        self.found()
        for member in self.members:
            self.enterContext(slow_peer_port(member))
        leader, *followers = self.start()
        with self.observing() as seen, Caller(leader) as caller, ThreadPoolExecutor(28) as pool:
            puts = list(pool.map(lambda n: caller.status("KV/Put", key=b"%d" % n, value=os.urandom(250_000)),
                                 range(28)))
            applied = "etcd_server_proposals_applied_total"
            index = leader.metric(applied)
            wait_until(lambda: all(each.metric(applied) >= index for each in followers), self.members.log_tail)
        self.assert_undisturbed(seen)
        self.assertEqual(seen.probe_errors, {})
        self.assertEqual(Counter(puts), {OK: 28})


class Restart(ClusterCase):
    def test_a_watch_that_requires_a_leader_survives_a_restart_of_all_members(self):
        self.found()
        first, *others = self.start()
        output = self.directory / "watch"
        with output.open("w") as file:
            command = [*DIE_WITH_PARENT, "etcdctl", "--endpoints", first.address, "watch", "key"]
            watch = self.enterContext(subprocess.Popen(command, stdout=file, stderr=file))
        self.addCleanup(watch.kill)
        caller = self.enterContext(Caller(first))

        def delivers(value):
            self.assertIsNone(watch.poll(), output.read_text())
            caller.status("KV/Put", key=b"key", value=value.encode())
            return value in output.read_text()

        wait_until(lambda: delivers("before the restart"), output.read_text)
        for each in self.members:
            each.signal(signal.SIGSTOP)  # so that no member outlives the leader
        self.members.kill()
        first.start()
        time.sleep(10)  # without a quorum for longer than the request timeout
        for each in others:
            each.start()
        first.wait_ready()
        wait_until(lambda: delivers("after the restart"), output.read_text)


class SlowLog(ClusterCase):
    def test_a_follower_far_behind_the_commit_index_refuses_calls_until_it_has_caught_up(self):
        self.found("--election-timeout=2000")  # so that no single fsync counts as hung
        for member in self.members:
            member.data_dir.mkdir(mode=0o700)
            member.environment = {
                "LD_PRELOAD": PROGRAMS.preload,
                "UNSYNCED_ROOT": member.data_dir / "log",
                "UNSYNCED_DELAY": "sync:1200000",
                "UNSYNCED_DELAY_IF": member.directory / "slow",
            }
        leader, follower, _ = self.start()
        caller, pool = self.enterContext(Caller(follower)), self.enterContext(ThreadPoolExecutor())
        statuses = Counter()

        def responds(status, lagging):
            found = list(pool.map(lambda method: caller.status(method, key=b"key"), ["KV/Range", "KV/Put"]))
            statuses.update(found)
            return found == [status] * 2 and follower.metric('troupe_member_degraded{cause="lagging"}') == lagging

        # The follower logs one 8 MiB window per fsync, half of this load. The large branch is never applied.
        filler = API.TxnRequest(failure=[{"request_put": {"key": b"filler", "value": bytes(250_000)}}])
        (follower.directory / "slow").touch()
        with writing(Load([leader.address], filler.SerializeToString(), rate=56)):
            wait_until(lambda: responds(NOT_SERVING, 1), lambda: f"refusals; got {statuses}\n{follower.log_tail()}")
        (follower.directory / "slow").unlink()
        wait_until(lambda: responds(OK, 0), follower.log_tail)
        self.assertIs(self.members.leader(), leader)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("troupe", type=os.path.abspath)
    parser.add_argument("--preload", type=os.path.abspath)
    PROGRAMS, rest = parser.parse_known_args()
    unittest.main(argv=[sys.argv[0], *rest])
