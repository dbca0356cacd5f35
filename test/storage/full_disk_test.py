"""On a full disk the server, a restore and a conversion exit with status 1, the cause and the path, and lose nothing.

Usage: full_disk_test.py TROUPE TROUPECTL
"""

import os
import pathlib
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "faults"))

import namespaces

if __name__ == "__main__":
    namespaces.enter()

from storage_case import API, ServerFailed, StorageCase, key_of, log_lines, main, value_of, wait_until

PAGE = 4096
DISK_BYTES = 48 << 20
# Page by page at first, so that each of the small files of a start is once the one that does not fit.
FREE_PAGES = [*range(12), *(1 << n for n in range(4, 14))]


class FullDisk(StorageCase):
    def setUp(self):
        super().setUp()
        self.disk = self.home / "disk"
        self.disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", "none", self.disk], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", self.disk], check=True)
        self.filler = self.disk / "filler"
        self.filler.touch()
        self.server = self.make_server()
        self.server.data_dir = self.disk / "data"

    def leave_free(self, pages):
        size = max(0, self.filler.stat().st_size + (os.statvfs(self.disk).f_bavail - pages) * PAGE)
        with open(self.filler, "r+b") as filler:
            filler.truncate(size)
            if size:
                os.posix_fallocate(filler.fileno(), 0, size)

    def assert_reports_full_disk(self, status, last_line):
        self.assertEqual(status, 1, last_line)
        self.assertIn("No space left on device", last_line)
        self.assertIn(str(self.server.data_dir), last_line)

    def assert_server_reported_full_disk(self):
        status = self.server.wait_end()
        # RocksDB's threads can still log until the process has exited.
        lines = [line for line in self.server.log_tail(20).splitlines() if "RocksDB warning" not in line]
        self.assert_reports_full_disk(status, lines[-1])

    def start_with_more_and_more_space(self):
        for pages in FREE_PAGES:
            self.leave_free(pages)
            try:
                self.start(self.server)
            except ServerFailed:
                with self.subTest(free_pages=pages):
                    self.assert_server_reported_full_disk()
                continue
            self.assertGreater(pages, 0)
            self.server.kill()
            break
        os.truncate(self.filler, 0)
        return self.start(self.server)

    def test_the_migration_of_an_old_store_waits_for_room(self):
        fixture = pathlib.Path(__file__).resolve().parents[1] / "upgrade/fixtures/blobs.tar.xz"
        subprocess.run(["tar", "--no-same-owner", "-xJf", fixture, "-C", self.disk], check=True)
        self.leave_free(DISK_BYTES // 5 // PAGE)
        client = self.start(self.server)
        before = self.call(client, "Maintenance/HashKV", API.HashKVRequest(), API.HashKVResponse).hash
        wait_until(lambda: "postponed the migration" in self.server.log_tail(), self.server.log_tail)
        self.assertIn(f"free bytes in {self.server.data_dir}", self.server.log_tail())
        self.assertEqual(self.server.metric("troupe_store_migration_remaining_ratio"), 1)
        self.assertIn("cannot convert its store", self.ctl("--endpoints", self.server.address, "status").stdout)
        self.stop(self.server)
        os.truncate(self.filler, 0)
        client = self.start(self.server)
        wait_until(lambda: log_lines(self.server, "migrated the store to format 5"), self.server.log_tail)
        self.assertEqual(self.server.metric("troupe_store_migration_remaining_ratio"), 0)
        self.assertEqual(self.call(client, "Maintenance/HashKV", API.HashKVRequest(), API.HashKVResponse).hash, before)

    def fill(self, client, count):
        for n in range(count):
            self.put(client, key_of(n), value_of(n, 1000))

    def assert_holds(self, client, count, size=1000):
        request = API.RangeRequest(key=key_of(0), range_end=key_of(count))
        found = self.call(client, "KV/Range", request, API.RangeResponse).kvs
        self.assertEqual([kv.value for kv in found], [value_of(n, size) for n in range(count)])

    def test_first_start(self):
        client = self.start_with_more_and_more_space()
        self.fill(client, 3)
        self.assert_holds(client, 3)

    def test_restart_after_a_clean_stop(self):
        self.fill(self.start(self.server), 50)
        self.stop(self.server)
        self.assert_holds(self.start_with_more_and_more_space(), 50)

    def test_restart_after_a_crash(self):
        self.fill(self.start(self.server), 50)
        self.server.kill()
        self.assert_holds(self.start_with_more_and_more_space(), 50)

    def test_stop_on_a_full_disk(self):
        self.fill(self.start(self.server), 50)
        self.leave_free(0)
        self.server.signal(15)
        self.assertIn(self.server.wait_end(), (0, 1), self.server.log_tail())
        os.truncate(self.filler, 0)
        self.assert_holds(self.start(self.server), 50)

    def test_flush_on_a_full_disk(self):
        client = self.start(self.server)
        self.fill(client, 50)
        self.leave_free(0)
        self.assertFalse(client.call("Maintenance/Defragment", b"").ok)
        self.assert_server_reported_full_disk()
        os.truncate(self.filler, 0)
        self.assert_holds(self.start(self.server), 50)

    def test_restore(self):
        source = self.make_server("source")
        self.fill(self.start(source), 50)
        backup = self.home / "backup"
        self.assertEqual(self.ctl("--endpoints", source.address, "snapshot", "save", backup).returncode, 0)
        for pages in FREE_PAGES:
            self.leave_free(pages)
            restore = self.ctl("snapshot", "restore", backup, "--data-dir", self.server.data_dir)
            if restore.returncode == 0:
                break
            with self.subTest(free_pages=pages):
                self.assert_reports_full_disk(restore.returncode, restore.stderr.splitlines()[-1])
        self.assertGreater(pages, 0)
        os.truncate(self.filler, 0)
        self.assert_holds(self.start(self.server), 50)

    def test_conversion_for_etcd(self):
        source = self.make_server("source")
        self.fill(self.start(source), 50)
        self.assertEqual(self.ctl("--endpoints", source.address, "compaction", "40").returncode, 0)
        backup = self.home / "backup"
        self.assertEqual(self.ctl("--endpoints", source.address, "snapshot", "save", backup).returncode, 0)
        for pages in FREE_PAGES:
            self.leave_free(pages)
            convert = self.ctl("snapshot", "convert", "--to=etcd", backup, self.server.data_dir)
            if convert.returncode == 0:
                break
            with self.subTest(free_pages=pages):
                self.assert_reports_full_disk(convert.returncode, convert.stderr.splitlines()[-1])
                self.assertEqual(os.listdir(self.disk), ["filler"])
        self.assertGreater(pages, 0)
        self.assertEqual(convert.returncode, 0)


if __name__ == "__main__":
    main()
