"""With throttled compactions, a member slows its writers down and fails none of their puts.

Usage: slow_compactions_test.py TROUPE TROUPECTL TROUPE_BENCH LIBUNSYNCED
"""

import subprocess
import sys

import storage_case
from storage_case import StorageCase, log_lines

# Values below the size for blob files, which compactions would not rewrite. They fill about 55 L0 files.
PUTS, VALUE_BYTES = 250_000, 3000


class SlowCompactions(StorageCase):
    def test_writers_are_slowed_and_not_failed(self) -> None:
        bench, preload = sys.argv[3:5]
        server = self.make_server(arguments=["--memory-budget-bytes=64M"])
        server.data_dir.mkdir(mode=0o700, parents=True)
        server.environment = {
            "LD_PRELOAD": preload,
            "UNSYNCED_ROOT": server.data_dir / "state",
            "UNSYNCED_DELAY": "write:20000",  # 1.6 MB/s
            "UNSYNCED_DELAY_THREAD": "rocksdb:low",
        }
        client = self.start(server)
        flags = f"--endpoints {server.address} --total {PUTS} --key-space {PUTS} --value-size {VALUE_BYTES}"
        command = [bench, "put", *flags.split(), "--streams", "256", "--timeout", "500"]
        self.assertEqual(subprocess.run(command, check=False).returncode, 0, server.log_tail())
        self.assertEqual(self.put(client, b"last", b""), PUTS + 2)
        stalls = [line for line in log_lines(server, "RocksDB write stall") if line["cause"] == "too many L0 files"]
        self.assertEqual({line["writes"] for line in stalls}, {"delayed"})
        self.assertGreater(server.metric("troupe_rocksdb_write_stall_seconds_total"), 0)


if __name__ == "__main__":
    storage_case.main()
