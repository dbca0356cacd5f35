"""Tests `troupectl undo`. Usage: undo_test.py TROUPECTL SERVER"""

import contextlib
import json
import re
import subprocess
import sys

from command_case import ENVIRONMENT, TIMEOUT_SECONDS, CommandCase, main

from auth_client import CHEAP_HASHES, Caller, password_of, prefix
from server_process import DIE_WITH_PARENT, Server

EVERYTHING = {"key": b"\0", "range_end": b"\0"}


class Undo(CommandCase):
    def setUp(self):
        ENVIRONMENT.update(TMPDIR=str(self.home), PATH=f"{self.troupectl.parent}:{ENVIRONMENT['PATH']}")
        self.store = self.enterContext(Caller(self.server))
        self.clear()

    def clear(self):
        return self.store.call("KV/DeleteRange", **EVERYTHING).header.revision

    def put(self, pairs, lease=0):
        """Returns the flag that selects the resulting state."""
        puts = [{"request_put": {"key": k.encode(), "value": v.encode(), "lease": lease}} for k, v in pairs.items()]
        return f"--to-revision={self.store.call('KV/Txn', success=puts).header.revision}"

    def state(self):
        return {kv.key.decode(): kv.value.decode() for kv in self.store.call("KV/Range", **EVERYTHING).kvs}

    def run_printed(self, label, output, **variables):
        command = re.search(f"{label}: (.*)", output)[1]
        done = subprocess.run(["bash", "-c", command], env=ENVIRONMENT | variables, input="y\n", text=True,
                              capture_output=True, timeout=TIMEOUT_SECONDS)
        self.assertEqual(done.returncode, 0, done)

    @contextlib.contextmanager
    def started(self, *arguments):
        command = [*DIE_WITH_PARENT, self.troupectl, f"--endpoints={self.server.address}", *arguments]
        with subprocess.Popen(command, env=ENVIRONMENT, cwd=self.home, text=True, stdin=subprocess.PIPE,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
            try:
                yield process
            finally:
                process.kill()

    def test_previews_asks_writes_one_revision_and_prints_its_inverse(self):
        earlier = self.put({"p/changed": "1", "p/deleted": "1", "p/same": "1", "q": "1"})
        self.clear()
        self.put(later := {"p/changed": "2", "p/new": "2", "p/same": "1", "q": "2"})
        undo, preview = ("undo", "p/", "--prefix", earlier), "update p/changed\ncreate p/deleted\ndelete p/new\n"
        for answer in (b"", b"n\n"):
            self.assertEqual(self.ctl(*undo, input=answer, code=1)[0], preview)
        lines = self.ctl(*undo, "--dry-run", "--yes", "-o", "json")[0].splitlines()
        self.assertEqual(json.loads(lines[2]), {"action": "delete", "key": "p/new"})
        self.assertEqual(self.state(), later)

        revision = self.store.call("KV/Range", key=b"q").header.revision
        _, output = self.ctl(*undo, input=b"y\n")
        self.assertEqual(self.state(), {"p/changed": "1", "p/deleted": "1", "p/same": "1", "q": "2"})
        self.assertEqual(self.ctl(*undo), ("", "Nothing to change.\n"))
        self.assertEqual(self.store.call("KV/Range", key=b"q").header.revision, revision + 1)
        self.run_printed("To undo this", output)
        self.assertEqual(self.state(), later)

    def test_quotes_a_key_in_the_preview_and_the_inverse(self):
        for key in ("-a 'b' $HOME", "\x1b[2J\n'"):
            self.clear()
            earlier = self.put({key: "1"})
            self.put(later := {key: "2", key + "longer": "2"})
            preview, output = self.ctl("undo", earlier, "--yes", "--", key)
            self.assertNotIn("\x1b", preview + output)
            self.assertEqual(self.state(), later | {key: "1"})
            self.run_printed("To undo this", output)
            self.assertEqual(self.state(), later)

    def test_keeps_what_changes_after_the_preview(self):
        lease = self.store.call("Lease/LeaseGrant", TTL=600).ID
        self.put({"revoked": "1"}, lease)
        earlier = self.put(dict.fromkeys(["created", "deleted", "quiet", "repaired", "updated"], "1"))
        self.clear()
        self.put(dict.fromkeys(["deleted", "new", "updated"], "2"))
        with self.started("undo", "", "--prefix", earlier) as undo:
            next(line for line in undo.stderr if "[y/N]" in line)
            self.put(concurrent := {"created": "3", "new": "3", "repaired": "1", "updated": "3"})
            self.store.call("Lease/LeaseRevoke", ID=lease)
            self.store.call("KV/Compact", revision=self.store.call("KV/DeleteRange", key=b"deleted").header.revision)
            _, output = undo.communicate("y\n", TIMEOUT_SECONDS)
        self.assertEqual(self.state(), concurrent | {"quiet": "1"})
        self.assertEqual(re.findall(r'Skipped "(\w+)"', output), ["created", "deleted", "new", "updated", "revoked"])
        self.assertEqual(undo.returncode, 1)

    def test_restores_live_leases_and_skips_dead_leases_and_locks(self):
        live, dead = (self.store.call("Lease/LeaseGrant", TTL=600).ID for _ in range(2))
        self.store.call("Lock/Lock", name=b"released", lease=live)
        self.put({"dead": "1"}, dead)
        earlier = self.put({"live": "1"}, live)
        self.store.call("Lease/LeaseRevoke", ID=dead)
        self.clear()
        held = self.store.call("Lock/Lock", name=b"held", lease=live).key.decode()
        preview, output = self.ctl("undo", "", "--prefix", earlier, "--yes")
        self.assertEqual(preview, "create live\n")
        self.assertIn(f'Skipped "dead": its lease {dead:016x} has ended', output)
        self.assertEqual(self.store.call("KV/Range", key=b"live").kvs[0].lease, live)
        self.run_printed("To undo this", output)
        self.assertEqual(list(self.state()), [held])

    def test_splits_many_keys_and_large_values_and_says_so(self):
        for group in "abc":
            earlier = self.put({f"{group}{n}": "1" for n in range(100)} | {group: "v" * 900_000})
        self.put({f"d{n}": "2" for n in range(100)})
        wanted = {key: value for key, value in self.state().items() if key < "d"}
        self.store.call("KV/DeleteRange", key=b"a", range_end=b"d")
        self.assertIn("in 4 transactions. This is not atomic", self.ctl("undo", "", "--prefix", earlier, "--yes")[1])
        self.assertEqual(self.state(), wanted)
        self.assertEqual(list(self.home.glob("*troupe*")), [])

    def test_resumes_after_a_failure_and_a_compaction_and_prints_no_password(self):
        server = self.enterContext(Server(sys.argv[2], self.home / "auth", [CHEAP_HASHES]))
        self.store = self.enterContext(Caller(server)).enable_auth()
        self.store.add_user("alice", prefix("READ", b"p/"), prefix("WRITE", b"p/a"))
        earlier = self.put({"p/a": "1", "p/b": "1", "p/c": "1"})
        self.clear()
        _, output = self.ctl("undo", "p/", "--prefix", earlier, "--yes", "--max-txn-ops=1",
                             f"--user=alice:{password_of('alice')}", endpoints=server.address, code=1)
        self.assertIn("1 of 3 keys acknowledged: etcdserver: permission denied", output)
        self.assertNotIn(password_of("alice"), output)
        (plan,) = self.home.glob("troupe-undo-*")
        self.assertEqual(plan.stat().st_mode & 0o777, 0o600)
        self.assertIn("the plan is for cluster", self.ctl("undo", f"--resume={plan}", "--yes", code=1)[1])

        # This deletes p/a again, and the resumed undo must leave it so.
        self.store.call("KV/Compact", revision=self.clear())
        self.store.call("Auth/RoleGrantPermission", name="alice", perm=prefix("READWRITE", b"p/"))
        self.run_printed("If interrupted", output, ETCDCTL_PASSWORD=password_of("alice"))
        self.assertEqual(self.state(), {"p/b": "1", "p/c": "1"})
        self.assertFalse(plan.exists())

    def test_rejects_bad_arguments_and_unreadable_revisions(self):
        self.put({"k": "1"})
        self.store.call("KV/Compact", revision=self.clear())
        for arguments, code, text in (
            ("k", 128, "needs either"),
            ("--prefix --to-revision=1", 128, "needs one key"),
            ("k --to-revision=0", 128, "must be positive"),
            ("k --to-time=now", 128, "is not valid"),
            ("k --to-revision=1 --timeline=1", 128, "need --from"),
            ("--resume=plan --prefix", 128, "cannot be used with --resume"),
            ("--resume=missing", 6, "cannot open missing"),
            ("k --to-revision=1", 1, "is compacted; read it from a backup"),
            ("k --to-revision=999999", 1, "future revision"),
        ):
            self.assertIn(text, self.ctl("undo", "--yes", *arguments.split(), code=code)[1])


if __name__ == "__main__":
    main()
