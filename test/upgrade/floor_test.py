"""Upgrades a cluster of the previous release whose feature level is below the floor, because a founder never started.

Usage: floor_test.py TROUPE [unittest arguments]
"""

import itertools
import pathlib
import sys
import tempfile
import unittest

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

import previous_release
from auth_client import Caller
from feature_levels import minimum_feature_level, supported_feature_level
from leader_events import await_caught_up, move
from server_process import LEVEL, Cluster, founding, wait_until


class BelowTheFloor(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.all = founding(5, str(previous_release.build() / "troupe"), directory)
        self.addCleanup(self.all.kill)
        self.members = Cluster(self.all[:4])
        self.members.start()
        self.numbers = itertools.count()
        self.keys = []
        self.write_at_each()
        self.assertEqual(self.levels(), {0})

    def levels(self):
        return {member.metric(LEVEL) for member in self.members}

    def write_at_each(self):
        for member in self.members:
            self.keys.append(b"%03d" % next(self.numbers))
            with Caller(member) as caller:
                caller.call("KV/Put", key=self.keys[-1])

    def upgrade(self, member):
        self.assertEqual(member.stop(), 0)
        member.use([TROUPE])
        member.start()
        member.wait_ready()
        await_caught_up(member)
        self.write_at_each()

    def expect_equal_states(self, level):
        wait_until(lambda: self.levels() == {level}, self.members.log_tail)
        self.members.settle()
        hashes = set()
        for member in self.members:
            with Caller(member) as caller:
                self.assertEqual([kv.key for kv in caller.call("KV/Range", key=b"0", range_end=b":").kvs], self.keys)
                self.assertFalse(caller.call("Maintenance/Alarm").alarms)
                hashes.add(caller.call("Maintenance/HashKV").hash)
        self.assertEqual(len(hashes), 1)

    def test_the_floor_is_the_level_of_the_previous_release(self):
        self.assertEqual(minimum_feature_level(), previous_release.feature_level())

    def test_upgrades_one_member_at_a_time(self):
        leader, first, *rest = self.members.leader_first()
        self.upgrade(first)
        self.assertIs(self.members.leader(), leader)
        self.expect_equal_states(minimum_feature_level())
        move(self.members, leader)
        for member in leader, *rest:
            self.upgrade(member)
        self.expect_equal_states(minimum_feature_level())

        late = self.all[-1]
        late.start()
        late.wait_ready()
        self.members.append(late)
        self.write_at_each()
        self.expect_equal_states(minimum_feature_level())
        self.upgrade(late)
        self.expect_equal_states(supported_feature_level())


if __name__ == "__main__":
    TROUPE = sys.argv.pop(1)
    unittest.main()
