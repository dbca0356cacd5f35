"""Real processes: a second bootstrap, learner promotion, request limits, and what the log says about them.

Usage: field_faults_test.py TROUPE
"""

import json
import shutil
import sys
import unittest

from running_cluster import API, Running, etcdctl, until

from auth_client import Caller  # isort: skip
from deadlines import PATIENCE_SECONDS
from etcd_api import Client  # isort: skip
from feature_levels import minimum_feature_level, supported_feature_level
from server_process import founding  # isort: skip


def lines(member, text):
    """The log lines whose message contains `text`."""
    parsed = [json.loads(line) for line in member.log_path.read_text().splitlines() if line.startswith("{")]
    return [line for line in parsed if text in line["msg"]]


def value_of(member, key):
    return etcdctl([member], "get", key, "--consistency=s", "--print-value-only").strip()


def peak_bytes(member):
    with open(f"/proc/{member.pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) << 10


class Faults(Running):
    def call(self, member, method, request):
        client = Client(member.address)
        self.addCleanup(client.close)
        return client.call(method, request.SerializeToString(), 60.0)

    def await_level(self, members):
        level = supported_feature_level()
        until(lambda: all(each.metric("troupe_cluster_feature_level") == level for each in members), f"level {level}")

    def test_founders_may_name_and_order_their_peers_differently(self):
        members = founding(3, self.program, self.directory)
        for index, member in enumerate(members):
            listed = [f"{member.name}-{each.name}={each.peer_url}" for each in members if each is not member]
            listed.insert(2 - index, f"{member.name}={member.peer_url}")
            member.initial_cluster = ",".join(listed)
        self.start(members)
        callers = [self.enterContext(Caller(member)) for member in members]
        # Hash covers the state hash that members compare.
        until(lambda: len({each.call("Maintenance/Hash").hash for each in callers}) == 1, "equal hashes",
              PATIENCE_SECONDS)
        etcdctl(members, "put", "k", "v")
        for member in members:
            names = [line.split(", ")[2] for line in etcdctl([member], "member", "list").splitlines()]
            self.assertCountEqual(names, ["m1", "m2", "m3"])
            self.assertEqual(lines(member, "inconsistency") + lines(member, "quarantine"), [])

    def test_second_bootstrap_does_not_overwrite_the_last_copy(self):
        *lost, last = members = self.found(3)
        etcdctl(members, "put", "precious", "only copy")
        until(lambda: value_of(last, "precious"), "the put on the third member")
        for member in members:
            member.kill()
        for member in lost:
            shutil.rmtree(member.data_dir)
        self.start(lost)
        for number in range(10):
            etcdctl(lost, "put", f"new{number}", "v")
        for member in lost:
            member.kill()
        self.start(lost)

        last.start()
        for member in members:
            until(lambda m=member: "--force-new-cluster" in m.log_path.read_text(), member.log_tail)
            self.assertIn("bootstrap ID mismatch", member.log_path.read_text())
        for member in lost:
            self.assertNotEqual(member.wait_end(), 0)
        self.assertTrue(last.running)
        last.kill()
        # Also while the older member is down.
        lost[0].start()
        self.assertEqual(lost[0].wait_end(), 1)
        self.assertRegex(lost[0].log_tail(1), "failed to start.*holds the data of an older bootstrap")

        last.arguments.append("--force-new-cluster")
        self.start([last])
        self.assertEqual(etcdctl([last], "get", "", "--from-key"), "precious\nonly copy\n")

    def test_a_majority_of_founders_gets_a_bootstrap_id_and_the_level_waits_for_the_rest(self):
        *early, late = members = founding(3, self.program, self.directory)
        self.start(early)
        until(lambda: all((member.data_dir / "bootstrap-id").exists() for member in early), "the bootstrap id")
        ids = {(member.data_dir / "bootstrap-id").read_bytes() for member in early}
        etcdctl(early, "user", "add", "root:secret")
        levels = [member.metric("troupe_cluster_feature_level") for member in early]
        self.assertEqual(max(levels), minimum_feature_level())
        self.start([late])
        self.await_level(members)
        self.assertEqual(ids, {(late.data_dir / "bootstrap-id").read_bytes()})
        self.assertIn(self.id_of(late), [line["remote-peer-id"] for line in lines(early[0], "feature level waits")])

    def test_a_promoted_learner_serves_at_once(self):
        members = self.found(3, ["--heartbeat-interval=200"])
        leader = self.leader(members)
        learner = self.joiner("m4", members)
        added = etcdctl([leader], "member", "add", "m4", "--learner", f"--peer-urls=http://{learner.peer_address}")
        promote = API.MemberPromoteRequest(ID=int(added.split()[1], 16))
        self.assertIn("in sync with leader", self.call(leader, "Cluster/MemberPromote", promote).text)
        self.start([learner])
        client, put = Client(learner.address), API.PutRequest(key=b"k").SerializeToString()
        self.addCleanup(client.close)
        self.assertIn("rpc not supported for learner", client.call("KV/Put", put).text)
        until(lambda: self.call(leader, "Cluster/MemberPromote", promote).ok, "the promotion")
        self.assertTrue(client.call("KV/Put", put).ok)

        self.assertEqual(leader.metric("etcd_server_learner_promote_successes"), 1)
        self.assertGreaterEqual(leader.metric("etcd_server_learner_promote_failures"), 1)
        for text in ("added member", "rejecting member promote request", "promote member"):
            self.assertTrue(lines(leader, text), text)

    def test_the_log_explains_a_failover(self):
        members = self.found(3)
        old = self.leader(members)
        old.kill()
        others = [member for member in members if member is not old]
        until(lambda: any(member.metric("etcd_server_is_leader") for member in others), "a new leader")
        new = self.leader(others)
        (voter,) = [member for member in others if member is not new]
        self.assertIn("lost the connection to the leader",
                      [line["reason"] for member in others for line in lines(member, "became pre-candidate")])
        self.assertTrue(lines(new, f"{self.id_of(new)} became candidate at term"))
        self.assertTrue(lines(new, f"{self.id_of(new)} became leader at term"))
        self.assertTrue(lines(voter, f"cast MsgVote for {self.id_of(new)}"))

    def test_slow_requests_are_logged_without_their_values(self):
        (member,) = members = self.found(1, ["--warning-apply-duration=1ns"])
        etcdctl(members, "put", "the-key", "the-secret")
        etcdctl(members, "get", "the-key")
        slow = {line["prefix"] for line in lines(member, "apply request took too long") if "the-key" in line["request"]}
        self.assertEqual(slow, {"", "read-only range "})
        self.assertNotIn("the-secret", member.log_path.read_text())

    def test_the_proposers_txn_limit_decides_on_every_member_and_in_a_replay(self):
        strict, *others = members = founding(3, self.program, self.directory)
        strict.arguments.append("--max-txn-read-keys=1000")
        self.start(members)
        self.await_level(members)
        fill = [API.RequestOp(request_put=API.PutRequest(key=b"k%03d" % number)) for number in range(100)]
        self.assertTrue(self.call(strict, "KV/Txn", API.TxnRequest(success=fill)).ok)
        compares = [API.Compare(key=b"k", range_end=b"l", result=API.Compare.GREATER, version=0)] * 11

        def txn(member, key):
            writes = [API.RequestOp(request_put=API.PutRequest(key=key, value=b"v"))] if key else []
            return self.call(member, "KV/Txn", API.TxnRequest(compare=compares, success=writes))

        self.assertIn("1000 keys (--max-txn-read-keys)", txn(strict, b"refused").text)
        self.assertIn("--max-txn-read-keys", txn(strict, None).text)
        self.assertTrue(txn(others[0], b"accepted").ok)
        for member in members:
            member.kill()
            member.arguments = ["--max-txn-read-keys=1"]
        self.start(members)
        for member in members:
            stored = etcdctl([member], "get", "accepted") + etcdctl([member], "get", "refused")
            self.assertEqual(stored, "accepted\nv\n")

    def test_a_response_above_the_limit_is_refused_before_it_is_built(self):
        (member,) = members = self.found(1)
        self.assertTrue(self.call(member, "KV/Put", API.PutRequest(key=b"big", value=bytes(1_000_000))).ok)
        reads = API.TxnRequest(success=[API.RequestOp(request_range=API.RangeRequest(key=b"big"))] * 64)
        request = API.TxnRequest(success=[API.RequestOp(request_txn=reads)] * 40)
        before = peak_bytes(member)
        self.assertIn("--max-response-bytes", self.call(member, "KV/Txn", request).text)
        request.success.append(API.RequestOp(request_put=API.PutRequest(key=b"written", value=b"v")))
        self.assertIn("--max-response-bytes", self.call(member, "KV/Txn", request).text)
        self.assertEqual(etcdctl(members, "get", "written"), "written\nv\n")
        # Half of what building it takes; sanitizers keep freed memory for a while.
        self.assertLess(peak_bytes(member) - before, 1 << 30)


if __name__ == "__main__":
    Running.program = sys.argv.pop(1)
    unittest.main()
