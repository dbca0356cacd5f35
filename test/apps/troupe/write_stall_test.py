"""Writes while the preload library blocks all file operations of RocksDB.

A blocked defragmentation stops no write. Full memtables do: writes time out, Raft keeps running, and the leader
recovers.

Usage: write_stall_test.py TROUPE LIBUNSYNCED
"""

import os
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

from running_cluster import API, Running, etcdctl, until

from etcd_api import Client  # isort: skip
from server_process import founding  # isort: skip

VALUE_BYTES = 512 << 10
# Several times what the memtables of the smallest memory budget hold.
MAX_PUTS = 400
# Far above the server's request timeout.
CLIENT_TIMEOUT = 30.0


def stall_metrics(member):
    return {state: member.metric(f"troupe_rocksdb_writes_{state}") for state in ("delayed", "stopped")}


class WriteStall(Running):
    preload = None

    def put(self, client, key, value=b"v"):
        return client.call("KV/Put", API.PutRequest(key=key, value=value).SerializeToString(), CLIENT_TIMEOUT)

    def connect(self, member):
        client = Client(member.address)
        self.addCleanup(client.close)
        return client

    def terms(self, members):
        return {(status["leader"], status["raftTerm"]) for status in self.statuses(members).values()}

    def found(self, count, arguments=()):
        members = founding(count, self.program, self.directory, arguments)
        for member in members:
            member.data_dir.mkdir(mode=0o700)
            member.environment = {
                "LD_PRELOAD": self.preload,
                "UNSYNCED_ROOT": member.data_dir / "state",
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
            self.assertTrue(defragmentation.result(60).ok)
            etcdctl([member], "defrag")  # leaves nothing to flush for the next round

    def test_writes_time_out_during_a_stall_and_the_leader_recovers(self):
        members = self.found(3, ["--memory-budget-bytes=64M", "--election-timeout=2000"])
        etcdctl(members, "put", "before", "v")
        leader = self.leader(members)
        client = self.connect(leader)
        terms = self.terms(members)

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
        self.assertEqual((answer.code, answer.text), ("UNAVAILABLE", "etcdserver: request timed out"))

        # The stall has now lasted several election timeouts. The leader still commits for the others.
        follower = next(member for member in members if member is not leader)
        self.assertTrue(self.put(self.connect(follower), b"during").ok)
        self.assertEqual(self.terms(members), terms)
        self.assertEqual(etcdctl([leader], "get", "before", "--consistency=s"), "before\nv\n")
        self.assertEqual(etcdctl([leader], "get", key, "--consistency=s"), "", "the write is still blocked")
        self.assertEqual(stall_metrics(leader), {"delayed": 0, "stopped": 1})
        self.assertGreater(leader.metric("troupe_rocksdb_memory_bytes"), idle_memory + 8 * VALUE_BYTES)

        hold.unlink()
        until(lambda: self.put(client, b"after").ok, leader.log_tail, seconds=60.0)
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
