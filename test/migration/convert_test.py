"""etcd restores and serves what `troupectl snapshot convert` writes. Usage: convert_test.py TROUPECTL TROUPE

ETCD_BIN selects the etcd; from 3.6 on, etcdutl must be beside it or in PATH.
"""

import fcntl
import json
import os
import random
import re
import shlex
import signal
import stat
import subprocess
import urllib.request
from pathlib import Path

from migration_case import (
    ENVIRONMENT,
    TIMEOUT_SECONDS,
    TROUPECTL,
    MigrationCase,
    etcd_restore_tool,
    main,
    member_flags,
)

# isort: split
from auth_client import DENIED, NO_USER, OK
from google.protobuf.json_format import MessageToDict
from server_process import ETCD, wait_until

FIXTURES = Path(__file__).resolve().parents[1] / "upgrade/fixtures"
ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
CONVERT = ["snapshot", "convert", "--to", "etcd"]


def revision_of(client):
    return client.call("KV/Range", key=b"\0").header.revision


def keys_of(client, revision=0):
    return [kv.SerializeToString() for kv in client.call("KV/Range", **ALL_KEYS, revision=revision).kvs]


def put_all(client, pairs):
    for start in range(0, len(pairs), 100):
        puts = [{"request_put": {"key": key, "value": value}} for key, value in pairs[start : start + 100]]
        client.call("KV/Txn", success=puts)


