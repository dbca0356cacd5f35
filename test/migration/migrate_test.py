"""troupectl migrate, snapshot restore and snapshot status on a real etcd. Usage: migrate_test.py TROUPECTL TROUPE"""

import contextlib
import gzip
import hashlib
import json
import os
import pty
import re
import shlex
import signal
import subprocess
import threading
import urllib.request

from migration_case import ENVIRONMENT, TIMEOUT_SECONDS, TROUPE, TROUPECTL, MigrationCase, main, member_flags

# isort: split
from auth_client import OK, password_of, prefix
from pausing_proxy import pausing_proxy
from pki import Authority
from server_process import ETCD, ServerFailed, free_port

ROOT = f"--user=root:{password_of('root')}"
FENCED = "DATA_LOSS etcdserver: corrupt cluster"
INTERRUPTED, BAD_ARGUMENTS = 5, 128


def fingerprint(directory):
    """Changes with every write, new name or change of mode."""
    return {path: path.stat().st_ctime_ns for path in [directory, *directory.rglob("*")]}


def endpoints(members):
    return f"--endpoints={','.join(member.url for member in members)}"


def printed_commands(output):
    return [shlex.split(line) for line in output.splitlines() if line.startswith("  troupe")]


class Case(MigrationCase):
    def setUp(self):
        super().setUp()
        self.target = self.troupe()

    def migrate(self, *arguments, code=0):
        output = self.ctl("migrate", *member_flags(self.target), *arguments, code=code)
        if code != 0:
            self.assertEqual(os.listdir(self.target.directory), [], output)
        return output

    def assert_short_form_is_refused(self, source):
        output = self.ctl("migrate", source, f"--data-dir={self.target.data_dir}", code=BAD_ARGUMENTS)
        self.assertIn("has 3 members, but --initial-cluster is not set", output)
        self.assertEqual(os.listdir(self.target.directory), [])

    def assert_serves(self, member, key, value):
        self.assertEqual([pair.value for pair in self.caller(member).call("KV/Range", key=key).kvs], [value])


