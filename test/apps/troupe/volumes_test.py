"""log/, state/ and --wal-dir on volumes of their own. Usage: volumes_test.py TROUPE TROUPECTL SPOIL_STATE"""

import os
import pathlib
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import unittest

from running_cluster import Running, attempt, etcdctl
from server_process import Server, founding, wait_until

PROGRAM, TROUPECTL, SPOIL_STATE = (os.path.abspath(path) for path in sys.argv[1:4])
del sys.argv[1:4]
# Runs a program in a mount namespace of its own, where the directory $0 is a mount point.
MOUNTED = ["unshare", "-Urm", "sh", "-c", 'mount --bind "$0" "$0" && exec "$@"']


def volume(path):
    """Looks like a new ext4 file system."""
    (path / "lost+found").mkdir(parents=True)
    (path / "lost+found" / "#12").write_text("found")
    return path


def segments(directory):
    return sorted(directory.glob("*.seg"))


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


class Layout(Running):
    program = PROGRAM

    def server(self, name, *arguments):
        result = Server(PROGRAM, self.directory / name, arguments)
        self.addCleanup(result.kill)
        return result

    def stop(self, member):
        member.signal(signal.SIGTERM)
        self.assertEqual(member.wait_end(), 0)

    def write_and_kill(self, member):
        self.start([member])
        etcdctl([member], "put", "k", "v")
        member.kill()

    def expect_data(self, member):
        self.start([member])
        self.assertEqual(etcdctl([member], "get", "k"), "k\nv\n")
        member.kill()

    def refusal(self, member):
        member.start()
        self.assertEqual(member.wait_end(), 1)
        return member.log_tail(1)

    def backup(self):
        source = self.server("source")
        self.start([source])
        etcdctl([source], "put", "k", "v")
        etcdctl([source], "snapshot", "save", self.directory / "backup")
        source.kill()
        return self.directory / "backup"

    def restore(self, backup, member, *arguments):
        return subprocess.run([TROUPECTL, "snapshot", "restore", backup, "--data-dir", member.data_dir, *arguments],
                              capture_output=True, text=True, check=False)


class Volumes(Layout):
    def other_file_system(self):
        directory = tempfile.TemporaryDirectory(dir="/dev/shm")
        self.addCleanup(directory.cleanup)
        return pathlib.Path(directory.name)

    def link_volumes(self, member, base):
        volume(member.data_dir)
        (member.data_dir / "state").symlink_to(volume(base / f"{member.name}-state"))
        (member.data_dir / "log").symlink_to(volume(self.directory / f"{member.name}-log"))

    def expect_volumes_intact(self, member):
        for name in (".", "state", "log"):
            self.assertEqual((member.data_dir / name / "lost+found" / "#12").read_text(), "found")

    def expect_snapshot_install(self, members, staging):
        """The last member's state diverges, and is replaced by the leader's."""
        victim = members[-1]
        self.start(members)
        etcdctl([victim], "put", "k", "v")
        self.stop(victim)
        subprocess.run([SPOIL_STATE, victim.data_dir, "record"], check=True)
        diverged = {path.name: path.read_bytes() for path in (victim.data_dir / "state").glob("*.sst")}
        victim.start()
        wait_until(lambda: "applied snapshot" in victim.log_path.read_text(), victim.log_tail)
        wait_until(lambda: attempt("etcdctl", [victim], "get", "k").stdout == "k\nv\n", victim.log_tail)
        victim.kill()
        self.expect_data(victim)
        self.expect_volumes_intact(victim)
        kept = victim.data_dir / staging / "replaced-state"
        self.assertTrue((kept / "CURRENT").exists())
        self.assertTrue(any(diverged.get(path.name) == path.read_bytes() for path in kept.glob("*.sst")))

    def test_snapshot_install_through_a_symlink(self):
        members = founding(3, PROGRAM, self.directory)
        for member in members:
            self.link_volumes(member, self.directory)
        self.expect_snapshot_install(members, ".")

    def test_snapshot_install_into_a_mount_point(self):
        if subprocess.run([*MOUNTED, self.directory, "true"], check=False).returncode != 0:
            self.skipTest("cannot create a mount namespace")
        members = []
        for name in ("m1", "m2", "m3"):
            data = volume(self.directory / name / "data")
            volume(data / "log")
            members.append(Server([*MOUNTED, volume(data / "state"), PROGRAM], data.parent))
            members[-1].name = name
        for member in members:
            member.initial_cluster = ",".join(f"{each.name}=http://{each.peer_address}" for each in members)
        self.expect_snapshot_install(members, "state")

    def test_an_install_that_an_older_release_left_half_done_is_completed(self):
        member = self.server("m1")
        self.link_volumes(member, self.other_file_system())
        self.start([member])
        etcdctl([member], "put", "k", "v")
        status = self.statuses([member])[member]
        self.stop(member)
        (member.data_dir / "incoming").mkdir()
        for path in (member.data_dir / "state").iterdir():
            if path.is_file():
                shutil.move(path, member.data_dir / "incoming")
        entry = struct.pack("<QQ", status["raftTerm"], status["raftAppliedIndex"])
        (member.data_dir / "installation").write_bytes(entry + struct.pack("<I", crc32c(entry)))
        self.expect_data(member)
        self.assertFalse((member.data_dir / "installation").exists())
        self.expect_volumes_intact(member)

    def test_restore_into_empty_volumes_keeps_them_even_if_it_fails(self):
        backup, member = self.backup(), self.server("m1")
        self.link_volumes(member, self.other_file_system())
        truncated = self.directory / "truncated"
        truncated.write_bytes(backup.read_bytes()[:-32])
        self.assertEqual(self.restore(truncated, member).returncode, 1)
        self.assertEqual(os.listdir(member.data_dir / "state"), ["lost+found"])
        self.assertEqual(self.restore(backup, member).stderr, "")
        self.assertIn("not empty", self.restore(backup, member).stderr)
        self.expect_data(member)
        self.expect_volumes_intact(member)

    def test_a_log_volume_that_is_not_mounted_refuses_the_start(self):
        member = self.server("m1")
        self.write_and_kill(member)
        log = member.data_dir / "log"
        log.rename(self.directory / "unmounted")
        log.mkdir()
        self.assertIn("is missing from", self.refusal(member))
        self.assertEqual(os.listdir(log), [])
        (self.directory / "unmounted").rename(log)
        self.expect_data(member)


