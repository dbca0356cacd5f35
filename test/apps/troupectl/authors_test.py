"""`log`, `history`, `undo --by` and times as revisions. Usage: authors_test.py TROUPECTL TROUPE"""

import datetime
import json
import shutil
import signal
import subprocess
import sys
import time

from command_case import CommandCase, main

# isort: split
from auth_client import CHEAP_HASHES, Caller, password_of, prefix
from pki import Authority
from server_process import Server, wait_until


def mark():
    """Returns a time between the writes before and after the call."""
    time.sleep(0.01)
    moment = datetime.datetime.now(datetime.UTC).isoformat()
    time.sleep(0.01)
    return moment


class Authors(CommandCase):
    def start(self, *flags, authority=None):
        self.server = Server(sys.argv[2], self.home / self.id() / "".join(flags), [CHEAP_HASHES, *flags])
        self.enterContext(self.server.secure(authority) if authority else self.server)
        return self.enterContext(Caller(self.server))

    def start_with_users(self):
        root = self.start().enable_auth()
        self.as_root = f"--user=root:{password_of('root')}"
        return [root.add_user(name, prefix("READWRITE", b"c/")) for name in ("alice", "bob")] + [root]

    def log(self, *arguments, fields=("action", "key", "author")):
        lines = self.ctl("log", "-o", "json", *arguments)[0].splitlines()
        return [tuple(map(json.loads(line).get, fields)) for line in lines]

    def test_log_filters_by_prefix_user_and_time(self):
        alice, bob, root = self.start_with_users()
        alice.call("KV/Put", key=b"c/1")
        moment = mark()
        bob.call("KV/Txn", success=[{"request_put": {"key": key}} for key in (b"c/1", b"c/2")])
        root.call("KV/Put", key=b"secret")
        alice.over_gateway().call("KV/DeleteRange", key=b"c/2")
        changes = [("delete", "c/2", "alice"), ("update", "c/1", "bob"), ("create", "c/2", "bob"),
                   ("create", "c/1", "alice")]
        self.assertEqual(self.log(self.as_root, "c/"), changes)
        self.assertEqual(self.log(self.as_root, "c/", f"--since={moment}"), changes[:3])
        self.assertEqual(self.log(self.as_root, f"--until={moment}"), changes[3:])
        self.assertEqual(self.log(self.as_root, "--by=alice", "--since=1h"), [changes[0], changes[3]])
        self.assertEqual(self.log(self.as_root, "--by=alice@127.0.0.1", "--since=yesterday"), [changes[0], changes[3]])
        for command in ("log",), ("undo", "c/1", "--to-revision=1"):
            self.assertRegex(self.ctl(*command, self.as_root, "--by=alice@10.0.0.7")[1], "o change .*is by alice@10")
        for flag, error in ("--since=2999-01-01", "in the future"), ("--until=yesterday", "whole day"):
            self.assertIn(error, self.ctl("log", self.as_root, flag, code=128)[1])
        self.assertRegex(self.ctl("log", self.as_root, "-n1")[0],
                         r"^revision 5  20.*  alice@127.0.0.1\n    delete c/2\n$")

        as_bob = f"--user=bob:{password_of('bob')}"
        self.assertEqual(self.log(as_bob, fields=("key", "author", "address")),
                         [(key, None, None) for _, key, _ in changes])
        self.assertNotIn("alice", self.ctl("history", as_bob, "c/1")[0])
        self.assertIn("needs the role root", self.ctl("log", as_bob, "--by=alice", code=1)[1])

    def test_follow_prints_new_changes_and_names_the_end_of_a_lease(self):
        caller = self.start()
        leases = [caller.call("Lease/LeaseGrant", TTL=600).ID]
        caller.call("KV/Put", key=b"revoked", lease=leases[0])
        command = [self.troupectl, f"--endpoints={self.server.address}", "log", "--follow", "--since=1h", "-o", "json"]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as follower:
            try:
                caller.call("Lease/LeaseRevoke", ID=leases[0])
                caller.call("KV/Put", key=b"expired", lease=caller.call("Lease/LeaseGrant", TTL=3).ID)
                lines = [json.loads(follower.stdout.readline()) for _ in range(4)]
            finally:
                follower.kill()
        self.assertEqual([(line["key"], line.get("cause"), line.get("address")) for line in lines], [
            ("revoked", None, "127.0.0.1"), ("revoked", "lease revoked", "127.0.0.1"),
            ("expired", None, "127.0.0.1"), ("expired", "lease expired", None)])

    def test_follow_continues_after_its_member_was_away(self):
        self.start().call("KV/Put", key=b"before")
        command = [self.troupectl, f"--endpoints={self.server.address}", "--command-timeout=2s", "log", "--follow",
                   "--since=1h", "-o", "json", "-n2"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as follower:
            self.addCleanup(follower.kill)
            self.assertEqual(json.loads(follower.stdout.readline())["key"], "before")
            self.server.kill()
            self.assertIn("retrying", follower.stderr.readline())
            self.enterContext(Caller(self.enterContext(self.server))).call("KV/Put", key=b"after")
            self.assertEqual([json.loads(line)["key"] for line in follower.stdout], ["after"])

    def test_follow_fails_if_a_compaction_has_removed_unseen_changes(self):
        caller = self.start()
        caller.call("KV/Put", key=b"before")
        command = [self.troupectl, f"--endpoints={self.server.address}", "log", "--follow", "--since=1h"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as follower:
            self.addCleanup(follower.kill)
            follower.stdout.readline()
            follower.send_signal(signal.SIGSTOP)
            revisions = [caller.call("KV/Put", key=b"k").header.revision for _ in range(5)]
            caller.call("KV/Compact", revision=revisions[-1], physical=True)
            follower.send_signal(signal.SIGCONT)
            self.assertRegex(follower.stderr.read(), r"^Error: changes of revisions \d to 6 may be missing")
        self.assertEqual(follower.returncode, 5)

    def test_follow_ends_if_the_store_has_lost_its_history(self):
        self.start().call("KV/Put", key=b"before")
        command = [self.troupectl, f"--endpoints={self.server.address}", "log", "--follow", "--since=1h"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as follower:
            self.addCleanup(follower.kill)
            follower.stdout.readline()
            self.server.kill()
            shutil.rmtree(self.server.data_dir)
            self.enterContext(self.server)
            self.assertIn("restored or replaced", follower.stderr.read())

    def test_history_shows_a_certificate_name_as_text_after_a_compaction(self):
        authority = Authority(self.home / "pki")
        caller = self.start(authority=authority)
        with Caller(self.server, tls=authority.issue("odd", common_name="a\x1b[2Jb")) as odd:
            odd.call("KV/Put", key=b"k", value=b"v")
        caller.call("KV/Compact", revision=caller.call("KV/Put", key=b"other").header.revision, physical=True)
        output = self.ctl("history", "k", *self.server.tls.ctl_flags(), endpoints=self.server.url)[0]
        self.assertRegex(output, r" a\\x1b\[2Jb@127.0.0.1 +v\n")

    def test_the_flag_turns_addresses_or_everything_off_and_hashes_stay_equal(self):
        hashes = set()
        for mode, recorded in ("on", [True, True]), ("no-addresses", [True, False]), ("off", [False, False]):
            caller = self.start(f"--record-authors={mode}")
            caller.call("KV/Put", key=b"k")
            self.assertEqual([each is not None for each in self.log(fields=("time", "address"))[0]], recorded)
            hashes.add(caller.call("Maintenance/HashKV").hash)
        self.assertEqual(len(hashes), 1)
        for command in ("log",), ("undo", "k", "--to-revision=1"):
            self.assertIn("recorded", self.ctl(*command, "--by=127.0.0.1")[1])

    def test_a_time_stands_for_a_revision(self):
        caller = self.start()
        too_early = mark()
        caller.call("KV/Put", key=b"k", value=b"old")
        moment = mark()
        caller.call("KV/Put", key=b"k", value=b"new")
        self.assertEqual(self.ctl("get", "k", f"--rev={moment}")[0], "k\nold\n")
        self.assertIn("~", self.ctl("diff", moment, code=1)[0])
        self.assertEqual(self.ctl("get", "k", f"--min-mod-rev={mark()}")[0], "")
        self.ctl("undo", "k", f"--to-time={moment}", "--yes")
        self.assertEqual(self.ctl("get", "k")[0], "k\nold\n")
        self.assertEqual(self.ctl("compaction", mark())[0], "compacted revision 4\n")
        for typed, code, error in (
            (too_early, 1, "no earlier change"), (moment, 1, "compacted"), ("2999-01-01 00:00", 128, "in the future"),
            ("25:99", 128, "25:99"), ("soon", 1, "10m ago"), ("yesterday", 128, "whole day"),
            ("2026-05-04", 128, "whole day"), ("13pm", 128, "is not valid"),
        ):
            self.assertIn(error, self.ctl("get", "k", f"--rev={typed}", code=code)[1])

    def test_undo_by_reverts_one_user_and_spares_what_others_changed(self):
        alice, bob, root = self.start_with_users()
        for key in b"c/changed", b"c/deleted", b"c/leased", b"c/shared", b"c/bobs":
            revision = root.call("KV/Put", key=key, value=b"root").header.revision
        for key in b"c/changed", b"c/created", b"c/shared":
            alice.call("KV/Put", key=key, value=b"alice")
        alice.call("KV/DeleteRange", key=b"c/deleted")
        for key in b"c/shared", b"c/bobs":
            bob.call("KV/Put", key=key, value=b"bob")
        alice.call("KV/Put", key=b"c/leased", lease=alice.call("Lease/LeaseGrant", TTL=1).ID)
        wait_until(lambda: not root.call("KV/Range", key=b"c/leased").kvs, "the end of the lease")
        output = self.ctl("undo", self.as_root, "c/", "--prefix", f"--to-revision={revision}", "--by=alice", "--yes")
        self.assertIn("others have changed it too: bob@127.0.0.1", "".join(output))
        self.assertEqual({kv.key: kv.value for kv in root.call("KV/Range", key=b"c/", range_end=b"c0").kvs},
                         {b"c/changed": b"root", b"c/deleted": b"root", b"c/leased": b"root",
                          b"c/shared": b"bob", b"c/bobs": b"bob"})


if __name__ == "__main__":
    main()
