"""Members and tools on a file system without chmod, hard links and rename flags, and tools beside a running member."""

import fcntl
import os
import subprocess
import unittest.mock
from pathlib import Path

from backup_case import ENVIRONMENT, TROUPE, TROUPECTL, BackupCase, main, member_flags

from server_process import DIE_WITH_PARENT, wait_until

PRELOAD = {"LD_PRELOAD": os.environ.get("LIMITED_VOLUME_LIBRARY",
                                        str(Path(TROUPECTL).parents[2] / "test/backup/liblimited_volume.so")),
           "ASAN_OPTIONS": f"{os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0"}


class LimitedVolume(BackupCase):
    def setUp(self):
        super().setUp()
        self.enterContext(unittest.mock.patch.dict(ENVIRONMENT, PRELOAD))

    def cluster(self, *arguments):
        members = super().cluster(*arguments)
        for member in members:
            member.environment |= PRELOAD
        return members

    def test_member_starts_with_a_warning_and_restarts(self):
        member = self.running_troupe("--peer-auto-tls")
        self.assertIn("directory is accessible to other users", member.log_path.read_text())
        self.put(member, b"value")
        self.stop(member)
        self.ctl("defrag", f"--data-dir={member.data_dir}")
        self.start(member)
        self.assertEqual(self.value(member), b"value")

    def test_snapshot_is_saved_converted_restored_and_sent_to_a_new_member(self):
        source = self.running_troupe()
        self.put(source, b"value")
        leftover = self.home / "saved.db.part"
        leftover.write_text("of another user")
        with leftover.open() as held:
            output = self.ctl("snapshot", "save", "saved.db", f"--endpoints={source.address}")
            self.assertEqual(held.read(), "of another user")
        self.assertIn("other users can access saved.db", output)
        self.ctl("snapshot", "convert", "--to=etcd", "saved.db", "etcd.db")
        first, second = self.cluster(TROUPE, "restored", 2)
        first.initial_cluster = None
        self.ctl("snapshot", "restore", "etcd.db", *member_flags(first))
        self.start(first)
        self.caller(first).call("Cluster/MemberAdd", peerURLs=[second.peer_url])
        second.arguments.append("--initial-cluster-state=existing")
        self.start(second)
        second.wait_for_snapshot()
        self.assertEqual(self.value(second), b"value")

    def test_backup_has_one_writer_and_restores(self):
        member = self.running_troupe()
        first = self.record([member])
        first.sync()
        second = self.record([member])
        wait_until(lambda: "standing by" in first.log() + second.log(), second.log)
        second.kill()
        self.put(member, b"value")
        first.stop()
        self.assertIn("intact", self.backup("verify"))
        self.assertEqual(self.value(self.restored()), b"value")

    def test_file_is_not_published_while_another_writer_holds_its_lock(self):
        self.ctl("snapshot", "save", "saved.db", f"--endpoints={self.running_troupe().address}")
        convert = ("snapshot", "convert", "--to=etcd", "saved.db", "etcd.db")
        with (self.home / ".etcd.db.lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assertIn("cannot create etcd.db", self.ctl(*convert, code=1))
        self.ctl(*convert)
        self.assertEqual([path.name for path in self.home.glob("*etcd.db*")], ["etcd.db"])


class LiveDirectory(BackupCase):
    def setUp(self):
        super().setUp()
        self.source = self.running_troupe()
        self.put(self.source, b"old")
        self.ctl("snapshot", "save", "saved.db", f"--endpoints={self.source.address}")

    def test_tools_leave_the_files_of_a_running_member_alone(self):
        member, data = self.source, self.source.data_dir
        self.record([member]).stop()
        self.put(member, b"new")
        (self.home / "link").symlink_to(data / "state")
        own, etcd = f"--endpoints={member.address}", f"--endpoints={self.etcd().address}"
        for command in (("snapshot", "restore", "saved.db"), ("backup", "restore", f"--from={self.location}"),
                        ("migrate", etcd), ("migrate", "--live", "--yes", etcd)):
            self.assertIn("not empty", self.ctl(*command, f"--data-dir={data}", code=1))
            self.assertIn("not empty", self.ctl(*command, "--data-dir=new", f"--wal-dir={data}/log", code=1))
            self.assertIn("a member's store", self.ctl(*command, f"--data-dir={data}/state/new", code=128))
        for command in (("snapshot", "save", own, data / "state/CURRENT"),
                        ("snapshot", "save", own, min(data.glob("log/*.seg"))),
                        ("snapshot", "convert", "--to=etcd", "saved.db", "link/etcd.db"),
                        ("migrate", etcd, "--data-dir=new", "--save-snapshot=link/etcd.db"),
                        ("backup", "export", f"--from={self.location}", "--to=link/etcd.db"),
                        ("backup", "run", own, "--to=link")):
            self.assertIn("a member's store", self.ctl(*command, code=128))
        self.ctl("snapshot", "save", own, data / "saved.db")
        with subprocess.Popen([*DIE_WITH_PARENT, TROUPECTL, "defrag", f"--data-dir={data}"], env=ENVIRONMENT,
                              stderr=subprocess.PIPE, text=True) as defrag:
            self.assertIn("waiting for the member to stop", defrag.stderr.readline())
            self.stop(member)
        self.assertEqual(defrag.returncode, 0)
        self.start(member)
        self.assertEqual(self.value(member), b"new")

    def test_restore_refuses_the_empty_directory_of_a_member_that_waits_for_its_peers(self):
        waiting, *_ = self.cluster(TROUPE, "waiting", 3, "--auto-rejoin")
        waiting.start()
        wait_until(lambda: "waiting to found or rejoin" in waiting.log_path.read_text(), waiting.log_tail)
        restore = ("snapshot", "restore", "saved.db", *member_flags(waiting))
        self.assertIn("locked by another process", self.ctl(*restore, code=1))
        waiting.kill()
        self.ctl(*restore)


if __name__ == "__main__":
    main()
