"""With a corrupt table file, a range, a prefix delete, a watch and a backup are complete or report corruption.

Usage: corrupt_table_test.py TROUPE TROUPECTL [SPLIT_TABLES]

With SPLIT_TABLES a small database is cut into small files. Without it the database is large enough to have several.
"""

import queue
import subprocess
import sys

import storage_case
from storage_case import API, PATIENCE_SECONDS, ServerFailed, StorageCase, grpc, key_of, value_of, wait_until

SPLIT_TABLES = sys.argv[3:]
# Larger values would be in blob files.
KEYS, RECORD_BYTES = 150 if SPLIT_TABLES else 24_000, 4000
PREFIX = {"key": b"key/", "range_end": b"key0"}


class CorruptTable(StorageCase):
    def prepare(self, column_family, newer_keys=False):
        """Leaves a stopped server with a flipped byte in the second file of a level of `column_family`."""
        self.server = self.make_server()
        client = self.start(self.server)
        for n in range(KEYS):
            # Events contain only the key.
            noise = value_of(n, RECORD_BYTES)
            key, value = (key_of(n), noise) if column_family == "data" else (key_of(n) + noise[:10_000], b"")
            revision = self.put(client, key, value)
        if column_family == "data":
            self.compact(client, revision)
        for n in range(KEYS if newer_keys else 0):
            self.put(client, key_of(n) + b"/newer", b"")
        self.call(client, "Maintenance/Defragment", API.DefragmentRequest(), API.DefragmentResponse)
        self.stop(self.server)
        state = self.server.data_dir / "state"
        if SPLIT_TABLES:
            subprocess.run([*SPLIT_TABLES, state, str(KEYS * RECORD_BYTES * 2 // 3)], check=True, capture_output=True)
        # A table file records the name of its column family among its properties.
        name = b"name" + column_family.encode()
        tables = [path for path in sorted(state.glob("*.sst")) if name in path.read_bytes()[-4096:]]
        tables = [path for path in tables if path.stat().st_size > KEYS * RECORD_BYTES // 50]
        self.assertGreater(len(tables), 1)
        table = tables[1]
        with open(table, "r+b") as file:
            file.seek(1000)
            byte = file.read(1)[0]
            file.seek(1000)
            file.write(bytes([byte ^ 0xFF]))

    def assert_complete_or_corrupt(self, count_keys):
        """`count_keys(client)` returns how many keys an operation covered, or None if it failed."""
        try:
            count = count_keys(self.start(self.server))
        except ServerFailed:
            count = None
        if count is None:
            wait_until(lambda: "checksum mismatch" in self.server.log_path.read_text(), self.server.log_tail)
        else:
            self.assertEqual(count, KEYS)

    def test_range(self):
        def count_keys(client):
            answer = client.call("KV/Range", API.RangeRequest(keys_only=True, **PREFIX).SerializeToString())
            return len(API.RangeResponse.FromString(answer.payload).kvs) if answer.ok else None

        self.prepare("data")
        self.assert_complete_or_corrupt(count_keys)

    def test_prefix_delete(self):
        def count_keys(client):
            answer = client.call("KV/DeleteRange", API.DeleteRangeRequest(**PREFIX).SerializeToString())
            return API.DeleteRangeResponse.FromString(answer.payload).deleted if answer.ok else None

        self.prepare("data")
        self.assert_complete_or_corrupt(count_keys)

    def test_watch(self):
        def count_keys(client):
            requests = queue.SimpleQueue()
            self.addCleanup(requests.put, None)
            create = API.WatchCreateRequest(start_revision=2, **PREFIX)
            requests.put(API.WatchRequest(create_request=create).SerializeToString())
            revisions = []
            try:
                for payload in client.stream("Watch/Watch", iter(requests.get, None), timeout=PATIENCE_SECONDS):
                    revisions += [event.kv.mod_revision for event in API.WatchResponse.FromString(payload).events]
                    self.assertEqual(revisions, list(range(2, 2 + len(revisions))))
                    if len(revisions) == KEYS:
                        return KEYS
            except grpc.RpcError:
                pass
            return None

        self.prepare("events")
        self.assert_complete_or_corrupt(count_keys)

    def test_backup(self):
        def count_keys(_):
            backup = self.home / "backup"
            if self.ctl("--endpoints", self.server.address, "snapshot", "save", backup).returncode != 0:
                self.assertFalse(backup.exists())
                return None
            restored = self.make_server("restored")
            self.assertEqual(self.ctl("snapshot", "restore", backup, "--data-dir", restored.data_dir).returncode, 0)
            request = API.RangeRequest(count_only=True, revision=KEYS + 1, **PREFIX)
            return self.call(self.start(restored), "KV/Range", request, API.RangeResponse).count

        # A file then ends with a key that the backup skips, so no seek of the backup lands on the next file.
        self.prepare("data", newer_keys=True)
        self.assert_complete_or_corrupt(count_keys)


if __name__ == "__main__":
    storage_case.main()
