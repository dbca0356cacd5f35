"""Leader priorities, with three members in network namespaces. Usage: priority_test.py TROUPECTL TROUPE [CLASS ...]"""

import contextlib
import json
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from collections import Counter
from pathlib import Path

from command_case import ENVIRONMENT, TIMEOUT_SECONDS, main

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "faults"))

import namespaces
from auth_client import API
from cluster import Cluster, Timing
from network import Network
from deadlines import PATIENCE_SECONDS
from server_process import wait_until
from write_load import Load, writing

# How long a member must be caught up before the first transfer to it.
WAIT_SECONDS = 10
TRANSFER = "transferring leadership to a member with a higher priority"


class PriorityCase(unittest.TestCase):
    def start(self, **priorities):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.network = self.enterContext(contextlib.closing(Network(["m1", "m2", "m3"])))
        self.cluster = Cluster(API, [sys.argv[2]], self.network, directory, Timing(100, 1000))
        for name, priority in priorities.items():
            self.cluster[name].arguments.append(f"--leader-priority={priority}")
        self.enterContext(self.cluster)
        self.addresses = [member.address for member in self.cluster.members.values()]
        wait_until(lambda: priorities.items() <= self.priorities().items(), self.cluster.log_tails)

    def ctl(self, *arguments):
        done = subprocess.run([sys.argv[1], f"--endpoints={','.join(self.addresses)}", *arguments], env=ENVIRONMENT,
                              capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
        self.assertTrue(done.stdout, done)
        return done.stdout

    def priorities(self):
        members = json.loads(self.ctl("status", "-w", "json"))["members"]
        return {member["name"]: member.get("leader_priority") for member in members}

    def set_priority(self, name, priority):
        self.ctl("member", "update", name, f"--leader-priority={priority}")

    def wait_for_leader(self, *names):
        wait_until(lambda: self.cluster.leader_now() in names, self.cluster.log_tails, 2 * PATIENCE_SECONDS)

    def restart(self, name):
        self.cluster.kill([name])
        self.cluster.start([name])

    def transfers(self):
        return sum(member.log_path.read_text().count(TRANSFER) for member in self.cluster.members.values())

    def assert_no_election(self):
        term = self.cluster.term()
        time.sleep(2.5 * WAIT_SECONDS)
        self.assertEqual(self.cluster.term(), term, self.cluster.log_tails())


class Settings(PriorityCase):
    def test_a_run_time_priority_survives_restarts_until_the_flag_changes(self):
        self.start(m1=50)
        self.set_priority("m1", 70)
        self.restart("m1")
        # This change follows any announcement that m1 has made at its start.
        self.set_priority("m2", 80)
        self.assertEqual(self.priorities(), {"m1": 70, "m2": 80, "m3": 100})
        self.cluster["m1"].arguments[-1] = "--leader-priority=60"
        self.restart("m1")
        wait_until(lambda: self.priorities()["m1"] == 60, self.cluster.log_tails)

    def test_a_leader_with_priority_0_hands_over(self):
        self.start(m1=101, m2=101, m3=101)
        followers = self.cluster.followers()
        self.set_priority(self.cluster.leader(), 0)
        self.wait_for_leader(*followers)


class Preferred(PriorityCase):
    def setUp(self):
        self.start(m3=200)
        self.preferred = self.cluster["m3"]
        self.wait_for_leader("m3")

    def assert_leads_again(self, recover):
        self.wait_for_leader("m1", "m2")
        recover()
        self.wait_for_leader("m3")

    def test_leads_again_after_a_kill(self):
        self.preferred.kill()
        self.assert_leads_again(self.preferred.start)

    def test_leads_again_after_a_pause(self):
        self.preferred.signal(signal.SIGSTOP)
        self.assert_leads_again(lambda: self.preferred.signal(signal.SIGCONT))

    def test_leads_again_after_a_partition(self):
        self.network.isolate("m3")
        self.assert_leads_again(self.network.heal)

    def test_leads_again_after_a_graceful_restart(self):
        self.preferred.signal(signal.SIGTERM)
        self.preferred.wait_end()
        self.assert_leads_again(self.preferred.start)

    def test_attracts_the_leadership_at_most_once_while_it_keeps_restarting(self):
        before = self.transfers()
        self.preferred.kill()
        self.wait_for_leader("m1", "m2")
        for uptime_seconds in (2, 4, 6) * 4:
            self.restart("m3")
            time.sleep(uptime_seconds)
        self.assertLessEqual(self.transfers() - before, 1, self.cluster.log_tails())
        self.wait_for_leader("m3")

    def test_hands_over_without_the_wait_once_its_priority_is_0(self):
        self.set_priority("m3", 0)
        wait_until(lambda: self.cluster.leader_now() in ("m1", "m2"), self.cluster.log_tails, WAIT_SECONDS / 3)

    def test_yields_to_move_leader_until_a_priority_change_or_an_election(self):
        for name, unpin in (("m1", lambda: self.set_priority("m3", 300)), ("m2", lambda: self.restart("m2"))):
            self.ctl("move-leader", name)
            self.assert_no_election()
            self.assertIn("pinned by move-leader", self.ctl("status"))
            unpin()
            self.wait_for_leader("m3")
            self.assertNotIn("pinned", self.ctl("status"))

    def test_a_transfer_under_load_lasts_and_fails_no_write(self):
        put = API.TxnRequest(success=[{"request_put": {"key": b"k", "value": b"v" * 256}}])
        with writing(Load(self.addresses, put.SerializeToString(), clients=12)) as writes:
            self.set_priority("m1", 300)
            self.wait_for_leader("m1")
            self.assert_no_election()
        errors = Counter(write.error or "ok" for write in writes)
        print(errors)
        self.assertEqual(errors.keys(), {"ok"})


if __name__ == "__main__":
    namespaces.enter()
    main()
