"""Wrong settings and frequent restarts: the start refuses them, `status` names them, or they do no harm.

Usage: wrong_settings_test.py TROUPE TROUPECTL
"""

import json
import os
import shutil
import subprocess
import sys
import time
import unittest

from running_cluster import Running, attempt, ctl, until

# isort: split
from auth_client import Caller
from deadlines import PATIENCE_SECONDS
from server_process import Server, ServerFailed, founding, free_port

TROUPE, TROUPECTL = (os.path.abspath(path) for path in sys.argv[1:3])
del sys.argv[1:3]
MIB = 1 << 20


def findings(members):
    """The titles by kind, without those that depend on the machine."""
    found = json.loads(attempt(TROUPECTL, members, "status", "-w", "json").stdout)["findings"]
    return {each["kind"]: each["title"] for each in found if each["kind"] not in ("slow_disk", "disk_nearly_full")}


def takes_puts(member):
    return attempt(TROUPECTL, [member], "put", "probe", "v").returncode == 0


def alarms(member):
    return ctl(TROUPECTL, [member], "alarm", "list").splitlines()


class Case(Running):
    program = TROUPE

    def check(self, member):
        """Returns the result of `troupe --check` with the member's flags."""
        return subprocess.run([TROUPE, *member._flags(), *member.arguments, "--check"], capture_output=True, text=True,
                              cwd=member.directory, timeout=PATIENCE_SECONDS, check=False)

    def assert_refused(self, member, pattern):
        checked = self.check(member)
        self.assertRegex(checked.stdout, "error: .*" + pattern)
        self.assertEqual(checked.returncode, 1)
        with self.assertRaisesRegex(ServerFailed, pattern):
            self.start([member])

    def assert_accepted(self, member):
        checked = self.check(member)
        self.assertEqual(checked.returncode, 0, checked.stdout)
        self.start([member])


