"""Members whose disk hangs: the preload library blocks all file operations of RocksDB or of the Raft log.

Usage: write_stall_test.py TROUPE LIBUNSYNCED
"""

import os
import sys
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from running_cluster import API, Running, etcdctl, until

from deadlines import PATIENCE_SECONDS
from etcd_api import Client  # isort: skip
from server_process import founding  # isort: skip

VALUE_BYTES = 512 << 10
# Several times what the memtables of the smallest memory budget hold.
MAX_PUTS = 400
# Far above the server's request timeout.
REFUSED = "there is no connection available"


def stall_metrics(member):
    return {state: member.metric(f"troupe_rocksdb_writes_{state}") for state in ("delayed", "stopped")}


def probes(member):
    """Returns the statuses of /livez, /readyz and /health."""
    statuses = []
    for path in ("livez", "readyz", "health"):
        try:
            with urllib.request.urlopen(f"{member.url}/{path}", timeout=PATIENCE_SECONDS) as page:
                statuses.append(page.status)
        except urllib.error.HTTPError as error:
            statuses.append(error.code)
    return statuses


class WriteStall(Running):
    preload = None

    def put(self, client, key, value=b"v"):
        return client.call("KV/Put", API.PutRequest(key=key, value=value).SerializeToString(), PATIENCE_SECONDS)

    def connect(self, member):
        client = Client(member.address)
        self.addCleanup(client.close)
        return client

    def terms(self, members):
        return {(status["leader"], status["raftTerm"]) for status in self.statuses(members).values()}

    def found(self, count, arguments=(), disk="state"):
        members = founding(count, self.program, self.directory, arguments)
        for member in members:
            member.data_dir.mkdir(mode=0o700)
            member.environment = {
                "LD_PRELOAD": self.preload,
                "UNSYNCED_ROOT": member.data_dir / disk,
                "UNSYNCED_HOLD": member.directory / "hold",
            }
        return self.start(members)

    def test_writes_and_reads_complete_while_a_defragmentation_is_blocked(self):
        pool = self.enterContext(ThreadPoolExecutor())
        (member,) = self.found(1)
        client, hold = self.connect(member), member.directory / "hold"
        self.assertTrue(self.put(client, b"before").ok)
        for blocked_in in ("flush", "compaction"):
            hold.touch()
            defragmentation = pool.submit(client.call, "Maintenance/Defragment", b"", None)
            until(lambda: member.metric("etcd_disk_defrag_inflight"), "the start of the defragmentation")
            for number in range(100):
                self.assertTrue(self.put(client, blocked_in.encode(), b"%d" % number).ok, blocked_in)
            self.assertEqual(etcdctl([member], "get", blocked_in, "--print-value-only"), "99\n")
            self.assertFalse(defragmentation.done(), blocked_in)
            hold.unlink()
            self.assertTrue(defragmentation.result(PATIENCE_SECONDS).ok)
            etcdctl([member], "defrag")  # leaves nothing to flush for the next round

    def test_a_hung_fsync_is_logged_once_and_fails_the_probes_until_it_returns(self):
        (member,) = self.found(1, disk="log")
        client, hold = self.connect(member), member.directory / "hold"
        hold.touch()
        self.assertEqual(self.put(client, b"unknown").text, "etcdserver: request timed out")
        until(lambda: probes(member) == [200, 503, 503], member.log_tail)
        self.assertEqual(self.put(client, b"waits").text, "etcdserver: request timed out")
        hold.unlink()
        until(lambda: probes(member) == [200, 200, 200], member.log_tail)
        self.assertEqual(etcdctl([member], "get", "", "--prefix", "--keys-only").split(), ["unknown", "waits"])
        self.assertEqual(member.log_path.read_text().count("log_stalled"), 1)

    def test_a_hung_flush_is_logged_while_the_member_still_serves(self):
        (member,) = self.found(1, ["--memory-budget-bytes=64M"])
        client, hold = self.connect(member), member.directory / "hold"
        self.assertTrue(self.put(client, b"enables blob files", bytes(VALUE_BYTES)).ok)
        hold.touch()
        for number in range(30):
            self.assertTrue(self.put(client, b"%d" % number, os.urandom(VALUE_BYTES)).ok)
        until(lambda: "flush_stalled" in member.log_tail(), member.log_tail)
        self.assertEqual(probes(member), [200, 200, 200])
        hold.unlink()
        until(lambda: not member.metric("troupe_member_degraded"), member.log_tail)

    def test_a_leader_in_a_write_stall_hands_over_and_recovers(self):
        members = self.found(3, ["--memory-budget-bytes=64M", "--election-timeout=2000"])
        etcdctl(members, "put", "before", "v")
        leader = self.leader(members)
        client = self.connect(leader)
        self.assertTrue(self.put(client, b"enables blob files", bytes(VALUE_BYTES)).ok)

        self.assertEqual(stall_metrics(leader), {"delayed": 0, "stopped": 0})
        self.assertEqual(leader.metric("troupe_rocksdb_write_stall_seconds_total"), 0)
        idle_memory = leader.metric("troupe_rocksdb_memory_bytes")

        hold = leader.directory / "hold"
        hold.touch()
        for number in range(MAX_PUTS):
            key = f"fill{number}"
            answer = self.put(client, key.encode(), os.urandom(VALUE_BYTES))
            if not answer.ok:
                break
        self.assertEqual(answer.code, "UNAVAILABLE")
        self.assertRegex(answer.text, "^etcdserver: request timed out")

        successor = self.leader([member for member in members if member is not leader])
        self.assertTrue(self.put(self.connect(successor), b"during").ok)
        terms = self.terms(members)
        self.assertEqual(self.put(client, b"refused").text, REFUSED)
        self.assertEqual((probes(leader), probes(successor)), ([200, 503, 503], [200, 200, 200]))
        self.assertEqual(leader.metric('troupe_member_degraded{cause="apply_stalled"}'), 1)
        self.assertEqual(leader.metric("troupe_degraded_leader_transfers_total"), 1)
        self.assertEqual(etcdctl([leader], "get", "before", "--consistency=s"), "before\nv\n")
        self.assertEqual(etcdctl([leader], "get", key, "--consistency=s"), "", "the write is still blocked")
        self.assertEqual(stall_metrics(leader), {"delayed": 0, "stopped": 1})
        self.assertGreater(leader.metric("troupe_rocksdb_memory_bytes"), idle_memory + 8 * VALUE_BYTES)

        hold.unlink()
        until(lambda: self.put(client, b"after").ok, leader.log_tail, seconds=PATIENCE_SECONDS)
        self.assertEqual(etcdctl([leader], "get", key, "--keys-only").strip(), key, "it timed out but was applied")
        self.assertEqual(etcdctl([leader], "get", "during"), "during\nv\n")
        until(lambda: len(self.hashes(members)) == 1, "equal hashes")
        until(lambda: stall_metrics(leader) == {"delayed": 0, "stopped": 0}, "the end of the stall")
        self.assertGreater(leader.metric("troupe_rocksdb_write_stall_seconds_total"), 1, "a write timed out in it")
        self.assertEqual(self.terms(members), terms)


if __name__ == "__main__":
    WriteStall.program = os.path.abspath(sys.argv.pop(1))
    WriteStall.preload = os.path.abspath(sys.argv.pop(1))
    unittest.main()
