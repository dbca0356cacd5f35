"""Follows the advice of troupectl that deletes, compacts or replaces, and checks that the data survives.

Usage: advice_test.py TROUPECTL TROUPE
"""

import pathlib
import random
import re
import shlex
import shutil
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "backup"))
from backup_case import ENVIRONMENT, TROUPE, TROUPECTL, BackupCase, main, member_flags

# isort: split
from auth_client import OK
from deadlines import PATIENCE_SECONDS
from server_process import wait_until

SMALL_QUOTA = "--quota-backend-bytes=2000000"


def printed_commands(output):
    """The arguments of each troupectl command in `output`."""
    return [shlex.split(line)[1:] for line in output.splitlines() if line.startswith("  troupectl ")]


class AdviceCase(BackupCase):
    def at(self, member, *arguments, code=0):
        return self.ctl(f"--endpoints={member.address}", *arguments, code=code)

    def attempt(self, *command):
        """Returns the standard error, whatever the exit status."""
        return subprocess.run(command, env=ENVIRONMENT, cwd=self.home, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=PATIENCE_SECONDS, check=False).stderr

    def populate(self, member):
        self.caller(member).call("Keys/SetQuota", quota={"prefix": b"limited/", "max_keys": 7})
        self.revision = self.put(member, b"precious")

    def assert_intact(self, member):
        """Checks the key, the author and the quota that `populate` wrote."""
        caller = self.caller(member)
        self.assertEqual(self.value(member), b"precious")
        self.assertIn("127.0.0.1", str(caller.call("Keys/Authors", key=b"key", revisions=[self.revision])))
        self.assertEqual([quota.max_keys for quota in caller.call("Keys/ListQuotas").quotas], [7])


class Space(AdviceCase):
    def fill(self, member, keys):
        caller = self.caller(member)
        for key in keys:
            caller.status("KV/Put", key=key, value=random.randbytes(400_000))
        wait_until(lambda: caller.call("Maintenance/Alarm").alarms, "NOSPACE")

    def assert_writable(self, member):
        caller = self.caller(member)
        wait_until(lambda: caller.status("KV/Put", key=b"new") == OK, "the end of the alarm")

    def test_deleting_and_compacting_ends_nospace_and_keeps_the_other_keys(self):
        member = self.running_troupe(SMALL_QUOTA)
        self.populate(member)
        self.fill(member, [b"uploads/%d" % number for number in range(6)])
        self.assertIn("Delete data and then compact", self.at(member, "du"))
        self.at(member, "del", "--prefix", "uploads/")
        for command in printed_commands(self.at(member, "du")):
            self.ctl(*command)
        self.assert_writable(member)
        self.assert_intact(member)

    def test_the_commands_of_du_do_not_wait_for_a_member_that_is_down(self):
        members = self.cluster(TROUPE, "three", 3, SMALL_QUOTA)
        self.start(*members)
        leader, _, down = members.leader_first()
        self.populate(leader)
        down.kill()
        self.fill(leader, [b"runaway"] * 6)
        for command in printed_commands(self.at(leader, "du")):
            self.attempt(TROUPECTL, *command)
        self.assert_writable(leader)
        self.assert_intact(leader)

    def test_a_load_test_does_not_advise_deleting_the_keys_of_its_prefix(self):
        member = self.running_troupe()
        self.put(member, b"precious")
        for check in "perf", "datascale":
            self.assertNotIn("del --prefix", self.at(member, "check", check, "--prefix=k", code=3))


