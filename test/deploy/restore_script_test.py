"""Runs the scripts with which the chart and the kustomization restore and back up, on local directories.

Usage: restore_script_test.py TROUPECTL TROUPE
"""

import os
import pathlib
import subprocess
import sys
import unittest

import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "test/apps/troupe"))
from running_cluster import Running, Server, ctl


class RestoreScript(Running):
    def setUp(self):
        super().setUp()
        self.member = self.enterContext(Server(self.program, self.directory))
        self.ctl("put", "key", "saved")
        self.ctl("snapshot", "save", str(self.directory / "backup.db"))
        self.ctl("put", "key", "late")

    def ctl(self, *arguments):
        return ctl(TROUPECTL, [self.member], *arguments)

    def restore(self, **variables):
        environment = {"PATH": f"{TROUPECTL.parent}:{os.environ['PATH']}", "VOLUME": str(self.directory),
                       "MEMBER": self.member.name, "PEER_URL": self.member.peer_url,
                       "FOUNDERS": f"{self.member.name}={self.member.peer_url}"}
        return subprocess.run(["sh", ROOT / "deploy/helm/troupe/files/restore.sh", "snapshot", "restore", "backup.db"],
                              cwd=self.directory, env=environment | variables, capture_output=True, text=True,
                              check=False)

    def assert_refused(self, text, status=1, **variables):
        done = self.restore(**variables)
        self.assertEqual((done.returncode, text in done.stderr), (status, True), done)
        self.assertEqual(list(self.directory.glob("data.before-*")), [])

    def test_refuses_the_directory_of_a_running_member(self):
        self.assert_refused("locked by another process")
        self.assert_refused("locked by another process", MEMBER="no-founder")
        self.member.kill()
        self.member.start()
        self.assertEqual(self.ctl("get", "key"), "key\nlate\n")

    def test_refuses_a_running_member_whose_log_is_elsewhere(self):
        self.member.kill()
        self.member.arguments.append(f"--wal-dir={self.directory / 'wal'}")
        self.member.start()
        self.member.wait_ready()
        self.assert_refused("locked by another process")

    def test_refuses_to_replace_data_with_itself(self):
        self.member.kill()
        with self.assertRaisesRegex(AssertionError, "must be outside"):
            self.ctl("statefulset", "replace-data", str(self.member.data_dir), str(self.member.data_dir))

    def test_refuses_other_data_than_the_first_member_got(self):
        self.member.kill()
        self.assert_refused("absolute --time", 75, EXPECTED="revision 1")

    def test_keeps_the_previous_data_even_if_it_is_corrupt(self):
        self.member.kill()
        (self.member.data_dir / "identity").write_text("corrupt")
        done = self.restore(EXPECTED="revision 2")
        self.assertEqual(done.returncode, 0, done)
        self.assertEqual([path.read_text() for path in self.directory.glob("data.before-*Z/identity")], ["corrupt"])
        self.member.start()
        self.assertEqual(self.ctl("get", "key"), "key\nsaved\n")


class DailyBackup(Running):
    def test_never_deletes_the_last_backup_before_the_cluster_was_emptied(self):
        job = yaml.safe_load((ROOT / "deploy/kubernetes/base/backup.yaml").read_text())
        (container,) = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"]
        days = iter(range(1, 10))

        def back_up(member, keys):
            """Puts the keys, and runs the next day's job. Returns the day of each backup."""
            for key in keys:
                ctl(TROUPECTL, [member], "put", key, "value")
            subprocess.run(container["command"], cwd=self.directory, check=True, env={
                "PATH": f"{TROUPECTL.parent}:{os.environ['PATH']}", "KEEP": "1", "ETCDCTL_ENDPOINTS": member.url})
            max(self.directory.glob("troupe-*")).rename(self.directory / f"troupe-2020010{next(days)}T000000Z.db")
            return [int(path.stem[-9]) for path in sorted(self.directory.glob("*.db"))]

        with Server(self.program, self.directory / "first") as member:
            self.assertEqual([back_up(member, "ab"), back_up(member, "c")], [[1], [2]])
            ctl(TROUPECTL, [member], "del", "a", "c")
            self.assertEqual([back_up(member, ""), back_up(member, "")], [[2, 3], [2, 4]])
        with Server(self.program, self.directory / "second") as member:
            self.assertEqual([back_up(member, "a"), back_up(member, "bcdefg")], [[2, 4, 5], [2, 4, 6]])


if __name__ == "__main__":
    TROUPECTL, Running.program = pathlib.Path(sys.argv.pop(1)).resolve(), sys.argv.pop(1)
    unittest.main()
