"""Members keep serving when all have the same trouble. Usage: shared_trouble_test.py TROUPE SLOW_SYNCS [TEST...]"""

import contextlib
import random
import resource
import signal
import socket
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))

from auth_client import OK, Caller
from deadlines import PATIENCE_SECONDS
from peer_delay import delayed
from server_process import Cluster, founding, wait_until
from trouble_run import delay_syncs

TROUPE, SLOW_SYNCS = sys.argv[1:3]


class SharedTrouble(unittest.TestCase):
    def found(self, count, launcher=(), delay_ms=0, arguments=()):
        members = founding(count, TROUPE, self.enterContext(tempfile.TemporaryDirectory()), arguments)
        for member in members:
            member.use([*launcher, SLOW_SYNCS, str(member.directory / "delay"), TROUPE])
            delay_syncs(member, delay_ms)
        members.start_seconds = 4 * PATIENCE_SECONDS
        return self.enterContext(members)

    def put(self, member):
        with Caller(member) as caller:
            return caller.status("KV/Put", key=b"key") == OK

    def expect_election(self, delay_ms, end):
        """`end` gets the members, the leader first, and returns those that run afterwards."""
        members = self.found(3).leader_first()
        for member in members:
            delay_syncs(member, delay_ms)
        self.assertTrue(self.put(members[0]))
        running = end(members)
        wait_until(lambda: self.put(running[0]), running.log_tail, 10 * PATIENCE_SECONDS)


def kill_leader(members):
    members[0].kill()
    return Cluster(members[1:])


def stop_leader(members):
    members[0].signal(signal.SIGTERM)
    members[0].wait_end(10 * PATIENCE_SECONDS)
    return Cluster(members[1:])


def restart_all(members):
    members.kill()
    for member in members:
        member.start()
    for member in members:
        member.wait_ready(10 * PATIENCE_SECONDS)
    return members


def sync_count(member):
    return (member.directory / "delay.count").stat().st_size


class Quick(SharedTrouble):
    def test_elects_a_leader_when_fsyncs_exceed_the_election_timeout(self):
        self.expect_election(1100, kill_leader)

    def test_founds_a_cluster_when_fsyncs_exceed_the_election_timeout(self):
        members = self.found(3, delay_ms=150, arguments=["--heartbeat-interval=20", "--election-timeout=100"])
        self.assertTrue(self.put(members[0]))

    def test_founds_a_cluster_when_a_handshake_exceeds_the_election_timeout(self):
        members = founding(3, TROUPE, self.enterContext(tempfile.TemporaryDirectory()))
        members.start_seconds = 2 * PATIENCE_SECONDS
        with delayed(members, round_trip_ms=600), members:
            wait_until(lambda: self.put(members[0]), members.log_tail)

    def test_a_stalled_lone_member_fails_its_probe_and_no_write(self):
        [member] = self.found(1)
        delay_syncs(member, 10**9)
        with ThreadPoolExecutor() as pool:
            pool.submit(self.put, member)
            wait_until(lambda: member.metric("troupe_member_refusing"), "the verdict")
            late = pool.submit(self.put, member)
            self.assertRaises(TimeoutError, late.result, 1)
            delay_syncs(member, 0)
            self.assertTrue(late.result())

    def test_reads_and_renewals_continue_while_all_logs_stall(self):
        members = self.found(3).leader_first()
        with Caller(members[0]) as caller, ThreadPoolExecutor() as pool:
            lease = caller.call("Lease/LeaseGrant", TTL=60).ID
            members.settle()
            for member in members:
                delay_syncs(member, 10**9)
            pool.submit(self.put, members[0])
            wait_until(lambda: all(each.metric("troupe_member_refusing") for each in members), "the verdicts")
            self.assertEqual(caller.call("Lease/LeaseKeepAlive", ID=lease).TTL, 60)
            self.assertEqual(caller.call("KV/Range", key=b"key").count, 0)
            for member in members:
                delay_syncs(member, 0)

    def test_moves_the_leader_when_fsyncs_take_the_election_timeout(self):
        members = self.found(3).leader_first()
        # The put returns while the target has been silent for over an election timeout.
        for member, delay_ms in zip(members, (1100, 1400, 1100), strict=True):
            delay_syncs(member, delay_ms)
        self.assertTrue(self.put(members[0]))
        with Caller(members[0]) as leader, Caller(members[1]) as target:
            leader.call("Maintenance/MoveLeader", targetID=target.call("Maintenance/Status").header.member_id)
        self.assertIs(members.leader(), members[1])

    def test_writes_of_megabytes_wait_for_a_stalled_fsync(self):
        [member] = self.found(1)
        delay_syncs(member, 10**9)
        with Caller(member) as caller, ThreadPoolExecutor(20) as pool:
            puts = [pool.submit(caller.status, "KV/Put", key=b"key", value=bytes(100_000)) for _ in range(20)]
            statuses = {each.result() for each in puts}
        self.assertEqual(statuses, {"UNAVAILABLE etcdserver: request timed out"})

    def test_the_store_keeps_within_the_descriptors_that_clients_leave(self):
        [member] = self.found(1, ["prlimit", "--nofile=256"])
        with Caller(member) as caller, contextlib.ExitStack() as stack:
            for number in range(130):
                put = caller.call("KV/Put", key=b"key%d" % number, value=random.randbytes(5000))
                caller.call("KV/Compact", revision=put.header.revision, physical=True)
            self.assertGreater(len(list(member.data_dir.glob("state/*.blob"))), 100)
            host, port = member.address.split(":")
            for _ in range(120):
                stack.enter_context(socket.create_connection((host, port))).sendall(b"GET /version HTTP/1.1\r\n\r\n")
            self.assertEqual(len(caller.call("KV/Range", key=b"key", range_end=b"kez").kvs), 130)
            self.assertLess(len(list(Path(f"/proc/{member.pid}/fd").iterdir())), 240)

    def test_a_small_store_defragments_and_restarts_with_few_syncs(self):
        [member] = self.found(1)
        with Caller(member) as caller:
            for _ in range(50):
                put = caller.call("KV/Put", key=b"key", value=random.randbytes(1000))
            caller.call("KV/Compact", revision=put.header.revision, physical=True)
            caller.call("KV/Put", key=b"key")
            before = sync_count(member)
            caller.call("Maintenance/Defragment")
        self.assertLessEqual(sync_count(member) - before, 20)
        member.kill()
        before = sync_count(member)
        Cluster([member]).start()
        self.assertLessEqual(sync_count(member) - before, 26)

    def test_a_flush_waits_for_a_free_descriptor(self):
        [member] = self.found(1)
        if "libubsan" in Path(f"/proc/{member.pid}/maps").read_text():
            self.skipTest("UBSan needs a free descriptor to check a vtable pointer")
        with Caller(member) as caller, ThreadPoolExecutor() as pool:
            caller.call("KV/Put", key=b"key")
            limit = resource.prlimit(member.pid, resource.RLIMIT_NOFILE)
            resource.prlimit(member.pid, resource.RLIMIT_NOFILE, (3, limit[1]))
            flush = pool.submit(caller.call, "Maintenance/Defragment")
            self.assertRaises(TimeoutError, flush.result, 1)
            resource.prlimit(member.pid, resource.RLIMIT_NOFILE, limit)
            flush.result()


class SlowestDisks(SharedTrouble):
    def test_elects_after_a_kill(self):
        self.expect_election(3000, kill_leader)

    def test_elects_after_a_clean_stop(self):
        self.expect_election(3000, stop_leader)

    def test_elects_after_a_restart_of_all(self):
        self.expect_election(3000, restart_all)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