class Start(Case):
    def test_member_that_ran_alone_refuses_a_longer_initial_cluster(self):
        member = founding(3, TROUPE, self.directory)[0]
        common, member.initial_cluster = member.initial_cluster, None
        self.start([member])
        ctl(TROUPECTL, [member], "put", "kept", "v")
        member.kill()
        member.initial_cluster = common
        self.assert_refused(member, "only this member, but --initial-cluster lists 3.*member add")
        member.initial_cluster = None
        self.assert_accepted(member)
        self.assertEqual(ctl(TROUPECTL, [member], "get", "kept"), "kept\nv\n")

    def test_force_is_refused_only_while_a_quorum_responds(self):
        forced, *others = self.found(3)
        forced.kill()
        forced.arguments.append("--force-new-cluster")
        self.assert_refused(forced, "a quorum that still runs")
        others[0].kill()
        self.assert_accepted(forced)

    def test_check_accepts_foreign_files(self):
        member = Server(TROUPE, self.directory, [f"--wal-dir={self.directory}/wal"])
        for name in "data/log/etcd.log", "data/state/.DS_Store", "data/incoming/snapshot.db", "wal/.snapshot/x":
            (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
            (self.directory / name).write_text("foreign")
        for _ in range(2):
            self.assert_accepted(member)
            member.kill()

    def test_leftovers_under_a_restored_directory_are_named(self):
        (member,) = self.found(1)
        backup, restored = self.directory / "backup.db", self.directory / "restored"
        ctl(TROUPECTL, [member], "snapshot", "save", backup)
        ctl(TROUPECTL, [member], "defrag")
        member.stop()
        ctl(TROUPECTL, [], "snapshot", "restore", backup, f"--data-dir={restored}", "--name=m1",
            f"--initial-advertise-peer-urls={member.peer_url}", f"--initial-cluster=m1={member.peer_url}")
        shutil.copytree(restored, member.data_dir, dirs_exist_ok=True)
        self.assert_refused(member, "leftover files of another cluster .*/members")

    def test_member_that_restarts_more_often_than_its_retention_compacts(self):
        (member,) = self.found(1, ["--auto-compaction-retention=4s"])

        def has_compacted():
            ctl(TROUPECTL, [member], "put", "k", "v")
            if member.metric("etcd_debugging_mvcc_compact_revision") > 1:
                return True
            if member.metric("process_start_time_seconds") < time.time() - 2:
                member.kill()
                self.start([member])
            return False

        until(has_compacted, "a compaction")

    def test_restarts_keep_the_history_within_the_retention(self):
        (member,) = self.found(1, ["--auto-compaction-retention=1h"])
        for _ in range(8):
            ctl(TROUPECTL, [member], "put", "k", "v")
            member.kill()
            self.start([member])
        self.assertEqual(ctl(TROUPECTL, [member], "get", "k", "--rev=2"), "k\nv\n")


class Status(Case):
    def test_endpoints_of_separate_clusters_are_critical(self):
        first, second = (Server(TROUPE, self.directory / name) for name in "ab")
        # The same advertised peer URL gives both the same cluster and member IDs.
        first.peer_proxy = second.peer_proxy = f"127.0.0.1:{free_port()}"
        third = Server(TROUPE, self.directory / "c")
        for each in first, second, third:
            self.start([each])
        self.assertEqual(findings([first, first]), {})
        for other in second, third:
            until(lambda other=other: "separate_clusters" in findings([first, other]), "the finding")
            self.assertEqual(attempt(TROUPECTL, [first, other], "status").returncode, 1)
        third.kill()
        self.assertEqual(findings([first, third]), {"endpoint_unchecked": f"No status from {third.address}"})

    def test_wrong_peer_url_is_named_before_a_restart(self):
        members = self.found(3)
        moved, wrong = self.id_of(members[1]), f"http://127.0.0.1:{free_port()}"
        self.assertEqual(findings(members), {})
        ctl(TROUPECTL, members, "member", "update", moved, f"--peer-urls={wrong}")
        until(lambda: f"m2 is listed at {wrong}" in findings(members).get("peer_url_changed", ""), "the finding")
        ctl(TROUPECTL, members, "member", "update", moved, f"--peer-urls={members[1].peer_url}")
        until(lambda: not findings(members), lambda: findings(members))

    def test_disk_space_is_reported(self):
        (member,) = self.found(1)
        until(lambda: member.metric("troupe_disk_size_bytes") == shutil.disk_usage(member.data_dir).total, "the size")
        (reported,) = json.loads(ctl(TROUPECTL, [member], "status", "-w", "json"))["members"]
        self.assertTrue(0 < int(reported["disk_available_bytes"]) < int(reported["disk_bytes"]), reported)


class Alarms(Case):
    def fill(self, member):
        """Tries to put 4 MiB."""
        with Caller(member) as caller:
            for number in range(16):
                caller.status("KV/Put", key=b"big/%d" % number, value=os.urandom(MIB // 4))

    def test_alarm_ends_when_its_member_is_removed(self):
        (member,) = self.found(1)
        self.fill(member)
        learner = self.joiner("small", [member])
        learner.arguments.append(f"--quota-backend-bytes={MIB}")
        ctl(TROUPECTL, [member], "member", "add", "small", "--learner", f"--peer-urls={learner.peer_url}")
        learner.start()
        until(lambda: not takes_puts(member), "the alarm")
        until(lambda: "alarm of small" in findings([member]).get("alarm_nospace", ""), lambda: findings([member]))
        self.assertIn(f"{MIB} bytes on small", findings([member])["unequal_quotas"])
        ctl(TROUPECTL, [member], "member", "remove", self.id_of(learner))
        until(lambda: takes_puts(member), "the end of the alarm")

    def test_member_that_is_down_does_not_keep_an_emptied_store_read_only(self):
        members = self.found(3, [f"--quota-backend-bytes={2 * MIB}"])
        self.fill(members[0])
        until(lambda: len(alarms(members[0])) == 3, "the alarms")
        leader, follower, down = members.leader_first()
        down.kill()
        with Caller(leader) as caller:
            caller.call("Maintenance/Alarm", action="ACTIVATE", alarm="NOSPACE", memberID=7)
            revision = caller.call("KV/DeleteRange", key=b"big/", range_end=b"big0").header.revision
            caller.call("KV/Compact", revision=revision, physical=True)
        ctl(TROUPECTL, [leader, follower], "defrag")
        # Only a client clears an alarm that a client has raised.
        until(lambda: alarms(leader) == ["memberID:7 alarm:NOSPACE "], lambda: alarms(leader))


if __name__ == "__main__":
    unittest.main()
