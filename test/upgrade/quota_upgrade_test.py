"""Upgrades a cluster of release 0.5 that has full folders. Usage: quota_upgrade_test.py TROUPE"""

import pathlib
import sys
import tempfile
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import previous_release
from auth_client import OK, Caller
from server_process import founding, wait_until

PROGRAM = sys.argv.pop(1)
MOVE = [{"request_delete_range": {"key": b"keys/1"}}, {"request_put": {"key": b"keys/2"}}]


class QuotaUpgrade(unittest.TestCase):
    def states(self, caller):
        return {each.folder: each.state for each in caller.call("Keys/ListQuotas").folders}

    def check_hashes(self, members):
        members.settle()
        time.sleep(3)  # Members compare their hashes every second, and report only a difference.
        self.assertEqual([each.metric("troupe_member_differences_found_total") for each in members], [0] * 3)
        with Caller(members[0]) as caller:
            self.assertEqual(list(caller.call("Maintenance/Alarm").alarms), [])

    def test_a_mixed_cluster_keeps_the_old_rules_and_the_limits_survive(self):
        old = previous_release.build("1493b2a5") / "troupe"
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        members = self.enterContext(founding(3, str(old), directory))
        with Caller(members[0]) as caller:
            caller.call("Keys/SetQuota", quota={"prefix": b"bytes/", "max_bytes": 10_000})
            caller.call("Keys/SetQuota", quota={"prefix": b"keys/", "max_keys": 1})
            caller.call("KV/Put", key=b"keys/1")
            quotas = list(caller.call("Keys/ListQuotas").quotas)
        for member in members:
            # The first round has a leader of 0.5, and the others an upgraded one.
            with Caller(members.leader()) as caller:
                caller.call("Maintenance/MoveLeader", targetID=self.id_of(members[0]))
            with Caller(members[0]) as caller:
                caller.call("KV/Compact", revision=caller.call("KV/Put", key=b"other").header.revision)
                wait_until(lambda: self.states(caller) == {b"bytes/": 0, b"keys/": 1}, "the compaction")
                while caller.status("KV/Put", key=b"bytes/1", value=bytes(1000)) == OK:
                    pass
                self.assertEqual(self.states(caller), {b"bytes/": 2, b"keys/": 1})
                self.assertIn("space exceeded", caller.status("KV/Txn", success=MOVE))
                caller.call("KV/Txn", failure=[{"request_put": {"key": b"bytes/1"}}])
            self.check_hashes(members)
            member.stop()
            member.use([PROGRAM])
            member.start()
            member.wait_ready()
        with Caller(members[0]) as caller:
            wait_until(lambda: self.states(caller) == {b"bytes/": 3, b"keys/": 1}, "the new feature level")
            self.assertEqual(list(caller.call("Keys/ListQuotas").quotas), quotas)
            self.assertEqual([caller.status("KV/Put", key=key) == OK for key in (b"bytes/1", b"bytes/2", b"keys/2")],
                             [True, False, False])
            caller.call("KV/Txn", success=MOVE)
        self.check_hashes(members)

    @staticmethod
    def id_of(member):
        with Caller(member) as caller:
            return caller.call("Maintenance/Status").header.member_id


if __name__ == "__main__":
    unittest.main()