class Convert(MigrationCase):
    def source(self, *flags):
        self.member = self.troupe()
        self.member.arguments += flags
        self.start(self.member)
        return self.caller(self.member)

    def save(self):
        self.ctl("snapshot", "save", "backup.db", f"--endpoints={self.member.url}")

    def etcd_tool(self, *arguments):
        done = subprocess.run([etcd_restore_tool(), "snapshot", *arguments], env=ENVIRONMENT, cwd=self.home,
                              capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout

    def move_to_etcd(self, *flags, root=False):
        """Converts backup.db, and returns a client of an etcd that is restored from it and has the printed hash."""
        self.output = self.ctl(*CONVERT, "backup.db", "etcd.db", *flags)
        self.assertEqual(stat.S_IMODE((self.home / "etcd.db").stat().st_mode), 0o600)
        self.assertFalse((self.home / "etcd.db.part").exists())
        self.etcd_tool("status", "etcd.db")
        (self.target,) = self.cluster(ETCD, "etcd", 1)
        self.etcd_tool("restore", "etcd.db", *member_flags(self.target))
        self.start(self.target)
        client = self.caller(self.target).login("root") if root else self.caller(self.target)
        revision, expected = map(int, re.search(r"HashKV at revision (\d+): (\d+)", self.output).groups())
        self.assertEqual(revision_of(client), revision)
        self.assertEqual(client.call("Maintenance/HashKV").hash, expected)
        return client

    def assert_equal_after_maintenance(self, etcd, troupe):
        """Compacts, checks etcd's pages with its own tool, defragments and restarts."""
        self.assertEqual(revision_of(etcd), revision_of(troupe))
        etcd.call("KV/Compact", revision=revision_of(etcd), physical=True)
        self.ctl("snapshot", "save", "later.db", f"--endpoints={self.target.url}")
        self.etcd_tool("status", "later.db")
        etcd.call("Maintenance/Defragment")
        self.stop(self.target)
        self.start(self.target)
        self.assertTrue(keys_of(self.caller(self.target)) == keys_of(troupe))

    def test_empty_store(self):
        troupe = self.source()
        self.save()
        etcd = self.move_to_etcd()
        self.assertNotIn("Warning", self.output)
        for client in etcd, troupe:
            self.assertEqual(client.call("KV/Put", key=b"first").header.revision, 2)
        self.assert_equal_after_maintenance(etcd, troupe)

    def test_deep_tree_and_huge_values_survive_writes_and_compaction(self):
        troupe = self.source("--max-request-bytes=8000000")
        rng = random.Random(1)
        # About 200 leaves have two levels of branches above them.
        keys = [b"%05d" % n for n in rng.sample(range(6000), 6000)]
        put_all(troupe, [(key, rng.randbytes(rng.choice([0, 10, 100, 400]))) for key in keys])
        for size in 4000, 4096, 70_000, 5_000_000:
            troupe.call("KV/Put", key=b"huge%d" % size, value=rng.randbytes(size))
        troupe.call("KV/Put", key=b"k" * 40_000)
        floor = revision_of(troupe)
        put_all(troupe, [(key, b"second") for key in keys[:300]])
        troupe.call("KV/DeleteRange", key=b"01", range_end=b"02")
        troupe.call("KV/Compact", revision=floor)
        self.save()
        etcd = self.move_to_etcd()
        self.assertIn("--max-request-bytes", self.output)
        for revision in floor, floor + 2, 0:
            self.assertTrue(keys_of(etcd, revision) == keys_of(troupe, revision), revision)
        self.assertIn("compacted", etcd.status("KV/Range", key=b"a", revision=floor - 1))
        for client in etcd, troupe:
            put_all(client, [(key, b"third") for key in keys[1000:2000]])
            client.call("KV/DeleteRange", key=b"02", range_end=b"055")
        self.assert_equal_after_maintenance(etcd, troupe)

    def test_keeps_the_revision_when_the_last_change_is_a_compacted_deletion(self):
        troupe = self.source()
        put_all(troupe, [(b"gone", b"1"), (b"kept", b"2")])
        troupe.call("KV/DeleteRange", key=b"gone")
        troupe.call("KV/Compact", revision=3)
        self.save()
        etcd = self.move_to_etcd()
        for client in etcd, troupe:
            self.assertEqual(client.call("KV/Put", key=b"gone").header.revision, 4)
        self.assert_equal_after_maintenance(etcd, troupe)

    def test_deep_trees_of_users_survive_deletions(self):
        troupe = self.source()
        # Only a few of these names fit into a branch page.
        names = [f"{n:03}" + "x" * (900 + n * 37 % 5000) for n in range(60)]
        for name in names:
            troupe.call("Auth/UserAdd", name=name, options={"no_password": True})
        self.save()
        etcd = self.move_to_etcd()
        self.assertTrue(list(etcd.call("Auth/UserList").users) == names)
        for name in random.Random(1).sample(names, 55):
            etcd.call("Auth/UserDelete", name=name)
            names.remove(name)
        for client in etcd, troupe:
            client.call("KV/Put", key=b"a")
        self.assert_equal_after_maintenance(etcd, troupe)
        self.assertTrue(list(self.caller(self.target).call("Auth/UserList").users) == names)

    def assert_serves_fixture(self, name, root):
        subprocess.run(["tar", "--no-same-owner", "-xJf", FIXTURES / f"{name}.tar.xz", "-C", self.home], check=True)
        expected = json.loads((self.home / "contents.json").read_text())
        etcd = self.move_to_etcd(root=root)
        for revision, result in expected["ranges"].items():
            status, response = etcd.send("KV/Range", **ALL_KEYS, revision=int(revision))
            if status == OK:
                response.ClearField("header")
            self.assertEqual(MessageToDict(response) if status == OK else status.split(" ", 1)[1], result, revision)
        leases = {}
        for lease in etcd.call("Lease/LeaseLeases").leases:
            found = etcd.call("Lease/LeaseTimeToLive", ID=lease.ID, keys=True)
            leases[str(lease.ID)] = {"granted_ttl": found.grantedTTL, "keys": sorted(key.hex() for key in found.keys)}
        self.assertEqual(leases, expected["leases"])
        return etcd

    def test_backup_of_format_1(self):
        self.assert_serves_fixture("backup", root=False)

    def test_backup_with_authentication(self):
        etcd = self.assert_serves_fixture("auth_backup", root=True)
        self.assertEqual(etcd.with_token(None).status("KV/Range", key=b"shared"), NO_USER)
        alice = etcd.login("alice", "new password of alice")
        self.assertEqual([alice.status("KV/Put", key=key) for key in (b"alice", b"shared")], [OK, DENIED])

    def test_leaves_out_alarms_and_only_on_request_v2_data(self):
        troupe = self.source("--enable-v2")
        request = urllib.request.Request(f"{self.member.url}/v2/keys/dir/key", b"value=1", method="PUT")
        urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS).close()
        troupe.call("Maintenance/Alarm", action="ACTIVATE", alarm="NOSPACE", memberID=0xAB)
        self.save()
        self.assertIn("--drop-v2", self.ctl(*CONVERT, "backup.db", "etcd.db", code=1))
        self.assertEqual(list(self.home.glob("etcd.db*")), [])
        etcd = self.move_to_etcd("--drop-v2")
        self.assertIn("Warning: the NOSPACE alarm of member ab", self.output)
        self.assertEqual(etcd.status("KV/Put", key=b"a"), OK)

    def test_prints_json_or_a_quoted_command(self):
        self.source().call("KV/Put", key=b"a")
        self.save()
        report = json.loads(self.ctl(*CONVERT, "backup.db", "first.db", "-w", "json").splitlines()[0])
        self.assertEqual((report["revision"], report["compact_revision"], report["keys"]), (2, -1, 1))
        self.assertEqual(report["size"], (self.home / "first.db").stat().st_size)
        lines = self.ctl(*CONVERT, "--", "backup.db", "-it's $x").splitlines()
        [command] = [line for line in lines if line.startswith("  etcdutl")]
        self.assertEqual(shlex.split(command)[:4], ["etcdutl", "snapshot", "restore", "./-it's $x"])
        self.assertEqual((self.home / "-it's $x").read_bytes(), (self.home / "first.db").read_bytes())

    def test_refuses_bad_arguments_and_files_and_leaves_nothing(self):
        put_all(self.source(), [(b"%d" % n, b"x" * 1000) for n in range(10)])
        self.save()
        self.ctl(*CONVERT, "backup.db", "etcd.db")
        backup = (self.home / "backup.db").read_bytes()
        (self.home / "cut").write_bytes(backup[:-600])
        (self.home / "flipped").write_bytes(backup[:5000] + bytes([backup[5000] ^ 1]) + backup[5001:])
        (self.home / "text").write_text("not a backup\n" * 100)
        (self.home / "taken.part").write_bytes(backup)
        (self.home / "busy.part").mkdir()
        (self.home / "link").symlink_to("nowhere")
        busy = os.open(self.home / "busy.part", os.O_RDONLY)
        self.addCleanup(os.close, busy)
        fcntl.flock(busy, fcntl.LOCK_EX)
        before = sorted(os.listdir(self.home))
        for source, target, error in [
            ("cut", "out", "unexpected end of file"),
            ("flipped", "out", "checksum mismatch"),
            ("text", "out", "not a Troupe backup"),
            ("etcd.db", "out", "already is an etcd snapshot"),
            ("missing", "out", "No such file"),
            (".", "out", "directory"),
            ("backup.db", "missing/out", "No such file"),
            ("backup.db", "backup.db", "backup.db already exists"),
            ("backup.db", "link", "link already exists"),
            ("taken.part", "taken", "taken.part already exists"),
            ("backup.db", "busy", "another process is writing busy"),
        ]:
            with self.subTest(source=source, target=target):
                self.assertIn(error, self.ctl(*CONVERT, source, target, code=1))
                self.assertEqual(sorted(os.listdir(self.home)), before)
        self.assertIn("--to etcd", self.ctl("snapshot", "convert", "backup.db", "out", code=128))
        self.assertIn("--to etcd", self.ctl(*CONVERT, "backup.db", code=128))
        self.assertIn("one of: etcd", self.ctl("snapshot", "convert", "--to=consul", "backup.db", "out", code=4))

    def start_and_signal(self, number):
        """Signals a conversion whose sort has begun. Returns None if it finished before the signal took effect."""
        with subprocess.Popen([TROUPECTL, *CONVERT, "backup.db", "etcd.db"], cwd=self.home, env=ENVIRONMENT,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
            sorting = self.home / "etcd.db.part/temporary-data"
            wait_until(lambda: sorting.exists() or process.poll() is not None, "the start of the sort")
            process.send_signal(number)
            error = process.communicate(timeout=TIMEOUT_SECONDS)[1]
        if not (self.home / "etcd.db").exists():
            return process.returncode, error
        self.ctl("snapshot", "status", "etcd.db")
        (self.home / "etcd.db").unlink()
        return None

    def interrupt(self, number):
        results = (self.start_and_signal(number) for _ in range(20))
        return next(filter(None, results))

    def test_an_interrupted_or_killed_conversion_can_be_repeated(self):
        troupe = self.source()
        for n in range(40):
            troupe.call("KV/Put", key=b"%d" % n, value=os.urandom(1_000_000))
        troupe.call("KV/Compact", revision=revision_of(troupe))
        self.save()
        self.assertEqual(self.interrupt(signal.SIGINT), (5, "Error: interrupted; no snapshot was written\n"))
        self.assertEqual(list(self.home.glob("etcd.db*")), [])
        self.assertEqual(self.interrupt(signal.SIGKILL)[0], -signal.SIGKILL)
        self.assertEqual(stat.S_IMODE((self.home / "etcd.db.part").stat().st_mode), 0o700)
        self.assertIn("40 keys", self.ctl(*CONVERT, "backup.db", "etcd.db"))
        self.assertEqual(list(self.home.glob("etcd.db*")), [self.home / "etcd.db"])


if __name__ == "__main__":
    main()