class RunningCluster(Case):
    def migrate_while(self, etcd, action, *arguments, code):
        """Calls `action` after etcd has taken the snapshot."""
        done = []
        with pausing_proxy(etcd.address, lambda: done.append(action())) as address:
            output = self.migrate(f"--endpoints={address}", *arguments, code=code)
        self.assertEqual(len(done), 1)
        return output

    def test_fails_if_the_source_changes(self):
        etcd = self.etcd()
        caller = self.caller(etcd)
        caller.call("Auth/UserAdd", name="root", password=password_of("root"))
        caller.call("Auth/UserGrantRole", user="root", role="root")
        caller.call("Auth/UserAdd", name="alice", password="old")

        def replace_lease():
            caller.call("Lease/LeaseRevoke", ID=7)
            caller.call("Lease/LeaseGrant", ID=8, TTL=600)

        for action, message in (
            (lambda: caller.call("KV/Put", key=b"k"), "its revision went from 1 to 2"),
            (lambda: caller.call("Lease/LeaseGrant", ID=7, TTL=600), "leases"),
            (replace_lease, "leases"),
            (lambda: caller.call("Auth/UserChangePassword", name="alice", password="new"), "auth revision"),
            (lambda: caller.call("Auth/AuthEnable"), "authentication was enabled"),
        ):
            with self.subTest(message):
                output = self.migrate_while(etcd, action, ROOT, "--save-snapshot=kept.db", code=1)
                self.assertIn("changed during the migration", output)
                self.assertIn(message, output)
                self.assertEqual(list(self.home.glob("kept.db*")), [])
        self.migrate(endpoints([etcd]), ROOT)

    def test_leaves_etcd_fenced_and_can_be_repeated(self):
        etcd = self.etcd()
        caller = self.caller(etcd)
        lift, _ = printed_commands(self.migrate(endpoints([etcd])))
        self.assertEqual(caller.status("KV/Put", key=b"k"), FENCED)
        self.assertNotIn("alarm of etcd member", self.migrate(endpoints([etcd]), "--data-dir=again"))
        with pausing_proxy(etcd.address, lambda: caller.call("Auth/RoleAdd", name="new")) as address:
            self.ctl("migrate", f"--endpoints={address}", *member_flags(self.target), "--data-dir=failed", code=1)
        self.assertEqual(caller.status("KV/Put", key=b"k"), FENCED)
        self.ctl(*lift[1:])
        self.assertEqual(caller.status("KV/Put", key=b"k"), OK)

    def test_asks_at_a_terminal_before_it_fences(self):
        etcd = self.etcd()
        ours, theirs = pty.openpty()
        for descriptor in (ours, theirs):
            self.addCleanup(os.close, descriptor)
        for answer, code, status in ((b"n\n", 1, OK), (b"y\n", 0, FENCED)):
            os.write(ours, answer)
            done = subprocess.run([TROUPECTL, "migrate", endpoints([etcd]), *member_flags(self.target)],
                                  env=ENVIRONMENT, stdin=theirs, stdout=subprocess.DEVNULL, stderr=theirs, check=False)
            self.assertEqual((done.returncode, self.caller(etcd).status("KV/Put", key=b"k")), (code, status))

    def test_leaves_out_v2_keys_only_on_request(self):
        etcd = self.etcd("--enable-v2")
        self.ctl(*printed_commands(self.migrate(endpoints([etcd]), "--data-dir=no-v2-keys"))[0][1:])
        urllib.request.urlopen(urllib.request.Request(f"{etcd.url}/v2/keys/k", b"value=v", method="PUT")).close()
        for flags in ([], ["--live", "--yes"]):
            self.assertIn("--drop-v2", self.migrate(endpoints([etcd]), *flags, code=1))
        self.migrate(endpoints([etcd]), "--drop-v2", "--data-dir=running")
        self.stop(etcd)
        self.assertIn("--drop-v2", self.migrate(etcd.data_dir, code=1))
        self.migrate(etcd.data_dir, "--drop-v2")

    def test_tolerates_reads_logins_and_a_compaction(self):
        etcd = self.etcd()
        root = self.caller(etcd).enable_auth()
        for value in (b"1", b"2", b"3"):
            root.call("KV/Put", key=b"k", value=value)

        def read_and_compact():
            root.login("root").call("KV/Range", key=b"k")
            root.call("KV/Compact", revision=3, physical=True)

        self.assertIn("the keys match", self.migrate_while(etcd, read_and_compact, ROOT, code=0))

    def test_an_interrupt_leaves_nothing(self):
        etcd, started = self.etcd(), threading.Event()

        def interrupt():
            started.wait(TIMEOUT_SECONDS)
            process.send_signal(signal.SIGINT)
            process.wait(TIMEOUT_SECONDS)

        with pausing_proxy(etcd.address, interrupt) as address:
            command = [TROUPECTL, "migrate", f"--endpoints={address}", *member_flags(self.target)]
            process = subprocess.Popen(command, env=ENVIRONMENT, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
            started.set()
            errors = process.communicate(timeout=TIMEOUT_SECONDS)[1]
        self.assertEqual((process.returncode, errors), (INTERRUPTED, b"Error: interrupted; nothing was migrated\n"))
        self.assertEqual(os.listdir(self.target.directory), [])

    def test_uses_tls_and_needs_the_root_role(self):
        (etcd,) = self.cluster(ETCD, "etcd", 1)
        self.start(etcd.secure(Authority(self.home / "pki"), peers=False))
        root = self.caller(etcd).enable_auth()
        root.add_user("alice")
        root.add_user("reader", prefix("READ", b"m"))
        root.call("KV/Put", key=b"k", value=b"v")
        flags = [endpoints([etcd]), *etcd.tls.ctl_flags()]
        for user in ("alice", "reader"):
            self.assertIn("root role", self.migrate(*flags, f"--user={user}:{password_of(user)}", code=1))
        output = self.migrate(*flags, ROOT)
        self.assertIn("authentication is enabled", output)
        self.assertNotIn(password_of("root"), output)

    def test_prints_commands_that_make_one_cluster_of_three(self):
        sources = self.cluster(ETCD, "etcd", 3)
        self.start(*sources)
        self.caller(sources[2]).call("KV/Put", key=b"k", value=b"v")
        first, *others = members = self.cluster(TROUPE, "new", 3)
        self.assert_short_form_is_refused(endpoints(sources[:1]))
        flags = [*member_flags(first), "--data-dir=it's $HOME", "--initial-cluster-token=a b"]
        output = self.ctl("migrate", endpoints(sources), "--save-snapshot", first.directory / "a;b.db", *flags)
        self.assertEqual(output.count("the hash matches"), 3)
        self.assertIn("v2", output)
        _, *restores, start = printed_commands(output)
        self.assertEqual(start[:3], ["troupe", "--name=m1", "--data-dir=it's $HOME"])
        (self.home / "it's $HOME").rename(first.data_dir)
        for member, restore in zip(others, restores, strict=True):
            self.ctl(*restore[1:])
            (self.home / "it's $HOME").rename(member.data_dir)
        first.arguments += [flag for flag in start[1:] if not flag.startswith("--data-dir")]
        self.start(*members)
        for member in members:
            self.assert_serves(member, b"k", b"v")

    def test_fails_if_the_members_differ(self):
        sources = self.cluster(ETCD, "etcd", 3)
        self.start(*sources)
        self.caller(sources[2]).call("KV/Put", key=b"k", value=b"the good value")
        self.stop(sources[2])
        database = sources[2].data_dir / "member/snap/db"
        database.write_bytes(database.read_bytes().replace(b"the good value", b"the evil value"))
        self.start(sources[2])
        self.assertIn(f"{sources[2].url} differs from the snapshot", self.migrate(endpoints(sources), code=1))
        # After a compaction at the current revision, the hashes are not comparable.
        self.caller(sources[0]).call("KV/Compact", revision=2, physical=True)
        self.assertIn(f"{sources[2].url} differs from the snapshot", self.migrate(endpoints(sources), code=1))

    def test_refuses_endpoints_that_are_not_one_running_etcd_cluster(self):
        self.assertIn("different clusters", self.migrate(endpoints([self.etcd(), self.etcd(name="other")]), code=1))
        closed = f"127.0.0.1:{free_port()}"
        self.assertIn(closed, self.migrate(f"--endpoints={closed}", "--command-timeout=200ms", code=1))
        troupe = self.troupe("running")
        self.start(troupe)
        self.assertIn("is not etcd", self.migrate(endpoints([troupe]), code=1))


class StoppedMember(Case):
    def test_is_migrated_and_left_unchanged(self):
        wal = self.home / "wal"
        etcd = self.etcd(f"--wal-dir={wal}")
        self.caller(etcd).call("KV/Put", key=b"k", value=b"v")
        self.assertRegex(self.migrate(etcd.data_dir, f"--etcd-wal-dir={wal}", code=1), "running|in use")
        self.stop(etcd)
        before = fingerprint(etcd.data_dir), fingerprint(wal)
        self.assertIn("--etcd-wal-dir", self.migrate(etcd.data_dir, code=1))
        for inside in (f"--data-dir={etcd.data_dir}/member/new", f"--wal-dir={wal}/new"):
            self.assertIn("is inside", self.migrate(etcd.data_dir, f"--etcd-wal-dir={wal}", inside, code=BAD_ARGUMENTS))
        self.assertIn("v2", self.migrate(etcd.data_dir, f"--etcd-wal-dir={wal}"))
        self.assertEqual((fingerprint(etcd.data_dir), fingerprint(wal)), before)
        self.start(self.target)
        self.assert_serves(self.target, b"k", b"v")

    def test_is_refused_after_a_kill_until_etcd_has_applied_its_wal(self):
        etcd = self.etcd("--backend-batch-interval=1h")
        self.caller(etcd).call("KV/Put", key=b"k", value=b"only in the WAL")
        etcd.kill()
        self.assertNotIn(b"only in the WAL", (etcd.data_dir / "member/snap/db").read_bytes())
        before = fingerprint(etcd.data_dir)
        self.assertIn("WAL", self.migrate(etcd.data_dir, code=1))
        self.assertEqual(fingerprint(etcd.data_dir), before)
        self.start(etcd)
        # Hash commits the database. etcd reports that it is ready before it handles SIGTERM.
        self.caller(etcd).call("Maintenance/Hash")
        self.stop(etcd)
        self.migrate(etcd.data_dir)
        self.start(self.target)
        self.assert_serves(self.target, b"k", b"only in the WAL")

    def test_a_stale_member_needs_consent_and_gets_another_cluster_id(self):
        sources, members = self.cluster(ETCD, "etcd", 3), self.cluster(TROUPE, "new", 3)
        self.start(*sources)
        self.caller(sources[2]).call("KV/Put", key=b"k", value=b"old")
        self.stop(sources[2])
        for source in sources[:2]:
            self.caller(source).call("KV/Put", key=b"k", value=b"new")
        self.assert_serves(sources[0], b"k", b"new")
        for source in sources[:2]:
            self.stop(source)
        self.assert_short_form_is_refused(sources[0].data_dir)
        stale, current = sources[2].data_dir, sources[0].data_dir
        for flags in ([], [stale], member_flags(members[0])):
            self.assertIn("1 of etcd's 3 voting members", self.migrate(stale, *flags, code=1))
        self.migrate(stale, "--accept-minority", "--data-dir=accepted")
        self.assertIn("the new cluster has one", self.migrate(stale, current))
        self.start(self.target)
        self.assert_serves(self.target, b"k", b"new")

        def cluster_id(member, *arguments):
            output = self.ctl("migrate", *member_flags(member), *arguments)
            return re.search(r"of cluster (\w+)", output)[1]

        ids = {cluster_id(members[0], current), cluster_id(members[1], sources[1].data_dir),
               cluster_id(members[2], current, stale)}
        self.assertEqual(len(ids), 1)
        self.assertNotIn(cluster_id(members[2], stale, "--data-dir=stale"), ids)
        self.start(*members)
        self.assert_serves(members[2], b"k", b"new")
        self.ctl("snapshot", "save", "troupe.db", endpoints(members[:1]))
        self.assertIn("the source had 3 members", self.ctl("snapshot", "restore", "troupe.db"))

    def test_refuses_the_directories_of_two_clusters(self):
        sources = self.etcd(), self.etcd(name="other")
        for source in sources:
            self.caller(source).call("KV/Put", key=b"k")
        self.stop(*sources)
        self.assertIn("different clusters", self.migrate(*(source.data_dir for source in sources), code=1))

    def test_refuses_bad_arguments(self):
        (self.home / "link").symlink_to("elsewhere")
        for arguments, code, message in (
            (["a", ""], BAD_ARGUMENTS, "is empty"),
            (["a", endpoints([self.target])], BAD_ARGUMENTS, "not both"),
            (["a", "--save-snapshot=b"], BAD_ARGUMENTS, "--save-snapshot"),
            (["--save-snapshot=.", endpoints([self.target])], BAD_ARGUMENTS, "is a directory"),
            (["--save-snapshot=link", endpoints([self.target])], BAD_ARGUMENTS, "a link"),
            ([f"--save-snapshot={self.target.data_dir}/b", endpoints([self.target])], BAD_ARGUMENTS, "must be outside"),
            (["--etcd-wal-dir=a", endpoints([self.target])], BAD_ARGUMENTS, "--etcd-wal-dir"),
            (["a", "--datadir=b"], 1, "Did you mean --data-dir?"),
            (["a", "--name=other"], 1, "couldn't find local name"),
            (["missing"], 1, "missing"),
            ([TROUPECTL], 1, "snapshot restore"),
        ):
            with self.subTest(arguments):
                self.assertIn(message, self.migrate(*arguments, code=code))


class SnapshotFile(Case):
    def setUp(self):
        super().setUp()
        self.source = self.etcd()
        caller = self.caller(self.source)
        for key in (b"a", b"a", b"b", b"c"):
            caller.call("KV/Put", key=key, value=b"v")
        caller.call("KV/DeleteRange", key=b"c")
        self.file = self.home / "etcd.db"
        self.ctl("snapshot", "save", self.file, endpoints([self.source]))

    def restore(self, *flags, code=0):
        return self.ctl("snapshot", "restore", self.file, *member_flags(self.target), *flags, code=code)

    def test_status_agrees_with_etcdctl(self):
        ours = json.loads(self.ctl("snapshot", "status", self.file, "-w", "json"))
        theirs = json.loads(subprocess.check_output(["/usr/bin/etcdctl", "snapshot", "status", self.file, "-w", "json"],
                                                    env=ENVIRONMENT))
        for field in ("hash", "revision", "totalSize"):
            self.assertEqual(ours[field], theirs[field], field)
        self.assertEqual(ours["totalKey"], 2)

    def test_restore_can_bump_the_revision(self):
        self.assertIn("v2", self.restore("--bump-revision=1000", "--mark-compacted"))
        self.start(self.target)
        caller = self.caller(self.target)
        self.assertEqual(caller.call("KV/Range", key=b"a").header.revision, 1006)
        self.assertIn("compacted", caller.status("KV/Range", key=b"a", revision=6))

    def test_a_member_that_was_restored_alone_does_not_start_as_one_of_three(self):
        member = self.cluster(TROUPE, "new", 3)[0]
        self.ctl("snapshot", "restore", self.file, f"--data-dir={member.data_dir}")
        for state in ("new", "existing"):
            member.arguments = [f"--initial-cluster-state={state}"]
            with self.assertRaisesRegex(ServerFailed, "as a cluster of 1, but --initial-cluster lists 3"):
                self.start(member)
        member.arguments = [f"--initial-cluster={member.name}={member.peer_url}"]
        self.start(member)
        member.kill()
        member.arguments = []
        with self.assertRaisesRegex(ServerFailed, "a cluster of only this member, but --initial-cluster lists 3"):
            self.start(member)

    def test_damaged_files_are_refused(self):
        good = self.file.read_bytes()
        flipped, cut = good[:9000] + bytes([good[9000] ^ 1]) + good[9001:], good[:8192]
        for content in (good[:-1], flipped, cut + hashlib.sha256(cut).digest()):
            self.file.write_bytes(content)
            self.assertIn(str(self.file), self.ctl("snapshot", "status", self.file, code=1))
            self.assertIn(str(self.file), self.restore(code=1))
            self.assertFalse(self.target.data_dir.exists())

    def test_a_database_without_a_hash_needs_skip_hash_check(self):
        self.file.write_bytes(self.file.read_bytes()[:-32])
        self.assertIn("--skip-hash-check", self.restore(code=1))
        self.assertIn("may also lack the last writes", self.restore("--skip-hash-check"))
        self.start(self.target)
        self.assert_serves(self.target, b"b", b"v")

    def test_other_sources_get_advice(self):
        self.file.write_bytes(gzip.compress(self.file.read_bytes(), compresslevel=0))
        self.assertIn("unpack it first", self.restore(code=1))
        self.file = self.source.data_dir
        self.assertIn("use 'troupectl migrate'", self.restore(code=1))
        self.file = self.source.data_dir / "member/snap/db"
        self.assertIn("etcd is still running", self.restore("--skip-hash-check", code=1))
        self.assertFalse(self.target.data_dir.exists())

    def test_a_used_data_directory_is_refused_before_the_download(self):
        self.restore()
        before = fingerprint(self.target.data_dir)
        output = self.ctl("migrate", endpoints([self.source]), *member_flags(self.target), code=1)
        self.assertRegex(output, "^Error: .* not empty")
        self.assertEqual(fingerprint(self.target.data_dir), before)

    def test_a_terminal_shows_progress(self):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        command = [TROUPECTL, "migrate", endpoints([self.source]), *member_flags(self.target)]
        subprocess.run(command, env=ENVIRONMENT, stdout=subprocess.DEVNULL, stderr=theirs, check=True)
        os.close(theirs)
        shown = b""
        with contextlib.suppress(OSError):
            while data := os.read(ours, 4096):
                shown += data
        self.assertRegex(shown, rb"(?s)\] \d+ / \d+ KiB downloaded.*\] \d+ / \d+ KiB imported")


if __name__ == "__main__":
    main()