class WalDirectory(Layout):
    def with_wal(self, name):
        wal = self.directory / "wal" / name
        member = self.server(name, f"--wal-dir={wal}")
        self.write_and_kill(member)
        return member, wal

    def test_a_new_data_directory_uses_and_records_it(self):
        volume(self.directory / "wal" / "m1")
        member, wal = self.with_wal("m1")
        self.assertTrue(segments(wal))
        self.expect_data(member)
        member.arguments = []
        self.expect_data(member)
        self.assertFalse((member.data_dir / "log").exists())
        self.assertNotIn("ignoring --wal-dir", member.log_path.read_text())

    def test_an_existing_log_directory_wins_with_a_warning(self):
        member = self.server("m1")
        self.write_and_kill(member)
        member.arguments = [f"--wal-dir={self.directory / 'wal'}"]
        self.expect_data(member)
        self.assertIn("ignoring --wal-dir", member.log_path.read_text())
        self.assertFalse((self.directory / "wal").exists())

    def test_a_missing_log_refuses_the_start_and_a_moved_one_is_recorded(self):
        member, wal = self.with_wal("m1")
        moved = wal.rename(self.directory / "moved")
        for member.arguments in ([f"--wal-dir={wal}"], [], [f"--wal-dir={self.directory / 'empty'}"]):
            self.assertIn("is missing from", self.refusal(member))
        self.assertFalse(wal.exists())
        for member.arguments in ([f"--wal-dir={moved}"], []):
            self.expect_data(member)

    def test_the_log_of_another_member_refuses_the_start(self):
        (first, _), (second, second_wal) = self.with_wal("m1"), self.with_wal("m2")
        first.arguments = second.arguments
        self.assertIn("belongs to member", self.refusal(first))
        new = self.server("m3", f"--wal-dir={second_wal}")
        for _ in range(2):
            self.assertIn("is not empty", self.refusal(new))
        first.arguments = []
        self.expect_data(first)
        self.expect_data(second)

    def test_it_must_not_overlap_the_other_data(self):
        member = self.server("m1")
        for wal in (member.data_dir, member.data_dir / "state", member.data_dir / "incoming" / "wal"):
            member.arguments = [f"--wal-dir={wal}"]
            self.assertIn("overlaps", self.refusal(member))

    def test_inside_the_data_directory_it_moves_with_it(self):
        member = self.server("m1", "--wal-dir=data/member/wal/")
        self.write_and_kill(member)
        member.data_dir = member.data_dir.rename(self.directory / "moved")
        member.arguments = []
        self.expect_data(member)
        self.assertNotIn("etcd data", member.log_path.read_text())

    def test_restore_uses_and_records_it(self):
        backup, member, wal = self.backup(), self.server("m1"), self.directory / "wal"
        self.assertEqual(self.restore(backup, member, f"--wal-dir={wal}").stderr, "")
        self.assertTrue(segments(wal))
        self.assertIn("is not empty", self.restore(backup, self.server("m2"), f"--wal-dir={wal}").stderr)
        self.expect_data(member)
        self.assertFalse((member.data_dir / "log").exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
