#!/usr/bin/env python3
"""Data directories and a backup written by earlier releases serve exactly what they served then.

Usage: old_data_test.py --troupe PROGRAM --troupectl PROGRAM [unittest arguments]

make_fixtures describes and writes the fixtures.
"""

import argparse
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest

from contents import (
    ALL_KEYS,
    FIXTURES,
    QUICK_ELECTION,
    QUOTA_AND_AUTHOR_LEVEL,
    Connection,
    pair_with_witness,
    read_contents,
    read_release_contents,
    read_secured_contents,
    read_v2_keys,
    restore,
)

from auth_client import API, DENIED, LOGIN_FAILED, NO_USER, OK, Caller, password_of
from feature_levels import supported_feature_level
from server_process import Cluster, Server, wait_until
from witness_state import WITNESS_KEY, await_witness

PAIR_RELEASES = "0.4", "0.5", "0.5_half_upgraded", "0.6"
UNAPPLIED_RELEASES = "0.2", "0.3", "0.6"
FLAGS = [
    *QUICK_ELECTION,
    "--feature-gates=InitialCorruptCheck=true",
    # The transactions in the old log read more. A limit must not change what they did.
    "--max-txn-read-keys=1",
]


class OldData(unittest.TestCase):
    maxDiff = None

    def unpack(self, name):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-old-data-")))
        subprocess.run(["tar", "--no-same-owner", "-xJf", FIXTURES / f"{name}.tar.xz", "-C", directory], check=True)
        self.expected = json.loads((directory / "contents.json").read_text())
        self.server = Server(PROGRAMS.troupe, directory, FLAGS)

    def assert_contents(self, store, expected):
        found = read_contents(store)
        self.assertEqual(found.keys(), expected.keys())
        for section in expected:
            self.assertEqual(found[section], expected[section], section)

    def assert_unknown_authors(self):
        with Caller(self.server) as caller:
            entries = caller.call("Keys/Log", range_end=b"\0", end_revision=self.expected["revision"]).entries
        self.assertEqual({entry.author.ByteSize() for entry in entries}, {0})

    def check(self):
        """Compares everything after the first start and after both kinds of restart, then writes."""
        for stop in signal.SIGKILL, signal.SIGTERM:
            with self.server, Connection(API, self.server) as store:
                self.assert_contents(store, self.expected)
                self.server.signal(stop)
                self.assertEqual(self.server.wait_end(), 0 if stop == signal.SIGTERM else -stop)
        with self.server, Connection(API, self.server) as store:
            self.assert_contents(store, self.expected)
            self.assert_unknown_authors()
            store.call("Maintenance/Alarm", action="DEACTIVATE", alarm="NOSPACE", memberID=7)
            before = store.call("KV/Range", key=b"a", range_end=b"c", count_only=True).count
            store.call("Lease/LeaseRevoke", ID=100)
            self.assertEqual(store.call("KV/Range", key=b"a", range_end=b"c", count_only=True).count, before - 3)
            written = store.call("KV/Put", key=b"a/0", value=b"new", prev_kv=True)
            self.assertEqual(written.header.revision, self.expected["revision"] + 2)
            self.assertEqual(written.prev_kv.value, b"overwritten after the flush")
            store.call("KV/Compact", revision=written.header.revision, physical=True)
            store.call("Maintenance/HashKV")  # compares the keys on disk with the stored state hash
            self.assertEqual(self.server.metric("troupe_store_damage_found_total"), 0)

    def check_with_auth(self):
        """As `check`, and the passwords and permissions work."""
        for stop in signal.SIGKILL, signal.SIGTERM:
            with self.server:
                self.assertEqual(read_secured_contents(API, self.server), self.expected)
                self.server.signal(stop)
                self.assertEqual(self.server.wait_end(), 0 if stop == signal.SIGTERM else -stop)
        with self.server, Caller(self.server) as anonymous:
            self.assertEqual(anonymous.status("KV/Range", key=b"shared"), NO_USER)
            for name in "alice", "bob":
                old = password_of(name)
                self.assertEqual(anonymous.status("Auth/Authenticate", name=name, password=old), LOGIN_FAILED)
                user = anonymous.login(name, "new " + old)
                statuses = [user.status("KV/Put", key=key) for key in (name.encode(), b"shared", b"revoked")]
                self.assertEqual(statuses, [OK, DENIED, DENIED])
                self.assertEqual(user.call("KV/Range", key=b"shared").kvs[0].value, b"bob")
            anonymous.login("root").call("Maintenance/HashKV")
            self.assertEqual(self.server.metric("troupe_store_damage_found_total"), 0)

    def test_opens_a_data_directory_after_a_clean_stop(self):
        self.unpack("clean_stop")
        self.check()

    def test_replays_the_log_of_a_data_directory_after_kill_9(self):
        self.unpack("killed")
        self.check()

    def test_opens_a_data_directory_with_blob_files_and_a_summary(self):
        self.unpack("blobs")
        self.check()

    def await_migration(self, server):
        wait_until(lambda: "migrated the store" in server.log_path.read_text(), server.log_tail)
        wait_until(lambda: not any(pathlib.Path(server.data_dir).glob("state/*.blob")), "no old blob file")

    def test_serves_the_same_after_its_migration(self):
        self.unpack("blobs")
        with self.server:
            self.await_migration(self.server)
        self.check()

    def test_restores_a_backup(self):
        self.unpack("backup")
        restore(PROGRAMS.troupectl, self.server.directory / "backup.db", self.server, "--as-is")
        self.check()

    def test_replays_the_log_of_a_data_directory_with_auth(self):
        self.unpack("auth_killed")
        self.check_with_auth()

    def test_restores_a_backup_with_auth(self):
        self.unpack("auth_backup")
        restore(PROGRAMS.troupectl, self.server.directory / "backup.db", self.server, "--as-is")
        self.check_with_auth()

    def check_release(self, server, name, ignored=()):
        level = self.expected["level"]
        wait_until(lambda: server.metric("troupe_cluster_feature_level") == supported_feature_level(), "the new level")
        blank = dict.fromkeys(ignored)
        self.assertEqual(read_release_contents(API, server, level) | blank, self.expected[name] | blank)
        if level >= QUOTA_AND_AUTHOR_LEVEL:
            with Caller(server) as anonymous:
                self.assertIn("space exceeded", anonymous.login("root").status("KV/Put", key=b"limited/a/2"))

    def test_opens_a_killed_pair_and_its_witness(self):
        for release in PAIR_RELEASES:
            with self.subTest(release):
                self.unpack(f"pair_{release}")
                holder, stale, witness = pair_with_witness(PROGRAMS.troupe, self.server.directory / "pair")
                self.addCleanup(stale.kill)
                with witness:
                    stale.start()
                    await_witness([stale], "held_by_peer")
                    stale.kill()
                    for is_second_start in False, True:
                        with Cluster([holder, stale]) as members:
                            await_witness(members, "ready")
                            if is_second_start:
                                self.await_migration(holder)
                            self.check_release(holder, "killed")
                            with Connection(API, stale, "root") as store:
                                self.assertEqual(read_contents(store)["hashes"], self.expected["killed"]["hashes"])
                    with Connection(API, witness) as store:
                        record = store.call("KV/Range", key=WITNESS_KEY.encode()).kvs[0].value
                    self.assertTrue(record.startswith(b"troupe-witness-2 "), record)

    def test_replays_entries_by_the_rules_of_their_feature_level(self):
        for release in UNAPPLIED_RELEASES:
            with self.subTest(release):
                self.unpack(f"unapplied_{release}")
                with Server(PROGRAMS.troupe, self.server.directory, [*FLAGS, "--enable-v2"]) as server:
                    self.check_release(server, "killed")
                    self.assertEqual(read_v2_keys(server), self.expected["v2"])

    def test_restores_a_backup_with_v2_keys(self):
        for release in UNAPPLIED_RELEASES:
            with self.subTest(release):
                self.unpack(f"unapplied_{release}")
                server = Server(PROGRAMS.troupe, self.server.directory / "restored", [*FLAGS, "--enable-v2"])
                restore(PROGRAMS.troupectl, self.server.directory / "backup.db", server, "--as-is")
                with server:
                    self.check_release(server, "killed", ignored=("cluster_id", "member_id", "members"))
                    self.assertEqual(read_v2_keys(server), self.expected["v2"])

    def test_restores_the_backup_of_a_pair(self):
        for release in PAIR_RELEASES:
            with self.subTest(release):
                self.unpack(f"pair_{release}")
                restore(PROGRAMS.troupectl, self.server.directory / "pair/backup.db", self.server, "--as-is")
                with self.server:
                    self.check_release(self.server, "restored")

    def test_a_default_restore_keeps_the_whole_history_of_each_backup(self):
        pairs = [(f"pair_{release}", "pair/backup.db", "root") for release in PAIR_RELEASES]
        for name, backup, user in (("backup", "backup.db", None), ("auth_backup", "backup.db", "root"), *pairs):
            with self.subTest(name):
                self.unpack(name)
                expected = self.expected.get("restored", self.expected)
                restore(PROGRAMS.troupectl, self.server.directory / backup, self.server)
                with self.server, Connection(API, self.server, user) as store:
                    self.assertEqual({at: store.result("KV/Range", **ALL_KEYS, revision=int(at))
                                      for at in expected["ranges"]}, expected["ranges"])
                    events = store.events(expected["compacted"], expected["revision"])
                    self.assertEqual(events[:len(expected["events"])], expected["events"])
                    self.assertGreater(store.call("KV/Put", key=b"next").header.revision, expected["revision"] + 10**9)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--troupe", required=True, type=os.path.abspath)
    parser.add_argument("--troupectl", required=True, type=os.path.abspath)
    PROGRAMS, rest = parser.parse_known_args()
    unittest.main(argv=[sys.argv[0], *rest])
