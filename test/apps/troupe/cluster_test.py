"""A cluster of real processes, driven by stock etcdctl and by troupectl. Usage: cluster_test.py TROUPE TROUPECTL"""

import json
import os
import pathlib
import re
import shutil
import sys
import time
import unittest
import urllib.request

from running_cluster import API, Client, Running, attempt, ctl, etcdctl, until
from deadlines import PATIENCE_SECONDS
from server_process import Server, founding

PROGRAM, TROUPECTL = (os.path.abspath(path) for path in sys.argv[1:3])
del sys.argv[1:3]
# With the tick advance, the first timeout can be as short as two heartbeats.
NEVER_CAMPAIGNS = ["--election-timeout=50000", "--initial-election-tick-advance=false"]


class Cluster(Running):
    program = PROGRAM

    def refusal(self, server):
        """What a start ends with."""
        server.start()
        self.assertEqual(server.wait_end(), 1)
        return json.loads(server.log_path.read_text().splitlines()[-1])["error"]

    def test_every_member_serves_and_a_killed_leader_takes_nothing_with_it(self):
        members = self.found(3)
        for number, member in enumerate(members):
            etcdctl([member], "put", f"k{number}", "v")
        killed = self.leader(members)
        killed.kill()
        etcdctl([each for each in members if each is not killed], "put", "later", "v")
        killed.start()
        killed.wait_ready()
        for member in members:
            self.assertEqual(etcdctl([member], "get", "", "--prefix", "--keys-only").split(), ["k0", "k1", "k2", "later"])
        for member in members:
            history = member.log_path.read_text()
            self.assertGreaterEqual(history.count("elected leader"), 2)
            self.assertTrue(member is killed or "lost leader" in history)
        for member in members:
            member.signal(15)
        self.assertEqual([member.wait_end() for member in members], [0, 0, 0])

    def test_a_leader_that_stops_hands_over_to_a_member_that_runs(self):
        leader, *followers = members = founding(3, PROGRAM, self.directory, NEVER_CAMPAIGNS)
        leader.arguments.append("--election-timeout=3000")
        self.assertIs(self.start(members).leader(), leader)
        stopped, successor = sorted(followers, key=lambda each: int(self.id_of(each), 16))
        stopped.kill()
        until(lambda: leader.metric("etcd_network_active_peers") == 1, leader.log_tail)
        leader.signal(15)
        self.assertEqual(leader.wait_end(), 0)
        self.assertIn("transferred leadership", leader.log_path.read_text())
        until(lambda: "became leader" in successor.log_path.read_text(), successor.log_tail)

    def test_a_closed_connection_to_the_leader_starts_an_election_before_the_timeout(self):
        leader, *followers = members = founding(3, PROGRAM, self.directory)
        for follower in followers:
            follower.arguments += NEVER_CAMPAIGNS
        self.assertIs(self.start(members).leader(), leader)
        for follower in followers:
            etcdctl([follower], "put", "before", "v")
        leader.kill()
        etcdctl([members.leader()], "put", "after", "v")
        logs = "".join(follower.log_path.read_text() for follower in followers)
        self.assertIn("lost the connection to the leader", logs)
        self.assertNotIn("no heartbeat from the leader", logs)

    def test_a_leader_that_is_told_to_end_hands_over_first(self):
        members = self.found(3)
        leader = self.leader(members)
        leader.signal(15)
        self.assertEqual(leader.wait_end(), 0)
        self.assertIn("leadership transfer starting", leader.log_path.read_text())
        rest = [each for each in members if each is not leader]
        self.assertTrue(any(each["leader"] == each["header"]["member_id"] for each in self.statuses(rest).values()))
        etcdctl(rest, "put", "k", "v")

    def test_one_member_grows_to_three_and_changes_under_load(self):
        for tool in ("etcdctl", TROUPECTL):
            with self.subTest(tool=pathlib.Path(tool).name):
                self.directory = self.directory / pathlib.Path(tool).name
                self.changes(tool)

    def changes(self, tool):
        members = self.found(1)
        load = self.load(list(members))
        second = self.joiner("m2", members)
        added = ctl(tool, members, "member", "add", "m2", f"--peer-urls=http://{second.peer_address}")
        self.assertRegex(added, r"Member +[0-9a-f]+ added to cluster +[0-9a-f]+")
        self.start([second])
        members.append(second)

        third = self.joiner("m3", members)
        added = ctl(tool, [second], "member", "add", "m3", f"--peer-urls=http://{third.peer_address}", "--learner")
        learner = re.search(r"Member +([0-9a-f]+) added", added)[1]
        self.assertIn("learner", attempt(tool, members, "member", "promote", learner).stderr)
        self.start([third])
        until(lambda: third.metric("etcd_server_is_learner") == 1, "it knows that it is a learner")
        until(lambda: attempt(tool, members, "member", "promote", learner).returncode == 0, "promoted")
        until(lambda: third.metric("etcd_server_is_learner") == 0, "it knows that it votes")
        members.append(third)
        load.members.extend(members[1:])

        # A follower takes the change to the leader as well.
        leader = self.leader(members)
        follower = next(each for each in members if each is not leader)
        other = f"http://127.0.0.1:{int(third.peer_address.split(':')[1]) + 1}"
        ctl(tool, [follower], "member", "update", learner, f"--peer-urls=http://{third.peer_address},{other}")
        self.assertIn(other, ctl(tool, [follower], "member", "list"))
        leader = self.leader(members)
        heir = next(each for each in members if each is not leader)
        self.assertNotEqual(attempt(tool, [heir], "move-leader", self.id_of(leader)).returncode, 0)
        ctl(tool, [leader], "move-leader", self.id_of(heir))
        self.assertIs(self.leader(members), heir)

        ctl(tool, members[:1], "endpoint", "health", "--cluster")
        for question in ("status", "hashkv"):
            self.assertEqual(len(ctl(tool, members[:1], "endpoint", question, "--cluster").splitlines()), 3)
        self.assertEqual(ctl(tool, members, "alarm", "list"), "")
        self.assertGreater(load.stop(), 0)
        until(lambda: len({line.split(",")[1] for line in
                           ctl(tool, members[:1], "endpoint", "hashkv", "--cluster").splitlines()}) == 1, "equal hashes")
        keys = ctl(tool, members, "get", "load/", "--prefix", "--keys-only").split()
        self.assertGreaterEqual(len(keys), load.acknowledged)

        # Who is removed ends by itself, and its data do not come back.
        gone = self.id_of(members[0])
        rest = members[1:]
        ctl(tool, rest, "member", "remove", gone)
        self.assertEqual(members[0].wait_end(), 0)
        self.assertIn("permanently removed from the cluster", members[0].log_path.read_text())
        self.assertEqual(len(ctl(tool, rest, "member", "list").splitlines()), 2)
        self.assertIn("member not found", attempt(tool, rest, "member", "remove", gone).stderr)
        members[0].log_path.unlink()
        members[0].start()
        self.assertIn(members[0].wait_end(), (0, 1), "at once, or when it has read so far in its log")
        self.assertIn("the member has been permanently removed from the cluster", members[0].log_path.read_text())
        for member in rest:
            member.kill()

    def test_a_lone_survivor_still_shows_what_it_has(self):
        members = self.found(3, ["--heartbeat-interval=50", "--election-timeout=500"])
        etcdctl(members, "put", "k", "v")
        # When nothing was written for three election timeouts, their logs say what was applied. On a busy machine an
        # election comes between, and writes.
        time.sleep(8)
        for member in members:
            member.kill()
        survivor = members[1]
        survivor.start()
        until(lambda: attempt("etcdctl", [survivor], "get", "k", "--consistency=s").stdout == "k\nv\n", "it answers")
        with urllib.request.urlopen(f"http://{survivor.address}/livez", timeout=PATIENCE_SECONDS) as page:
            self.assertEqual(page.status, 200)
        etcdctl([survivor], "snapshot", "save", str(self.directory / "saved"))
        self.assertNotEqual(attempt("etcdctl", [survivor], "--command-timeout=1s", "get", "k").returncode, 0)

    def test_a_request_of_any_size_that_was_taken_reaches_everybody(self):
        """Also the last one whom the leader needs."""
        members = self.found(3, ["--max-request-bytes=50000000", "--election-timeout=3000"])
        leader = self.leader(members)
        away = next(each for each in members if each is not leader)
        away.kill()
        client = Client(leader.address)
        self.addCleanup(client.close)
        big = API.PutRequest(key=b"big", value=b"x" * 20_000_000)
        self.assertTrue(client.call("KV/Put", big.SerializeToString()).ok)
        rest = [each for each in members if each is not away]
        etcdctl(rest, "put", "small", "v")
        away.start()
        away.wait_ready()
        until(lambda: len(self.hashes(members)) == 1, "all hold it")

    def test_who_must_not_join_is_told_why(self):
        members = self.found(1)
        stranger = self.joiner("m2", members)
        self.assertIn("etcdctl member add m2", self.refusal(stranger))
        etcdctl(members, "member", "add", "m2", f"--peer-urls=http://{stranger.peer_address}", "--learner")
        stranger.name, stranger.initial_cluster = "m1", stranger.initial_cluster.replace("m2=", "m1=").replace("m1=", "m0=", 1)
        self.assertIn("another --name", self.refusal(stranger))
        second = self.joiner("m2", members)
        second.peer_address = stranger.peer_address
        second.initial_cluster = f"m1=http://{members[0].peer_address},m2=http://{second.peer_address}"
        self.start([second])
        until(lambda: "m2" in etcdctl(members, "member", "list"), "its name is known")
        # Emptied: what it promised is gone with its data.
        second.kill()
        shutil.rmtree(second.data_dir)
        self.assertIn("has run before", self.refusal(second))

    def test_a_lost_majority_is_given_up_by_force(self):
        members = self.found(2)
        etcdctl(members, "put", "k", "v")
        for member in members:
            member.kill()
        survivor = Server(PROGRAM, members[0].directory, ["--force-new-cluster"])
        survivor.name, survivor.initial_cluster = members[0].name, members[0].initial_cluster
        survivor.address, survivor.peer_address = members[0].address, members[0].peer_address
        self.start([survivor])
        self.assertEqual(etcdctl([survivor], "get", "k", "--print-value-only"), "v\n")
        self.assertEqual(len(etcdctl([survivor], "member", "list").splitlines()), 1)
        # The other one had no part in it.
        members[1].start()
        self.assertEqual(members[1].wait_end(), 0)
        self.assertIn("add the member again", members[1].log_path.read_text())


if __name__ == "__main__":
    unittest.main()