class Members(AdviceCase):
    def test_a_replaced_member_starts_empty_with_the_printed_settings(self):
        members = self.cluster(TROUPE, "three", 3)
        self.start(*members)
        leader, _, lost = members.leader_first()
        self.populate(leader)
        lost.kill()
        output = self.at(leader, "member", "replace", lost.name, "--command-timeout=30s")
        settings = dict(re.findall(r'(?m)^ETCD_(\w+)="(.*)"$', output))
        shutil.rmtree(lost.data_dir)
        lost.name, lost.initial_cluster = settings["NAME"], settings["INITIAL_CLUSTER"]
        lost.arguments.append(f"--initial-cluster-state={settings['INITIAL_CLUSTER_STATE']}")
        self.start(lost)
        self.assert_intact(lost)

    def test_a_restore_of_a_salvaged_member_keeps_quotas_and_authors(self):
        member, restored = self.running_troupe(), self.troupe("restored")
        self.populate(member)
        member.stop()
        self.ctl("salvage", member.data_dir, "--to=salvaged.db")
        self.ctl("snapshot", "restore", "salvaged.db", *member_flags(restored))
        self.start(restored)
        self.assert_intact(restored)

    def test_etcdutl_does_not_advise_removing_a_members_directory(self):
        member = self.running_troupe()
        self.at(member, "snapshot", "save", "old.db")
        (self.home / "default.troupe").symlink_to(member.data_dir)
        etcdutl = self.home / "etcdutl"
        etcdutl.symlink_to(TROUPECTL)
        error = self.attempt(etcdutl, "snapshot", "restore", "old.db")
        self.assertIn("--data-dir", error)
        self.assertNotRegex(error, "remove|delete")


class Backups(AdviceCase):
    def test_removing_the_record_of_a_volume_leaves_its_backup_alone(self):
        member, volume = self.running_troupe(), self.home / "volume"
        self.populate(member)
        volume.mkdir()
        self.location = volume / "backup"
        self.record([member]).stop()
        # A new parent directory looks like an unmounted volume.
        unmounted = volume.rename(self.home / "unmounted")
        volume.mkdir()
        self.put(member, b"later")
        recorder = self.record([member])
        recorder.wait_for_log("to start a new backup")
        pathlib.Path(re.search(r"remove (\S+) to start", recorder.log())[1]).unlink()
        recorder.stop()
        self.assertEqual(self.value(self.restored()), b"later")
        self.location = unmounted / "backup"
        self.assert_intact(self.restored())

    def test_accepting_an_emptied_cluster_does_not_expire_the_only_copy_at_once(self):
        member = self.running_troupe()
        self.populate(member)
        self.record([member]).stop()
        lost_at = time.monotonic()
        member.kill()
        shutil.rmtree(member.data_dir)
        self.start(member)
        refused = self.record([member])
        self.assertEqual(refused.wait_for_exit(), 1)
        # The start of the retention period must fall between the two timelines.
        wait_until(lambda: time.monotonic() > lost_at + 3, "an old first timeline")
        accepted_at = time.monotonic()
        self.record([member], re.search(r"--accept-cluster=[\w:]+", refused.log())[0]).stop()
        keep_seconds = time.monotonic() - accepted_at + 2
        self.backup("prune", f"--keep={keep_seconds * 1000:.0f}ms")
        if time.monotonic() > accepted_at + keep_seconds:
            self.skipTest("the second timeline is already older than --keep")
        self.assert_intact(self.restored("--timeline=1"))


class Migration(AdviceCase):
    def migrate_live(self):
        etcd, target = self.etcd(), self.troupe()
        self.put(etcd, b"precious")
        return etcd, target, self.at(etcd, "migrate", "--live", "--yes", "--fence-timeout=100s", *member_flags(target))

    def test_the_way_back_leaves_etcd_complete_and_writable(self):
        etcd, target, output = self.migrate_live()
        shutil.rmtree(target.data_dir)
        self.ctl(*printed_commands(output)[-1])
        self.assertEqual(self.value(etcd), b"precious")
        self.put(etcd, b"later")

    def test_the_way_back_is_offered_only_until_troupe_has_accepted_a_write(self):
        self.assertRegex(self.migrate_live()[2], "accepted a write.*delete the new data directories")

    def test_refuses_troupe_even_if_its_snapshots_have_etcds_format(self):
        member = self.running_troupe("--snapshot-format=etcd")
        self.populate(member)
        for flags in ["--live", "--yes"], []:
            self.assertIn("is not etcd", self.at(member, "migrate", "--data-dir=new", *flags, code=1))
        self.assertEqual(self.caller(member).status("KV/Put", key=b"new"), OK)


if __name__ == "__main__":
    main()
