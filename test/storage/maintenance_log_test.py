"""What a compaction writes, and the log lines and metrics of compactions and backups.

Usage: maintenance_log_test.py TROUPE TROUPECTL
"""

from storage_case import API, StorageCase, key_of, log_lines, main, value_of, wait_until

COMPACTED = "finished scheduled compaction"
KEYS, VALUE_BYTES = 200, 64 << 10


class Maintenance(StorageCase):
    def wait_for_line(self, server, message):
        wait_until(lambda: log_lines(server, message), server.log_tail)
        return log_lines(server, message)[-1]

    def start_with_data(self):
        self.server = self.make_server()
        self.client = self.start(self.server)
        for n in range(KEYS):
            self.put(self.client, key_of(n), value_of(n, VALUE_BYTES))
        self.call(self.client, "Maintenance/Defragment", API.DefragmentRequest(), API.DefragmentResponse)

    def large_tables(self):
        tables = set()
        for path in (self.server.data_dir / "state").iterdir():
            try:
                if path.stat().st_size > KEYS * VALUE_BYTES // 4:
                    tables.add(path.name)
            except FileNotFoundError:
                continue
        return tables

    def test_compactions_after_small_writes_leave_the_large_files_alone(self):
        self.start_with_data()
        before = self.large_tables()
        self.assertTrue(before)
        for turn in range(1, 9):
            for n in range(60):
                revision = self.put(self.client, key_of(n * 3) + b"/lease", value_of(n, 300))
            self.compact(self.client, revision, physical=turn % 2 == 0)
        self.assertEqual(self.large_tables(), before)
        self.assertEqual(log_lines(self.server, COMPACTED)[-1]["compact-revision"], revision)
        self.assertEqual(self.server.metric("troupe_compaction_rewrites_total"), 0)

    def test_compaction_after_a_large_delete_is_logged_and_counted(self):
        self.start_with_data()
        defragmented = self.wait_for_line(self.server, "finished defragment")
        self.assertGreater(defragmented["current-db-size"], KEYS * VALUE_BYTES)
        request = API.DeleteRangeRequest(key=key_of(0), range_end=key_of(KEYS))
        revision = self.call(self.client, "KV/DeleteRange", request, API.DeleteRangeResponse).header.revision
        self.compact(self.client, revision)
        line = self.wait_for_line(self.server, COMPACTED)
        self.assertEqual(line["compact-revision"], revision)
        # Each value and its tombstone, and a few records of the engine's own.
        self.assertIn(line["number-of-keys-compacted"], range(2 * KEYS, 2 * KEYS + 10))
        self.assertLess(line["current-db-size"], KEYS * VALUE_BYTES // 4)
        metric = self.server.metric
        self.assertEqual(metric("etcd_debugging_mvcc_db_compaction_keys_total"), line["number-of-keys-compacted"])
        self.assertEqual(metric("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count"), 1)
        self.assertGreater(metric("etcd_debugging_mvcc_db_compaction_last"), 0)
        self.assertEqual(metric("troupe_compaction_rewrites_total"), 1)

    def test_backup_is_logged_and_counted(self):
        server = self.make_server()
        revision = self.put(self.start(server), b"key", b"value")
        backup = self.home / "backup"
        self.assertEqual(self.ctl("--endpoints", server.address, "snapshot", "save", backup).returncode, 0)
        self.assertEqual(self.wait_for_line(server, "sending database snapshot to client")["revision"], revision)
        line = self.wait_for_line(server, "successfully sent database snapshot to client")
        self.assertEqual(line["total-bytes"], backup.stat().st_size)
        self.assertEqual(server.metric("etcd_disk_backend_snapshot_duration_seconds_count"), 1)


if __name__ == "__main__":
    main()
