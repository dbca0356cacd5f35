"""Moves a random history from etcd to Troupe and back. Usage: round_trip_test.py TROUPECTL TROUPE

ETCD_BIN selects the etcd; from 3.6 on, etcdutl must be beside it. SEED selects another history.
"""

import os
import subprocess

from migration_case import ENVIRONMENT, TIMEOUT_SECONDS, MigrationCase, etcd_restore_tool, main, member_flags

# isort: split
from auth_client import OK, password_of
from random_history import RandomHistory, observe, revision_of, watched
from server_process import ETCD

SEED = int(os.environ.get("SEED", "1"))
ROOT = f"--user=root:{password_of('root')}"


class RoundTrip(MigrationCase):
    def assert_same(self, actual, expected):
        self.assertEqual(sorted(actual), sorted(expected), f"seed {SEED}")
        for name, value in expected.items():
            self.assertTrue(actual[name] == value, f"seed {SEED}, {name}:\n{actual[name]!r:.2000}\n{value!r:.2000}")

    def root_of(self, member):
        return self.caller(member).login("root")

    def back_to_etcd(self, troupe, *login):
        self.ctl("snapshot", "save", "troupe.db", f"--endpoints={troupe.url}", *login)
        self.ctl("snapshot", "convert", "--to", "etcd", "troupe.db", "back.db")
        (back,) = self.cluster(ETCD, "back", 1)
        done = subprocess.run([etcd_restore_tool(), "snapshot", "restore", self.home / "back.db", *member_flags(back)],
                              env=ENVIRONMENT, capture_output=True, timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(done.returncode, 0, done)
        self.start(back)
        return back

    @staticmethod
    def write_and_compact(root, seed):
        """Returns the compaction revision, which lies within the new history."""
        history = RandomHistory(root, seed)
        history.write(110)
        compacted = revision_of(root)
        history.write(60)
        root.call("KV/Compact", revision=compacted, physical=True)
        history.write(30)
        return compacted

    def test_history_leases_and_auth_survive_both_directions(self):
        etcd = self.etcd()
        compacted = self.write_and_compact(self.caller(etcd).enable_auth(), SEED)
        live, restored, stopped = (self.troupe(name) for name in ("live", "restored", "stopped"))
        self.stop(etcd)
        self.ctl("migrate", etcd.data_dir, *member_flags(stopped))
        self.start(etcd)
        original = self.root_of(etcd)
        expected, last = observe(original, compacted), revision_of(original)
        self.assertTrue(any(name.startswith("lease") for name in expected), f"seed {SEED} leaves no lease")
        self.assertTrue(any(name.startswith("login") and OK in result for name, result in expected.items()),
                        f"seed {SEED} leaves no user with a permission")
        from_compaction = watched(original, compacted, last, prev_kv=False)

        self.ctl("migrate", f"--endpoints={etcd.url}", ROOT, *member_flags(live))
        self.ctl("snapshot", "save", "etcd.db", f"--endpoints={etcd.url}", ROOT)
        self.ctl("snapshot", "restore", "etcd.db", "--as-is", *member_flags(restored))
        self.ctl("alarm", "disarm", f"--endpoints={etcd.url}", ROOT)
        self.start(live, restored, stopped)
        for troupe in (live, restored, stopped):
            with self.subTest(troupe.directory.parent.name):
                root = self.root_of(troupe)
                self.assert_same(observe(root, compacted), expected)
                self.assertEqual(watched(root, compacted, last, prev_kv=False), from_compaction)

        # The etcd that was never migrated gets the same writes, and remains the judge.
        original, migrated = self.root_of(etcd), self.root_of(live)
        compacted = self.write_and_compact(original, SEED + 1)
        self.assertEqual(self.write_and_compact(migrated, SEED + 1), compacted)
        expected = observe(original, compacted)
        self.assert_same(observe(migrated, compacted), expected)

        returned = self.root_of(self.back_to_etcd(live, ROOT))
        self.assert_same(observe(returned, compacted), expected)
        for root in (original, returned):
            RandomHistory(root, SEED + 2).write(20)
        self.assert_same(observe(returned, compacted), observe(original, compacted))

    def round_trip_without_auth(self, etcd, compacted):
        expected = observe(self.caller(etcd), compacted)
        troupe = self.troupe()
        self.ctl("migrate", f"--endpoints={etcd.url}", *member_flags(troupe))
        self.start(troupe)
        self.assert_same(observe(self.caller(troupe), compacted), expected)
        self.assert_same(observe(self.caller(self.back_to_etcd(troupe)), compacted), expected)

    def test_history_that_was_never_compacted_survives(self):
        etcd = self.etcd()
        RandomHistory(self.caller(etcd), SEED).write(50)
        self.round_trip_without_auth(etcd, 0)

    def test_revision_survives_a_compaction_of_the_last_deletion(self):
        etcd = self.etcd()
        caller = self.caller(etcd)
        RandomHistory(caller, SEED).write(20)
        caller.call("KV/Put", key=b"last")
        compacted = caller.call("KV/DeleteRange", key=b"last").header.revision
        caller.call("KV/Compact", revision=compacted, physical=True)
        self.round_trip_without_auth(etcd, compacted)


if __name__ == "__main__":
    main()
