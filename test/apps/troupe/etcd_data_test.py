"""Troupe meets the files and the peers of a real etcd. Usage: etcd_data_test.py TROUPE TROUPECTL ETCD"""

import os
import shutil
import subprocess
import sys
import unittest

from running_cluster import Running, ctl, etcdctl
from server_process import Server, ServerFailed

PROGRAM, TROUPECTL, ETCD = (os.path.abspath(path) for path in sys.argv[1:4])
del sys.argv[1:4]


def fingerprint(directory):
    """Changes with every write, new name or change of mode."""
    return {path: path.stat().st_ctime_ns for path in [directory, *directory.rglob("*")]}


class Etcd(Running):
    program = PROGRAM

    def etcd(self, *arguments):
        server = Server(ETCD, self.directory / "etcd", ["--heartbeat-interval=10", "--election-timeout=50", *arguments])
        self.start([server])
        return server

    def etcd_data(self, *arguments):
        server = self.etcd(*arguments)
        etcdctl([server], "put", "k", "v")
        server.stop()
        return server.data_dir

    def troupe(self, *arguments):
        server = Server(PROGRAM, self.directory / "troupe", arguments)
        self.addCleanup(server.kill)
        return server

    def refusal(self, server):
        server.start()
        self.assertEqual(server.wait_end(), 1)
        return server.log_tail(1)

    def test_its_data_directory_is_refused_and_left_unchanged(self):
        data = self.etcd_data()
        before = fingerprint(data)
        for directory, state in ((data, "new"), (data, "existing"), (data / "member", "new")):
            text = self.refusal(self.troupe(f"--data-dir={directory}", f"--initial-cluster-state={state}"))
            self.assertIn("is an etcd data directory", text)
            self.assertIn("troupectl migrate", text)
        backup = self.directory / "backup"
        etcdctl(self.found(1), "snapshot", "save", backup)
        done = subprocess.run([TROUPECTL, "snapshot", "restore", backup, "--data-dir", data],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("is an etcd data directory", done.stderr)
        self.assertEqual(fingerprint(data), before)

    def test_its_wal_directory_is_refused_and_left_unchanged(self):
        wal = self.directory / "wal"
        self.etcd_data(f"--wal-dir={wal}")
        before = fingerprint(wal)
        self.assertIn("holds etcd's WAL", self.refusal(self.troupe(f"--wal-dir={wal}")))
        self.assertEqual(fingerprint(wal), before)

    def assert_etcd_refuses(self, member):
        etcd = Server(ETCD, self.directory / "etcd", [f"--data-dir={member.data_dir}", *member.arguments])
        with self.assertRaisesRegex(ServerFailed, "ended with"):
            self.start([etcd])
        self.start([member])
        self.assertEqual(etcdctl([member], "get", "ours"), "ours\n1\n")
        self.assertNotIn("etcd data", member.log_path.read_text())
        member.kill()

    def test_it_does_not_start_on_a_founded_restored_or_upgraded_directory(self):
        member, backup = self.troupe(), self.directory / "backup"
        self.start([member])
        etcdctl([member], "put", "ours", "1")
        etcdctl([member], "snapshot", "save", backup)
        member.kill()
        self.assert_etcd_refuses(member)

        shutil.rmtree(member.data_dir / "member")  # as an earlier release leaves the directory
        (member.data_dir / "member-stamp").unlink()
        self.start([member]).kill()
        self.assert_etcd_refuses(member)

        for flags in ([], [f"--wal-dir={member.data_dir}/member/wal"], [f"--wal-dir={member.data_dir}/member"]):
            shutil.rmtree(member.data_dir)
            member.arguments = flags
            ctl(TROUPECTL, [member], "snapshot", "restore", str(backup), f"--data-dir={member.data_dir}", *flags)
            self.assert_etcd_refuses(member)

    def test_a_directory_with_the_data_of_both_starts_only_without_a_stamp_and_warns(self):
        (member,) = self.found(1)
        etcdctl([member], "put", "ours", "1")
        member.kill()
        shutil.rmtree(member.data_dir / "member")
        shutil.move(self.etcd_data() / "member", member.data_dir)
        self.assertRegex(self.refusal(member), "replaced with etcd's files.*troupectl migrate")
        (member.data_dir / "member-stamp").unlink()
        self.start([member])
        self.assertIn("also holds etcd data", member.log_path.read_text())
        self.assertEqual(etcdctl([member], "get", "ours"), "ours\n1\n")

    def test_no_empty_store_is_created_beside_its_default_directory(self):
        server = self.troupe("--data-dir=")
        own, theirs = server.directory / "m1.troupe", server.directory / "m1.etcd"
        shutil.move(self.etcd_data(), theirs)
        self.assertRegex(self.refusal(server), "m1.etcd holds etcd's data.*troupectl migrate")
        self.assertFalse(own.exists())
        subprocess.run([TROUPECTL, "migrate", theirs, f"--data-dir={own}"], check=True, capture_output=True)
        self.start([server])
        self.assertNotEqual(etcdctl([server], "get", "", "--from-key"), "")

    def test_its_cluster_can_be_neither_joined_nor_bootstrapped_with(self):
        etcd = self.etcd()
        server = self.joiner("m2", [etcd])
        for state, action in (("existing", "join"), ("new", "bootstrap")):
            server.arguments = [f"--initial-cluster-state={state}"]
            self.assertIn(f"cannot {action}: http://{etcd.peer_address}: this peer is etcd", self.refusal(server))
            self.assertEqual(os.listdir(server.data_dir), [])


if __name__ == "__main__":
    unittest.main()
