"""Leases during store stalls, large deletes and leader changes.

Usage: lease_faults_test.py SERVER LIBUNSYNCED [unittest arguments]
"""

import os
import sys
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

from auth_client import CHEAP_HASHES, Caller, new_request, prefix
from server_process import founding, wait_until


def renew(caller, lease):
    return caller.call("Lease/LeaseKeepAlive", ID=lease).TTL


class LeaseFaults(unittest.TestCase):
    def found(self, count, *arguments):
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-lease-faults-"))
        return founding(count, SERVER, directory, [CHEAP_HASHES, *arguments])

    def start(self, members):
        self.enterContext(members)
        return {member: self.enterContext(Caller(member)) for member in members}


class Stall(LeaseFaults):
    def check_renewals(self, count):
        members = self.found(count, "--memory-budget-bytes=64M")
        for member in members:
            member.data_dir.mkdir(mode=0o700)
            member.environment = {
                "LD_PRELOAD": PRELOAD,
                "UNSYNCED_ROOT": member.data_dir / "state",
                "UNSYNCED_HOLD": member.directory / "hold",
            }
        callers = self.start(members)
        ordered = members.leader_first()
        leader = ordered[0]
        holder = callers[ordered[-1]].enable_auth().add_user("holder", prefix("READWRITE", b"k"))
        lease = holder.call("Lease/LeaseGrant", TTL=60).ID
        holder.call("KV/Put", key=b"key", lease=lease)
        holder.call("KV/Put", key=b"k", value=bytes(4096))  # enables blob files, which needs the disk
        members.settle()

        def renew_everywhere():
            for caller in callers.values():
                self.assertEqual(renew(caller.with_token(holder.token), lease), 60)

        def stalled():
            return leader.metric("troupe_rocksdb_writes_stopped")

        renew_everywhere()
        (leader.directory / "hold").touch()
        fill = new_request("KV/Put", key=b"k", value=os.urandom(512 << 10)).SerializeToString()
        pool = self.enterContext(ThreadPoolExecutor())
        self.addCleanup(members.kill)
        while not stalled():
            put = pool.submit(holder.send_bytes, "KV/Put", fill)
            wait_until(lambda put=put: put.done() or stalled(), "a put or the stall")
        pool.submit(holder.send_bytes, "KV/Put", fill)
        wait_until(lambda: renew_everywhere() or callers[leader].page("/readyz")[0] != 200, "a failed probe")
        renew_everywhere()

        (leader.directory / "hold").unlink()
        wait_until(lambda: holder.page("/readyz")[0] == 200, "the recovery")
        self.assertEqual(holder.call("KV/Range", key=b"key").count, 1)

    def test_the_only_member_renews_while_its_store_is_stalled(self):
        self.check_renewals(1)

    def test_all_members_renew_while_the_store_of_the_leader_is_stalled(self):
        self.check_renewals(3)


class Long(LeaseFaults):
    def test_leader_changes_do_not_keep_an_abandoned_lease_alive(self):
        members = self.found(3)
        callers = self.start(members)
        client = callers[members[0]]
        granted = time.monotonic()
        abandoned, renewed = (client.call("Lease/LeaseGrant", TTL=10).ID for _ in range(2))

        def ended_after_a_transfer():
            leader = members.leader()
            successor = callers[members[members.index(leader) - 1]].call("Maintenance/Status").header.member_id
            callers[leader].send("Maintenance/MoveLeader", targetID=successor)
            self.assertEqual(renew(client, renewed), 10)
            return client.call("Lease/LeaseTimeToLive", ID=abandoned).TTL == -1

        wait_until(ended_after_a_transfer, "the end of the abandoned lease")
        self.assertGreaterEqual(time.monotonic() - granted, 10)

    def test_renewals_are_answered_during_a_large_delete(self):
        (client,) = self.start(self.found(1, "--max-txn-ops=1000")).values()
        for batch in range(1000):
            client.call("KV/Txn", success=[{"request_put": {"key": b"big/%d/%d" % (batch, n)}} for n in range(1000)])
        lease = client.call("Lease/LeaseGrant", TTL=3).ID
        revision = client.call("KV/Put", key=b"key", lease=lease).header.revision
        pool = self.enterContext(ThreadPoolExecutor())
        pool.submit(client.send, "KV/DeleteRange", key=b"big/", range_end=b"big0")

        def deleted():
            return client.call("KV/Range", key=b"key", serializable=True).header.revision > revision

        deletion = pool.submit(wait_until, deleted, "the delete", 300)
        renewals = 0
        while wait([deletion], timeout=0.05).not_done:
            self.assertEqual(renew(client, lease), 3)
            renewals += 1
        deletion.result()
        self.assertGreater(renewals, 5, "a renewal waited for the delete")
        self.assertEqual(renew(client, lease), 3)


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    PRELOAD = os.path.abspath(sys.argv.pop(1))
    unittest.main()
